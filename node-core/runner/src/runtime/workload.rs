//! Handle to the processes or containers of a started instance.
//!
//! Snapshots use it to pause the instance, and `covey exec` to run a command beside it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    agent::{ProjectHealth, ServiceAction, ServiceStatus, wait::StartProgress},
    exec::{ExecCommand, ExecInput, ExecOutput},
};
use futures::future::BoxFuture;
use tokio::sync::mpsc;

use super::{lifecycle::ProgramStartError, process::tree::Pid};

/// Processes or containers of a started instance.
#[derive(Clone, Debug)]
pub(crate) enum Workload {
    /// Process group of a program.
    Program(Pid),
    Containers(Arc<dyn ContainerGroup>),
}

/// Containers of one instance. The trait keeps the shared parts independent of the engine.
pub(crate) trait ContainerGroup: Debug + Send + Sync {
    /// Returns the paths in the data folder to which services may write.
    fn data_paths(&self) -> BTreeSet<String>;

    /// Pauses the containers that write to the data folder, except those that write only to the
    /// `idle` paths. After an error, no container is paused.
    fn pause<'a>(&'a self, idle: &'a BTreeSet<String>) -> BoxFuture<'a, Result<(), String>>;

    /// Ends the pause. Fails if a container has run during it.
    fn resume(&self) -> BoxFuture<'_, Result<(), String>>;

    /// Starts, stops or restarts one service. The error states the cause and the remedy.
    fn act<'a>(&'a self, name: &'a str, action: ServiceAction)
    -> BoxFuture<'a, Result<(), String>>;

    /// Prepares a command to run in a service's container. If no service matches, the error lists
    /// the services to choose from.
    fn exec(
        &self,
        command: ExecCommand,
        input: mpsc::Receiver<ExecInput>,
        output: mpsc::Sender<ExecOutput>,
    ) -> Result<PreparedExec, String>;

    /// Returns the services that a person has stopped through Covey.
    fn stopped_services(&self) -> BTreeSet<String>;

    /// Returns the sockets of a running service, with its web ports if `searches` is set.
    fn sockets<'a>(
        &'a self,
        name: &'a str,
        searches: bool,
    ) -> BoxFuture<'a, Option<ServiceSockets>>;

    /// Returns the health of all services together.
    fn health(&self) -> ProjectHealth;

    /// Describes a start whose timeout ends after `left`; `None` if all services are ready.
    fn start_progress(&self, left: Duration) -> Option<StartProgress>;

    /// Returns the status of each service.
    fn statuses(&self) -> BTreeMap<String, ServiceStatus>;

    /// Returns the warnings about the container of a service.
    fn warnings(&self, service: &str) -> Vec<String>;
}

/// TCP ports of a service, by their numbers in its container.
#[derive(Debug, Default)]
pub(crate) struct ServiceSockets {
    /// Ports with a listener; `None` if this computer cannot look into the container.
    pub(crate) listeners: Option<BTreeSet<u16>>,
    /// Ports of the service's own listeners that probably speak HTTP.
    pub(crate) web_ports: BTreeSet<u16>,
    /// Addresses at which the node reaches single ports.
    pub(crate) addresses: BTreeMap<u16, SocketAddr>,
    /// Address at which the node reaches all other ports.
    pub(crate) ip: Option<IpAddr>,
}

impl ServiceSockets {
    pub(crate) fn is_listening(&self, port: u16) -> Option<bool> {
        Some(self.listeners.as_ref()?.contains(&port))
    }

    pub(crate) fn address(&self, port: u16) -> Option<SocketAddr> {
        self.addresses
            .get(&port)
            .copied()
            .or_else(|| Some((self.ip?, port).into()))
    }
}

/// Command that starts when it is awaited, and yields its last output.
pub(crate) type PreparedExec = BoxFuture<'static, Result<ExecOutput, ProgramStartError>>;

/// Error text for a command that names a service, although its agent is not a stack.
pub(crate) const NO_SERVICES: &str = "the agent is not a stack, so it has no services";
