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
        for piece in split_into_batches(entries.into_iter(), PUSH_SIZE) {
            publish(GossipDelta::Shared(piece), out);
        }
        for piece in split_into_batches(hints.into_iter(), PUSH_SIZE) {
            publish(GossipDelta::SharedHints(piece), out);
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
    let mut piece = Vec::new();
    let mut used = 0;
    for item in items {
        let length = wire::encode(&item).len();
        if used + length > size && !piece.is_empty() {
            done.push(std::mem::take(&mut piece));
            used = 0;
        }
        used += length;
        piece.push(item);
    }
    if !piece.is_empty() {
        done.push(piece);
    }
    done
}
