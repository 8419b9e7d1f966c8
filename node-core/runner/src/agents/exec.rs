//! Runs a person's command inside a running agent, for `covey exec`.
//!
//! For a container, the engine runs the command. For a program, the host starts a second process
//! with the program's folder, variables and confinement. In both cases the caller gets a pair of
//! channels for the input and the output.

use std::{io, sync::Arc};

use covey_types::{
    Epoch, Name,
    agent::{AgentSpec, LogStream},
    exec::{ExecCommand, ExecInput, ExecOutput},
};
use tokio::sync::{mpsc, watch};

use super::Host;
use crate::{
    exec::ExecStreams,
    runtime::{
        agent::{InstanceRuntime, RunningAgent},
        exec::ExecEnvironment,
        lifecycle::ProgramStartError,
        program::exec::ExecProcess,
        resources::{RunContext, RuntimeResources},
        table::InstanceLookup,
        workload::{NO_SERVICES, PreparedExec, Workload},
    },
};

/// Error text for a command that is sent to an agent without a running process.
const NO_PROCESS: &str = "the agent has no running program or container";
/// Exit status that shells report for a program that they cannot start.
const CANNOT_RUN: u8 = 127;

impl Host {
    /// Returns the epoch and the specification of the instance in which commands for an agent run.
    ///
    /// # Errors
    ///
    /// Returns the reason if no program or container of the agent runs on this node.
    pub fn exec_target(&self, name: &Name) -> Result<(Epoch, Arc<AgentSpec>), String> {
        if let Some(agent) = self.table.latest(name)
            && let Some(spec) = agent.instance.execs.spec()
        {
            return Ok((agent.instance.epoch, spec));
        }

        Err(NO_PROCESS.to_owned())
    }

    /// Runs a command with the folder, the variables and the confinement of an instance, or in its
    /// container. The command ends with the instance. The log of the agent names `requester`.
    ///
    /// # Errors
    ///
    /// Returns the reason if the instance has ended, or lacks the requested service.
    pub fn exec(
        &self,
        (name, epoch): (&Name, Epoch),
        command: ExecCommand,
        requester: &str,
    ) -> Result<ExecStreams, String> {
        let InstanceLookup::Found(agent) = self.table.find(name, epoch) else {
            return Err(NO_PROCESS.to_owned());
        };
        let current_environment = agent.instance.execs.subscribe();
        let environment = current_environment.borrow().clone().ok_or(NO_PROCESS)?;
        let log = environment.log.clone();
        let action = if command.terminal.is_some() {
            "opened a terminal"
        } else {
            "ran a command"
        };

        let (input_sender, input) = mpsc::channel(ExecStreams::CAPACITY);
        let (output, output_receiver) = mpsc::channel(ExecStreams::CAPACITY);
        let exec: PreparedExec = match &environment.workload {
            // The engine ends the command with its container.
            Workload::Containers(containers) => containers.exec(command, input, output.clone())?,
            Workload::Program(_) if command.service.is_some() => return Err(NO_SERVICES.to_owned()),
            Workload::Program(_) => {
                let output = output.clone();
                let exec =
                    ProgramExec { agent, environment, current_environment, command, input, output };
                let host = Arc::clone(&self.inner);
                Box::pin(async move { Box::pin(exec.run(&host.programs)).await })
            }
        };

        // The log omits the command line, which may contain a password.
        log.write(LogStream::Host, format!("{requester} {action} in the agent"));
        self.inner.tasks.spawn(run_and_report(exec, output));
        Ok(ExecStreams { input: input_sender, output: output_receiver })
    }
}

/// Runs a command, and sends its exit status, or the reason why it has not started.
async fn run_and_report(exec: PreparedExec, output: mpsc::Sender<ExecOutput>) {
    let last_output = match exec.await {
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

/// Command that is about to start next to the program of an agent.
struct ProgramExec {
    agent: Arc<RunningAgent>,
    environment: Arc<ExecEnvironment>,
    /// Changes to `None` when the instance ends.
    current_environment: watch::Receiver<Option<Arc<ExecEnvironment>>>,
    command: ExecCommand,
    input: mpsc::Receiver<ExecInput>,
    output: mpsc::Sender<ExecOutput>,
}

impl ProgramExec {
    /// Runs the command until it exits, the instance ends, or the caller stops reading the output.
    async fn run(self, programs: &RuntimeResources) -> Result<ExecOutput, ProgramStartError> {
        let Self { agent, environment, mut current_environment, command, input, output } = self;
        let InstanceRuntime::Process(mailbox) = &agent.runtime else {
            return Err(io::Error::other("the agent has no program").into());
        };
        let ExecEnvironment { spec, log, secrets, .. } = &*environment;
        let context = RunContext { instance: &agent.instance, spec, mailbox, log, secrets };

        let mut process = ExecProcess::start(programs, context, &command, input, &output).await?;
        let instance_end = async { current_environment.wait_for(Option::is_none).await.is_ok() };
        let has_exited = tokio::select! {
            () = process.ended() => true,
            _ = instance_end => false,
            () = output.closed() => false,
        };

        let status = process.kill(programs).await;
        // The instance waits for this receiver before it ends. Drop it now, so that a caller who
        // reads the remaining output slowly does not hold up the instance.
        drop(current_environment);
        tokio::select! {
            () = process.drain() => {}
            () = output.closed() => {}
        }

        match status {
            Some(status) if has_exited => Ok(ExecOutput::Exit { status }),
            _ => Ok(ExecOutput::aborted("the agent has ended")),
        }
    }
}
