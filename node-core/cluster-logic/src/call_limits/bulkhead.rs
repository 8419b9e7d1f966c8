//! Bulkhead: limit on the concurrent calls of one agent, with a queue.
//!
//! The limit keeps one slow agent from tying up all the resources of its callers. This module only
//! counts and orders the calls. The owner of the bulkhead makes them wait, and wakes them.

use std::{collections::VecDeque, time::Duration};

/// Limits of a bulkhead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BulkheadRule {
    /// Maximum number of concurrent calls.
    pub concurrency: u32,
    /// Maximum number of queued calls.
    pub queue: u32,
    /// Maximum time in the queue.
    pub wait: Duration,
}

/// Running and queued calls of one agent. `W` is the handle by which the owner wakes a queued call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bulkhead<W> {
    running: u32,
    queue: VecDeque<(QueueTicket, W)>,
    next_ticket: u64,
}

/// Identifies a queued call, so that it can be cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueTicket(u64);

/// Result of [`Bulkhead::enter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkheadEntry {
    /// The call runs.
    Runs,
    /// The call is queued.
    Waits(QueueTicket),
}

/// Error for a call that can neither run nor wait, because all slots and the queue are full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BulkheadFull {
    pub running: u32,
    pub queued: u32,
}

impl<W> Default for Bulkhead<W> {
    fn default() -> Self {
        Self { running: 0, queue: VecDeque::new(), next_ticket: 0 }
    }
}

impl<W> Bulkhead<W> {
    /// Admits or queues a call. `waiter` creates the handle that wakes a queued call.
    ///
    /// # Errors
    ///
    /// [`BulkheadFull`].
    pub fn enter(
        &mut self,
        rule: &BulkheadRule,
        waiter: impl FnOnce() -> W,
    ) -> Result<BulkheadEntry, BulkheadFull> {
        let (running, queued) = self.counts();

        // Calls run in the order of their arrival, so a new call must not overtake queued calls
        // even if a slot is free (invariant Q4 in `call_limits`).
        if queued == 0 && running < rule.concurrency {
            self.running += 1;
            return Ok(BulkheadEntry::Runs);
        }

        if queued >= rule.queue {
            return Err(BulkheadFull { running, queued });
        }

        let ticket = QueueTicket(self.next_ticket);
        self.next_ticket += 1;
        debug_assert!(
            self.queue.back().is_none_or(|(last_ticket, _)| *last_ticket < ticket),
            "Q4: the queue is out of order"
        );
        self.queue.push_back((ticket, waiter()));

        Ok(BulkheadEntry::Waits(ticket))
    }

    /// Ends a running call. The caller then starts the next queued call with [`Self::advance`].
    pub fn leave(&mut self) {
        self.running = self.running.saturating_sub(1);
    }

    /// Gives a free slot to the next queued call, and returns the handle with which to wake it.
    pub fn advance(&mut self, rule: &BulkheadRule) -> Option<W> {
        if self.running >= rule.concurrency {
            return None;
        }

        let (_, waiter) = self.queue.pop_front()?;
        self.running += 1;
        Some(waiter)
    }

    /// Removes a call from the queue. Returns `false` if the call has already started.
    pub fn cancel(&mut self, ticket: QueueTicket) -> bool {
        let old_len = self.queue.len();
        self.queue.retain(|(queued_ticket, _)| *queued_ticket != ticket);
        self.queue.len() < old_len
    }

    /// Returns the numbers of running and queued calls.
    #[must_use]
    pub fn counts(&self) -> (u32, u32) {
        (self.running, u32::try_from(self.queue.len()).unwrap_or(u32::MAX))
    }
}
