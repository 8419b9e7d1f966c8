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
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue},
};

impl GossipState {
    /// Applies a delta of peer `from`, and requests the changes missing before it.
    ///
    /// `members` selects the nodes whose records are accepted.
    pub fn on_delta(
        &mut self,
        now: Now,
        from: NodeId,
        delta: GossipDelta,
        members: &impl Fn(NodeId) -> bool,
        out: &mut Outbox,
    ) {
        match delta {
            GossipDelta::Shard(delta) => {
                let whose =
                    |key: &NodeRecordKey| key.as_later().is_some() || key.kind() == delta.kind;
                let whose = delta.changes.iter().all(|(_, key, _)| whose(key));
                if delta.origin != self.me
                    && members(delta.origin)
                    && delta.to >= delta.from
                    && whose
                {
                    self.on_shard(now, from, delta, out);
                }
            }
            GossipDelta::Shared(entries) => self.on_shared(now, entries, out),
            GossipDelta::SharedHints(hints) => {
                let wanted: Vec<SharedKey> = hints
                    .into_iter()
                    .filter(|(key, stamp)| self.shared.stamp(key).is_none_or(|held| held < *stamp))
                    .map(|(key, _)| key)
                    .collect();
                if !wanted.is_empty() {
                    send(from, SyncMessage::WantShared(wanted), out);
                }
            }
        }
    }

    fn on_shared(
        &mut self,
        now: Now,
        entries: Vec<(SharedKey, Stamp, SharedValue)>,
        out: &mut Outbox,
    ) {
        for (key, stamp, value) in entries {
            if out.observe(now, stamp) && self.shared.merge(key.clone(), stamp, value.clone()) {
                out.record(StoreRecord::Shared { key: key.clone(), stamp, value });
                out.internal_event(InternalEvent::SharedChanged(key));
            }
        }
    }

    fn on_shard(&mut self, now: Now, from: NodeId, delta: ShardDelta, out: &mut Outbox) {
        let ShardDelta { origin, incarnation, kind, from: start, to, whole, changes } = delta;
        for (_, _, value) in &changes {
            match value.as_ref().map(NodeRecord::known) {
                Some(NodeRecord::Claim(claim)) => {
                    let (wall, counter) = claim.since;
                    out.follow(now, Stamp { wall, counter, node: origin });
                    out.observe_epoch(now, claim.epoch, origin);
                }
                Some(NodeRecord::Agent(status)) => {
                    out.observe_epoch(now, status.epoch.max(status.fell), origin);
                }
                Some(NodeRecord::Kept(kept)) => out.observe_epoch(now, kept.epoch, origin),
                Some(
                    NodeRecord::Summary(_)
                    | NodeRecord::Views(_)
                    | NodeRecord::Moves(_)
                    | NodeRecord::Data(_)
                    | NodeRecord::Breaches(_)
                    | NodeRecord::Later(_)
                    | NodeRecord::StartFailure(_)
                    | NodeRecord::Moved(_),
                )
                | None => {}
            }
        }
        let id = ShardId { origin, incarnation, kind };
        let held = self.holdings.get(&origin).filter(|held| held.incarnation() >= incarnation);
        match held {
            Some(held) if held.incarnation() > incarnation => return,
            Some(held) => {
                let version = held.shard(kind).digest().version;
                if start > version {
                    self.request_shard(now, from, id, version, out);
                    return;
                }
                if to < version || (to == version && !whole) {
                    return;
                }
            }
            None if start > 0 => {
                self.request_shard(now, from, id, 0, out);
                return;
            }
            None => {
                self.drop_records(origin, out);
                let fresh = NodeCopy::new(origin, incarnation);
                self.sum ^= fresh.mark();
                self.holdings.insert(origin, fresh);
            }
        }
        self.requested.remove(&(origin, kind));
        let changed = self.change(origin, |holding| {
            let shard = holding.shard_mut(kind);
            if whole { shard.replace(to, changes) } else { shard.extend(to, changes) }
        });
        for key in changed.unwrap_or_default() {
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
            self.sessions.call(from);
            return;
        }
        // A burst of pushes after a lost message causes a single request.
        let recently = |at: &Instant| now.at.since(*at) < REPAIR_INTERVAL / 4;
        let ShardId { origin, incarnation, kind } = id;
        if self.requested.get(&(origin, kind)).is_some_and(recently) {
            return;
        }
        self.requested.insert((origin, kind), now.at);
        send(from, SyncMessage::WantShard { origin, incarnation, kind, from: version }, out);
    }
}
