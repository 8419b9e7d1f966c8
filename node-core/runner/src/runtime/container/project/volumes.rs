//! Named volumes of a project, as folders in its data folder.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::folder;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Mount, Project, ProjectService},
};
use hyper::Method;
use serde_json::json;
use tokio::{fs, task};

use super::mount_sources::MountSources;
use crate::runtime::{
    container::writers::WriterScope,
    container::{
        engine::{Engine, EngineError, NODE_LABEL},
        mount_survey,
        places::check_volume_links,
    },
    lifecycle::ProgramStartError,
    resources::RuntimeResources,
};

/// Name of a volume while it is filled from its image; no volume has a name that begins with a dot.
const DRAFT: &str = ".new";

/// Returns `true` if a service may write to the data folder. A standalone one mounts all of it.
pub(super) fn writes_data(project: &Project, service: &ProjectService) -> bool {
    let mut mounts = service.volumes.iter().map(|volume| Mount::parse(volume));
    project.standalone
        || mounts.any(|mount| project.data_path(mount.source).is_some() && !mount.is_read_only)
}

/// Checks that the computer `node` has the disks, shares, paths and engine volumes of a project that
/// are not data. The engine would create empty ones.
pub(super) async fn check_computer(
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
    engine.create_share_volumes(project).await?;

    let missing =
        |what: &str| ProgramStartError::CannotRun(format!("there is no {what} on this computer"));
    let paths: Vec<&str> = project.node_paths().collect();
    for path in paths {
        // The engine may reach a path that the node may not look at.
        if matches!(fs::try_exists(path).await, Ok(false)) {
            return Err(missing(path));
        }
    }

    for source in project.mount_sources() {
        if source.starts_with('/') || project.is_data_volume(source) {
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

/// Checks that no other container writes to the paths and external volumes of an agent.
pub(super) async fn check_writers(
    engine: &Engine,
    spec: &AgentSpec,
    node: NodeId,
) -> Result<(), ProgramStartError> {
    match engine.other_writer(spec, WriterScope::of(spec, node)).await?.map(|writer| writer.text) {
        None => Ok(()),
        Some(conflict) if spec.is_pinned() => Err(ProgramStartError::CannotRun(conflict)),
        // The agent must not go to another computer, which has the same files but sees no writer.
        Some(conflict) => Err(io::Error::other(conflict).into()),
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
    if programs.folders.catalog(agent).trial.is_some() {
        let (parent, project) = (parent.clone(), project.clone());
        let search = task::spawn_blocking(move || hidden_files(&parent, &project));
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
        let path = parent.join(name);
        if is_folder(&path).await? {
            continue;
        }
        if adopt_anonymous(&parent, project, name).await? {
            continue;
        }
        let draft = parent.join(DRAFT);
        // The name has no epoch, so that the next attempt finds the remains of a crash.
        let seed = format!("covey-seed-{}-{}", programs.node, agent.as_str().replace('/', "."));
        engine.remove_seed(&seed).await?;
        let (folders, remains) = (Arc::clone(&programs.folders), draft.clone());
        task::spawn_blocking(move || folders.remove(&remains))
            .await
            .map_err(io::Error::other)??;
        fs::create_dir(&draft).await?;
        if let Some((service, target)) = first_use(project, name) {
            let result = engine.seed(programs, &seed, &draft, service, target).await;
            engine.remove_seed(&seed).await?;
            result?;
        }
        fs::rename(&draft, &path).await?;
        folder::sync(&parent)?;
    }
    Ok(sources)
}

/// Checks and returns the sources of the data mounts; see [`MountSources::find`].
pub(super) async fn find_sources(
    programs: &RuntimeResources,
    agent: &Name,
    project: &Project,
) -> Result<MountSources, ProgramStartError> {
    let refusal = |error: io::Error| ProgramStartError::CannotRun(error.to_string());
    check_volume_links(&programs.folders, project).await.map_err(refusal)?;

    let (folders, agent, project) = (Arc::clone(&programs.folders), agent.clone(), project.clone());
    let search = task::spawn_blocking(move || MountSources::find(&folders, &agent, &project));
    search.await.map_err(io::Error::other)?.map_err(refusal)
}

/// Describes a volume that `parent` lacks so far, and whose mount would cover files of another one.
fn hidden_files(parent: &Path, project: &Project) -> Option<String> {
    let may_have_files = |folder: PathBuf| match folder.read_dir() {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) => error.kind() == ErrorKind::PermissionDenied,
    };

    project.services.iter().find_map(|(name, service)| {
        let mounts = service.volumes.iter().map(|text| Mount::parse(text));
        let (old, new): (Vec<_>, Vec<_>) = mounts
            .filter(|mount| project.is_data_volume(mount.source))
            .partition(|mount| parent.join(mount.source).exists());
        let covers_files = |inner: &Mount<'_>| {
            old.iter().any(|outer| {
                let path = Path::new(inner.target).strip_prefix(outer.target);
                path.is_ok_and(|path| may_have_files(parent.join(outer.source).join(path)))
            })
        };
        let is_renamed =
            |mount: &Mount<'_>| parent.join(Mount::anonymous_name(name, mount.target)).exists();

        let Mount { source, target, .. } =
            new.into_iter().find(|mount| !is_renamed(mount) && covers_files(mount))?;
        Some(format!(
            "the new volume {source} would hide any files that {name} has at {target}: first mount \
             it at another path, copy the files, and then add this mount"
        ))
    })
}

/// Gives the new volume `name` the files of the anonymous volume that was at its path before. Returns
/// `false` if there is none.
async fn adopt_anonymous(
    parent: &Path,
    project: &Project,
    name: &str,
) -> Result<bool, ProgramStartError> {
    for (service_name, service) in &project.services {
        for text in &service.volumes {
            let mount = Mount::parse(text);
            let former = Mount::anonymous_name(service_name, mount.target);
            if mount.source == name
                && !project.data_volumes().contains(former.as_str())
                && is_folder(&parent.join(&former)).await?
            {
                fs::rename(parent.join(former), parent.join(name)).await?;
                folder::sync(parent)?;
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns `true` for a folder, and `false` for a missing path. A link is an error: a restored snapshot
/// could otherwise mount any folder of the computer.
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

/// Returns the service whose image fills a volume, and the path there: the first one to start,
/// preferably one that writes to the volume.
fn first_use<'a>(project: &'a Project, volume: &str) -> Option<(&'a ProjectService, &'a str)> {
    let services =
        project.stages().concat().into_iter().filter_map(|name| project.services.get(name));
    let mounts = services
        .flat_map(|service| service.volumes.iter().map(move |text| (service, text)))
        .filter(|(_, text)| Mount::options(text).all(|option| option != "nocopy"))
        .map(|(service, text)| (service, Mount::parse(text)));
    let uses = mounts.filter(|(_, mount)| mount.source == volume);
    let (service, mount) = uses.min_by_key(|(_, mount)| mount.is_read_only)?;
    Some((service, mount.target))
}

impl Engine {
    /// Fills an empty `folder` with the files and the owner that the image of a service has at
    /// `target`. Engines do that only for volumes, so the folder is a volume for a moment, of a
    /// container that runs no program.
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
        // Docker copies at the creation, and Podman at the start, before it misses the program.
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
