//! Other containers that write to the files of a project. Two databases on one folder destroy it.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_types::{
    Name, NodeId,
    agent::{
        AgentSpec, Mount, MountClass, Project, ProjectService, Runtime, SystemPath,
        UnprotectedPlace, replica::base_of,
    },
};
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use tokio::{task::spawn_blocking, time::timeout};

use super::{
    compose::{ONE_OFF_LABEL, PLACEHOLDER_LABEL, RENAMED_SUFFIX, SERVICE_LABEL},
    engine::{Engine, EngineError, NODE_LABEL, no_response},
    image::is_of_repository,
};

/// Label with which a person lets a container write to the files of agents, such as a file manager.
const SHARING_LABEL: &str = "covey.shares-files";
/// Longest wait for an event, since one may fall between two requests.
const EVENT_TIMEOUT: Duration = Duration::from_secs(5);
/// URL-encoded form of `{"event":["start","destroy"]}`.
const EVENT_FILTER: &str = "%7B%22event%22%3A%5B%22start%22%2C%22destroy%22%5D%7D";

/// Relation of this computer to a project, which decides the files and containers that count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriterScope {
    /// The paths and volumes of the project are those of this computer.
    Home,
    /// The data of the project is in the node's folder; its paths may have other files here.
    Away,
    /// Like `Home`, without the containers that the adoption is going to stop.
    Adoption,
}

impl WriterScope {
    /// Returns the scope of an agent on `node`.
    #[must_use]
    pub fn of(spec: &AgentSpec, node: NodeId) -> Self {
        let is_home = spec.compose_project().is_some_and(|project| project.home == Some(node));
        if is_home { Self::Home } else { Self::Away }
    }
}

/// Container that can write to the files of an agent.
#[derive(Debug)]
pub(super) struct OtherWriter {
    /// Description for people, with the remedy.
    pub(super) text: String,
    /// Services of the agent that Compose runs a second time, on the same files.
    pub(super) duplicates: Vec<String>,
}

/// Entry of the engine's list of containers.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ListedContainer {
    names: Vec<String>,
    image: String,
    state: String,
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

/// Describes a container on this computer beside which an agent must not start, with the remedy;
/// `None` if there is none, or no engine answers.
pub async fn other_writer(spec: &AgentSpec, scope: WriterScope) -> Option<String> {
    Some(Engine::find().await.ok()?.other_writer(spec, scope).await.ok()??.text)
}

/// Describes a running container that can write to one of `paths`, and may not share them.
pub(crate) async fn writer_of(paths: &[PathBuf]) -> Result<Option<String>, String> {
    let engine = Engine::find().await.map_err(|_| "the container engine does not answer")?;
    let mut containers = engine.listed_containers().await.map_err(|error| error.to_string())?;
    containers.retain(ListedContainer::is_active);

    let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    let describe = move |container: &ListedContainer| {
        let is_written = |path: &&String| {
            // A tool mounts a parent. With the very folder, it may be the stack under Compose.
            let counts = |mount: &ListedMount| {
                !container.is_tool()
                    || (container.label(SHARING_LABEL).is_none() && mount.source == **path)
            };
            container.writers_of(&UnprotectedPlace::Path((*path).clone())).any(counts)
        };
        let path = paths.iter().find(is_written)?;
        Some(format!(
            "the container {0} writes to {path}; stop it with `docker stop {0}`",
            container.name()
        ))
    };
    spawn_blocking(move || containers.iter().find_map(describe)).await.map_err(|it| it.to_string())
}

impl Engine {
    /// Finds a container beside which an agent must not start.
    pub(super) async fn other_writer(
        &self,
        spec: &AgentSpec,
        scope: WriterScope,
    ) -> Result<Option<OtherWriter>, EngineError> {
        let Runtime::Project(project) = &spec.runtime else { return Ok(None) };
        if project.compose_name.is_none() && spec.local_places().is_empty() {
            return Ok(None);
        }
        let mut containers = self.listed_containers().await?;
        containers.retain(|it| scope != WriterScope::Adoption || !it.is_service_of(project));

        let spec = spec.clone();
        let find = move || {
            let text = containers.iter().find_map(|container| container.conflict(&spec, scope))?;
            let duplicates = containers.iter().filter_map(|it| it.duplicated_service(&spec, scope));
            Some(OtherWriter { text, duplicates: duplicates.collect() })
        };
        spawn_blocking(find).await.map_err(no_response)
    }

    /// Waits until a container starts or is removed, at most for [`EVENT_TIMEOUT`].
    pub(super) async fn next_container_event(&self) {
        let path = format!("/events?filters={EVENT_FILTER}");
        let event = async {
            let Ok(response) = self.request(Method::GET, &path, None).await else {
                return std::future::pending().await;
            };
            if !matches!(response.into_body().frame().await, Some(Ok(_))) {
                std::future::pending::<()>().await;
            }
        };
        let _no_event = timeout(EVENT_TIMEOUT, event).await;
    }

    async fn listed_containers(&self) -> Result<Vec<ListedContainer>, EngineError> {
        let mut containers: Vec<ListedContainer> = self.containers(None).await?;
        for container in &mut containers {
            if container.is_active() && container.label(NODE_LABEL).is_none() {
                self.resolve_volumes(container).await;
            }
        }
        Ok(containers)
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
    /// Agents and [tools](Self::is_tool) may share files with a service, unless they
    /// are a second copy of that service.
    fn conflict(&self, spec: &AgentSpec, scope: WriterScope) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else { return None };
        let name = self.name();
        // A stopped one has the name of Covey's container, and may start at the next boot.
        if self.is_service_of(project) && (self.is_active() || !name.ends_with(RENAMED_SUFFIX)) {
            return Some(format!(
                "Docker Compose has created the container {name}; run `docker compose down` in the \
                 stack's folder (without `-v`), and then `covey restart {}` if the stack is down",
                spec.name
            ));
        }
        if !self.is_active() {
            return None;
        }

        let agent = self.label("covey.agent").and_then(|name| Name::new(name).ok());
        let base = |name: &Name| base_of(name).unwrap_or_else(|| name.clone());
        if agent
            .as_ref()
            .is_some_and(|agent| spec.placement.shared_folders || base(agent) == base(&spec.name))
        {
            return None;
        }

        let copy = project.services.values().find(|it| self.is_copy_of(project, it, scope));
        let copied = copy.into_iter().flat_map(|service| local_mounts(project, service, scope));
        let may_share = agent.is_some() || self.is_tool();
        let exclusive = exclusive_places(project, scope).into_iter().filter(|_| !may_share);
        let mut places = copied.map(|(place, _)| place).chain(exclusive);
        let place = places.find(|place| self.writers_of(place).next().is_some())?;

        let command = match (&agent, self.label(Project::COMPOSE_LABEL)) {
            (Some(agent), _) => format!("covey stop {agent}"),
            (None, Some(stack)) if project.compose_name.as_deref() != Some(stack) => {
                format!("docker compose -p {stack} stop")
            }
            (None, _) => format!("docker stop {name}"),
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
    fn duplicated_service(&self, spec: &AgentSpec, scope: WriterScope) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else { return None };
        let name = self.label(SERVICE_LABEL)?;
        let is_duplicate = self.is_active()
            && self.label(ONE_OFF_LABEL) == Some("False")
            && self.label("covey.agent").is_none()
            && ((scope == WriterScope::Home && self.is_service_of(project))
                || self.is_copy_of(project, project.services.get(name)?, scope));
        is_duplicate.then(|| name.to_owned())
    }

    /// Returns `true` if the container has the image of a service, and all its local mounts.
    fn is_copy_of(&self, project: &Project, service: &ProjectService, scope: WriterScope) -> bool {
        let mounts = local_mounts(project, service, scope);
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

    /// Returns `true` if Compose has created the container for a service of `project`.
    fn is_service_of(&self, project: &Project) -> bool {
        project.compose_name.is_some()
            && self.label(Project::COMPOSE_LABEL) == project.compose_name.as_deref()
            && self.label(SERVICE_LABEL).is_some_and(|name| project.services.contains_key(name))
            && self.label(ONE_OFF_LABEL) != Some("True")
            && self.label(NODE_LABEL).or(self.label(PLACEHOLDER_LABEL)).is_none()
    }

    /// Returns `true` if the container has [`SHARING_LABEL`], or manages containers, as Dockge does.
    fn is_tool(&self) -> bool {
        let is_engine = |it: &ListedMount| SystemPath::of(&it.source) == Some(SystemPath::Engine);
        self.label(SHARING_LABEL).is_some() || self.mounts.iter().flatten().any(is_engine)
    }

    fn is_active(&self) -> bool {
        !["created", "configured", "exited", "stopped", "removing", "dead"]
            .contains(&self.state.as_str())
    }

    fn name(&self) -> &str {
        self.names.first().map_or("", |name| name.trim_start_matches('/'))
    }

    fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }
}

/// Returns the places of the computer to which a service writes, each with its path in the container.
fn local_mounts<'a>(
    project: &Project,
    service: &'a ProjectService,
    scope: WriterScope,
) -> Vec<(UnprotectedPlace, &'a str)> {
    let mounts = service.volumes.iter().map(|text| Mount::parse(text));
    mounts
        .filter(|it| {
            scope != WriterScope::Away || project.mount_class(it.source) != MountClass::Data
        })
        .filter_map(|mount| Some((project.local_place(mount)?, mount.target)))
        .collect()
}

/// Returns the places to which only the project may write: its data, and mounts without a class.
/// Stacks often share a folder of another class, such as one for downloads.
fn exclusive_places(project: &Project, scope: WriterScope) -> Vec<UnprotectedPlace> {
    let place = |mount: Mount<'_>| {
        let Some(record) = project.mounts.get(mount.source) else {
            return project.local_place(mount);
        };
        if record.class != MountClass::Data || scope == WriterScope::Away || mount.is_read_only {
            return None;
        }
        record.volume.clone().map(UnprotectedPlace::Volume).or_else(|| project.local_place(mount))
    };
    project.service_mounts().filter_map(place).collect()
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
mod tests;
