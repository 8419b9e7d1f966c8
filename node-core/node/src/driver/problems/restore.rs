//! Notice about a restore that waits for its confirmation.

use std::sync::atomic::Ordering;

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{NodeId, alert::Subject};

use crate::driver::NodeParts;

pub(super) fn notice(me: NodeId, parts: &NodeParts) -> Option<ProblemView> {
    if !parts.is_restore_pending.load(Ordering::Relaxed) {
        return None;
    }

    let text = "A restore on this computer isn't confirmed yet".to_owned();
    let notice = ProblemView::new(ProblemKind::DataUnconfirmed, Subject::Node(me), text).detail(
        "What you restored stays off until you start it (`covey backup start`) or discard it \
         (`covey backup discard`).",
    );
    Some(notice.remedy(Remedy::view_backup()))
}
