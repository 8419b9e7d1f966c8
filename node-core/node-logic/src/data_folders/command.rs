//! Commands by which a user decides about an agent's data.
//!
//! Two decisions can lose data, so the cluster leaves them to a person. One is to stop
//! waiting for the *primary*, the node that used the folder last. The other is to delete a *tip*, a
//! snapshot from which no other snapshot descends. Both commands are checked against the *lineage*,
//! the ancestry of the agent's snapshots on all members.

use std::sync::Arc;

use covey_types::{
    agent::{Primary, PrimaryState, SnapshotId},
    event::EventKind,
    ids::{Name, NodeId},
};

use crate::{
    data_folders::{DataError, DataService, takeover::with_state},
    outbox::Outbox,
    records::{Discarded, SharedKey, SharedValue},
    supervision::{Lineage, LocalView, discarded},
};

impl DataService {
    /// Declares an offline primary lost, so that the agent stops waiting for it.
    ///
    /// The agent continues from the newest snapshot on any online member. If the primary comes back
    /// with later changes, they are kept as a conflict.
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
        let Some(node) = lineage.awaited_member() else {
            return Err(DataError::NotWaiting { name });
        };
        let Some(version) = lineage.head_version() else {
            return Err(DataError::NotWaiting { name });
        };

        // A stack that works in a person's own folders must not start elsewhere with empty ones, so
        // it needs a snapshot of them (invariant D6 in `data_folders`).
        if lineage.needs_originals() {
            return Err(DataError::NoCopy { name });
        }

        // An agent can be created with files, and the node that has them may go offline before it
        // has reported them. No primary is known then, so that node counts as the first primary.
        let first_primary =
            Primary { set: version.set, node, term: 0, round: 0, state: PrimaryState::Open };
        let primary = lineage.primary().unwrap_or(&first_primary);
        let local = self.mark_dirty(view.now, &name);
        local.primary = Some(with_state(primary, PrimaryState::Lost(version)));
        local.guarantee.clone_from(&local.primary);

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
        let Some(tip) = lineage
            .conflicts()
            .chain(lineage.earlier())
            .find(|tip| tip.id() == id)
        else {
            return Err(DataError::NotDiscardable { name, id });
        };

        // The two sides of a conflict may share ancestors. Naming the surviving version keeps those
        // from being deleted too. The data of a removed agent has no surviving side.
        let kept_version = if lineage.is_current(&tip.version) {
            lineage.head_version()
        } else {
            None
        };

        // The list is bounded, so the oldest entries make room for the new entry.
        let mut entries = discarded(view.gossip, &name).to_vec();
        let excess = entries.len().saturating_sub(Discarded::CAPACITY - 1);
        entries.drain(..excess);
        entries.push(Discarded { version: tip.version.clone(), kept: kept_version });
        out.write_shared(
            SharedKey::Discarded(name.clone()),
            SharedValue::Discarded(Arc::new(entries)),
        );

        out.event_by(actor, EventKind::DataDiscarded { name, snapshot: id });
        Ok(())
    }
}
