//! Supervision of one program from its start to its end.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs, io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    sync::{Arc, LazyLock},
    time::Duration,
};

use covey_os::task::Task;
use covey_types::agent::{ExitReason, LogStream, Program, Runtime, Stdio as ProgramStdio};
use rustix::process::{Pid, Signal as Kill, getuid, kill_process_group};
use tokio::{
    io::unix::AsyncFd,
    process::{Child, ChildStdin, Command},
    sync::{mpsc, oneshot},
    task, time,
};

use super::{
    files::{self, PreparedProgram, ProgramStartError},
    node_requests::NodeRequests,
    pipes::{self, Signal},
    tree,
};
use crate::{
    config::HostConfig,
    runtime::{
        data::FolderUser,
        instance::{TerminateOrder, ended_by},
        mcp, message, output,
        ports::{self, AssignedPort},
        programs::{ProgramParts, Programs},
        supervisor::{Supervisor, Verdict, classify_early_exit, killed, stop_reason},
    },
};

/// Time between `SIGTERM` and `SIGKILL`.
pub(crate) const TERM_GRACE: Duration = Duration::from_secs(1);
/// Time between closing an MCP server's input and `SIGTERM`. It is short, because many servers
/// ignore the closed input.
const MCP_GRACE: Duration = Duration::from_secs(5);
/// Capacity of the queue of signals: a start, and an end.
const SIGNALS: usize = 2;
/// Time for the remaining output to arrive once every process of the group is dead.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Running program.
struct RunningProgram {
    child: Child,
    group: Pid,
    /// Signals the end of the process without reaping it, so that the id of the group stays
    /// reserved until the group is killed.
    end: Option<AsyncFd<OwnedFd>>,
    supervisor: Supervisor,
    /// Writes to the program, and checks its ports.
    tasks: Vec<Task>,
    readers: [Task; 2],
    /// Input of a program that accepts no messages. Stays open: many end with their input.
    _input: Option<ChildStdin>,
}

/// Runs a program until its end. Returns the exit reason, and whether a message was in progress.
pub(crate) async fn live(
    programs: &Programs,
    part: ProgramParts<'_>,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut started: impl FnMut() + Send,
) -> (ExitReason, bool) {
    let folder = files::folder_of(&programs.work_dir, &part.spec.name, part.instance.epoch);
    let fetched = tokio::select! {
        biased;
        fetched = programs.fetch_files(part.spec, &folder) => fetched.map_err(ExitReason::from),
        order = orders.recv() => Err(ended_by(order)),
    };
    let started_program = match fetched {
        Ok(()) => start(programs, part, &folder).await.map_err(ExitReason::from),
        Err(reason) => Err(reason),
    };
    let reason = match started_program {
        Ok(mut running) => {
            part.log.write(LogStream::Host, format!("started as process {}", running.group));
            let end = ended(&mut running.child, running.end.as_ref());
            let verdict = running.supervisor.follow(part, orders, &mut started, end).await;
            let reported = match verdict {
                Verdict::Ended => None,
                Verdict::Kill(reason) => Some(reason),
                Verdict::Stop(grace, reason) => {
                    let kill = tokio::select! {
                        biased;
                        in_time = running.stop(part, grace) => {
                            (!in_time).then(|| ExitReason::stop_timeout(grace))
                        }
                        kill = killed(orders) => Some(kill),
                    };
                    Some(stop_reason(reason, kill, part.log))
                }
            };
            let has_started = running.supervisor.has_started();
            let reason = running.clean_up(programs, part, reported).await;
            if has_started { reason } else { classify_early_exit(reason, part.log) }
        }
        Err(reason) => reason,
    };
    let handling = part.mailbox.fail_pending_calls();
    let removal = task::spawn_blocking(move || files::remove(&folder)).await;
    if let Ok(Err(error)) = removal {
        tracing::warn!(agent = %part.spec.name, %error, "agent folder stays");
    }
    part.log.write(LogStream::Host, format!("ended: {reason}"));
    (reason, handling)
}

async fn start(
    programs: &Programs,
    part: ProgramParts<'_>,
    folder: &Path,
) -> Result<RunningProgram, ProgramStartError> {
    let missing = |what: &str| io::Error::other(format!("the program has no {what}"));
    let Runtime::Program(wanted) = &part.spec.runtime else {
        return Err(missing("command").into());
    };
    let secrets = programs.secrets(&part.spec.secrets).await?;
    let log = part.log.masking(&secrets);
    let part = ProgramParts { log: &log, secrets: &secrets, ..part };
    let prepared = prepare(wanted, folder).await?;
    let assigned = ports::assign(&part.spec.ports).await?;
    let until = programs.term(part.instance);
    let command = command(programs, part, wanted, &assigned, &prepared);
    let mut child = programs.spawner()?.spawn(command, until).await?;
    let group = group_of(&child)?;
    programs.watch(group.as_raw_pid(), part.instance);
    let number = group.as_raw_pid().unsigned_abs();
    if let Some(until) = programs.runs_in(part.instance, Some(number)) {
        programs.spawner()?.extend_lease(number, until).await;
    }
    let stdout = child.stdout.take().ok_or_else(|| missing("output"))?;
    let stderr = child.stderr.take().ok_or_else(|| missing("error output"))?;
    let (signal, signals) = mpsc::channel(SIGNALS);
    let (ready, is_ready) = oneshot::channel();
    let errors = output::log(stderr, LogStream::Stderr, part.log.clone());
    let mut tasks = Vec::new();
    let mut input = child.stdin.take();
    let reader = match input.take_if(|_| part.spec.reads_input()) {
        Some(stdin) => {
            let lines = part.mailbox.take_lines().ok_or_else(|| missing("mailbox"))?;
            tasks.push(Task::spawn(ports::watch(assigned.clone(), signal.clone())));
            if wanted.stdio == ProgramStdio::Mcp {
                tasks.push(Task::spawn(async move {
                    let _program_gone = mcp::write(stdin, lines).await;
                }));
                let instance = Arc::clone(part.instance);
                let log = part.log.clone();
                Task::spawn(mcp::read(stdout, instance, log, signal))
            } else {
                let first = initialize(programs, part);
                tasks.push(Task::spawn(async move {
                    let _program_gone = pipes::write(stdin, first, is_ready, lines).await;
                }));
                let counter = NodeRequests::new(&programs.agent_api, part.instance);
                Task::spawn(pipes::read(stdout, counter, part.log.clone(), signal))
            }
        }
        None => {
            tasks.push(Task::spawn(ports::watch_start(assigned.clone(), signal)));
            Task::spawn(output::log(stdout, LogStream::Stdout, part.log.clone()))
        }
    };
    part.instance.set_ports(assigned);
    part.instance.set_folder_user(Some(FolderUser::Program(group)));
    Ok(RunningProgram {
        end: watch_end(group),
        child,
        group,
        supervisor: Supervisor::new(signals, ready, programs.starts(part.instance.limits.start_ms)),
        tasks,
        readers: [reader, Task::spawn(errors)],
        _input: input,
    })
}

fn initialize(programs: &Programs, part: ProgramParts<'_>) -> Vec<u8> {
    let ProgramParts { spec, instance, .. } = part;
    message::initialize(
        spec.name.as_str(),
        instance.epoch,
        instance.token,
        &programs.node.to_string(),
    )
}

/// Returns the process group that a program leads.
pub(crate) fn group_of(program: &Child) -> io::Result<Pid> {
    let group = program.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
    group.ok_or_else(|| io::Error::other("the program has no process"))
}

/// Prepares the folder on a blocking thread: up to 1 MiB of files is written.
pub(crate) async fn prepare(
    wanted: &Program,
    folder: &Path,
) -> Result<PreparedProgram, ProgramStartError> {
    let Program { command, env, files, folder: existing, tree, .. } = wanted.clone();
    let first = command.first().cloned().unwrap_or_default();
    let search_path = env.get("PATH").map(Into::into).or_else(search_path);
    let folder = folder.to_owned();
    let work = move || {
        let search_path = search_path.as_deref().map(OsStr::new);
        match existing {
            Some(existing) => files::prepare_existing(existing.as_ref(), &first, search_path),
            None => files::prepare(&folder, &first, &files, tree.is_some(), search_path),
        }
    };
    task::spawn_blocking(work).await.map_err(io::Error::other)?
}

fn command(
    programs: &Programs,
    part: ProgramParts<'_>,
    wanted: &Program,
    ports: &[AssignedPort],
    prepared: &PreparedProgram,
) -> Command {
    let mut command = isolated(programs, prepared);
    let mut ports = ports::variables(ports);
    ports.extend(programs.folder_variable(part.spec));
    if wanted.stdio == ProgramStdio::Log {
        command.envs(UNBUFFERED);
    }
    command
        .args(wanted.command.iter().skip(1).map(|word| ports::expand(word, &ports)))
        .envs(part.variables(programs.node, &wanted.env, &ports))
        .stdin(Stdio::piped());
    command
}

/// Creates the command that runs a program in its folder and in a separate process group. Its
/// environment has only the inherited variables and the folder of the node.
pub(crate) fn isolated(programs: &Programs, prepared: &PreparedProgram) -> Command {
    let mut command: Command = programs.guard.run(&prepared.program).into();
    command
        .env_clear()
        .envs(ACCOUNT.iter().cloned())
        .envs(env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_inherited)))
        .envs(search_path().map(|folders| ("PATH", folders)))
        .env(HostConfig::HOME_VARIABLE, &programs.home)
        .current_dir(&prepared.folder)
        .process_group(0)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

/// Returns the search path of programs: the node's own path, followed by the folder of the node's
/// executable. Programs thus find the command line `covey`.
fn search_path() -> Option<OsString> {
    let inherited = env::var_os("PATH")?;
    let mut folders: Vec<PathBuf> = env::split_paths(&inherited).collect();
    let own = env::current_exe().ok().and_then(|program| program.parent().map(Path::to_owned));
    folders.extend(own.filter(|own| !folders.contains(own)));
    Some(env::join_paths(folders).unwrap_or(inherited))
}

/// Environment variables that programs inherit: search path and folders, account, time zone, and
/// language.
const INHERITED: [&str; 9] =
    ["PATH", "HOME", "TMPDIR", "USER", "LOGNAME", "SHELL", "TZ", "LANG", "LANGUAGE"];
/// Variables of the node's account, for a node that was started without them.
static ACCOUNT: LazyLock<Vec<(&str, String)>> = LazyLock::new(|| {
    account(&fs::read_to_string("/etc/passwd").unwrap_or_default(), getuid().as_raw())
});
/// Variable that makes Python write its output at once, as on a terminal.
pub(crate) const UNBUFFERED: [(&str, &str); 1] = [("PYTHONUNBUFFERED", "1")];
/// Prefix of inherited variables with conventions of the language.
const LOCALE_PREFIX: &str = "LC_";
/// Suffix of inherited variables with proxies, in either case.
const PROXY_SUFFIX: &str = "_proxy";

/// Returns the variables of the account `user` in a table of the form `passwd(5)`.
fn account(table: &str, user: u32) -> Vec<(&'static str, String)> {
    let variables = |line: &str| {
        let [name, _, id, _, _, _, shell] = *line.split(':').collect::<Vec<_>>() else {
            return None;
        };
        let values = [("USER", name), ("LOGNAME", name), ("SHELL", shell)];
        (id.parse() == Ok(user))
            .then(|| values.map(|(name, value)| (name, value.to_owned())).into())
    };
    table.lines().find_map(variables).unwrap_or_default()
}

/// Selects the environment variables that programs inherit; `docs/agents.md` lists them.
fn is_inherited(name: &str) -> bool {
    INHERITED.contains(&name)
        || name.starts_with(LOCALE_PREFIX)
        || name.to_ascii_lowercase().ends_with(PROXY_SUFFIX)
}

#[cfg_attr(
    target_os = "linux",
    expect(
        deprecated,
        reason = "its successor wants a promise in unsafe code that the descriptor stays open, which \
                  an `OwnedFd` keeps anyway"
    )
)]
pub(crate) fn watch_end(process: Pid) -> Option<AsyncFd<OwnedFd>> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{PidfdFlags, pidfd_open};

        let end = pidfd_open(process, PidfdFlags::NONBLOCK).ok()?;
        AsyncFd::with_interest(end, tokio::io::Interest::READABLE).ok()
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _process = process;
        None
    }
}

impl RunningProgram {
    /// Requests a graceful stop, by a `shutdown` message and the end of input if the program reads
    /// messages, and then by `SIGTERM`. Returns `true` if the program has ended within `grace`.
    async fn stop(&mut self, part: ProgramParts<'_>, grace: Duration) -> bool {
        part.mailbox.close();
        let before_signal = match part.spec.runtime.stdio() {
            ProgramStdio::Log => Duration::ZERO,
            ProgramStdio::Mcp => grace.min(MCP_GRACE),
            ProgramStdio::JsonRpc => grace,
        };
        if time::timeout(before_signal, ended(&mut self.child, self.end.as_ref())).await.is_ok() {
            return true;
        }
        let _gone_already = kill_process_group(self.group, Kill::TERM);
        let left = grace.saturating_sub(before_signal);
        let all_ended = async {
            ended(&mut self.child, self.end.as_ref()).await;
            // A shell ends at once, while the server that it started still saves.
            tree::group_ended(self.group).await;
        };
        if left.is_zero() && part.spec.reads_input() {
            let _late_anyway = time::timeout(TERM_GRACE, all_ended).await;
            return false;
        }
        time::timeout(left, all_ended).await.is_ok()
    }

    /// Kills the remaining processes of the program, collects the last output, and returns the exit
    /// reason.
    async fn clean_up(
        mut self,
        programs: &Programs,
        part: ProgramParts<'_>,
        reported: Option<ExitReason>,
    ) -> ExitReason {
        tree::kill(self.group).await;
        programs.unwatch(self.group.as_raw_pid());
        programs.runs_in(part.instance, None);
        if let Ok(spawner) = programs.spawner() {
            spawner.report_end(self.group.as_raw_pid().unsigned_abs()).await;
        }
        part.mailbox.close();
        part.instance.set_folder_user(None);
        let status = self.child.wait().await;
        self.tasks.iter().for_each(Task::abort);
        for reader in &mut self.readers {
            // A process that left its group may hold the pipe open forever.
            if time::timeout(DRAIN_TIMEOUT, &mut *reader).await.is_err() {
                reader.abort();
            }
        }
        // The last output may be more specific than the exit code.
        while reported.is_none()
            && let Ok(signal) = self.supervisor.signals.try_recv()
        {
            if let Signal::Over(reason) = signal {
                return reason;
            }
        }
        reported.unwrap_or_else(|| match status {
            Ok(status) => reason_of(status),
            Err(error) => {
                tracing::warn!(agent = %part.spec.name, %error, "exit code is lost");
                ExitReason::Exited { code: -1 }
            }
        })
    }
}

/// Waits until a program has ended.
pub(crate) async fn ended(child: &mut Child, end: Option<&AsyncFd<OwnedFd>>) {
    match end {
        Some(end) if end.readable().await.is_ok() => {}
        Some(_) | None => {
            let _status = child.wait().await;
        }
    }
}

fn reason_of(status: ExitStatus) -> ExitReason {
    use std::os::unix::process::ExitStatusExt as _;

    match (status.code(), status.signal()) {
        (Some(code), _) => ExitReason::Exited { code },
        (None, signal) => ExitReason::Killed { signal: signal.unwrap_or(0) },
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, env};

    use super::{INHERITED, LOCALE_PREFIX, PROXY_SUFFIX, account, is_inherited, search_path};

    #[test]
    fn programs_find_the_command_line_beside_the_node() {
        let folders = search_path().unwrap();
        let program = env::current_exe().unwrap();

        assert!(env::split_paths(&folders).any(|folder| Some(&*folder) == program.parent()));
    }

    #[test]
    fn programs_get_time_zone_language_and_proxies_of_the_node() {
        for name in ["PATH", "TZ", "LANG", "LC_ALL", "LC_TIME", "https_proxy", "NO_PROXY"] {
            assert!(is_inherited(name), "{name}");
        }
        for name in ["COVEY_JOIN_KEY", "AWS_SECRET_ACCESS_KEY", "LD_PRELOAD", "TZDIR"] {
            assert!(!is_inherited(name), "{name}");
        }
    }

    #[test]
    fn programs_know_the_account_of_the_node() {
        let table = "root:x:0:0::/root:/bin/sh\nada:x:1000:1000:Ada:/home/ada:/bin/zsh\n";

        let variables = account(table, 1_000);

        let expected = [("USER", "ada"), ("LOGNAME", "ada"), ("SHELL", "/bin/zsh")];
        assert_eq!(variables, expected.map(|(name, value)| (name, value.to_owned())));
        assert!(expected.iter().all(|(name, _)| is_inherited(name)));
    }

    #[test]
    fn documentation_lists_the_inherited_variables() {
        let page = include_str!("../../../../../docs/agents.md");
        let (_, table) = page.split_once("| variables of the node |").unwrap();
        let rows = table.lines().skip(2).take_while(|row| row.starts_with('|'));
        let names =
            rows.flat_map(|row| row.split('|').nth(1).unwrap().split('`').skip(1).step_by(2));
        // Complete names of proxies are examples.
        let listed = names.filter(|name| *name == PROXY_SUFFIX || !name.ends_with(PROXY_SUFFIX));

        let locale = format!("{LOCALE_PREFIX}*");
        let inherited = INHERITED.into_iter().chain([&*locale, PROXY_SUFFIX]);
        assert_eq!(listed.collect::<BTreeSet<_>>(), inherited.collect());
    }
}
