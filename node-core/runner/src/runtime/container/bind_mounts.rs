//! Detects changes to the mounts of a stack after which a service would start without its files.
//!
//! The node runs these checks before an update from the project `old` to the project `new`. Each
//! check returns a message for the person who asked for the update.
//!
//! A changed path alone proves nothing, because the person may have moved the folder too. The
//! checks therefore look at the files. A typical mistake is to apply a compose file with relative
//! paths from another folder, so that `./data` suddenly means an empty folder.

use std::{
    collections::BTreeMap,
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use covey_os::task::spawn_blocking;
use covey_types::{
    Name,
    agent::{Mount, Project, UnprotectedLocation},
};
use serde::Deserialize;
use serde_json::Value;

use super::engine::Engine;

/// Entry of the engine's list of running containers.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RunningContainer {
    id: String,
    labels: Option<BTreeMap<String, String>>,
    mounts: Option<Vec<MountPoint>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct MountPoint {
    source: PathBuf,
    destination: PathBuf,
}

/// Looks for a mounted folder with files, instead of which `new` would give the service an empty
/// folder or volume. Returns a message with the remedy if there is one.
pub(crate) async fn abandoned_folder(old: &Project, new: &Project) -> Option<String> {
    for (name, service) in &old.services {
        for text in &service.volumes {
            let mount = Mount::parse(text);
            let Some(UnprotectedLocation::Path(folder)) = old.host_location(mount) else {
                continue;
            };

            // The files stay reachable if the folder, or a folder above it, is still mounted.
            let Some(mounts) = mounts_after_update(old, new, name) else {
                continue;
            };
            if mounts
                .iter()
                .any(|later| Path::new(&folder).starts_with(later.source))
            {
                continue;
            }

            let Mount { source, target, .. } = mount;
            let later = mounts
                .iter()
                .find(|later| Path::new(later.target) == Path::new(target));
            let starts_empty = if let Some(later) = later {
                later.source.starts_with('/') && !has_files_async(later.source).await
            } else {
                // Without a mount, the service gets a new volume if its image declares one there.
                let image = service.image_reference();
                new.services.contains_key(name) && declares_volume(&image, target).await
            };

            if starts_empty && has_files_async(source).await {
                return Some(format!(
                    "the service {name} would find {target} empty, because its files are in \
                     {source}: keep that mount, or move the files first. To start empty on purpose, \
                     mount the folder as `{source}:/old:ro`; a later update may remove that"
                ));
            }
        }
    }

    None
}

/// Looks for a mount that `new` adds, and that would hide files in the running `instances` under an
/// empty folder or volume. Returns a message with the remedy if there is one.
pub(crate) async fn covered_files(
    instances: &[Name],
    old: &Project,
    new: &Project,
) -> Option<String> {
    let engine = Engine::find().await.ok()?;
    let containers: Vec<RunningContainer> = engine.get("/containers/json").await.ok()?;

    for container in &containers {
        let Some(name) = container.service_of(instances) else {
            continue;
        };
        let Some(service) = new.services.get(name) else {
            continue;
        };

        for text in &service.volumes {
            let Mount { source, target, is_read_only, .. } = Mount::parse(text);
            let is_empty = new.is_data_volume(source)
                || (source.starts_with('/') && !has_files_async(source).await);
            if !is_empty || is_read_only || mounts_source(old, source) {
                continue;
            }

            if let Some(remedy) = container.remedy_for_files_at(&engine, Path::new(target)).await {
                return Some(format!(
                    "the mount of {source} would hide what the service {name} has at {target}: {remedy}"
                ));
            }
        }
    }

    None
}

/// Returns `true` if any service of `project` mounts `source`.
fn mounts_source(project: &Project, source: &str) -> bool {
    project
        .services
        .values()
        .flat_map(|service| &service.volumes)
        .any(|text| Mount::parse(text).source == source)
}

impl RunningContainer {
    /// Returns the name of the service, if the container belongs to one of `instances`.
    fn service_of(&self, instances: &[Name]) -> Option<&String> {
        let labels = self.labels.as_ref()?;
        let agent = labels.get("covey.agent")?;
        if !instances.iter().any(|name| name.as_str() == agent) {
            return None;
        }

        labels.get("covey.service")
    }

    /// Returns advice on how to keep the files that this container has written below `target`.
    ///
    /// Returns `None` if there are none, and also if `target` is a mount point itself, because
    /// the replacement of a whole mount is checked elsewhere.
    async fn remedy_for_files_at(&self, engine: &Engine, target: &Path) -> Option<&'static str> {
        // If `target` lies within mounts, its files are in the innermost of them.
        let mounts = self.mounts.as_deref().unwrap_or_default();
        let outer = mounts
            .iter()
            .filter(|mount| target.starts_with(&mount.destination))
            .max_by_key(|mount| &mount.destination);
        if let Some(MountPoint { source, destination }) = outer {
            let folder = source.join(target.strip_prefix(destination).ok()?);
            let is_covered = destination != target
                && source.is_absolute()
                && has_files_async(folder.to_str()?).await;
            if !is_covered {
                return None;
            }
            return Some("first mount it at another path, and copy the files");
        }

        // Otherwise the files are in the container's own file system.
        let written = engine.written_paths(&self.id).await.ok()?;
        let folder = target.strip_prefix("/").ok()?;
        let is_covered = written.iter().any(|path| path != folder && path.starts_with(folder));
        if !is_covered {
            return None;
        }
        Some("stop the agent, download its leftover files, repeat this change, and copy them in")
    }
}

/// Returns `true` unless `path` is missing or an empty folder. An unreadable folder counts as
/// having files, because the node often may not read the folder of a database. Blocks.
pub(super) fn has_files(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) => error.kind() != ErrorKind::NotFound,
    }
}

/// Runs `has_files` on a blocking thread, and assumes that there are files if that thread fails.
async fn has_files_async(path: &str) -> bool {
    let path = path.to_owned();
    spawn_blocking(move || has_files(Path::new(&path)))
        .await
        .unwrap_or(true)
}

/// Returns the mounts that `service` has in `new`; `None` if the update removes the service.
fn mounts_after_update<'a>(
    old: &Project,
    new: &'a Project,
    service: &str,
) -> Option<Vec<Mount<'a>>> {
    if let Some(later) = new.services.get(service) {
        return Some(later.volumes.iter().map(|text| Mount::parse(text)).collect());
    }

    // The service may have been renamed, so the mounts of all added services count.
    let mut has_added_service = false;
    let mut mounts = Vec::new();
    for (name, later) in &new.services {
        if !old.services.contains_key(name) {
            has_added_service = true;
            mounts.extend(later.volumes.iter().map(|text| Mount::parse(text)));
        }
    }

    if has_added_service { Some(mounts) } else { None }
}

/// Returns `true` if the engine has an image, and the image declares a volume at `path`.
async fn declares_volume(image: &str, path: &str) -> bool {
    let Ok(engine) = Engine::find().await else { return false };
    let description: Value = engine.get(&format!("/images/{image}/json")).await.unwrap_or_default();
    let volumes = description.pointer("/Config/Volumes").and_then(Value::as_object);

    volumes.is_some_and(|volumes| volumes.keys().any(|key| Path::new(key) == Path::new(path)))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn path_of_a_folder_changes_only_with_its_files() {
        let parent = tempfile::tempdir().unwrap();
        for path in ["old/rows", "copy/rows", "empty"] {
            fs::create_dir_all(parent.path().join(path)).unwrap();
        }
        let project = |text: &str| -> Project {
            let (name, mounts) = text.split_once(' ').unwrap();
            let volumes: Vec<_> =
                mounts.split(' ').map(|mount| parent.path().join(mount)).collect();
            serde_json::from_value(json!({ "services": { name: { "volumes": volumes } } })).unwrap()
        };

        for (old, new, is_accepted) in [
            ("db old:/db", "db copy:/db", true),
            ("db old:/db", "db empty:/db old:/old:ro", true),
            ("db empty:/db", "db missing:/db", true),
            ("db old:/db", "db empty:/db", false),
            ("db old:/db", "sql missing:/db", false),
        ] {
            let obstacle = abandoned_folder(&project(old), &project(new)).await;

            assert_eq!(obstacle.is_none(), is_accepted, "{old} to {new}");
        }
    }
}
