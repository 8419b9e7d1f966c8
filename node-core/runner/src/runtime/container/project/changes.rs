//! Comparison of running containers with a specification: the services that keep running.

use std::collections::BTreeSet;

use covey_node_logic::supervision::needs_restart;
use covey_types::{
    agent::{AgentLimits, AgentSpec, Project, ProjectService, Runtime},
    secret::{SecretName, SecretValue},
};
use serde_json::Value;

use crate::runtime::{
    container::engine::{Engine, EngineError},
    stack_table::{Halt, StackRecord},
};

/// Returns `true` if an instance of `spec` can take over the containers of `record`. Other mounts
/// in the data folder need a stop of all services, because only a closed folder may be rearranged.
pub(crate) fn can_attach(record: &StackRecord, spec: &AgentSpec) -> bool {
    let (Some(old), Runtime::Project(new)) = (record.project(), &spec.runtime) else {
        return false;
    };
    spec.outlives_node()
        && record.spec.data == spec.data
        && (old.home, old.data_roots()) == (new.home, new.data_roots())
}

/// Returns the services whose containers have the settings of `spec`. `project` is its project,
/// with the names under which the engine knows the images.
pub(super) async fn unchanged(
    engine: &Engine,
    record: &StackRecord,
    spec: &AgentSpec,
    project: &Project,
) -> Result<BTreeSet<String>, EngineError> {
    let mut names = BTreeSet::new();
    for (name, entry) in &record.services {
        let Some(service) = project.services.get(name) else { continue };
        let (old, new) = (reduced(&record.spec, name), reduced(spec, name));
        if needs_restart(&old, &new) || entry.halt == Some(Halt::Outdated) {
            continue;
        }

        // A first digest usually names the image that runs, but may be that of an update.
        let has_image = old.runtime.images() == new.runtime.images()
            || is_image(engine, service, &entry.image).await?;
        let container = engine.find_container(&entry.id).await?;
        let is_due = entry.halt.is_none() && container.is_some_and(|it| it.started_ns().is_none());
        if has_image && !is_due {
            names.insert(name.clone());
        }
    }
    Ok(names)
}

/// Removes the services from `kept` that an update replaces although their settings are the same:
/// those with other secrets, those that have ended, and those that share a replaced container.
pub(super) fn narrow_for_update(
    kept: &mut BTreeSet<String>,
    record: &StackRecord,
    project: &Project,
    secrets: &[(SecretName, SecretValue)],
) {
    for name in project.stages().concat() {
        let is_kept = project.services.get(name).zip(record.services.get(name)).is_some_and(
            |(service, entry)| {
                entry.secrets == hash_secrets(service, secrets)
                    && entry.halt.is_none_or(|halt| halt == Halt::Stopped)
                    && shared_services(service).all(|other| kept.contains(other))
            },
        );
        if !is_kept {
            kept.remove(name);
        }
    }
}

/// Iterates over the services whose network, memory or processes a service shares.
pub(super) fn shared_services(service: &ProjectService) -> impl Iterator<Item = &str> {
    let options = service.options.values().filter_map(|it| it.as_str()?.strip_prefix("service:"));
    options.chain(service.network.owner())
}

/// Returns the hash of the values of those `secrets` that a service gets.
pub(super) fn hash_secrets(
    service: &ProjectService,
    secrets: &[(SecretName, SecretValue)],
) -> String {
    let services = [(String::new(), service.clone())].into();
    let alone = Project { services, ..Project::default() };

    let mut hasher = blake3::Hasher::new();
    for (_, value) in secrets.iter().filter(|(name, _)| alone.secrets().contains(name)) {
        hasher.update(value.reveal().as_bytes()).update(&[0]);
    }
    hasher.finalize().to_string()
}

async fn is_image(
    engine: &Engine,
    service: &ProjectService,
    id: &str,
) -> Result<bool, EngineError> {
    match engine.get::<Value>(&format!("/images/{}/json", service.image_reference())).await {
        Ok(image) => Ok(image.get("Id").and_then(Value::as_str).is_some_and(|it| it.ends_with(id))),
        Err(EngineError::Missing(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns a specification without the parts that do not concern the container of one service.
fn reduced(spec: &AgentSpec, name: &str) -> AgentSpec {
    let mut spec = spec.clone();
    let Runtime::Project(project) = &mut spec.runtime else { return spec };
    project.services.retain(|other, _| other == name);
    project.services.values_mut().for_each(|service| service.depends_on.clear());

    let alone = project.clone();
    let sources = alone.mount_sources();
    project.mounts.retain(|source, _| sources.contains(source.as_str()));
    project.external_volumes.retain(|source| sources.contains(source.as_str()));
    project
        .networks
        .retain(|key, _| alone.used_networks().into_iter().any(|(used, _)| used == key));

    spec.ports.retain(|port| alone.target_of(&port.name).is_some());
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

        let is_changed = |name| needs_restart(&reduced(&old, name), &reduced(&new, name));

        assert_eq!(["web", "db"].map(is_changed), [true, false]);
    }
}
