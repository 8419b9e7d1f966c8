//! Tests of projects.

use serde_json::{Value, json};

use super::*;
use crate::agent::SpecError;

#[test]
fn specification_of_a_project_has_its_secrets_volumes_and_stop_time() {
    let spec = spec(&json!({
        "db": { "image": "db", "volumes": ["db:/db"], "secrets": ["db/KEY"], "stop_ms": 60_000 },
        "web": { "image": "web", "secrets": ["web/KEY"], "depends_on": { "db": "healthy" } },
    }));

    assert_eq!(spec.check(), Ok(()));
    assert_eq!(spec.secrets.len(), 2);
    assert!(spec.data.is_some());
    assert_eq!(spec.stop_grace(), Duration::from_secs(80));
    assert!(AgentSpec { data: None, ..spec.clone() }.check().is_err());
    assert!(AgentSpec { secrets: Vec::new(), ..spec.clone() }.check().is_err());
    assert!(AgentSpec { ports: vec![Port::default()], ..spec }.check().is_err());
}

#[test]
fn services_start_after_their_dependencies_and_their_network() {
    let project = project(&json!({
        "a": { "image": "a", "network": { "service": "vpn" } },
        "b": { "image": "b", "depends_on": { "a": "started", "db": "healthy" } },
        "db": { "image": "db" },
        "vpn": { "image": "vpn" },
    }));

    assert_eq!(project.stages(), [vec!["db", "vpn"], vec!["a"], vec!["b"]]);
}

#[test]
fn invalid_service_is_named_in_the_error() {
    for service in [
        json!({}),
        json!({ "image": "a", "depends_on": { "missing": "started" } }),
        json!({ "image": "a", "depends_on": { "db": "completed" } }),
        json!({ "image": "a", "ports": [{ "name": "missing", "target": 80 }] }),
        json!({ "image": "a", "health": { "test": ["true"] } }),
        json!({ "image": "a", "labels": { "covey.node": "other" } }),
        json!({ "image": "a", "network": "host", "networks": { "b": {} } }),
        json!({ "image": "a", "options": { "Binds": ["/:/host"] } }),
        json!({ "image": "a", "bindings": [{ "number": 4_690, "target": 80, "further": 20 }] }),
        json!({ "image": "a", "digest": "sha256:12" }),
    ] {
        let db = json!({ "image": "db", "restart": "permanent" });

        let result = spec(&json!({ "a": service, "db": db })).check();

        let is_named = matches!(&result, Err(SpecError::Service { service, .. }) if service == "a");
        assert!(is_named, "{service}: {result:?}");
    }
}

#[test]
fn circle_of_services_is_refused() {
    let waiting_for = |other: &str| json!({ "image": "a", "depends_on": { other: "started" } });

    assert!(
        spec(&json!({ "a": waiting_for("b"), "b": waiting_for("a") }))
            .check()
            .is_err()
    );
}

#[test]
fn least_isolated_service_decides_the_isolation() {
    for (service, isolation) in [
        (json!({ "volumes": ["db:/db"] }), Isolation::Full),
        (json!({ "privileges": { "security_opt": ["no-new-privileges"] } }), Isolation::Full),
        (json!({ "volumes": ["/srv:/srv"] }), Isolation::SharedPaths),
        (json!({ "privileges": { "gpus": "all" } }), Isolation::SharedPaths),
        (json!({ "network": "host" }), Isolation::Unconfined),
        (json!({ "privileges": { "privileged": true } }), Isolation::Unconfined),
        (json!({ "privileges": { "cap_add": ["SYS_ADMIN"] } }), Isolation::Unconfined),
        (json!({ "privileges": { "devices": ["/dev/sda"] } }), Isolation::Unconfined),
    ] {
        let runtime = Runtime::Project(project(&json!({ "a": service, "b": {} })));

        assert_eq!(runtime.isolation(), isolation, "{service}");
    }
}

#[test]
fn external_volume_is_a_shared_path() {
    let mut project = project(&json!({ "a": { "volumes": ["db:/db"] } }));
    project.external_volumes.insert("db".to_owned());

    assert_eq!(project.isolation(), Isolation::SharedPaths);
}

#[test]
fn volumes_are_names_and_absolute_folders() {
    let check = |volume: &str| spec(&json!({ "a": { "image": "a", "volumes": [volume] } })).check();

    for volume in ["data:/data", "/srv/site:/www:ro", "/srv:/srv:rw,Z"] {
        assert_eq!(check(volume), Ok(()), "{volume}");
    }
    for volume in ["data", "./data:/data", "~/data:/data", "data:data", "a:/b:suid", ""] {
        assert_eq!(check(volume), Err(SpecError::Volume { volume: volume.to_owned() }));
    }
}

#[test]
fn standalone_project_has_one_service_that_the_agent_restarts() {
    let service = json!({ "image": "a", "restart": "temporary" });

    for (services, is_valid) in [
        (json!({ "a": service }), true),
        (json!({ "a": service, "b": service }), false),
        (json!({ "a": { "image": "a" } }), false),
    ] {
        let project = Project { standalone: true, ..project(&services) };
        let spec = project.into_spec(Name::new("a").unwrap(), Vec::new());

        assert_eq!(spec.check().is_ok(), is_valid, "{services}");
    }
}

fn project(services: &Value) -> Project {
    serde_json::from_value(json!({ "services": services })).unwrap()
}

fn spec(services: &Value) -> AgentSpec {
    project(services).into_spec(Name::new("shop").unwrap(), Vec::new())
}
