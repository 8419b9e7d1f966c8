//! Strategy that selects the agent with the fewest other capabilities.
//!
//! Preferring specialists keeps versatile agents free for the tasks that only they can do.

use super::{super::ranked::RankedSlots, CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str =
    "Picks the agent with the fewest other kinds of work, then with the fewest running tasks.";

#[derive(Debug, Default)]
pub(super) struct Chooser {
    order: RankedSlots<Rank>,
}

/// Rank of an agent. The fields are compared in order, and the lowest rank gets the task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    extra_capabilities: u32,
    in_flight: u32,
    /// When the agent was last chosen, so that equal agents take turns.
    turn: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let rank = Rank {
            extra_capabilities: candidate.worker.extra_capabilities,
            in_flight: candidate.worker.in_flight,
            turn: candidate.turn,
        };
        self.order.set(slot, rank);
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        self.order.remove(slot);
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        self.order.first().map(|(_, slot)| slot)
    }
}
