//! Statistics of one agent, derived from the Raft log.
//!
//! Every node updates the record when it applies an assignment or the end of an attempt. Whichever
//! node dispatches a queue therefore knows the load and speed of its agents.

use serde::{Deserialize, Serialize};

use super::{CompletionInterval, PeakEwma};

/// Task statistics of an agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRecord {
    /// Number of tasks that the agent is working on, over all queues.
    pub in_flight: u32,
    /// Number of tasks assigned since this record was created.
    pub assigned: u64,
    /// Number of completed tasks.
    pub done: u64,
    /// Number of failed attempts.
    pub failed: u64,
    /// Latency per task; `None` before the first completed task.
    pub latency: Option<PeakEwma>,
    /// Throughput, as the mean busy time per completed task.
    pub pace: CompletionInterval,
    /// Raft clock of the last assignment or end of a task.
    pub last: u64,
}

impl TaskRecord {
    /// Records an assignment.
    pub(super) fn record_assignment(&mut self, clock: u64) {
        self.in_flight = self.in_flight.saturating_add(1);
        self.assigned += 1;
        self.last = clock;
    }

    /// Records the end of an attempt.
    pub(super) fn record_end(&mut self, clock: u64) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.last = clock;
    }

    /// Returns the agent's mean busy time per task in microseconds; `None` if no attempt has ended
    /// yet. The estimate shrinks while the agent is idle, so that a slow agent gets another chance.
    #[must_use]
    pub fn interval_us(&self, clock: u64) -> Option<u64> {
        let idle = if self.in_flight == 0 {
            clock.saturating_sub(self.last)
        } else {
            0
        };
        self.pace.value(idle)
    }

    /// Records the time that the agent took for a completed task.
    pub(super) fn record_latency(&mut self, clock: u64, latency_us: u64) {
        match &mut self.latency {
            Some(latency) => latency.observe(clock, latency_us),
            None => self.latency = Some(PeakEwma::new(clock, latency_us)),
        }
    }
}
