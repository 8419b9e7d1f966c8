//! Stacks, whose containers outlive their instances, and their single services.

use std::{collections::BTreeSet, io, sync::Arc, time::Duration};

use covey_node_logic::supervision::StackLeases;
use covey_types::{
    Epoch, Name,
    agent::{DataOutcome, ExitReason, Holder, ServiceAction},
};
use tokio::time::sleep;

use super::Host;
use crate::runtime::{container::detached, table::InstanceLookup, workload::NO_SERVICES};

/// Interval at which the end or the removal of containers is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Host {
    /// Returns the stacks that the previous process of this node has left running.
    pub async fn running_stacks(&self) -> Vec<Name> {
        detached::running(&self.inner.programs.stacks).await
    }

    /// Renews the leases of the stacks, and stops those that have neither a lease nor an instance.
    /// The node calls this once a second.
    pub fn renew_stack_leases(&self, leases: &StackLeases) {
        let stacks = &self.inner.programs.stacks;
        stacks.renew(leases);

        for name in stacks.all().iter().map(|record| record.spec.name.clone()) {
            if leases.stacks.contains_key(&name) {
                continue;
            }
            let Ok(lock) = stacks.lock_of(&name).try_lock_owned() else { continue };
            let host = Arc::clone(&self.inner);
            self.inner.tasks.spawn(async move {
                if let Err(error) = detached::stop(&host, &name).await {
                    tracing::debug!(agent = %name, ?error, "the containers may still run");
                }
                drop(lock);
            });
        }
    }

    /// Like [`Self::stop_agent`], but leaves the containers of a stack to its next instance.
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
            return Err(if is_stack { not_running() } else { NO_SERVICES.to_owned() });
        };
        containers.act(service, action).await
    }

    /// Returns the services that a person has stopped, for each instance that has its containers.
    #[must_use]
    pub fn stopped_services(&self) -> Vec<(Name, Epoch, BTreeSet<String>)> {
        let agents = self.table.all();
        let instances = agents.iter().map(|agent| &agent.instance);
        instances
            .filter_map(|it| Some((it.name.clone(), it.epoch, it.project()?.stopped_services())))
            .collect()
    }

    /// Waits until the containers of a stopped agent are removed, so that Compose can't start them.
    /// Does not return while their engine is down.
    pub async fn await_removed_containers(&self, name: &Name) {
        let programs = &self.inner.programs;
        while programs.stacks.get(name).is_some() || programs.ended.count(name) > 0 {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Takes the last snapshot of the folder that `holder` left open, once its containers have ended.
    pub(super) async fn close_folder(
        &self,
        name: &Name,
        holder: Holder,
    ) -> io::Result<DataOutcome> {
        let stacks = &self.inner.programs.stacks;
        while stacks.get(name).is_some() {
            if self.table.latest(name).is_some() {
                return Ok(DataOutcome::Done);
            }
            let Ok(_lock) = stacks.lock_of(name).try_lock_owned() else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            let result = detached::stop(&self.inner, name).await;
            result.map_err(|error| io::Error::other(ExitReason::from(error).to_string()))?;
        }

        let name = name.clone();
        let close = self.inner.on_disk(move |folders| folders.close_abandoned(&name, &holder));
        Ok(if close.await? { DataOutcome::Verified } else { DataOutcome::Done })
    }
}
