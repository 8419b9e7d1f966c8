//! Replicas of events on the disks of members: acknowledgements, and requests that wait for them.
//!
//! When a node has written events of another node to its disk, it acknowledges them to that node,
//! their *origin*. The origin uses the acknowledgements to answer clients that asked for a second
//! replica, and to keep retention from dropping events that exist nowhere else.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    ids::{NodeId, Ticket},
    time::{Instant, Now},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    message::{EventSync, Message},
    outbox::{CommandError, CommandOutcome, Effect, Outbox, Receipt},
};

/// Replication lag of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventLag {
    pub node: NodeId,
    /// Number of this node's events not yet acknowledged as stored.
    pub events: u64,
}

/// Known replicas of events.
#[derive(Debug, Default)]
pub(super) struct EventCopies {
    /// Number of the latest event on this disk, by origin.
    durable: BTreeMap<NodeId, u64>,
    /// Last acknowledgement sent to each origin.
    sent_acks: BTreeMap<NodeId, SentAck>,
    /// Origins with a pending acknowledgement.
    pending_acks: BTreeSet<NodeId>,
    /// Number of the latest event of this node that each member has acknowledged.
    acked: BTreeMap<NodeId, u64>,
    waiters: Vec<PendingReceipt>,
}

/// Acknowledgement that this node has sent.
#[derive(Debug)]
struct SentAck {
    /// Number of the last event that it covers.
    last: u64,
    at: Instant,
}

/// Request that waits for a second replica of its events.
#[derive(Debug)]
struct PendingReceipt {
    ticket: Ticket,
    receipt: Receipt,
    deadline: Instant,
}

impl PendingReceipt {
    /// Returns the number of the request's last event.
    fn last(&self) -> u64 {
        self.receipt.first + u64::from(self.receipt.count) - 1
    }
}

impl EventCopies {
    /// Minimum interval between acknowledgements to one origin.
    const MIN_SEND_INTERVAL: Duration = Duration::from_millis(10);
    /// How long a client waits for a second replica. Anti-entropy runs five times within it, so a
    /// lost push is repaired in time.
    const TIMEOUT: Duration = Duration::from_secs(5);

    /// Starts with the latest event per origin on disk.
    pub(super) fn new(durable: BTreeMap<NodeId, u64>) -> Self {
        Self { durable, ..Self::default() }
    }

    /// Returns the latest event of `origin` on this disk.
    pub(super) fn durable(&self, origin: NodeId) -> u64 {
        self.durable.get(&origin).copied().unwrap_or(0)
    }

    /// Returns the number up to which at least one other member has stored this node's events.
    pub(super) fn replicated_up_to(&self) -> u64 {
        self.acked.values().copied().max().unwrap_or(0)
    }

    /// Returns `true` if a member that sent acknowledgements has not yet acknowledged event `seq`
    /// of this node.
    pub(super) fn has_pending_acks(&self, seq: u64) -> bool {
        self.acked.values().any(|acked_seq| *acked_seq < seq)
    }

    /// Records that events of `origin` are on this disk.
    pub(super) fn on_written(&mut self, me: NodeId, origin: NodeId, last: u64) {
        self.durable.insert(origin, last);
        if origin != me {
            self.pending_acks.insert(origin);
        }
    }

    /// Cancels a pending acknowledgement. Used for events derived from the Raft log, whose origin
    /// is not a node that could receive it.
    pub(super) fn cancel_ack(&mut self, origin: NodeId) {
        self.pending_acks.remove(&origin);
    }

    /// Repeats the acknowledgement to a reconnected member: the previous one may be lost.
    pub(super) fn on_connected(&mut self, peer: NodeId) {
        self.sent_acks.remove(&peer);
        if self.durable(peer) > 0 {
            self.pending_acks.insert(peer);
        }
    }

    /// Records that a member has this node's events up to `last` on disk.
    pub(super) fn on_ack(&mut self, member: NodeId, last: u64, own_last: u64) {
        // A member cannot have more events than exist.
        let acked_seq = self.acked.entry(member).or_default();
        *acked_seq = (*acked_seq).max(last.min(own_last));
    }

    /// Forgets former members.
    pub(super) fn retain(&mut self, is_member: impl Fn(NodeId) -> bool) {
        self.acked.retain(|node, _| is_member(*node));
    }

    /// Returns how far `member` is behind `own_last`, the latest event of this node.
    pub(super) fn lag(&self, member: NodeId, own_last: u64) -> EventLag {
        let acked_seq = self.acked.get(&member).copied().unwrap_or(0);
        EventLag { node: member, events: own_last.saturating_sub(acked_seq) }
    }

    /// Adds a request that waits for a second replica of its events.
    pub(super) fn add_waiter(&mut self, now: Now, ticket: Ticket, receipt: Receipt) {
        self.waiters
            .push(PendingReceipt { ticket, receipt, deadline: now.at + Self::TIMEOUT });
    }

    /// Fails the requests whose events are not on this disk, after a write error.
    pub(super) fn fail(&mut self, me: NodeId, reason: &str, out: &mut Outbox) {
        let durable = self.durable(me);
        for waiter in self.waiters.extract_if(.., |waiter| waiter.last() > durable) {
            let result = Err(CommandError::ReadOnly { reason: reason.to_owned() });
            out.effect(Effect::Reply { ticket: waiter.ticket, result });
        }
    }

    /// Sends pending acknowledgements, and answers requests that are complete or timed out.
    /// `has_live_peer` returns `true` if another member is up.
    pub(super) fn finish_step(
        &mut self,
        now: Now,
        me: NodeId,
        has_live_peer: impl FnOnce() -> bool,
        out: &mut Outbox,
    ) {
        self.send_acks(now, out);
        if self.waiters.is_empty() {
            return;
        }

        let durable = self.durable(me);
        let has_live_peer = has_live_peer();
        let acked = &self.acked;

        // Returning `true` keeps the request waiting.
        self.waiters.retain(|waiter| {
            // The events have not even reached this node's disk yet.
            if waiter.last() > durable {
                return true;
            }

            // If no other member is up, waiting is pointless. The request then succeeds, and its
            // receipt says that there is only one copy.
            let remote_copies = acked
                .values()
                .filter(|acked_seq| **acked_seq >= waiter.last())
                .count();
            let result = if remote_copies > 0 || !has_live_peer {
                let copies = u32::try_from(remote_copies).unwrap_or(u32::MAX).saturating_add(1);
                Ok(CommandOutcome::Reported(Receipt { copies, ..waiter.receipt }))
            } else if waiter.deadline <= now.at {
                let Receipt { first, count, .. } = waiter.receipt;
                Err(CommandError::Unconfirmed { first, count })
            } else {
                return true;
            };

            out.effect(Effect::Reply { ticket: waiter.ticket, result });
            false
        });
    }

    /// Sends the pending acknowledgements; one that would follow the last too soon stays pending.
    fn send_acks(&mut self, now: Now, out: &mut Outbox) {
        for origin in std::mem::take(&mut self.pending_acks) {
            let last = self.durable(origin);
            match self.sent_acks.get(&origin) {
                Some(sent) if sent.last == last => {}
                Some(sent) if now.at.since(sent.at) < Self::MIN_SEND_INTERVAL => {
                    self.pending_acks.insert(origin);
                }
                _ => {
                    self.sent_acks.insert(origin, SentAck { last, at: now.at });
                    let message = Message::Events(EventSync::Ack(last));
                    out.effect(Effect::Send { to: origin, message });
                }
            }
        }
    }

    /// Returns the time at which [`Self::finish_step`] is due.
    pub(super) fn next_timeout(&self, me: NodeId) -> Option<Instant> {
        let ack_times = self
            .pending_acks
            .iter()
            .filter_map(|origin| self.sent_acks.get(origin))
            .map(|sent| sent.at + Self::MIN_SEND_INTERVAL);

        // A request cannot time out before its events are on this disk.
        let durable = self.durable(me);
        let deadlines = self
            .waiters
            .iter()
            .filter(|waiter| waiter.last() <= durable)
            .map(|waiter| waiter.deadline);

        ack_times.chain(deadlines).min()
    }
}
