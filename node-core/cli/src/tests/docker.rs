//! Options of `docker run` in `covey start`.

use covey_types::agent::{AgentSpec, PortReach};

use super::start;
use crate::{CliResult, spec};

#[test]
fn published_port_is_open_to_the_network_unless_it_names_loopback() {
    for (line, reach) in
        [("-p 8081:80", PortReach::Lan), ("-p 127.0.0.1:8081:80", PortReach::Cluster)]
    {
        let spec = container(line).unwrap();

        assert_eq!((spec.ports[0].published, spec.ports[0].reach), (Some(8081), reach));
        assert_eq!(spec.runtime.standalone_service().unwrap().ports[0].target, Some(80));
    }
}

#[test]
fn engine_opens_the_ports_that_are_not_forwarded() {
    let spec =
        container("-p 5353:53/udp -p 80:80 -p 10.0.0.1:8082:80 -p 2222:22 -p 8443:443").unwrap();

    let bindings: Vec<_> = spec.bindings().map(|binding| binding.to_string()).collect();
    assert_eq!(bindings, ["5353:53/udp", "80:80/tcp", "10.0.0.1:8082:80/tcp", "8443:443/tcp"]);
    assert_eq!(spec.ports[0].tcp_number(), Some(2222));
    assert!(!spec.may_overlap());
}

#[test]
fn options_that_contradict_a_published_port_are_refused() {
    for line in [
        "-p 127.0.0.1:8081:80 --lan",
        "-p 8081:80 --publish 8082",
        "-p 53:53/udp --health /",
        "-p 53:53/udp --replicas 2",
        "-p 80 -p 81",
    ] {
        assert!(container(line).is_err(), "{line}");
    }
    assert!(spec::from_args(&start(&["-p", "8081:80", "--", "server"])).is_err());
}

#[cfg(unix)]
#[test]
fn bind_mount_may_be_relative() {
    let spec = container("-v ./src:/srv:ro").unwrap();

    let volume = &spec.runtime.standalone_service().unwrap().volumes[0];
    assert!(volume.starts_with('/') && volume.ends_with("/cli/src:/srv:ro"), "{volume}");
}

fn container(options: &str) -> CliResult<AgentSpec> {
    let arguments: Vec<_> = ["--image", "nginx"].into_iter().chain(options.split(' ')).collect();
    spec::from_args(&start(&arguments))
}
