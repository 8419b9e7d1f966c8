//! Request that creates the container of a service.

use std::{collections::BTreeMap, net::Ipv4Addr, path::Path};

use covey_types::{
    NodeId,
    agent::{
        AgentLimits, PortReach, Project, ProjectService, ServiceGpus, ServiceNetwork,
        ServicePrivileges, image::reference,
    },
};
use serde_json::{Value, json};

use super::volumes::Mount;
use crate::runtime::{
    container::request::{LOG_SIZE, NODE_LABEL},
    ports::AssignedPort,
    programs::ProgramParts,
};

/// Ending of an entry of `extra_hosts` that stands for the computer.
pub(super) const HOST_GATEWAY: &str = ":host-gateway";

/// Values that all containers of an instance share.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProjectPlan<'a> {
    pub(super) context: ProgramParts<'a>,
    pub(super) project: &'a Project,
    pub(super) node: NodeId,
    /// Name of the network, and beginning of the names of the containers.
    pub(super) prefix: &'a str,
    /// Folder that contains the named volumes.
    pub(super) volumes: &'a Path,
    /// Published ports, in the order of the specification.
    pub(super) ports: &'a [AssignedPort],
    /// Address at which the network of the project reaches the node.
    pub(super) node_address: Option<&'a str>,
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
        let variables = context.variables(self.node, &service.env, &BTreeMap::new());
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
        // An empty list would remove the entry point of the image.
        let entrypoint = Some(&service.entrypoint).filter(|words| !words.is_empty());
        json!({
            "Image": image(service),
            "Entrypoint": entrypoint,
            "Cmd": service.command,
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
        let network_mode = match &service.network {
            ServiceNetwork::Project => self.prefix.to_owned(),
            ServiceNetwork::Host => "host".to_owned(),
            ServiceNetwork::None => "none".to_owned(),
            ServiceNetwork::Service(owner) => {
                format!("container:{}", container_name(self.prefix, owner))
            }
        };
        let tmpfs =
            service.tmpfs.iter().map(|text| text.split_once(':').unwrap_or((text.as_str(), "")));
        let tmpfs: BTreeMap<&str, &str> = tmpfs.collect();
        let ulimits: Vec<Value> = service
            .ulimits
            .iter()
            .map(|(name, limit)| json!({ "Name": name, "Soft": limit.soft, "Hard": limit.hard }))
            .collect();
        let binds: Vec<String> = service.volumes.iter().map(|text| self.bind(text)).collect();
        let privileges = &service.privileges;
        let (devices, device_requests) = self.devices(privileges);
        json!({
            "Binds": binds,
            "Tmpfs": tmpfs,
            "ReadonlyRootfs": service.read_only,
            "NetworkMode": network_mode,
            "PortBindings": bindings,
            "ExtraHosts": self.extra_hosts(service),
            "Dns": service.dns,
            "Init": service.init,
            "Memory": memory,
            // Microseconds in each period of 100 ms.
            "CpuQuota": service.cpu_millis.map_or(0, |millis| u64::from(millis) * 100),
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
        if service.network != ServiceNetwork::Project {
            return bindings;
        }
        let mut add = |port: String, address: Ipv4Addr, number: u16| {
            let binding = json!({ "HostIp": address, "HostPort": number.to_string() });
            bindings.entry(port).or_default().push(binding);
        };
        for (port, assigned_port) in self.context.spec.ports.iter().zip(self.ports) {
            if let Some(link) = service.ports.iter().find(|link| link.name == port.name) {
                add(
                    format!("{}/tcp", link.target),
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
            ServiceNetwork::Host => Some("127.0.0.1"),
            ServiceNetwork::None | ServiceNetwork::Service(_) => None,
        };
        let Some(address) = address else { return service.extra_hosts.clone() };
        let resolve = |host: &String| match host.strip_suffix(HOST_GATEWAY) {
            Some(name) => format!("{name}:{address}"),
            None => host.clone(),
        };
        let mut hosts: Vec<String> = service.extra_hosts.iter().map(resolve).collect();
        for dependency in &self.context.spec.depends_on {
            let agent = dependency.on.as_str().rsplit('/').next().unwrap_or_default();
            hosts.push(format!("{agent}.localhost:{address}"));
            if !self.project.services.contains_key(agent) {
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
        agent::{Dependency, OnLoss, Port},
        secret::{SecretName, SecretValue},
    };

    use super::*;
    use crate::{
        log::AgentLogStore,
        runtime::{instance::Instance, mailbox::Mailbox, ports},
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

    /// Returns the requests to Docker and to Podman for `web`, in a project with a service `db`.
    async fn requests(web: &Value) -> (Value, Value) {
        let services = json!({ "web": web, "db": { "image": "db", "secrets": ["db/PASSWORD"] } });
        let project: Project = serde_json::from_value(json!({ "services": services })).unwrap();
        let mut spec = project.clone().into_spec(Name::new("shop").unwrap(), vec![Port::default()]);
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
        let docker = ProjectPlan {
            context: ProgramParts { instance: &instance, spec: &spec, mailbox, log: &log, secrets },
            project: &project,
            node: NodeId([9; 32]),
            prefix: "covey-shop-7",
            volumes: Path::new("/data/volumes"),
            ports: &ports,
            node_address: Some("10.89.0.1"),
            is_podman: false,
        };
        let podman = ProjectPlan { is_podman: true, ..docker };
        let service = &project.services["web"];
        (docker.creation_body("web", service), podman.creation_body("web", service))
    }
}
