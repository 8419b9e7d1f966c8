//! Strategy that selects the agent with the fewest other capabilities.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Picks the agent with the fewest other kinds of work, then with the fewest running tasks.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Agents ranked by their number of other capabilities, then tasks in flight, then last choice.
    order: RankedSlots<(u32, u32, u64)>,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, CandidateState { worker, turn, .. }: CandidateState<'_>) {
        self.order.set(slot, (worker.extra_capabilities, worker.in_flight, turn));
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        self.order.first().map(|(_, slot)| slot)
    }
}
