//! Strategy that selects the agent with the least load.
//!
//! The load is a weighted sum of the agent's tasks in flight and of the CPU and memory usage of its
//! node. It needs no measured durations, and is the default for jobs.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Picks the agent with the fewest running tasks; load of its computer counts as well.";

/// Weight of one task in flight.
const TASK_WEIGHT: u64 = 100;
/// Weight of one percent of CPU usage: full usage counts like four tasks.
const CPU_PERCENT_WEIGHT: u64 = 4;
/// Weight of one percent of memory usage: full usage counts like two tasks. Memory pressure slows
/// an agent later than CPU load, and changes more slowly.
const MEMORY_PERCENT_WEIGHT: u64 = 2;

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Agents ranked by `(load, turn)`: with equal loads, the least recently chosen agent wins.
    order: RankedSlots<(u64, u64)>,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, turn, .. } = candidate;

        // A node whose load is unknown counts as idle.
        let node_load = worker.node_load.unwrap_or_default();
        let load = u64::from(worker.in_flight) * TASK_WEIGHT
            + u64::from(node_load.cpu_percent) * CPU_PERCENT_WEIGHT
            + u64::from(node_load.memory_percent) * MEMORY_PERCENT_WEIGHT;

        self.order.set(slot, (load, turn));
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        self.order.first().map(|(_, slot)| slot)
    }
}
