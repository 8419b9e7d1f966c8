//! Spare copies of a state that no other member has yet.
//!
//! A host needs a second or two to notice that its backup node is out of reach, and other members
//! hear of its snapshot meanwhile. If the host is lost then, they continue from the previous
//! snapshot. A new state has none, so the agent would wait for its host. Unless the backup node
//! acknowledges such a state promptly, it therefore also goes to the next nodes in line. These are
//! *hedged requests* (Dean and Barroso, "The Tail at Scale", 2013).
//!
//! This makes the wait rare, but cannot rule it out: the host may be lost before any copy arrives.

use std::time::Duration;

use covey_types::ids::Name;

use super::{SnapshotCopies, published_copies, start_upload};
use crate::{migration::transfer::CHUNK_SIZE, outbox::Outbox, supervision::LocalView};

/// Maximum number of spare copies. With the backup node, they reach every other computer in a
/// cluster of five.
const SPARE_COPIES: usize = 3;
/// Time to wait for the backup node's acknowledgement: several round trips on a LAN, but far less
/// than the 200 ms after which TCP repeats a lost packet.
const SPARE_DELAY: Duration = Duration::from_millis(10);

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
    fn send_to_next_nodes(&self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let (Some(snapshot), Some(upload)) = (self.get(name), self.uploads.get(name)) else {
            return;
        };

        let overdue: Vec<_> = view.membership.overdue(view.now).collect();
        let mut receivers = vec![upload.sending.to];
        for _ in 0..SPARE_COPIES {
            let is_receiver = |node| receivers.contains(&node);
            let is_passed_over = |node| is_receiver(node) || overdue.contains(&node);
            let next = self.backup_nodes.choose(name, self.me, view, is_passed_over);
            let Some(node) = next.filter(|&node| !is_receiver(node)) else {
                return;
            };

            start_upload(node, name, snapshot, out);
            receivers.push(node);
        }
    }
}
