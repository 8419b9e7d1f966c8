//! Named volumes of a project, as folders in its data folder.
//!
//! Because the volumes are plain folders, they are part of each snapshot, and follow the project to
//! other computers. A new volume is *seeded* as the engine would do it: it gets the files that the
//! image has at its path. This module also checks the other mounts of a project before a start.

use std::{
    io::{self, ErrorKind},
    path::Path,
    sync::Arc,
};

use covey_os::{folder, task::spawn_blocking};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Mount, MountClass, MountRecord, Project, ProjectService},
};
use hyper::Method;
use serde_json::json;
use tokio::fs;

use super::mount_sources::MountSources;
use crate::runtime::{
    container::{
        engine::{Engine, EngineError, NODE_LABEL},
        mount_survey,
        places::check_volume_links,
        writers::WriterScope,
    },
    lifecycle::ProgramStartError,
    resources::RuntimeResources,
};

/// Name of a volume while it is filled from its image. No real volume's name begins with a dot.
const DRAFT: &str = ".new";

/// Returns `true` if a service may write to the data folder. A standalone service mounts all of it.
pub(super) fn writes_data(project: &Project, service: &ProjectService) -> bool {
    if project.standalone {
        return true;
    }

    service
        .volumes
        .iter()
        .map(|volume| Mount::parse(volume))
        .any(|mount| project.data_path(mount.source).is_some() && !mount.is_read_only)
}

/// Checks that the computer `node` has the disks, shares, paths and engine volumes that a project
/// mounts besides its data. The engine would silently replace a missing one by an empty folder.
pub(super) async fn check_computer(
    engine: &Engine,
    project: &Project,
    node: NodeId,
) -> Result<(), ProgramStartError> {
    check_mounts(engine, project, node).await?;
    Ok(engine.create_share_volumes(project).await?)
}

/// Like [`check_computer`], but creates no volume for a share.
pub(super) async fn check_mounts(
    engine: &Engine,
    project: &Project,
    node: NodeId,
) -> Result<(), ProgramStartError> {
    for requirement in project.mount_requirements() {
        if requirement.applies_to(node)
            && let Some(cause) = mount_survey::check(&requirement).await
        {
            return Err(ProgramStartError::CannotRun(cause));
        }
    }

    let paths: Vec<&str> = project.node_paths().collect();
    for path in paths {
        // Only a definite "no" counts. The node may be denied a path that the engine can access.
        if matches!(fs::try_exists(path).await, Ok(false)) {
            return Err(missing(path));
        }
    }

    for source in project.mount_sources() {
        let options = project
            .mounts
            .get(source)
            .and_then(|record| record.driver_options.as_ref());
        let is_created = options.and_then(MountRecord::share_in).is_some();
        let is_with_owner =
            project.mount_class(source) == MountClass::Shared && project.home != Some(node);
        if source.starts_with('/') || project.is_data_volume(source) || is_created || is_with_owner
        {
            continue;
        }

        let name = project.engine_source(source);
        match engine.call(Method::GET, &format!("/volumes/{name}"), None).await {
            Ok(_) => {}
            Err(EngineError::Missing(_)) => return Err(missing(&format!("volume {name}"))),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

fn missing(what: &str) -> ProgramStartError {
    ProgramStartError::CannotRun(format!("there is no {what} on this computer"))
}

/// Checks that no other container writes to the paths and external volumes of an agent.
pub(super) async fn check_writers(
    engine: &Engine,
    spec: &AgentSpec,
    node: NodeId,
) -> Result<(), ProgramStartError> {
    let Some(writer) = engine.other_writer(spec, WriterScope::of(spec, node)).await? else {
        return Ok(());
    };

    if spec.is_pinned() {
        Err(ProgramStartError::CannotRun(writer.text))
    } else {
        // `CannotRun` would move the agent to another computer. That computer may reach the same
        // files, as on a network share, but would not see the container that writes to them here.
        Err(io::Error::other(writer.text).into())
    }
}

/// Creates the volumes that the data folder lacks, and returns the sources of all data mounts.
pub(super) async fn prepare(
    programs: &RuntimeResources,
    engine: &Engine,
    agent: &Name,
    project: &Project,
) -> Result<MountSources, ProgramStartError> {
    let sources = find_sources(programs, agent, project).await?;
    let parent = programs.folders.path(agent).join(Project::VOLUMES_FOLDER);

    let is_update = programs.folders.catalog(agent).trial.is_some();
    if is_update {
        let (parent, project) = (parent.clone(), project.clone());
        let search = spawn_blocking(move || hidden_files(&parent, &project));
        if let Some(reason) = search.await.map_err(io::Error::other)? {
            return Err(ProgramStartError::CannotRun(reason));
        }
    }

    for name in project.data_volumes() {
        if sources.is_in_place(name) {
            continue;
        }
        if !is_folder(&parent).await? {
            fs::create_dir(&parent).await?;
        }

        let exists = is_folder(&parent.join(name)).await?;
        if !exists && !adopt_anonymous(&parent, project, name).await? {
            create_volume(programs, engine, agent, project, &parent, name).await?;
        }
    }

    Ok(sources)
}

/// Creates the volume `name` in `parent`, with the files of the image that uses it first.
///
/// The volume is filled as a draft and then renamed, so that a crash leaves no half-filled volume.
async fn create_volume(
    programs: &RuntimeResources,
    engine: &Engine,
    agent: &Name,
    project: &Project,
    parent: &Path,
    name: &str,
) -> Result<(), ProgramStartError> {
    let draft = parent.join(DRAFT);

    // The helper container has the same name in every run of the agent, so that the next attempt
    // finds and removes it after a crash.
    let seed = format!("covey-seed-{}-{}", programs.node, agent.as_str().replace('/', "."));
    engine.remove_seed(&seed).await?;
    let folders = Arc::clone(&programs.folders);
    let remains = draft.clone();
    spawn_blocking(move || folders.remove(&remains))
        .await
        .map_err(io::Error::other)??;

    fs::create_dir(&draft).await?;
    if let Some((service, target)) = first_use(project, name) {
        let result = engine.seed(programs, &seed, &draft, service, target).await;
        engine.remove_seed(&seed).await?;
        result?;
    }

    fs::rename(&draft, parent.join(name)).await?;
    folder::sync(parent)?;
    Ok(())
}

/// Checks and returns the sources of the data mounts; see [`MountSources::find`].
pub(super) async fn find_sources(
    programs: &RuntimeResources,
    agent: &Name,
    project: &Project,
) -> Result<MountSources, ProgramStartError> {
    let refusal = |error: io::Error| ProgramStartError::CannotRun(error.to_string());
    check_volume_links(&programs.folders, project)
        .await
        .map_err(refusal)?;

    let folders = Arc::clone(&programs.folders);
    let (agent, project) = (agent.clone(), project.clone());
    let search = spawn_blocking(move || MountSources::find(&folders, &agent, &project));
    search.await.map_err(io::Error::other)?.map_err(refusal)
}

/// Looks for a new volume that would be mounted over files in an existing volume, such as a new one
/// at `/data/db` within an old one at `/data`. Returns the message for the user if there is one.
/// `parent` is the folder that holds the existing volumes.
pub(super) fn hidden_files(parent: &Path, project: &Project) -> Option<String> {
    for (name, service) in &project.services {
        let (old, new): (Vec<_>, Vec<_>) = service
            .volumes
            .iter()
            .map(|text| Mount::parse(text))
            .filter(|mount| project.is_data_volume(mount.source))
            .partition(|mount| parent.join(mount.source).exists());

        for Mount { source, target, .. } in new {
            // `adopt_anonymous` will give the new volume the files that were at this path before.
            if parent.join(Mount::anonymous_name(name, target)).exists() {
                continue;
            }

            if old.iter().any(|outer| may_have_files_at(parent, *outer, target)) {
                return Some(format!(
                    "the new volume {source} would hide any files that {name} has at {target}: \
                     first mount it at another path, copy the files, and then add this mount"
                ));
            }
        }
    }
    None
}

/// Returns `true` if the volume of `mount` may have files below `target`, a path in the container.
fn may_have_files_at(parent: &Path, mount: Mount<'_>, target: &str) -> bool {
    let Ok(inner_path) = Path::new(target).strip_prefix(mount.target) else {
        return false;
    };

    match parent.join(mount.source).join(inner_path).read_dir() {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) => error.kind() == ErrorKind::PermissionDenied,
    }
}

/// Gives the new volume `name` the files of the anonymous volume that was at its path before.
/// Returns `false` if there is no such volume.
async fn adopt_anonymous(
    parent: &Path,
    project: &Project,
    name: &str,
) -> Result<bool, ProgramStartError> {
    for (service_name, service) in &project.services {
        for text in &service.volumes {
            let mount = Mount::parse(text);
            if mount.source != name {
                continue;
            }

            let former = Mount::anonymous_name(service_name, mount.target);
            let is_still_used = project.data_volumes().contains(former.as_str());
            if !is_still_used && is_folder(&parent.join(&former)).await? {
                fs::rename(parent.join(former), parent.join(name)).await?;
                folder::sync(parent)?;
                tracing::info!(volume = name, "renamed an anonymous volume");
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns `true` for a folder, and `false` for a missing path. A link is an error, because a
/// restored snapshot could otherwise mount any folder of the computer.
async fn is_folder(path: &Path) -> Result<bool, ProgramStartError> {
    match fs::symlink_metadata(path).await {
        Ok(metadata) if metadata.is_dir() => Ok(true),
        Ok(_) => Err(ProgramStartError::CannotRun(format!(
            "{} in its data has to be a folder",
            Path::new(path.file_name().unwrap_or_default()).display()
        ))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Returns the service whose image fills a volume, and the path of the volume in that image.
///
/// This is the first service to start that writes to the volume, or else the first that reads it.
fn first_use<'a>(project: &'a Project, volume: &str) -> Option<(&'a ProjectService, &'a str)> {
    let mut uses = Vec::new();
    for name in project.stages().concat() {
        let Some(service) = project.services.get(name) else {
            continue;
        };

        for text in &service.volumes {
            let mount = Mount::parse(text);
            let may_copy = Mount::options(text).all(|option| option != "nocopy");
            if mount.source == volume && may_copy {
                uses.push((service, mount));
            }
        }
    }

    // `false` sorts first, so this picks the first writable mount if there is one.
    let (service, mount) = uses.into_iter().min_by_key(|(_, mount)| mount.is_read_only)?;
    Some((service, mount.target))
}

impl Engine {
    /// Fills an empty `folder` with the files and the owner that the image of a service has at
    /// `target`.
    ///
    /// Engines do that only for volumes, so the folder briefly becomes the volume of a container
    /// that runs no program.
    async fn seed(
        &self,
        programs: &RuntimeResources,
        name: &str,
        folder: &Path,
        service: &ProjectService,
        target: &str,
    ) -> Result<(), EngineError> {
        const NO_PROGRAM: &str = "/covey-no-program";

        let options = json!({ "type": "none", "o": "bind", "device": folder.to_string_lossy() });
        let volume = json!({ "Name": name, "Driver": "local", "DriverOpts": options });
        self.call(Method::POST, "/volumes/create", Some(&volume)).await?;

        let container = json!({
            "Image": service.image_reference(),
            "Entrypoint": [NO_PROGRAM],
            "User": service.user,
            "Labels": { NODE_LABEL: programs.node },
            "HostConfig": { "Binds": [format!("{name}:{target}")], "NetworkMode": "none" },
        });
        self.create(name, &container).await?;

        // Docker copies the files when it creates the container, but Podman only when it starts it.
        // The start then fails because the program does not exist, which is intended.
        match self.start(name).await {
            Err(error) if error.to_string().contains(NO_PROGRAM) => Ok(()),
            result => result,
        }
    }

    /// Removes the container and the volume of [`Self::seed`], if they exist.
    async fn remove_seed(&self, name: &str) -> Result<(), EngineError> {
        self.remove(name).await?;
        match self.call(Method::DELETE, &format!("/volumes/{name}"), None).await {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[tokio::test]
    async fn link_in_place_of_a_volume_is_refused() {
        let parent = tempfile::tempdir().unwrap();
        symlink("/", parent.path().join("db")).unwrap();

        assert!(is_folder(&parent.path().join("db")).await.is_err());
        assert!(!is_folder(&parent.path().join("new")).await.unwrap());
    }

    #[test]
    fn new_volume_must_not_cover_files_of_another_one() {
        let parent = tempfile::tempdir().unwrap();
        let services = json!({ "a": { "image": "app", "volumes": ["site:/www", "up:/www/up"] } });
        let project: Project = serde_json::from_value(json!({ "services": services })).unwrap();

        for (folder, is_refused) in [("site/up", false), ("site/up/photos", true), ("up", false)] {
            std::fs::create_dir_all(parent.path().join(folder)).unwrap();

            assert_eq!(hidden_files(parent.path(), &project).is_some(), is_refused, "{folder}");
        }
    }

    #[test]
    fn volume_is_filled_from_the_service_that_writes_to_it() {
        let services = json!({
            "a": { "image": "proxy", "volumes": ["site:/www:ro"] },
            "b": { "image": "app", "volumes": ["site:/var/www"] },
        });
        let project: Project = serde_json::from_value(json!({ "services": services })).unwrap();

        let (service, target) = first_use(&project, "site").unwrap();

        assert_eq!((service.image.as_str(), target), ("app", "/var/www"));
        assert!(!writes_data(&project, &project.services["a"]));
    }
}
