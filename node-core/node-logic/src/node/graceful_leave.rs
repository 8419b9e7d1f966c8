//! Graceful leave: waits until every member knows the new nodes of the agents, and until another
//! member has the last snapshots of their data folders.
//!
//! Gossip may lose the last records of a leaving node, and after its restart no node holds them any
//! more. A member that missed them would consider the agents lost, and start them from snapshots
//! older than the running instances.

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
    /// Time up to which a copy in progress postpones `until`.
    latest: Instant,
}

impl GracefulLeave {
    /// Comparisons per member. Records sent during the first have arrived by the end of the second.
    const COMPARISONS: u8 = 2;
    /// Maximum duration without a copy: five times the timeout of a lost comparison.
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

    /// Returns the agents that can continue on another node only after a copy of their data, which
    /// this node is sending.
    #[must_use]
    pub fn awaited_copies(&self) -> Vec<Name> {
        let view = self.local_view();
        let mut agents = self.data.outgoing_copies(&self.supervision, view);
        agents.retain(|name| {
            let Some(desired) = desired_state(&self.gossip, name) else { return false };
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
            self.gossip.schedule_sync(now, *peer, self.events.ranges(), &mut self.out);
        }

        // The deadline of a hand-over is set by its caller: a sleep cannot be postponed.
        let latest = if ticket.is_some() { now.at + Self::COPY_TIMEOUT } else { until };
        self.graceful_leave = Some(GracefulLeave { ticket, pending, until, latest });
        self.finish_leave_if_synced(now);
    }

    /// Records a digest comparison with `peer`.
    ///
    /// The comparison counts only if this node has the records in which the new nodes report the
    /// agents that they took over. The peer then has those records too.
    pub(super) fn on_leave_synced(&mut self, now: Now, peer: NodeId) {
        let Some(graceful_leave) = &mut self.graceful_leave else { return };
        let Some(remaining_comparisons) = graceful_leave.pending.get_mut(&peer) else { return };

        if self.migration.all_targets_published(&self.gossip, &self.membership) {
            *remaining_comparisons -= 1;
        }
        if *remaining_comparisons == 0 {
            graceful_leave.pending.remove(&peer);
        } else {
            self.gossip.schedule_sync(now, peer, self.events.ranges(), &mut self.out);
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

    /// Completes the leave once all members are synchronized and the data is backed up, or at the
    /// deadline.
    pub(super) fn finish_leave_if_synced(&mut self, now: Now) {
        if self.graceful_leave.is_none() {
            return;
        }

        // A copy that an agent needs in order to continue elsewhere postpones the deadline.
        if !self.awaited_copies().is_empty()
            && let Some(leave) = &mut self.graceful_leave
        {
            leave.until = leave.until.max(now.at + GracefulLeave::TIMEOUT).min(leave.latest);
        }

        let is_backed_up = self.data.is_handed_over(&self.supervision, self.local_view());
        let Some(leave) = &self.graceful_leave else { return };
        let is_synced = leave.pending.is_empty() && is_backed_up;
        if !is_synced && now.at < leave.until {
            return;
        }

        let ticket = leave.ticket;
        self.graceful_leave = None;
        match ticket {
            Some(ticket) => {
                self.events.record_waiting(now, &mut self.out);
                self.membership.leave(&mut self.out);
                self.replies.push((ticket, Ok(CommandOutcome::Done)));
            }
            None => self.finish_hand_over(),
        }
    }
}
