//! Application of received changes, and requests for missing ones.

use covey_types::{
    hlc::Stamp,
    ids::NodeId,
    limits::REPAIR_INTERVAL,
    time::{Instant, Now},
    wire::OpenEnum as _,
};

use crate::{
    gossip::{GossipState, anti_entropy::send, node_copy::NodeCopy, shard::ShardId},
    message::{GossipDelta, ShardDelta, SyncMessage},
    outbox::{InternalEvent, Outbox, StoreRecord},
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedWrite},
};

impl GossipState {
    /// Applies a delta of peer `from`, and requests the changes missing before it.
    ///
    /// `is_member` selects the nodes whose records are accepted. The caller has verified the shared
    /// values.
    pub fn on_delta(
        &mut self,
        now: Now,
        from: NodeId,
        delta: GossipDelta,
        is_member: &impl Fn(NodeId) -> bool,
        out: &mut Outbox,
    ) {
        match delta {
            GossipDelta::Shard(delta) => {
                // The kind of a key from a later protocol version is unknown, so such a key is
                // accepted.
                let has_shard_kind =
                    |key: &NodeRecordKey| key.as_later().is_some() || key.kind() == delta.kind;
                let are_keys_valid = delta.changes.iter().all(|(_, key, _)| has_shard_kind(key));
                if delta.origin != self.me
                    && is_member(delta.origin)
                    && delta.to >= delta.from
                    && are_keys_valid
                {
                    self.on_shard(now, from, delta, out);
                }
            }
            GossipDelta::Shared(writes) => {
                for write in writes {
                    self.merge_verified(now, write, out);
                }
            }
            GossipDelta::SharedHints(hints) => {
                let missing_keys: Vec<SharedKey> = hints
                    .into_iter()
                    .filter(|(key, stamp)| {
                        self.shared.stamp(key).is_none_or(|own_stamp| own_stamp < *stamp)
                    })
                    .map(|(key, _)| key)
                    .collect();
                if !missing_keys.is_empty() {
                    send(from, SyncMessage::WantShared(missing_keys), out);
                }
            }
        }
    }

    /// Merges a write whose signer and role the caller has verified.
    pub(crate) fn merge_verified(&mut self, now: Now, write: SharedWrite, out: &mut Outbox) {
        if out.observe(now, write.stamp) && self.shared.merge_write(write.clone()) {
            out.internal_event(InternalEvent::SharedChanged(write.key.clone()));
            out.record(StoreRecord::Shared(write));
        }
    }

    fn on_shard(&mut self, now: Now, from: NodeId, delta: ShardDelta, out: &mut Outbox) {
        let ShardDelta { origin, incarnation, kind, from: start, to, whole: is_whole, changes } =
            delta;
        // Advances the clock and the epochs past those in the records.
        for (_, _, value) in &changes {
            match value.as_ref().map(NodeRecord::known) {
                Some(NodeRecord::Claim(claim)) => {
                    let (wall, counter) = claim.since;
                    out.follow(now, Stamp { wall, counter, node: origin });
                    out.observe_epoch(now, claim.epoch, origin);
                }
                Some(NodeRecord::Agent(status)) => {
                    out.observe_epoch(now, status.epoch.max(status.crash_epoch), origin);
                }
                Some(NodeRecord::Snapshot(record)) => out.observe_epoch(now, record.epoch, origin),
                Some(NodeRecord::Spare(epoch)) => out.observe_epoch(now, *epoch, origin),
                Some(
                    NodeRecord::Summary(_)
                    | NodeRecord::Views(_)
                    | NodeRecord::Migration(_)
                    | NodeRecord::Data(_)
                    | NodeRecord::Later(_)
                    | NodeRecord::StartFailure(_)
                    | NodeRecord::Unmet(_)
                    | NodeRecord::Images(_)
                    | NodeRecord::Forwarding(_),
                )
                | None => {}
            }
        }
        let id = ShardId { origin, incarnation, kind };
        let replica =
            self.holdings.get(&origin).filter(|replica| replica.incarnation() >= incarnation);
        match replica {
            Some(replica) if replica.incarnation() > incarnation => return,
            Some(replica) => {
                let version = replica.shard(kind).digest().version;
                if start > version {
                    self.request_shard(now, from, id, version, out);
                    return;
                }
                if to < version || (to == version && !is_whole) {
                    return;
                }
            }
            None if start > 0 => {
                self.request_shard(now, from, id, 0, out);
                return;
            }
            None => {
                self.drop_records(origin, out);
                let new_replica = NodeCopy::new(origin, incarnation);
                self.records_hash ^= new_replica.mark();
                self.holdings.insert(origin, new_replica);
            }
        }
        self.requested.remove(&(origin, kind));
        let changed_keys = self.change(origin, |node_copy| {
            let shard = node_copy.shard_mut(kind);
            if is_whole { shard.replace(to, changes) } else { shard.extend(to, changes) }
        });
        for key in changed_keys.unwrap_or_default() {
            out.internal_event(InternalEvent::RecordChanged(origin, key));
        }
    }

    /// Requests the missing changes of a shard. During a sync session, schedules a session with the
    /// sender instead.
    fn request_shard(
        &mut self,
        now: Now,
        from: NodeId,
        id: ShardId,
        version: u64,
        out: &mut Outbox,
    ) {
        if self.sessions.is_busy(now) {
            self.sessions.schedule(from);
            return;
        }
        // A burst of pushes after a lost message causes a single request.
        let is_recent = |at: &Instant| now.at.since(*at) < REPAIR_INTERVAL / 4;
        let ShardId { origin, incarnation, kind } = id;
        if self.requested.get(&(origin, kind)).is_some_and(is_recent) {
            return;
        }
        self.requested.insert((origin, kind), now.at);
        send(from, SyncMessage::WantShard { origin, incarnation, kind, from: version }, out);
    }
}
