//! Commands that start, stop or restart a single service of a stack.
//!
//! Only the supervisor of a service touches its container. A command is therefore sent to the
//! supervisor through a channel, and the result comes back through another.

use covey_types::agent::ServiceAction;
use tokio::sync::{mpsc, oneshot};

use super::ProjectContainers;
use crate::runtime::{container::project::changes::shared_services, workload::NO_SERVICES};

/// Command for a service, with the sender of its result.
pub(crate) type ServiceCommand = (ServiceAction, oneshot::Sender<Result<(), String>>);

impl ProjectContainers {
    /// Opens the channel on which the supervisor of a service receives its commands.
    ///
    /// The channel holds one command; further senders wait for room.
    pub(crate) fn commands(&self, service: &str) -> mpsc::Receiver<ServiceCommand> {
        let (sender, receiver) = mpsc::channel(1);
        self.commands.lock().insert(service.to_owned(), sender);
        receiver
    }

    /// Executes a command for a service.
    ///
    /// A start gives a container new network interfaces, so the services that share these
    /// interfaces are restarted too.
    pub(crate) async fn act(&self, service: &str, action: ServiceAction) -> Result<(), String> {
        let record = self.record();
        let statuses = self.statuses();
        let project = record
            .project()
            .filter(|project| !project.standalone)
            .ok_or(NO_SERVICES)?;
        if !statuses.contains_key(service) {
            let names: Vec<String> = statuses.into_keys().collect();
            return Err(format!(
                "there is no service {service}; choose one of {}",
                names.join(", ")
            ));
        }

        self.send(service, action).await?;

        // `statuses` still shows the phases from before the command.
        let was_active = |name: &str| statuses.get(name).is_some_and(|it| it.phase.is_active());
        let is_redundant_start = action == ServiceAction::Start && was_active(service);
        if action == ServiceAction::Stop || is_redundant_start {
            return Ok(());
        }

        for (name, other) in &project.services {
            if was_active(name) && shared_services(other).any(|owner| owner == service) {
                self.send(name, ServiceAction::Restart).await?;
            }
        }
        Ok(())
    }

    /// Sends a command to the supervisor of a service, and waits for the result.
    async fn send(&self, service: &str, action: ServiceAction) -> Result<(), String> {
        const NOT_RUNNING: &str = "the stack is starting or stopping";

        let sender = self.commands.lock().get(service).cloned().ok_or(NOT_RUNNING)?;
        let (reply, result) = oneshot::channel();
        sender.send((action, reply)).await.map_err(|_ended| NOT_RUNNING)?;

        let result = result.await.map_err(|_ended| NOT_RUNNING)?;
        result.map_err(|error| format!("the service {service}: {error}"))
    }
}
