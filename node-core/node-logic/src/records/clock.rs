//! Vector clocks, which order writes causally and detect concurrent writes.
//!
//! Fidge, *Timestamps in Message-Passing Systems That Preserve the Partial Ordering*, and Mattern,
//! *Virtual Time and Global States of Distributed Systems*, both 1988.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::records::WriterId;

/// Number of known writes of each writer; 0 for writers without an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "W: Ord + Deserialize<'de>"))]
pub struct VectorClock<W: Ord = WriterId>(BTreeMap<W, u64>);

/// Causal order of two clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Causality {
    /// Equal clocks.
    Equal,
    /// The other clock covers all writes of this clock, and more.
    Before,
    /// This clock covers all writes of the other clock, and more.
    After,
    /// Each clock covers writes that the other lacks.
    Concurrent,
}

impl<W: Ord> Default for VectorClock<W> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<W: Ord + Clone> VectorClock<W> {
    /// Returns the number of known writes of `writer`.
    #[must_use]
    pub fn count(&self, writer: &W) -> u64 {
        self.0.get(writer).copied().unwrap_or(0)
    }

    /// Returns all writers with known writes, and the number of writes.
    pub fn iter(&self) -> impl Iterator<Item = (&W, u64)> {
        self.0.iter().map(|(writer, count)| (writer, *count))
    }

    /// Counts another write of `writer`.
    pub fn increment(&mut self, writer: W) {
        let count = self.0.entry(writer).or_default();
        *count = count.saturating_add(1);
    }

    /// Raises the number of known writes of `writer` to at least `count`.
    pub fn observe(&mut self, writer: W, count: u64) {
        if count > 0 {
            let stored_count = self.0.entry(writer).or_default();
            *stored_count = count.max(*stored_count);
        }
    }

    /// Merges `other`: keeps the greater count for each writer.
    pub fn merge(&mut self, other: &Self) {
        for (writer, count) in other.iter() {
            self.observe(writer.clone(), count);
        }
    }

    /// Returns the causal order of this clock relative to `other`.
    #[must_use]
    pub fn compare(&self, other: &Self) -> Causality {
        match (self.covers(other), other.covers(self)) {
            (true, true) => Causality::Equal,
            (true, false) => Causality::After,
            (false, true) => Causality::Before,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Whether this clock knows every write that `other` knows.
    fn covers(&self, other: &Self) -> bool {
        other.iter().all(|(writer, count)| self.count(writer) >= count)
    }

    /// Removes the writers that match `is_settled`.
    ///
    /// A writer can be pruned safely if its earlier writes can no longer reappear, and if it never
    /// restarts its count. At worst, a write then looks concurrent for a while with the write that
    /// replaced it. The harmful mistake, treating a concurrent write as replaced, cannot happen.
    pub fn prune(&mut self, is_settled: impl Fn(&W) -> bool) {
        self.0.retain(|writer, _| !is_settled(writer));
    }
}
