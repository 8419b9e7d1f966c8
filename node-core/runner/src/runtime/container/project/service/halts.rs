//! Services that stay stopped: by a command, or because a person or a script has used the engine.
//!
//! A *halt* is the recorded reason why a service is not restarted. Covey respects a `docker stop`
//! or `docker rm` ("by hand"), and supervises the service again once its container runs.

use std::time::Duration;

use covey_types::agent::{ExitReason, LogStream, ServiceAction, ServicePhase, ServiceStatus};
use tokio::time::{Instant, sleep, timeout};

use super::RunningService;
use crate::runtime::{
    container::{CHECK_INTERVAL, InstanceContainer, engine::NODE_LABEL},
    stack_table::Halt,
};

/// Interval at which a stopped container is checked for a start through its engine.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

impl RunningService<'_> {
    /// Executes a command. The error states the cause and the remedy.
    pub(super) async fn act(&mut self, action: ServiceAction) -> Result<(), String> {
        let agent = &self.project.context.spec.name;
        if self.halt() == Some(Halt::Removed) {
            return Err(format!("its container was removed; `covey restart {agent}` creates it"));
        }

        let InstanceContainer { engine, name: id, .. } = self.container.clone();

        // A restart goes through both blocks below: first the stop, then the start.
        if action != ServiceAction::Start {
            // A restart is recorded as `Outdated` rather than `Stopped`. If the node dies halfway,
            // the next instance then replaces the container instead of leaving the service off.
            let halt = if action == ServiceAction::Stop {
                Halt::Stopped
            } else {
                Halt::Outdated
            };
            self.set_halt(Some(halt)).await;

            let _no_snapshot = self.containers().gate.read().await;
            // The container may be paused; the request fails harmlessly if it is not.
            let _ = engine.resume(&id).await;
            self.container.run_pre_stop(self.service, &self.log).await;
            self.container.stop(self.service.stop_grace()).await;
            engine
                .end(&id, Instant::now() + CHECK_INTERVAL)
                .await
                .map_err(|error| error.to_string())?;
        }

        if action != ServiceAction::Stop && engine.has_ended(&id).await {
            let _incomplete = timeout(POLL_INTERVAL, self.drain()).await;
            self.start()
                .await
                .map_err(|error| ExitReason::from(error).to_string())?;
            self.set_halt(None).await;
        }

        Ok(())
    }

    /// Returns `true` if an exit was no crash, because the container was stopped, restarted or
    /// removed through its engine.
    ///
    /// # Errors
    ///
    /// Returns the exit reason of the project if the watchdog has stopped it.
    pub(super) async fn has_ended_by_hand(&mut self) -> Result<bool, ExitReason> {
        let InstanceContainer { engine, name: id, .. } = self.container.clone();
        let Some(stacks) = &self.containers().stacks else {
            return Ok(false);
        };

        let was_stopped = match engine.find_container(&id).await {
            Ok(Some(container)) => !container.is_running() && engine.was_stopped(&container).await,
            Ok(None) | Err(_) => false,
        };

        // The watchdog process also stops containers through the engine, when the node hangs. It
        // marks the stack as ended, which tells its stop from a person's.
        if stacks.has_ended(&self.project.context.spec.name).await {
            let error = "the watchdog stopped it, because Covey did not respond".to_owned();
            return Err(ExitReason::NotStarted { error });
        }

        // `was_stopped` can take seconds, in which the container may restart or be removed.
        match engine.find_container(&id).await {
            Ok(Some(container)) if container.is_running() => {
                self.set_phase(ServicePhase::Starting, None);
            }
            Ok(Some(_)) if was_stopped => self.set_halt(Some(Halt::StoppedByHand)).await,
            Ok(None) => self.set_halt(Some(Halt::Removed)).await,
            Ok(Some(_)) | Err(_) => return Ok(false),
        }
        Ok(true)
    }

    /// Waits while the service is halted, until its container is started through the engine.
    /// The error is the exit reason of the project.
    pub(super) async fn wait_while_halted(&mut self) -> Result<(), ExitReason> {
        while let Some(halt) = self.halt() {
            self.show(halt);
            sleep(POLL_INTERVAL).await;

            match self.container.engine.find_container(&self.container.name).await {
                Ok(Some(container)) if container.is_running() => {
                    self.log
                        .write(LogStream::Host, format!("started {}", ServiceStatus::BY_HAND));
                    self.set_phase(ServicePhase::Starting, None);
                    self.set_halt(None).await;
                }
                Ok(None) if halt == Halt::StoppedByHand => self.set_halt(Some(Halt::Removed)).await,
                // The container is gone. Compose or another tool may have put one in its place.
                Ok(None) => {
                    self.undo_failed_up().await?;
                    self.take_over_copy().await;
                }
                Ok(Some(_)) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Takes over a container that a tool such as Watchtower or Portainer has created in place of
    /// the removed one. Such a copy keeps this node's labels. It writes to the same data, so it
    /// must be in the record for snapshots to pause it.
    async fn take_over_copy(&mut self) {
        let containers = self.containers();
        let name = self
            .project
            .project
            .container_name(&containers.record().prefix, self.name);
        let Ok(Some(copy)) = containers.engine.find_container(&name).await else {
            return;
        };

        let agent = &self.project.context.spec.name;
        let has_own_labels = copy.label(NODE_LABEL) == Some(containers.node.to_string().as_str())
            && copy.label("covey.agent") == Some(agent.as_str());
        if !has_own_labels {
            return;
        }

        tracing::info!(%agent, service = self.name, "taking over a recreated container");
        self.container = InstanceContainer::new(&containers.engine, &copy.id);
        containers
            .change(|record| {
                if let Some(entry) = record.services.get_mut(self.name) {
                    entry.id = copy.id;
                    entry.image = copy.image;
                }
            })
            .await;
    }

    /// Records and shows why the service stays stopped. `None` ends the halt.
    pub(super) async fn set_halt(&mut self, halt: Option<Halt>) {
        self.needs_start = false;
        if let Some(halt) = halt {
            self.show(halt);
            if let (ServicePhase::Stopped, fault) = describe(halt) {
                self.log
                    .write(LogStream::Host, fault.unwrap_or_else(|| "stopped".to_owned()));
            }
        }

        self.containers().set_halt(|name| name == self.name, halt).await;
    }

    fn halt(&self) -> Option<Halt> {
        self.containers().record().services.get(self.name)?.halt
    }

    /// Shows a halt in the status of the service.
    fn show(&self, halt: Halt) {
        let (phase, fault) = describe(halt);
        self.set_phase(phase, fault);
    }
}

/// Returns the phase and the fault of a halted service.
fn describe(halt: Halt) -> (ServicePhase, Option<String>) {
    match halt {
        Halt::Finished => (ServicePhase::Finished, None),
        Halt::Quit => (ServicePhase::Finished, Some(ExitReason::Exited { code: 0 }.to_string())),
        Halt::Stopped | Halt::Outdated => (ServicePhase::Stopped, None),
        Halt::StoppedByHand => {
            (ServicePhase::Stopped, Some(by_hand("stopped", "start it, or restart the stack")))
        }
        Halt::Removed => {
            let fault = by_hand("removed", "restart the stack to create it again");
            (ServicePhase::Stopped, Some(fault))
        }
    }
}

/// Words the fault of a service whose container was changed through the engine.
fn by_hand(verb: &str, remedy: &str) -> String {
    format!("was {verb} {}; {remedy}", ServiceStatus::BY_HAND)
}
