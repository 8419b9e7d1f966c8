//! Graceful leave: waits until every member knows the new nodes of the agents, and until another
//! member has the last snapshots of their data folders.
//!
//! A stopping node publishes where its agents went. Gossip may lose these last messages, and the
//! node cannot repeat them once it has stopped. A member that missed them would consider the agents
//! lost, and start them again from old snapshots. So before it stops, the node compares *digests*
//! (summaries of the gossip state) with each member, which transfers whatever the member lacks.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    ids::{Name, NodeId, Ticket},
    time::{Instant, Now},
};

use crate::{
    node::Node,
    outbox::{CommandOutcome, Liveness},
    supervision::{StackLeases, desired_state},
};

/// Pending graceful leave.
#[derive(Debug)]
pub(super) struct GracefulLeave {
    /// Ticket of the command that stops the node; `None` for a hand-over, after which the node
    /// keeps running.
    ticket: Option<Ticket>,
    /// Number of digest comparisons that are still required with each member.
    pending: BTreeMap<NodeId, u8>,
    /// Time at which the leave completes even if members are still pending.
    until: Instant,
    /// Upper bound for `until`, which is postponed while data is still being copied.
    hard_deadline: Instant,
}

impl GracefulLeave {
    /// Comparisons per member. Records sent during the first have arrived by the end of the second.
    const COMPARISONS: u8 = 2;
    /// Longest wait if no data is being copied. It leaves time for five comparisons to time out.
    pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

    /// Returns the time at which the leave completes, unless a copy is in progress.
    pub(super) fn until(&self) -> Instant {
        self.until
    }

    /// Returns `true` if the node keeps running afterwards.
    pub(super) fn is_for_hand_over(&self) -> bool {
        self.ticket.is_none()
    }
}

impl Node {
    /// Longest wait of a stopping node for [`Self::awaited_copies`]. A shutdown must end, and
    /// 20 Mbit/s carry some 280 MiB in this time.
    pub const COPY_TIMEOUT: Duration = Duration::from_mins(2);

    /// Returns the agents whose data this node is still sending to another node, and that cannot
    /// continue there until it has arrived.
    #[must_use]
    pub fn awaited_copies(&self) -> Vec<Name> {
        let view = self.local_view();
        let mut agents = self.data.outgoing_copies(&self.supervision, view);
        agents.retain(|name| {
            let Some(desired) = desired_state(&self.gossip, name) else {
                return false;
            };
            // An agent that "travels" is tied to its laptop, and is not taken over automatically.
            let should_continue = desired.intent.run && !desired.travels(view);

            should_continue
                && self.has_other_node(name, self.me)
                && !self.supervision.kept_stacks().contains(name)
        });
        agents
    }

    /// Returns the instructions for the watchdog of the stacks on this node.
    #[must_use]
    pub fn stack_leases(&self) -> StackLeases {
        self.supervision.stack_leases()
    }

    /// Hands over or stops all agents, except the stacks that keep running.
    pub(super) fn begin_leave(&mut self, now: Now, ticket: Ticket) {
        self.finish_hand_over();
        self.leaving = Some(ticket);
        self.migration.leave(now, &mut self.out);
        self.supervision.leave(&mut self.out);
    }

    /// Begins the graceful leave after the last agent has stopped.
    pub(super) fn on_all_stopped(&mut self, now: Now) {
        let Some(ticket) = self.leaving.take() else { return };
        self.registry.release_lease(&self.gossip, &mut self.out);
        self.await_sync(now, Some(ticket), now.at + GracefulLeave::TIMEOUT);
    }

    /// Starts to wait until the members have the last records of this node, or the deadline `until`
    /// has passed.
    pub(super) fn await_sync(&mut self, now: Now, ticket: Option<Ticket>, until: Instant) {
        // The members need the last records only if agents have moved, or stacks keep running.
        let mut pending = BTreeMap::new();
        if self.migration.has_handed_off_agents() || !self.supervision.kept_stacks().is_empty() {
            for node in self.membership.connected() {
                if self.membership.is_present(node) {
                    pending.insert(node, GracefulLeave::COMPARISONS);
                }
            }
        }

        for peer in pending.keys() {
            self.gossip
                .schedule_sync(now, *peer, self.events.ranges(), &mut self.out);
        }

        // A stop (which has a ticket) may wait longer for data to be copied. A hand-over must keep
        // its caller's deadline, because a sleep cannot be postponed.
        let hard_deadline = if ticket.is_some() {
            now.at + Self::COPY_TIMEOUT
        } else {
            until
        };
        self.graceful_leave = Some(GracefulLeave { ticket, pending, until, hard_deadline });
        self.finish_leave_if_synced(now);
    }

    /// Records a digest comparison with `peer`.
    ///
    /// The peer has to learn that the agents now run on their new nodes. A comparison can pass on
    /// only what this node knows, so it counts only once those nodes' reports have arrived here.
    pub(super) fn on_leave_synced(&mut self, now: Now, peer: NodeId) {
        let Some(graceful_leave) = &mut self.graceful_leave else {
            return;
        };
        let Some(remaining_comparisons) = graceful_leave.pending.get_mut(&peer) else {
            return;
        };

        if self.migration.all_targets_published(&self.gossip, &self.membership) {
            *remaining_comparisons -= 1;
        }
        if *remaining_comparisons == 0 {
            graceful_leave.pending.remove(&peer);
        } else {
            self.gossip
                .schedule_sync(now, peer, self.events.ranges(), &mut self.out);
        }

        self.finish_leave_if_synced(now);
    }

    /// Stops waiting for an absent peer.
    pub(super) fn stop_awaiting(&mut self, now: Now, peer: NodeId, liveness: Liveness) {
        if liveness == Liveness::Absent
            && let Some(graceful_leave) = &mut self.graceful_leave
        {
            graceful_leave.pending.remove(&peer);
            self.finish_leave_if_synced(now);
        }
    }

    /// Completes the leave once all members are synchronized, the data is backed up and the
    /// cluster's address has moved, or at the deadline.
    pub(super) fn finish_leave_if_synced(&mut self, now: Now) {
        if self.graceful_leave.is_none() {
            return;
        }

        // A copy that an agent needs in order to continue elsewhere postpones the deadline.
        if !self.awaited_copies().is_empty()
            && let Some(leave) = &mut self.graceful_leave
        {
            leave.until = leave
                .until
                .max(now.at + GracefulLeave::TIMEOUT)
                .min(leave.hard_deadline);
        }

        let is_backed_up = self.data.is_handed_over(&self.supervision, self.local_view());
        let Some(leave) = &self.graceful_leave else { return };
        // Paused subscriptions end with this node, and publishers would then skip their agents.
        let is_awaiting_subscribers = self
            .registry
            .paused_subscribers()
            .any(|agent| self.has_other_node(agent, self.me));
        let is_synced = leave.pending.is_empty()
            && is_backed_up
            && !self.is_handing_over_address()
            && !is_awaiting_subscribers;
        if !is_synced && now.at < leave.until {
            return;
        }

        let ticket = leave.ticket;
        self.graceful_leave = None;
        match ticket {
            Some(ticket) => {
                // This is the last chance to store events that were held back for aggregation.
                self.events.record_waiting(now, &mut self.out);
                self.membership.leave(&mut self.out);
                self.replies.push((ticket, Ok(CommandOutcome::Done)));
            }
            None => self.finish_hand_over(),
        }
    }
}
