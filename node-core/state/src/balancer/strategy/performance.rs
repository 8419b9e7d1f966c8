//! Shares in proportion to speed.
//!
//! Stride scheduling (Waldspurger, Weihl, 1995, section 2): each task advances the pass of its
//! agent by the latency of the agent, and the agent with the lowest pass is next. Each share is
//! therefore proportional to speed, and equal agents get equal shares.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Distributes tasks in proportion to speed; new agents start with one task.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Order: agents on trial last, then by pass, then by last choice.
    order: RankedSlots<(bool, u64, u64)>,
    /// Measured latencies in microseconds.
    latencies: RankedSlots<u64>,
    /// Pass of each agent in microseconds of work; kept while the agent takes no tasks.
    passes: Vec<u64>,
    /// Pass of the last chosen agent: a new agent starts there, so it does not catch up.
    now: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, CandidateState { worker, turn, .. }: CandidateState<'_>) {
        match worker.latency_us {
            Some(latency) => self.latencies.set(slot, latency.max(1)),
            None => self.latencies.remove(slot),
        }
        let untried = worker.latency_us.is_none() && worker.in_flight > 0;
        let waited_for = untried && !self.latencies.is_empty();
        if self.passes.len() <= slot.0 {
            self.passes.resize(slot.0 + 1, 0);
        }
        let came = self.order.rank(slot).is_none();
        if let Some(pass) = self.passes.get_mut(slot.0) {
            if came {
                *pass = self.now.max(*pass);
            }
            self.order.set(slot, (waited_for, *pass, turn));
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
        self.latencies.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let ((_, pass, _), slot) = self.order.first()?;
        self.now = self.now.max(pass);
        let slowest = self.latencies.last().map_or(1, |(latency, _)| latency);
        let stride = self.latencies.rank(slot).unwrap_or(slowest);
        if let Some(place) = self.passes.get_mut(slot.0) {
            *place = pass.saturating_add(stride);
        }
        Some(slot)
    }
}
