//! Decides whether a stack starts a retained container again, or creates a new one.
//!
//! Compose keeps a container through a stop or a reboot, and with it the files that it wrote
//! outside of its volumes. A stack does the same if it would create exactly that container again.
//! Labels record what the container was created from, because they last as long as it does.
//!
//! The state of the data plays no part. A container names its mounts by path or volume, and the
//! engine resolves them at each start, after the node has prepared the data folder.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, TcpListener},
};

use covey_types::agent::{AgentSpec, Project, ProjectService};
use serde_json::{Value, json};

use super::changes::has_image_id;
use crate::runtime::{
    container::{
        cleanup::SETTINGS_LABEL,
        engine::{Engine, EngineError, NODE_LABEL},
        inspection::Inspection,
    },
    resources::RuntimeResources,
    stack_table::StackRecord,
};

/// Label with the numbers of a container's ports on the computer, as a JSON object.
const PORTS_LABEL: &str = "covey.port-numbers";

/// Returns `true` if the containers of an agent are retained at its end. That takes the names of
/// Compose, because other names change with each start.
fn retains_containers(spec: &AgentSpec) -> bool {
    spec.outlives_node() && spec.compose_project().is_some()
}

/// Returns the numbers that the node once chose for the ports of retained containers, as far as
/// they are still free. A container cannot change its numbers.
pub(super) async fn port_numbers(
    engine: &Engine,
    project: &Project,
    record: &StackRecord,
) -> Result<BTreeMap<String, u16>, EngineError> {
    let mut numbers = BTreeMap::<String, u16>::new();
    if !retains_containers(&record.spec) {
        return Ok(numbers);
    }

    for service in project.services.keys() {
        let name = project.container_name(&record.prefix, service);
        if !record.services.contains_key(service)
            && let Some(found) = engine.find_container(&name).await?
            && let Some(text) = found.label(PORTS_LABEL)
        {
            numbers.extend(serde_json::from_str::<BTreeMap<String, u16>>(text).unwrap_or_default());
        }
    }

    // A number in the specification prevails, because it may have been edited.
    for port in &record.spec.ports {
        if project.bound_number(port).or(port.number).is_some() {
            numbers.remove(&port.name);
        }
    }
    numbers.retain(|_, number| TcpListener::bind((Ipv4Addr::LOCALHOST, *number)).is_ok());
    Ok(numbers)
}

/// Adds the labels by which a later start recognizes the container to its creation `request`.
pub(super) async fn add_labels(
    engine: &Engine,
    spec: &AgentSpec,
    ports: &BTreeMap<String, u16>,
    request: &mut Value,
) -> Result<(), EngineError> {
    // An empty label overrides the one that an image inherits from a committed container.
    let mut hash = String::new();
    if retains_containers(spec) {
        let mut hasher = blake3::Hasher::new();
        hasher.update(lasting_settings(request).to_string().as_bytes());

        for path in bound_objects(request) {
            match engine.get::<Value>(&path).await {
                Ok(object) => {
                    let id = object.get("Id").and_then(Value::as_str).unwrap_or_default();
                    hasher.update(id.as_bytes());
                }
                // The creation reports a missing object.
                Err(EngineError::Missing(_)) => {}
                Err(error) => return Err(error),
            }
        }
        hash = hasher.finalize().to_string();
    }

    if let Some(Value::Object(labels)) = request.get_mut("Labels") {
        labels.insert(SETTINGS_LABEL.to_owned(), hash.into());
        labels.insert(PORTS_LABEL.to_owned(), json!(ports).to_string().into());
    }
    Ok(())
}

/// Returns the retained container `name`, if it is what the labelled `request` would create.
pub(super) async fn find(
    programs: &RuntimeResources,
    engine: &Engine,
    name: &str,
    service: &ProjectService,
    request: &Value,
) -> Result<Option<Inspection>, EngineError> {
    let label = |key: &str| request.get("Labels")?.get(key)?.as_str();
    if label(SETTINGS_LABEL).is_none_or(str::is_empty) {
        return Ok(None);
    }
    let Some(found) = engine.find_container(name).await? else {
        return Ok(None);
    };

    let has_settings = [NODE_LABEL, SETTINGS_LABEL]
        .into_iter()
        .all(|key| found.label(key) == label(key));
    // The creation of a container that never ran may have been interrupted.
    let is_available = found.started_ns().is_some()
        && !found.is_running()
        && !programs.ended.has_container(&found.id);

    // The image is not in the hash, because Watchtower copies the labels to another image.
    let fits = has_settings && is_available && has_image_id(engine, service, &found.image).await?;
    Ok(fits.then_some(found))
}

/// Returns the warnings about the `retained` container `name`.
///
/// The engine warns only at a creation. A memory limit that it dropped then stays away, even after
/// the computer has gained the ability to enforce it.
pub(super) fn warnings(retained: &Inspection, name: &str, request: &Value) -> Vec<String> {
    let limit = request.pointer("/HostConfig/Memory").and_then(Value::as_u64);
    if limit.unwrap_or(0) == 0 || retained.has_memory_limit() {
        return Vec::new();
    }

    vec![format!(
        "It has no memory limit, because this computer couldn't enforce one when the container was \
         created. Once `covey doctor` no longer warns about that, run `docker rm -f {name}`, and \
         restart the stack."
    )]
}

/// Returns `request` without the image, and without the parts that differ at each start.
fn lasting_settings(request: &Value) -> Value {
    let mut settings = request.clone();
    if let Some(image) = settings.get_mut("Image") {
        *image = Value::Null;
    }
    if let Some(Value::Object(labels)) = settings.get_mut("Labels") {
        labels.remove("covey.epoch");
    }
    if let Some(Value::Array(variables)) = settings.get_mut("Env") {
        variables.retain(|it| !it.as_str().is_some_and(|text| text.starts_with("COVEY_EPOCH=")));
    }
    settings
}

/// Returns the API paths of the networks and containers that `request` names. The engine binds a
/// container to their ids, so it cannot start once one of them has been replaced.
fn bound_objects(request: &Value) -> Vec<String> {
    let mut paths = Vec::new();
    if let Some(Value::Object(endpoints)) = request.pointer("/NetworkingConfig/EndpointsConfig") {
        paths.extend(endpoints.keys().map(|network| format!("/networks/{network}")));
    }

    let mut containers: Vec<&str> = Vec::new();
    for field in ["NetworkMode", "IpcMode", "PidMode", "VolumesFrom", "Links"] {
        match request.pointer(&format!("/HostConfig/{field}")) {
            Some(Value::String(mode)) => containers.extend(mode.strip_prefix("container:")),
            // Each entry is a name, which options may follow after a colon.
            Some(Value::Array(entries)) => {
                containers.extend(entries.iter().filter_map(|it| it.as_str()?.split(':').next()));
            }
            _ => {}
        }
    }

    paths.extend(containers.iter().map(|name| format!("/containers/{name}/json")));
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_epoch_and_the_name_of_the_image_may_differ() {
        let settings = |epoch: u32, image: &str, password: &str| {
            lasting_settings(&json!({
                "Image": image,
                "Env": [format!("COVEY_EPOCH={epoch}"), format!("PASSWORD={password}")],
                "Labels": { "covey.epoch": epoch.to_string() },
            }))
        };

        assert_eq!(settings(1, "db:1", "old"), settings(2, "db@sha256:0", "old"));
        assert_ne!(settings(1, "db:1", "old"), settings(1, "db:1", "new"));
    }

    #[test]
    fn container_is_bound_to_its_networks_and_the_containers_that_it_names() {
        let request = json!({
            "NetworkingConfig": { "EndpointsConfig": { "back": {} } },
            "HostConfig": { "IpcMode": "host", "PidMode": "container:db", "Links": ["vpn:gate"] },
        });

        let paths = bound_objects(&request);

        assert_eq!(paths, ["/networks/back", "/containers/db/json", "/containers/vpn/json"]);
    }
}
