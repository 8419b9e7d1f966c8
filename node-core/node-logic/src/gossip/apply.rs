//! Application of received changes, and requests for missing ones.
//!
//! Changes arrive here both from gossip and from anti-entropy. Shared values can be merged in any
//! order. A *shard*, one node's records of one kind, has numbered changes that must be applied
//! without a gap, so a delta that starts too late is dropped and requested again with the rest.

use covey_types::{
    hlc::Stamp, ids::NodeId, limits::REPAIR_INTERVAL, time::Now, wire::OpenEnum as _,
};

use crate::{
    gossip::{GossipState, anti_entropy::send, node_copy::NodeCopy, shard::ShardId},
    message::{GossipDelta, ShardDelta, SyncMessage},
    outbox::{InternalEvent, Outbox, StoreRecord},
    records::{NodeRecord, SharedKey, SharedWrite},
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
                if delta.origin != self.me && is_member(delta.origin) && is_well_formed(&delta) {
                    self.on_shard(now, from, delta, out);
                }
            }
            GossipDelta::Shared(writes) => {
                for write in writes {
                    self.merge_verified(now, write, out);
                }
            }
            GossipDelta::SharedHints(hints) => {
                // Large values are only announced, and have to be fetched.
                let missing_keys: Vec<SharedKey> = hints
                    .into_iter()
                    .filter(|(key, stamp)| self.shared.is_newer(key, *stamp))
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
        // `observe` advances this node's clock, and rejects an implausible stamp.
        if out.observe(now, write.stamp) && self.shared.merge_write(write.clone()) {
            out.internal_event(InternalEvent::SharedChanged(write.key.clone()));
            out.record(StoreRecord::Shared(write));
        }
    }

    /// Applies the changes of a shard if they continue this node's replica.
    fn on_shard(&mut self, now: Now, from: NodeId, delta: ShardDelta, out: &mut Outbox) {
        let ShardDelta { origin, incarnation, kind, from: start, to, whole: is_whole, changes } =
            delta;
        let id = ShardId { origin, incarnation, kind };

        for (_, _, value) in &changes {
            if let Some(record) = value {
                observe_record(now, origin, record.known(), out);
            }
        }

        match self.replicas.get(&origin) {
            // The delta is from an earlier run (incarnation) of a node that has restarted since.
            Some(replica) if replica.incarnation() > incarnation => return,
            Some(replica) if replica.incarnation() == incarnation => {
                let version = replica.shard(kind).version();
                if start > version {
                    self.request_shard(now, from, id, version, out);
                    return;
                }

                // A whole shard counts even at the same version, as it repairs a diverged replica.
                if to < version || (to == version && !is_whole) {
                    return;
                }
            }
            // The incarnation is new to this node, so its replica has to begin at the first change.
            _ if start > 0 => {
                self.request_shard(now, from, id, 0, out);
                return;
            }
            _ => {
                self.drop_records(origin, out);
                let new_replica = NodeCopy::new(origin, incarnation);
                self.records_hash ^= new_replica.fingerprint();
                self.replicas.insert(origin, new_replica);
            }
        }

        self.requested.remove(&(origin, kind));
        let changed_keys = self.update_replica(origin, |node_copy| {
            let shard = node_copy.shard_mut(kind);
            if is_whole {
                shard.replace(to, changes)
            } else {
                shard.extend(to, changes)
            }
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
        let ShardId { origin, incarnation, kind } = id;
        if let Some(&requested_at) = self.requested.get(&(origin, kind))
            && now.at.since(requested_at) < REPAIR_INTERVAL / 4
        {
            return;
        }

        self.requested.insert((origin, kind), now.at);
        send(from, SyncMessage::WantShard { origin, incarnation, kind, from: version }, out);
    }
}

/// Whether the versions of a delta are in order, and all its keys belong to its shard.
fn is_well_formed(delta: &ShardDelta) -> bool {
    // The kind of a key from a later protocol version is unknown, so such a key is accepted.
    let are_keys_valid = delta
        .changes
        .iter()
        .all(|(_, key, _)| key.as_later().is_some() || key.kind() == delta.kind);
    are_keys_valid && delta.to >= delta.from
}

/// Advances this node's hybrid clock past the timestamps and instance numbers (epochs) in a record,
/// so that those which this node creates from now on are ordered after them.
fn observe_record(now: Now, origin: NodeId, record: &NodeRecord, out: &mut Outbox) {
    match record {
        NodeRecord::Claim(claim) => {
            let (wall, counter) = claim.since;
            out.follow(now, Stamp { wall, counter, node: origin });
            out.observe_epoch(now, claim.epoch, origin);
        }
        NodeRecord::Agent(status) => {
            out.observe_epoch(now, status.epoch.max(status.crash_epoch), origin);
        }
        NodeRecord::Snapshot(snapshot) => out.observe_epoch(now, snapshot.epoch, origin),
        NodeRecord::Spare(epoch) => out.observe_epoch(now, *epoch, origin),
        NodeRecord::Summary(_)
        | NodeRecord::Views(_)
        | NodeRecord::Migration(_)
        | NodeRecord::Data(_)
        | NodeRecord::Later(_)
        | NodeRecord::StartFailure(_)
        | NodeRecord::Unmet(_)
        | NodeRecord::Addresses(_)
        | NodeRecord::Paths(_)
        | NodeRecord::DiskFaults(_)
        | NodeRecord::Images(_)
        | NodeRecord::Forwarding(_) => {}
    }
}
