//! Copies on other members, which a node remembers through a restart, and the confirmation of its
//! folder by the standby (D5).

use covey_types::agent::{AgentPhase, Catalog, Confirmation, DataOperation};

use super::Evaluation;
use crate::{
    data_folders::{local::LocalData, standby::keepers},
    outbox::{Effect, Outbox},
};

impl Evaluation<'_> {
    /// Returns the operation that records the copies on other members, if they have changed.
    pub(super) fn record_copies(&self, catalog: &Catalog) -> Option<DataOperation> {
        let head = self.lineage.head().filter(|_| !catalog.snapshots.is_empty())?;
        let mut copies = catalog.copies.clone();

        copies.writers.retain(|node, _| self.view.roster.role(*node).is_some());
        for (node, record) in self.lineage.present().filter(|(node, _)| *node != self.me) {
            let copy = record.tips.iter().find(|tip| head.version.descends_from(&tip.version));
            copies.writers.extend(copy.map(|copy| (node, copy.change.writer)));
        }

        // Only the standby from before a restart can tell of a takeover, so no other replaces it.
        if catalog.folder.as_ref().is_none_or(|folder| !folder.confirmation.is_pending()) {
            let desired = self.desired.as_ref()?;
            let keepers = keepers(head, desired, &self.lineage, self.candidates, self.view);
            // A keeper may complete its first copy and take over before this node hears of it.
            let newcomer = keepers.iter().copied().find(|node| *node != self.me);
            let mut standbys = keepers.into_iter().chain(copies.standby);
            copies.standby = standbys.find(|node| copies.writers.contains_key(node)).or(newcomer);
        }

        (copies != catalog.copies).then_some(DataOperation::RecordCopies(copies))
    }

    /// Fetches a snapshot from before an update that this keeper lacks.
    pub(super) fn fetch_way_back(&self, local: &mut LocalData, out: &mut Outbox) {
        let lineage = &self.lineage;
        let mut offers = lineage.present().flat_map(|(_, record)| &record.ways_back);
        let Some(missing) = offers.find(|offer| {
            local.catalog.lacks_way_back(offer) && !lineage.is_discarded(&offer.version)
        }) else {
            return;
        };

        if local.begin_way_back_fetch(self.view.now.at) {
            let sources =
                lineage.present().filter(|(_, record)| record.ways_back.contains(missing));
            let operation = DataOperation::Fetch {
                snapshot: Box::new(missing.clone()),
                sources: sources.map(|(node, _)| node).collect(),
                is_standby: false,
            };
            out.effect(Effect::Data { name: self.name.clone(), operation });
        }
    }

    /// Returns the operation that confirms the folder after a restart of this node, or that ends
    /// its provisional time.
    pub(super) fn confirm_folder(&self, local: &mut LocalData) -> Option<DataOperation> {
        let folder = local.catalog.folder.as_ref()?;
        let lineage = &self.lineage;
        // A folder that has to yield stays provisional up to its last snapshot.
        let is_latest = lineage.holder()?.node == self.me
            && lineage.head().is_none_or(|head| folder.version.descends_from(&head.version));
        if folder.confirmation == Confirmation::Confirmed || !is_latest {
            return None;
        }

        let is_awaited = |standby| {
            self.view.roster.role(standby).is_some()
                && lineage.present().all(|(node, _)| node != standby)
        };
        if !local.catalog.copies.standby.is_some_and(is_awaited) {
            return Some(DataOperation::Confirm(Confirmation::Confirmed));
        }

        let is_running = self.phase() == Some(AgentPhase::Running);
        if !is_running || folder.confirmation != Confirmation::Provisional {
            return None;
        }
        let now = self.view.now.at;
        let since = *local.provisional_since.get_or_insert(now);
        (now.since(since) >= Confirmation::TIMEOUT)
            .then_some(DataOperation::Confirm(Confirmation::Overdue))
    }
}
