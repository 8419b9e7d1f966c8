//! Services of a project.
//!
//! A [`ProjectService`] describes one container, much as an entry under `services` in a compose
//! file does. The runner turns it into a request to the container engine.

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{AdoptedContainer, InlineFile, Isolation, NetworkEndpoint, PortBinding, RestartPolicy},
    secret::SecretName,
};

/// Service of a project: one container. An empty value leaves the default of the image or engine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ProjectService {
    /// Name of the image, such as `postgres:16`; an engine without the image pulls it.
    pub image: String,
    /// Digest that pins the image, so that all computers run the same one: `sha256:` and 64
    /// hexadecimal digits.
    pub digest: Option<String>,
    /// The image's id in the engine. Unlike a digest, it can pin an image that is in no registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub image_id: Option<String>,
    /// Digest or id of a newer image that has failed or was undone; no automatic update installs
    /// it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub skipped_image: Option<String>,
    /// `true` if a missing image must not be pulled by its name, and the start fails instead. In a
    /// registry, the same name may belong to a stranger's image.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_pull: bool,
    /// Program and first arguments that replace the entry point of the image.
    pub entrypoint: Vec<String>,
    /// Arguments that replace the default arguments of the image.
    pub command: Vec<String>,
    /// Environment variables in addition to those of the image.
    pub env: BTreeMap<String, String>,
    /// Secrets that this service gets as environment variables; each is also in the `secrets` of
    /// the specification.
    pub secrets: Vec<SecretName>,
    /// User that runs the program, as in `1000:1000`.
    pub user: Option<String>,
    /// Absolute path of the working folder in the container.
    pub folder: Option<String>,
    /// Named volumes (`NAME:/PATH`) and folders of the node (`/FOLDER:/PATH`), with `:ro` if they
    /// are read-only.
    pub volumes: Vec<String>,
    /// Folders in memory, as `/PATH` or with options of the mount, as `/PATH:size=64m`.
    pub tmpfs: Vec<String>,
    /// `true` if the files of the image are read-only.
    pub read_only: bool,
    pub network: ServiceNetwork,
    /// Project networks that the service joins, by key. If empty, it joins the network `default`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(as = "Option<BTreeMap<String, NetworkEndpoint>>", optional)]
    pub networks: BTreeMap<String, NetworkEndpoint>,
    /// Name of the container, in a project with a `compose_name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub container_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub adopted: Option<AdoptedContainer>,
    /// Host name that the container sees as its own.
    pub hostname: Option<String>,
    /// Further host names, as `NAME:ADDRESS`; the address `host-gateway` stands for the computer.
    pub extra_hosts: Vec<String>,
    /// Addresses of name servers.
    pub dns: Vec<String>,
    /// Ports of the agent that lead to this service.
    pub ports: Vec<PublishedPort>,
    /// Ports that the engine publishes on the computer that runs the project.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[ts(as = "Option<Vec<PortBinding>>", optional)]
    pub bindings: Vec<PortBinding>,
    /// Services that must meet a condition before this one starts, and that stop after it.
    pub depends_on: BTreeMap<String, ServiceCondition>,
    pub health: ServiceCheck,
    /// Exits after which the service starts again, while the other services keep running.
    pub restart: RestartPolicy,
    /// Signal that requests a stop, such as `SIGINT`.
    pub stop_signal: Option<String>,
    /// Time from that signal until the service is killed, in milliseconds; `None`: ten seconds, or
    /// in a standalone project the stop timeout of the agent.
    pub stop_ms: Option<u64>,
    /// `true` if the engine runs a small init program as the first process, to forward signals.
    pub init: bool,
    /// Memory limit in MiB; `None`: `limits.memory_mib` of the agent.
    pub memory_mib: Option<u32>,
    /// CPU limit in thousandths of a core; `None`: `limits.cpu_percent` of the agent.
    pub cpu_millis: Option<u32>,
    /// Size of `/dev/shm` in MiB.
    pub shm_mib: Option<u32>,
    /// Resource limits by their name in `ulimit`, such as `nofile`.
    pub ulimits: BTreeMap<String, ServiceUlimit>,
    /// Labels of the container; names that begin with `covey.` are reserved.
    pub labels: BTreeMap<String, String>,
    pub privileges: ServicePrivileges,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[ts(as = "Option<Vec<InlineFile>>", optional)]
    pub files: Vec<InlineFile>,
    /// Further settings, by their field in the API of Docker, such as `PidsLimit`. In their values,
    /// `service:NAME` stands for the container of a service.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(type = "Record<string, unknown>")]
    pub options: BTreeMap<String, serde_json::Value>,
    /// Commands that run in the container, in order, after each start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[ts(as = "Option<Vec<ServiceHook>>", optional)]
    pub post_start: Vec<ServiceHook>,
    /// Commands that run in the container, in order, before it gets the stop signal.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[ts(as = "Option<Vec<ServiceHook>>", optional)]
    pub pre_stop: Vec<ServiceHook>,
}

/// Command that runs in the container of a service. An empty value leaves that of the container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ServiceHook {
    /// Program and arguments.
    pub command: Vec<String>,
    pub user: Option<String>,
    /// Absolute path of the working folder.
    pub folder: Option<String>,
    /// Variables in addition to those of the container.
    pub environment: BTreeMap<String, String>,
    /// `true` for all capabilities.
    pub privileged: bool,
}

/// Network of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServiceNetwork {
    /// Networks of the project.
    #[default]
    Project,
    /// The engine's default network, in which containers cannot find each other by name.
    /// `host.docker.internal` leads to the node.
    Bridge,
    /// The computer's own network. Ports are not mapped, so each has the same number inside and
    /// outside the container.
    Host,
    /// Loopback only.
    None,
    /// Shares the network interfaces of the named service. Ports are published on that service.
    Service(String),
    /// Network interfaces of the container with this name, which is outside the project.
    Container(String),
}

/// Link from a port of the agent to a TCP port of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PublishedPort {
    /// Name of the port in the specification.
    pub name: String,
    /// Port number in the container. A standalone project may leave it `None`, to use the same
    /// number as on the computer.
    pub target: Option<u16>,
}

/// Condition that a service meets before the services that depend on it start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServiceCondition {
    /// Its container has started.
    #[default]
    Started,
    /// It has passed its health check; without a check, it runs and one of its ports answers.
    Healthy,
    /// It has exited with code 0.
    Completed,
}

/// Health check of a service: a command in its container that exits with 0. Absent values are those
/// of the image, or else the defaults of Docker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ServiceCheck {
    /// `["CMD", PROGRAM, ARGUMENT…]`, `["CMD-SHELL", LINE]`, or `["NONE"]` for no check.
    pub test: Vec<String>,
    /// Interval of the checks, in milliseconds; default: 30 seconds.
    pub every_ms: Option<u64>,
    /// Timeout of one check, in milliseconds; default: 30 seconds.
    pub timeout_ms: Option<u64>,
    /// Failed checks in a row until the service is unhealthy; default: 3.
    pub failures: Option<u32>,
    /// Time after the start in which failed checks do not count, in milliseconds; default: 0.
    pub start_period_ms: Option<u64>,
}

/// Soft and hard value of a resource limit; -1 is unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ServiceUlimit {
    pub soft: i64,
    pub hard: i64,
}

/// Access of a service to its computer, beyond that of an ordinary container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ServicePrivileges {
    /// `true` for all capabilities and devices.
    pub privileged: bool,
    /// `true` if the service sees the processes of the computer.
    pub host_pid: bool,
    /// Linux capabilities to add, such as `NET_ADMIN`.
    pub cap_add: Vec<String>,
    /// Linux capabilities to remove, or `ALL`.
    pub cap_drop: Vec<String>,
    /// Options of the engine's security modules, such as `no-new-privileges:true`.
    pub security_opt: Vec<String>,
    /// Further groups of the user, by name or number.
    pub group_add: Vec<String>,
    /// Kernel parameters of the container's namespaces.
    pub sysctls: BTreeMap<String, String>,
    /// Devices, as `/DEVICE[:/PATH][:rwm]`, or by their name in the Container Device Interface,
    /// such as `nvidia.com/gpu=all`.
    pub devices: Vec<String>,
    pub gpus: Option<ServiceGpus>,
}

/// NVIDIA GPUs of a service. GPUs of other makers are devices, such as `/dev/dri`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServiceGpus {
    /// All GPUs of the computer.
    All,
    /// This number of GPUs.
    Count(u8),
    /// GPUs with these indexes or UUIDs.
    Ids(Vec<String>),
}

impl ProjectService {
    /// Default stop timeout, as in Compose.
    const STOP_TIMEOUT: Duration = Duration::from_secs(10);

    /// Returns the time from the request to stop until the service is killed.
    #[must_use]
    pub fn stop_grace(&self) -> Duration {
        self.stop_ms.map_or(Self::STOP_TIMEOUT, Duration::from_millis)
    }

    /// Returns the longest time that a stop takes. The `pre_stop` hooks get as long as the signal.
    pub(super) fn stop_time(&self) -> Duration {
        let steps = if self.pre_stop.is_empty() { 1 } else { 2 };
        self.stop_grace().saturating_mul(steps)
    }

    /// Iterates over the hooks of the start and of the stop.
    pub fn hooks(&self) -> impl Iterator<Item = &ServiceHook> {
        self.post_start.iter().chain(&self.pre_stop)
    }

    /// Iterates over the services that this one waits for, including the one whose network it uses.
    pub fn prerequisites(&self) -> impl Iterator<Item = (&str, ServiceCondition)> {
        let network = self.network.owner().map(|name| (name, ServiceCondition::Started));
        self.depends_on
            .iter()
            .map(|(name, condition)| (name.as_str(), *condition))
            .chain(network)
    }

    /// Iterates over the sources of the volumes: names and absolute paths.
    pub fn volume_sources(&self) -> impl Iterator<Item = &str> {
        self.volumes.iter().filter_map(|volume| volume.split(':').next())
    }

    /// Iterates over the folders, files and devices of the node that the service uses.
    pub fn node_paths(&self) -> impl Iterator<Item = &str> {
        let devices = self
            .privileges
            .devices
            .iter()
            .filter_map(|device| device.split(':').next());
        self.volume_sources()
            .chain(devices)
            .filter(|source| source.starts_with('/'))
    }

    /// Returns how well the service is isolated from its computer.
    ///
    /// Host networking counts as unconfined because it reaches every local server. So do devices
    /// and added capabilities, because they may give access to all files.
    pub(super) fn isolation(&self) -> Isolation {
        let privileges = &self.privileges;
        let relaxes_security = privileges
            .security_opt
            .iter()
            .any(|option| !option.starts_with("no-new-privileges"));
        let has_privileges = privileges.privileged
            || self.hooks().any(|hook| hook.privileged)
            || privileges.host_pid
            || !privileges.cap_add.is_empty()
            || !privileges.devices.is_empty()
            || self.privileged_options().next().is_some();
        let joins_other_network =
            matches!(self.network, ServiceNetwork::Host | ServiceNetwork::Container(_));
        if has_privileges || relaxes_security || joins_other_network {
            return Isolation::Unconfined;
        }

        let uses_node_paths = self.node_paths().next().is_some();
        if uses_node_paths || privileges.gpus.is_some() || !self.bindings.is_empty() {
            Isolation::SharedPaths
        } else {
            Isolation::Full
        }
    }
}

impl ServiceNetwork {
    /// Returns `true` if the engine forwards ports of the computer into this network.
    #[must_use]
    pub fn publishes_ports(&self) -> bool {
        matches!(self, Self::Project | Self::Bridge)
    }

    /// Returns the name of the service whose network is shared.
    #[must_use]
    pub fn owner(&self) -> Option<&str> {
        if let Self::Service(name) = self {
            Some(name)
        } else {
            None
        }
    }
}
