//! Instances that wait for their state: requests for snapshots.

use std::collections::BTreeSet;

use covey_types::{
    agent::AgentState,
    event::EventKind,
    ids::{Epoch, Name, NodeId},
};

use super::{SnapshotCopies, SnapshotFetch, snapshot_holders};
use crate::{
    message::MigrationMessage,
    migration::transfer::{IncomingTransfer, send, transfer},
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
        self.find_snapshot(name, epoch, BTreeSet::new(), 0, view, out);
    }

    pub(super) fn find_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        failed: BTreeSet<NodeId>,
        timeouts: u32,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let now = view.now;
        let generation = status_of(view.gossip, self.me, name).map(|status| status.generation);
        let fits = |version: &SnapshotVersion| Some(version.generation) == generation;
        let mut known = snapshot_holders(name, view);
        known.retain(|(kept, node)| fits(kept) && *node != self.me);
        known.retain(|(_, node)| !failed.contains(node));
        let own = self.snapshots.get(name).filter(|own| fits(&own.kept));
        let present = known.iter().filter(|(_, node)| view.membership.is_present(*node));
        let best = present.max().copied();
        if let Some(own) = own
            && best.is_none_or(|(kept, _)| kept <= own.kept)
        {
            return restore(name, epoch, self.me, own.state.clone(), out);
        }
        let Some((_, from)) = best else {
            let backup_node =
                known.iter().max().map(|(_, backup_node)| backup_node).or(failed.first());
            if let Some(backup_node) = backup_node {
                out.event(EventKind::StateLost { name: name.clone(), keeper: *backup_node });
            }
            return out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state: None });
        };
        let id = transfer(out);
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

pub(super) fn restore(
    name: &Name,
    epoch: Epoch,
    backup_node: NodeId,
    state: AgentState,
    out: &mut Outbox,
) {
    out.event(EventKind::StateRestored { name: name.clone(), keeper: backup_node });
    out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state: Some(state) });
}
