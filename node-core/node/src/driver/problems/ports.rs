//! TCP ports of agents at which this node cannot listen.

use std::io::ErrorKind;

use covey_node_logic::problems::{ProblemKind, ProblemView};
use covey_types::{NodeId, agent::Port, alert::Subject};

use crate::serve::gateway::BlockedPort;

/// Returns one problem for all blocked ports of this node.
pub(super) fn problem(me: NodeId, ports: &[BlockedPort]) -> Option<ProblemView> {
    if ports.is_empty() {
        return None;
    }
    let name = |port: &BlockedPort| format!("{} (port {})", port.agent, port.number);
    let explain = |BlockedPort { number, agent, cause, .. }: &BlockedPort| {
        if *number == Port::LAN {
            format!("Another program uses port {number}: end it.")
        } else if *cause == ErrorKind::AddrInUse {
            format!("Another program uses port {number}: end it, or give {agent} another port.")
        } else {
            format!("Covey may not open port {number}: give {agent} a port above 1023.")
        }
    };
    let is_lan_alone = ports.iter().all(|port| port.is_on_lan);
    let mut ports = ports.to_vec();
    ports.dedup_by_key(|port| port.number);
    let names = ports.iter().map(name).collect::<Vec<_>>().join(", ");
    let text = if is_lan_alone {
        format!("Other devices do not reach {names} through this computer")
    } else {
        format!("Programs on this computer do not reach {names}")
    };
    let detail = ports.iter().map(explain).collect::<Vec<_>>().join(" ");
    Some(ProblemView::new(ProblemKind::PortBlocked, Subject::Node(me), text).detail(detail))
}
