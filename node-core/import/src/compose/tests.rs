//! Compares the reading of compose files with the recorded output of `docker compose config`.
//!
//! Each line of `corpus.jsonl` has the files of a folder, and the output of Compose 5.5.1 for them
//! in JSON, with `FOLDER` for that folder and `/home/ann` as `HOME`. The first 39 projects
//! are from <https://github.com/docker/awesome-compose> (CC0 1.0).

use std::{collections::BTreeMap, fs, path::Path};

use covey_types::agent::{
    Isolation, PortProtocol, PortReach, ProjectService, Runtime, ServiceNetwork,
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    ImportAccess, ImportOptions, ImportPlan, plan_file, plan_text,
    tests::{cluster_of, summary},
};

#[derive(Deserialize)]
struct Case {
    name: String,
    /// File that Compose finds in the folder.
    file: String,
    files: BTreeMap<String, String>,
    config: Value,
}

#[test]
fn reading_equals_that_of_compose_or_the_plan_names_the_difference() {
    let cases = cases();
    assert!(cases.len() >= 50);
    for (name, plan, config) in cases {
        let Runtime::Project(project) = &plan.agents[0].spec.runtime else {
            panic!("{name}")
        };
        let services = config["services"].as_object().unwrap();
        assert_eq!(project.services.len(), services.len(), "{name}");
        for (service, expected) in services {
            let actual = as_config(&plan, &project.services[service]);
            let notes = plan.notes.0.iter().filter(|note| note.services.contains(service));
            let notes: Vec<&str> = notes.map(|note| note.text.as_str()).collect();
            for (key, value) in expected.as_object().unwrap() {
                let is_named = notes.iter().any(|note| note.contains(key.as_str()));
                let context = format!("{name}: {service}: {key}: {notes:?}");
                match actual.get(key) {
                    Some(actual) => assert_eq!(*actual, simplify(key, value), "{context}"),
                    None if key == "networks" => {}
                    None => {
                        assert!(is_named || plan.agents[0].taken_over.contains(key), "{context}");
                    }
                }
            }
        }
    }
}

#[test]
fn export_of_each_project_gives_the_same_cluster_and_a_second_apply_changes_nothing() {
    for (name, plan, _) in cases() {
        let cluster = cluster_of(&plan);

        let exported =
            plan_text(Path::new("all.yaml"), cluster.export().text, &ImportOptions::default());

        let exported = exported.unwrap();
        assert_eq!(cluster_of(&exported).agents, cluster.agents, "{name}");
        let unchanged = [format!("Keep {}", plan.agents[0].spec.name)];
        assert_eq!(summary(&cluster.compare(&plan)), unchanged, "{name}");
        assert_eq!(summary(&cluster.compare(&exported)), unchanged, "{name}");
    }
}

#[test]
fn first_web_port_gets_the_name_and_each_published_port_keeps_its_number_and_reach() {
    let text = "name: db
services:
  db: { image: x, expose: [5432], ports: ['127.0.0.1:5433:5432'] }
  web:
    image: x
    ports:
      - { target: 80, published: 8910, x-covey: { hosts: [a.example.org] } }
      - 8443:443";

    let plan = plan_text(Path::new("compose.yaml"), text.to_owned(), &ImportOptions::default());

    let ports = plan.unwrap().agents.remove(0).spec.ports;
    let fields = ports
        .iter()
        .map(|port| (port.protocol, port.number, port.published, port.reach));
    assert_eq!(
        fields.collect::<Vec<_>>(),
        [
            (PortProtocol::Tcp, Some(5433), None, PortReach::Cluster),
            (PortProtocol::Http, None, Some(8910), PortReach::Lan),
            (PortProtocol::Tcp, Some(8443), None, PortReach::Lan),
        ]
    );
    assert_eq!(ports[1].hosts, ["a.example.org"]);
}

#[test]
fn only_the_ports_that_covey_uses_are_refused() {
    let is_accepted =
        |port| plan_services(&format!("a: {{ image: a, ports: ['{port}:80'] }}")).is_ok();

    assert_eq!([4_702, 4_709, 4_711].map(is_accepted), [false, false, true]);
}

#[test]
fn port_of_a_setup_step_leads_to_the_server_that_follows_it() {
    let plan = plan_services(
        "init: { image: a, ports: ['80:80'] },
         web: { image: b, ports: ['80:80'],
                depends_on: { init: { condition: service_completed_successfully } } }",
    );

    let spec = plan.unwrap().agents.remove(0).spec;
    assert_eq!((spec.ports.len(), spec.bindings().count()), (1, 2));
    assert_eq!(spec.compose_project().unwrap().target_of("web"), Some(("web", Some(80))));
}

#[test]
fn dependency_must_be_in_the_file_but_may_belong_to_a_profile() {
    let web = "web: { image: a, depends_on: [db] }";

    assert!(
        plan_services(web)
            .unwrap_err()
            .contains("db is not among the `services`")
    );
    assert!(plan_services(&format!("{web}, db: {{ image: b, profiles: [full] }}")).is_ok());
}

#[test]
fn ninety_services_share_the_secrets_of_their_environment_file() {
    let mut services = serde_json::Map::new();
    for number in 0..90 {
        let own: BTreeMap<_, _> = (0..5)
            .map(|key| (format!("APP{key}_TOKEN"), format!("token-{number}")))
            .collect();
        let service = json!({
            "image": "app",
            "env_file": "shared.env",
            "environment": own,
            "ports": [format!("{}:80", 9_000 + number)],
            "volumes": [format!("./app{number}:/config")],
        });
        services.insert(format!("app{number}"), service);
    }
    let lines: Vec<_> = (0..90).map(|line| format!("SETTING_{line}=value{line}")).collect();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    fs::write(&file, json!({ "name": "home", "services": services }).to_string()).unwrap();
    fs::write(folder.path().join("shared.env"), lines.join("\n")).unwrap();

    let plan = plan_file(&file, &ImportOptions::default()).unwrap();

    let spec = &plan.agents[0].spec;
    assert_eq!((spec.secrets.len(), spec.ports.len()), (0, 90));
    assert_eq!(spec.limits.start_ms, 9 * 60_000);
    let last = as_config(&plan, &spec.compose_project().unwrap().services["app89"]);
    assert_eq!(last["environment"]["SETTING_7"], "value7");
    assert_eq!(last["environment"]["APP0_TOKEN"], "token-89");
}

#[test]
fn too_many_variables_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let lines: Vec<_> = (0..50_000).map(|line| format!("V{line}=value{line}")).collect();
    fs::write(folder.path().join("a"), lines.join("\n")).unwrap();
    let file = folder.path().join("compose.yaml");
    fs::write(&file, "{ name: home, services: { a: { image: app, env_file: a } } }").unwrap();

    let error = plan_file(&file, &ImportOptions::default()).unwrap_err();

    let limit = "50000 environment variables, and the limit is 4096";
    assert!(error.message.contains(limit), "{}", error.message);
}

#[test]
fn hooks_count_towards_the_access_and_the_stop_time() {
    let plan = plan_services(
        "a: { image: a, pre_stop: [{ command: [flush] }],
              post_start: [{ command: 'chown -R 1 /d', user: root, privileged: true,
                             environment: [A=1] }] }",
    );

    let agent = plan.unwrap().agents.remove(0);
    let hook = &agent.spec.compose_project().unwrap().services["a"].post_start[0];
    assert_eq!(hook.command, ["chown", "-R", "1", "/d"]);
    assert_eq!((hook.user.as_deref(), &*hook.environment["A"]), (Some("root"), "1"));
    assert!(
        agent
            .access
            .contains(&ImportAccess::Command { line: "flush".to_owned() })
    );
    assert_eq!(agent.spec.runtime.isolation(), Isolation::Unconfined);
    assert_eq!(agent.spec.stop_grace().as_secs(), 25);
}

fn plan_services(services: &str) -> Result<ImportPlan, String> {
    let text = format!("name: app\nservices: {{ {services} }}");
    plan_text(Path::new("compose.yaml"), text, &ImportOptions::default())
        .map_err(|error| error.message)
}

/// Returns the name of each case, its plan, and the output of Compose.
fn cases() -> Vec<(String, ImportPlan, Value)> {
    let read = |line: &str| {
        let Case { name, file, files, config } = serde_json::from_str(line).unwrap();
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().canonicalize().unwrap().join(&name);
        for (path, text) in files {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let environment = [("HOME".to_owned(), "/home/ann".to_owned())].into();
        let options = ImportOptions { environment, ..ImportOptions::default() };
        let plan = plan_file(&folder.join(file), &options).unwrap();
        // Compose escapes each `$` in its output.
        let config = config
            .to_string()
            .replace("FOLDER", folder.to_str().unwrap())
            .replace("$$", "$");
        (name, plan, serde_json::from_str::<Value>(&config).unwrap())
    };
    include_str!("corpus.jsonl").lines().map(read).collect()
}

/// Returns the values of a service under the keys of Compose, in the form of [`simplify`].
fn as_config(plan: &ImportPlan, service: &ProjectService) -> Value {
    let agent = &plan.agents[0];
    let mut environment = service.env.clone();
    for secret in agent
        .secrets
        .iter()
        .filter(|secret| service.secrets.contains(&secret.name))
    {
        environment.insert(secret.name.variable().to_owned(), secret.value.reveal().to_owned());
    }
    for secret in service.files.iter().filter_map(|file| file.secret.as_ref()) {
        environment.remove(secret.variable());
    }
    let ports = service.bindings.iter().flat_map(|binding| {
        let pairs = binding.pairs();
        pairs.map(|(number, target)| json!([target, number, binding.protocol, binding.address]))
    });
    let entrypoint: Vec<_> = service.entrypoint.iter().skip_while(|word| word.is_empty()).collect();
    let volumes = service
        .volumes
        .iter()
        .filter(|volume| !volume.contains(":/run/secrets/"));
    let volumes = volumes.map(|volume| {
        let parts: Vec<&str> = volume.split(':').collect();
        let is_read_only = parts.get(2).is_some_and(|options| options.contains("ro"));
        let source = Some(parts[0]).filter(|source| source.starts_with('/'));
        json!([source, parts[1].trim_end_matches('/'), is_read_only])
    });
    let mut config = json!({
        "image": service.image,
        "command": service.command,
        "entrypoint": entrypoint,
        "environment": environment,
        "user": service.user,
        "working_dir": service.folder,
        "hostname": service.hostname,
        "labels": service.labels,
        "dns": service.dns,
        "cap_add": service.privileges.cap_add,
        "sysctls": service.privileges.sysctls,
        "healthcheck": service.health.test,
        "depends_on": service.depends_on.keys().collect::<Vec<_>>(),
        "volumes": volumes.collect::<Vec<_>>(),
    });
    if service.network == ServiceNetwork::Project {
        config["ports"] = ports.collect();
    }
    config
}

/// Returns the part of a value of Compose that a project has in the same form.
fn simplify(key: &str, value: &Value) -> Value {
    let entries = || value.as_array().unwrap().iter();
    let port = |port: &Value| {
        let first = port["published"].as_str().and_then(|range| range.split('-').next());
        let published = first.map(|number| number.parse::<u16>().unwrap());
        json!([port["target"], published, port["protocol"], port["host_ip"]])
    };
    let volume = |volume: &Value| {
        let source = (volume["type"] == "bind").then_some(&volume["source"]);
        let source = source.map(|path| path.as_str().unwrap().trim_end_matches('/'));
        let target = volume["target"].as_str().unwrap().trim_end_matches('/');
        json!([source, target, volume["read_only"] == true])
    };
    match key {
        "command" | "entrypoint" if value.is_null() => json!([]),
        "healthcheck" => Some(value["test"].clone())
            .filter(Value::is_array)
            .unwrap_or(json!([])),
        "depends_on" => value.as_object().unwrap().keys().cloned().collect(),
        "environment" => {
            let variables = value.as_object().unwrap().clone().into_iter();
            variables.filter(|(_, value)| !value.is_null()).collect()
        }
        "ports" => entries().map(port).collect(),
        "volumes" => entries()
            .filter(|entry| entry["type"] != "tmpfs")
            .map(volume)
            .collect(),
        _ => value.clone(),
    }
}
