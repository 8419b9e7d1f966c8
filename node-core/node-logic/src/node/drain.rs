//! Hand-over: a node moves its agents to other nodes, but keeps running itself. It does so before
//! it sleeps, stops or leaves its cluster.
//!
//! A hand-over has two steps: `migration` moves the agents that another node can run, and
//! `graceful_leave` waits until the members know where they are. The command gets its reply after
//! both steps, or at its deadline. Agents that could not move keep running here.

use std::time::Duration;

use covey_types::{
    ids::{Name, NodeId, Ticket},
    time::{Instant, Now},
};

use crate::{
    migration::{HandOverReason, Migration, MigrationContext},
    node::{Node, graceful_leave::GracefulLeave, machine::local_view},
    outbox::CommandOutcome,
};

/// Hand-over whose command has no reply yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingHandOver {
    ticket: Ticket,
    reason: HandOverReason,
    /// Time at which the command is answered even if the hand-over is incomplete.
    pub(super) until: Instant,
}

impl Node {
    /// Returns `true` if another node would take the agent if `member` were evacuated.
    #[must_use]
    pub fn has_other_node(&self, name: &Name, member: NodeId) -> bool {
        let context = MigrationContext { view: self.local_view(), supervision: &self.supervision };
        context.successor(name, member).is_some()
    }

    /// Begins a hand-over, in place of an earlier one; returns the outcome if there is nothing to
    /// wait for.
    pub(super) fn begin_hand_over(
        &mut self,
        ticket: Ticket,
        reason: HandOverReason,
        limit: Duration,
    ) -> Option<CommandOutcome> {
        let online_members = self.present();
        let is_alone = online_members < 2;
        if self.supervision.is_leaving() || is_alone {
            return Some(CommandOutcome::Done);
        }

        self.finish_hand_over();
        let until = self.now.at + limit;
        self.hand_over = Some(PendingHandOver { ticket, reason, until });

        let hand_offs_until = match reason {
            HandOverReason::Shutdown => self.now.at + Migration::LEAVE_TIMEOUT,
            HandOverReason::Sleep | HandOverReason::Departure => until,
        };
        self.migration.hand_over(reason, hand_offs_until, &mut self.out);
        None
    }

    /// Begins the second step: the agents have moved, and the members have to learn where they are.
    pub(super) fn on_handed_over(&mut self, now: Now) {
        let Some(PendingHandOver { reason, until, .. }) = self.hand_over else {
            return;
        };

        let until = match reason {
            // Copying the agents' data may take much longer than this. The caller waits for that
            // itself, because the progress of a copy is not visible to the state machine.
            HandOverReason::Shutdown => now.at + GracefulLeave::TIMEOUT,
            HandOverReason::Sleep | HandOverReason::Departure => until,
        };
        // No command waits for the node to stop, since it keeps running.
        let stop_ticket = None;
        self.await_sync(now, stop_ticket, until);
    }

    /// Ends a hand-over at its deadline.
    pub(super) fn expire_hand_over(&mut self, now: Now) {
        if self.hand_over.is_some_and(|pending| pending.until <= now.at) {
            self.finish_hand_over();
        }
    }

    /// Replies to the pending hand-over command. After a hand-over for a sleep or a stop, the node
    /// accepts no agents until [`Self::end_hand_over`].
    pub(super) fn finish_hand_over(&mut self) {
        let Some(PendingHandOver { ticket, reason, .. }) = self.hand_over.take() else {
            return;
        };

        // A stopping node waits for the members in the same way, and that wait must continue.
        if self
            .graceful_leave
            .as_ref()
            .is_some_and(GracefulLeave::is_for_hand_over)
        {
            self.graceful_leave = None;
        }
        self.replies.push((ticket, Ok(CommandOutcome::Done)));

        if reason == HandOverReason::Departure {
            self.migration.end_hand_over(local_view!(self), &mut self.out);
        }
    }

    /// Announces the sleep, and stops serving agents to the current network, because the machine
    /// may resume in a different one.
    pub(super) fn on_suspending(&mut self, now: Now) {
        self.on_networks(Vec::new());
        self.membership.suspend(now, &mut self.out);
    }

    /// Accepts agents again after a sleep, or after a cancelled one.
    pub(super) fn end_sleep(&mut self) {
        // A hand-over for a shutdown or a departure is not affected by the end of a sleep.
        if self
            .hand_over
            .is_none_or(|pending| pending.reason == HandOverReason::Sleep)
        {
            self.end_hand_over();
        }
    }

    /// Ends any hand-over, and accepts agents again.
    pub(super) fn end_hand_over(&mut self) {
        self.finish_hand_over();
        self.migration.end_hand_over(local_view!(self), &mut self.out);
    }
}
