//! Tests of the generated files of a snapshot.

use covey_import::{DiskAccess, ImportOptions, ImportedSecret, Yaml, plan_file};
use covey_types::{
    agent::{DataFolder, MountClass, MountRecord, Port, PortReach},
    secret::{SecretName, SecretValue},
};
use serde_json::{Value, json};

use super::*;
use crate::manifest::{self, FORMAT, ManifestError};

const WIKI: &str = r#"
name: wiki
services:
  db:
    image: postgres:16
    container_name: database
    user: ${OWNER}
    env_file: ../shared.env
    labels: { traefik.enable: "true" }
    networks: [proxy]
    configs: [motd]
    depends_on: [debug]
    volumes: ["./db:/db", "../keys:/keys:ro", "store:/store:nocopy", "/films:/films", "nas:/nas"]
  debug: { image: debug, profiles: [debug] }
configs: { motd: { content: hello } }
networks: { proxy: { external: true } }
volumes: { store: {}, nas: { external: true } }
"#;

#[test]
fn copy_mounts_only_files_of_its_own_folder() {
    let files = files_of(&wiki(WIKI));

    let expected = json!([
        format!("./data/mounts/{}:/db", Project::mount_key("/srv/wiki/db")),
        format!("./data/mounts/{}:/keys:ro", Project::mount_key("/srv/keys")),
        "./data/volumes/store:/store",
        "./not-in-backup/films:/films",
        "./not-in-backup/nas:/nas",
        "./data/volumes/db.cache:/cache",
        "./files/db-0:/motd",
    ]);
    assert_eq!(parse(&files["compose.yaml"])["services"]["db"]["volumes"], expected);
    assert_eq!(files["files/db-0"], "hello");
}

#[test]
fn copy_shares_no_name_network_or_label_with_the_original() {
    let files = files_of(&wiki(WIKI));
    let copy = parse(&files["compose.yaml"]);
    let db = &copy["services"]["db"];

    assert_eq!(files[".env"], "COMPOSE_PROJECT_NAME=restored-wiki\n");
    assert!(copy["name"].is_null() && db["container_name"].is_null() && db["labels"].is_null());
    assert_eq!(copy["networks"], json!({ "default": {}, "proxy": {} }));
    assert_eq!(db["networks"], json!({ "proxy": { "aliases": ["database"] } }));
}

#[test]
fn replacement_keeps_names_networks_and_the_mounts_outside_the_backup() {
    let file = parse(&files_of(&wiki(WIKI))["compose.replace.yaml"]);
    let db = &file["services"]["db"];

    assert_eq!(db["container_name"], "database");
    assert_eq!(db["volumes"][3], "/films:/films");
    assert_eq!(file["networks"]["proxy"], json!({ "external": true }));
    assert_eq!(file["volumes"], json!({ "nas": { "external": true, "name": "nas" } }));
}

#[test]
fn copy_has_the_overrides_pins_and_secrets_that_were_in_effect() {
    let mut manifest = wiki(WIKI);
    let secret = manifest
        .secrets
        .iter_mut()
        .find(|secret| secret.name.variable() == "PASSWORD");
    secret.unwrap().value = SecretValue::new("new$\"\n".to_owned()).unwrap();

    let copy = parse(&files_of(&manifest)["compose.yaml"]);
    let db = &copy["services"]["db"];

    assert_eq!(db["environment"], json!(["PASSWORD=new$$\"\n"]));
    assert_eq!(db["image"], "postgres:16@sha256:1");
    assert_eq!((&db["user"], &db["init"]), (&json!("999"), &json!(true)));
    assert_eq!(db["depends_on"], json!({}));
    assert!(copy["services"]["debug"].is_null() && db["env_file"].is_null());
}

#[test]
fn stack_without_its_text_gets_the_same_services() {
    let mut manifest = wiki(WIKI);
    let written = parse(&files_of(&manifest)["compose.replace.yaml"]);

    manifest.sources = None;
    let generated = parse(&files_of(&manifest)["compose.replace.yaml"]);

    for key in ["container_name", "environment", "image", "init", "user", "volumes"] {
        assert_eq!(generated["services"]["db"][key], written["services"]["db"][key], "{key}");
    }
    assert_eq!(generated["services"]["db"]["networks"], json!({ "proxy": {} }));
    assert_eq!(generated["networks"]["proxy"]["external"], true);
}

#[test]
fn single_container_gets_its_data_folder_and_ports() {
    let mut manifest = AgentManifest { sources: None, ..wiki(WIKI) };
    let service = json!({ "image": "web", "command": ["${PORT}"], "volumes": ["data:/store"] });
    let spec = &mut manifest.agent.spec;
    spec.runtime = Runtime::standalone(serde_json::from_value(service).unwrap());
    spec.data = Some(DataFolder::default());
    spec.add_port(Port {
        number: Some(80),
        published: Some(8081),
        reach: PortReach::Lan,
        ..Port::default()
    });
    spec.add_port(Port { name: "admin".to_owned(), ..Port::default() });

    let copy = parse(&files_of(&manifest)["compose.yaml"]);
    let main = &copy["services"]["main"];

    assert_eq!(main["volumes"], json!(["./data/volumes/data:/store", "./data:/covey-data:z"]));
    assert_eq!(main["ports"], json!(["8081:80/tcp", "127.0.0.1::8001/tcp"]));
    assert_eq!(main["command"], json!(["80"]));
    let variables = json!(["COVEY_DATA=/covey-data", "PORT=80", "PORT_ADMIN=8001", "PORT_WEB=80"]);
    assert_eq!(main["environment"], variables);
}

#[test]
fn original_files_are_kept_with_their_variables_and_relative_mounts() {
    let files = files_of(&wiki(WIKI));

    assert_eq!(files["original/compose.yaml"], WIKI);
    assert_eq!(files["original/.env"].trim(), "OWNER=999");
    assert_eq!(files["original/outside/srv/shared.env"], "PASSWORD=old-password");
    let key = Project::mount_key("/srv/wiki/db");
    assert_eq!(files["original/db"], format!("../data/mounts/{key}"));
}

#[test]
fn mount_of_the_whole_project_folder_collides_with_nothing() {
    let text = "services: { db: { image: db, volumes: ['.:/app', './compose.yaml:/file'] } }";

    let files = files_of(&wiki(text));

    assert_eq!(files["original/compose.yaml"], text);
    assert!(!files.keys().any(|path| Path::new(path) == Path::new("original")));
}

#[test]
fn manifest_is_read_back_unless_its_format_is_newer() {
    let mut saved = wiki(WIKI);
    let read: AgentManifest = manifest::decode(files_of(&saved)[MANIFEST].as_bytes()).unwrap();
    assert_eq!((&read.agent.spec, &read.sources), (&saved.agent.spec, &saved.sources));
    assert!(!format!("{read:?}").contains("old-password"));

    saved.format += 1;
    let newer = manifest::decode::<AgentManifest>(files_of(&saved)[MANIFEST].as_bytes());
    assert_eq!(newer.unwrap_err(), ManifestError::Newer);
}

/// Returns the manifest of a stack in `/srv/wiki`, whose mounts below `/srv` are data.
fn wiki(text: &str) -> AgentManifest {
    let files = [
        ("/srv/wiki/compose.yaml", text),
        ("/srv/wiki/compose.override.yaml", "services: { db: { init: true } }"),
        ("/srv/shared.env", "PASSWORD=old-password"),
    ];
    let options = ImportOptions {
        files: files.map(|(path, text)| (path.into(), Some(text.to_owned()))).into(),
        environment: [("OWNER".to_owned(), "999".to_owned())].into(),
        disk: DiskAccess::None,
        ..ImportOptions::default()
    };
    let mut agent = plan_file(Path::new(files[0].0), &options).unwrap().agents.remove(0);

    let Runtime::Project(project) = &mut agent.spec.runtime else {
        panic!("no stack")
    };
    let db = project.services.get_mut("db").unwrap();
    db.digest = Some("sha256:1".to_owned());
    if let Some(value) = db.env.remove("PASSWORD") {
        let name = SecretName::new("wiki/db/PASSWORD").unwrap();
        db.secrets.push(name.clone());
        agent
            .secrets
            .push(ImportedSecret { name, value: SecretValue::new(value).unwrap() });
    }
    for source in project.clone().mount_sources() {
        if source.starts_with("/srv") {
            let record = MountRecord { class: MountClass::Data, ..MountRecord::default() };
            project.mounts.insert(source.to_owned(), record);
        }
    }

    let secrets = agent.secrets.iter().map(
        |secret| json!({ "name": secret.name, "value": secret.value, "audience": "operators" }),
    );
    let manifest = json!({
        "format": FORMAT, "name": "wiki", "time": 0, "data": DATA, "sources": agent.sources,
        "agent": { "spec": agent.spec, "should_run": true, "stopped_services": [] },
        "secrets": secrets.collect::<Value>(),
        "live_mounts": {}, "images": {}, "computers": {}, "left_out": [], "gaps": [],
    });
    serde_json::from_value(manifest).unwrap()
}

/// Returns the text of each generated file, and the target of each link.
fn files_of(manifest: &AgentManifest) -> BTreeMap<String, String> {
    let volumes = json!({ "db": { "/cache": "db.cache", "/store": "store" } });

    let mut files = BTreeMap::new();
    for entry in agent_files(manifest, &serde_json::from_value(volumes).unwrap()).unwrap() {
        let text = match entry.kind {
            SourceKind::File(content) => io::read_to_string((content.open)().unwrap()).unwrap(),
            SourceKind::Symlink { target } => target.display().to_string(),
            SourceKind::Directory => String::new(),
        };
        files.insert(entry.path.display().to_string(), text);
    }
    files
}

fn parse(text: &str) -> Value {
    Yaml::read(text, |text| Ok(text.to_owned())).unwrap().to_json()
}
