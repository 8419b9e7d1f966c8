//! Requests to the container engine on behalf of places.
//!
//! A *place* is a folder, a file or an engine volume that belongs to the data of a stack, but lies
//! outside of the node's own folder. A *grant* allows the node to use it. `folders::places` works
//! with paths only; this module finds the folders of volumes, and the containers that write there.

use std::{collections::BTreeMap, io, path::PathBuf, sync::Arc};

use covey_os::task::spawn_blocking;
use covey_types::agent::{ExitReason, Project};
use hyper::Method;
use serde::Deserialize;
use serde_json::json;
use tokio::runtime::Handle;

use super::{
    engine::{Engine, EngineError},
    writers::find_path_writer,
};
use crate::runtime::folders::{DataFolders, PlaceGrant, data_sources};

/// Description of a volume.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct VolumeLocation {
    driver: String,
    mountpoint: PathBuf,
    options: Option<BTreeMap<String, String>>,
}

/// Returns the folder of each data volume of a project, by mount source. Volumes that the engine
/// lacks are left out.
pub(crate) async fn volume_folders(project: &Project) -> io::Result<BTreeMap<String, PathBuf>> {
    let mut sources: Vec<&str> = data_sources(project).values().map(|it| it.source).collect();
    sources.retain(|source| is_named_engine_volume(project, source));

    let mut folders = BTreeMap::new();
    for source in sources {
        let engine = find_engine().await?;
        let name = project.engine_source(source);
        match engine.get::<VolumeLocation>(&format!("/volumes/{name}")).await {
            Ok(volume) => {
                folders.insert(source.to_owned(), volume.folder(name)?);
            }
            Err(EngineError::Missing(_)) => {}
            Err(error) => return Err(io::Error::other(error)),
        }
    }

    Ok(folders)
}

/// Checks that no symbolic link redirects a volume that is bound to a folder (`o: bind`).
///
/// If that folder lies within a stack's data, a container could replace it with a link to any other
/// folder. Data volumes are skipped, because their grants already fix their paths.
pub(crate) async fn check_volume_links(
    folders: &Arc<DataFolders>,
    project: &Project,
) -> io::Result<()> {
    for source in project.mount_sources() {
        if !is_named_engine_volume(project, source) || project.data_path(source).is_some() {
            continue;
        }

        let name = project.engine_source(source);
        let engine = find_engine().await?;
        let Ok(volume) = engine.get::<VolumeLocation>(&format!("/volumes/{name}")).await else {
            continue;
        };

        // An ordinary volume lives in the engine's own storage, and needs no check.
        let own_folder = volume.mountpoint.clone();
        let Ok(path) = volume.folder(name) else { continue };
        if path == own_folder {
            continue;
        }

        // Resolving the path fails at such a link. The resolved path itself is not needed.
        let folders = Arc::clone(folders);
        spawn_blocking(move || folders.resolve_path(&path)).await??;
    }
    Ok(())
}

/// Creates the volume of a grant, if the grant is for a volume.
pub(crate) async fn recreate_volume(grant: &PlaceGrant) -> io::Result<()> {
    let Some(name) = &grant.volume else { return Ok(()) };

    // A volume that Compose has named `<project>_<source>` gets the labels of Compose again.
    let source = grant.data_path.rsplit('/').next().unwrap_or_default();
    let mut labels = BTreeMap::new();
    if let Some(project) = name.strip_suffix(&format!("_{source}")) {
        labels.insert(Project::COMPOSE_LABEL, project);
        labels.insert("com.docker.compose.volume", source);
    }

    let volume = json!({ "Name": name, "Labels": labels });
    let engine = find_engine().await?;
    engine
        .call(Method::POST, "/volumes/create", Some(&volume))
        .await
        .map_err(io::Error::other)?;
    Ok(())
}

/// Fails if a running container can write to one of `paths`. Must be called on a blocking thread of
/// the runtime.
pub(crate) fn check_no_container(paths: &[PathBuf]) -> io::Result<()> {
    let runtime = Handle::try_current().map_err(io::Error::other)?;
    match runtime.block_on(find_path_writer(paths)).map_err(io::Error::other)? {
        Some(description) => Err(io::Error::other(description)),
        None => Ok(()),
    }
}

async fn find_engine() -> io::Result<Engine> {
    Engine::find()
        .await
        .map_err(|error| io::Error::other(ExitReason::from(error).to_string()))
}

/// Returns `true` if a mount source is a volume that can be looked up in the engine, under the name
/// that `Project::engine_source` returns.
fn is_named_engine_volume(project: &Project, source: &str) -> bool {
    let is_host_path = source.starts_with('/');
    if is_host_path {
        return false;
    }

    // The compose file gives the name of an external volume. For any other volume, the name comes
    // from the project's record of that mount.
    project.external_volumes.contains(source) || project.mounts.contains_key(source)
}

impl VolumeLocation {
    /// Returns the folder with the files of the volume. `name` is only used for the error.
    fn folder(self, name: &str) -> io::Result<PathBuf> {
        let options = self.options.unwrap_or_default();
        let is_bind = options
            .get("o")
            .is_some_and(|list| list.split(',').any(|it| it.ends_with("bind")));

        match (self.driver.as_str(), options.get("device")) {
            ("local", None) => Ok(self.mountpoint),
            ("local", Some(device)) if is_bind => Ok(device.into()),
            _ => Err(io::Error::other(format!(
                "the volume {name} cannot be data, because it is not a folder on this computer"
            ))),
        }
    }
}
