//! Strategy that distributes tasks in proportion to the speed of the agents.
//!
//! This is stride scheduling (Waldspurger, Weihl, 1995, section 2). For each agent, we keep a
//! running total of the time that its tasks are expected to take, called its *pass*. The agent with
//! the lowest pass gets the next task, and its pass then grows by its latency, the *stride*. An
//! agent that is twice as fast thus gets twice as many tasks.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Distributes tasks in proportion to speed; new agents start with one task.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    order: RankedSlots<Rank>,
    /// Measured latencies in microseconds.
    latencies: RankedSlots<u64>,
    /// Pass of each slot in microseconds of work. It is kept while the agent is withdrawn.
    passes: Vec<u64>,
    /// Pass of the last chosen agent, which a new agent starts with. If the new agent started at
    /// zero, it would get every task until it had caught up with the others.
    global_pass: u64,
}

/// Rank of an agent. The fields are compared in order, and the lowest rank gets the task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether the agent waits behind all measured agents, because its first task has not ended.
    is_ranked_last: bool,
    pass: u64,
    /// When the agent was last chosen, so that equal agents take turns.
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
