//! TCP ports of agents at which this node cannot listen.

use std::io::ErrorKind;

use covey_core::problems::{ProblemKind, ProblemView};
use covey_types::{NodeId, alert::Subject};

use crate::serve::gateway::BlockedPort;

/// Returns one problem for all blocked ports of this node.
pub(super) fn problem(me: NodeId, ports: &[BlockedPort]) -> Option<ProblemView> {
    if ports.is_empty() {
        return None;
    }
    let name = |port: &BlockedPort| format!("{} (port {})", port.agent, port.number);
    let explain = |BlockedPort { number, agent, cause }: &BlockedPort| {
        if *cause == ErrorKind::AddrInUse {
            format!("Another program uses port {number}: end it, or give {agent} another port.")
        } else {
            format!("Covey may not open port {number}: give {agent} a port above 1023.")
        }
    };
    let names: Vec<String> = ports.iter().map(name).collect();
    let text = format!("Programs on this computer do not reach {}", names.join(", "));
    let detail = ports.iter().map(explain).collect::<Vec<_>>().join(" ");
    Some(ProblemView::new(ProblemKind::PortBlocked, Subject::Node(me), text).detail(detail))
}
