//! Original folders of a stack on this node, while the stack may run elsewhere.
//!
//! A stack of containers may begin with a person's own folders, its *originals*. The person can
//! still edit them after the stack has continued on another node, the *successor*. Such edits are
//! kept as a conflict until a person decides (invariant D7 of `data_folders`).

use covey_types::{
    agent::{Catalog, DataOperation},
    certificate::Role,
};

use super::{DataService, Evaluation};
use crate::{outbox::Outbox, supervision::Supervision};

impl Evaluation<'_> {
    /// Returns `true` while the final snapshot of a crashed instance has to be postponed.
    ///
    /// The host treats changes in the originals as a person's edits only if its catalog already
    /// names a successor. A snapshot taken too early would count them as the stack's own work.
    pub(super) fn awaits_successor(&self, catalog: &Catalog, supervision: &Supervision) -> bool {
        let Some(desired) = &self.desired else { return false };
        let Some(folder) = &catalog.folder else { return false };

        let has_originals = self.lineage.original_node() == Some(self.me)
            && self.lineage.is_current(&folder.version);
        if !has_originals || catalog.is_folder_outdated() {
            return false;
        }

        // A successor is known, but the catalog does not name it yet.
        if self
            .lineage
            .primary()
            .is_some_and(|primary| primary.term > folder.primary.term)
        {
            return true;
        }

        // A member that has not been seen yet may be a successor. The snapshot waits for that
        // member as long as a start of the agent would.
        let inputs = supervision.decision_inputs(self.view, self.candidates);
        folder.confirmation.is_pending()
            && (!supervision.is_settled() || inputs.wait_for_unseen_member(desired).is_some())
    }

    /// Returns the operation that stops protecting the edits in the originals, once a person has
    /// adopted or discarded them, or they no longer belong to this agent.
    ///
    /// If the person has reverted the edits by hand, their conflict is discarded automatically.
    pub(super) fn settle_edits(
        &self,
        catalog: &Catalog,
        out: &mut Outbox,
    ) -> Option<DataOperation> {
        let folder = catalog.folder.as_ref()?;
        if !folder.has_edits {
            return None;
        }

        let version = &folder.version;
        let is_adopted = self
            .lineage
            .head()
            .is_some_and(|head| head.version.descends_from(version));
        if is_adopted || self.lineage.is_discarded(version) || !self.lineage.is_current(version) {
            return Some(DataOperation::ReleaseEdits(version.clone()));
        }

        let conflict = self.lineage.conflicts().find(|tip| tip.version == *version)?;
        let edits = conflict.precedence.edits?;
        if edits.is_undone && self.view.roster.role(self.me)? == Role::Admin {
            // A later evaluation releases the folder, or tries again if the discard has failed.
            let _ = DataService::discard(self.me, self.name.clone(), conflict.id(), self.view, out);
        }

        None
    }
}
