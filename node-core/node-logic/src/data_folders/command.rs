//! Commands by which a user decides about an agent's data.

use std::sync::Arc;

use covey_types::{
    agent::{Holder, HolderState, SnapshotId},
    event::EventKind,
    ids::{Name, NodeId},
};

use crate::{
    data_folders::{DataError, DataService, takeover::restate},
    outbox::Outbox,
    records::{Discarded, SharedKey, SharedValue},
    supervision::{DataGate, Lineage, LocalView, discarded},
};

impl DataService {
    /// Declares the absent holder of a waiting agent lost. The agent continues from the newest
    /// snapshot of a present member. Later data of the holder becomes a conflict when it returns.
    ///
    /// # Errors
    ///
    /// [`DataError::NotWaiting`], [`DataError::NoCopy`].
    pub fn accept_loss(
        &mut self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), DataError> {
        let lineage = Lineage::of(&name, view);
        let (DataGate::Awaits(node), Some(version)) = (lineage.gate(), lineage.head_version())
        else {
            return Err(DataError::NotWaiting { name });
        };

        if lineage.needs_originals() {
            return Err(DataError::NoCopy { name });
        }

        // No holder is known of first files whose record has never arrived.
        let origin = Holder { set: version.set, node, term: 0, round: 0, state: HolderState::Open };
        let holder = lineage.holder().unwrap_or(&origin);
        self.touch(view.now, &name).holder = Some(restate(holder, HolderState::Lost(version)));
        out.event_by(actor, EventKind::DataLossAccepted { name, node });
        Ok(())
    }

    /// Makes every member delete one side of a conflict, or the data of a removed agent.
    ///
    /// # Errors
    ///
    /// [`DataError::NotDiscardable`].
    pub fn discard(
        actor: NodeId,
        name: Name,
        id: SnapshotId,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), DataError> {
        let lineage = Lineage::of(&name, view);
        let Some(tip) = lineage.conflicts().chain(lineage.earlier()).find(|tip| tip.id() == id)
        else {
            return Err(DataError::NotDiscardable { name, id });
        };
        let kept_version = lineage.head_version().filter(|_| lineage.is_current(&tip.version));
        let mut entries = discarded(view.gossip, &name).to_vec();
        entries.drain(..entries.len().saturating_sub(Discarded::CAPACITY - 1));
        entries.push(Discarded { version: tip.version.clone(), kept: kept_version });
        out.write_shared(
            SharedKey::Discarded(name.clone()),
            SharedValue::Discarded(Arc::new(entries)),
        );
        out.event_by(actor, EventKind::DataDiscarded { name, snapshot: id });
        Ok(())
    }
}
