//! End of the wait of an agent that continues without asking; see `data_folders::unattended`.

use covey_types::{agent::PrimaryState, event::EventKind};

use super::Evaluation;
use crate::{
    data_folders::{local::LocalData, takeover::with_state, unattended},
    outbox::Outbox,
};

impl Evaluation<'_> {
    /// Accepts the loss as a person would, once that is due.
    pub(super) fn continue_unattended(&self, local: &mut LocalData, out: &mut Outbox) {
        let (Some(desired), Some(since)) = (&self.desired, local.waiting_since) else {
            return;
        };
        let lineage = &self.lineage;
        let waited = self.view.now.at.since(since);
        let time_left = unattended::time_left(self.me, desired, lineage, waited, self.view);
        if time_left.is_none_or(|left| !left.is_zero()) {
            return;
        }

        let (Some(node), Some(primary), Some(head)) =
            (lineage.awaited_member(), lineage.primary(), lineage.head())
        else {
            return;
        };

        // One member decides, so that the loss is reported once.
        let is_decider = lineage.sources(&head.version).first() == Some(&self.me);
        if !is_decider || local.primary.as_ref() != Some(primary) {
            return;
        }

        local.primary = Some(with_state(primary, PrimaryState::Lost(head.version.clone())));
        local.guarantee.clone_from(&local.primary);
        local.waiting_since = None;
        out.event(EventKind::DataLossAccepted { name: self.name.clone(), node });
    }
}
