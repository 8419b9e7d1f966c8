//! Keeps agents sorted by how much a strategy prefers them.
//!
//! Most strategies give each agent a rank and choose the agent with the lowest rank. Every
//! assignment changes a rank, so the order is kept up to date instead of being sorted for each
//! choice. An agent is identified by its slot in the pool.

use std::collections::BTreeSet;

use super::PoolSlot;

/// Slots ordered by rank; an update costs O(log n).
#[derive(Clone, Debug)]
pub(super) struct RankedSlots<R> {
    /// Ranked slots, the lowest rank first.
    order: BTreeSet<(R, PoolSlot)>,
    /// Current rank of each slot, which we need to find its entry in `order`; `None` if unranked.
    ranks: Vec<Option<R>>,
}

impl<R> Default for RankedSlots<R> {
    fn default() -> Self {
        Self { order: BTreeSet::new(), ranks: Vec::new() }
    }
}

impl<R: Ord + Copy> RankedSlots<R> {
    /// Sets the rank of a slot.
    pub(super) fn set(&mut self, slot: PoolSlot, rank: R) {
        if self.rank(slot) == Some(rank) {
            return;
        }

        self.remove(slot);

        if self.ranks.len() <= slot.0 {
            self.ranks.resize(slot.0 + 1, None);
        }
        if let Some(entry) = self.ranks.get_mut(slot.0) {
            *entry = Some(rank);
            self.order.insert((rank, slot));
        }
    }

    /// Removes a slot.
    pub(super) fn remove(&mut self, slot: PoolSlot) {
        if let Some(rank) = self.ranks.get_mut(slot.0).and_then(Option::take) {
            self.order.remove(&(rank, slot));
        }
    }

    pub(super) fn rank(&self, slot: PoolSlot) -> Option<R> {
        self.ranks.get(slot.0).copied().flatten()
    }

    /// Returns the lowest rank and its slot.
    pub(super) fn first(&self) -> Option<(R, PoolSlot)> {
        self.order.first().copied()
    }

    /// Iterates over the ranks and their slots, the lowest rank first.
    pub(super) fn iter(&self) -> impl Iterator<Item = (R, PoolSlot)> {
        self.order.iter().copied()
    }

    /// Returns the highest rank and its slot.
    pub(super) fn last(&self) -> Option<(R, PoolSlot)> {
        self.order.last().copied()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.order.is_empty()
    }
}
