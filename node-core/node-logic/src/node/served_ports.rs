//! Ports of an agent as this computer serves them, from which people get the agent's addresses.

use covey_types::{
    agent::{AgentSpec, Port, PortReach, PortScope},
    ids::NodeId,
};

/// Returns the ports that the node `me` serves by name or by number.
pub(super) fn served_ports(spec: &AgentSpec, me: NodeId, is_remote: bool) -> Vec<Port> {
    let mut ports = Vec::new();
    for port in &spec.ports {
        if spec.port_scope(port) == PortScope::Members {
            ports.push(port.clone());
        } else if !is_remote || spec.stack_home() == Some(me) {
            ports.push(Port { reach: PortReach::Cluster, ..port.clone() });
        }
    }
    ports
}

/// Returns the numbers at which the node `me` does not listen for an agent on another node.
pub(super) fn remote_ports(spec: &AgentSpec, me: NodeId) -> Vec<u16> {
    let mut numbers = spec.privileged_ports();
    for port in spec.ports.iter().filter(|port| !spec.is_forwarded_by(port, me)) {
        let number = port.published.or(port.number);
        numbers.extend(number.filter(|number| !numbers.contains(number)));
    }
    numbers
}
