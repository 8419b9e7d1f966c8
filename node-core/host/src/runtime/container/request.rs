//! Request that creates the container of an instance.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use covey_types::{
    NodeId,
    agent::{AgentLimits, AgentSpec, Container, DataFolder},
};
use serde_json::{Value, json};

use super::{cpu_limit, route::NodeRoute};
use crate::runtime::{
    ports::{self, AssignedPort},
    programs::ProgramParts,
};

/// Label with the id of the node that created a container.
pub(super) const NODE_LABEL: &str = "covey.node";
/// Maximum size of the log that the engine keeps. It can be small, because the node reads it at
/// once and keeps its own.
pub(super) const LOG_SIZE: &str = "10m";
/// Host name under which containers reach the machine of the node.
const NODE_NAME: &str = "host.docker.internal";

/// Returns the body of the request that creates the container.
pub(super) fn creation_body(
    context: ProgramParts<'_>,
    container: &Container,
    node: NodeId,
    route: &NodeRoute,
    ports: &[AssignedPort],
) -> Value {
    let mut substitutions = ports::variables(ports);
    if context.spec.data.is_some() {
        substitutions.insert(DataFolder::VARIABLE, DataFolder::CONTAINER_PATH.to_owned());
    }
    let expand_all = |words: &[String]| -> Vec<String> {
        words.iter().map(|word| ports::expand(word, &substitutions)).collect()
    };
    // An empty list would remove the entry point of the image.
    let entrypoint = (!container.entrypoint.is_empty()).then(|| expand_all(&container.entrypoint));
    let variables = context.variables(node, &container.env, &substitutions);
    let variables: Vec<_> =
        variables.into_iter().map(|(name, value)| format!("{name}={value}")).collect();
    let mut port_bindings = BTreeMap::<_, Vec<_>>::new();
    for port in ports {
        let binding = json!({
            "HostIp": Ipv4Addr::LOCALHOST,
            "HostPort": port.local.number.to_string(),
        });
        port_bindings.entry(format!("{}/tcp", port.own_number())).or_default().push(binding);
    }
    let exposed_ports: BTreeMap<_, _> =
        port_bindings.keys().map(|port| (port, json!({}))).collect();
    let memory = match context.spec.limits.memory_mib {
        AgentLimits::MAX_MEMORY_MIB => 0,
        mib => u64::from(mib) << 20,
    };
    let names = host_names(context.spec, container);
    // A route that needs a special network mode is set up only for containers that connect to other
    // agents.
    let has_route = route.network_mode.is_none() || !names.is_empty();
    let hosts = names.iter().map(String::as_str).chain([NODE_NAME]).filter(|_| has_route);
    let hosts: Vec<_> = hosts.map(|name| format!("{name}:{}", route.address)).collect();
    json!({
        "Image": container.image,
        "Entrypoint": entrypoint,
        "Cmd": expand_all(&container.command),
        "Env": variables,
        "User": container.user,
        "WorkingDir": container.folder,
        "ExposedPorts": exposed_ports,
        "Labels": {
            NODE_LABEL: node,
            "covey.agent": context.spec.name,
            "covey.epoch": context.instance.epoch,
        },
        "HostConfig": {
            "Binds": container.volumes,
            "PortBindings": port_bindings,
            "NetworkMode": route.network_mode.filter(|_| has_route),
            "ExtraHosts": hosts,
            "Memory": memory,
            "CpuQuota": cpu_limit::quota(context.spec.limits.cpu_percent),
            "LogConfig": { "Type": "json-file", "Config": { "max-size": LOG_SIZE } },
        },
    })
}

/// Returns the host names of the agents that the container connects to. `NAME.localhost` is the
/// name in the address of an agent that serves HTTP.
fn host_names(spec: &AgentSpec, container: &Container) -> BTreeSet<String> {
    let agents =
        spec.depends_on.iter().filter_map(|dependency| dependency.on.as_str().rsplit('/').next());
    let addresses = agents.clone().map(|agent| format!("{agent}.localhost"));
    addresses.chain(agents.map(str::to_owned)).chain(container.hosts.iter().cloned()).collect()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use covey_types::{
        Epoch, Name, Wall,
        agent::{Dependency, OnLoss, Port, PortProtocol, Runtime},
        secret::{SecretName, SecretValue},
    };

    use super::*;
    use crate::{
        log::AgentLogStore,
        runtime::{instance::Instance, mailbox::Mailbox},
    };

    #[tokio::test]
    async fn ports_are_published_on_loopback_and_known_by_their_number_in_the_container() {
        let container = Container {
            image: "ada/notes:2".to_owned(),
            command: vec!["--port=${PORT}".to_owned()],
            env: BTreeMap::from([("UI".to_owned(), "http://localhost:${PORT_UI}".to_owned())]),
            volumes: vec!["notes:/data".to_owned()],
            hosts: vec!["cache".to_owned()],
            user: Some("1000:1000".to_owned()),
            ..Container::default()
        };
        let free_port = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .and_then(|free_port| free_port.local_addr());
        let free_port = free_port.unwrap().port();
        let name = Name::new("notes").unwrap();
        let mut spec = AgentSpec::new(name, Runtime::Container(container.clone()));
        spec.ports = vec![
            Port { number: Some(80), ..Port::default() },
            Port { name: "ui".to_owned(), ..Port::default() },
            Port {
                name: "tcp".to_owned(),
                protocol: PortProtocol::Tcp,
                number: Some(free_port),
                ..Port::default()
            },
        ];
        spec.limits.cpu_percent = Some(150);
        spec.depends_on =
            vec![Dependency { on: Name::new("shop/db").unwrap(), loss: OnLoss::Ignore }];
        let mailbox = &Mailbox::new(&spec.limits);
        let (instance, _orders) = Instance::new(&spec, Epoch(7), None);
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([9; 32]), || Wall(7), folder.path().join("logs"));
        let log = logs.open(&spec.name);
        let value = SecretValue::new("correct horse".to_owned()).unwrap();
        let secrets = &[(SecretName::new("API_TOKEN").unwrap(), value)];
        let context =
            ProgramParts { instance: &instance, spec: &spec, mailbox, log: &log, secrets };
        let ports = ports::publish(&spec.ports).await.unwrap();

        let address = "10.88.0.1".to_owned();
        let network_mode = None;
        let route = NodeRoute { address, network_mode, bridge: None };

        let request = creation_body(context, &container, NodeId([9; 32]), &route, &ports);

        let [web, ui, tcp] = [0, 1, 2].map(|index| ports[index].local.number.to_string());
        assert_ne!(web, "80");
        assert_eq!(request["Entrypoint"], Value::Null, "the one of the image");
        assert_eq!(request["Cmd"], json!(["--port=80"]));
        assert_eq!((&request["User"], &request["WorkingDir"]), (&json!("1000:1000"), &Value::Null));
        let binding = |number: &str| json!([{ "HostIp": "127.0.0.1", "HostPort": number }]);
        assert_eq!(
            request["HostConfig"]["PortBindings"],
            json!({
                "80/tcp": binding(&web),
                format!("{ui}/tcp"): binding(&ui),
                format!("{tcp}/tcp"): binding(&tcp),
            })
        );
        assert_eq!(spec.ports[2].number, Some(ports[2].local.number));
        let hosts = ["cache", "db", "db.localhost", "host.docker.internal"];
        let hosts = hosts.map(|name| format!("{name}:10.88.0.1"));
        assert_eq!(request["HostConfig"]["ExtraHosts"], json!(hosts));
        assert_eq!(request["HostConfig"]["Memory"], 512 << 20);
        assert_eq!(request["HostConfig"]["CpuQuota"], 150_000);
        assert_eq!(request["Labels"]["covey.epoch"], "7");
        let variables = request["Env"].as_array().unwrap();
        let ui = format!("UI=http://localhost:{ui}");
        for variable in [&*ui, "COVEY_AGENT=notes", "API_TOKEN=correct horse"] {
            assert!(variables.contains(&json!(variable)), "{variables:?}");
        }
    }
}
