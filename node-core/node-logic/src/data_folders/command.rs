//! Commands by which a user decides about an agent's data.
//!
//! Two decisions can lose data, so the cluster leaves them to a person. One is to stop
//! waiting for the *primary*, the node that used the folder last. The other is to delete a *tip*, a
//! snapshot from which no other snapshot descends. Both commands are checked against the *lineage*,
//! the ancestry of the agent's snapshots on all members.

use std::sync::Arc;

use covey_types::{
    agent::{DataLoss, Primary, PrimaryState, SnapshotId},
    event::EventKind,
    ids::{Name, NodeId},
};

use crate::{
    data_folders::{DataError, DataService, DataWait, takeover::with_state},
    outbox::Outbox,
    records::{Discarded, SharedKey, SharedValue, StepDown},
    supervision::{
        Lineage, LocalView, conversion::conversion_of, desired_state, discarded, disk_faults,
        exclusions_of, step_down,
    },
};

impl DataService {
    /// Declares an offline primary lost, so that the agent stops waiting for it.
    ///
    /// The agent continues from the newest snapshot on any online member. If the primary comes back
    /// with later changes, they are kept as a conflict. An online primary whose disk or snapshots
    /// fail has to step down instead.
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
            return Self::order_step_down(actor, name.clone(), &lineage, view, out);
        };

        // The checkpoints on the other members are no snapshots, but the agent continues from them.
        if lineage.conversion_gate().is_some()
            && let Some(desired) = desired_state(view.gossip, &name)
        {
            let mut conversion = conversion_of(&desired, view);
            conversion.skipped.insert(node);
            let value = SharedValue::Conversion(Arc::new(conversion));
            out.write_shared(SharedKey::Conversion(name.clone()), value);

            out.event_by(actor, EventKind::DataLossAccepted { name, node });
            return Ok(());
        }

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

    /// Takes an agent off a primary that is online, but cannot use its storage.
    fn order_step_down(
        actor: NodeId,
        name: Name,
        lineage: &Lineage<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), DataError> {
        let (Some(way_out), Some(primary)) = (way_out(&name, lineage, view), lineage.primary())
        else {
            return Err(DataError::NotWaiting { name });
        };

        let node = way_out.primary;
        let fault = disk_faults(view.gossip, node)
            .iter()
            .find(|fault| fault.affects(&name));
        let disk = fault.map(|fault| fault.disk.clone());
        let step_down =
            StepDown { set: primary.set, disk, current: None, is_accepted: true, is_fence: false };
        out.write_shared(
            SharedKey::StepDown(node, name.clone()),
            SharedValue::StepDown(Arc::new(step_down)),
        );

        out.event_by(actor, EventKind::DataLossAccepted { name, node });
        Ok(())
    }

    /// Makes every member delete one side of a conflict, the data of a removed agent, or a snapshot
    /// of the floor with the history before it.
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
            .chain(lineage.floor())
            .find(|tip| tip.id() == id)
        else {
            return Err(DataError::NotDiscardable { name, id });
        };

        // The two sides of a conflict may share ancestors. Naming the surviving version keeps those
        // from being deleted too. The data of a removed agent has no surviving side.
        // Nor does a snapshot of the floor, or else the one before it would take its place.
        let is_floor = lineage.floor().any(|it| it == tip) && lineage.conflicts().next().is_none();
        let kept_version = if lineage.is_current(&tip.version) && !is_floor {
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

/// Describes the start on another member that a person can order, while the disk or the snapshots
/// of the online primary fail. Returns `None` if no member with a copy can run the agent.
pub(super) fn way_out(name: &Name, lineage: &Lineage<'_>, view: LocalView<'_>) -> Option<DataWait> {
    let primary = lineage.primary()?.node;
    let is_failing = lineage.record(primary)?.failure.is_some()
        || disk_faults(view.gossip, primary)
            .iter()
            .any(|fault| fault.affects(name));
    if !is_failing || step_down(view.gossip, primary, name).is_some() {
        return None;
    }

    let desired = desired_state(view.gossip, name)?;
    let can_run = |node| {
        let candidate = view.roster.role(node).map(|role| view.idle_candidate(node, role));
        candidate.is_some_and(|candidate| exclusions_of(view, &desired, &candidate).is_empty())
    };
    let (node, copy) = lineage.copy_among(|node| node != primary && can_run(node))?;
    if desired.spec.is_pinned() || !view.membership.is_present(primary) {
        return None;
    }

    Some(DataWait {
        primary,
        offer: Some(copy.clone()),
        copy_on: Some(node),
        loss: DataLoss::Unknown,
        needs_primary: false,
        ends_in: None,
    })
}
