//! Periodic checks of stored snapshots: backups, and obsolete snapshots.
//!
//! Transfers get lost, agents move, and the choice of the backup node changes with the members. A
//! *sweep* once a second mends all of these, so that each snapshot ends up on the node that runs
//! the agent and on its backup node. The snapshot of an agent that runs nowhere stays on at least
//! two nodes.

use covey_types::ids::{Name, NodeId};

use super::{SnapshotCopies, data_set_of, published_copies};
use crate::{
    migration::backup_nodes::{backup_node, is_preferred},
    outbox::Outbox,
    records::SnapshotVersion,
    supervision::{LocalView, status_of},
};

impl SnapshotCopies {
    /// Drops the snapshots that are obsolete or stored elsewhere, and sends missing backups of the
    /// agents that run here or nowhere.
    pub(super) fn sweep(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        self.backup_nodes.expire(view.now.at);
        self.spares_sent.retain(|_, spares| view.now.at < spares.expires_at);
        self.instances
            .retain(|name, _| status_of(view.gossip, self.me, name).is_some());

        let versions: Vec<(Name, SnapshotVersion)> = self
            .snapshots
            .iter()
            .map(|(name, snapshot)| (name.clone(), snapshot.version))
            .collect();

        for (name, version) in versions {
            // Only a removal ends a state. An update that keeps none may yet be rolled back.
            let is_current = data_set_of(&name, view) == Some(version.data_set);
            if self.awaits_agent(&name, is_current, view) {
                continue;
            }

            let runs_here = status_of(view.gossip, self.me, &name)
                .is_some_and(|status| status.epoch == version.epoch);

            self.drop_stalled_upload(&name);
            if !is_current || (!runs_here && self.is_evictable(&name, version, view)) {
                self.drop_copy(&name, out);
            } else if runs_here || self.has_last_copy(&name, version, view) {
                self.send_copy(&name, view, out);
            } else {
                self.withdraw_spare_copies(&name, version, view, out);
            }
        }
    }

    /// Returns `true` while a snapshot may belong to an agent of which this node has yet to hear.
    /// Such an agent looks like a removed one, but its host counts on this copy.
    fn awaits_agent(&mut self, name: &Name, is_current: bool, view: LocalView<'_>) -> bool {
        let Some(origin) = self.origins.get_mut(name) else {
            return false;
        };

        if is_current || view.roster.role(origin.sender).is_none() {
            origin.awaits_agent = false;
        }
        origin.awaits_agent
    }

    /// Notes that this node knows all that `node` knows, and so the agents of its snapshots.
    pub(in crate::migration) fn on_synced(&mut self, node: NodeId) {
        for origin in self.origins.values_mut().filter(|origin| origin.sender == node) {
            origin.awaits_agent = false;
        }
    }

    /// Returns `true` if no other live node runs an agent or stores its newest snapshot.
    fn has_last_copy(&self, name: &Name, version: SnapshotVersion, view: LocalView<'_>) -> bool {
        let runs_agent = |node| {
            view.membership.is_present(node)
                && status_of(view.gossip, node, name).is_some_and(|status| status.phase.is_active())
        };

        // Just after our own start, the other holder may not have had time to connect.
        let mut peers = view
            .roster
            .iter()
            .map(|(node, _)| node)
            .filter(|&node| node != self.me);
        if peers.any(|node| runs_agent(node) || view.membership.is_awaited(view.now, node)) {
            return false;
        }

        // We do not spread a state that an offline node is known to have replaced.
        published_copies(name, view).iter().all(|copy| {
            let is_other_holder = copy.node != self.me && view.membership.is_present(copy.node);
            copy.version < version || (copy.version == version && !is_other_holder)
        })
    }

    /// Forgets an upload without progress since the last sweep, so that it starts again. Such a
    /// transfer was lost or rejected.
    fn drop_stalled_upload(&mut self, name: &Name) {
        let Some(upload) = self.uploads.get_mut(name) else {
            return;
        };

        let confirmed = upload.sending.confirmed();
        if upload.last_confirmed == Some(confirmed) {
            self.uploads.remove(name);
        } else {
            upload.last_confirmed = Some(confirmed);
        }
    }

    /// Returns `true` if two other live nodes store a snapshot as new as this one, and this node is
    /// not the backup node.
    fn is_evictable(&self, name: &Name, version: SnapshotVersion, view: LocalView<'_>) -> bool {
        let running_on = view.roster.iter().map(|(node, _)| node).find(|&node| {
            let status = status_of(view.gossip, node, name);
            view.membership.is_present(node)
                && status.is_some_and(|status| status.epoch == version.epoch)
        });
        if let Some(node) = running_on
            && backup_node(name, node, view) == Some(self.me)
            && !self.backup_nodes.has_refused(name, self.me)
        {
            return false;
        }

        // Holders of the same version could all drop theirs at once, each relying on the others.
        // Such a copy therefore counts only on the host, which always keeps it, or on a node that
        // the host prefers to this one. Without a host, only newer copies count.
        let outlasts_ours = |node| {
            running_on
                .is_some_and(|host| node == host || !is_preferred(name, host, self.me, node, view))
        };
        let other_copies = published_copies(name, view)
            .into_iter()
            .filter(|copy| copy.node != self.me && view.membership.is_present(copy.node))
            .filter(|copy| {
                copy.version > version || (copy.version == version && outlasts_ours(copy.node))
            });
        other_copies.count() >= 2
    }
}
