//! Processes of a program on Unix: its process group, and those that it has started outside.
//!
//! Servers such as PostgreSQL place each of their processes in a separate group, which a signal to
//! the group of the program does not reach. Such processes are found through their parents. A
//! daemon has lost its parent; on Linux, it is found by a mark that the guard sets on the program
//! and that all descendants inherit.

mod group;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
pub(crate) use rustix::process::Pid;
use rustix::process::{Signal, kill_process, kill_process_group};
use tokio::task;

pub(crate) use self::group::{
    CAN_PAUSE, EndWatch, command, ended, group_of, signal_group, signal_of, watch_end,
};
pub(crate) use super::signal::GroupSignal;
#[cfg(target_os = "macos")]
pub(crate) use crate::macos::processes::resume_below;
#[cfg(target_os = "macos")]
use crate::macos::processes::{is_dead, is_stopped, list};
#[cfg(target_os = "linux")]
use crate::process_guard::{
    daemons::{is_dead, read_mark},
    mark_of,
};

/// Stopped processes outside of the group of their program; they continue on drop.
#[derive(Debug, Default)]
pub(crate) struct StoppedProcesses(BTreeSet<i32>);

/// Entry of the system's process table.
#[derive(Clone, Copy, Debug)]
struct ProcessEntry {
    id: i32,
    parent: i32,
    group: i32,
    /// Process id of the program whose mark this process inherited.
    program: Option<i32>,
}

/// Cache of the system's process table, with the time at which the last read began.
///
/// All programs of a stopping node end at the same time, and reading the table takes two file reads
/// per process of the machine. Without the cache, a thousand programs would take half a minute of
/// CPU time.
#[derive(Debug)]
struct ProcessTable(Mutex<Option<(Instant, Arc<[ProcessEntry]>)>>);

/// Timeout for all processes to pause. A process that is writing to a busy disk may need some
/// hundred milliseconds.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between checks that all processes have paused. A signal normally takes effect much
/// sooner.
const CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Stops the processes that a stopped `group` has started in other groups. Returns once they and
/// the group are paused.
pub(crate) async fn stop_others(group: Pid) -> io::Result<StoppedProcesses> {
    let stop = move || {
        let mut processes = StoppedProcesses::default();
        processes.add_all(group).map(|()| processes)
    };
    task::spawn_blocking(stop).await.map_err(io::Error::other)?
}

/// Stopped process group with its descendants; all continue on drop.
///
/// A shell moves a child that it sees stopped to the background. The group of the shell therefore
/// stops first and continues last.
#[derive(Debug)]
pub(crate) struct StoppedFamily {
    group: Pid,
    others: StoppedProcesses,
}

impl StoppedFamily {
    /// Stops `group` alone; [`Self::stop_others`] stops the rest.
    pub(crate) fn new(group: Pid) -> Self {
        let _gone_already = kill_process_group(group, Signal::STOP);
        Self { group, others: StoppedProcesses::default() }
    }

    /// Stops the descendants in other groups, and returns once all processes are paused.
    pub(crate) async fn stop_others(&mut self) -> io::Result<()> {
        let deadline = Instant::now() + STOP_TIMEOUT;
        while !is_stopped(self.group.as_raw_pid()) && Instant::now() < deadline {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        self.others = stop_others(self.group).await?;
        Ok(())
    }
}

impl Drop for StoppedFamily {
    fn drop(&mut self) {
        drop(std::mem::take(&mut self.others));
        let _gone_already = kill_process_group(self.group, Signal::CONT);
    }
}

/// Kills a process group, and all processes that it has started in other groups.
pub(crate) async fn kill(group: Pid) {
    let kill = move || {
        let mut processes = StoppedProcesses::default();
        // Pause the group first, so that it cannot fork while its descendants are collected.
        let _gone_already = kill_process_group(group, Signal::STOP);
        if let Err(error) = processes.add_all(group) {
            tracing::debug!(%group, %error, "killing processes that have not all been suspended");
        }
        let _gone_already = kill_process_group(group, Signal::KILL);
        processes.signal(Signal::KILL);
    };
    let _runtime_ends = task::spawn_blocking(kill).await;
}

/// Waits until all processes of a program have ended, after its leader has.
///
/// Those in other groups get `SIGTERM` only once `group` is empty, because a server ends its workers
/// in its own order.
pub(crate) async fn end_others(group: Pid) {
    /// Interval of the checks, each of which reads the table of all processes.
    const INTERVAL: Duration = Duration::from_millis(100);

    let leader = group.as_raw_pid();
    let survivors = move || {
        let mut family = family(leader).unwrap_or_default();
        family.retain(|id, _| *id != leader && !is_dead(*id));
        family
    };

    let mut is_signalled = false;
    loop {
        let rest = task::spawn_blocking(survivors).await.unwrap_or_default();
        if rest.is_empty() {
            return;
        }
        if !is_signalled && rest.values().all(|process_group| *process_group != leader) {
            rest.into_keys().for_each(|id| signal(id, Signal::TERM));
            is_signalled = true;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Continues the processes below `folder` that were paused for a snapshot when the node was killed.
/// Servers then notice the loss of their parent, and end.
#[cfg(target_os = "linux")]
pub(crate) fn resume_below(folder: &std::path::Path) {
    // The folder does not exist until the first agent with a data folder has run.
    let Ok(folder) = folder.canonicalize() else { return };
    for process in processes().unwrap_or_default() {
        let cwd = std::fs::read_link(format!("/proc/{}/cwd", process.id));
        if cwd.is_ok_and(|cwd| cwd.starts_with(&folder)) {
            signal(process.id, Signal::CONT);
        }
    }
}

impl StoppedProcesses {
    /// Stops the descendants of a stopped group, until no further one appears.
    fn add_all(&mut self, group: Pid) -> io::Result<()> {
        let group = group.as_raw_pid();
        let start = Instant::now();
        loop {
            let family = family(group)?;
            let mut is_complete = family.keys().all(|id| is_stopped(*id));
            for (id, _) in family.iter().filter(|(_, process_group)| **process_group != group) {
                if self.0.insert(*id) {
                    signal(*id, Signal::STOP);
                    is_complete = false;
                }
            }
            if is_complete {
                return Ok(());
            }
            if start.elapsed() > STOP_TIMEOUT {
                let text = "a process of the program was not suspended";
                return Err(io::Error::new(io::ErrorKind::TimedOut, text));
            }
            thread::sleep(CHECK_INTERVAL);
        }
    }

    fn signal(&self, kind: Signal) {
        self.0.iter().for_each(|id| signal(*id, kind));
    }
}

impl ProcessTable {
    /// Returns a table whose reading began at `time` or later.
    fn since(&self, time: Instant) -> io::Result<Arc<[ProcessEntry]>> {
        let mut cache = self.0.lock();
        if let Some((read_start, table)) = &*cache
            && *read_start >= time
        {
            return Ok(Arc::clone(table));
        }
        let read_start = Instant::now();
        let table: Arc<[ProcessEntry]> = processes()?.into();
        *cache = Some((read_start, Arc::clone(&table)));
        Ok(table)
    }
}

impl Drop for StoppedProcesses {
    fn drop(&mut self) {
        self.signal(Signal::CONT);
    }
}

fn signal(process: i32, signal: Signal) {
    if let Some(process) = Pid::from_raw(process) {
        let _gone_already = kill_process(process, signal);
    }
}

/// Returns the processes of `group`.
#[cfg(target_os = "linux")]
pub(crate) fn members(group: i32) -> io::Result<Vec<i32>> {
    let entries = processes()?.into_iter();
    Ok(entries.filter(|process| process.group == group).map(|process| process.id).collect())
}

/// Returns the processes of `group`, their descendants and their daemons, as a map from process id
/// to process group id.
pub(crate) fn family(group: i32) -> io::Result<BTreeMap<i32, i32>> {
    static TABLE: ProcessTable = ProcessTable(Mutex::new(None));

    let table = TABLE.since(Instant::now())?;
    let members =
        table.iter().filter(|process| process.group == group || process.program == Some(group));
    let mut family: BTreeMap<i32, i32> = members.map(|member| (member.id, member.group)).collect();
    loop {
        let previous_len = family.len();
        for process in &*table {
            if family.contains_key(&process.parent) {
                family.insert(process.id, process.group);
            }
        }
        if family.len() == previous_len {
            return Ok(family);
        }
    }
}

/// Returns all processes of the system.
#[cfg(target_os = "linux")]
fn processes() -> io::Result<Vec<ProcessEntry>> {
    let entry = |file: std::fs::DirEntry| {
        let id = file.file_name().to_str()?.parse().ok()?;
        // A process may have ended meanwhile.
        let stat = std::fs::read_to_string(file.path().join("stat")).ok()?;
        let (_, parent, group) = state_in_stat(&stat)?;
        Some(ProcessEntry { id, parent, group, program: program_of(id) })
    };
    Ok(std::fs::read_dir("/proc")?.flatten().filter_map(entry).collect())
}

/// Returns all processes of the system. Only Linux has the mark.
#[cfg(target_os = "macos")]
fn processes() -> io::Result<Vec<ProcessEntry>> {
    let entry = |(id, parent, group)| ProcessEntry { id, parent, group, program: None };
    Ok(list()?.map(entry).collect())
}

/// Returns the process id of the program whose mark `process` inherited.
#[cfg(target_os = "linux")]
fn program_of(process: i32) -> Option<i32> {
    read_mark(process)?.checked_sub(mark_of(std::process::id(), 0))?.try_into().ok()
}

/// Returns `true` if no thread of a process runs.
#[cfg(target_os = "linux")]
fn is_stopped(process: i32) -> bool {
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten();
    let mut stats = threads
        .flatten()
        .filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok());
    // Stopped, stopped by a debugger, or dead.
    stats.all(|stat| state_in_stat(&stat).is_none_or(|(state, ..)| "TtZX".contains(state)))
}

/// Parses the state, parent id and group id of a process, which are fields 3 to 5 of
/// `/proc/PID/stat`. Field 2 is a name in parentheses that may contain any character.
#[cfg(target_os = "linux")]
pub(crate) fn state_in_stat(stat: &str) -> Option<(&str, i32, i32)> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut fields = fields.split_whitespace();
    Some((fields.next()?, fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::{
        io::{BufRead as _, BufReader, Read as _},
        os::unix::process::CommandExt as _,
        process::{Command, Stdio},
    };

    use super::*;

    #[test]
    fn concurrent_readers_share_one_process_table() {
        let table = ProcessTable(Mutex::new(None));
        let request_time = Instant::now();

        let first = table.since(request_time).unwrap();

        assert!(Arc::ptr_eq(&first, &table.since(request_time).unwrap()));
        assert!(!Arc::ptr_eq(&first, &table.since(Instant::now()).unwrap()));
    }

    #[tokio::test]
    async fn processes_of_other_groups_pause_and_end_with_their_program() {
        let child = "setsid sh -c 'echo $$; exec sleep 1000' & exec sleep 1000".to_owned();
        let node = mark_of(std::process::id(), 0);
        let mark = format!("prlimit --pid $$ --locks=$(({node} + $$)):");
        let daemon =
            format!("{mark}; (setsid sh -c 'echo $$; exec sleep 1000' &); exec sleep 1000");

        for script in [child, daemon] {
            let mut command = Command::new("sh");
            command.args(["-c", &script]).process_group(0).stdout(Stdio::piped());
            let mut program = command.spawn().unwrap();
            let mut output = BufReader::new(program.stdout.take().unwrap());
            let mut line = String::new();
            output.read_line(&mut line).unwrap();
            let group = Pid::from_child(&program);
            let descendant = line.trim().parse().unwrap();

            kill_process_group(group, Signal::STOP).unwrap();
            let stopped = stop_others(group).await.unwrap();
            assert!(is_stopped(descendant), "{script}");
            drop(stopped);
            assert!(!is_stopped(descendant), "{script}");

            kill(group).await;
            program.wait().unwrap();
            // The pipe reaches its end only after both processes have exited.
            assert_eq!(output.read_to_string(&mut line).unwrap(), 0, "{script}");
        }
    }
}
