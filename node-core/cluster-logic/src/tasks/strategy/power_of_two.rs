//! Strategy that selects the less loaded of two random agents.
//!
//! Mitzenmacher, *The power of two choices in randomized load balancing* (2001), section 2; the
//! cost is latency times tasks in flight, as in Finagle's balancer with peak EWMA.

use super::{CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str = "Picks the less busy of two random agents.";

/// Cost of an agent without a measured latency while its first task is in flight, in microseconds.
/// The value exceeds any measured cost, so a new agent gets only one task at first.
const UNMEASURED_COST: u64 = u64::MAX / (1 << 24);

/// Draws both candidates from a shuffled deck that holds each agent once, so no agent is overlooked
/// for long. With 50 equal agents and 60 tasks in flight, independent draws gave one agent 26 of
/// 1,000 tasks, and the deck 22.
#[derive(Debug, Default)]
pub(super) struct Chooser {
    /// Available agents, unordered.
    available: Vec<PoolSlot>,
    /// Index in `available` and rank of each slot; `None` if the agent is not available.
    entries: Vec<Option<(usize, LoadRank)>>,
    deck: Vec<PoolSlot>,
}

/// Cost of one more task, then number of assigned tasks, then last choice.
type LoadRank = (u64, u64, u64);

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, assigned, turn, .. } = candidate;
        let in_flight = u64::from(worker.in_flight);
        let cost = match worker.latency_us {
            Some(latency) => latency.saturating_mul(in_flight + 1),
            None if in_flight == 0 => 0,
            None => UNMEASURED_COST.saturating_add(in_flight),
        };
        let rank = (cost, assigned, turn);
        if self.entries.len() <= slot.0 {
            self.entries.resize(slot.0 + 1, None);
        }
        match self.entries.get_mut(slot.0) {
            Some(Some((_, stored_rank))) => *stored_rank = rank,
            Some(vacant_entry) => {
                *vacant_entry = Some((self.available.len(), rank));
                self.available.push(slot);
            }
            None => {}
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        let Some((index, _)) = self.entries.get_mut(slot.0).and_then(Option::take) else { return };
        self.available.swap_remove(index);
        if let Some(moved_slot) = self.available.get(index).copied()
            && let Some(Some((moved_index, _))) = self.entries.get_mut(moved_slot.0)
        {
            *moved_index = index;
        }
    }

    fn choose(&mut self, random: &mut RandomSource) -> Option<PoolSlot> {
        let first = self.draw_available(random)?;
        let second = self.draw_other(first, random).unwrap_or(first);
        let rank = |slot: PoolSlot| self.entries.get(slot.0).copied().flatten().map(|(_, rank)| rank);
        Some(if rank(second) < rank(first) { second } else { first })
    }
}

impl Chooser {
    /// Draws the next candidate other than `excluded_slot`.
    fn draw_other(&mut self, excluded_slot: PoolSlot, random: &mut RandomSource) -> Option<PoolSlot> {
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
            while let Some(slot) = self.deck.pop() {
                if self.entries.get(slot.0).is_some_and(Option::is_some) {
                    return Some(slot);
                }
            }
            self.deck.clone_from(&self.available);
            // Fisher–Yates shuffle, as in Knuth, volume 2, section 3.4.2, algorithm P.
            for last in (1..self.deck.len()).rev() {
                self.deck.swap(last, random.below(last + 1));
            }
        }
    }
}
