//! Search for the processes of a program that is paused many times a second.
//!
//! Reading all processes of a computer takes milliseconds. But Linux hands out process ids in
//! ascending order, so a family consists of its members at the last pause, and of ids that were
//! handed out since. On other systems, and whenever that is in doubt, all processes are read.

use std::{collections::BTreeMap, fs, io, ops::RangeInclusive};

use parking_lot::Mutex;

use super::{family, family_among, read_process};

/// Maximum number of new ids that are tried one by one. It is far below the number of all ids, so
/// these cannot have wrapped around unnoticed.
const MAX_NEW_IDS: u64 = 1_024;

/// Families at their last pause, by process group.
static KNOWN_FAMILIES: Mutex<BTreeMap<i32, KnownFamily>> = Mutex::new(BTreeMap::new());

/// Repeated search for one family, during one pause.
#[derive(Debug)]
pub(super) struct FamilySearch {
    group: i32,
    known: Option<KnownFamily>,
    /// Counters just before the last search.
    counters: Option<ForkCounters>,
}

#[derive(Debug)]
struct KnownFamily {
    members: Vec<i32>,
    /// Counters at a time when all members were stopped, so that none was in the middle of a fork.
    counters: ForkCounters,
}

#[derive(Clone, Copy, Debug)]
struct ForkCounters {
    /// Id that was handed out last.
    last_id: i32,
    /// Number of processes and threads that were created since the computer started.
    forks: u64,
}

impl FamilySearch {
    pub(super) fn new(group: i32) -> Self {
        Self { group, known: KNOWN_FAMILIES.lock().remove(&group), counters: None }
    }

    /// Returns the likely members. Some of these ids may belong to other processes by now.
    pub(super) fn guess(&self) -> Vec<i32> {
        match &self.known {
            Some(known) => known.members.clone(),
            None => vec![self.group],
        }
    }

    /// Returns the same as [`family`].
    pub(super) fn find(&mut self) -> io::Result<BTreeMap<i32, i32>> {
        self.counters = ForkCounters::read();

        if let (Some(known), Some(counters)) = (&self.known, self.counters)
            && let Some(new_ids) = counters.ids_since(known.counters)
        {
            let ids = known.members.iter().copied().chain(new_ids);
            let candidates: Vec<_> = ids.filter_map(read_process).collect();
            return Ok(family_among(self.group, &candidates));
        }
        family(self.group)
    }

    /// Keeps the result of the last search for the next pause. All `members` must have been stopped
    /// before that search.
    pub(super) fn remember(self, members: Vec<i32>) {
        let Some(counters) = self.counters else { return };

        let mut families = KNOWN_FAMILIES.lock();
        families.retain(|_, known| counters.forks <= known.counters.forks + MAX_NEW_IDS);
        families.insert(self.group, KnownFamily { members, counters });
    }
}

impl ForkCounters {
    /// Reads the counters; `None` on a system without them. Some sandboxes always report no forks.
    fn read() -> Option<Self> {
        let last_id = fs::read_to_string("/proc/sys/kernel/ns_last_pid").ok()?;
        let statistics = fs::read_to_string("/proc/stat").ok()?;
        let forks = statistics.lines().find_map(|line| line.strip_prefix("processes "))?;

        let counters = Self { last_id: last_id.trim().parse().ok()?, forks: forks.parse().ok()? };
        (counters.forks > 0).then_some(counters)
    }

    /// Returns the ids that were handed out since `earlier`; `None` if they are many or unknown.
    fn ids_since(self, earlier: Self) -> Option<RangeInclusive<i32>> {
        let ids = u64::try_from(self.last_id - earlier.last_id).ok()?;
        let forks = self.forks.checked_sub(earlier.forks)?;
        (ids.max(forks) <= MAX_NEW_IDS).then_some(earlier.last_id + 1..=self.last_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_ids_are_unknown_after_a_wrap_around() {
        let earlier = ForkCounters { last_id: 30_000, forks: 100 };
        let new_ids = |last_id, forks| ForkCounters { last_id, forks }.ids_since(earlier);

        assert_eq!(new_ids(30_002, 102), Some(30_001..=30_002));
        assert_eq!(new_ids(400, 102), None);
        assert_eq!(new_ids(30_002, 32_000), None);
    }
}
