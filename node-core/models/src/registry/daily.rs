//! Tokens of the current day, for the daily budgets of model servers.

use std::collections::BTreeMap;

use covey_os::clock;
use covey_types::Name;
use serde::{Deserialize, Serialize};

/// Tokens that all members used today, by server and writer.
///
/// This is a grow-only counter (a CRDT). A *writer* is one run of one node, and increases only its
/// own entries. Members pass on the entries of all writers, so the tokens that a node has used
/// still count after that node fails or restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DailyTokens {
    /// Days since 1970, in UTC.
    day: u64,
    entries: BTreeMap<(Name, WriterKey), u64>,
}

/// Random id of a writer, which is new after each start of a node.
pub(super) type WriterKey = [u8; 8];

/// Length of a day in milliseconds.
const DAY_MS: u64 = 86_400_000;

impl DailyTokens {
    /// Adds tokens of this node.
    pub(super) fn add(&mut self, agent: &Name, writer: WriterKey, tokens: u64) {
        self.reset_on_new_day(today());

        let sum = self.entries.entry((agent.clone(), writer)).or_default();
        *sum = sum.saturating_add(tokens);
    }

    /// Merges the entries of another member, unless its clock shows another day.
    pub(super) fn merge(&mut self, other: &Self) {
        self.reset_on_new_day(today());
        if other.day != self.day {
            return;
        }

        // An entry has a single writer and only grows, so the larger count is the newer one.
        for (key, tokens) in &other.entries {
            let count = self.entries.entry(key.clone()).or_default();
            *count = (*count).max(*tokens);
        }
    }

    /// Returns the tokens that all members used on a server today.
    pub(super) fn used_by(&self, agent: &Name) -> u64 {
        if self.day != today() {
            return 0;
        }

        let mut total = 0_u64;
        for ((server, _writer), tokens) in &self.entries {
            if server == agent {
                total = total.saturating_add(*tokens);
            }
        }

        total
    }

    fn reset_on_new_day(&mut self, today: u64) {
        if self.day != today {
            *self = Self { day: today, entries: BTreeMap::new() };
        }
    }
}

fn today() -> u64 {
    clock::wall().0 / DAY_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_of_all_members_count_once_and_only_today() {
        let agent = Name::new("ollama").unwrap();
        let mut first = DailyTokens::default();
        let mut second = DailyTokens::default();
        first.add(&agent, [1; 8], 5);
        second.add(&agent, [2; 8], 7);

        first.merge(&second);
        first.merge(&second);
        assert_eq!(first.used_by(&agent), 12);

        first.day -= 1;
        assert_eq!(first.used_by(&agent), 0);
        second.merge(&first);
        assert_eq!(second.used_by(&agent), 7);
    }
}
