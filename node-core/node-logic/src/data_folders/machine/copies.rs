//! Copies of an agent's data on other members, and the confirmation of a folder after a restart.
//!
//! The *standby* is the member that keeps a copy ready for a takeover. It may have taken over while
//! this node was down, so the catalog remembers it across a restart, and the folder is only
//! *provisional* until the standby has been heard from (invariant D5 of `data_folders`).
//!
//! The *head* is the snapshot that the agent continues from, and its *keepers* are the two nodes
//! that are meant to store it. `Lineage::present` lists the members that are online.

use covey_types::agent::{AgentPhase, Catalog, Confirmation, DataOperation};

use super::Evaluation;
use crate::{
    data_folders::{local::LocalData, standby::keepers},
    outbox::{Effect, Outbox},
};

impl Evaluation<'_> {
    /// Returns the operation that records the copies on other members, if they have changed.
    pub(super) fn record_copies(&self, catalog: &Catalog) -> Option<DataOperation> {
        if catalog.snapshots.is_empty() {
            return None;
        }
        let head = self.lineage.head()?;
        let mut copies = catalog.copies.clone();

        // Note which writer produced each member's copy. A version vector drops old writers, but
        // keeps these, so that the copy is still recognized as an ancestor much later. For the same
        // reason, an offline node keeps its entry for as long as it is a member.
        copies
            .writers
            .retain(|node, _| self.view.roster.role(*node).is_some());
        for (node, record) in self.lineage.present().filter(|(node, _)| *node != self.me) {
            let copy = record
                .tips
                .iter()
                .find(|tip| head.version.descends_from(&tip.version));
            if let Some(copy) = copy {
                copies.writers.insert(node, copy.change.writer);
            }
        }

        // After a restart, this node needs to hear from the standby that it had before, because
        // that is the node that may have taken over. No new standby is chosen until then.
        if catalog
            .folder
            .as_ref()
            .is_none_or(|folder| !folder.confirmation.is_pending())
        {
            let desired = self.desired.as_ref()?;
            let keepers = keepers(head, desired, &self.lineage, self.candidates, self.view);
            let standby_with_copy = keepers
                .iter()
                .copied()
                .chain(copies.standby)
                .find(|node| copies.writers.contains_key(node));

            // If no keeper is known to have a copy, name one anyway. It could finish its first copy
            // and take over before this node hears of that.
            let newcomer = keepers.iter().copied().find(|node| *node != self.me);
            copies.standby = standby_with_copy.or(newcomer);
        }

        if copies == catalog.copies {
            None
        } else {
            Some(DataOperation::RecordCopies(copies))
        }
    }

    /// Fetches a *way back*, a snapshot from before an update, or a snapshot of the floor, if this
    /// node lacks one.
    pub(super) fn fetch_way_back(&self, local: &mut LocalData, out: &mut Outbox) {
        let lineage = &self.lineage;
        let mut offers = lineage.present().flat_map(|(_, record)| {
            let ways_back = record.ways_back.iter().filter(|it| local.catalog.lacks_way_back(it));
            ways_back.chain(record.floor.iter().filter(|it| local.catalog.lacks_floor(it)))
        });
        let Some(missing) = offers.find(|offer| !lineage.is_discarded(&offer.version)) else {
            return;
        };
        drop(offers);

        if !local.begin_way_back_fetch(self.view.now.at) {
            return;
        }

        let sources = lineage
            .present()
            .filter(|(_, record)| {
                record.ways_back.contains(missing) || record.floor.contains(missing)
            })
            .map(|(node, _)| node)
            .collect();
        let snapshot = Box::new(missing.clone());
        let operation = DataOperation::Fetch { snapshot, sources, is_standby: false };
        out.effect(Effect::Data { name: self.name.clone(), operation });
    }

    /// Returns the operation that confirms a provisional folder, once it is clear that the standby
    /// has not taken over. If the standby stays offline too long, the operation marks the
    /// confirmation as overdue instead.
    pub(super) fn confirm_folder(&self, local: &mut LocalData) -> Option<DataOperation> {
        let folder = local.catalog.folder.as_ref()?;
        let lineage = &self.lineage;

        // If another node has taken over or has newer data, the folder must not be confirmed. Its
        // snapshots, including the final one, then stay provisional and yield to the other node's.
        let is_latest = lineage.primary()?.node == self.me
            && lineage
                .head()
                .is_none_or(|head| folder.version.descends_from(&head.version));
        if folder.confirmation == Confirmation::Confirmed || !is_latest {
            return None;
        }

        let awaits_standby = local.catalog.copies.standby.is_some_and(|standby| {
            let is_member = self.view.roster.role(standby).is_some();
            is_member && lineage.present().all(|(node, _)| node != standby)
        });
        if !awaits_standby {
            return Some(DataOperation::Confirm(Confirmation::Confirmed));
        }

        // The wait for the standby is timed from the moment at which the agent runs.
        let is_running = self.phase() == Some(AgentPhase::Running);
        if !is_running || folder.confirmation != Confirmation::Provisional {
            return None;
        }

        let now = self.view.now.at;
        let since = *local.provisional_since.get_or_insert(now);
        if now.since(since) < Confirmation::TIMEOUT {
            return None;
        }

        Some(DataOperation::Confirm(Confirmation::Overdue))
    }
}
