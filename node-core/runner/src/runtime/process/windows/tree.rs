//! Processes of a program on Windows: a job object, which no descendant can leave.
//!
//! The node holds the only handle of the job. The system kills the processes when that handle
//! closes, and thus also when the node dies.

use std::{
    collections::BTreeMap,
    fmt,
    future::{Ready, ready},
    io,
    os::windows::io::{AsRawHandle as _, OwnedHandle},
    path::Path,
    process::ExitStatus,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use process_wrap::tokio::{ChildWrapper, resume_process};
use tokio::{
    process::{Child, Command},
    time::sleep,
};
use win32job::{ExtendedLimitInfo, Job};
use winsafe::{HPROCESS, co, guard::CloseHandleGuard};

pub(crate) use super::signal::GroupSignal;
use crate::{process_guard::GuardProgram, process_setup::ProcessSetup};

/// Whether the processes of a program can be paused for a snapshot. On Windows a pause would not
/// help, because files that a program has locked cannot be read.
pub(crate) const CAN_PAUSE: bool = false;
/// Exit code of a killed process. Unix shells report the same code after `SIGKILL`.
const KILLED: u32 = 137;
/// Timeout for killed processes to vanish. They execute no more code, but finish their pending I/O.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval of the checks that killed processes have vanished, which takes milliseconds.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// All process trees by their ids. Callers identify a program by a number, like a Unix process
/// group, and this map leads from that number to the job object.
static TREES: Mutex<BTreeMap<i32, Weak<ProcessTree>>> = Mutex::new(BTreeMap::new());

/// Id of the first process of a program, which identifies its tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pid(i32);

/// All processes of a program; killed on drop.
#[derive(Debug)]
pub(crate) struct ProcessTree {
    pub(super) id: Pid,
    job: Job,
    /// Keeps the system from reusing `id`.
    _first_process: OwnedHandle,
}

/// Placeholder for the Unix type that waits for a process without freeing its id. Windows needs no
/// such thing, because a `ProcessTree` keeps the id reserved.
#[derive(Debug)]
pub(crate) enum EndWatch {}

impl Pid {
    pub(crate) fn as_raw_pid(self) -> i32 {
        self.0
    }
}

impl fmt::Display for Pid {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl ProcessTree {
    /// Starts a [`command`]. Its process is suspended until it has joined the job.
    pub(super) fn spawn(mut command: Command) -> io::Result<(Child, Arc<Self>)> {
        let job = Job::create_with_limit_info(ExtendedLimitInfo::new().limit_kill_on_job_close())?;
        let child = command.kill_on_drop(true).spawn()?;
        let id = group_of(&child)?;

        let process = ChildWrapper::process_handle(&child).ok_or(io::ErrorKind::NotFound)?;
        job.assign_process(process.as_raw_handle() as isize)?;
        let tree = Arc::new(Self { id, job, _first_process: process.try_clone_to_owned()? });
        TREES.lock().insert(id.0, Arc::downgrade(&tree));

        resume_process(process)?;
        Ok((child, tree))
    }

    /// Returns the tree of a program, until its end is reported.
    pub(crate) fn of(group: i32) -> Option<Arc<Self>> {
        TREES.lock().get(&group)?.upgrade()
    }

    /// Returns the sum of the working sets in KiB.
    pub(crate) fn resident_kib(&self) -> io::Result<u64> {
        let processes = self.open(co::PROCESS::QUERY_LIMITED_INFORMATION)?;
        let counters = processes
            .iter()
            .filter_map(|process| process.GetProcessMemoryInfo().ok());
        Ok(counters.map(|counters| counters.WorkingSetSize as u64 / 1_024).sum())
    }

    /// Returns the CPU time of all processes, also of those that have ended.
    pub(crate) fn cpu(&self) -> Option<Duration> {
        let totals = self.job.query_basic_and_io_accounting_info().ok()?;
        Some(totals.total_user_time + totals.total_kernel_time)
    }

    /// Kills the processes. Returns `true` if none is left.
    fn terminate(&self) -> bool {
        let Ok(processes) = self.open(co::PROCESS::TERMINATE) else {
            return false;
        };
        for process in &processes {
            // The process may have ended already.
            let _ = process.TerminateProcess(KILLED);
        }

        self.job.query_process_id_list().is_ok_and(|ids| ids.is_empty())
    }

    /// Opens the processes of the job with the given access `rights`.
    fn open(&self, rights: co::PROCESS) -> io::Result<Vec<CloseHandleGuard<HPROCESS>>> {
        let inherit_handle = false;
        let mut opened = Vec::new();
        for id in self.job.query_process_id_list()? {
            if let Ok(process_id) = u32::try_from(id)
                && let Ok(process) = HPROCESS::OpenProcess(rights, inherit_handle, process_id)
            {
                opened.push((id, process));
            }
        }

        // A process may have ended after we listed it, and an unrelated process may have got its
        // id. Ids cannot be reused while we hold the handles, so a second listing settles that.
        let members = self.job.query_process_id_list()?;
        opened.retain(|(id, _)| members.contains(id));
        Ok(opened.into_iter().map(|(_, process)| process).collect())
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        TREES.lock().remove(&self.id.0);
    }
}

/// Creates the command of `program`. It gets a console without a window, so that Ctrl-C in the
/// console of the node does not reach it.
pub(crate) fn command(_: &GuardProgram, program: &Path, setup: ProcessSetup) -> Command {
    let flags = (co::CREATE::SUSPENDED | co::CREATE::NO_WINDOW).raw();
    // The priority is always set, because a node that runs as a scheduled task has a low priority,
    // which the program would inherit.
    let priority = if setup.has_low_priority {
        co::PRIORITY_CLASS::BELOW_NORMAL
    } else {
        co::PRIORITY_CLASS::NORMAL
    };

    let mut command = Command::new(program);
    command.creation_flags(flags | priority.raw());
    command
}

/// Returns the id of the tree of a program.
pub(crate) fn group_of(program: &Child) -> io::Result<Pid> {
    let id = program.id().and_then(|id| i32::try_from(id).ok());
    id.map(Pid)
        .ok_or_else(|| io::Error::other("the program has no process"))
}

/// Kills the processes at every request to end, because Windows has no signals.
pub(crate) fn signal_group(group: Pid, signal: GroupSignal) {
    if !matches!(signal, GroupSignal::Pause | GroupSignal::Resume)
        && let Some(tree) = ProcessTree::of(group.0)
    {
        tree.terminate();
    }
}

/// Kills all processes of a program, and waits until they have vanished.
pub(crate) async fn kill(group: Pid) {
    let deadline = Instant::now() + KILL_TIMEOUT;
    while ProcessTree::of(group.0).is_some_and(|tree| !tree.terminate()) {
        if Instant::now() > deadline {
            tracing::warn!(%group, "killed processes have not ended");
            return;
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Waits until the processes have ended after [`GroupSignal::Terminate`].
pub(crate) async fn end_others(group: Pid) {
    kill(group).await;
}

pub(crate) fn watch_end(_: Pid) -> Option<EndWatch> {
    None
}

/// Waits until the first process of a program has ended.
pub(crate) async fn ended(child: &mut Child, _: Option<&EndWatch>) {
    // `child` remembers the status for the caller's own `wait`.
    let _ = child.wait().await;
}

/// Returns `None`, because every process ends with a code.
pub(crate) fn signal_of(_: ExitStatus) -> Option<i32> {
    None
}

/// Returns the processes of a program, as a map from their ids to `group`.
pub(crate) fn family(group: i32) -> io::Result<BTreeMap<i32, i32>> {
    let ids = ProcessTree::of(group)
        .ok_or(io::ErrorKind::NotFound)?
        .job
        .query_process_id_list()?;
    Ok(ids
        .into_iter()
        .filter_map(|id| Some((id.try_into().ok()?, group)))
        .collect())
}

/// Paused processes; always empty, see [`CAN_PAUSE`].
pub(crate) type StoppedProcesses = Vec<Pid>;

/// Counterpart of the paused processes on Unix. Every attempt to pause them fails.
#[derive(Debug)]
pub(crate) struct StoppedFamily(Pid);

impl StoppedFamily {
    pub(crate) fn new(group: Pid) -> Self {
        Self(group)
    }

    pub(crate) async fn stop_others(&mut self) -> io::Result<()> {
        stop_others(self.0).await.map(drop)
    }
}

/// Fails; see [`CAN_PAUSE`].
pub(crate) fn stop_others(_: Pid) -> Ready<io::Result<StoppedProcesses>> {
    ready(Err(io::ErrorKind::Unsupported.into()))
}

/// Does nothing, because no process outlives its node.
pub(crate) fn resume_below(_: &Path) {}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

    use super::*;

    #[tokio::test]
    async fn descendants_end_by_a_kill_and_with_the_owner_of_their_tree() {
        for is_killed in [true, false] {
            let guard = GuardProgram::installed().unwrap();
            let mut command = command(&guard, Path::new("cmd"), ProcessSetup::default());
            // The inner shell prints a line, and waits for input.
            command
                .args(["/c", "cmd", "/k", "echo"])
                .stdin(Stdio::piped())
                .stdout(Stdio::piped());
            let (mut child, tree) = ProcessTree::spawn(command).unwrap();
            let _input = child.stdin.take();
            let mut output = BufReader::new(child.stdout.take().unwrap());
            output.read_until(b'\n', &mut Vec::new()).await.unwrap();
            assert!(family(tree.id.0).unwrap().len() >= 2);
            assert!(tree.resident_kib().unwrap() > 0);

            if is_killed {
                kill(tree.id).await;
                assert_eq!(family(tree.id.0).unwrap(), BTreeMap::new());
                assert_eq!(child.wait().await.unwrap().code(), Some(137));
            }
            drop(tree);

            // The pipe reaches its end only after both processes have exited.
            output.read_to_end(&mut Vec::new()).await.unwrap();
        }
    }
}
