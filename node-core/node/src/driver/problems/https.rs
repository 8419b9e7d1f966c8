//! Faults of HTTPS on this node.

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

/// Combines all `faults` into one problem. Each fault is a full sentence, ready to show to the
/// user.
pub(super) fn problem(me: NodeId, faults: &[String]) -> Option<ProblemView> {
    if faults.is_empty() {
        return None;
    }

    let text = "HTTPS on this computer needs attention";
    let problem = ProblemView::new(ProblemKind::HttpsFailing, Subject::Node(me), text);
    Some(problem.detail(faults.join(" ")).remedy(Remedy::view_https()))
}
