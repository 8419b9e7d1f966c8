//! Strategy that distributes tasks in proportion to the speed of the agents.
//!
//! Stride scheduling (Waldspurger, Weihl, 1995, section 2): each task advances the pass of its
//! agent by the latency of the agent, and the agent with the lowest pass is next. Each share is
//! therefore proportional to speed, and equal agents get equal shares.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Distributes tasks in proportion to speed; new agents start with one task.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Agents ranked by pass, then by last choice. Agents whose first task has not ended come last.
    order: RankedSlots<(bool, u64, u64)>,
    /// Measured latencies in microseconds.
    latencies: RankedSlots<u64>,
    /// Pass of each agent in microseconds of work; kept while the agent takes no tasks.
    passes: Vec<u64>,
    /// Pass of the last chosen agent. A new agent starts with this pass, so that it does not get
    /// all tasks until it has caught up.
    global_pass: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, CandidateState { worker, turn, .. }: CandidateState<'_>) {
        match worker.latency_us {
            Some(latency) => self.latencies.set(slot, latency.max(1)),
            None => self.latencies.remove(slot),
        }
        let is_on_first_task = worker.latency_us.is_none() && worker.in_flight > 0;
        let is_ranked_last = is_on_first_task && !self.latencies.is_empty();
        if self.passes.len() <= slot.0 {
            self.passes.resize(slot.0 + 1, 0);
        }
        let is_new = self.order.rank(slot).is_none();
        if let Some(pass) = self.passes.get_mut(slot.0) {
            if is_new {
                *pass = self.global_pass.max(*pass);
            }
            self.order.set(slot, (is_ranked_last, *pass, turn));
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
        self.latencies.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let ((_, pass, _), slot) = self.order.first()?;
        self.global_pass = self.global_pass.max(pass);
        let max_latency = self.latencies.last().map_or(1, |(latency, _)| latency);
        let stride = self.latencies.rank(slot).unwrap_or(max_latency);
        if let Some(next_pass) = self.passes.get_mut(slot.0) {
            *next_pass = pass.saturating_add(stride);
        }
        Some(slot)
    }
}
