//! Periodic checks of stored snapshots: backups, and obsolete snapshots.

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
};

use super::{SnapshotCopies, snapshot_holders};
use crate::{
    migration::backup_nodes::backup_node,
    outbox::Outbox,
    records::SnapshotVersion,
    supervision::{LocalView, desired_state, status_of},
};

impl SnapshotCopies {
    pub(super) fn sweep(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        self.backup_nodes.expire(view.now.at);
        let names: Vec<(Name, SnapshotVersion)> =
            self.snapshots.iter().map(|(name, snapshot)| (name.clone(), snapshot.kept)).collect();
        for (name, kept) in names {
            let desired = desired_state(view.gossip, &name);
            let current = desired.is_some_and(|wanted| {
                wanted.spec.handoff.state && kept.generation >= wanted.intent.generation
            });
            let mine = status_of(view.gossip, self.me, &name)
                .is_some_and(|status| status.epoch == kept.epoch);
            if !current || (!mine && self.is_evictable(&name, kept, view)) {
                self.drop_copy(&name, out);
            } else if mine {
                if let Some(copy) = self.uploads.get_mut(&name) {
                    let confirmed = Some(copy.sending.confirmed());
                    // No progress since the last sweep: the transfer was lost or rejected.
                    if std::mem::replace(&mut copy.last_confirmed, confirmed) == confirmed {
                        self.uploads.remove(&name);
                    }
                }
                self.send_copy(&name, view, out);
            }
        }
    }

    /// Returns `true` if two other live nodes store a snapshot as new as this one, and this node is
    /// not the backup node.
    fn is_evictable(&self, name: &Name, version: SnapshotVersion, view: LocalView<'_>) -> bool {
        let holds = |(node, _): &(NodeId, Role)| {
            view.membership.is_present(*node)
                && status_of(view.gossip, *node, name)
                    .is_some_and(|status| status.epoch == version.epoch)
        };
        let holder = view.roster.iter().find(holds).map(|(node, _)| node);
        let backup_node = holder.and_then(|holder| backup_node(name, holder, view));
        if backup_node == Some(self.me) && !self.backup_nodes.has_refused(name, self.me) {
            return false;
        }
        let others = snapshot_holders(name, view).into_iter().filter(|(other, node)| {
            *other >= version && *node != self.me && view.membership.is_present(*node)
        });
        others.count() >= 2
    }
}
