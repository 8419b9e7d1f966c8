//! Host names and port numbers that two agents claim.
//!
//! A start refuses an address that is taken. But computers that are apart, or two clusters before
//! they join, can each give away the same address.

use std::collections::BTreeMap;

use covey_types::{agent::AgentSpec, alert::Subject};

use crate::problems::{ProblemKind, ProblemView};

/// Returns a problem for each agent that shares an address with an earlier one.
pub(super) fn problems(specs: Vec<&AgentSpec>) -> Vec<ProblemView> {
    let mut owners = BTreeMap::new();
    let mut problems = Vec::new();

    for spec @ AgentSpec { name, ports, .. } in specs {
        let hosts = ports.iter().flat_map(|port| port.hosts.iter().cloned());
        let numbers = ports.iter().filter_map(|port| port.published.or(port.tcp_number()));
        let mut clash = None;
        let numbers = numbers.map(|number| (format!("port {number}"), Some(number)));
        for (address, number) in hosts.map(|host| (host, None)).chain(numbers) {
            let owner = *owners.entry(address.clone()).or_insert(spec);
            if owner.name != *name && !number.is_some_and(|it| spec.may_share_port(owner, it)) {
                clash = Some(format!("{} and {name} both use {address}", owner.name));
            }
        }

        problems.extend(clash.map(|text| {
            ProblemView::new(ProblemKind::PortBlocked, Subject::Agent(name.clone()), text)
                .detail("Clients reach only one of them there. Edit either agent, and give it another address.")
        }));
    }
    problems
}

#[cfg(test)]
mod tests {
    use covey_types::{
        Name,
        agent::{Port, PortProtocol, Program, Runtime},
    };

    use super::*;

    #[test]
    fn address_of_two_agents_is_a_problem() {
        let named = Port { hosts: vec!["shop.lan".to_owned()], ..Port::default() };
        let published = Port { published: Some(8_080), ..Port::default() };
        let http = Port { number: Some(8_080), ..Port::default() };
        let tcp = Port { protocol: PortProtocol::Tcp, ..http.clone() };
        let ports = [("a", named.clone()), ("b", named), ("c", published), ("d", tcp), ("e", http)];
        let specs = ports.map(|(name, port)| AgentSpec {
            ports: vec![port],
            ..AgentSpec::new(Name::new(name).unwrap(), Runtime::Program(Program::default()))
        });

        let texts: Vec<_> =
            problems(specs.iter().collect()).into_iter().map(|problem| problem.text).collect();

        assert_eq!(texts, ["a and b both use shop.lan", "c and d both use port 8080"]);
    }
}
