//! Commands in running agents.

use std::sync::Arc;

use covey_types::{Epoch, Name, agent::AgentSpec, exec::ExecCommand};

use super::Host;
use crate::exec::ExecStreams;
use crate::runtime::{exec::ExecSession, table::InstanceLookup};

/// Reason for the refusal of a command in an agent without a running process.
const NO_PROCESS: &str = "the agent has no running program or container";

impl Host {
    /// Returns the epoch and the specification of the instance in which commands for an agent run.
    ///
    /// # Errors
    ///
    /// Returns the reason if no program or container of the agent runs on this node.
    pub fn exec_target(&self, name: &Name) -> Result<(Epoch, Arc<AgentSpec>), String> {
        if let Some(instance) = self.0.table.latest(name)
            && let Some(spec) = instance.execs.spec()
        {
            return Ok((instance.epoch, spec));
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
        if let InstanceLookup::Found(instance) = self.0.table.find(name, epoch)
            && let Some((session, streams)) = ExecSession::new(instance, command, requester)?
        {
            let host = Arc::clone(&self.0);
            self.0.tasks.spawn(async move { Box::pin(session.run(&host.programs)).await });
            return Ok(streams);
        }
        Err(NO_PROCESS.to_owned())
    }
}
