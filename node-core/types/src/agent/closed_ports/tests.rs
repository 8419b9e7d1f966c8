//! Tests with programs. Those with stacks are in `covey-import`, which reads compose files.

use super::*;
use crate::{
    agent::{PortProtocol, Program},
    ids::Name,
};

#[test]
fn earlier_version_admits_only_the_clients_of_both_versions() {
    let open = Port {
        reach: PortReach::Lan,
        published: Some(8_080),
        hosts: vec!["a.org".to_owned(), "b.org".to_owned()],
        origins: vec!["dashboard".to_owned()],
        ..Port::default()
    };
    let fewer = Port { hosts: vec!["b.org".to_owned()], origins: Vec::new(), ..open.clone() };
    let closed = Port::default();

    for (earlier, later, expected) in [
        (&open, vec![closed.clone()], &closed),
        (&open, Vec::new(), &closed),
        (&open, vec![fewer.clone()], &fewer),
        (&closed, vec![open.clone()], &closed),
        (&open, vec![Port { published: Some(9_090), ..open.clone() }], &open),
        (&open, vec![Port { name: "renamed".to_owned(), ..open.clone() }], &open),
    ] {
        let later = server(later);

        let spec = server(vec![earlier.clone()]).without_reopening(&later);

        assert_eq!(spec, server(vec![expected.clone()]), "{:?}", later.ports);
    }
}

#[test]
fn tcp_port_keeps_its_number_when_it_stays_closed() {
    let port =
        |reach| Port { protocol: PortProtocol::Tcp, number: Some(1_883), reach, ..Port::default() };

    let spec = server(vec![port(PortReach::Lan)]).without_reopening(&server(Vec::new()));

    assert_eq!(spec.ports, [port(PortReach::Cluster)]);
}

fn server(ports: Vec<Port>) -> AgentSpec {
    let program = Program { command: vec!["serve".to_owned()], ..Program::default() };
    AgentSpec { ports, ..AgentSpec::new(Name::new("photos").unwrap(), Runtime::Program(program)) }
}
