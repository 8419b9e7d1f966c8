//! Other containers that write to the files of a project. Two databases on one folder destroy it.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use covey_types::{
    Name,
    agent::{
        AgentSpec, Mount, Project, ProjectService, Runtime, UnprotectedPlace, replica::base_of,
    },
};
use serde::Deserialize;
use tokio::task::spawn_blocking;

use super::{
    digest::is_of_repository,
    engine::{Engine, EngineError, no_response},
};

/// Label with which a person lets a container write to the files of agents, such as a file manager.
const SHARING_LABEL: &str = "covey.shares-files";

/// Container that can write to the files of an agent.
#[derive(Debug)]
pub(super) struct OtherWriter {
    /// Description for people, with the remedy.
    pub(super) text: String,
    /// Services of the agent that Compose runs a second time, on the same files.
    pub(super) duplicates: Vec<String>,
}

/// Entry of the engine's list of containers that run, restart or are paused.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ListedContainer {
    names: Vec<String>,
    image: String,
    labels: Option<BTreeMap<String, String>>,
    mounts: Option<Vec<ListedMount>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ListedMount {
    /// Name of a volume; empty for a bind mount.
    name: String,
    source: String,
    driver: String,
    destination: String,
    #[serde(rename = "RW")]
    is_writable: bool,
}

/// Like [`Engine::other_writer`], but `None` without an engine that answers.
pub(crate) async fn other_writer(spec: &AgentSpec) -> Option<String> {
    Some(Engine::find().await.ok()?.other_writer(spec).await.ok()??.text)
}

impl Engine {
    /// Finds a container beside which an agent must not start.
    pub(super) async fn other_writer(
        &self,
        spec: &AgentSpec,
    ) -> Result<Option<OtherWriter>, EngineError> {
        if !matches!(spec.runtime, Runtime::Project(_)) || spec.local_places().is_empty() {
            return Ok(None);
        }
        let mut containers: Vec<ListedContainer> = self.get("/containers/json").await?;
        for container in &mut containers {
            self.resolve_volumes(container).await;
        }

        let spec = spec.clone();
        let find = move || {
            let text = containers.iter().find_map(|container| container.conflict(&spec))?;
            let duplicates = containers.iter().filter_map(|it| it.duplicated_service(&spec));
            Some(OtherWriter { text, duplicates: duplicates.collect() })
        };
        spawn_blocking(find).await.map_err(no_response)
    }

    /// Gives each volume that stands for a folder (`o: bind`) that folder as its source.
    async fn resolve_volumes(&self, container: &mut ListedContainer) {
        let Some(mounts) = &mut container.mounts else { return };
        for mount in mounts {
            if mount.driver == "local"
                && let Ok(volume) =
                    self.get::<serde_json::Value>(&format!("/volumes/{}", mount.name)).await
                && let Some(device) = volume.pointer("/Options/device").and_then(|it| it.as_str())
            {
                device.clone_into(&mut mount.source);
            }
        }
    }
}

impl ListedContainer {
    /// Describes the conflict with an agent. Blocks, because it resolves links.
    ///
    /// Agents, and containers with [`SHARING_LABEL`], may share files with a service, unless they
    /// are a second copy of that service.
    fn conflict(&self, spec: &AgentSpec) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else { return None };
        let agent = self.label("covey.agent").and_then(|name| Name::new(name).ok());
        let base = |name: &Name| base_of(name).unwrap_or_else(|| name.clone());
        if agent
            .as_ref()
            .is_some_and(|agent| spec.placement.shared_folders || base(agent) == base(&spec.name))
        {
            return None;
        }

        let copy = project.services.values().find(|service| self.is_copy_of(project, service));
        let may_share = agent.is_some() || self.label(SHARING_LABEL).is_some();
        let suspects = copy.into_iter().chain(project.services.values().filter(|_| !may_share));
        let (place, _) = suspects
            .flat_map(|service| local_mounts(project, service))
            .find(|(place, _)| self.writers_of(place).next().is_some())?;

        let name = self.names.first().map_or("", |name| name.trim_start_matches('/'));
        let command = match (&agent, self.label("com.docker.compose.project")) {
            (Some(agent), _) => format!("covey stop {agent}"),
            (None, Some(stack)) => format!("docker compose -p {stack} stop"),
            (None, None) => format!("docker stop {name}"),
        };
        let alternative = match copy {
            Some(_) => String::new(),
            None => format!(", or give it the label {SHARING_LABEL} if both may write there"),
        };
        Some(format!(
            "the container {name} also writes to {place}, which can damage the files; stop it with \
             `{command}`{alternative}"
        ))
    }

    /// Returns the service of which `docker compose up` made this container a second copy. A single
    /// command, as by `docker compose run db psql`, is none.
    fn duplicated_service(&self, spec: &AgentSpec) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else { return None };
        let name = self.label("com.docker.compose.service")?;
        let is_duplicate = self.label("com.docker.compose.oneoff") == Some("False")
            && self.label("covey.agent").is_none()
            && self.is_copy_of(project, project.services.get(name)?);
        is_duplicate.then(|| name.to_owned())
    }

    /// Returns `true` if the container has the image of a service, and all its local mounts.
    fn is_copy_of(&self, project: &Project, service: &ProjectService) -> bool {
        let mounts = local_mounts(project, service);
        let is_mounted = |(place, target): &(UnprotectedPlace, &str)| {
            self.writers_of(place).any(|mount| Path::new(&mount.destination) == Path::new(target))
        };
        is_of_repository(&self.image, &service.image)
            && !mounts.is_empty()
            && mounts.iter().all(is_mounted)
    }

    /// Iterates over the mounts through which the container can change files of `place`.
    fn writers_of(&self, place: &UnprotectedPlace) -> impl Iterator<Item = &ListedMount> {
        let mounts = self.mounts.iter().flatten().filter(|mount| mount.is_writable);
        mounts.filter(move |mount| match place {
            UnprotectedPlace::Path(path) => overlaps(path, &mount.source),
            UnprotectedPlace::Volume(name) => *name == mount.name,
            UnprotectedPlace::Excluded(_) | UnprotectedPlace::Link(_) => false,
        })
    }

    fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }
}

/// Returns the places of the computer to which a service writes, each with its path in the container.
fn local_mounts<'a>(
    project: &Project,
    service: &'a ProjectService,
) -> Vec<(UnprotectedPlace, &'a str)> {
    let mounts = service.volumes.iter().map(|text| Mount::parse(text));
    mounts.filter_map(|mount| Some((project.local_place(mount)?, mount.target))).collect()
}

/// Returns `true` if one path contains the other. The root does not count: monitors mount it.
fn overlaps(first: &str, second: &str) -> bool {
    let resolve = |path: &str| std::fs::canonicalize(path).unwrap_or_else(|_| PathBuf::from(path));
    let contains =
        |outer: &Path, inner: &Path| outer.parent().is_some() && inner.starts_with(outer);
    let (first, second) = (resolve(first), resolve(second));
    contains(&first, &second) || contains(&second, &first)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn foreign_container_conflicts_wherever_it_can_write_the_same_files() {
        for (mount, expected) in [
            (json!({ "Source": "/srv/shop/db/", "RW": true }), true),
            (json!({ "Source": "/srv/shop", "RW": true }), true),
            (json!({ "Source": "/srv/shop/db/base", "RW": true }), true),
            (json!({ "Name": "media", "RW": true }), true),
            (json!({ "Name": "other", "RW": true }), false),
            (json!({ "Source": "/srv/shop/db", "RW": false }), false),
            (json!({ "Source": "/srv/shop/db2", "RW": true }), false),
            (json!({ "Source": "/srv/conf", "RW": true }), false),
            (json!({ "Source": "/", "RW": true }), false),
        ] {
            assert_eq!(conflicts(json!({ "Mounts": [mount] })), expected, "{mount}");
        }
    }

    #[test]
    fn sharing_never_extends_to_a_second_copy_of_a_service() {
        let mounts = json!([{ "Source": "/srv/shop/db", "Destination": "/db", "RW": true }]);
        for (image, labels, expected) in [
            ("files", json!({ SHARING_LABEL: "" }), false),
            ("files", json!({ "covey.agent": "other" }), false),
            ("postgres:15", json!({ SHARING_LABEL: "" }), true),
            ("postgres:15", json!({ "covey.agent": "other" }), true),
            ("postgres:15", json!({ "covey.agent": "shop.2" }), false),
        ] {
            let container = json!({ "Image": image, "Labels": labels, "Mounts": mounts });

            assert_eq!(conflicts(container), expected, "{image} {labels}");
        }
    }

    fn conflicts(container: Value) -> bool {
        let services = json!({
            "db": { "image": "postgres:16", "volumes": ["/srv/shop/db:/db"] },
            "web": { "image": "web", "volumes": ["media:/media", "/srv/conf:/conf:ro"] },
        });
        let project = json!({ "services": services, "external_volumes": ["media"] });
        let project: Project = serde_json::from_value(project).unwrap();
        let spec = project.into_spec(Name::new("shop").unwrap(), Vec::new());
        serde_json::from_value::<ListedContainer>(container).unwrap().conflict(&spec).is_some()
    }
}
