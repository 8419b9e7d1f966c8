//! Shared values between nodes: signed when they are sent, and verified before they are merged.
//!
//! Any member may forward the writes of any other, so the sender of a message proves nothing. Each
//! write therefore carries the signature of its writer, and counts only if the writer's role
//! permits it. A *limit* is a revocation or a departure, which lowers or ends that role.

use covey_types::{certificate::Role, ids::NodeId, time::Now, wire::OpenEnum as _};

use crate::{
    gossip::signature,
    message::{GossipDelta, Message, Publication, SyncMessage},
    node::Node,
    outbox::Effect,
    records::{SharedKey, SharedValue, SharedWrite},
};

impl Node {
    /// Signs the writes of this node in an outgoing message. Signing here and not at each write
    /// lets the writes of a message share signatures.
    pub(super) fn sign_writes(&self, effect: &mut Effect) {
        let delta = match effect {
            Effect::Publish(Publication::Delta(delta)) => delta,
            Effect::Send { message: Message::Repair(SyncMessage::Changes(delta)), .. } => delta,
            _ => return,
        };
        let GossipDelta::Shared(writes) = delta else { return };

        // Forwarded writes are signed already. An own write is signed only if it is still current:
        // this node may have changed clusters since the message was queued, and must not sign a
        // write from the old cluster for the new one.
        let shared = self.gossip.shared();
        writes.retain(|write| {
            if write.signature.is_some() {
                return true;
            }
            write.stamp.node == self.me && shared.stamp(&write.key) == Some(write.stamp)
        });

        signature::sign(&self.key, self.cluster(), writes);
    }

    /// Merges the received writes that are valid. Every write of another node passes through here,
    /// whether the sender `from` is its writer or has forwarded it.
    pub(super) fn on_writes(&mut self, now: Now, from: NodeId, writes: Vec<SharedWrite>) {
        // Limits and certificates come first, because they decide about all other writes.
        let (membership_writes, other_writes): (Vec<_>, Vec<_>) =
            writes.into_iter().partition(|write| write.key.is_membership());
        self.merge_membership_writes(now, from, membership_writes);

        for write in other_writes {
            if self.accepts(from, &write) {
                self.gossip.merge_verified(now, write, &mut self.out);
            }
        }
    }

    /// Merges limits and certificates in rounds, because each of them may make another valid.
    fn merge_membership_writes(&mut self, now: Now, from: NodeId, mut pending: Vec<SharedWrite>) {
        // Limits go before certificates.
        pending.sort_by_key(|write| !write.key.is_limit());

        while !pending.is_empty() {
            let count_before = pending.len();
            for write in std::mem::take(&mut pending) {
                if self.removal_undone_by(&write).is_some() || !self.accepts(from, &write) {
                    pending.push(write);
                    continue;
                }

                let is_limit = write.key.is_limit();
                self.gossip.merge_verified(now, write, &mut self.out);
                if is_limit {
                    self.on_roster(now);
                }
            }

            // After a round without progress, the rest is dropped. If a write only lacked a
            // certificate that has yet to arrive, a later synchronization brings the write again.
            if pending.len() == count_before {
                break;
            }
            self.on_roster(now);
        }

        // The writer takes only a later write, so an admin states the removal again.
        for write in pending {
            if self.roster.role(self.me) == Some(Role::Admin)
                && let Some(removal) = self.removal_undone_by(&write)
                && self.accepts(from, &write)
            {
                let key = write.key.clone();
                self.gossip.merge_verified(now, write, &mut self.out);
                self.gossip.share(now, key, removal, &mut self.out);
            }
        }
    }

    /// Returns the removal that `write` would replace by a role. A removal is final, but an admin
    /// that has not heard of it can still change the role of that member.
    fn removal_undone_by(&self, write: &SharedWrite) -> Option<SharedValue> {
        let current = self.gossip.shared().get(&write.key)?;
        match (current, write.value.known()) {
            (SharedValue::Revoked(old), SharedValue::Revoked(new))
                if old.role.is_none() && new.role.is_some() =>
            {
                Some(current.clone())
            }
            _ => None,
        }
    }

    /// Returns `true` if a write would win the merge, is permitted, and is signed by its writer.
    /// The signature is checked last, because that costs the most.
    fn accepts(&mut self, from: NodeId, write: &SharedWrite) -> bool {
        let SharedWrite { key, stamp, value, .. } = write;
        let shared = self.gossip.shared();

        // A departure is never overwritten. Otherwise, a node that has left and is restored from a
        // backup could replace it.
        let is_final = matches!(key, SharedKey::Left(..)) && shared.stamp(key).is_some();

        if is_final
            || !shared.would_take(write)
            || !self
                .roster
                .permits_write(key, *stamp, value, write.signature.as_deref())
        {
            return false;
        }

        if write.is_redacted() {
            self.roster.role(from) == Some(Role::Admin)
        } else {
            self.verifier.is_authentic(self.roster.cluster(), write)
        }
    }
}
