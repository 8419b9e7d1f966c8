//! Better of two random agents.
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
    here: Vec<PoolSlot>,
    /// Index in `here`, and rank, of each slot.
    known: Vec<Option<(usize, LoadRank)>>,
    deck: Vec<PoolSlot>,
}

/// Cost of one more task, then number of assigned tasks, then last choice.
type LoadRank = (u64, u64, u64);

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        let CandidateState { worker, assigned, turn, .. } = candidate;
        let waiting = u64::from(worker.in_flight);
        let cost = match worker.latency_us {
            Some(latency) => latency.saturating_mul(waiting + 1),
            None if waiting == 0 => 0,
            None => UNMEASURED_COST.saturating_add(waiting),
        };
        let rank = (cost, assigned, turn);
        if self.known.len() <= slot.0 {
            self.known.resize(slot.0 + 1, None);
        }
        match self.known.get_mut(slot.0) {
            Some(Some((_, known))) => *known = rank,
            Some(none) => {
                *none = Some((self.here.len(), rank));
                self.here.push(slot);
            }
            None => {}
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        let Some((place, _)) = self.known.get_mut(slot.0).and_then(Option::take) else { return };
        self.here.swap_remove(place);
        if let Some(moved) = self.here.get(place).copied()
            && let Some(Some((at, _))) = self.known.get_mut(moved.0)
        {
            *at = place;
        }
    }

    fn choose(&mut self, random: &mut RandomSource) -> Option<PoolSlot> {
        let one = self.draw_available(random)?;
        let other = self.draw_other(one, random).unwrap_or(one);
        let rank = |slot: PoolSlot| self.known.get(slot.0).copied().flatten().map(|(_, rank)| rank);
        Some(if rank(other) < rank(one) { other } else { one })
    }
}

impl Chooser {
    /// Draws the next candidate other than `one`.
    fn draw_other(&mut self, one: PoolSlot, random: &mut RandomSource) -> Option<PoolSlot> {
        if self.here.len() < 2 {
            return None;
        }
        // The first card of a new deck may equal the last card of the previous deck.
        let first = self.draw_available(random)?;
        if first == one { self.draw_available(random) } else { Some(first) }
    }

    /// Draws the next available agent.
    fn draw_available(&mut self, random: &mut RandomSource) -> Option<PoolSlot> {
        if self.here.is_empty() {
            return None;
        }
        loop {
            while let Some(slot) = self.deck.pop() {
                if self.known.get(slot.0).is_some_and(Option::is_some) {
                    return Some(slot);
                }
            }
            self.deck.clone_from(&self.here);
            // Fisher–Yates shuffle, as in Knuth, volume 2, section 3.4.2, algorithm P.
            for last in (1..self.deck.len()).rev() {
                self.deck.swap(last, random.below(last + 1));
            }
        }
    }
}
