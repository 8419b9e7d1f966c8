//! Members of process groups on Linux, without reading every process of the machine each time.
//!
//! The kernel has no list of a group, and a walk from parents to children would miss orphans. A
//! search therefore lists the names in `/proc`, and reads the group of each process once.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::unix::fs::DirEntryExt as _,
};

use parking_lot::Mutex;

use crate::runtime::process::tree;

/// Id of a process, and the inode of its folder, which differs after a reuse of the id.
type ProcessKey = (i32, u64);

/// Group in which each process was first seen.
#[derive(Debug)]
struct GroupCache(BTreeMap<ProcessKey, i32>);

/// Returns the leaders of `groups`, and the processes that were first seen in them. The caller
/// checks that a process is still in its group.
pub(super) fn find(groups: &BTreeSet<i32>) -> io::Result<Vec<i32>> {
    static CACHE: Mutex<GroupCache> = Mutex::new(GroupCache(BTreeMap::new()));

    let key_of = |entry: fs::DirEntry| -> Option<ProcessKey> {
        Some((entry.file_name().to_str()?.parse().ok()?, entry.ino()))
    };
    let read_group = |process: i32| {
        let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
        tree::state_in_stat(&stat).map(|(_, _, group)| group)
    };
    let mut cache = CACHE.lock();
    cache.update(fs::read_dir("/proc")?.flatten().filter_map(key_of), read_group);
    Ok(cache.members(groups))
}

impl GroupCache {
    /// Replaces the processes, and reads the groups of the unknown ones.
    fn update(
        &mut self,
        processes: impl IntoIterator<Item = ProcessKey>,
        read_group: impl Fn(i32) -> Option<i32>,
    ) {
        let with_group =
            |key: ProcessKey| Some((key, self.0.get(&key).copied().or_else(|| read_group(key.0))?));
        self.0 = processes.into_iter().filter_map(with_group).collect();
    }

    fn members(&self, groups: &BTreeSet<i32>) -> Vec<i32> {
        // A leader may have been seen between its fork and the creation of its group.
        let members =
            self.0.iter().filter(|((id, _), group)| groups.contains(*group) || groups.contains(id));
        members.map(|((id, _), _)| *id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_processes_and_reused_ids_are_read() {
        let mut cache = GroupCache(BTreeMap::from([((20, 1), 1), ((21, 2), 1), ((22, 3), 7)]));

        cache.update([(20, 1), (21, 4), (23, 5)], |_| Some(7));

        assert_eq!(cache.members(&BTreeSet::from([7])), [21, 23]);
    }

    #[test]
    fn leader_that_was_seen_in_the_group_of_the_node_is_found() {
        let cache = GroupCache(BTreeMap::from([((7, 1), 1)]));

        assert_eq!(cache.members(&BTreeSet::from([7])), [7]);
    }
}
