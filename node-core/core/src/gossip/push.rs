//! Gossip of local changes.

use covey_types::{limits::PUSH_SIZE, wire};

use crate::{
    gossip::GossipState,
    message::{GossipDelta, Publication},
    outbox::{Effect, Outbox},
    records::RecordKind,
};

impl GossipState {
    /// Publishes the local changes since the last push.
    pub(super) fn push(&mut self, out: &mut Outbox) {
        if let Some(own) = self.holdings.get(&self.me) {
            for kind in RecordKind::ALL {
                let shard = own.shard(kind);
                let pushed = self.pushed.entry(kind).or_default();
                for delta in shard.changes_after(*pushed, PUSH_SIZE) {
                    publish(GossipDelta::Shard(delta), out);
                }
                *pushed = shard.digest().version;
            }
        }
        let mut hints = Vec::new();
        let mut entries = Vec::new();
        for key in std::mem::take(&mut self.unpushed) {
            let Some((stamp, value)) = self.shared.entry(&key) else { continue };
            if wire::encode(value).len() > PUSH_SIZE {
                hints.push((key, stamp));
            } else {
                entries.push((key, stamp, value.clone()));
            }
        }
        for batch in split_into_batches(entries.into_iter(), PUSH_SIZE) {
            publish(GossipDelta::Shared(batch), out);
        }
        for batch in split_into_batches(hints.into_iter(), PUSH_SIZE) {
            publish(GossipDelta::SharedHints(batch), out);
        }
    }
}

fn publish(delta: GossipDelta, out: &mut Outbox) {
    out.effect(Effect::Publish(Publication::Delta(delta)));
}

/// Splits items into batches of about `size` encoded bytes.
pub(super) fn split_into_batches<T: serde::Serialize>(
    items: impl Iterator<Item = T>,
    size: usize,
) -> Vec<Vec<T>> {
    let mut done = Vec::new();
    let mut batch = Vec::new();
    let mut used = 0;
    for item in items {
        let length = wire::encode(&item).len();
        if used + length > size && !batch.is_empty() {
            done.push(std::mem::take(&mut batch));
            used = 0;
        }
        used += length;
        batch.push(item);
    }
    if !batch.is_empty() {
        done.push(batch);
    }
    done
}
