//! Processes of a program on Unix: its process group, and its descendants in other groups.
//!
//! Servers such as PostgreSQL place each of their processes in a separate group, which a signal to
//! the group of the program does not reach. Such processes are found through their parents. A
//! daemon has lost its parent; on Linux, it is found by a mark that the process guard sets on the
//! program and that all descendants inherit. Together, these processes are the program's *family*.
//!
//! In this module, *stopped* means paused by `SIGSTOP`. Errors of signals are ignored, because a
//! process may end at any moment.

mod group;
mod search;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use covey_os::task::spawn_blocking;
use parking_lot::Mutex;
pub(crate) use rustix::process::Pid;
use rustix::process::{Signal, kill_process};

pub(crate) use self::group::{
    CAN_PAUSE, EndWatch, command, ended, group_of, signal_group, signal_of, watch_end,
};
use self::search::FamilySearch;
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

/// Ids of the stopped processes that are outside of their program's group. They resume on drop.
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

/// Fields 3 to 5 of `/proc/PID/stat`.
#[cfg(target_os = "linux")]
pub(crate) struct ProcessStat<'a> {
    /// One letter, such as `R` for running.
    state: &'a str,
    parent: i32,
    pub(crate) group: i32,
}

/// Cache of the system's process table.
///
/// All programs of a stopping node end at the same time, and reading the table takes two file reads
/// per process of the machine. Without the cache, a thousand programs would take half a minute of
/// CPU time.
#[derive(Debug)]
struct ProcessTable(Mutex<Option<CachedTable>>);

#[derive(Debug)]
struct CachedTable {
    /// Time at which the read of the table began.
    read_start: Instant,
    entries: Arc<[ProcessEntry]>,
}

/// Timeout for all processes to pause. A process that is writing to a busy disk may need some
/// hundred milliseconds.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);
/// First interval between checks that all processes have paused; about the time that a signal
/// takes. It doubles up to [`CHECK_INTERVAL`].
const FIRST_CHECK_INTERVAL: Duration = Duration::from_micros(30);
/// Longest interval between such checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Stops the descendants of `group` that are in other groups. The caller has already signalled
/// `group` itself. Returns once the whole family is paused.
pub(crate) async fn stop_others(group: Pid) -> io::Result<StoppedProcesses> {
    let stopping = spawn_blocking(move || -> io::Result<StoppedProcesses> {
        let mut processes = StoppedProcesses::default();
        processes.stop_descendants(group)?;
        Ok(processes)
    });
    stopping.await.map_err(io::Error::other)?
}

/// Stopped process group with its descendants; all continue on drop.
///
/// The group may be an interactive shell. If the shell saw its child stop, it would treat that like
/// Ctrl-Z and put the child in the background. So the group stops first and continues last.
#[derive(Debug)]
pub(crate) struct StoppedFamily {
    group: Pid,
    others: StoppedProcesses,
}

impl StoppedFamily {
    /// Stops `group` alone; [`Self::stop_others`] stops the rest.
    pub(crate) fn new(group: Pid) -> Self {
        signal_group(group, GroupSignal::Pause);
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
        signal_group(self.group, GroupSignal::Resume);
    }
}

/// Kills a process group, and all processes that it has started in other groups.
pub(crate) async fn kill(group: Pid) {
    let killing = spawn_blocking(move || {
        let mut processes = StoppedProcesses::default();
        // Pause the group first, so that it cannot fork while its descendants are collected.
        signal_group(group, GroupSignal::Pause);
        if let Err(error) = processes.stop_descendants(group) {
            tracing::debug!(%group, %error, "killing processes that have not all been suspended");
        }

        signal_group(group, GroupSignal::Kill);
        processes.signal(Signal::KILL);
    });

    // The task is cancelled only when the runtime shuts down.
    let _ = killing.await;
}

/// Waits until the remaining processes of a program have ended. Its leader must have ended before.
///
/// Processes in other groups get `SIGTERM` only once `group` is empty, because a server ends its
/// workers in its own order.
pub(crate) async fn end_others(group: Pid) {
    /// Interval of the checks, each of which reads the table of all processes.
    const INTERVAL: Duration = Duration::from_millis(100);

    let leader = group.as_raw_pid();
    let mut is_signalled = false;
    loop {
        let survivors = spawn_blocking(move || survivors_of(leader)).await.unwrap_or_default();
        if survivors.is_empty() {
            return;
        }

        let is_group_empty = survivors.values().all(|process_group| *process_group != leader);
        if is_group_empty && !is_signalled {
            for id in survivors.into_keys() {
                signal(id, Signal::TERM);
            }
            is_signalled = true;
        }

        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns the processes of the [`family`] of `leader` that are still alive, without the leader.
fn survivors_of(leader: i32) -> BTreeMap<i32, i32> {
    let mut survivors = family(leader).unwrap_or_default();
    survivors.retain(|id, _| *id != leader && !is_dead(*id));
    survivors
}

/// Resumes all processes whose working folder is below `folder`. If the node was killed during a
/// snapshot, they are still paused. Once resumed, servers see that their parent is gone, and end.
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
    /// Stops the descendants of a stopped group. A descendant may fork before its signal arrives,
    /// so the search is repeated until it finds only processes that were paused before it began.
    fn stop_descendants(&mut self, group: Pid) -> io::Result<()> {
        let group = group.as_raw_pid();
        let start = Instant::now();
        let mut search = FamilySearch::new(group);
        let mut members = search.guess();
        let mut interval = FIRST_CHECK_INTERVAL;

        loop {
            let stopped: BTreeSet<i32> = members.into_iter().filter(|id| is_stopped(*id)).collect();
            let family = search.find()?;
            let mut is_complete = family.keys().all(|id| stopped.contains(id));
            for (&id, &process_group) in &family {
                if process_group != group && self.0.insert(id) {
                    signal(id, Signal::STOP);
                    is_complete = false;
                }
            }

            members = family.into_keys().collect();
            if is_complete {
                search.remember(members);
                return Ok(());
            }
            // On an overloaded computer, the first few searches alone can take that long.
            if interval == CHECK_INTERVAL && start.elapsed() > STOP_TIMEOUT {
                let text = "a process of the program was not suspended";
                return Err(io::Error::new(io::ErrorKind::TimedOut, text));
            }

            thread::sleep(interval);
            interval = CHECK_INTERVAL.min(interval * 2);
        }
    }

    fn signal(&self, kind: Signal) {
        for id in &self.0 {
            signal(*id, kind);
        }
    }
}

impl ProcessTable {
    /// Returns a table whose reading began at `time` or later. Callers that wait for the lock at
    /// the same time thus share one read, and none of them gets an outdated table.
    fn since(&self, time: Instant) -> io::Result<Arc<[ProcessEntry]>> {
        let mut cache = self.0.lock();
        if let Some(cached) = &*cache
            && cached.read_start >= time
        {
            return Ok(Arc::clone(&cached.entries));
        }

        let read_start = Instant::now();
        let table: Arc<[ProcessEntry]> = processes()?.into();
        *cache = Some(CachedTable { read_start, entries: Arc::clone(&table) });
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
        let _ = kill_process(process, signal);
    }
}

/// Returns the processes of `group`.
#[cfg(target_os = "linux")]
pub(crate) fn members(group: i32) -> io::Result<Vec<i32>> {
    Ok(processes()?
        .into_iter()
        .filter(|process| process.group == group)
        .map(|process| process.id)
        .collect())
}

/// Returns the processes of `group`, their descendants and their daemons, as a map from process id
/// to process group id.
pub(crate) fn family(group: i32) -> io::Result<BTreeMap<i32, i32>> {
    static TABLE: ProcessTable = ProcessTable(Mutex::new(None));

    let table = TABLE.since(Instant::now())?;
    Ok(family_among(group, &table))
}

/// Returns those processes of `table` that belong to the [`family`] of `group`.
fn family_among(group: i32, table: &[ProcessEntry]) -> BTreeMap<i32, i32> {
    let mut family: BTreeMap<i32, i32> = table
        .iter()
        .filter(|process| process.group == group || process.program == Some(group))
        .map(|process| (process.id, process.group))
        .collect();

    // A child may precede its parent in the table, so children are added until a pass finds none.
    loop {
        let previous_len = family.len();
        for process in table {
            if family.contains_key(&process.parent) {
                family.insert(process.id, process.group);
            }
        }

        if family.len() == previous_len {
            return family;
        }
    }
}

/// Returns all processes of the system.
#[cfg(target_os = "linux")]
fn processes() -> io::Result<Vec<ProcessEntry>> {
    let files = std::fs::read_dir("/proc")?.flatten();
    Ok(files
        .filter_map(|file| read_process(file.file_name().to_str()?.parse().ok()?))
        .collect())
}

/// Reads a process; `None` if it has ended, or if `id` belongs to one of its further threads.
#[cfg(target_os = "linux")]
fn read_process(id: i32) -> Option<ProcessEntry> {
    let stat = read_stat(format!("/proc/{id}/stat")).ok()?;
    let ProcessStat { parent, group, .. } = state_in_stat(&stat)?;

    // Field 38 is the signal that the parent gets at the end, and a thread has none.
    let (_, after_name) = stat.rsplit_once(')')?;
    if after_name.split_ascii_whitespace().nth(35) == Some("-1") {
        return None;
    }
    Some(ProcessEntry { id, parent, group, program: program_of(id) })
}

/// Reads a process; `None` if it has ended.
#[cfg(target_os = "macos")]
fn read_process(id: i32) -> Option<ProcessEntry> {
    processes().ok()?.into_iter().find(|process| process.id == id)
}

/// Returns all processes of the system. Only Linux has the mark.
#[cfg(target_os = "macos")]
fn processes() -> io::Result<Vec<ProcessEntry>> {
    Ok(list()?
        .map(|(id, parent, group)| ProcessEntry { id, parent, group, program: None })
        .collect())
}

/// Returns the process id of the program whose mark `process` inherited.
#[cfg(target_os = "linux")]
fn program_of(process: i32) -> Option<i32> {
    // A mark has the node's process id in its upper half, and the program's in its lower half.
    // Subtracting our own upper half leaves the program's id. For a mark of another node, the
    // result is negative or too large, and we return `None`.
    let mark = read_mark(process)?;
    let program = mark.checked_sub(mark_of(std::process::id(), 0))?;
    program.try_into().ok()
}

/// Returns `true` if no thread of a process runs.
#[cfg(target_os = "linux")]
fn is_stopped(process: i32) -> bool {
    /// States of a thread that does not run: stopped, stopped by a debugger, zombie and dead.
    const HALTED_STATES: &str = "TtZX";

    // A process or thread that cannot be read has ended.
    let Ok(threads) = std::fs::read_dir(format!("/proc/{process}/task")) else {
        return true;
    };
    for thread in threads.flatten() {
        if let Ok(text) = read_stat(thread.path().join("stat"))
            && let Some(stat) = state_in_stat(&text)
            && !HALTED_STATES.contains(stat.state)
            && (stat.state != "D" || !awaits_vfork(&thread.path()))
        {
            return false;
        }
    }

    true
}

/// Returns `true` if the thread with this folder in `/proc` waits in `vfork(2)`. It cannot stop
/// while its child is stopped, but it runs no more code of the program either.
#[cfg(target_os = "linux")]
fn awaits_vfork(thread: &std::path::Path) -> bool {
    /// Names of the waiting function in different versions and builds of Linux.
    const FUNCTIONS: [&str; 3] = ["kernel_clone", "_do_fork", "wait_for_vfork_done"];

    std::fs::read_to_string(thread.join("wchan"))
        .is_ok_and(|function| FUNCTIONS.iter().any(|name| function.starts_with(name)))
}

/// Reads a `stat` file of `/proc`. It reports no size, so `read_to_string` would take seven system
/// calls in place of one, for each thread of a paused program.
#[cfg(target_os = "linux")]
fn read_stat(path: impl AsRef<std::path::Path>) -> io::Result<String> {
    let mut bytes = vec![0; 2_048];
    let length = io::Read::read(&mut std::fs::File::open(path)?, &mut bytes)?;
    bytes.truncate(length);

    // The kernel may cut the name of a thread in the middle of a character.
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Parses the text of `/proc/PID/stat`.
#[cfg(target_os = "linux")]
pub(crate) fn state_in_stat(stat: &str) -> Option<ProcessStat<'_>> {
    // Field 2 is a name in parentheses that may contain any character, even a parenthesis.
    let (_, after_name) = stat.rsplit_once(')')?;

    let mut fields = after_name.split_whitespace();
    let state = fields.next()?;
    let parent = fields.next()?.parse().ok()?;
    let group = fields.next()?.parse().ok()?;
    Some(ProcessStat { state, parent, group })
}

#[cfg(all(test, target_os = "linux"))]
mod tests;
