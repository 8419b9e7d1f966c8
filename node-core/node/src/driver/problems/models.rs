//! Problems with language models: failed copies to this node, and lists that cannot be saved.

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

use crate::model_copies::{ModelCopyState, ModelCopyView};

/// Returns one problem for all failed `copies`.
pub(super) fn failed_copies(me: NodeId, copies: &[ModelCopyView]) -> Option<ProblemView> {
    let sentences: Vec<String> = copies
        .iter()
        .filter(|copy| copy.state == ModelCopyState::Failed)
        .map(|copy| format!("{}: {}.", copy.model, copy.reason.as_deref().unwrap_or_default()))
        .collect();
    if sentences.is_empty() {
        return None;
    }

    let text = "A model was not copied to this computer";
    let problem = ProblemView::new(ProblemKind::ModelCopyFailed, Subject::Node(me), text);
    Some(
        problem
            .detail(sentences.join(" "))
            .remedy(Remedy::view_model_copies()),
    )
}

/// Returns one problem for the errors in saving two files: the names of the local models, and the
/// list of copies. If both have failed, the problem describes the first.
pub(super) fn unsaved_files(
    me: NodeId,
    names_error: Option<String>,
    copies_error: Option<String>,
) -> Option<ProblemView> {
    let (error, risk) = match (names_error, copies_error) {
        (Some(error), _) => {
            (error, "a hosted API may get the prompts for a local model of the same name")
        }
        (None, Some(error)) => (error, "copies of models may be forgotten"),
        (None, None) => return None,
    };

    let text = format!("Cannot save the list of models: {error}");
    let detail =
        format!("Free some space, or repair the disk. After a restart before then, {risk}.");
    let problem = ProblemView::new(ProblemKind::ModelsNotSaved, Subject::Node(me), text);
    Some(problem.detail(detail).remedy(Remedy::view_node(me, "this computer")))
}
