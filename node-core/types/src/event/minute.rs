//! Rate limit of events: per name, and in total.
//!
//! A busy lock or variable could flood the history that every node stores. [`EventBudget`] admits
//! a fixed number of events per minute, and counts the rest, so that the caller can record how many
//! were omitted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ids::Name;

/// Event counts of the current minute. The caller supplies the time, in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventBudget {
    /// Start of the minute, in nanoseconds.
    began: u64,
    /// Number of published events of all names.
    published_count: u32,
    /// `(published, omitted)` event counts for each name.
    names: BTreeMap<Name, (u32, u64)>,
    /// Number of omitted events whose names first appeared after the total limit was reached. These
    /// names get no entry in `names`.
    others: u64,
}

/// Decision on an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BudgetVerdict {
    /// Publish the event.
    Recorded,
    /// Omit the event. It is the first to be omitted this minute, so publish a notice instead. The
    /// notice is for this name, or with `None` for all names that are not counted separately.
    FirstOmitted(Option<Name>),
    /// Omit the event.
    Omitted,
}

impl EventBudget {
    /// Maximum number of events of one name per minute, which is enough for thirty changes of a
    /// lock holder.
    pub const MAX_PER_NAME: u32 = 60;
    /// Maximum number of events per minute. The limit exists because every node retains each event
    /// for a month.
    pub const MAX_EVENTS: u32 = 1_000;
    const MINUTE_NANOS: u64 = 60_000_000_000;

    /// Starts a new minute if the current one has ended at `clock`. Returns the numbers of omitted
    /// events of the ended minute by name, with `None` for the names without their own count.
    pub fn advance(&mut self, clock: u64) -> Vec<(Option<Name>, u64)> {
        if clock < self.ends_at() {
            return Vec::new();
        }

        let ended_minute = std::mem::take(self);
        self.began = clock;

        let mut omissions = Vec::new();
        for (name, (_published, omitted)) in ended_minute.names {
            if omitted > 0 {
                omissions.push((Some(name), omitted));
            }
        }
        if ended_minute.others > 0 {
            omissions.push((None, ended_minute.others));
        }

        omissions
    }

    /// Returns the end of the minute, in nanoseconds.
    #[must_use]
    pub fn ends_at(&self) -> u64 {
        self.began.saturating_add(Self::MINUTE_NANOS)
    }

    /// Returns `true` if events were omitted.
    #[must_use]
    pub fn has_omitted_events(&self) -> bool {
        self.others > 0 || self.names.values().any(|(_, omitted)| *omitted > 0)
    }

    /// Counts an event of `name`, and decides whether to publish it.
    pub fn count(&mut self, name: Name) -> BudgetVerdict {
        // Once the budget is spent, new names share one count, which bounds the size of `names`.
        let is_full = self.published_count >= Self::MAX_EVENTS;
        if is_full && !self.names.contains_key(&name) {
            self.others += 1;
            return if self.others == 1 {
                BudgetVerdict::FirstOmitted(None)
            } else {
                BudgetVerdict::Omitted
            };
        }

        let (published, omitted) = self.names.entry(name.clone()).or_default();
        if !is_full && *published < Self::MAX_PER_NAME {
            *published += 1;
            self.published_count += 1;
            return BudgetVerdict::Recorded;
        }

        *omitted += 1;
        if *omitted == 1 {
            BudgetVerdict::FirstOmitted(Some(name))
        } else {
            BudgetVerdict::Omitted
        }
    }
}
