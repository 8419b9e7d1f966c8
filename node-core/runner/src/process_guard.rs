//! Guard between a node and its programs, which ensures that no program outlives the node.
//!
//! The guard is the program `covey-guard`, or else the executable of the node. It has four modes:
//!
//! - `__guard run PARENT FILES OPTIONS… PROGRAM ARGS…` prepares its process as the options state,
//!   and then executes the program.
//!   It restores the limit on open files with which the node was started. On Linux, it also asks
//!   the kernel to kill it when the node dies, and marks itself so that its daemons can be found.
//!   For a confined program, it enters the [sandbox](crate::sandbox).
//! - `__guard watch` runs once per node, and reads lines from the node. The end of its input means
//!   that the node died. The guard then kills all remaining process groups and containers. This
//!   covers the children of programs, and systems without a signal on the parent's death.
//! - `__guard stacks FOLDER` is the [`stack_watchdog`]. The containers of stacks do outlive the
//!   node.
//! - `__guard files FOLDER` runs in a container, as the [proxy](covey_blobs::FileProxy) for the
//!   files that containers write under other user ids.
//!
//! The lines for `watch` are:
//!
//! - `+ID`: a process group has started.
//! - `+ID MILLISECONDS`: the group has a lease until this time since boot. The guard kills the
//!   group when the lease ends, even while the node is suspended. Each renewal repeats the line.
//! - `-ID`: the group has ended.
//! - `@NAME SOCKET`: a container has started, and can be killed through this socket of its engine.
//! - `@NAME`: the container has ended.

#[cfg(target_os = "linux")]
pub(crate) mod daemons;
#[cfg(unix)]
mod engine;
pub(crate) mod stack_watchdog;

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
    process::{ExitCode, Stdio},
    sync::Arc,
};

/// First argument that selects the guard role.
const GUARD: &str = "__guard";

/// Notification by which a guard reports that it could not execute the program.
pub(crate) const NOT_STARTED: &str = "guard.not_started";

/// Executable whose `main` begins with [`guard_main`].
#[derive(Clone, Debug)]
pub struct GuardProgram {
    path: PathBuf,
    /// Keeps the descriptor in `path` open.
    _file: Option<Arc<File>>,
}

impl GuardProgram {
    /// Returns the program `covey-guard` beside the running executable, or else the executable
    /// itself.
    ///
    /// On Linux, the result keeps referring to the same binary even if an update replaces the file.
    ///
    /// # Errors
    ///
    /// Fails if the system cannot locate the executable.
    pub fn installed() -> io::Result<Self> {
        #[cfg(target_os = "linux")]
        return Ok(
            linux::open_standalone().unwrap_or_else(|_missing| Self::at(linux::EXECUTABLE.into()))
        );
        #[cfg(not(target_os = "linux"))]
        return std::env::current_exe().map(Self::at);
    }

    /// Uses another executable, given by absolute path.
    #[must_use]
    pub fn at(path: PathBuf) -> Self {
        Self { path, _file: None }
    }

    /// Starts the [`stack_watchdog`] of the stacks whose records are in `folder`.
    pub(crate) fn watch_stacks(&self, folder: &Path) -> io::Result<tokio::process::Child> {
        let mut command = tokio::process::Command::new(&self.path);
        command
            .args([GUARD, "stacks"])
            .arg(folder)
            .env_clear()
            .current_dir("/");
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        #[cfg(unix)]
        command.process_group(0);
        command.spawn()
    }

    /// Returns the path of the executable as other processes see it, and the arguments that make
    /// it the file proxy for `root`. After an update, the path leads to the new version.
    pub(crate) fn file_proxy(&self, root: &Path) -> (PathBuf, [String; 3]) {
        // The path may be below `/proc/self`, which differs for each process, so resolve it.
        let target = if self.path.starts_with("/proc")
            && let Ok(target) = self.path.read_link()
        {
            target
        } else {
            self.path.clone()
        };

        // The kernel appends this suffix once an update has replaced the file.
        let path = PathBuf::from(target.to_string_lossy().trim_end_matches(" (deleted)"));
        (path, [GUARD.to_owned(), "files".to_owned(), root.display().to_string()])
    }
}

/// Runs the guard if the executable was started as one; must be the first call in `main`.
///
/// Returns the exit code for `main`, or `None` if the process is not a guard.
#[must_use]
pub fn guard_main() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    if args.next()? != GUARD {
        return None;
    }

    #[cfg(unix)]
    return Some(unix::main(args));
    #[cfg(not(unix))]
    return Some(ExitCode::FAILURE);
}

#[cfg(target_os = "linux")]
mod linux {
    use std::{
        fs::{self, File},
        io,
        os::{fd::AsRawFd as _, unix::fs::MetadataExt as _},
        process,
        sync::Arc,
    };

    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    use super::GuardProgram;

    /// Running executable, even if an update has replaced its file.
    pub(super) const EXECUTABLE: &str = "/proc/self/exe";
    /// File name of the standalone guard, which lacks the rest of the node. Every program starts
    /// through the guard, and with the node's 40 MB executable the dynamic linker takes 2 ms more
    /// CPU time.
    const STANDALONE_GUARD: &str = "covey-guard";

    /// Opens the standalone guard beside the running executable.
    pub(super) fn open_standalone() -> io::Result<GuardProgram> {
        let file = File::open(std::env::current_exe()?.with_file_name(STANDALONE_GUARD))?;
        let metadata = file.metadata()?;

        // In a shared folder such as `/tmp`, another user may have placed the file.
        let has_same_owner = metadata.uid() == fs::metadata(EXECUTABLE)?.uid();
        let is_executable = metadata.mode() & 0o111 != 0;
        if !has_same_owner || !is_executable {
            return Err(io::ErrorKind::PermissionDenied.into());
        }

        Ok(guard_from_file(file))
    }

    /// Returns a guard whose path refers to the open `file`. The path is valid in child processes
    /// too, because they inherit the descriptor until they execute the guard.
    fn guard_from_file(file: File) -> GuardProgram {
        let path = format!("/proc/self/fd/{}", file.as_raw_fd()).into();
        GuardProgram { path, _file: Some(Arc::new(file)) }
    }

    /// Marks this process and its future descendants as belonging to the node with the process id
    /// `node`. The mark lets the guard find daemons that have left the program's process group.
    ///
    /// The mark is stored as the resource limit on file locks, which processes inherit and Linux
    /// has ignored since 2.4.25 (getrlimit(2)). An environment variable would not do, because nginx
    /// and others overwrite their environment with their process title.
    pub(super) fn mark(node: u32) {
        let current = Some(mark_of(node, process::id()));
        // A failure is harmless, except that the daemons of the program will not be found.
        let _unmarked =
            setrlimit(Resource::Locks, Rlimit { current, ..getrlimit(Resource::Locks) });
    }

    /// Returns the mark of a program's processes. Process ids repeat in containers, so the mark
    /// includes the node's process id.
    pub(crate) fn mark_of(node: u32, program: u32) -> u64 {
        (u64::from(node) << 32) | u64::from(program)
    }

    /// Returns the process id of the node in a mark; `None` for an ordinary limit.
    pub(super) fn node_of_mark(mark: u64) -> Option<i32> {
        i32::try_from(mark >> 32).ok().filter(|node| *node > 0)
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn program_stays_the_same_after_an_update() {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("guard");
            let update = folder.path().join("update");
            fs::write(&path, "first").unwrap();
            fs::write(&update, "second").unwrap();

            let guard = guard_from_file(File::open(&path).unwrap());
            fs::rename(update, path).unwrap();

            assert_eq!(fs::read(&guard.path).unwrap(), b"first");
        }
    }
}

#[cfg(target_os = "linux")]
pub(super) use linux::mark_of;

#[cfg(unix)]
mod unix {
    use std::{
        collections::BTreeMap,
        ffi::OsString,
        io::{self, BufRead as _, Write as _},
        os::unix::process::{CommandExt as _, parent_id},
        path::Path,
        process::{Child, Command, ExitCode, Stdio},
        str::FromStr,
        sync::mpsc::{self, RecvTimeoutError},
        thread,
        time::Duration,
    };

    use covey_blobs::FileProxy;
    use rustix::process::{Pid, Signal, kill_process_group};

    use super::{GUARD, GuardProgram, NOT_STARTED, engine, stack_watchdog};
    use crate::{process_setup::ProcessSetup, sandbox::Sandbox};
    use covey_os::{clock, descriptors};

    /// Process groups, each with the end of its lease; `None` if unlimited.
    type Groups = BTreeMap<i32, Option<Duration>>;

    /// Exit code of shells for a program that cannot be executed.
    const CANNOT_RUN: u8 = 126;

    impl GuardProgram {
        /// Creates the command that executes `program` under the guard.
        pub(crate) fn run(&self, program: &Path, setup: ProcessSetup) -> Command {
            let file_limit = descriptors::inherited()
                .map(|file_limit| file_limit.to_string())
                .unwrap_or_default();

            let mut command = Command::new(&self.path);
            command.args([GUARD, "run", &std::process::id().to_string(), &file_limit]);
            command.args(setup.options()).arg(program);
            command
        }

        /// Starts the guard process that watches all programs of the node.
        pub(crate) fn watch(&self) -> io::Result<Child> {
            Command::new(&self.path)
                .args([GUARD, "watch"])
                .env_clear()
                .current_dir("/")
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .process_group(0)
                .spawn()
        }
    }

    /// Runs the mode that the first of `args` names.
    pub(super) fn main(mut args: impl Iterator<Item = OsString>) -> ExitCode {
        let Some(mode) = args.next() else {
            return ExitCode::FAILURE;
        };

        let has_succeeded = match mode.to_str() {
            Some("run") => return run(args),
            Some("watch") => return watch(),
            Some("stacks") => args
                .next()
                .is_some_and(|folder| stack_watchdog::process::run(Path::new(&folder)).is_ok()),
            Some("files") => args
                .next()
                .is_some_and(|root| FileProxy::serve(Path::new(&root)).is_ok()),
            _ => false,
        };

        if has_succeeded {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        }
    }

    /// Takes the next argument; `None` if it is missing or is not a number.
    fn next_number<T: FromStr>(args: &mut impl Iterator<Item = OsString>) -> Option<T> {
        args.next()?.to_str()?.parse().ok()
    }

    /// Executes a program; returns only on failure.
    fn run(args: impl Iterator<Item = OsString>) -> ExitCode {
        let mut args = args.peekable();
        let Some(parent) = next_number::<u32>(&mut args) else {
            return ExitCode::FAILURE;
        };
        // This argument is empty if there is no limit to restore.
        let file_limit = next_number(&mut args);
        let Some(setup) = ProcessSetup::parse(&mut args) else {
            return ExitCode::FAILURE;
        };
        let Some(program) = args.next() else {
            return ExitCode::FAILURE;
        };

        if let Some(file_limit) = file_limit {
            descriptors::lower(file_limit);
        }

        #[cfg(target_os = "linux")]
        if let Err(error) = rustix::process::set_parent_process_death_signal(Some(Signal::KILL)) {
            return report_not_started(&error.into());
        }
        // The node may have died before the signal was requested.
        if parent_id() != parent {
            return ExitCode::from(CANNOT_RUN);
        }

        #[cfg(target_os = "linux")]
        super::linux::mark(parent);
        let mut command = Command::new(program);
        if let Err(error) = setup.apply().and_then(|()| Sandbox::enter_if_passed(&mut command)) {
            return report_not_started(&error);
        }

        let error = exec_program(command.args(args));
        report_not_started(&error)
    }

    /// Executes the program; returns only on failure.
    ///
    /// A file cannot be executed while it is open for writing. If another thread of the node forked
    /// while the program's file was being written, that child keeps the file open until its own
    /// `exec`. This lasts only milliseconds, so the attempt is repeated.
    fn exec_program(command: &mut Command) -> io::Error {
        const MAX_ATTEMPTS: u32 = 100;
        const RETRY_INTERVAL: Duration = Duration::from_millis(10);

        for _ in 1..MAX_ATTEMPTS {
            let error = command.exec();
            if error.kind() != io::ErrorKind::ExecutableFileBusy {
                return error;
            }
            thread::sleep(RETRY_INTERVAL);
        }

        command.exec()
    }

    /// Reports on standard output that the program could not be executed, and returns the exit code
    /// for that.
    fn report_not_started(error: &io::Error) -> ExitCode {
        let params = serde_json::json!({ "error": error.to_string() });
        let message =
            serde_json::json!({ "jsonrpc": "2.0", "method": NOT_STARTED, "params": params });

        let _node_gone = writeln!(io::stdout(), "{message}");
        ExitCode::from(CANNOT_RUN)
    }

    /// Tracks the node's process groups and containers, and kills them when the node dies.
    fn watch() -> ExitCode {
        /// Capacity of the queue of input lines. The node blocks while the queue is full.
        const QUEUE_CAPACITY: usize = 64;

        let node = parent_id();

        // A thread reads the input, so that the loop below can wait with a timeout. The thread is
        // detached, and ends when the input does.
        let (sender, lines) = mpsc::sync_channel(QUEUE_CAPACITY);
        drop(thread::spawn(move || {
            for line in io::stdin().lock().lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        }));

        let mut groups = BTreeMap::new();
        let mut containers = BTreeMap::new();
        loop {
            match next_line(&lines, &groups) {
                Ok(line) if line.starts_with('@') => apply_container_line(&line, &mut containers),
                Ok(line) => apply_group_line(&line, &mut groups),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
            kill_expired(node, &mut groups);
        }

        // The input has ended, which means that the node is gone.
        kill(node, &groups.into_keys().collect::<Vec<_>>());
        for (name, socket) in containers {
            let _ended_already = engine::post(Path::new(&socket), &name, "kill");
        }

        ExitCode::SUCCESS
    }

    /// Kills the groups whose leases have ended, and removes them from `groups`.
    fn kill_expired(node: u32, groups: &mut Groups) {
        let now = clock::uptime();
        let mut expired = Vec::new();
        for (&group, lease_end) in groups.iter() {
            if lease_end.is_some_and(|end| end <= now) {
                expired.push(group);
            }
        }

        kill(node, &expired);
        for group in &expired {
            groups.remove(group);
        }
    }

    /// Receives the next line; times out when a lease may have ended.
    fn next_line(
        lines: &mpsc::Receiver<String>,
        groups: &Groups,
    ) -> Result<String, RecvTimeoutError> {
        // Timers stand still while the machine sleeps, but leases keep running out. Short waits
        // ensure that an expired lease is noticed soon after the machine wakes.
        const MAX_WAIT: Duration = Duration::from_millis(250);

        let Some(earliest_expiry) = groups.values().flatten().min() else {
            return lines.recv().map_err(|_ended| RecvTimeoutError::Disconnected);
        };

        let time_left = earliest_expiry.saturating_sub(clock::uptime());
        lines.recv_timeout(time_left.min(MAX_WAIT))
    }

    /// Applies a line `+ID`, `+ID MILLISECONDS` or `-ID` to `groups`.
    fn apply_group_line(line: &str, groups: &mut Groups) {
        let Some((sign, rest)) = line.split_at_checked(1) else {
            return;
        };
        let (id, until) = match rest.split_once(' ') {
            // A lease with an unreadable end counts as expired.
            Some((id, ms)) => (id, Some(Duration::from_millis(ms.parse().unwrap_or(0)))),
            None => (rest, None),
        };

        match (sign, id.parse::<i32>()) {
            ("+", Ok(group)) => {
                groups.insert(group, until);
            }
            ("-", Ok(group)) => {
                groups.remove(&group);
            }
            _ => {}
        }
    }

    /// Applies a line `@NAME SOCKET` or `@NAME` to `containers`.
    fn apply_container_line(line: &str, containers: &mut BTreeMap<String, String>) {
        let line = line.trim_start_matches('@');
        match line.split_once(' ') {
            Some((name, socket)) => containers.insert(name.to_owned(), socket.to_owned()),
            None => containers.remove(line),
        };
    }

    /// Kills process groups and the daemons that have left them. `node` is the node's process id.
    #[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "only Linux has marks"))]
    fn kill(node: u32, groups: &[i32]) {
        for &group in groups {
            // The ids 0 and 1 would address the guard's own group, or all processes.
            if group > 1
                && let Some(id) = Pid::from_raw(group)
            {
                let _gone_already = kill_process_group(id, Signal::KILL);
            }
        }

        #[cfg(target_os = "linux")]
        super::daemons::kill_daemons(node, groups);
    }
}
