//! Finds other containers that write to the files of a project.
//!
//! Two databases on one folder destroy it, and a habitual `docker compose up` is enough to cause
//! that. The node therefore looks for other writers before it starts a service, while the service
//! runs, and before it writes a snapshot to the user's folders.
//!
//! A project's *home* is the computer that the paths in its compose file refer to. A container
//! writes to a *location*: a host path or an engine volume that it mounts.

use std::{
    collections::BTreeMap,
    fs,
    future::pending,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::task::spawn_blocking;
use covey_types::{
    Name, NodeId,
    agent::{
        AgentSpec, Mount, MountClass, Project, ProjectService, Runtime, SystemPath,
        UnprotectedLocation, replica::base_of,
    },
};
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use tokio::time::timeout;

use super::{
    compose::{ONE_OFF_LABEL, PLACEHOLDER_LABEL, RENAMED_SUFFIX, SERVICE_LABEL},
    engine::{Engine, EngineError, NODE_LABEL, no_response},
    image::is_of_repository,
};

/// Label by which a person lets a container, such as a file manager, write to the files of agents.
const SHARING_LABEL: &str = "covey.shares-files";
/// Longest wait for an event. Events that happen between two of our requests are never delivered,
/// so the caller has to look at the containers again from time to time.
const EVENT_TIMEOUT: Duration = Duration::from_secs(5);
/// URL-encoded form of `{"event":["start","destroy"]}`.
const EVENT_FILTER: &str = "%7B%22event%22%3A%5B%22start%22%2C%22destroy%22%5D%7D";

/// How this computer relates to a project. This decides which files and containers can conflict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriterScope {
    /// This is the project's home, so the project uses the paths and volumes in its compose file.
    Home,
    /// The project has moved here, and keeps its data in the node's own folder. The data paths in
    /// its compose file may exist here too, but then hold unrelated files.
    Away,
    /// Like `Home`, but ignores the containers of Compose that adopting the project will stop.
    Adoption,
}

impl WriterScope {
    /// Returns the scope of an agent on `node`.
    #[must_use]
    pub fn of(spec: &AgentSpec, node: NodeId) -> Self {
        let is_home = spec
            .compose_project()
            .is_some_and(|project| project.home == Some(node));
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

/// Reason why a container and an agent cannot run side by side.
#[derive(Debug)]
enum Conflict {
    /// Compose has created the container for one of the agent's own services.
    ComposeService,
    /// The container is a second copy of one of the agent's services, and writes to this location.
    SecondCopy(UnprotectedLocation),
    /// An unrelated container writes to a location that the agent needs for itself.
    UnrelatedWriter(UnprotectedLocation),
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

/// Looks for a container on this computer that conflicts with the agent, and returns a message that
/// tells the user what to do. Returns `None` if there is no conflict, or if no engine answers.
pub async fn other_writer(spec: &AgentSpec, scope: WriterScope) -> Option<String> {
    let engine = Engine::find().await.ok()?;
    let writer = engine.other_writer(spec, scope).await.ok()??;
    Some(writer.text)
}

/// Returns a message about a running container that can write to one of `paths`, if there is one.
/// Containers that are allowed to share the files are ignored.
pub(crate) async fn find_path_writer(paths: &[PathBuf]) -> Result<Option<String>, String> {
    let engine = Engine::find()
        .await
        .map_err(|_| "the container engine does not answer")?;
    let mut containers = engine.listed_containers().await.map_err(|error| error.to_string())?;
    containers.retain(ListedContainer::is_active);

    let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    spawn_blocking(move || describe_path_writer(&containers, &paths))
        .await
        .map_err(|error| error.to_string())
}

/// Returns `true` for a project that Compose can start too, or that mounts files of the computer.
pub(super) fn can_have_other_writer(spec: &AgentSpec) -> bool {
    let Runtime::Project(project) = &spec.runtime else {
        return false;
    };
    project.compose_name.is_some() || !spec.host_locations().is_empty()
}

/// Describes the first container that writes to one of `paths`. Blocks, because it resolves links.
fn describe_path_writer(containers: &[ListedContainer], paths: &[String]) -> Option<String> {
    for container in containers {
        if let Some(path) = paths.iter().find(|path| container.conflicts_at(path)) {
            let name = container.name();
            return Some(format!(
                "the container {name} writes to {path}; stop it with `docker stop {name}`"
            ));
        }
    }
    None
}

impl Engine {
    /// Finds a container that conflicts with the agent, which must then not start.
    pub(super) async fn other_writer(
        &self,
        spec: &AgentSpec,
        scope: WriterScope,
    ) -> Result<Option<OtherWriter>, EngineError> {
        let Runtime::Project(project) = &spec.runtime else {
            return Ok(None);
        };
        if !can_have_other_writer(spec) {
            return Ok(None);
        }

        let mut containers = self.listed_containers().await?;
        if scope == WriterScope::Adoption {
            containers.retain(|container| !container.is_service_of(project));
        }

        let spec = spec.clone();
        let search = spawn_blocking(move || {
            let text = containers
                .iter()
                .find_map(|container| container.conflict(&spec, scope))?;
            let duplicates = containers
                .iter()
                .filter_map(|container| container.duplicated_service(&spec, scope))
                .collect();
            Some(OtherWriter { text, duplicates })
        });
        search.await.map_err(no_response)
    }

    /// Waits until a container starts or is removed, at most for [`EVENT_TIMEOUT`].
    pub(super) async fn next_container_event(&self) {
        let path = format!("/events?filters={EVENT_FILTER}");

        // After an error the whole timeout passes, so that the caller's loop does not spin.
        let event = async {
            let Ok(response) = self.request(Method::GET, &path, None).await else {
                return pending().await;
            };
            if !matches!(response.into_body().frame().await, Some(Ok(_))) {
                pending::<()>().await;
            }
        };
        let _no_event = timeout(EVENT_TIMEOUT, event).await;
    }

    /// Lists all containers. For running containers that Covey did not create, it also looks up
    /// which folders their volumes really point to.
    async fn listed_containers(&self) -> Result<Vec<ListedContainer>, EngineError> {
        let mut containers: Vec<ListedContainer> = self.containers(None).await?;
        for container in &mut containers {
            if container.is_active() && container.label(NODE_LABEL).is_none() {
                self.resolve_volumes(container).await;
            }
        }
        Ok(containers)
    }

    /// A volume created with the option `o: bind` is just another name for a host folder. This sets
    /// the source of each such mount to that folder, so that it can be compared with other paths.
    async fn resolve_volumes(&self, container: &mut ListedContainer) {
        let Some(mounts) = &mut container.mounts else { return };
        for mount in mounts {
            if mount.driver == "local"
                && let Ok(volume) = self
                    .get::<serde_json::Value>(&format!("/volumes/{}", mount.name))
                    .await
                && let Some(device) = volume.pointer("/Options/device").and_then(|it| it.as_str())
            {
                device.clone_into(&mut mount.source);
            }
        }
    }
}

impl ListedContainer {
    /// Returns a message for the user if this container conflicts with the agent. Blocks, because
    /// it resolves links.
    fn conflict(&self, spec: &AgentSpec, scope: WriterScope) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else {
            return None;
        };

        let conflict = self.find_conflict(spec, project, scope)?;
        Some(self.describe_conflict(conflict, &spec.name, project))
    }

    /// Decides whether this container conflicts with the agent. The first rule that applies wins.
    fn find_conflict(
        &self,
        spec: &AgentSpec,
        project: &Project,
        scope: WriterScope,
    ) -> Option<Conflict> {
        // A container that Compose created conflicts even when it is stopped: it occupies the name
        // that Covey's container needs, and may start at the next boot. It is harmless only once it
        // has been stopped and renamed.
        let is_set_aside = !self.is_active() && self.name().ends_with(RENAMED_SUFFIX);
        if self.is_service_of(project) && !is_set_aside {
            return Some(Conflict::ComposeService);
        }
        if !self.is_active() {
            return None;
        }

        // Another agent's container is fine if this agent allows sharing, or if both are replicas
        // of the same agent.
        let agent = self.agent();
        if let Some(agent) = &agent
            && (spec.placement.shared_folders || base_name(agent) == base_name(&spec.name))
        {
            return None;
        }

        // The same image on the same files is the worst case, such as a database that runs twice.
        for service in project.services.values() {
            if self.is_copy_of(project, service, scope) {
                // A copy writes to all of the service's mounts, so any of them can be reported.
                let (location, _) = local_mounts(project, service, scope).into_iter().next()?;
                return Some(Conflict::SecondCopy(location));
            }
        }

        // Agents and tools, such as a file manager, are assumed to share the files on purpose.
        if agent.is_some() || self.is_tool() {
            return None;
        }

        exclusive_locations(project, scope)
            .into_iter()
            .find(|location| self.mounts_part_of(location))
            .map(Conflict::UnrelatedWriter)
    }

    /// Tells the user what this container does to `agent`, and how to end the conflict.
    fn describe_conflict(&self, conflict: Conflict, agent: &Name, project: &Project) -> String {
        let name = self.name();
        let (location, alternative) = match conflict {
            Conflict::ComposeService => {
                return format!(
                    "Docker Compose has created the container {name}; run `docker compose down` in \
                     the stack's folder (without `-v`), and then `covey restart {agent}` if the \
                     stack is down"
                );
            }
            Conflict::SecondCopy(location) => (location, String::new()),
            Conflict::UnrelatedWriter(location) => {
                let hint =
                    format!(", or give it the label {SHARING_LABEL} if both may write there");
                (location, hint)
            }
        };

        let command = self.stop_command(project);
        format!(
            "the container {name} also writes to {location}, which can damage the files; stop it \
             with `{command}`{alternative}"
        )
    }

    /// Returns the command that stops this container without stopping `project`.
    fn stop_command(&self, project: &Project) -> String {
        match (self.agent(), self.label(Project::COMPOSE_LABEL)) {
            (Some(agent), _) => format!("covey stop {agent}"),
            (None, Some(stack)) if project.compose_name.as_deref() != Some(stack) => {
                format!("docker compose -p {stack} stop")
            }
            (None, _) => format!("docker stop {}", self.name()),
        }
    }

    /// Returns `true` if the container can write to `path`, and may not share it.
    fn conflicts_at(&self, path: &str) -> bool {
        if self.label(SHARING_LABEL).is_some() {
            return false;
        }

        let location = UnprotectedLocation::Path(path.to_owned());
        if self.manages_containers() {
            // A management tool mounts a parent folder. A container that mounts this very folder
            // may instead be the stack itself, running under Compose.
            return self.writable_mounts(&location).any(|mount| mount.source == path);
        }

        self.mounts_part_of(&location)
    }

    /// If `docker compose up` started this container as a second copy of one of the agent's
    /// services, returns the name of that service.
    ///
    /// A one-off command, such as `docker compose run db psql`, does not count as a copy.
    fn duplicated_service(&self, spec: &AgentSpec, scope: WriterScope) -> Option<String> {
        let Runtime::Project(project) = &spec.runtime else {
            return None;
        };
        let name = self.label(SERVICE_LABEL)?;

        let is_run_by_compose = self.is_active()
            && self.label(ONE_OFF_LABEL) == Some("False")
            && self.label("covey.agent").is_none();
        if !is_run_by_compose {
            return None;
        }

        let is_duplicate = (scope == WriterScope::Home && self.is_service_of(project))
            || self.is_copy_of(project, project.services.get(name)?, scope);
        if is_duplicate { Some(name.to_owned()) } else { None }
    }

    /// Returns `true` if the container has the image of a service, and all its local mounts.
    fn is_copy_of(&self, project: &Project, service: &ProjectService, scope: WriterScope) -> bool {
        let mounts = local_mounts(project, service, scope);
        if mounts.is_empty() || !is_of_repository(&self.image, &service.image) {
            return false;
        }

        mounts.iter().all(|(location, target)| {
            self.writable_mounts(location)
                .any(|mount| Path::new(&mount.destination) == Path::new(target))
        })
    }

    /// Returns `true` if the container mounts `location`, or a part of it, with write access.
    ///
    /// An enclosing folder does not count. A file manager or an editor mounts one, and changes the
    /// files in it only as a person on this computer would.
    fn mounts_part_of(&self, location: &UnprotectedLocation) -> bool {
        self.writable_mounts(location).any(|mount| match location {
            UnprotectedLocation::Path(path) => contains(&resolve(path), &resolve(&mount.source)),
            UnprotectedLocation::Volume(_)
            | UnprotectedLocation::Excluded(_)
            | UnprotectedLocation::Link(_)
            | UnprotectedLocation::Stack(_) => true,
        })
    }

    /// Iterates over the mounts through which the container can change files of `location`.
    fn writable_mounts(
        &self,
        location: &UnprotectedLocation,
    ) -> impl Iterator<Item = &ListedMount> {
        self.mounts()
            .iter()
            .filter(|mount| mount.is_writable)
            .filter(move |mount| match location {
                UnprotectedLocation::Path(path) => overlaps(path, &mount.source),
                UnprotectedLocation::Volume(name) => *name == mount.name,
                UnprotectedLocation::Excluded(_)
                | UnprotectedLocation::Link(_)
                | UnprotectedLocation::Stack(_) => false,
            })
    }

    /// Returns `true` if Compose has created the container for a service of `project`.
    fn is_service_of(&self, project: &Project) -> bool {
        project.compose_name.is_some()
            && self.label(Project::COMPOSE_LABEL) == project.compose_name.as_deref()
            && self
                .label(SERVICE_LABEL)
                .is_some_and(|name| project.services.contains_key(name))
            && self.label(ONE_OFF_LABEL) != Some("True")
            && self.label(NODE_LABEL).is_none()
            && self.label(PLACEHOLDER_LABEL).is_none()
    }

    /// Returns `true` if the container has [`SHARING_LABEL`], or manages containers like Dockge.
    fn is_tool(&self) -> bool {
        self.label(SHARING_LABEL).is_some() || self.manages_containers()
    }

    /// Returns `true` if the container mounts the engine's socket.
    fn manages_containers(&self) -> bool {
        self.mounts()
            .iter()
            .any(|mount| SystemPath::of(&mount.source) == Some(SystemPath::Engine))
    }

    /// Returns the agent that this container belongs to, if Covey has created it.
    fn agent(&self) -> Option<Name> {
        Name::new(self.label("covey.agent")?).ok()
    }

    fn mounts(&self) -> &[ListedMount] {
        self.mounts.as_deref().unwrap_or_default()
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

/// Returns the name of the agent of which `name` is a replica, or else `name` itself.
pub(super) fn base_name(name: &Name) -> Name {
    base_of(name).unwrap_or_else(|| name.clone())
}

/// Returns the paths and volumes of the computer to which a service writes, each with its path in
/// the container.
fn local_mounts<'a>(
    project: &Project,
    service: &'a ProjectService,
    scope: WriterScope,
) -> Vec<(UnprotectedLocation, &'a str)> {
    let mut mounts = Vec::new();
    for text in &service.volumes {
        let mount = Mount::parse(text);
        let is_in_node_folder =
            scope == WriterScope::Away && project.mount_class(mount.source) == MountClass::Data;

        if !is_in_node_folder && let Some(location) = project.host_location(mount) {
            mounts.push((location, mount.target));
        }
    }
    mounts
}

/// Returns the locations that only this project may write to: its data mounts, and mounts that have
/// no `MountClass` yet. Other classes are left out, because stacks often share such folders on
/// purpose, for example a folder for downloads.
fn exclusive_locations(project: &Project, scope: WriterScope) -> Vec<UnprotectedLocation> {
    let mut locations = Vec::new();
    for mount in project.service_mounts() {
        let Some(record) = project.mounts.get(mount.source) else {
            locations.extend(project.host_location(mount));
            continue;
        };
        if record.class != MountClass::Data || scope == WriterScope::Away || mount.is_read_only {
            continue;
        }

        match &record.volume {
            Some(volume) => locations.push(UnprotectedLocation::Volume(volume.clone())),
            None => locations.extend(project.host_location(mount)),
        }
    }
    locations
}

/// Returns `true` if one path contains the other, once links are resolved.
fn overlaps(first: &str, second: &str) -> bool {
    let (first, second) = (resolve(first), resolve(second));
    contains(&first, &second) || contains(&second, &first)
}

/// Resolves the links of a path, if the node may read them. Blocks.
fn resolve(path: &str) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| PathBuf::from(path))
}

/// Returns `true` if `inner` lies in `outer`. The root does not count, because monitoring tools
/// mount it.
fn contains(outer: &Path, inner: &Path) -> bool {
    let is_root = outer.parent().is_none();
    !is_root && inner.starts_with(outer)
}

#[cfg(test)]
#[cfg(unix)]
mod tests;
