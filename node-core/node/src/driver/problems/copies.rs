//! Problems of a cluster whose state is left on too few disks, although its computers are online.

use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_types::{NodeId, alert::Subject};

/// Returns the problem of voters that have lost their stores, which only a forced recovery on
/// `source` can replace.
pub(super) fn recovery_problem(node: &Node, source: NodeId) -> ProblemView {
    let name = node.computer_name(source);
    let text = format!("A voting computer has lost its cluster data: recover it from {name}");
    let problem = ProblemView::new(ProblemKind::NoQuorum, Subject::Cluster(node.cluster()), text);
    let waiting = "Settings, variables, locks and exclusive agents wait until you recover.";

    // A recovery starts from the data of the computer on which it runs.
    if source == node.id() {
        return problem.detail(waiting).remedy(Remedy::view_recovery());
    }
    problem
        .detail(format!(
            "{waiting} Open Covey on {name}, or run `covey coordination recovery` there."
        ))
        .remedy(Remedy::view_consensus())
}

/// Returns the problem of the `lagging` learners, for which the only voter has stopped waiting.
pub(super) fn lag_problem(node: &Node, lagging: &[NodeId]) -> Option<ProblemView> {
    let name = node.computer_name(*lagging.first()?);
    let text = format!("{name} is online, but doesn't store changes to the cluster data");
    let problem =
        ProblemView::new(ProblemKind::OperationFailed, Subject::Cluster(node.cluster()), text);

    let detail = format!(
        "New variables, tasks and payments may be only on this computer's disk until {name} \
         catches up. Check its disk and its connection."
    );
    Some(problem.detail(detail).remedy(Remedy::view_consensus()))
}
