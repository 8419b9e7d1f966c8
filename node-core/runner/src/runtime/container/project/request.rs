//! Request that creates the container of a service.
//!
//! A `ProjectPlan` translates each service into the JSON body of `POST /containers/create` in the
//! Docker Engine API, which Podman also accepts. A field that is `null` leaves the default of the
//! engine or of the image in effect.

mod creation;
mod networking;
mod options;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use covey_types::{
    NodeId,
    agent::{
        AgentLimits, DataFolder, Mount, Project, ProjectService, ServiceGpus, ServicePrivileges,
    },
};
use serde_json::{Value, json};

use super::mount_sources::MountSources;
use super::network::ProjectNetworks;
use super::relays::AssignedRelay;
use crate::runtime::{
    container::{
        cpu_limit, engine::NODE_LABEL, published_ports::RELAYED_LABEL,
        written_files::INLINE_FILES_LABEL,
    },
    ports::{self, AssignedPort},
    resources::RunContext,
};

/// Values that all containers of an instance share.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProjectPlan<'a> {
    pub(super) context: RunContext<'a>,
    pub(super) project: &'a Project,
    pub(super) node: NodeId,
    /// Prefix of the names of networks and containers, unless they are named as by Compose.
    pub(super) prefix: &'a str,
    pub(super) volumes: &'a MountSources,
    /// Published ports, in the order of the specification.
    pub(super) ports: &'a [AssignedPort],
    pub(super) relays: &'a [AssignedRelay<'a>],
    pub(super) networks: &'a ProjectNetworks,
    pub(super) is_podman: bool,
}

impl ProjectPlan<'_> {
    /// Returns the body of the request that creates the container of a service.
    pub(super) fn creation_body(&self, name: &str, service: &ProjectService) -> Value {
        let substitutions = self.substitutions();
        let variables = self.environment(service, &substitutions);
        let labels = self.labels(name, service);
        let bindings = self.port_bindings(name, service);
        let exposed_ports: BTreeMap<_, _> = bindings.keys().map(|port| (port, json!({}))).collect();

        let expand = |words: &[String]| -> Vec<String> {
            words.iter().map(|word| ports::expand(word, &substitutions)).collect()
        };
        // An empty list would remove the entry point of the image.
        let entrypoint = if service.entrypoint.is_empty() {
            None
        } else {
            Some(expand(&service.entrypoint))
        };

        let body = json!({
            "Image": service.image_reference(),
            "Entrypoint": entrypoint,
            "Cmd": expand(&service.command),
            "Env": variables,
            "User": service.user,
            "WorkingDir": service.folder,
            "Hostname": service.hostname,
            "StopSignal": service.stop_signal,
            "StopTimeout": service.stop_ms.map(|ms| ms.div_ceil(1_000)),
            "Healthcheck": self.health_check(service),
            "ExposedPorts": exposed_ports,
            "Labels": labels,
            "NetworkingConfig": { "EndpointsConfig": self.endpoints(name, service) },
            "HostConfig": self.host_config(service, &bindings),
        });
        self.with_options(body, service)
    }

    /// Returns the ports of the service `name` that the node relays.
    pub(super) fn relays_of(&self, name: &str) -> Vec<AssignedRelay<'_>> {
        self.relays
            .iter()
            .filter(|relay| relay.port.service == name)
            .copied()
            .collect()
    }

    /// Returns the environment variables of a service, each as `NAME=value`.
    fn environment(
        &self,
        service: &ProjectService,
        substitutions: &BTreeMap<&str, String>,
    ) -> Vec<String> {
        // A service gets only its own secrets, and not those that it receives as files.
        let mut secrets = self.context.secrets.to_vec();
        secrets.retain(|(secret, _)| service.secrets.contains(secret));
        for file in &service.files {
            secrets.retain(|(secret, _)| file.secret.as_ref() != Some(secret));
        }

        let context = RunContext { secrets: &secrets, ..self.context };
        let variables = context.variables(self.node, &service.env, substitutions);
        variables
            .into_iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect()
    }

    /// Returns the labels of a service. The node's labels override those of the compose file.
    fn labels(&self, name: &str, service: &ProjectService) -> BTreeMap<String, String> {
        let mut labels = service.labels.clone();
        labels.extend(self.project.compose_labels(name));

        if !service.files.is_empty() {
            let paths: Vec<&str> = service.files.iter().map(|file| file.path.as_str()).collect();
            labels.insert(INLINE_FILES_LABEL.to_owned(), paths.join("\n"));
        }

        let relayed: Vec<String> = self
            .relays_of(name)
            .iter()
            .map(|relay| relay.port.number.to_string())
            .collect();
        if !relayed.is_empty() {
            labels.insert(RELAYED_LABEL.to_owned(), relayed.join(","));
        }

        labels.extend([
            (NODE_LABEL.to_owned(), self.node.to_string()),
            ("covey.agent".to_owned(), self.context.spec.name.to_string()),
            ("covey.epoch".to_owned(), self.context.instance.epoch.0.to_string()),
            ("covey.service".to_owned(), name.to_owned()),
        ]);
        labels
    }

    /// Returns the extra variables of a standalone service, which also replace `${NAME}` in its
    /// command.
    fn substitutions(&self) -> BTreeMap<&str, String> {
        if !self.project.standalone {
            return BTreeMap::new();
        }

        let mut variables = ports::variables(self.ports);
        if self.context.spec.data.is_some() {
            variables.insert(DataFolder::VARIABLE, DataFolder::CONTAINER_PATH.to_owned());
        }
        variables
    }

    /// Returns the field `HostConfig`: the mounts, limits and privileges of a service.
    fn host_config(
        &self,
        service: &ProjectService,
        bindings: &BTreeMap<String, Vec<Value>>,
    ) -> Value {
        let limits = self.context.spec.limits;
        let memory = match service.memory_mib.unwrap_or(limits.memory_mib) {
            // The engine reads zero as "no limit".
            AgentLimits::MAX_MEMORY_MIB => 0,
            mib => u64::from(mib) << 20,
        };

        // Each entry is `PATH` or `PATH:OPTIONS`.
        let tmpfs: BTreeMap<&str, &str> = service
            .tmpfs
            .iter()
            .map(|text| text.split_once(':').unwrap_or((text.as_str(), "")))
            .collect();
        let ulimits: Vec<Value> = service
            .ulimits
            .iter()
            .map(|(name, limit)| json!({ "Name": name, "Soft": limit.soft, "Hard": limit.hard }))
            .collect();
        let privileges = &service.privileges;
        let (devices, device_requests) = self.devices(privileges);

        json!({
            "Binds": self.binds(service),
            "Tmpfs": tmpfs,
            "ReadonlyRootfs": service.read_only,
            "NetworkMode": self.network_mode(service),
            "PortBindings": bindings,
            "ExtraHosts": self.extra_hosts(service),
            "Dns": service.dns,
            "Init": service.init.then_some(true),
            "Memory": memory,
            "CpuQuota": cpu_limit::quota(service, &limits),
            "ShmSize": service.shm_mib.map(|mib| u64::from(mib) << 20),
            "Ulimits": ulimits,
            "Privileged": privileges.privileged,
            "PidMode": privileges.host_pid.then_some("host"),
            "CapAdd": privileges.cap_add,
            "CapDrop": privileges.cap_drop,
            "SecurityOpt": privileges.security_opt,
            "GroupAdd": privileges.group_add,
            "Sysctls": privileges.sysctls,
            "Devices": devices,
            "DeviceRequests": device_requests,
            "LogConfig": self.default_log(),
        })
    }

    /// Returns the mounts of a service: its volumes, and for a standalone service the data folder.
    fn binds(&self, service: &ProjectService) -> Vec<String> {
        let mut binds: Vec<String> = service.volumes.iter().map(|text| self.bind(text)).collect();
        if !self.project.standalone || self.context.spec.data.is_none() {
            return binds;
        }

        let folder = &self.volumes.folder;
        binds.push(format!("{}:{}:rw,z", folder.display(), DataFolder::CONTAINER_PATH));

        // The volumes are subfolders of the data folder, so the mount above would let the container
        // write to a read-only volume. A read-only mount over that subfolder prevents it.
        let parent = format!("{}/{}", DataFolder::CONTAINER_PATH, Project::VOLUMES_FOLDER);
        for name in self.project.data_volumes() {
            let is_writable = service
                .volumes
                .iter()
                .map(|text| Mount::parse(text))
                .any(|mount| mount.source == name && !mount.is_read_only);
            if !is_writable {
                binds.push(self.bind(&format!("{name}:{parent}/{name}:ro")));
            }
        }

        binds
    }

    fn bind(&self, text: &str) -> String {
        self.volumes.bind(self.project, text)
    }

    /// Returns the fields `Devices` and `DeviceRequests`.
    ///
    /// A device is given by its path, or by its name in the Container Device Interface (CDI).
    /// Docker takes names and GPUs as `DeviceRequests`. Podman ignores that field, and takes both
    /// as CDI names in `Devices`.
    fn devices(&self, privileges: &ServicePrivileges) -> (Vec<Value>, Vec<Value>) {
        let (paths, mut names): (Vec<String>, Vec<String>) = privileges
            .devices
            .iter()
            .cloned()
            .partition(|device| device.starts_with('/'));
        let mut devices: Vec<Value> = paths.iter().map(|text| device(text)).collect();
        let mut requests = Vec::new();

        if self.is_podman {
            let ids = match &privileges.gpus {
                None => Vec::new(),
                Some(ServiceGpus::All) => vec!["all".to_owned()],
                Some(ServiceGpus::Count(count)) => (0..*count).map(|id| id.to_string()).collect(),
                Some(ServiceGpus::Ids(ids)) => ids.clone(),
            };
            names.extend(ids.iter().map(|id| format!("nvidia.com/gpu={id}")));
            devices.extend(names.iter().map(|name| json!({ "PathOnHost": name })));
            return (devices, requests);
        }

        if !names.is_empty() {
            requests.push(json!({ "Driver": "cdi", "DeviceIDs": names }));
        }
        if let Some(gpus) = &privileges.gpus {
            requests.push(match gpus {
                ServiceGpus::All => json!({ "Count": -1, "Capabilities": [["gpu"]] }),
                ServiceGpus::Count(count) => json!({ "Count": count, "Capabilities": [["gpu"]] }),
                ServiceGpus::Ids(ids) => json!({ "DeviceIDs": ids, "Capabilities": [["gpu"]] }),
            });
        }
        (devices, requests)
    }
}

/// Converts `/DEVICE[:/PATH][:rwm]` to an entry of the field `Devices`.
fn device(text: &str) -> Value {
    let mut parts = text.split(':');
    let source = parts.next().unwrap_or_default();
    let target = parts.clone().find(|part| part.starts_with('/')).unwrap_or(source);
    let rights = parts.find(|part| !part.starts_with('/')).unwrap_or("rwm");

    json!({ "PathOnHost": source, "PathInContainer": target, "CgroupPermissions": rights })
}
