//! Copies of models to this node that have failed, and files about models that are not written.

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

use crate::serve::model_copies::{ModelCopyState, ModelCopyView};

/// Returns one problem for all failed `copies`.
pub(super) fn failed_copies(me: NodeId, copies: &[ModelCopyView]) -> Option<ProblemView> {
    let failed = copies.iter().filter(|copy| copy.state == ModelCopyState::Failed);
    let sentences: Vec<String> = failed
        .map(|copy| format!("{}: {}.", copy.model, copy.reason.as_deref().unwrap_or_default()))
        .collect();
    if sentences.is_empty() {
        return None;
    }
    let text = "A model was not copied to this computer";
    let problem = ProblemView::new(ProblemKind::ModelCopyFailed, Subject::Node(me), text);
    Some(problem.detail(sentences.join(" ")).remedy(Remedy::view_model_copies()))
}

/// Returns one problem for the errors of the files with the `names` of local models and the `copies`.
pub(super) fn unsaved_files(
    me: NodeId,
    names: Option<String>,
    copies: Option<String>,
) -> Option<ProblemView> {
    let risk = if names.is_some() {
        "a hosted API may get the prompts for a local model of the same name"
    } else {
        "copies of models may be forgotten"
    };
    let text = format!("Cannot save the list of models: {}", names.or(copies)?);
    let problem = ProblemView::new(ProblemKind::ModelsNotSaved, Subject::Node(me), text).detail(
        format!("Free some space, or repair the disk. After a restart before then, {risk}."),
    );
    Some(problem.remedy(Remedy::view_node(me, "this computer")))
}
