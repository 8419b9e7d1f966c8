//! Rate limit of events: per name, and in total.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ids::Name;

/// Event counts of the current minute, by a clock in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventBudget {
    began: u64,
    told: u32,
    /// Numbers of published and omitted events of each name.
    names: BTreeMap<Name, (u32, u64)>,
    /// Number of omitted events of names without their own count.
    others: u64,
}

/// Decision on an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BudgetVerdict {
    /// Publish the event.
    Recorded,
    /// Omit the event, and publish the start of the omission: for one name, or for all names
    /// without their own count.
    FirstOmitted(Option<Name>),
    /// Omit the event.
    Omitted,
}

impl EventBudget {
    /// Maximum number of events of one name per minute: thirty changes of a lock holder.
    pub const MAX_PER_NAME: u32 = 60;
    /// Maximum number of events per minute: every node retains each for a month.
    pub const MAX_EVENTS: u32 = 1_000;
    const LENGTH: u64 = 60_000_000_000;

    /// Starts a new minute if the current one has ended at `clock`; returns the omitted events by
    /// name.
    pub fn advance(&mut self, clock: u64) -> Vec<(Option<Name>, u64)> {
        if clock < self.ends() {
            return Vec::new();
        }
        let over = std::mem::take(self);
        self.began = clock;
        let named = over.names.into_iter().filter(|(_, (_, omitted))| *omitted > 0);
        let named = named.map(|(name, (_, omitted))| (Some(name), omitted));
        named.chain((over.others > 0).then_some((None, over.others))).collect()
    }

    /// Returns the end of the minute.
    #[must_use]
    pub fn ends(&self) -> u64 {
        self.began.saturating_add(Self::LENGTH)
    }

    /// Returns `true` if events were omitted.
    #[must_use]
    pub fn omits(&self) -> bool {
        self.others > 0 || self.names.values().any(|(_, omitted)| *omitted > 0)
    }

    /// Counts an event of `name`.
    pub fn count(&mut self, name: Name) -> BudgetVerdict {
        let full = self.told >= Self::MAX_EVENTS;
        if full && !self.names.contains_key(&name) {
            self.others += 1;
            return if self.others == 1 {
                BudgetVerdict::FirstOmitted(None)
            } else {
                BudgetVerdict::Omitted
            };
        }
        let (reported, omitted) = self.names.entry(name.clone()).or_default();
        if !full && *reported < Self::MAX_PER_NAME {
            *reported += 1;
            self.told += 1;
            return BudgetVerdict::Recorded;
        }
        *omitted += 1;
        if *omitted == 1 { BudgetVerdict::FirstOmitted(Some(name)) } else { BudgetVerdict::Omitted }
    }
}
