//! Supervision of one program from its start to its end.
//!
//! `run_to_end` fetches the agent's files, starts the process, and connects its pipes and ports to
//! tasks. It then waits until the program exits, fails or is ordered to stop, and finally removes
//! its remaining processes and temporary files (invariant H1 in the crate's documentation). Jobs
//! and `covey exec` reuse the functions that build the command.

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    sync::Arc,
    time::Duration,
};

use covey_os::{
    profile,
    task::{Task, spawn_blocking},
};
use covey_types::agent::{
    AgentSpec, ExitReason, LogStream, Program, Runtime, Stdio as ProgramStdio,
};
use tokio::{
    process::{Child, ChildStdin, Command},
    sync::{mpsc, oneshot},
    time,
};

use super::{
    confinement::confine,
    environment::{default_variables, is_inherited},
    files::{self, PreparedProgram, RunPaths},
    node_requests::NodeRequests,
    pipes, python_library,
    working_folder::WorkingFolder,
};
use crate::{
    config::HostConfig,
    cpu_limit,
    identity::{ProgramIdentity, ProgramToken},
    process_setup::ProcessSetup,
    runtime::{
        json_rpc,
        lifecycle::{ProgramStartError, Signal, TerminateOrder, ended_by},
        mailbox::Ending,
        mcp::{self, McpServer},
        output,
        ports::{self, AssignedPort, watch_if_own},
        process::tree::{self, EndWatch, GroupSignal, Pid, ended, group_of, watch_end},
        resources::{RunContext, RuntimeResources},
        supervisor::{Supervisor, Verdict, classify_early_exit, stop_reason, wait_for_kill_order},
        workload::Workload,
    },
};

/// Time between `SIGTERM` and `SIGKILL`.
pub(crate) const TERM_GRACE: Duration = Duration::from_secs(1);
/// Time between closing an MCP server's input and `SIGTERM`. It is short, because many servers
/// ignore the closed input.
const MCP_GRACE: Duration = Duration::from_secs(5);
/// Capacity of the channel to the supervisor, which needs to hold one `Ready` and one `Failed`.
const SIGNAL_CAPACITY: usize = 2;
/// Time for the remaining output to arrive once every process of the group is dead.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Running program.
struct RunningProgram {
    child: Child,
    group: Pid,
    /// Signals the end of the process without reaping it, so that the id of the group stays
    /// reserved until the group is killed.
    end: Option<EndWatch>,
    supervisor: Supervisor,
    /// Tasks that write to the program and check its ports.
    tasks: Vec<Task>,
    /// Tasks that read the standard output and the standard error.
    readers: [Task; 2],
    /// Standard input of a program that accepts no messages. It is kept open, because many programs
    /// exit when their input ends.
    _input: Option<ChildStdin>,
    /// Access token of the program, which is revoked on drop.
    _token: ProgramToken,
}

/// Runs a program until its end. Returns the exit reason, and whether a message was in progress.
pub(crate) async fn run_to_end(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    mcp_server: Option<&Arc<McpServer>>,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut on_started: impl FnMut() + Send,
) -> (ExitReason, bool) {
    let folder = WorkingFolder::of(programs, context);
    if let Err(error) = folder.clear(programs, context).await {
        return (ProgramStartError::Io(error).into(), context.mailbox.fail_pending_calls());
    }

    // Fetching can take long, so an order to terminate interrupts it.
    let fetch_result = tokio::select! {
        biased;
        result = fetch_files(programs, context, &folder) => result.map_err(ExitReason::from),
        order = orders.recv() => Err(ended_by(order)),
    };
    let started_program = match fetch_result {
        Ok(()) => start(programs, context, mcp_server, &folder)
            .await
            .map_err(ExitReason::from),
        Err(reason) => Err(reason),
    };

    let reason = match started_program {
        Ok(mut running) => {
            context
                .log
                .write(LogStream::Host, format!("started as process {}", running.group));
            let end = ended(&mut running.child, running.end.as_ref());
            let verdict = running.supervisor.follow(context, orders, &mut on_started, end).await;
            let known_reason = running.carry_out(verdict, context, orders).await;

            let has_started = running.supervisor.has_started();
            let reason = running.clean_up(programs, context, known_reason).await;
            if has_started {
                reason
            } else {
                classify_early_exit(reason, context.log)
            }
        }
        Err(reason) => reason,
    };

    let was_handling = context.mailbox.fail_pending_calls();
    pass_on_notices(context, &reason);
    if let Err(error) = folder.clear(programs, context).await {
        tracing::warn!(agent = %context.spec.name, %error, "cannot remove the agent folder");
    }

    context.log.write(LogStream::Host, format!("ended: {reason}"));
    (reason, was_handling)
}

/// Saves the notices that an ended program has not handled, and logs those that are lost.
fn pass_on_notices(context: RunContext<'_>, reason: &ExitReason) {
    let ending = match reason {
        ExitReason::Stopped | ExitReason::StopTimeout { .. } => Ending::Planned,
        _ => Ending::Crash,
    };

    let lost = context.mailbox.pass_on_notices(ending);
    if lost > 0 {
        let text = format!("has ended before it handled {lost} of its notices, which are lost");
        context.log.write(LogStream::Host, text);
    }
}

/// Fetches the agent's files from the content store into `folder.sent`, if it has any there.
async fn fetch_files(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    folder: &WorkingFolder,
) -> Result<(), ProgramStartError> {
    let Runtime::Program(Program { tree: Some(tree), .. }) = &context.spec.runtime else {
        return Ok(());
    };

    programs
        .agent_api
        .files(*tree, folder.sent.clone())
        .await
        .map_err(ProgramStartError::CannotRun)
}

/// Gathers the program's secrets, folder and ports, and starts its process.
async fn start(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    mcp_server: Option<&Arc<McpServer>>,
    folder: &WorkingFolder,
) -> Result<RunningProgram, ProgramStartError> {
    let Runtime::Program(program) = &context.spec.runtime else {
        return Err(missing_part_error("command").into());
    };

    // From here on, the log masks the values of the secrets.
    let secrets = programs.secrets(&context.spec.secrets).await?;
    let log = context.log.masking(&secrets);
    let context = RunContext { log: &log, secrets: &secrets, ..context };

    check_cpu_limit(context.spec.limits.cpu_percent)?;
    let unpacked_program = prepare(program, &folder.sent).await?;
    let prepared_program = folder.enter(unpacked_program, &log).await?;
    let assigned_ports = ports::assign(&context.spec.ports).await?;

    let lease_end = programs.lease_end(context.instance);
    let mut command = command(programs, context, program, &assigned_ports, &prepared_program);
    let token = grant_rights(programs, context, program, &prepared_program, &mut command).await?;
    let child = programs.spawner()?.spawn(command, lease_end).await?;
    let group = group_of(&child)?;
    register_group(programs, context, group).await?;

    // An MCP server may also be reached over HTTP, and then does not use the pipes.
    let stdio_server = if program.stdio == ProgramStdio::Mcp {
        mcp_server
    } else {
        None
    };
    connect(programs, context, stdio_server, assigned_ports, token, child, group)
}

/// Spawns the tasks that serve the pipes of a started program and watch its ports.
fn connect(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    stdio_server: Option<&Arc<McpServer>>,
    assigned_ports: Vec<AssignedPort>,
    token: ProgramToken,
    mut child: Child,
    group: Pid,
) -> Result<RunningProgram, ProgramStartError> {
    let stdout = child.stdout.take().ok_or_else(|| missing_part_error("output"))?;
    let stderr = child
        .stderr
        .take()
        .ok_or_else(|| missing_part_error("error output"))?;
    let mut input = child.stdin.take();

    let (signal_sender, signals) = mpsc::channel(SIGNAL_CAPACITY);
    let (ready, ready_receiver) = oneshot::channel();
    let ports = assigned_ports.clone();
    let log = context.log.clone();

    let mut tasks = Vec::new();
    let reader = if context.spec.reads_input()
        && let Some(stdin) = input.take()
    {
        // This program has started once it answers `initialize`, which its reader signals.
        let lines = context
            .mailbox
            .take_lines()
            .ok_or_else(|| missing_part_error("mailbox"))?;
        tasks.push(Task::spawn(watch_if_own(ports, group, signal_sender.clone(), ports::watch)));

        // A write fails when the program has ended, which the supervisor notices by itself.
        if let Some(server) = stdio_server {
            tasks.push(Task::spawn(async move {
                let _ = mcp::write(stdin, lines).await;
            }));
            Task::spawn(mcp::read(stdout, Arc::clone(server), log, signal_sender))
        } else {
            let initialize_line = initialize(programs, context);
            let (node_requests, responses) = NodeRequests::new(&programs.agent_api, context);
            let input = pipes::ProgramInput { stdin, responses };
            let mailbox = context.mailbox.clone();

            tasks.push(Task::spawn(async move {
                let _ = pipes::write(input, initialize_line, ready_receiver, lines, mailbox).await;
            }));
            Task::spawn(pipes::read(stdout, node_requests, log, signal_sender))
        }
    } else {
        // Any other program has started once its ports are healthy, and its output is only a log.
        tasks.push(Task::spawn(watch_if_own(ports, group, signal_sender, ports::watch_start)));
        Task::spawn(output::log(stdout, LogStream::Stdout, log))
    };
    let log_stderr = output::log(stderr, LogStream::Stderr, context.log.clone());

    context.instance.set_ports(assigned_ports);
    context.attach(Workload::Program(group));

    Ok(RunningProgram {
        end: watch_end(group),
        child,
        group,
        supervisor: Supervisor::new(
            signals,
            ready,
            programs.begin_start_timeout(context.instance.limits.start_ms),
        ),
        tasks,
        readers: [reader, Task::spawn(log_stderr)],
        _input: input,
        _token: token,
    })
}

/// Creates the error for a program that lacks the given `part`.
fn missing_part_error(part: &str) -> io::Error {
    io::Error::other(format!("the program has no {part}"))
}

/// Starts enforcing the memory limit on a new process group.
///
/// An agent that must never run twice also has a *lease*, at whose end the guard process kills it.
/// The guard is told the current end of that lease.
async fn register_group(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    group: Pid,
) -> Result<(), ProgramStartError> {
    programs.watch(group.as_raw_pid(), context.instance);

    // The lease may have been extended while the program was starting.
    let group_id = group.as_raw_pid().unsigned_abs();
    if let Some(lease_end) = programs.set_process_group(context.instance, Some(group_id)) {
        programs.spawner()?.extend_lease(group_id, lease_end).await;
    }
    Ok(())
}

/// Adds the agent's access token and the Python library to `command`, and sets up its sandbox if
/// the specification asks for one. All other environment variables must be set before this call.
pub(super) async fn grant_rights(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    program: &Program,
    prepared: &PreparedProgram,
    command: &mut Command,
) -> Result<ProgramToken, ProgramStartError> {
    let RunContext { spec, instance, .. } = context;
    let token = programs.tokens.issue(ProgramIdentity::Agent(instance.identity()))?;
    command.env(HostConfig::TOKEN_VARIABLE, token.reveal());
    python_library::provide(command, &programs.home).await?;

    let folder = files::folder_of(&programs.work_dir, &spec.name, instance.epoch);
    let scratch = files::scratch_of(&folder);
    // The folder that the node provides for the program: its data folder or a temporary one.
    let own_folder = if spec.data.is_some() {
        Some(programs.folders.path(&spec.name))
    } else if program.folder.is_none() {
        Some(folder)
    } else {
        None
    };

    let paths = RunPaths {
        home: programs.home.clone(),
        disks: programs.folders.disks.folders(),
        scratch,
        own: own_folder.iter().cloned().collect(),
        stated_folder: program.folder.clone(),
    };
    confine(command, program, prepared, paths).await?;

    // `confine` has set `HOME` to the scratch folder, which is deleted after the run. Programs keep
    // their state below `HOME`, so their own folder is used instead where they have one.
    if let Some(home) = own_folder
        && program.confinement.is_some()
        && !program.env.contains_key("HOME")
    {
        command.env("HOME", std::path::absolute(home)?);
    }

    Ok(token)
}

/// Encodes the `initialize` request for this instance.
fn initialize(programs: &RuntimeResources, context: RunContext<'_>) -> Vec<u8> {
    let RunContext { spec, instance, .. } = context;
    json_rpc::initialize(
        spec.name.as_str(),
        instance.epoch,
        instance.token,
        &programs.node.to_string(),
        spec.handoff.state,
    )
}

/// Refuses a CPU limit that this computer cannot enforce, so that the next computer is tried.
pub(crate) fn check_cpu_limit(percent: Option<u32>) -> Result<(), ProgramStartError> {
    if percent.is_none() {
        return Ok(());
    }
    cpu_limit::check_support().map_err(ProgramStartError::CannotRun)
}

/// Writes the program's files to `folder`, and locates its executable. If the program names an
/// existing working folder, nothing is written, and `folder` is ignored.
///
/// This uses a blocking thread, because up to 1 MiB of files may be written.
pub(crate) async fn prepare(
    program: &Program,
    folder: &Path,
) -> Result<PreparedProgram, ProgramStartError> {
    let Program { command, env, files, folder: existing_folder, tree, .. } = program.clone();
    let executable = command.first().cloned().unwrap_or_default();
    let search_path = env.get("PATH").map(Into::into).or_else(search_path);
    let folder = folder.to_owned();

    let work = spawn_blocking(move || {
        let search_path = search_path.as_deref().map(OsStr::new);
        match existing_folder {
            Some(existing_folder) => {
                files::prepare_existing(existing_folder.as_ref(), &executable, search_path)
            }
            None => files::prepare(&folder, &executable, &files, tree.is_some(), search_path),
        }
    });
    work.await.map_err(io::Error::other)?
}

/// Creates the command of an agent's program, with its arguments and environment variables.
fn command(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    program: &Program,
    ports: &[AssignedPort],
    prepared: &PreparedProgram,
) -> Command {
    let cpu_percent = context.spec.limits.cpu_percent;
    let setup = ProcessSetup { cpu_percent, ..ProcessSetup::default() };
    let mut command = isolated(programs, prepared, setup);

    let mut variables = ports::variables(ports);
    variables.extend(programs.folder_variable(context.spec));
    if program.stdio == ProgramStdio::Log {
        command.envs(UNBUFFERED);
    } else if program.stdio == ProgramStdio::JsonRpc {
        command.env("COVEY_MESSAGES", "1");
    }

    command
        .args(
            program
                .command
                .iter()
                .skip(1)
                .map(|word| ports::expand(word, &variables)),
        )
        .envs(context.variables(programs.node, &program.env, &variables))
        .stdin(Stdio::piped());
    command
}

/// Creates the command that runs a program in its folder and in a separate process group. Its
/// environment has only the inherited variables, and one that leads to the node's address.
pub(crate) fn isolated(
    programs: &RuntimeResources,
    prepared: &PreparedProgram,
    setup: ProcessSetup,
) -> Command {
    let mut command = tree::command(&programs.guard, &prepared.program, setup);
    command
        .env_clear()
        .envs(default_variables())
        .envs(env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_inherited)))
        .envs(search_path().map(|folders| ("PATH", folders)))
        .env(HostConfig::ADDRESS_VARIABLE, profile::address_file(&programs.home))
        .current_dir(&prepared.folder)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

/// Returns the `PATH` for programs: the `PATH` of the node, followed by the folder of the node's
/// executable, so that programs find the `covey` command.
pub(crate) fn search_path() -> Option<OsString> {
    let inherited = env::var_os("PATH")?;
    #[cfg(target_os = "macos")]
    let inherited = crate::login_shell::search_path().unwrap_or(inherited);

    let mut folders: Vec<PathBuf> = env::split_paths(&inherited).collect();
    if let Ok(node) = env::current_exe()
        && let Some(node_folder) = node.parent().map(Path::to_owned)
        && !folders.contains(&node_folder)
    {
        folders.push(node_folder);
    }

    Some(env::join_paths(folders).unwrap_or(inherited))
}

/// Variable that turns off Python's output buffering, so that lines reach the log at once.
pub(crate) const UNBUFFERED: [(&str, &str); 1] = [("PYTHONUNBUFFERED", "1")];

impl RunningProgram {
    /// Acts on the supervisor's `verdict`, and lets the program stop gracefully where that applies.
    /// Returns the exit reason, or `None` if the program ended by itself, so its status decides.
    async fn carry_out(
        &mut self,
        verdict: Verdict,
        context: RunContext<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
    ) -> Option<ExitReason> {
        match verdict {
            // Only the first process has ended, and the others may still be saving files.
            Verdict::Ended if keeps_files(context.spec) => {
                tokio::select! {
                    _ = time::timeout(context.spec.stop_grace(), self.terminate()) => {}
                    _ = wait_for_kill_order(orders) => {}
                }
                None
            }
            Verdict::Ended => None,
            Verdict::Kill(reason) => Some(reason),

            Verdict::Stop(grace, reason) => {
                let kill_reason = tokio::select! {
                    biased;
                    in_time = self.stop(context, grace) => {
                        if in_time { None } else { Some(ExitReason::stop_timeout(grace)) }
                    }
                    kill_reason = wait_for_kill_order(orders) => Some(kill_reason),
                };

                Some(stop_reason(reason, kill_reason, context.log))
            }
        }
    }

    /// Requests a graceful stop, by a `shutdown` message or the end of input if the program reads
    /// messages, and then by `SIGTERM`. Returns `true` if the program has ended within `grace`.
    async fn stop(&mut self, context: RunContext<'_>, grace: Duration) -> bool {
        context.mailbox.close();
        // How long the program gets to react to the closed input, before we send `SIGTERM`.
        let signal_delay = match context.spec.runtime.stdio() {
            ProgramStdio::Log => Duration::ZERO,
            ProgramStdio::Mcp => grace.min(MCP_GRACE),
            ProgramStdio::JsonRpc => grace,
        };

        let deadline = time::Instant::now() + grace;
        let first_ended = ended(&mut self.child, self.end.as_ref());
        if time::timeout(signal_delay, first_ended).await.is_ok() {
            // The remaining processes get time only if they may have files to save.
            if !keeps_files(context.spec) {
                return true;
            }
            return time::timeout_at(deadline, self.terminate()).await.is_ok();
        }

        let remaining_grace = grace.saturating_sub(signal_delay);
        let all_ended = self.terminate();
        // The program has used up its grace period before `SIGTERM`. It gets `TERM_GRACE` to react
        // to the signal, but counts as late in any case.
        if remaining_grace.is_zero() && context.spec.reads_input() {
            let _ = time::timeout(TERM_GRACE, all_ended).await;
            return false;
        }

        time::timeout(remaining_grace, all_ended).await.is_ok()
    }

    /// Sends `SIGTERM`, and waits for all processes: a wrapper shell exits at once, while the
    /// server that it started may still be saving its data.
    async fn terminate(&mut self) {
        tree::signal_group(self.group, GroupSignal::Terminate);
        ended(&mut self.child, self.end.as_ref()).await;
        tree::end_others(self.group).await;
    }

    /// Kills the remaining processes of the program, collects the last output, and returns the exit
    /// reason.
    async fn clean_up(
        mut self,
        programs: &RuntimeResources,
        context: RunContext<'_>,
        known_reason: Option<ExitReason>,
    ) -> ExitReason {
        tree::kill(self.group).await;
        context.instance.execs.close().await;

        // The id of the group is forgotten everywhere before the process is reaped, because the id
        // may be reused afterwards.
        programs.unwatch(self.group.as_raw_pid());
        programs.set_process_group(context.instance, None);
        if let Ok(spawner) = programs.spawner() {
            spawner.report_end(self.group.as_raw_pid().unsigned_abs()).await;
        }

        context.mailbox.close();
        context.instance.set_workload(None);
        let status = self.child.wait().await;

        self.tasks.iter().for_each(Task::abort);
        for reader in &mut self.readers {
            // A process that left its group may hold the pipe open forever.
            if time::timeout(DRAIN_TIMEOUT, &mut *reader).await.is_err() {
                reader.abort();
            }
        }

        if let Some(reason) = known_reason {
            return reason;
        }

        // The readers may just have reported a failure that says more than the exit code.
        while let Ok(signal) = self.supervisor.signals.try_recv() {
            if let Signal::Failed(reason) = signal {
                return reason;
            }
        }

        match status {
            Ok(status) => exit_reason(status),
            Err(error) => {
                tracing::warn!(agent = %context.spec.name, %error, "cannot read the exit code");
                ExitReason::Exited { code: -1 }
            }
        }
    }
}

/// Returns `true` if the agent's files outlast the instance, so that its processes need time to
/// save them.
fn keeps_files(spec: &AgentSpec) -> bool {
    spec.data.is_some() || !spec.host_locations().is_empty()
}

fn exit_reason(status: ExitStatus) -> ExitReason {
    match status.code() {
        Some(code) => ExitReason::Exited { code },
        None => ExitReason::Killed { signal: tree::signal_of(status).unwrap_or(0) },
    }
}

#[cfg(test)]
mod tests {
    use std::env;

    use super::search_path;

    #[test]
    fn search_path_contains_the_folder_of_the_node_executable() {
        let folders = search_path().unwrap();
        let program = env::current_exe().unwrap();

        assert!(env::split_paths(&folders).any(|folder| Some(&*folder) == program.parent()));
    }
}
