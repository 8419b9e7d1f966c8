//! Background tasks that have panicked, and were restarted.

use covey_node_logic::problems::{ProblemKind, ProblemView};
use covey_os::task::TaskPanic;
use covey_types::{NodeId, alert::Subject};

/// Returns one problem for all recent panics of this node's tasks.
pub(super) fn problem(me: NodeId, panics: &[TaskPanic]) -> Option<ProblemView> {
    if panics.is_empty() {
        return None;
    }

    let tasks: Vec<&str> = panics.iter().map(|panic| panic.task).collect();
    let text =
        format!("Internal error in a background task, which was restarted: {}", tasks.join(", "));

    let problem = ProblemView::new(ProblemKind::InternalError, Subject::Node(me), text);
    Some(problem.detail(
        "This is a bug in Covey: please report it with the log of this computer. If a part keeps \
         failing, Covey stops and the other computers take over its work.",
    ))
}
