//! Replicas of one node, whose outgoing messages the test delivers.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{
    hlc::Clock,
    ids::{Incarnation, Name, NodeId},
    name_claim::NameClaimRecord,
    time::{Instant, Now, Wall},
};

use crate::{
    gossip::{GossipState, shard::ShardId},
    message::{Digest, GossipDelta, Message, Publication, SyncMessage},
    outbox::{Effect, InternalEvent, Outbox},
    records::{NodeRecord, NodeRecordKey, RecordKind, SharedKey, SharedValue},
};

pub(super) const A: NodeId = NodeId([1; 32]);
pub(super) const B: NodeId = NodeId([2; 32]);
pub(super) const C: NodeId = NodeId([3; 32]);
pub(super) const NOW: Now = Now { at: Instant(1_000_000), wall: Wall(1_000) };
pub(super) const ID: ShardId =
    ShardId { origin: A, incarnation: Incarnation(1), kind: RecordKind::Names };

pub(super) struct Replica {
    pub(super) gossip: GossipState,
    pub(super) out: Outbox,
    pub(super) me: NodeId,
    pub(super) now: Now,
}

impl Replica {
    pub(super) fn new(me: NodeId) -> Self {
        Self::with_incarnation(me, 1)
    }

    pub(super) fn with_incarnation(me: NodeId, incarnation: u64) -> Self {
        let out = Outbox::new(Clock::new(me, Wall(0)), [1; 32]);
        let gossip = GossipState::new(NOW, me, Incarnation(incarnation), Vec::new());
        Self { gossip, out, me, now: NOW }
    }

    pub(super) fn publish(&mut self, key: NodeRecordKey, value: Option<NodeRecord>) {
        self.gossip.write_record(self.now, key, value, &mut self.out);
    }

    pub(super) fn claim(&mut self, name: &str) {
        self.publish(key(name), Some(claim(1)));
    }

    pub(super) fn unclaim(&mut self, name: &str) {
        self.publish(key(name), None);
    }

    pub(super) fn share(&mut self, n: u8) {
        let key = SharedKey::Revoked(NodeId([n; 32]));
        self.gossip
            .share(self.now, key, SharedValue::Revoked(Arc::default()), &mut self.out);
    }

    pub(super) fn receive(&mut self, from: NodeId, delta: GossipDelta) {
        self.gossip.on_delta(self.now, from, delta, &|_| true, &mut self.out);
    }

    /// Returns the name changes of this node after `version`, as a repair sends them.
    pub(super) fn changes_after(&mut self, version: u64) -> GossipDelta {
        let incarnation = self.gossip.incarnation(self.me).unwrap();
        let request = SyncMessage::WantShard {
            origin: self.me,
            incarnation,
            kind: RecordKind::Names,
            from: version,
        };
        self.take_messages();
        self.on_sync_message(B, request);
        let first_message = self.take_messages().into_iter().next();
        let Some((_, SyncMessage::Changes(delta))) = first_message else {
            panic!("expected changes, got {first_message:?}")
        };
        delta
    }

    /// Returns the sync messages sent since the last call, with their recipients.
    pub(super) fn take_messages(&mut self) -> Vec<(NodeId, SyncMessage)> {
        self.effects()
            .into_iter()
            .filter_map(|effect| {
                let Effect::Send { to, message: Message::Repair(sync_message) } = effect else {
                    return None;
                };
                Some((to, sync_message))
            })
            .collect()
    }

    /// Returns the deltas pushed since the last call.
    pub(super) fn take_pushes(&mut self) -> Vec<GossipDelta> {
        self.tick(10);
        self.effects()
            .into_iter()
            .filter_map(|effect| {
                let Effect::Publish(Publication::Delta(delta)) = effect else {
                    return None;
                };
                Some(delta)
            })
            .collect()
    }

    fn effects(&mut self) -> Vec<Effect> {
        std::iter::from_fn(|| self.out.poll_effect()).collect()
    }

    /// Returns the keys of `origin` that changed here since the last call.
    pub(super) fn take_changed_keys(&mut self, origin: NodeId) -> Vec<NodeRecordKey> {
        std::iter::from_fn(|| self.out.poll_internal_event())
            .filter_map(|event| {
                let InternalEvent::RecordChanged(node, key) = event else {
                    return None;
                };
                (node == origin).then_some(key)
            })
            .collect()
    }

    pub(super) fn on_sync_message(&mut self, from: NodeId, sync_message: SyncMessage) {
        if let SyncMessage::Changes(delta) = sync_message {
            self.receive(from, delta);
        } else {
            let events = BTreeMap::new();
            self.gossip
                .on_sync_message(self.now, from, sync_message, &events, &mut self.out);
        }
    }

    /// Advances the clock, with no peer connected.
    pub(super) fn tick(&mut self, ms: u64) {
        self.now.at = Instant(self.now.at.0 + ms * 1_000);
        self.gossip.on_timeout(self.now, &[], &BTreeMap::new(), &mut self.out);
    }

    pub(super) fn names(&self, origin: NodeId) -> Vec<&str> {
        self.gossip
            .records_of(origin)
            .filter_map(|(key, _)| match key {
                NodeRecordKey::Claim(name) => Some(name.as_str()),
                NodeRecordKey::Summary
                | NodeRecordKey::Views
                | NodeRecordKey::Later(_)
                | NodeRecordKey::StartFailure(_)
                | NodeRecordKey::Unmet
                | NodeRecordKey::Addresses
                | NodeRecordKey::Paths
                | NodeRecordKey::DiskFaults
                | NodeRecordKey::Images(_)
                | NodeRecordKey::Spare(_)
                | NodeRecordKey::Forwarding(_)
                | NodeRecordKey::Snapshot(_)
                | NodeRecordKey::Data(_)
                | NodeRecordKey::Migration
                | NodeRecordKey::Agent(_)
                | NodeRecordKey::Joined { .. } => None,
            })
            .collect()
    }

    pub(super) fn digest(&self) -> (Digest, Vec<(u8, u64)>) {
        (self.gossip.digest(&BTreeMap::new()), self.gossip.shared().digest())
    }
}

/// Runs a complete sync session that `a` starts, and returns its messages.
pub(super) fn run_sync(a: &mut Replica, b: &mut Replica) -> Vec<(NodeId, SyncMessage)> {
    a.take_messages();
    b.take_messages();
    let mut messages = Vec::new();
    a.gossip.on_connected(a.now, b.me, &BTreeMap::new(), &mut a.out);
    for _ in 0..20 {
        for (to, sync_message) in a.take_messages() {
            assert_eq!(to, b.me);
            messages.push((a.me, sync_message.clone()));
            b.on_sync_message(a.me, sync_message);
        }
        for (to, sync_message) in b.take_messages() {
            assert_eq!(to, a.me);
            messages.push((b.me, sync_message.clone()));
            a.on_sync_message(b.me, sync_message);
        }
    }
    messages
}

pub(super) fn key(name: &str) -> NodeRecordKey {
    NodeRecordKey::Claim(Name::new(name).unwrap())
}

/// Returns a claim that differs from those of other revisions.
pub(super) fn claim(revision: u64) -> NodeRecord {
    NodeRecord::Claim(Arc::new(NameClaimRecord {
        epoch: covey_types::Epoch(0),
        since: (Wall(1), 0),
        revision,
        metadata: BTreeMap::new(),
        holder: None,
        offer: None,
    }))
}
