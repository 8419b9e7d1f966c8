//! Commands that a person runs beside the program of an agent, with `covey exec`.
//!
//! A command gets the same folder, variables and confinement as the program, but a process group of
//! its own. Its input and output pass through a pseudoterminal if the person asks for a terminal,
//! and through pipes otherwise.

use std::{io, path::Path, process::Stdio, sync::Arc};

use covey_os::task::Task;
use covey_types::{
    agent::{Program, Runtime},
    exec::{ExecCommand, ExecInput, ExecOutput},
};
use parking_lot::Mutex;
use tokio::{
    process::{Child, Command},
    sync::mpsc,
    time,
};

use super::{
    job::exit_of,
    run::{TERM_GRACE, grant_rights, isolated, prepare},
    terminal::PseudoTerminal,
    working_folder::WorkingFolder,
};
use crate::{
    identity::ProgramToken,
    job::JobStream,
    process_setup::ProcessSetup,
    runtime::{
        exec::{copy_input, copy_output},
        lifecycle::ProgramStartError,
        ports,
        process::tree::{self, EndWatch, GroupSignal, Pid, ended, group_of, watch_end},
        resources::{RunContext, RuntimeResources},
    },
};

/// Task that passes on one stream of output.
type OutputReader = Task<io::Result<()>>;

/// Running command.
pub(crate) struct ExecProcess {
    child: Child,
    group: Pid,
    /// See [`watch_end`].
    end: Option<EndWatch>,
    /// Process groups of all commands in this instance. Snapshots pause the groups in this list.
    groups: Arc<Mutex<Vec<Pid>>>,
    readers: Vec<OutputReader>,
    /// Task that passes on the input; it ends when this value is dropped.
    _writer: Task,
    /// Access token of the command; `None` once the command was killed.
    token: Option<ProgramToken>,
}

impl ExecProcess {
    /// Starts the command, and connects it to `input` and `output`.
    pub(crate) async fn start(
        programs: &RuntimeResources,
        context: RunContext<'_>,
        request: &ExecCommand,
        input: mpsc::Receiver<ExecInput>,
        output: &mpsc::Sender<ExecOutput>,
    ) -> Result<Self, ProgramStartError> {
        let terminal = request.terminal.map(PseudoTerminal::open).transpose()?;
        let (command, token) = command(programs, context, request, terminal.as_ref()).await?;
        let no_lease = None;
        let mut child = programs.spawner()?.spawn(command, no_lease).await?;
        let group = group_of(&child)?;

        let (writer, readers) = match terminal {
            Some(terminal) => {
                let (writer, reader) = terminal.connect(input, output.clone());
                (writer, vec![reader])
            }
            None => connect_pipes(&mut child, input, output)?,
        };

        let groups = Arc::clone(&context.instance.execs.groups);
        groups.lock().push(group);

        let end = watch_end(group);
        Ok(Self { child, group, end, groups, readers, _writer: writer, token: Some(token) })
    }

    /// Waits until the first process has ended. Cancel safe.
    pub(crate) async fn ended(&mut self) {
        ended(&mut self.child, self.end.as_ref()).await;
    }

    /// Ends all processes of the command: by `SIGHUP`, on which a shell saves its history, and
    /// after a second by `SIGKILL`. Returns the exit status.
    pub(crate) async fn kill(&mut self, programs: &RuntimeResources) -> Option<u8> {
        tree::signal_group(self.group, GroupSignal::HangUp);
        // Whether or not the command ends in time, all its processes are killed next.
        let _ = time::timeout(TERM_GRACE, self.ended()).await;

        // Also kill the first process directly. With a terminal, it creates its process group only
        // shortly after its start, so a signal to the group could miss it. It may be gone already.
        let _ = self.child.start_kill();
        tree::kill(self.group).await;

        // Revoke the token, and forget the group before reaping allows its id to be reused.
        self.token = None;
        let own_group = self.group;
        self.groups.lock().retain(|group| *group != own_group);
        if let Ok(spawner) = programs.spawner() {
            spawner.report_end(own_group.as_raw_pid().unsigned_abs()).await;
        }

        let status = self.child.wait().await.ok()?;
        Some(exit_of(status).status())
    }

    /// Waits until the remaining output has been passed on.
    pub(crate) async fn drain(&mut self) {
        for reader in &mut self.readers {
            // On Linux, reading a terminal ends with an error even if all went well.
            let _ = reader.await;
        }
    }
}

/// Creates the command, and its access token with the rights of the agent.
async fn command(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    request: &ExecCommand,
    terminal: Option<&PseudoTerminal>,
) -> Result<(Command, ProgramToken), ProgramStartError> {
    let RunContext { spec, instance, .. } = context;
    let Runtime::Program(agent) = &spec.runtime else {
        return Err(io::Error::other("the agent has no program").into());
    };

    // The agent's folder is in use. Passing it as an existing folder makes `prepare` only look up
    // the executable, and leave the files alone.
    let folder = WorkingFolder::of(programs, context).path.display().to_string();
    let mut program = Program { command: request.words_or_shell(), ..agent.clone() };
    let in_folder = Program { folder: Some(folder), ..program.clone() };
    let unused_new_folder = Path::new("");
    let prepared = prepare(&in_folder, unused_new_folder).await?;

    let setup = ProcessSetup { has_terminal: terminal.is_some(), ..ProcessSetup::default() };
    let mut command = isolated(programs, &prepared, setup);
    let mut variables = ports::variables(instance.ports());
    variables.extend(programs.folder_variable(spec));
    command
        .args(program.command.iter().skip(1))
        .envs(context.variables(programs.node, &program.env, &variables))
        .stdin(Stdio::piped());
    if let Some(terminal) = terminal {
        terminal.attach(&mut command, &mut program)?;
    }

    let token = grant_rights(programs, context, &program, &prepared, &mut command).await?;
    Ok((command, token))
}

/// Returns the task that writes the input of `child`, and the tasks that read its output.
fn connect_pipes(
    child: &mut Child,
    mut input: mpsc::Receiver<ExecInput>,
    output: &mpsc::Sender<ExecOutput>,
) -> io::Result<(Task, Vec<OutputReader>)> {
    let (Some(mut stdin), Some(stdout), Some(stderr)) =
        (child.stdin.take(), child.stdout.take(), child.stderr.take())
    else {
        return Err(io::Error::other("the command has no pipes"));
    };

    let readers = vec![
        Task::spawn(copy_output(stdout, JobStream::Stdout, output.clone())),
        Task::spawn(copy_output(stderr, JobStream::Stderr, output.clone())),
    ];
    let writer = Task::spawn(async move {
        // `copy_input` returns at each change of the terminal's size, which means nothing to a
        // pipe.
        while copy_input(&mut input, &mut stdin).await.is_some() {}
    });

    Ok((writer, readers))
}
