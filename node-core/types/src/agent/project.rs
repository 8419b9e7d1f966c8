//! Projects: containers that run on one computer, in a network of their own, as one agent.
//!
//! The model follows the Compose specification, and users know a project as a *stack*. A single
//! container is a project of one service: see [`Project::standalone`]. The *engine* is Docker or
//! Podman, whichever runs the containers.

mod binding;
mod check;
mod compose_container;
mod document;
mod engine_option;
mod engine_socket;
mod home_services;
mod image_roles;
mod lease;
mod mount;
mod mount_class;
mod mount_place;
mod named_hosts;
mod names;
mod network;
mod port_scope;
mod relayed_port;
mod service;
mod standalone;
mod status;
mod system_path;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use binding::{BindingProtocol, PortBinding};
pub use compose_container::{ComposeContainer, ComposeMount, ComposeState};
pub use document::{InlineFile, ProjectDocument};
pub use lease::{LeaseTimes, StackLease};
pub use mount::Mount;
pub use mount_class::{DataRoot, MountClass, MountReason, MountRecord, SharedFolder, path_within};
pub use named_hosts::NamedHosts;
pub use names::AdoptedContainer;
pub use network::{NetworkEndpoint, NetworkSubnet, ProjectNetwork};
pub use port_scope::PortScope;
pub use relayed_port::RelayedPort;
pub use service::{
    ProjectService, PublishedPort, ServiceCheck, ServiceCondition, ServiceGpus, ServiceHook,
    ServiceNetwork, ServicePrivileges, ServiceUlimit,
};
pub use status::{ProjectHealth, ServiceAction, ServicePhase, ServiceStatus};
pub use system_path::SystemPath;

use super::image::UpdatePolicy;
use crate::{
    DurationExt as _,
    agent::{AgentLimits, AgentSpec, DataFolder, Isolation, Port, RestartPolicy, Runtime},
    ids::{Name, NodeId},
    secret::SecretName,
};

/// Containers that start, stop and move together.
///
/// The rest of the specification applies as follows; [`Project::into_spec`] fills it in:
/// - `ports` are the ports that the node's gateway serves. Each leads to the service that lists it
///   in [`ProjectService::ports`]. The gateway connects through one of that service's `bindings` if
///   possible, and otherwise through a loopback port: the port's `number`, or a free one.
/// - `secrets` lists the secrets of all services, but each service gets only its own.
/// - `data` holds the named volumes.
/// - `limits.memory_mib` and `limits.cpu_percent` apply to each service without a limit of its own.
///   `limits.start_ms` and `limits.stop_ms` bound the start and the stop of the whole project.
/// - A service that exits restarts alone, after `restart.backoff_ms` and then after growing delays.
///   A run of `restart.window_ms` resets the delay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Project {
    /// Services by name: letters, digits, `.`, `_` and `-`.
    pub services: BTreeMap<String, ProjectService>,
    /// Names of volumes that the project does not own: they exist in the engine already.
    #[serde(default)]
    pub external_volumes: BTreeSet<String>,
    /// `true` for a single container that is treated like a program. It gets the variables `PORT`
    /// and `COVEY_DATA`, has `${PORT}` substituted in its settings, must answer at all its ports,
    /// and uses the agent's stop timeout. In other projects nothing is substituted, as Compose
    /// expects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub standalone: bool,
    /// The project's name in Compose. If set, containers and networks get the names and labels that
    /// Compose would give them. If `None`, they get names that are private to the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub compose_name: Option<String>,
    /// Networks by key, except those that have only default values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(as = "Option<BTreeMap<String, ProjectNetwork>>", optional)]
    pub networks: BTreeMap<String, ProjectNetwork>,
    /// How each mounted volume or path is treated, for example whether it is part of snapshots; see
    /// [`Project::mount_class`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(as = "Option<BTreeMap<String, MountRecord>>", optional)]
    pub mounts: BTreeMap<String, MountRecord>,
    /// Computer to which the paths and engine volumes of the mounts refer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub home: Option<NodeId>,
    /// Reference to the compose text from which the project was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub document: Option<Box<ProjectDocument>>,
    /// Reaction to newer images. `None` keeps the previous version's policy; the default is to show
    /// a notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub updates: Option<UpdatePolicy>,
    /// Settings of the external bridge networks, by their name in the engine, as a plan has found
    /// them on the home computer. A computer that lacks such a network creates it from these.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(as = "Option<BTreeMap<String, ProjectNetwork>>", optional)]
    pub external_networks: BTreeMap<String, ProjectNetwork>,
    /// Services that run only on the home computer. Elsewhere, the project starts without them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[ts(as = "Option<BTreeSet<String>>", optional)]
    pub home_services: BTreeSet<String>,
}

impl Project {
    /// Folder within the data folder that contains one folder for each named volume.
    pub const VOLUMES_FOLDER: &str = "volumes";
    /// File within the data folder that records the volumes which the images declare.
    pub const VOLUME_RECORD: &str = ".covey-volumes";

    /// Default start timeout, in milliseconds. A first start creates and migrates databases, which
    /// takes minutes on a small computer.
    const START_TIMEOUT_MS: u64 = 300_000;
    /// Start timeout of a very large project for each of its services, which share the processor.
    const START_TIMEOUT_PER_SERVICE_MS: u64 = 6_000;
    /// Extra time per stage of a stop, for the engine to kill and remove the containers.
    const STOP_MARGIN: Duration = Duration::from_secs(5);

    /// Returns the specification of the project with its published `ports`. It has the secrets of
    /// all services, a data folder if there are named volumes, no common memory limit, and timeouts
    /// that fit the services.
    #[must_use]
    pub fn into_spec(self, name: Name, ports: Vec<Port>) -> AgentSpec {
        let secrets = self.secrets().into_iter().cloned().collect();
        let data = if self.data_roots().is_empty() {
            None
        } else {
            Some(DataFolder::default())
        };
        let shared_start_ms = self.services.len() as u64 * Self::START_TIMEOUT_PER_SERVICE_MS;
        let limits = AgentLimits {
            memory_mib: AgentLimits::MAX_MEMORY_MIB,
            start_ms: Self::START_TIMEOUT_MS.max(shared_start_ms),
            stop_ms: Some(self.total_stop_time().saturating_millis()),
            ..AgentLimits::default()
        };

        let runs_forever = self
            .services
            .values()
            .any(|service| service.restart == RestartPolicy::Permanent);
        let mut spec = AgentSpec::new(name, Runtime::Project(self));
        spec.restart.policy = if runs_forever {
            RestartPolicy::Permanent
        } else {
            RestartPolicy::Transient
        };

        AgentSpec { limits, ports, secrets, data, ..spec }
    }

    /// Returns the longest time that a stop may take. The stages stop one after another, and each
    /// takes as long as its slowest service.
    fn total_stop_time(&self) -> Duration {
        let mut total = Duration::ZERO;
        for stage in self.stages() {
            let slowest = stage
                .iter()
                .filter_map(|name| self.services.get(*name))
                .map(ProjectService::stop_time)
                .max()
                .unwrap_or_default();
            total = total.saturating_add(slowest).saturating_add(Self::STOP_MARGIN);
        }

        total
    }

    /// Returns the secrets of all services.
    #[must_use]
    pub fn secrets(&self) -> BTreeSet<&SecretName> {
        self.services.values().flat_map(|service| &service.secrets).collect()
    }

    /// Returns the names of the volumes in the data folder.
    #[must_use]
    pub fn data_volumes(&self) -> BTreeSet<&str> {
        self.services
            .values()
            .flat_map(ProjectService::volume_sources)
            .filter(|source| self.is_data_volume(source))
            .collect()
    }

    /// Returns `true` for a named volume whose class is [`MountClass::Data`].
    #[must_use]
    pub fn is_data_volume(&self, source: &str) -> bool {
        !source.starts_with('/') && self.mount_class(source) == MountClass::Data
    }

    /// Returns the folders, files and devices that the services need on their node. Data mounts are
    /// left out, because they move with the project, and shared ones, which move with their owner.
    pub fn node_paths(&self) -> impl Iterator<Item = &str> {
        // Newer systems have no `/etc/timezone`, which many compose files mount without need.
        self.services
            .values()
            .flat_map(ProjectService::node_paths)
            .filter(|path| !matches!(self.mount_class(path), MountClass::Data | MountClass::Shared))
            .filter(|path| *path != "/etc/timezone")
    }

    /// Lists the system paths, devices and networks that exist on one computer only, as phrases
    /// such as "a GPU". Ordinary folders and the engine's socket are judged by their mount records.
    #[must_use]
    pub fn computer_ties(&self) -> Vec<String> {
        let mut ties = Vec::new();
        for path in self.node_paths() {
            let is_particular = SystemPath::of(path).is_some_and(|kind| kind != SystemPath::Common);
            if is_particular && !SystemPath::is_engine_socket(path) {
                ties.push(path.to_owned());
            }
        }

        // Devices that have a path were covered above.
        for service in self.services.values() {
            let devices = &service.privileges.devices;
            ties.extend(devices.iter().filter(|device| !device.starts_with('/')).cloned());
        }
        if self
            .services
            .values()
            .any(|service| service.privileges.gpus.is_some())
        {
            ties.push("a GPU".to_owned());
        }
        ties.extend(self.network_ties());

        // Remove duplicates without changing the order.
        let mut seen = BTreeSet::new();
        ties.retain(|tie| seen.insert(tie.clone()));
        ties
    }

    /// Returns `true` if the project can start only beside another one: it joins a container of
    /// that project, or reads its data.
    #[must_use]
    pub fn needs_neighbour(&self) -> bool {
        self.mounts.values().any(|record| record.class == MountClass::Shared)
            || self
                .services
                .values()
                .any(|service| service.joined_containers().next().is_some())
    }

    /// Returns the service to which the agent's port `name` leads, and the port in that service.
    #[must_use]
    pub fn target_of(&self, name: &str) -> Option<(&str, Option<u16>)> {
        self.services.iter().find_map(|(service_name, service)| {
            let port = service.ports.iter().find(|port| port.name == name)?;
            Some((service_name.as_str(), port.target))
        })
    }

    /// Groups the names of the services into *stages*, in start order. A service depends only on
    /// services of earlier stages. Services that depend on each other, or on an unknown service,
    /// are left out.
    #[must_use]
    pub fn stages(&self) -> Vec<Vec<&str>> {
        let mut in_earlier_stages = BTreeSet::<&str>::new();
        let mut stages = Vec::new();

        loop {
            let mut stage = Vec::new();
            for (name, service) in &self.services {
                if !in_earlier_stages.contains(name.as_str())
                    && service
                        .prerequisites()
                        .all(|(other, _)| in_earlier_stages.contains(other))
                {
                    stage.push(name.as_str());
                }
            }

            if stage.is_empty() {
                return stages;
            }
            in_earlier_stages.extend(stage.iter().copied());
            stages.push(stage);
        }
    }

    /// Returns `true` if the project uses a resource of its computer, such as a path or a fixed
    /// container name, that two instances cannot share.
    #[must_use]
    pub fn uses_computer(&self) -> bool {
        self.isolation() != Isolation::Full
    }

    /// Returns the isolation of the least isolated service.
    pub(super) fn isolation(&self) -> Isolation {
        // A project that chooses its own names in the engine could name another project's networks
        // or volumes, so it never counts as fully isolated.
        let has_names = self.compose_name.is_some()
            || !self.networks.is_empty()
            || !self.mounts.is_empty()
            || !self.external_volumes.is_empty();
        let limit = if has_names {
            Isolation::SharedPaths
        } else {
            Isolation::Full
        };

        self.services
            .values()
            .map(ProjectService::isolation)
            .fold(limit, Ord::min)
    }
}
