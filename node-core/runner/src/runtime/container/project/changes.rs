//! Decides which containers of a stack keep running when a new instance starts.
//!
//! The previous instance leaves a record with its specification and its containers. The new
//! instance compares that record with its own specification, service by service, and replaces only
//! the containers that differ.

use std::collections::BTreeSet;

use covey_node_logic::supervision::needs_restart;
use covey_types::{
    agent::{AgentLimits, AgentSpec, PortBinding, Project, ProjectService, Runtime},
    secret::{SecretName, SecretValue},
};
use serde_json::Value;

use crate::runtime::{
    container::engine::{Engine, EngineError},
    stack_table::{Halt, StackRecord},
};

/// Returns `true` if an instance of `spec` can take over the containers of `record`.
///
/// That is impossible if the layout of the data has changed, because the data folder can only be
/// rearranged while no service uses it.
pub(crate) fn can_attach(record: &StackRecord, spec: &AgentSpec) -> bool {
    let (Some(old), Runtime::Project(new)) = (record.project(), &spec.runtime) else {
        return false;
    };

    spec.outlives_node()
        && record.spec.data == spec.data
        && old.home == new.home
        && old.data_roots() == new.data_roots()
}

/// Returns the services whose containers already have the settings of `spec`.
///
/// `project` is the project of `spec`, with the names under which the engine knows the images.
pub(super) async fn unchanged_services(
    engine: &Engine,
    record: &StackRecord,
    spec: &AgentSpec,
    project: &Project,
) -> Result<BTreeSet<String>, EngineError> {
    let mut names = BTreeSet::new();
    for (name, entry) in &record.services {
        let Some(service) = project.services.get(name) else {
            continue;
        };
        let (old, new) = (spec_for_service(&record.spec, name), spec_for_service(spec, name));
        if needs_restart(&old, &new) || entry.halt == Some(Halt::Outdated) {
            continue;
        }

        // The specifications may name the same image in different ways, as when a service is first
        // pinned to the digest of the image that it runs. Only the engine can tell.
        let has_image = old.runtime.images() == new.runtime.images()
            || has_image_id(engine, service, &entry.image).await?;

        // A container that the previous instance recorded but never started must be started anew.
        let container = engine.find_container(&entry.id).await?;
        let awaits_first_start = entry.halt.is_none()
            && container.is_some_and(|it| it.started_ns() == entry.former_start_ns);
        if has_image && !awaits_first_start {
            names.insert(name.clone());
        }
    }

    Ok(names)
}

/// Removes the services from `kept` that an update must replace although their settings are the
/// same. That applies if a service's secrets have new values, if it has ended, or if it shares the
/// network, memory, processes or a published port with a service that is replaced.
pub(super) fn narrow_for_update(
    kept: &mut BTreeSet<String>,
    record: &StackRecord,
    project: &Project,
    secrets: &[(SecretName, SecretValue)],
) {
    // In start order, the owner of a shared network is decided before the services that join it.
    for name in project.stages().concat() {
        let (Some(service), Some(entry)) = (project.services.get(name), record.services.get(name))
        else {
            kept.remove(name);
            continue;
        };

        let has_other_secrets = entry.secrets != hash_secrets(service, secrets);
        let has_ended = entry.halt.is_some_and(|halt| halt != Halt::Stopped);
        let shares_replaced = shared_services(service).any(|other| !kept.contains(other));
        let blocks_replaced = project
            .services
            .iter()
            .any(|(other, settings)| !kept.contains(other) && have_common_port(service, settings));
        if has_other_secrets || has_ended || shares_replaced || blocks_replaced {
            kept.remove(name);
        }
    }
}

/// Returns `true` if two services publish the same port, and so take turns. A set-up step that
/// fetches a certificate does that with the web server that starts after it.
fn have_common_port(one: &ProjectService, other: &ProjectService) -> bool {
    let place = |binding: &PortBinding| (binding.address, binding.number, binding.protocol);

    one.bindings
        .iter()
        .filter(|binding| binding.number.is_some())
        .any(|own| other.bindings.iter().any(|binding| place(binding) == place(own)))
}

/// Iterates over the services whose network, memory or processes a service shares.
pub(super) fn shared_services(service: &ProjectService) -> impl Iterator<Item = &str> {
    service
        .options
        .values()
        .filter_map(|option| option.as_str()?.strip_prefix("service:"))
        .chain(service.network.owner())
}

/// Returns the hash of the values of those `secrets` that a service gets.
pub(super) fn hash_secrets(
    service: &ProjectService,
    secrets: &[(SecretName, SecretValue)],
) -> String {
    // A project with only this service lists exactly the secrets that the service uses.
    let services = [(String::new(), service.clone())].into();
    let alone = Project { services, ..Project::default() };

    let mut hasher = blake3::Hasher::new();
    for (_, value) in secrets.iter().filter(|(name, _)| alone.secrets().contains(name)) {
        // The null byte separates the values, so that "ab", "c" differs from "a", "bc".
        hasher.update(value.reveal().as_bytes()).update(&[0]);
    }
    hasher.finalize().to_string()
}

/// Returns `true` if the image that `service` names has the id `id` in the engine.
pub(super) async fn has_image_id(
    engine: &Engine,
    service: &ProjectService,
    id: &str,
) -> Result<bool, EngineError> {
    match engine
        .get::<Value>(&format!("/images/{}/json", service.image_reference()))
        .await
    {
        Ok(image) => {
            let found_id = image.get("Id").and_then(Value::as_str);
            Ok(found_id.is_some_and(|found_id| found_id.ends_with(id)))
        }
        Err(EngineError::Missing(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Reduces a specification to the parts that concern the container of the service `name`.
fn spec_for_service(spec: &AgentSpec, name: &str) -> AgentSpec {
    let mut spec = spec.clone();
    let Runtime::Project(project) = &mut spec.runtime else {
        return spec;
    };

    project.services.retain(|other, _| other == name);
    for service in project.services.values_mut() {
        service.depends_on.clear();
    }

    // Only the mounts, networks and ports that the remaining service uses are kept.
    let alone = project.clone();
    let sources = alone.mount_sources();
    project.mounts.retain(|source, _| sources.contains(source.as_str()));
    project
        .external_volumes
        .retain(|source| sources.contains(source.as_str()));
    project
        .networks
        .retain(|key, _| alone.used_networks().into_iter().any(|(used, _)| used == key));
    // These settings matter only when a missing network is created.
    project.external_networks.clear();
    project.home_services.clear();
    spec.ports.retain(|port| alone.target_of(&port.name).is_some());

    // These fields are blanked so that they compare as equal. Secrets are compared by their values
    // in `narrow_for_update`, and neither the compose text nor the timeouts affect a container.
    spec.secrets.clear();
    spec.set_document(None);
    spec.limits = AgentLimits { start_ms: 0, stop_ms: None, ..spec.limits };
    spec
}

#[cfg(test)]
mod tests {
    use covey_types::Name;
    use serde_json::json;

    use super::*;

    #[test]
    fn edit_of_one_service_leaves_the_settings_of_the_other() {
        let stack = |web: Value| {
            let project = json!({ "services": { "web": web, "db": { "image": "db" } } });
            let project: Project = serde_json::from_value(project).unwrap();
            project.into_spec(Name::new("shop").unwrap(), Vec::new())
        };
        let old = stack(json!({ "image": "web:1" }));
        let new = stack(json!({ "image": "web:2", "secrets": ["web/KEY"], "stop_ms": 90_000 }));

        let is_changed =
            |name| needs_restart(&spec_for_service(&old, name), &spec_for_service(&new, name));

        assert_eq!(["web", "db"].map(is_changed), [true, false]);
    }
}
