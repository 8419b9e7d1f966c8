//! Instances that wait for their state: requests for snapshots.
//!
//! An instance that starts without a hand-off, as after a crash, continues from the newest snapshot
//! on a live node. If that node does not deliver, the search is repeated without it.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::AgentState,
    event::EventKind,
    ids::{Epoch, Name, NodeId},
};

use super::{SnapshotCopies, SnapshotFetch, StatefulInstance, data_set_of, published_copies};
use crate::{
    message::MigrationMessage,
    migration::transfer::{IncomingTransfer, new_transfer_id, send},
    outbox::{Effect, Outbox},
    supervision::LocalView,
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
        let data_set = data_set_of(name, view);
        self.instances
            .insert(name.clone(), StatefulInstance { epoch, data_set, arrived_state: None });

        let failed_nodes = BTreeSet::new();
        let timeouts_by_node = BTreeMap::new();
        self.restore_or_fetch(name, epoch, failed_nodes, timeouts_by_node, view, out);
    }

    /// Restores the local snapshot if no live node has a newer one, and otherwise requests the
    /// newest from a node that is not in `failed`.
    ///
    /// The instance starts without a state if no snapshot is reachable.
    pub(super) fn restore_or_fetch(
        &mut self,
        name: &Name,
        epoch: Epoch,
        failed: BTreeSet<NodeId>,
        timeouts: BTreeMap<NodeId, u32>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let data_set = data_set_of(name, view);
        let mut remote_copies = published_copies(name, view);
        remote_copies.retain(|copy| copy.node != self.me && !failed.contains(&copy.node));
        let newest_live = remote_copies
            .iter()
            .filter(|copy| view.membership.is_present(copy.node))
            .max();

        if let Some(local) = self.snapshots.get(name)
            && Some(local.version.data_set) == data_set
            && newest_live.is_none_or(|remote| remote.version <= local.version)
        {
            restore(name, epoch, self.me, local.state.clone(), out);
            return;
        }

        let Some(source) = newest_live else {
            // Report a loss only if a snapshot exists, but its node is offline or did not deliver.
            let unreachable_node = match remote_copies.iter().max() {
                Some(copy) => Some(copy.node),
                None => failed.first().copied(),
            };
            if let Some(snapshot_node) = unreachable_node {
                out.event(EventKind::StateLost { name: name.clone(), snapshot_node });
            }

            out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state: None });
            return;
        };

        let id = new_transfer_id(out);
        send(source.node, MigrationMessage::Fetch { id, name: name.clone() }, out);

        let fetching = SnapshotFetch {
            epoch,
            from: source.node,
            id,
            state: IncomingTransfer::default(),
            last_message: view.now.at,
            failed,
            timeouts,
        };
        self.fetching.insert(name.clone(), fetching);
    }

    /// Stops waiting for the state of an instance that ended.
    pub(in crate::migration) fn on_instance_end(&mut self, name: &Name, epoch: Epoch) {
        if self
            .fetching
            .get(name)
            .is_some_and(|fetching| fetching.epoch == epoch)
        {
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
