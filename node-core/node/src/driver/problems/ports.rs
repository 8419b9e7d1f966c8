//! TCP ports of agents at which this node cannot listen.

use std::io::ErrorKind;

use covey_node_logic::problems::{ProblemKind, ProblemView};
use covey_types::{NodeId, agent::Port, alert::Subject};

use crate::gateway::BlockedPort;

/// Returns one problem for all blocked ports of this node.
pub(super) fn problem(me: NodeId, ports: &[BlockedPort]) -> Option<ProblemView> {
    if ports.is_empty() {
        return None;
    }

    let are_all_on_lan = ports.iter().all(|port| port.is_on_lan);

    // A port can be blocked both on loopback and on the LAN, but is named only once.
    let mut distinct = ports.to_vec();
    distinct.dedup_by_key(|port| port.number);

    let names = distinct
        .iter()
        .map(|port| format!("{} (port {})", port.agent, port.number))
        .collect::<Vec<_>>()
        .join(", ");
    let text = if are_all_on_lan {
        format!("Other devices can't reach {names} through this computer")
    } else {
        format!("Programs on this computer can't reach {names}")
    };
    let detail = distinct.iter().map(advice).collect::<Vec<_>>().join(" ");

    Some(ProblemView::new(ProblemKind::PortBlocked, Subject::Node(me), text).detail(detail))
}

/// Returns a sentence on why the port is blocked, and what a person can do about it.
fn advice(port: &BlockedPort) -> String {
    let BlockedPort { number, agent, cause, .. } = port;
    if *number == Port::LAN {
        format!("Another program uses port {number}: stop that program.")
    } else if *cause == ErrorKind::AddrInUse {
        format!(
            "Another program uses port {number}: stop that program, or give {agent} another port."
        )
    } else {
        format!("Covey may not open port {number}: give {agent} a port above 1023.")
    }
}
