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
    order: RankedSlots<Rank>,
    /// Measured latencies in microseconds.
    latencies: RankedSlots<u64>,
    /// Pass of each agent in microseconds of work; kept while the agent takes no tasks.
    passes: Vec<u64>,
    /// Pass of the last chosen agent. A new agent starts with this pass, so that it does not get
    /// all tasks until it has caught up.
    global_pass: u64,
}

/// Rank of an agent. The fields are compared in order, and the lowest rank gets the task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether the agent waits behind all measured agents, because its first task has not ended.
    is_ranked_last: bool,
    pass: u64,
    /// Number of the agent's last choice, so that equal agents take turns.
    turn: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, turn, .. } = candidate;
        match worker.latency_us {
            Some(latency) => self.latencies.set(slot, latency.max(1)),
            None => self.latencies.remove(slot),
        }

        if self.passes.len() <= slot.0 {
            self.passes.resize(slot.0 + 1, 0);
        }
        let Some(pass) = self.passes.get_mut(slot.0) else { return };

        // An agent that joins or returns does not catch up on the tasks that it has missed.
        if self.order.rank(slot).is_none() {
            *pass = self.global_pass.max(*pass);
        }

        let is_on_first_task = worker.latency_us.is_none() && worker.in_flight > 0;
        let is_ranked_last = is_on_first_task && !self.latencies.is_empty();
        self.order.set(slot, Rank { is_ranked_last, pass: *pass, turn });
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
        self.latencies.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let (Rank { pass, .. }, slot) = self.order.first()?;
        self.global_pass = self.global_pass.max(pass);

        // An agent without a measurement is assumed to be as slow as the slowest agent.
        let max_latency = self.latencies.last().map_or(1, |(latency, _)| latency);
        let stride = self.latencies.rank(slot).unwrap_or(max_latency);

        // The new pass enters the order when the pool offers the agent again after this choice.
        if let Some(next_pass) = self.passes.get_mut(slot.0) {
            *next_pass = pass.saturating_add(stride);
        }

        Some(slot)
    }
}
