//! Host names and port numbers that two agents claim.
//!
//! Normally, starting an agent fails if its address is taken. But the two sides of a network
//! partition, or two clusters that later merge, can each give the same address to an agent.

use std::collections::BTreeMap;

use covey_types::{agent::AgentSpec, alert::Subject};

use crate::problems::{ProblemKind, ProblemView};

/// Host name or port number that an agent claims.
struct Address {
    /// The address as people read it.
    label: String,
    /// Port number; `None` for a host name.
    port: Option<u16>,
}

/// Returns a problem for each agent that shares an address with an earlier one.
pub(super) fn problems(specs: Vec<&AgentSpec>) -> Vec<ProblemView> {
    let mut owners = BTreeMap::new();
    let mut problems = Vec::new();

    for spec in specs {
        let name = &spec.name;

        // The first agent that claims an address owns it. Only an agent's last clash is reported.
        let mut clash = None;
        for Address { label, port } in claimed_addresses(spec) {
            let owner = *owners.entry(label.clone()).or_insert(spec);
            let is_permitted =
                owner.name == *name || port.is_some_and(|port| spec.may_share_port(owner, port));
            if !is_permitted {
                clash = Some(format!("{} and {name} both use {label}", owner.name));
            }
        }

        if let Some(text) = clash {
            let subject = Subject::Agent(name.clone());
            let detail = "Clients reach only one of them there. Edit either agent, and give it \
                          another address.";
            problems.push(ProblemView::new(ProblemKind::PortBlocked, subject, text).detail(detail));
        }
    }

    problems
}

/// Returns the host names of an agent, followed by its port numbers.
fn claimed_addresses(spec: &AgentSpec) -> Vec<Address> {
    let mut addresses = Vec::new();
    for host in spec.ports.iter().flat_map(|port| &port.hosts) {
        addresses.push(Address { label: host.clone(), port: None });
    }

    for port in &spec.ports {
        if let Some(number) = port.published.or(port.tcp_number()) {
            addresses.push(Address { label: format!("port {number}"), port: Some(number) });
        }
    }
    addresses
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

        let texts: Vec<_> = problems(specs.iter().collect())
            .into_iter()
            .map(|problem| problem.text)
            .collect();

        assert_eq!(texts, ["a and b both use shop.lan", "c and d both use port 8080"]);
    }
}
