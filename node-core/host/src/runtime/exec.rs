//! Commands that people run in an instance: beside its program, or in one of its containers.

use std::{collections::BTreeMap, io, sync::Arc};

use covey_types::{
    agent::{AgentSpec, LogStream},
    exec::{ExecCommand, ExecInput, ExecOutput, TerminalSize},
};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    sync::{mpsc, watch},
};

use super::{
    container::InstanceContainer,
    instance::{Instance, InstanceRuntime},
    lifecycle::ProgramStartError,
    process::tree::{Pid, StoppedFamily},
    program::exec::ExecProcess,
    programs::{ProgramParts, Programs},
};
use crate::{exec::ExecStreams, job::JobStream, log::InstanceLog, node_api::AgentSecrets};

/// Exit status of shells for a program that cannot be started.
const CANNOT_RUN: u8 = 127;

/// Commands of one instance.
#[derive(Debug, Default)]
pub(crate) struct InstanceExecs {
    /// `None` while no process of the instance runs. Each command beside a program holds a receiver
    /// until its processes are dead.
    environment: watch::Sender<Option<Arc<ExecEnvironment>>>,
    /// Process groups of the commands beside a program, until their leaders are reaped.
    pub(crate) groups: Arc<Mutex<Vec<Pid>>>,
}

/// Parts of a running instance that its commands share.
#[derive(Debug)]
struct ExecEnvironment {
    spec: Arc<AgentSpec>,
    log: InstanceLog,
    secrets: AgentSecrets,
    place: ExecPlace,
}

/// Place in which the commands of an instance run.
#[derive(Debug)]
pub(crate) enum ExecPlace {
    /// Working folder of the program.
    Program,
    Container(InstanceContainer),
    /// Containers of a project, by service.
    Services(BTreeMap<String, InstanceContainer>),
}

/// Command before its start.
#[derive(Debug)]
pub(crate) struct ExecSession {
    instance: Arc<Instance>,
    environment: Arc<ExecEnvironment>,
    /// Shows the end of the instance.
    current_environment: watch::Receiver<Option<Arc<ExecEnvironment>>>,
    /// `None` beside a program.
    container: Option<InstanceContainer>,
    command: ExecCommand,
    input: mpsc::Receiver<ExecInput>,
    output: mpsc::Sender<ExecOutput>,
}

impl InstanceExecs {
    /// Accepts commands from now on.
    pub(crate) fn open(&self, context: ProgramParts<'_>, place: ExecPlace) {
        self.environment.send_replace(Some(Arc::new(ExecEnvironment {
            spec: Arc::new(context.spec.clone()),
            log: context.log.clone(),
            secrets: context.secrets.to_vec(),
            place,
        })));
    }

    /// Refuses further commands, and waits until those beside a program are dead, so that none
    /// writes to the data folder after the last snapshot.
    pub(crate) async fn close(&self) {
        self.environment.send_replace(None);
        self.environment.closed().await;
    }

    /// Pauses the commands beside a program for a snapshot, until the result is dropped.
    pub(crate) async fn pause(&self) -> io::Result<Vec<StoppedFamily>> {
        let mut families: Vec<_> =
            self.groups.lock().iter().copied().map(StoppedFamily::new).collect();
        for family in &mut families {
            family.stop_others().await?;
        }
        Ok(families)
    }

    /// Returns the specification of the instance; `None` unless it accepts commands.
    pub(crate) fn spec(&self) -> Option<Arc<AgentSpec>> {
        self.environment.borrow().as_ref().map(|environment| Arc::clone(&environment.spec))
    }
}

impl ExecPlace {
    /// Returns the container of a command; `None` for a program. The error lists the services.
    fn container(&self, service: Option<&str>) -> Result<Option<&InstanceContainer>, String> {
        match (self, service) {
            (Self::Program, None) => Ok(None),
            (Self::Container(container), None) => Ok(Some(container)),
            (Self::Program | Self::Container(_), Some(_)) => {
                Err("the agent is no project, and has no services".to_owned())
            }
            (Self::Services(services), service) => {
                let only_service = services.values().next().filter(|_| services.len() == 1);
                let container = service.map_or(only_service, |service| services.get(service));
                container.map(Some).ok_or_else(|| {
                    let names: Vec<&str> = services.keys().map(String::as_str).collect();
                    format!("choose one of the services {}", names.join(", "))
                })
            }
        }
    }
}

impl ExecSession {
    /// Creates a command, and records it in the log of the agent; `None` unless the instance accepts
    /// commands. The log omits the command line, which may contain a password.
    pub(crate) fn new(
        instance: Arc<Instance>,
        command: ExecCommand,
        requester: &str,
    ) -> Result<Option<(Self, ExecStreams)>, String> {
        let current_environment = instance.execs.environment.subscribe();
        let environment = current_environment.borrow().clone();
        let Some(environment) = environment else { return Ok(None) };
        let container = environment.place.container(command.service.as_deref())?.cloned();
        let action = if command.terminal.is_some() { "opened a terminal" } else { "ran a command" };
        environment.log.write(LogStream::Host, format!("{requester} {action} in the agent"));
        let (input_sender, input) = mpsc::channel(ExecStreams::CAPACITY);
        let (output, output_receiver) = mpsc::channel(ExecStreams::CAPACITY);
        let session =
            Self { instance, environment, current_environment, container, command, input, output };
        Ok(Some((session, ExecStreams { input: input_sender, output: output_receiver })))
    }

    /// Runs the command until its end, the end of the instance, or the end of its reader.
    pub(crate) async fn run(mut self, programs: &Programs) {
        let output = self.output.clone();
        let result = match self.container.take() {
            Some(container) => {
                // The engine ends the command with its container.
                drop(self.current_environment);
                container.exec(&self.command, self.input, &output).await
            }
            None => self.run_beside_program(programs).await,
        };
        let last_output = match result {
            Ok(last_output) => last_output,
            Err(error) => {
                let reason = match error {
                    ProgramStartError::CannotRun(reason) => reason,
                    ProgramStartError::Missing(program) => program.to_string(),
                    ProgramStartError::Io(error) => error.to_string(),
                };
                let base64 = format!("covey: {reason}\n").into_bytes().into();
                let _reader_gone = output.send(ExecOutput::Stderr { base64 }).await;
                ExecOutput::Exit { status: CANNOT_RUN }
            }
        };
        let _reader_gone = output.send(last_output).await;
    }

    async fn run_beside_program(
        self,
        programs: &Programs,
    ) -> Result<ExecOutput, ProgramStartError> {
        let Self { instance, environment, mut current_environment, command, input, output, .. } =
            self;
        let InstanceRuntime::Process(mailbox) = &instance.body else {
            return Err(io::Error::other("the agent has no program").into());
        };
        let ExecEnvironment { spec, log, secrets, .. } = &*environment;
        let context = ProgramParts { instance: &instance, spec, mailbox, log, secrets };
        let mut process = ExecProcess::start(programs, context, &command, input, &output).await?;
        let instance_end = async { current_environment.wait_for(Option::is_none).await.is_ok() };
        let has_exited = tokio::select! {
            () = process.ended() => true,
            _ = instance_end => false,
            () = output.closed() => false,
        };
        let status = process.kill(programs).await;
        // A slow reader of the remaining output must not delay the end of the instance.
        drop(current_environment);
        tokio::select! {
            () = process.drain() => {}
            () = output.closed() => {}
        }
        Ok(match status.filter(|_| has_exited) {
            Some(status) => ExecOutput::Exit { status },
            None => ExecOutput::aborted("the agent has ended"),
        })
    }
}

/// Copies input to `writer`. Returns the next size of the terminal; `None` at the end of the input,
/// and once the command reads no more.
pub(crate) async fn copy_input(
    input: &mut mpsc::Receiver<ExecInput>,
    writer: &mut (impl AsyncWrite + Unpin + Send),
) -> Option<TerminalSize> {
    loop {
        match input.recv().await? {
            ExecInput::Stdin { base64 } => writer.write_all(&base64).await.ok()?,
            ExecInput::Resize(size) => return Some(size),
            ExecInput::End => return None,
        }
    }
}

/// Copies one stream of a command to `output`, until either ends.
pub(crate) async fn copy_output(
    mut reader: impl AsyncRead + Unpin + Send,
    stream: JobStream,
    output: mpsc::Sender<ExecOutput>,
) -> io::Result<()> {
    let mut buffer = vec![0; ExecCommand::MAX_CHUNK_LEN];
    loop {
        let length = reader.read(&mut buffer).await?;
        let Some(bytes) = buffer.get(..length).filter(|_| length > 0) else { return Ok(()) };
        let piece = match stream {
            JobStream::Stdout => ExecOutput::Stdout { base64: bytes.into() },
            JobStream::Stderr => ExecOutput::Stderr { base64: bytes.into() },
        };
        output.send(piece).await.map_err(|_gone| io::ErrorKind::BrokenPipe)?;
    }
}
