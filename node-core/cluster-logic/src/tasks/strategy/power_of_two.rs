//! Strategy that selects the less loaded of two random agents.
//!
//! See Mitzenmacher, *The power of two choices in randomized load balancing* (2001), section 2. As
//! in Finagle's balancer, the two agents are compared by their *cost*: the recent latency times the
//! number of tasks in flight, including the new task.

use super::{CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str = "Picks the less busy of two random agents.";

/// Cost of an agent without a measured latency while its first task is in flight, in microseconds.
/// The value exceeds any measured cost, so a new agent gets only one task at first. It is below
/// `u64::MAX` so that the number of tasks in flight can still be added to it.
const UNMEASURED_COST: u64 = u64::MAX / (1 << 24);

/// Draws both candidates from a shuffled deck that holds each agent once, so no agent is overlooked
/// for long. This spreads tasks more evenly than independent draws. In a trial with 1,000 tasks, 60
/// at a time, on 50 equal agents, the busiest agent got 22 tasks instead of 26.
#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Available agents, unordered.
    available: Vec<PoolSlot>,
    /// Entry of each slot; `None` if the agent is not available.
    entries: Vec<Option<Entry>>,
    /// Agents that have not been drawn since the last shuffle, including withdrawn agents.
    deck: Vec<PoolSlot>,
}

/// Position and rank of an available agent.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// Index in `Chooser::available`, so that the agent can be removed without a search.
    index: usize,
    rank: LoadRank,
}

/// Rank of an agent. The fields are compared in order, and the lower rank gets the task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LoadRank {
    /// Expected time until one more task is done, in microseconds.
    cost: u64,
    /// Number of tasks that the agent has had.
    assigned: u64,
    /// When the agent was last chosen, so that equal agents take turns.
    turn: u64,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, assigned, turn, .. } = candidate;
        let in_flight = u64::from(worker.in_flight);
        let cost = match worker.latency_us {
            Some(latency) => latency.saturating_mul(in_flight + 1),
            // A new agent wins its first comparison, so that it gets measured.
            None if in_flight == 0 => 0,
            None => UNMEASURED_COST.saturating_add(in_flight),
        };
        let rank = LoadRank { cost, assigned, turn };

        if self.entries.len() <= slot.0 {
            self.entries.resize(slot.0 + 1, None);
        }
        let Some(entry) = self.entries.get_mut(slot.0) else { return };

        if let Some(existing) = entry {
            existing.rank = rank;
        } else {
            *entry = Some(Entry { index: self.available.len(), rank });
            self.available.push(slot);
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        let Some(removed) = self.entries.get_mut(slot.0).and_then(Option::take) else { return };
        self.available.swap_remove(removed.index);

        // `swap_remove` has moved the last agent into the gap, so that agent has a new index.
        if let Some(moved_slot) = self.available.get(removed.index)
            && let Some(Some(moved)) = self.entries.get_mut(moved_slot.0)
        {
            moved.index = removed.index;
        }
    }

    fn choose(&mut self, random: &mut RandomSource) -> Option<PoolSlot> {
        let first = self.draw_available(random)?;
        let second = self.draw_other(first, random).unwrap_or(first);

        if self.rank(second) < self.rank(first) { Some(second) } else { Some(first) }
    }
}

impl Chooser {
    /// Returns the rank of an agent; `None` if the agent is not available.
    fn rank(&self, slot: PoolSlot) -> Option<LoadRank> {
        let entry = self.entries.get(slot.0)?.as_ref()?;
        Some(entry.rank)
    }

    /// Draws the next candidate other than `excluded_slot`.
    fn draw_other(
        &mut self,
        excluded_slot: PoolSlot,
        random: &mut RandomSource,
    ) -> Option<PoolSlot> {
        if self.available.len() < 2 {
            return None;
        }

        // The first card of a new deck may equal the last card of the previous deck.
        let drawn_slot = self.draw_available(random)?;
        if drawn_slot == excluded_slot { self.draw_available(random) } else { Some(drawn_slot) }
    }

    /// Draws the next available agent.
    fn draw_available(&mut self, random: &mut RandomSource) -> Option<PoolSlot> {
        if self.available.is_empty() {
            return None;
        }

        loop {
            // Agents that were withdrawn since the last shuffle are skipped.
            while let Some(slot) = self.deck.pop() {
                if self.rank(slot).is_some() {
                    return Some(slot);
                }
            }

            self.refill_deck(random);
        }
    }

    /// Fills the deck with all available agents, in random order.
    fn refill_deck(&mut self, random: &mut RandomSource) {
        self.deck.clone_from(&self.available);

        // Fisher–Yates shuffle, as in Knuth, volume 2, section 3.4.2, algorithm P.
        for last in (1..self.deck.len()).rev() {
            self.deck.swap(last, random.below(last + 1));
        }
    }
}
