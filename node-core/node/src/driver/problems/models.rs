//! Problem of a list of language models that cannot be saved.

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

/// Returns the problem for an error in saving the names of the local models.
pub(super) fn unsaved_names(me: NodeId, error: &str) -> ProblemView {
    let text = format!("Cannot save the list of models: {error}");
    let detail = "Free some space, or repair the disk. After a restart before then, a hosted API \
                  may get the prompts for a local model of the same name.";

    ProblemView::new(ProblemKind::ModelsNotSaved, Subject::Node(me), text)
        .detail(detail.to_owned())
        .remedy(Remedy::view_node(me, "this computer"))
}
