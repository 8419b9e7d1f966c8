//! Gossip of local changes.
//!
//! When the push timer fires, everything that this node has written since the last push is
//! published to all members, in messages of a limited size. Nothing is acknowledged or sent twice,
//! because anti-entropy repairs any loss.

use covey_types::{limits::PUSH_SIZE, wire};

use crate::{
    gossip::{GossipState, signature::MAX_SIGNATURE_SIZE},
    message::{GossipDelta, Publication},
    outbox::{Effect, Outbox},
    records::{RecordKind, SharedWrite},
};

impl GossipState {
    /// Publishes the local changes since the last push.
    pub(super) fn push(&mut self, out: &mut Outbox) {
        self.push_records(out);
        self.push_shared_values(out);
    }

    fn push_records(&mut self, out: &mut Outbox) {
        let Some(own_replica) = self.replicas.get(&self.me) else {
            return;
        };

        for kind in RecordKind::ALL {
            let shard = own_replica.shard(kind);
            let pushed_version = self.pushed.entry(kind).or_default();

            for delta in shard.changes_after(*pushed_version, PUSH_SIZE) {
                publish(GossipDelta::Shard(delta), out);
            }
            *pushed_version = shard.version();
        }
    }

    fn push_shared_values(&mut self, out: &mut Outbox) {
        let mut hints = Vec::new();
        let mut writes = Vec::new();

        for key in std::mem::take(&mut self.unpushed) {
            let Some(write) = self.shared.write_of(&key) else {
                continue;
            };

            // A large value is only announced by its key and stamp, and the peers fetch it.
            if wire::encode(&write.value).len() > PUSH_SIZE {
                hints.push((key, write.stamp));
            } else {
                writes.push(write);
            }
        }

        for batch in split_writes(writes.into_iter(), PUSH_SIZE) {
            publish(GossipDelta::Shared(batch), out);
        }

        // Hints are not signed.
        let signature_size = 0;
        for batch in split_into_batches(hints.into_iter(), PUSH_SIZE, signature_size) {
            publish(GossipDelta::SharedHints(batch), out);
        }
    }
}

fn publish(delta: GossipDelta, out: &mut Outbox) {
    out.effect(Effect::Publish(Publication::Delta(delta)));
}

/// Splits writes into batches of about `size` encoded bytes, with room for their signatures.
pub(super) fn split_writes(
    writes: impl Iterator<Item = SharedWrite>,
    size: usize,
) -> Vec<Vec<SharedWrite>> {
    split_into_batches(writes, size, MAX_SIGNATURE_SIZE)
}

/// Splits items into batches of about `size` encoded bytes, adding `signature_size` for each item.
fn split_into_batches<T: serde::Serialize>(
    items: impl Iterator<Item = T>,
    size: usize,
    signature_size: usize,
) -> Vec<Vec<T>> {
    let mut batches = Vec::new();
    let mut batch = Vec::new();
    let mut batch_bytes = 0;

    for item in items {
        let length = wire::encode(&item).len() + signature_size;
        if batch_bytes + length > size && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            batch_bytes = 0;
        }

        batch_bytes += length;
        batch.push(item);
    }

    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}
