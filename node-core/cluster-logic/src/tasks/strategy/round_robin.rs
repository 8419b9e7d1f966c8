//! Strategy that selects the agents in turn, in the order of their names.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    ops::Bound::{Excluded, Unbounded},
};

use covey_types::ids::Name;

use super::{CandidateState, PoolSlot, RandomSource, TaskStrategy};

pub(super) const ABOUT: &str = "Picks each agent in turn, by name.";

/// Remembers the last name instead of an index, so that no agent is skipped when others join or
/// leave.
#[derive(Debug, Default)]
pub(super) struct Chooser {
    slots_by_name: BTreeMap<Name, PoolSlot>,
    names: BTreeMap<PoolSlot, Name>,
    /// Agent that was chosen last.
    last: Option<Name>,
}

impl TaskStrategy for Chooser {
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>) {
        if let Entry::Vacant(vacant) = self.names.entry(slot) {
            vacant.insert(candidate.name.clone());
            self.slots_by_name.insert(candidate.name.clone(), slot);
        }
    }

    fn withdraw(&mut self, slot: PoolSlot) {
        if let Some(name) = self.names.remove(&slot) {
            self.slots_by_name.remove(&name);
        }
    }

    fn choose(&mut self, _random: &mut RandomSource) -> Option<PoolSlot> {
        let lower_bound = match &self.last {
            Some(last) => Excluded(last),
            None => Unbounded,
        };
        let next = self.slots_by_name.range::<Name, _>((lower_bound, Unbounded)).next();

        // After the last name, the round begins again with the first.
        let (name, slot) = next.or_else(|| self.slots_by_name.first_key_value())?;
        self.last = Some(name.clone());
        Some(*slot)
    }
}
