//! Original folders of a stack on this node, while the stack may run elsewhere (D7).

use covey_types::{
    agent::{Catalog, DataOperation},
    certificate::Role,
};

use super::{DataService, Evaluation};
use crate::{outbox::Outbox, supervision::Supervision};

impl Evaluation<'_> {
    /// Returns `true` while the last snapshot of a crashed instance has to wait. The host sets edits
    /// of original folders aside only if its catalog names a successor.
    pub(super) fn awaits_successor(&self, catalog: &Catalog, supervision: &Supervision) -> bool {
        let Some((desired, folder)) = self.desired.as_ref().zip(catalog.folder.as_ref()) else {
            return false;
        };
        if self.lineage.original_node() != Some(self.me)
            || !self.lineage.is_current(&folder.version)
            || catalog.is_folder_outdated()
        {
            return false;
        }
        if self.lineage.holder().is_some_and(|holder| holder.term > folder.holder.term) {
            return true;
        }

        // A start waits equally long.
        let inputs = supervision.decision_inputs(self.view, self.candidates);
        folder.confirmation.is_pending()
            && (!supervision.is_settled() || inputs.wait_for_unseen_member(desired).is_some())
    }

    /// Returns the operation that frees an edited folder after a person's decision. Discards edits
    /// that were taken back.
    pub(super) fn settle_edits(
        &self,
        catalog: &Catalog,
        out: &mut Outbox,
    ) -> Option<DataOperation> {
        let version = &catalog.folder.as_ref().filter(|folder| folder.has_edits)?.version;
        let is_used = self.lineage.head().is_some_and(|head| head.version.descends_from(version));
        if is_used || self.lineage.is_discarded(version) || !self.lineage.is_current(version) {
            return Some(DataOperation::ReleaseEdits(version.clone()));
        }

        let side = self.lineage.conflicts().find(|tip| tip.version == *version)?;
        if side.precedence.edits?.is_undone && self.view.roster.role(self.me)? >= Role::Operator {
            DataService::discard(self.me, self.name.clone(), side.id(), self.view, out).ok()?;
        }
        None
    }
}
