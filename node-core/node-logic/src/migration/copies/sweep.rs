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
    /// Drops the snapshots that are obsolete or stored elsewhere, and sends missing backups of the
    /// agents that run here.
    pub(super) fn sweep(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        self.backup_nodes.expire(view.now.at);
        let versions: Vec<(Name, SnapshotVersion)> = self
            .snapshots
            .iter()
            .map(|(name, snapshot)| (name.clone(), snapshot.version))
            .collect();
        for (name, version) in versions {
            let desired = desired_state(view.gossip, &name);
            let is_current = desired.is_some_and(|desired_agent| {
                desired_agent.spec.handoff.state
                    && version.generation >= desired_agent.intent.generation
            });
            let runs_here = status_of(view.gossip, self.me, &name)
                .is_some_and(|status| status.epoch == version.epoch);
            if !is_current || (!runs_here && self.is_evictable(&name, version, view)) {
                self.drop_copy(&name, out);
            } else if runs_here {
                if let Some(upload) = self.uploads.get_mut(&name) {
                    let confirmed = Some(upload.sending.confirmed());
                    // No progress since the last sweep: the transfer was lost or rejected.
                    if std::mem::replace(&mut upload.last_confirmed, confirmed) == confirmed {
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
        let runs_instance = |(node, _): &(NodeId, Role)| {
            view.membership.is_present(*node)
                && status_of(view.gossip, *node, name)
                    .is_some_and(|status| status.epoch == version.epoch)
        };
        let holder = view.roster.iter().find(runs_instance).map(|(node, _)| node);
        let backup_node = holder.and_then(|holder| backup_node(name, holder, view));
        if backup_node == Some(self.me) && !self.backup_nodes.has_refused(name, self.me) {
            return false;
        }
        let other_holders =
            snapshot_holders(name, view).into_iter().filter(|(held_version, node)| {
                *held_version >= version && *node != self.me && view.membership.is_present(*node)
            });
        other_holders.count() >= 2
    }
}
