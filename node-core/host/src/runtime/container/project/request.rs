//! Request that creates the container of a service.

use std::{collections::BTreeMap, net::Ipv4Addr, path::Path};

use covey_types::{
    NodeId,
    agent::{
        AgentLimits, DataFolder, Mount, PortReach, Project, ProjectService, ServiceGpus,
        ServiceNetwork, ServicePrivileges, image::reference,
    },
};
use serde_json::{Value, json};

use crate::runtime::{
    container::{cpu_limit, engine::NODE_LABEL, route::NodeRoute},
    ports::{self, AssignedPort},
    programs::ProgramParts,
};

/// Ending of an entry of `extra_hosts` that stands for the computer.
pub(super) const HOST_GATEWAY: &str = ":host-gateway";
/// Host name under which containers in the default network reach the node.
const NODE_NAME: &str = "host.docker.internal";
/// Maximum size of the log that the engine keeps. It can be small, because the node reads it at
/// once and keeps its own.
const LOG_SIZE: &str = "10m";

/// Values that all containers of an instance share.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProjectPlan<'a> {
    pub(super) context: ProgramParts<'a>,
    pub(super) project: &'a Project,
    pub(super) node: NodeId,
    /// Name of the network, and beginning of the names of the containers.
    pub(super) prefix: &'a str,
    /// Folder in the data folder that contains the named volumes.
    pub(super) volumes: &'a Path,
    /// Published ports, in the order of the specification.
    pub(super) ports: &'a [AssignedPort],
    /// Address at which the network of the project reaches the node.
    pub(super) node_address: Option<&'a str>,
    /// Route to the node from the default network of the engine.
    pub(super) bridge_route: Option<&'a NodeRoute>,
    pub(super) is_podman: bool,
}

/// Returns the name of the container of a service.
pub(super) fn container_name(prefix: &str, service: &str) -> String {
    format!("{prefix}-{service}")
}

/// Returns the image of a service, with its digest if it has one.
pub(super) fn image(service: &ProjectService) -> String {
    reference(&service.image, service.digest.as_deref())
}

impl ProjectPlan<'_> {
    /// Returns the body of the request that creates the container of a service.
    pub(super) fn creation_body(&self, name: &str, service: &ProjectService) -> Value {
        let spec = self.context.spec;
        let mut secrets = self.context.secrets.to_vec();
        secrets.retain(|(secret, _)| service.secrets.contains(secret));
        let context = ProgramParts { secrets: &secrets, ..self.context };
        let substitutions = self.substitutions();
        let variables = context.variables(self.node, &service.env, &substitutions);
        let variables: Vec<_> =
            variables.into_iter().map(|(name, value)| format!("{name}={value}")).collect();

        let mut labels = service.labels.clone();
        labels.extend([
            (NODE_LABEL.to_owned(), self.node.to_string()),
            ("covey.agent".to_owned(), spec.name.to_string()),
            ("covey.epoch".to_owned(), context.instance.epoch.0.to_string()),
            ("covey.service".to_owned(), name.to_owned()),
        ]);

        let bindings = self.port_bindings(service);
        let exposed_ports: BTreeMap<_, _> = bindings.keys().map(|port| (port, json!({}))).collect();
        let aliases: Vec<&str> = service.aliases.iter().map(String::as_str).chain([name]).collect();
        let network = self.prefix;
        let networking = (service.network == ServiceNetwork::Project)
            .then(|| json!({ "EndpointsConfig": { network: { "Aliases": aliases } } }));

        let expand = |words: &[String]| -> Vec<String> {
            words.iter().map(|word| ports::expand(word, &substitutions)).collect()
        };
        // An empty list would remove the entry point of the image.
        let entrypoint = Some(expand(&service.entrypoint)).filter(|words| !words.is_empty());
        json!({
            "Image": image(service),
            "Entrypoint": entrypoint,
            "Cmd": expand(&service.command),
            "Env": variables,
            "User": service.user,
            "WorkingDir": service.folder,
            "Hostname": service.hostname,
            "StopSignal": service.stop_signal,
            "Healthcheck": { "Test": ["NONE"] },
            "ExposedPorts": exposed_ports,
            "Labels": labels,
            "NetworkingConfig": networking,
            "HostConfig": self.host_config(service, &bindings),
        })
    }

    /// Returns the variables that a standalone service gets, also in place of `${NAME}`.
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

    fn host_config(
        &self,
        service: &ProjectService,
        bindings: &BTreeMap<String, Vec<Value>>,
    ) -> Value {
        let limits = self.context.spec.limits;
        let memory = match service.memory_mib.unwrap_or(limits.memory_mib) {
            AgentLimits::MAX_MEMORY_MIB => 0,
            mib => u64::from(mib) << 20,
        };
        let tmpfs =
            service.tmpfs.iter().map(|text| text.split_once(':').unwrap_or((text.as_str(), "")));
        let tmpfs: BTreeMap<&str, &str> = tmpfs.collect();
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
            "Init": service.init,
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
            "LogConfig": { "Type": "json-file", "Config": { "max-size": LOG_SIZE } },
        })
    }

    /// Returns the field `NetworkMode`; `None` for the default of the engine.
    fn network_mode(&self, service: &ProjectService) -> Option<String> {
        Some(match &service.network {
            ServiceNetwork::Project => self.prefix.to_owned(),
            ServiceNetwork::Bridge => self.bridge_route_of(service)?.network_mode?.to_owned(),
            ServiceNetwork::Host => "host".to_owned(),
            ServiceNetwork::None => "none".to_owned(),
            ServiceNetwork::Service(owner) => {
                format!("container:{}", container_name(self.prefix, owner))
            }
        })
    }

    /// Returns the route to the node for a service in the default network. A route with a special
    /// network mode opens all of loopback, so only a service that connects to agents gets it.
    fn bridge_route_of(&self, service: &ProjectService) -> Option<&NodeRoute> {
        let connects_to_agents = !self.context.spec.depends_on.is_empty()
            || service.extra_hosts.iter().any(|host| host.ends_with(HOST_GATEWAY));
        self.bridge_route.filter(|route| route.network_mode.is_none() || connects_to_agents)
    }

    /// Returns the mounts of a service: its volumes, and for a standalone one the data folder.
    fn binds(&self, service: &ProjectService) -> Vec<String> {
        let mut binds: Vec<String> = service.volumes.iter().map(|text| self.bind(text)).collect();
        if self.project.standalone
            && self.context.spec.data.is_some()
            && let Some(folder) = self.volumes.parent()
        {
            binds.push(format!("{}:{}:rw,z", folder.display(), DataFolder::CONTAINER_PATH));

            // The data folder would be a second, writable path to a read-only volume.
            let mounts = || service.volumes.iter().map(|text| Mount::parse(text));
            let parent = format!("{}/{}", DataFolder::CONTAINER_PATH, Project::VOLUMES_FOLDER);
            for name in self.project.data_volumes() {
                if mounts().all(|mount| mount.source != name || mount.is_read_only) {
                    binds.push(self.bind(&format!("{name}:{parent}/{name}:ro")));
                }
            }
        }
        binds
    }

    /// Replaces the name of a volume by its folder. The option `z` lets all services access the
    /// folder under `SELinux`.
    fn bind(&self, text: &str) -> String {
        let Mount { source, target, is_read_only } = Mount::parse(text);
        if !self.project.is_data_volume(source) {
            return text.to_owned();
        }
        let access = if is_read_only { "ro" } else { "rw" };
        format!("{}:{target}:{access},z", self.volumes.join(source).display())
    }

    /// Returns the addresses on the computer by the port in the container, such as `80/tcp`.
    fn port_bindings(&self, service: &ProjectService) -> BTreeMap<String, Vec<Value>> {
        let mut bindings = BTreeMap::<String, Vec<Value>>::new();
        if !service.network.publishes_ports() {
            return bindings;
        }
        let mut add = |port: String, address: Ipv4Addr, number: u16| {
            let binding = json!({ "HostIp": address, "HostPort": number.to_string() });
            bindings.entry(port).or_default().push(binding);
        };
        for (port, assigned_port) in self.context.spec.ports.iter().zip(self.ports) {
            if service.ports.iter().any(|link| link.name == port.name) {
                add(
                    format!("{}/tcp", assigned_port.own_number()),
                    Ipv4Addr::LOCALHOST,
                    assigned_port.local.number,
                );
            }
        }
        for port in &service.udp_ports {
            let address = match port.reach {
                PortReach::Cluster => Ipv4Addr::LOCALHOST,
                PortReach::Lan => Ipv4Addr::UNSPECIFIED,
            };
            add(format!("{}/udp", port.target), address, port.number);
        }
        bindings
    }

    /// Returns the stated host names, and those of the agents that the project depends on. A service
    /// of the same name hides such an agent.
    fn extra_hosts(&self, service: &ProjectService) -> Vec<String> {
        let address = match service.network {
            ServiceNetwork::Project => self.node_address,
            ServiceNetwork::Bridge => {
                self.bridge_route_of(service).map(|route| route.address.as_str())
            }
            ServiceNetwork::Host => Some("127.0.0.1"),
            ServiceNetwork::None | ServiceNetwork::Service(_) => None,
        };
        let Some(address) = address else { return service.extra_hosts.clone() };
        let resolve = |host: &String| match host.strip_suffix(HOST_GATEWAY) {
            Some(name) => format!("{name}:{address}"),
            None => host.clone(),
        };
        let mut hosts: Vec<String> = service.extra_hosts.iter().map(resolve).collect();
        let is_on_bridge = service.network == ServiceNetwork::Bridge;
        if is_on_bridge {
            hosts.push(format!("{NODE_NAME}:{address}"));
        }

        for dependency in &self.context.spec.depends_on {
            let agent = dependency.on.as_str().rsplit('/').next().unwrap_or_default();
            hosts.push(format!("{agent}.localhost:{address}"));
            if is_on_bridge || !self.project.services.contains_key(agent) {
                hosts.push(format!("{agent}:{address}"));
            }
        }
        hosts
    }

    /// Returns the fields `Devices` and `DeviceRequests`. Podman ignores requests, and finds GPUs by
    /// their names in the Container Device Interface.
    fn devices(&self, privileges: &ServicePrivileges) -> (Vec<Value>, Vec<Value>) {
        let (paths, mut names): (Vec<String>, Vec<String>) =
            privileges.devices.iter().cloned().partition(|device| device.starts_with('/'));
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
        requests.extend(privileges.gpus.as_ref().map(|gpus| match gpus {
            ServiceGpus::All => json!({ "Count": -1, "Capabilities": [["gpu"]] }),
            ServiceGpus::Count(count) => json!({ "Count": count, "Capabilities": [["gpu"]] }),
            ServiceGpus::Ids(ids) => json!({ "DeviceIDs": ids, "Capabilities": [["gpu"]] }),
        }));
        (devices, requests)
    }
}

/// Converts `/DEVICE[:/PATH][:rwm]`.
fn device(text: &str) -> Value {
    let mut parts = text.split(':');
    let source = parts.next().unwrap_or_default();
    let target = parts.clone().find(|part| part.starts_with('/')).unwrap_or(source);
    let rights = parts.find(|part| !part.starts_with('/')).unwrap_or("rwm");
    json!({ "PathOnHost": source, "PathInContainer": target, "CgroupPermissions": rights })
}

#[cfg(test)]
mod tests {
    use covey_types::{
        Epoch, Name, Wall,
        agent::{AgentSpec, Dependency, OnLoss, Port, Runtime},
        secret::{SecretName, SecretValue},
    };

    use super::*;
    use crate::{
        log::AgentLogStore,
        runtime::{instance::Instance, mailbox::Mailbox},
    };

    #[tokio::test]
    async fn service_gets_its_own_ports_secrets_and_volumes() {
        let web = json!({
            "image": "web",
            "secrets": ["web/KEY"],
            "volumes": ["site:/www:ro", "/srv:/srv"],
            "aliases": ["front"],
            "ports": [{ "name": "web", "target": 80 }],
            "udp_ports": [{ "number": 5_353, "target": 53, "reach": "lan" }],
            "extra_hosts": ["computer:host-gateway"],
        });

        let (request, _) = requests(&web).await;

        let config = &request["HostConfig"];
        assert_eq!(config["Binds"], json!(["/data/volumes/site:/www:ro,z", "/srv:/srv"]));
        assert_eq!(config["PortBindings"]["80/tcp"][0]["HostIp"], "127.0.0.1");
        let udp = json!([{ "HostIp": "0.0.0.0", "HostPort": "5353" }]);
        assert_eq!(config["PortBindings"]["53/udp"], udp);
        let hosts = ["computer:10.89.0.1", "db.localhost:10.89.0.1"];
        assert_eq!(config["ExtraHosts"], json!(hosts), "the service db hides the agent db");
        let endpoint = &request["NetworkingConfig"]["EndpointsConfig"]["covey-shop-7"];
        assert_eq!(endpoint["Aliases"], json!(["front", "web"]));
        let variables = request["Env"].to_string();
        assert!(variables.contains("KEY=web/KEY") && !variables.contains("db/"), "{variables}");
        assert!(!variables.contains("PORT"), "{variables}");
    }

    #[tokio::test]
    async fn devices_and_limits_pass_to_each_engine_in_its_form() {
        let web = json!({
            "image": "web",
            "network": { "service": "db" },
            "shm_mib": 128,
            "cpu_millis": 1_500,
            "privileges": { "devices": ["/dev/dri:rw"], "gpus": "all", "cap_add": ["NET_ADMIN"] },
        });

        let (docker, podman) = requests(&web).await;

        let config = &docker["HostConfig"];
        assert_eq!(config["NetworkMode"], "container:covey-shop-7-db");
        assert_eq!((&config["ShmSize"], &config["CpuQuota"]), (&json!(128 << 20), &json!(150_000)));
        assert_eq!(config["CapAdd"], json!(["NET_ADMIN"]));
        assert_eq!(config["Devices"][0]["PathInContainer"], "/dev/dri");
        assert_eq!(config["Devices"][0]["CgroupPermissions"], "rw");
        assert_eq!(config["DeviceRequests"][0]["Count"], -1);
        assert_eq!(podman["HostConfig"]["Devices"][1]["PathOnHost"], "nvidia.com/gpu=all");
    }

    #[tokio::test]
    async fn single_container_gets_the_ports_data_and_limits_of_its_agent() {
        let service = json!({
            "image": "notes",
            "command": ["--port=${PORT}", "${COVEY_DATA}"],
            "env": { "UI": "${PORT_UI}" },
            "volumes": ["notes:/notes", "site:/www:ro"],
            "extra_hosts": ["cache:host-gateway"],
        });
        let runtime = Runtime::standalone(serde_json::from_value(service).unwrap());
        let mut spec = AgentSpec::new(Name::new("shop").unwrap(), runtime);
        spec.add_port(Port { number: Some(80), ..Port::default() });
        spec.add_port(Port { name: "ui".to_owned(), ..Port::default() });
        spec.add_secret(&SecretName::new("web/KEY").unwrap());
        spec.data = Some(DataFolder::default());
        spec.limits.cpu_percent = Some(150);

        let (docker, podman) = requests_of(spec, "main").await;

        let config = &docker["HostConfig"];
        assert_eq!(docker["Entrypoint"], Value::Null, "the one of the image");
        assert_eq!(docker["Cmd"], json!(["--port=80", "/covey-data"]));
        let binds = [
            "/data/volumes/notes:/notes:rw,z",
            "/data/volumes/site:/www:ro,z",
            "/data:/covey-data:rw,z",
            "/data/volumes/site:/covey-data/volumes/site:ro,z",
        ];
        assert_eq!(config["Binds"], json!(binds));
        assert_eq!((&config["Memory"], &config["CpuQuota"]), (&json!(512 << 20), &json!(150_000)));

        let variables: Vec<String> = serde_json::from_value(docker["Env"].clone()).unwrap();
        assert!(variables.contains(&"KEY=web/KEY".to_owned()), "{variables:?}");
        let ui_port = variables.iter().find_map(|text| text.strip_prefix("UI=")).unwrap();
        assert_eq!(config["PortBindings"][format!("{ui_port}/tcp")][0]["HostPort"], ui_port);
        assert_ne!(config["PortBindings"]["80/tcp"][0]["HostPort"].as_str().unwrap(), "80");

        let hosts = ["cache", "host.docker.internal", "db.localhost", "db"];
        assert_eq!(config["ExtraHosts"], json!(hosts.map(|name| format!("{name}:10.88.0.1"))));
        assert_eq!(config["NetworkMode"], Value::Null);
        assert_eq!(podman["HostConfig"]["NetworkMode"], "pasta");
    }

    /// Returns the requests to Docker and to Podman for `web`, in a project with a service `db`.
    async fn requests(web: &Value) -> (Value, Value) {
        let services = json!({ "web": web, "db": { "image": "db", "secrets": ["db/PASSWORD"] } });
        let project: Project = serde_json::from_value(json!({ "services": services })).unwrap();
        requests_of(project.into_spec(Name::new("shop").unwrap(), vec![Port::default()]), "web")
            .await
    }

    /// Returns the requests to Docker and to Podman without root for the service `name`.
    async fn requests_of(mut spec: AgentSpec, name: &str) -> (Value, Value) {
        let Runtime::Project(project) = spec.runtime.clone() else { panic!("{spec:?}") };
        spec.depends_on = vec![Dependency { on: Name::new("db").unwrap(), loss: OnLoss::Ignore }];
        let mailbox = &Mailbox::new(&spec.limits);
        let (instance, _orders) = Instance::new(&spec, Epoch(7), None);
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([9; 32]), || Wall(7), folder.path().join("logs"));
        let log = logs.open(&spec.name);
        let secrets = &["web/KEY", "db/PASSWORD"].map(|name| {
            (SecretName::new(name).unwrap(), SecretValue::new(name.to_owned()).unwrap())
        });
        let ports = ports::publish_project(&spec.ports, &project).await.unwrap();
        let route = NodeRoute { address: "10.88.0.1".to_owned(), network_mode: None, bridge: None };
        let rootless_route = NodeRoute { network_mode: Some("pasta"), ..route.clone() };
        let docker = ProjectPlan {
            context: ProgramParts { instance: &instance, spec: &spec, mailbox, log: &log, secrets },
            project: &project,
            node: NodeId([9; 32]),
            prefix: "covey-shop-7",
            volumes: Path::new("/data/volumes"),
            ports: &ports,
            node_address: Some("10.89.0.1"),
            bridge_route: Some(&route),
            is_podman: false,
        };
        let podman = ProjectPlan { bridge_route: Some(&rootless_route), is_podman: true, ..docker };
        let service = &project.services[name];
        (docker.creation_body(name, service), podman.creation_body(name, service))
    }
}
