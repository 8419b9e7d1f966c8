//! State and usage of processes on macOS, from `libproc`.
//!
//! These functions provide what Linux has in `/proc`. The host uses them to measure the process
//! group of a program, and to check that the program is paused before a snapshot of its data.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::Path,
    process::Command,
    sync::LazyLock,
    time::Duration,
};

use libproc::{
    bsd_info::BSDInfo,
    pid_rusage::{RUsageInfoV2, pidrusage},
    proc_pid::{ListThreads, listpidinfo, pidinfo},
    processes::{ProcFilter, pids_by_type},
    task_info::TaskAllInfo,
    thread_info::ThreadInfo,
};
use rustix::process::{Pid, Signal, getpgid, kill_process};
use sysinfo::{ProcessRefreshKind, RefreshKind, System, UpdateKind};

/// Resource usage of processes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ProcessUsage {
    /// Resident KiB.
    pub(crate) kib: u64,
    /// CPU time, including the time of the children that the processes waited for.
    pub(crate) cpu: Option<Duration>,
}

/// Frequency of the clock in which the kernel counts CPU time; 24 MHz on an M1.
static TICKS_PER_SECOND: LazyLock<Option<u32>> = LazyLock::new(|| {
    let output = Command::new("/usr/sbin/sysctl")
        .args(["-n", "hw.tbfrequency"])
        .output()
        .ok()?;
    String::from_utf8_lossy(&output.stdout).trim().parse().ok()
});

/// Returns the id, the parent and the group of each living process. The parent is 0 for the
/// processes of other users, which only `root` may inspect.
pub(crate) fn list() -> io::Result<impl Iterator<Item = (i32, i32, i32)>> {
    Ok(groups()?.map(|(id, group)| {
        let parent = pidinfo::<BSDInfo>(id, 0).map_or(0, |process| process.pbi_ppid);
        (id, parent.cast_signed(), group)
    }))
}

/// Returns `true` if no thread of a process runs.
///
/// A stopped process executes none of its own code, but a thread may still be inside of a write.
/// Such a thread is running, or waits uninterruptibly for the disk.
pub(crate) fn is_stopped(process: i32) -> bool {
    let Ok(task) = pidinfo::<TaskAllInfo>(process, 0) else {
        return is_dead(process);
    };
    if task.pbsd.pbi_status != libc::SSTOP {
        return false;
    }

    let count = usize::try_from(task.ptinfo.pti_threadnum).unwrap_or_default();
    let Ok(threads) = listpidinfo::<ListThreads>(process, count) else {
        return false;
    };
    threads.into_iter().all(|thread| is_thread_still(process, thread))
}

/// Returns `true` if a thread neither runs nor waits for the disk.
fn is_thread_still(process: i32, thread: u64) -> bool {
    let Ok(info) = pidinfo::<ThreadInfo>(process, thread) else {
        return false;
    };
    !matches!(info.pth_run_state, libc::TH_STATE_RUNNING | libc::TH_STATE_UNINTERRUPTIBLE)
}

/// Returns `true` for a process that has ended, even if its parent has not reaped it.
pub(crate) fn is_dead(process: i32) -> bool {
    group_of(process).is_none()
}

/// Continues the processes below `folder` that were paused for a snapshot when the node was killed.
pub(crate) fn resume_below(folder: &Path) {
    // The folder does not exist until the first agent with a data folder has run.
    let Ok(folder) = folder.canonicalize() else { return };

    let with_cwd = ProcessRefreshKind::nothing().with_cwd(UpdateKind::Always);
    let refresh = RefreshKind::nothing().with_processes(with_cwd);
    let Ok(system) = System::new_with_specifics(refresh) else {
        return;
    };

    let ids = system
        .processes()
        .values()
        .filter(|process| process.cwd().is_some_and(|cwd| cwd.starts_with(&folder)))
        .filter_map(|process| Pid::from_raw(process.pid().as_u32().cast_signed()));
    for id in ids {
        let _gone_already = kill_process(id, Signal::CONT);
    }
}

/// Returns the resource usage of each group in `wanted`, without processes that left their group.
pub(crate) fn group_usage(wanted: &BTreeSet<i32>) -> io::Result<BTreeMap<i32, ProcessUsage>> {
    let mut usages: BTreeMap<i32, ProcessUsage> = BTreeMap::new();
    for (id, group) in groups()?.filter(|(_, group)| wanted.contains(group)) {
        let Some(usage) = usage_of(id) else { continue };

        let total = usages.entry(group).or_default();
        total.kib += usage.kib;
        total.cpu = usage.cpu.map(|cpu| cpu + total.cpu.unwrap_or_default());
    }

    Ok(usages)
}

/// Returns the resource usage of one process.
pub(crate) fn usage_of(process: i32) -> Option<ProcessUsage> {
    let usage = pidrusage::<RUsageInfoV2>(process).ok()?;
    let ticks = usage.ri_user_time
        + usage.ri_system_time
        + usage.ri_child_user_time
        + usage.ri_child_system_time;

    // Dividing a `Duration` rather than an integer keeps the fraction of a second.
    let cpu = TICKS_PER_SECOND.and_then(|rate| Duration::from_secs(ticks).checked_div(rate));
    Some(ProcessUsage { kib: usage.ri_resident_size >> 10, cpu })
}

/// Returns the id and the group of each living process.
fn groups() -> io::Result<impl Iterator<Item = (i32, i32)>> {
    let ids = pids_by_type(ProcFilter::All)?.into_iter().map(u32::cast_signed);
    Ok(ids.filter_map(|id| Some((id, group_of(id)?))))
}

/// Returns the group of a process of any user. Unlike Linux, macOS reports none for a zombie.
fn group_of(process: i32) -> Option<i32> {
    let id = Pid::from_raw(process)?;
    let group = getpgid(Some(id)).ok()?;
    Some(group.as_raw_pid())
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt as _;

    use super::*;

    #[test]
    fn program_is_measured_paused_and_ended() {
        let mut program = Command::new("sleep").arg("1000").process_group(0).spawn().unwrap();
        let group = Pid::from_child(&program);
        let id = group.as_raw_pid();

        let usages = group_usage(&BTreeSet::from([id]));
        let was_running = !is_stopped(id);
        kill_process(group, Signal::STOP).unwrap();
        let was_paused = (0..10_000_000).any(|_| is_stopped(id));
        program.kill().unwrap();
        program.wait().unwrap();

        assert!(usages.unwrap()[&id].cpu.is_some());
        assert_eq!((was_running, was_paused, is_dead(id)), (true, true, true));
    }
}
