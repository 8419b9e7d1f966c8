//! Containers as the workload of an instance.
//!
//! The rest of the runtime reaches the containers of a project through the `ContainerGroup` trait:
//! to pause them for a snapshot, to run commands in them, and to report their health.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    agent::{ProjectHealth, ServiceAction, ServiceStatus, wait::StartProgress},
    exec::{ExecCommand, ExecInput, ExecOutput},
};
use futures::future::BoxFuture;
use tokio::sync::mpsc;

use super::ProjectContainers;
use crate::runtime::{
    stack_table::Halt,
    workload::{ContainerGroup, PreparedExec, ServiceSockets},
};

impl ContainerGroup for ProjectContainers {
    fn data_paths(&self) -> BTreeSet<String> {
        self.record()
            .services
            .values()
            .flat_map(|service| &service.data_paths)
            .cloned()
            .collect()
    }

    fn act<'a>(
        &'a self,
        name: &'a str,
        action: ServiceAction,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(Self::act(self, name, action))
    }

    fn pause<'a>(&'a self, idle: &'a BTreeSet<String>) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(Self::pause(self, idle))
    }

    fn resume(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(Self::resume(self))
    }

    fn exec(
        &self,
        command: ExecCommand,
        input: mpsc::Receiver<ExecInput>,
        output: mpsc::Sender<ExecOutput>,
    ) -> Result<PreparedExec, String> {
        let services: Vec<String> = Self::statuses(self).into_keys().collect();
        let service = match (&command.service, services.as_slice()) {
            (Some(service), _) if services.contains(service) => service,
            (None, [only_service]) => only_service,
            _ => return Err(format!("choose a service with --service: {}", services.join(", "))),
        };

        let container = self.container(service);
        let gate = Arc::clone(&self.gate);
        Ok(Box::pin(async move { container.exec(&gate, &command, input, &output).await }))
    }

    fn stopped_services(&self) -> BTreeSet<String> {
        self.record()
            .services
            .iter()
            .filter(|(_, service)| service.halt == Some(Halt::Stopped))
            .map(|(name, _)| name.clone())
            .collect()
    }

    fn sockets<'a>(
        &'a self,
        name: &'a str,
        searches: bool,
    ) -> BoxFuture<'a, Option<ServiceSockets>> {
        Box::pin(self.find_sockets(name, searches))
    }

    fn health(&self) -> ProjectHealth {
        Self::health(self)
    }

    fn start_progress(&self, left: Duration) -> Option<StartProgress> {
        Self::start_progress(self, left)
    }

    fn statuses(&self) -> BTreeMap<String, ServiceStatus> {
        Self::statuses(self)
    }

    fn warnings(&self, service: &str) -> Vec<String> {
        let record = self.record();
        record
            .services
            .get(service)
            .map(|it| it.warnings.clone())
            .unwrap_or_default()
    }
}
