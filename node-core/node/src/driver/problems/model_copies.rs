//! Copies of models to this node that have failed.

use covey_core::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

use crate::serve::model_copies::{ModelCopyState, ModelCopyView};

/// Returns one problem for all failed `copies`.
pub(super) fn problem(me: NodeId, copies: &[ModelCopyView]) -> Option<ProblemView> {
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
