//! Commands by which a user decides about an agent's data.

use std::sync::Arc;

use covey_types::{
    agent::{DataStart, HolderState, SnapshotId},
    event::EventKind,
    ids::{Name, NodeId},
};

use crate::{
    data::{DataError, DataService, takeover::restate},
    outbox::Outbox,
    records::{Discarded, SharedKey, SharedValue},
    supervision::{DataGate, Lineage, LocalView, desired_state, discarded, name_of, status_of},
};

impl DataService {
    /// Declares the absent holder of a waiting agent lost. The agent continues from the newest
    /// snapshot of a present member. Later data of the holder becomes a conflict when it returns.
    ///
    /// # Errors
    ///
    /// [`DataError::NotWaiting`].
    pub fn accept_loss(
        &mut self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), DataError> {
        let lineage = Lineage::of(&name, view);
        let (DataGate::Awaits(node), Some(holder), Some(version)) =
            (lineage.gate(), lineage.holder(), lineage.head_version())
        else {
            return Err(DataError::NotWaiting { name });
        };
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

    /// Returns the current data of a stopped agent. Files that a user supplies become a child of
    /// this version.
    ///
    /// # Errors
    ///
    /// The agent has no folder, has not stopped, or its current data is in no reachable snapshot.
    pub fn base(name: &Name, view: LocalView<'_>) -> Result<DataStart, DataError> {
        let lineage = Lineage::of(name, view);
        let owned_name = || name.clone();
        let start = lineage.start().ok_or_else(|| DataError::NoFolder { name: owned_name() })?;
        let runs_on = |node| {
            let status = status_of(view.gossip, node, name);
            view.membership.is_present(node)
                && status.is_some_and(|status| status.phase.is_active())
        };
        let should_run = desired_state(view.gossip, name).is_some_and(|desired| desired.intent.run);
        if should_run || view.roster.iter().any(|(node, _)| runs_on(node)) {
            return Err(DataError::InUse { name: owned_name() });
        }
        match lineage.gate() {
            DataGate::Open => Ok(start),
            DataGate::Closing(_) => Err(DataError::InUse { name: owned_name() }),
            DataGate::Only(node) => {
                let reason = lineage.record(node).and_then(|record| record.failure.clone());
                Err(DataError::SnapshotFailed {
                    name: owned_name(),
                    reason: reason.unwrap_or_default(),
                })
            }
            DataGate::Awaits(node) => {
                let node = name_of(view.gossip, node).map_or_else(|| node.short(), str::to_owned);
                Err(DataError::HolderAbsent { name: owned_name(), node })
            }
        }
    }
}
