//! Hand-over of the agents of a node that keeps running: before a sleep or a stop, or before it
//! leaves its cluster.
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
        let is_alone = self.present() < 2;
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

    /// Waits for the members to learn of the agents that have left.
    pub(super) fn on_handed_over(&mut self, now: Now) {
        let Some(PendingHandOver { reason, until, .. }) = self.hand_over else { return };

        let until = match reason {
            // The caller waits for the copies, since only the shell sees their progress.
            HandOverReason::Shutdown => now.at + GracefulLeave::TIMEOUT,
            HandOverReason::Sleep | HandOverReason::Departure => until,
        };
        self.await_sync(now, None, until);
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
        let Some(PendingHandOver { ticket, reason, .. }) = self.hand_over.take() else { return };

        // Stop waiting for the members, unless the wait belongs to a leave of the node.
        if self.graceful_leave.as_ref().is_some_and(GracefulLeave::is_for_hand_over) {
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
        // A pending hand-over for another reason than the sleep continues.
        if self.hand_over.is_none_or(|pending| pending.reason == HandOverReason::Sleep) {
            self.end_hand_over();
        }
    }

    /// Ends any hand-over, and accepts agents again.
    pub(super) fn end_hand_over(&mut self) {
        self.finish_hand_over();
        self.migration.end_hand_over(local_view!(self), &mut self.out);
    }
}
