//! Resource usage of process groups: resident memory and CPU time.
//!
//! The samples feed the metrics of agents and jobs, and the enforcement of memory limits. Each
//! system has its own source: `/proc` on Linux, the process list on macOS, and job objects on
//! Windows.

#[cfg(target_os = "linux")]
mod members;
pub(crate) mod pace;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    time::Duration,
};

#[cfg(target_os = "linux")]
use super::process::tree;
#[cfg(target_os = "linux")]
use crate::machine_load::proc::{self, kib_in, resident_in_status};

/// Time between two samples.
#[cfg(target_os = "linux")]
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);
/// Time between two samples. Each sample lists all processes.
#[cfg(not(target_os = "linux"))]
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Resource usage of a process group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupUsage {
    /// Resident KiB; shared pages count once per process.
    pub(crate) kib: u64,
    /// CPU time of the processes and of the children that they waited for; `None` if unavailable.
    pub(crate) cpu: Option<Duration>,
}

/// Returns the resource usage of each of `groups`, without processes that left their group.
#[cfg(target_os = "linux")]
pub(crate) fn group_usage(groups: &BTreeSet<i32>) -> io::Result<BTreeMap<i32, GroupUsage>> {
    let mut usages: BTreeMap<i32, GroupUsage> = BTreeMap::new();
    for process in members::find(groups)? {
        // A process whose files cannot be read has ended meanwhile.
        let Some(stat) = read_proc(process, "stat") else {
            continue;
        };
        let Some(tree::ProcessStat { group, .. }) = tree::state_in_stat(&stat) else {
            continue;
        };
        // `members::find` uses a cache, and the process may have changed its group since.
        if !groups.contains(&group) {
            continue;
        }
        let Some(status) = read_proc(process, "status") else {
            continue;
        };

        let usage = usages.entry(group).or_default();
        usage.kib += resident_in_status(&status);
        usage.cpu = proc::cpu_in_stat(&stat).map(|cpu| cpu + usage.cpu.unwrap_or_default());
    }

    Ok(usages)
}

/// Returns the resource usage of each of `groups`.
#[cfg(target_os = "macos")]
pub(crate) fn group_usage(groups: &BTreeSet<i32>) -> io::Result<BTreeMap<i32, GroupUsage>> {
    let usages = crate::macos::processes::group_usage(groups)?.into_iter();
    Ok(usages
        .map(|(id, usage)| (id, GroupUsage { kib: usage.kib, cpu: usage.cpu }))
        .collect())
}

/// Returns the resource usage of each of `groups`, from their job objects.
#[cfg(windows)]
pub(crate) fn group_usage(groups: &BTreeSet<i32>) -> io::Result<BTreeMap<i32, GroupUsage>> {
    use super::process::tree::ProcessTree;

    let mut usages = BTreeMap::new();
    for &id in groups {
        if let Some(tree) = ProcessTree::of(id) {
            usages.insert(id, GroupUsage { kib: tree.resident_kib()?, cpu: tree.cpu() });
        }
    }
    Ok(usages)
}

/// Returns the resident KiB of a process group, with shared pages counted once; `None` for a single
/// process. This is slow, because the kernel walks the page tables, which takes milliseconds per
/// GiB.
#[cfg(target_os = "linux")]
pub(crate) fn deduplicated_resident_kib(group: i32) -> Option<u64> {
    let members = tree::members(group).ok()?;
    if members.len() <= 1 {
        return None;
    }

    Some(members.into_iter().map(proportional_kib).sum())
}

/// Returns the resident KiB of a process, with each shared page divided among its processes.
#[cfg(target_os = "linux")]
fn proportional_kib(process: i32) -> u64 {
    if let Some(rollup) = read_proc(process, "smaps_rollup")
        && let Some(kib) = kib_in(&rollup, "Pss:")
    {
        return kib;
    }

    // `Pss` is unreadable for processes of other users, which count with their full resident size.
    read_proc(process, "status").map_or(0, |status| resident_in_status(&status))
}

/// Reads a file in the `/proc` folder of a process.
#[cfg(target_os = "linux")]
fn read_proc(process: i32, file: &str) -> Option<String> {
    std::fs::read_to_string(format!("/proc/{process}/{file}")).ok()
}

/// Returns `None`, because the system does not report shared pages.
#[cfg(not(target_os = "linux"))]
pub(crate) fn deduplicated_resident_kib(_: i32) -> Option<u64> {
    None
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::{
        io::{BufRead as _, BufReader},
        os::unix::process::CommandExt as _,
        process::{Command, Stdio},
    };

    use rustix::process::{Pid, Signal, kill_process_group};

    use super::*;

    #[test]
    fn memory_that_a_process_shares_with_its_child_counts_once() {
        const PROGRAM: &str = "import os, time; hoard = bytearray(b'1') * (100 << 20); os.fork(); \
                               print(flush=True); time.sleep(1000)";
        let mut command = Command::new("python3");
        command.args(["-c", PROGRAM]).process_group(0).stdout(Stdio::piped());
        let mut program = command.spawn().unwrap();
        let output = BufReader::new(program.stdout.take().unwrap());
        assert_eq!(output.lines().take(2).count(), 2);
        let group = Pid::from_child(&program);

        let id = group.as_raw_pid();
        let total_kib = group_usage(&BTreeSet::from([id])).unwrap()[&id].kib;
        let deduplicated_kib = deduplicated_resident_kib(id);
        kill_process_group(group, Signal::KILL).unwrap();
        program.wait().unwrap();

        assert!(total_kib > 200 << 10, "{total_kib}");
        assert!(
            deduplicated_kib
                .is_some_and(|deduplicated_kib| (100 << 10..150 << 10).contains(&deduplicated_kib)),
            "{deduplicated_kib:?}"
        );
    }
}
