//! Agents in turn, by name.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    ops::Bound::{Excluded, Unbounded},
};

use covey_types::ids::Name;

use super::{CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str = "Picks each agent in turn, by name.";

/// Stores the last name instead of an index: no agent is skipped when others join or leave, and
/// every balancer continues from the same name.
#[derive(Debug, Default)]
pub(super) struct Chooser {
    turns: BTreeMap<Name, PoolSlot>,
    names: BTreeMap<PoolSlot, Name>,
    last: Option<Name>,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        if let Entry::Vacant(vacant) = self.names.entry(slot) {
            vacant.insert(candidate.name.clone());
            self.turns.insert(candidate.name.clone(), slot);
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        if let Some(name) = self.names.remove(&slot) {
            self.turns.remove(&name);
        }
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let after = self.last.as_ref().map_or(Unbounded, Excluded);
        let next = self.turns.range::<Name, _>((after, Unbounded)).next();
        let (name, slot) = next.or_else(|| self.turns.first_key_value())?;
        self.last = Some(name.clone());
        Some(*slot)
    }
}
