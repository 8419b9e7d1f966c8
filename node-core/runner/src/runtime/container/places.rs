//! Knowledge of the engine that the places of data folders need.

use std::{collections::BTreeMap, io, path::PathBuf, sync::Arc};

use covey_types::agent::{ExitReason, Project};
use hyper::Method;
use serde::Deserialize;
use serde_json::json;
use tokio::{runtime::Handle, task::spawn_blocking};

use super::{
    engine::{Engine, EngineError},
    writers::writer_of,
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

/// Returns the folders of those data volumes of a project that the engine has, by source.
pub(crate) async fn volume_folders(project: &Project) -> io::Result<BTreeMap<String, PathBuf>> {
    let mut sources: Vec<&str> = data_sources(project).values().map(|it| it.source).collect();
    sources.retain(|source| has_engine_name(project, source));

    let mut folders = BTreeMap::new();
    for source in sources {
        let engine = find_engine().await?;
        let name = project.engine_source(source);
        match engine.get::<VolumeLocation>(&format!("/volumes/{name}")).await {
            Ok(volume) => drop(folders.insert(source.to_owned(), volume.folder(name)?)),
            Err(EngineError::Missing(_)) => {}
            Err(error) => return Err(io::Error::other(error)),
        }
    }
    Ok(folders)
}

/// Checks that no link in the data of a stack redirects a volume that stands for a folder
/// (`o: bind`). Volumes that are data have their grants for that.
pub(crate) async fn check_volume_links(
    folders: &Arc<DataFolders>,
    project: &Project,
) -> io::Result<()> {
    for source in project.mount_sources() {
        if !has_engine_name(project, source) || project.data_path(source).is_some() {
            continue;
        }

        let name = project.engine_source(source);
        let volume = find_engine().await?.get::<VolumeLocation>(&format!("/volumes/{name}")).await;
        let Ok(volume) = volume else { continue };
        let own_folder = volume.mountpoint.clone();
        let Some(path) = volume.folder(name).ok().filter(|it| *it != own_folder) else { continue };

        let folders = Arc::clone(folders);
        spawn_blocking(move || folders.resolve_path(&path)).await??;
    }
    Ok(())
}

/// Creates the volume of a grant, if it has one. A volume with a name from Compose gets its labels.
pub(crate) async fn recreate_volume(grant: &PlaceGrant) -> io::Result<()> {
    let Some(name) = &grant.volume else { return Ok(()) };
    let source = grant.data_path.rsplit('/').next().unwrap_or_default();
    let labels = name.strip_suffix(&format!("_{source}")).map(|project| {
        BTreeMap::from([(Project::COMPOSE_LABEL, project), ("com.docker.compose.volume", source)])
    });

    let volume = json!({ "Name": name, "Labels": labels.unwrap_or_default() });
    let engine = find_engine().await?;
    let result = engine.call(Method::POST, "/volumes/create", Some(&volume)).await;
    result.map(drop).map_err(io::Error::other)
}

/// Fails if a running container can write to one of `paths`. Must be called on a blocking thread of
/// the runtime.
pub(crate) fn check_no_container(paths: &[PathBuf]) -> io::Result<()> {
    let runtime = Handle::try_current().map_err(io::Error::other)?;
    let writer = runtime.block_on(writer_of(paths)).map_err(io::Error::other)?;
    writer.map_or(Ok(()), |text| Err(io::Error::other(text)))
}

async fn find_engine() -> io::Result<Engine> {
    Engine::find().await.map_err(|error| io::Error::other(ExitReason::from(error).to_string()))
}

fn has_engine_name(project: &Project, source: &str) -> bool {
    !source.starts_with('/')
        && (project.external_volumes.contains(source) || project.mounts.contains_key(source))
}

impl VolumeLocation {
    fn folder(self, name: &str) -> io::Result<PathBuf> {
        let options = self.options.unwrap_or_default();
        let is_bind =
            options.get("o").is_some_and(|list| list.split(',').any(|it| it.ends_with("bind")));

        match (self.driver.as_str(), options.get("device")) {
            ("local", None) => Ok(self.mountpoint),
            ("local", Some(device)) if is_bind => Ok(device.into()),
            _ => Err(io::Error::other(format!(
                "the volume {name} cannot be data, because it is no folder of this computer"
            ))),
        }
    }
}
