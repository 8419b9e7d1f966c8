//! Operations on stacks and on their individual services.
//!
//! A *stack* is an agent that consists of the containers of a compose file. These containers can
//! outlive their instance, so that a restart of the node does not interrupt them. Each stack that
//! may keep running here has a *lease*, which the node keeps renewing. If the lease runs out, the
//! containers are stopped, because another computer may be about to start the stack.

use std::{collections::BTreeSet, io, sync::Arc, time::Duration};

use covey_node_logic::supervision::StackLeases;
use covey_types::{
    Epoch, Name,
    agent::{DataOutcome, ExitReason, Primary, ServiceAction},
};
use tokio::time::sleep;

use super::Host;
use crate::runtime::{
    container::{cleanup, detached},
    table::InstanceLookup,
    workload::NO_SERVICES,
};

/// Interval at which the end or the removal of containers is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The services that a person has stopped in one instance of a stack.
#[derive(Debug)]
pub struct StoppedServicesReport {
    pub name: Name,
    pub epoch: Epoch,
    pub services: BTreeSet<String>,
}

impl Host {
    /// Returns the port on loopback behind the port `number` of an instance, if the node relays it.
    #[must_use]
    pub fn private_port(&self, name: &Name, epoch: Epoch, number: u16) -> Option<u16> {
        let agent = self.active_agent(name, epoch)?;
        let port = agent
            .instance
            .ports()
            .iter()
            .find(|port| port.relayed_from == Some(number))?;
        Some(port.local.number)
    }

    /// Returns `true` if a service in the computer's own network opens the port `number` to the
    /// LAN; `None` if this node does not run the instance.
    #[must_use]
    pub fn is_host_network_port(&self, name: &Name, epoch: Epoch, number: u16) -> Option<bool> {
        Some(self.active_agent(name, epoch)?.host_network_ports.contains(&number))
    }

    /// Returns `true` if the engine opens the port `number` of an instance to the LAN.
    #[must_use]
    pub fn is_bound_on_lan(&self, name: &Name, epoch: Epoch, number: u16) -> bool {
        self.active_agent(name, epoch)
            .is_some_and(|agent| agent.lan_bindings.contains(&number))
    }

    /// Waits until an instance has ended, even if its containers keep running. Cancel safe.
    pub async fn until_ended(&self, name: &Name, epoch: Epoch) {
        if let InstanceLookup::Found(agent) = self.table.find(name, epoch) {
            agent.instance.ended().await;
        }
    }

    /// Returns the stacks that the previous process of this node has left running.
    pub async fn running_stacks(&self) -> Vec<Name> {
        detached::running(&self.inner.programs.stacks).await
    }

    /// Renews the leases of the stacks, and stops those that have neither a lease nor an instance.
    /// The node calls this once a second.
    pub fn renew_stack_leases(&self, leases: &StackLeases) {
        let stacks = &self.inner.programs.stacks;
        stacks.renew(leases);

        for record in &stacks.all() {
            let name = record.spec.name.clone();
            if leases.stacks.contains_key(&name) {
                continue;
            }

            // If the lock is taken, an instance or an earlier stop is in charge of the containers.
            let Ok(lock) = stacks.lock_of(&name).try_lock_owned() else {
                continue;
            };
            let host = Arc::clone(&self.inner);
            self.inner.tasks.spawn(async move {
                if let Err(error) = detached::stop(&host, &name).await {
                    tracing::debug!(agent = %name, ?error, "the containers may still run");
                }
                drop(lock);
            });
        }
    }

    /// Like [`Self::stop_agent`], but leaves a stack's containers running, so that its next
    /// instance can take them over.
    pub fn detach_agent(&self, name: &Name, epoch: Epoch, grace: Duration) {
        if let InstanceLookup::Found(agent) = self.table.find(name, epoch) {
            agent.instance.detach();
        }
        self.stop_agent(name, epoch, grace);
    }

    /// Starts, stops or restarts one service of a stack, and waits until the engine has done so.
    ///
    /// # Errors
    ///
    /// Returns the cause and the remedy.
    pub async fn act_on_service(
        &self,
        name: &Name,
        service: &str,
        action: ServiceAction,
    ) -> Result<(), String> {
        let not_running = || format!("{name} is starting or stopping");
        let agent = self.table.latest(name).ok_or_else(not_running)?;
        let Some(containers) = agent.instance.project() else {
            let is_stack = agent.instance.outlives_node;
            return Err(if is_stack {
                not_running()
            } else {
                NO_SERVICES.to_owned()
            });
        };

        containers.act(service, action).await
    }

    /// Returns the services that a person has stopped, for each instance that has its containers.
    #[must_use]
    pub fn stopped_services(&self) -> Vec<StoppedServicesReport> {
        let mut stopped = Vec::new();
        for agent in self.table.all() {
            let instance = &agent.instance;
            if let Some(project) = instance.project() {
                stopped.push(StoppedServicesReport {
                    name: instance.name.clone(),
                    epoch: instance.epoch,
                    services: project.stopped_services(),
                });
            }
        }

        stopped
    }

    /// Returns the stacks that do not run here, and whose containers stay for their next start.
    #[must_use]
    pub fn retained_stacks(&self) -> BTreeSet<Name> {
        self.inner.programs.ended.retained()
    }

    /// Begins the removal of the retained containers of a stack, unless an instance is starting.
    /// The stack stays in [`Self::retained_stacks`] if that fails.
    pub async fn discard_containers(&self, name: &Name) {
        let programs = &self.inner.programs;
        let Ok(_lock) = programs.stacks.lock_of(name).try_lock_owned() else {
            return;
        };

        if let Err(error) = Box::pin(cleanup::discard_retained(programs, name)).await {
            tracing::debug!(agent = %name, ?error, "the retained containers stay");
        }
    }

    /// Stops the retained containers of a stack, if a person has started them.
    pub(super) async fn stop_retained(&self, name: &Name) {
        // An engine that does not answer is no reason to keep a stopped stack from its data.
        if let Err(error) = Box::pin(cleanup::stop_retained(&self.inner.programs, name)).await {
            tracing::debug!(agent = %name, ?error, "cannot check the retained containers");
        }
    }

    /// Removes the containers of a stopped agent, so that Compose can't start them. Does not return
    /// while their engine is down.
    pub async fn remove_containers(&self, name: &Name) {
        let programs = &self.inner.programs;
        while programs.stacks.get(name).is_some()
            || self.retained_stacks().contains(name)
            || programs.ended.count(name) > 0
        {
            self.discard_containers(name).await;
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Takes the final snapshot of a data folder, after a run on `primary` has ended without one.
    /// Containers that still run from then are stopped first, because they may write to the folder.
    pub(super) async fn close_folder(
        &self,
        name: &Name,
        primary: Primary,
    ) -> io::Result<DataOutcome> {
        let stacks = &self.inner.programs.stacks;
        while stacks.get(name).is_some() {
            // A new instance takes over the containers, and with them the open folder.
            if self.table.latest(name).is_some() {
                return Ok(DataOutcome::Done);
            }

            // Another task is busy with the containers, so wait and look again.
            let Ok(_lock) = stacks.lock_of(name).try_lock_owned() else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            detached::stop(&self.inner, name)
                .await
                .map_err(|error| io::Error::other(ExitReason::from(error).to_string()))?;
        }

        let name = name.clone();
        let is_verified = self
            .inner
            .on_disk(move |folders| folders.close_abandoned(&name, &primary))
            .await?;
        Ok(if is_verified {
            DataOutcome::Verified
        } else {
            DataOutcome::Done
        })
    }
}
