//! Instances that wait for their state: requests for snapshots.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::AgentState,
    event::EventKind,
    ids::{Epoch, Name, NodeId},
};

use super::{SnapshotCopies, SnapshotFetch, snapshot_holders};
use crate::{
    message::MigrationMessage,
    migration::transfer::{IncomingTransfer, new_transfer_id, send},
    outbox::{Effect, Outbox},
    records::SnapshotVersion,
    supervision::{LocalView, status_of},
};

impl SnapshotCopies {
    /// Restores the newest snapshot into a new instance.
    pub(in crate::migration) fn on_instance_start(
        &mut self,
        name: &Name,
        epoch: Epoch,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        self.fetching.remove(name);
        self.find_snapshot(name, epoch, BTreeSet::new(), BTreeMap::new(), view, out);
    }

    /// Restores the local snapshot if no live node has a newer one, and otherwise requests the
    /// newest from a node that is not in `failed`.
    ///
    /// The instance starts without a state if no snapshot is reachable.
    pub(super) fn find_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        failed: BTreeSet<NodeId>,
        timeouts: BTreeMap<NodeId, u32>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let now = view.now;
        let generation = status_of(view.gossip, self.me, name).map(|status| status.generation);
        let is_same_generation = |version: &SnapshotVersion| Some(version.generation) == generation;
        let mut holders = snapshot_holders(name, view);
        holders.retain(|(remote_version, node)| {
            is_same_generation(remote_version) && *node != self.me
        });
        holders.retain(|(_, node)| !failed.contains(node));
        let local_snapshot = self
            .snapshots
            .get(name)
            .filter(|local_snapshot| is_same_generation(&local_snapshot.version));
        let live_holders = holders.iter().filter(|(_, node)| view.membership.is_present(*node));
        let newest_remote = live_holders.max().copied();
        if let Some(local_snapshot) = local_snapshot
            && newest_remote
                .is_none_or(|(remote_version, _)| remote_version <= local_snapshot.version)
        {
            return restore(name, epoch, self.me, local_snapshot.state.clone(), out);
        }
        let Some((_, from)) = newest_remote else {
            let backup_node =
                holders.iter().max().map(|(_, backup_node)| backup_node).or(failed.first());
            if let Some(backup_node) = backup_node {
                out.event(EventKind::StateLost { name: name.clone(), snapshot_node: *backup_node });
            }
            return out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state: None });
        };
        let id = new_transfer_id(out);
        let state = IncomingTransfer::default();
        let last_message = now.at;
        send(from, MigrationMessage::Fetch { id, name: name.clone() }, out);
        let fetching = SnapshotFetch { epoch, from, id, state, last_message, failed, timeouts };
        self.fetching.insert(name.clone(), fetching);
    }

    /// Stops waiting for the state of an instance that ended.
    pub(in crate::migration) fn on_instance_end(&mut self, name: &Name, epoch: Epoch) {
        if self.fetching.get(name).is_some_and(|fetching| fetching.epoch == epoch) {
            self.fetching.remove(name);
        }
    }
}

/// Passes a state to the instance that waits for it; `backup_node` is the node that had the
/// snapshot.
pub(super) fn restore(
    name: &Name,
    epoch: Epoch,
    backup_node: NodeId,
    state: AgentState,
    out: &mut Outbox,
) {
    out.event(EventKind::StateRestored { name: name.clone(), snapshot_node: backup_node });
    out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state: Some(state) });
}
