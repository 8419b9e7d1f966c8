//! Spare copies of a state that no other member has yet.
//!
//! A host needs a second or two to notice that its backup node is out of reach, and other members
//! hear of its snapshot meanwhile. If the host is lost then, they continue from the previous
//! snapshot. A new state has none, so the agent would wait for its host. Unless the backup node
//! acknowledges such a state promptly, it therefore also goes to the next nodes in line. These are
//! *hedged requests* (Dean and Barroso, "The Tail at Scale", 2013).
//!
//! This makes the wait rare, but cannot rule it out: the host may be lost before any copy arrives.
//!
//! While the agent runs, a node drops a spare copy by itself. Once the agent has stopped, the node
//! cannot tell it from a copy that replaces an unreachable one, so the host withdraws it.

use std::time::Duration;

use covey_types::{
    ids::{Name, NodeId},
    time::Instant,
};

use super::{SnapshotCopies, published_copies, start_upload};
use crate::{
    message::{MigrationMessage, TransferId},
    migration::transfer::{CHUNK_SIZE, send},
    outbox::Outbox,
    records::SnapshotVersion,
    supervision::LocalView,
};

/// Maximum number of spare copies. With the backup node, they reach every other computer in a
/// cluster of five.
const SPARE_COPIES: usize = 3;
/// Time to wait for the backup node's acknowledgement: several round trips on a LAN, but far less
/// than the 200 ms after which TCP repeats a lost packet.
const SPARE_DELAY: Duration = Duration::from_millis(10);
/// Time during which the host tries to withdraw spare copies. One that outlasts it costs only its
/// space, until the agent has a newer snapshot.
const WITHDRAWAL_PERIOD: Duration = Duration::from_secs(10);

/// Spare copies of one snapshot.
#[derive(Debug)]
pub(super) struct SpareCopies {
    version: SnapshotVersion,
    /// Receivers and their transfers, in the order in which they would replace the backup node.
    transfers: Vec<(NodeId, TransferId)>,
    /// End of the attempts to withdraw the copies.
    pub(super) expires_at: Instant,
}

impl SnapshotCopies {
    /// Schedules spare copies of the snapshot of `name`, if it needs them.
    pub(super) fn schedule_spare_copies(&mut self, name: &Name, view: LocalView<'_>) {
        if self.needs_spare_copies(name, view) {
            self.spares_due
                .entry(name.clone())
                .or_insert(view.now.at + SPARE_DELAY);
        }
    }

    /// Sends the spare copies that are due, and still needed.
    pub(super) fn send_spare_copies(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let due: Vec<_> = self.spares_due.extract_if(.., |_, at| *at <= view.now.at).collect();

        for (name, _) in due {
            if self.needs_spare_copies(&name, view) {
                self.send_to_next_nodes(&name, view, out);
            }
        }
    }

    /// Returns `true` if the snapshot of `name` is on its way, and no other member has any.
    fn needs_spare_copies(&self, name: &Name, view: LocalView<'_>) -> bool {
        let (Some(snapshot), Some(upload)) = (self.get(name), self.uploads.get(name)) else {
            return false;
        };

        // Spare copies are neither tracked nor repeated, so the state must fit into one chunk.
        let size = snapshot.state.len();
        size <= CHUNK_SIZE
            && upload.sending.confirmed() < size
            && published_copies(name, view).iter().all(|copy| copy.node == self.me)
    }

    /// Sends the snapshot of `name` to the nodes that would replace its backup node.
    fn send_to_next_nodes(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let (Some(snapshot), Some(upload)) = (self.get(name), self.uploads.get(name)) else {
            return;
        };

        let overdue: Vec<_> = view.membership.overdue(view.now).collect();
        let mut transfers = Vec::new();
        for _ in 0..SPARE_COPIES {
            let is_receiver =
                |node| node == upload.sending.to || transfers.iter().any(|&(to, _)| to == node);
            let is_passed_over = |node| is_receiver(node) || overdue.contains(&node);
            let next = self.backup_nodes.choose(name, self.me, view, is_passed_over);
            let Some(node) = next.filter(|&node| !is_receiver(node)) else {
                break;
            };

            transfers.push((node, start_upload(node, name, snapshot, out).id));
        }

        let expires_at = view.now.at + WITHDRAWAL_PERIOD;
        let spares = SpareCopies { version: snapshot.version, transfers, expires_at };
        self.spares_sent.insert(name.clone(), spares);
    }

    /// Withdraws the spare copies of this node's snapshot `version` that are not needed for two
    /// copies. The request may get lost, so it is repeated while a receiver publishes its copy.
    pub(super) fn withdraw_spare_copies(
        &self,
        name: &Name,
        version: SnapshotVersion,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(spares) = self.spares_sent.get(name).filter(|spares| spares.version == version)
        else {
            return;
        };

        let holders: Vec<NodeId> = published_copies(name, view)
            .into_iter()
            .filter(|copy| copy.version == version && view.membership.is_present(copy.node))
            .map(|copy| copy.node)
            .collect();
        let stored_spares = spares.transfers.iter().filter(|(node, _)| holders.contains(node));

        // If the backup node has missed the snapshot, the first spare copy takes its place.
        let surplus = holders.len().saturating_sub(2);
        for &(node, id) in stored_spares.rev().take(surplus) {
            send(node, MigrationMessage::Cancel { id }, out);
        }
    }

    /// Deletes the snapshot that the transfer `id` of the node `from` delivered, if it is still the
    /// stored one. A node can thus withdraw only what it has sent itself.
    pub(in crate::migration) fn on_cancel(
        &mut self,
        from: NodeId,
        id: TransferId,
        out: &mut Outbox,
    ) {
        let found = self
            .origins
            .iter()
            .find(|(_, origin)| origin.sender == from && origin.id == id);
        if let Some(name) = found.map(|(name, _)| name.clone()) {
            self.drop_copy(&name, out);
        }
    }
}
