//! Tests of the request that creates a container.

use covey_types::{
    Epoch, Name, Wall,
    agent::{AgentSpec, Dependency, OnLoss, Port, Runtime},
    secret::{SecretName, SecretValue},
};

use super::*;
use crate::{
    log::AgentLogStore,
    runtime::{
        container::{project::relays, route::NodeRoute},
        instance::Instance,
        mailbox::Mailbox,
    },
};

#[tokio::test]
async fn service_gets_its_own_ports_secrets_and_volumes() {
    let web = json!({
        "image": "web",
        "secrets": ["web/KEY"],
        "volumes": ["site:/www:ro", "/srv:/srv"],
        "networks": { "default": { "aliases": ["front"] } },
        "ports": [{ "name": "web", "target": 80 }],
        "bindings": [{ "number": 5_353, "target": 53, "protocol": "udp" }],
        "extra_hosts": ["computer:host-gateway"],
    });

    let (request, _) = requests(&web).await;

    let config = &request["HostConfig"];
    assert_eq!(config["Binds"], json!(["/data/volumes/site:/www:ro,z", "/srv:/srv"]));
    assert_eq!(config["PortBindings"]["80/tcp"][0]["HostIp"], "127.0.0.1");
    let udp = json!([{ "HostIp": "", "HostPort": "5353" }]);
    assert_eq!(config["PortBindings"]["53/udp"], udp);
    let hosts = ["computer:10.89.0.1", "db.localhost:10.89.0.1"];
    assert_eq!(config["ExtraHosts"], json!(hosts), "the service db hides the agent db");
    let endpoint = &request["NetworkingConfig"]["EndpointsConfig"]["covey-shop-7_default"];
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

#[tokio::test]
async fn engine_publishes_a_relayed_port_only_on_loopback() {
    let web = json!({
        "ports": [{ "name": "web", "target": 80 }],
        "bindings": [{ "number": 81, "target": 80 }, { "number": 2_200, "target": 22 }],
    });
    let project: Project = serde_json::from_value(json!({ "services": { "web": web } })).unwrap();
    let port = Port { published: Some(81), ..Port::default() };
    let mut spec = project.into_spec(Name::new("shop").unwrap(), vec![port]);
    spec.data = Some(DataFolder { synchronous: true, ..DataFolder::default() });

    let (docker, _) = requests_of(spec, "web").await;

    let bindings = &docker["HostConfig"]["PortBindings"];
    let private = &bindings["80/tcp"][0]["HostPort"];
    assert_ne!(private, "81");
    assert_eq!(bindings["80/tcp"], json!([{ "HostIp": "127.0.0.1", "HostPort": private }]));
    assert_eq!(bindings["22/tcp"], json!([{ "HostIp": "", "HostPort": "2200" }]));
    assert_eq!(docker["Labels"][RELAYED_LABEL], "81");
}

/// Returns the requests to Docker and to Podman for `web`, in a project with a service `db`.
async fn requests(web: &Value) -> (Value, Value) {
    let services = json!({ "web": web, "db": { "image": "db", "secrets": ["db/PASSWORD"] } });
    let project: Project = serde_json::from_value(json!({ "services": services })).unwrap();
    requests_of(project.into_spec(Name::new("shop").unwrap(), vec![Port::default()]), "web").await
}

/// Returns the requests to Docker and to Podman without root for the service `name`.
async fn requests_of(mut spec: AgentSpec, name: &str) -> (Value, Value) {
    let Runtime::Project(project) = spec.runtime.clone() else {
        panic!("{spec:?}")
    };
    spec.depends_on = vec![Dependency { on: Name::new("db").unwrap(), loss: OnLoss::Ignore }];
    let mailbox = &Mailbox::new(&spec.limits, None);
    let (instance, _orders) = Instance::new(&spec, Epoch(7), None);
    let folder = tempfile::tempdir().unwrap();
    let logs = AgentLogStore::new(NodeId([9; 32]), || Wall(7), folder.path().join("logs"));
    let log = logs.open(&spec.name);
    let secrets = &["web/KEY", "db/PASSWORD"]
        .map(|name| (SecretName::new(name).unwrap(), SecretValue::new(name.to_owned()).unwrap()));
    let (ports, relays) = relays::assign(&spec, &project, &BTreeMap::new()).await.unwrap();
    let route = NodeRoute { address: "10.88.0.1".to_owned(), network_mode: None, bridge: None };
    let rootless_route = NodeRoute { network_mode: Some("pasta"), ..route.clone() };
    let [networks, rootless] = [route, rootless_route].map(|route| {
        let mut networks = ProjectNetworks::default();
        networks
            .node_addresses
            .insert("default".to_owned(), "10.89.0.1".to_owned());
        networks.bridge_route = Some(route);
        networks
    });
    let docker = ProjectPlan {
        context: RunContext { instance: &instance, spec: &spec, mailbox, log: &log, secrets },
        project: &project,
        node: NodeId([9; 32]),
        prefix: "covey-shop-7",
        volumes: &MountSources::in_folder("/data".into()),
        ports: &ports,
        relays: &relays,
        networks: &networks,
        is_podman: false,
    };
    let podman = ProjectPlan { networks: &rootless, is_podman: true, ..docker };
    let service = &project.services[name];
    (docker.creation_body(name, service), podman.creation_body(name, service))
}
