//! Members of process groups on Linux, without reading every process of the machine each time.
//!
//! The kernel offers no list of a group's members, and a walk from parents to children would miss
//! orphans. A search therefore lists the names in `/proc`, and reads the group of a process only
//! the first time that it sees the process. While the machine starts no process, it lists nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::unix::fs::DirEntryExt as _,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use super::read_proc;
use crate::runtime::process::tree;

/// Identity of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ProcessKey {
    id: i32,
    /// Inode of the process's folder in `/proc`. It tells apart two processes that had the same id.
    inode: u64,
}

/// Group in which each process was first seen.
#[derive(Debug)]
struct GroupCache(BTreeMap<ProcessKey, i32>);

/// Decides whether `/proc` may have a process that its last listing lacks.
#[derive(Debug)]
struct Listings {
    /// Id that the kernel assigned last, and the time since which that is known.
    newest: Option<(u32, Instant)>,
    listed_at: Option<Instant>,
}

/// Returns the leaders of `groups`, and the processes that were first seen in them. The caller
/// checks that a process is still in its group.
pub(super) fn find(groups: &BTreeSet<i32>) -> io::Result<Vec<i32>> {
    static CACHE: Mutex<GroupCache> = Mutex::new(GroupCache(BTreeMap::new()));
    static LISTINGS: Mutex<Listings> = Mutex::new(Listings { newest: None, listed_at: None });

    let mut cache = CACHE.lock();
    let mut listings = LISTINGS.lock();
    let now = Instant::now();
    if listings.is_due(newest_id(), now) {
        let processes = fs::read_dir("/proc")?.flatten().filter_map(|entry| key_of(&entry));
        cache.update(processes, current_group);
        listings.listed_at = Some(now);
    }

    Ok(cache.members(groups))
}

/// Returns the id of the newest process or thread; `None` if the kernel does not tell.
fn newest_id() -> Option<u32> {
    fs::read_to_string("/proc/sys/kernel/ns_last_pid")
        .ok()?
        .trim()
        .parse()
        .ok()
}

impl Listings {
    /// Time allowed for a process to appear in `/proc` after it got its id.
    const FORK_TIME: Duration = Duration::from_millis(500);
    /// Age at which a listing is repeated in any case.
    const MAX_AGE: Duration = Duration::from_secs(30);

    fn is_due(&mut self, newest_id: Option<u32>, now: Instant) -> bool {
        if self.newest.map(|(id, _)| id) != newest_id {
            self.newest = newest_id.map(|id| (id, now));
        }

        let (Some((_, since)), Some(listed_at)) = (self.newest, self.listed_at) else {
            return true;
        };
        listed_at < since + Self::FORK_TIME || listed_at + Self::MAX_AGE <= now
    }
}

/// Returns `None` for the entries of `/proc` that are not processes.
fn key_of(entry: &fs::DirEntry) -> Option<ProcessKey> {
    let id = entry.file_name().to_str()?.parse().ok()?;
    Some(ProcessKey { id, inode: entry.ino() })
}

/// Reads the group of a process; `None` if the process has ended.
fn current_group(process: i32) -> Option<i32> {
    let stat = read_proc(process, "stat")?;
    Some(tree::state_in_stat(&stat)?.group)
}

impl GroupCache {
    /// Replaces the cached processes, and calls `read_group` only for processes that are new.
    fn update(
        &mut self,
        processes: impl IntoIterator<Item = ProcessKey>,
        read_group: impl Fn(i32) -> Option<i32>,
    ) {
        let mut updated = BTreeMap::new();
        for process in processes {
            let cached_group = self.0.get(&process).copied();
            if let Some(group) = cached_group.or_else(|| read_group(process.id)) {
                updated.insert(process, group);
            }
        }

        self.0 = updated;
    }

    fn members(&self, groups: &BTreeSet<i32>) -> Vec<i32> {
        let mut members = Vec::new();
        for (process, group) in &self.0 {
            // A leader may have been seen between its fork and the creation of its group, and is
            // then cached with the wrong group.
            let is_leader = groups.contains(&process.id);
            if is_leader || groups.contains(group) {
                members.push(process.id);
            }
        }
        members
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(id: i32, inode: u64) -> ProcessKey {
        ProcessKey { id, inode }
    }

    #[test]
    fn only_new_processes_and_reused_ids_are_read() {
        let mut cache =
            GroupCache(BTreeMap::from([(key(20, 1), 1), (key(21, 2), 1), (key(22, 3), 7)]));

        cache.update([key(20, 1), key(21, 4), key(23, 5)], |_| Some(7));

        assert_eq!(cache.members(&BTreeSet::from([7])), [21, 23]);
    }

    #[test]
    fn listing_is_repeated_if_a_process_may_have_started() {
        let start = Instant::now();
        let now = start + Listings::FORK_TIME;
        let listed = |at| Listings { newest: Some((7, start)), listed_at: Some(at) };

        assert!(!listed(now).is_due(Some(7), now));
        assert!(listed(start).is_due(Some(7), now));
        assert!(listed(now).is_due(Some(8), now));
        assert!(listed(now).is_due(None, now));
    }

    #[test]
    fn leader_that_was_seen_in_the_group_of_the_node_is_found() {
        let cache = GroupCache(BTreeMap::from([(key(7, 1), 1)]));

        assert_eq!(cache.members(&BTreeSet::from([7])), [7]);
    }
}
