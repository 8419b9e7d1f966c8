//! Volumes that an image declares with `VOLUME`, and that the specification does not mount.
//!
//! The engine would delete such a volume with its container. Before each start, the node therefore
//! mounts a named volume at that path, which lies in the data folder of the agent.

use std::{collections::BTreeMap, path::Path, sync::atomic::Ordering, time::Duration};

use covey_types::agent::{DataFolder, LogStream, Mount, Project, ProjectService};
use serde_json::Value;
use tokio::time::sleep;

use super::volume_record::VolumeRecord;
use crate::runtime::{
    container::engine::Engine, lifecycle::ProgramStartError, resources::RunContext,
};

/// Time to wait for the agent to be restarted with a data folder. The node that owns the agent's
/// specification usually adds the folder within a second.
const DATA_FOLDER_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns a copy of `project` that mounts a named volume at each `VOLUME` path that has no mount
/// yet. Also returns a record of what is mounted at every `VOLUME` path.
///
/// # Errors
///
/// The project needs a data folder, and the agent is not restarted with a data folder in time.
pub(super) async fn add(
    engine: &Engine,
    context: RunContext<'_>,
    project: &Project,
) -> Result<(Project, VolumeRecord), ProgramStartError> {
    let has_folder = context.spec.data.is_some();
    let mut complete = project.clone();
    let mut record = VolumeRecord::default();

    for (name, service) in &mut complete.services {
        let image: Value = engine
            .get(&format!("/images/{}/json", service.image_reference()))
            .await?;

        if !has_folder && let Some(path) = unmounted_paths(&image, service).first() {
            return Err(await_data_folder(context, &service.image, path).await);
        }
        record
            .0
            .insert(name.clone(), mount_declared(project, name, service, &image));
    }

    complete
        .check(context.spec)
        .map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;
    Ok((complete, record))
}

/// Like [`add`], before the images are pulled; `None` if the engine lacks one of them.
pub(super) async fn preview(engine: &Engine, project: &Project) -> Option<(Project, VolumeRecord)> {
    let mut complete = project.clone();
    let mut record = VolumeRecord::default();

    for (name, service) in &mut complete.services {
        let local = engine.find_image(&service.pinned_image()).await.ok()??;
        let image: Value = engine.get(&format!("/images/{}/json", local.id)).await.ok()?;
        record
            .0
            .insert(name.clone(), mount_declared(project, name, service, &image));
    }

    Some((complete, record))
}

/// Adds the volumes of its `image` to the service `name`, and returns its entry for the record.
fn mount_declared(
    project: &Project,
    name: &str,
    service: &mut ProjectService,
    image: &Value,
) -> BTreeMap<String, String> {
    for path in unmounted_paths(image, service) {
        // A standalone container already has its data folder mounted at this path.
        let is_data_folder = project.standalone && path == DataFolder::CONTAINER_PATH;
        if !is_data_folder {
            service
                .volumes
                .push(format!("{}:{path}", Mount::anonymous_name(name, &path)));
        }
    }

    declared_sources(image, service)
}

/// Asks the node to give the agent a data folder. The node then restarts the agent, which cancels
/// this future. If that does not happen in time, returns the error to report.
async fn await_data_folder(context: RunContext<'_>, image: &str, path: &str) -> ProgramStartError {
    let cause = format!("the image {image} keeps data in {path}");
    context
        .log
        .write(LogStream::Host, format!("{cause}, so the agent needs a data folder"));
    context.instance.needs_data_folder.store(true, Ordering::Release);

    sleep(DATA_FOLDER_TIMEOUT).await;
    ProgramStartError::CannotRun(format!("{cause}; mount a named volume there, as in data:{path}"))
}

/// Returns the image's `VOLUME` paths at which the service mounts nothing.
pub(crate) fn unmounted_paths(image: &Value, service: &ProjectService) -> Vec<String> {
    let volumes = service.volumes.iter().map(|text| Mount::parse(text).target);
    let in_memory = service.tmpfs.iter().filter_map(|text| text.split(':').next());
    let mounted: Vec<&Path> = volumes.chain(in_memory).map(Path::new).collect();

    let mut paths = declared_paths(image);
    paths.retain(|path| !mounted.contains(&Path::new(path)));
    paths
}

/// Maps each of the image's `VOLUME` paths to the source that the service mounts there. Read-only
/// mounts are left out.
fn declared_sources(image: &Value, service: &ProjectService) -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for path in declared_paths(image) {
        let mount = service
            .volumes
            .iter()
            .map(|text| Mount::parse(text))
            .find(|mount| Path::new(mount.target) == Path::new(&path));

        if let Some(mount) = mount
            && !mount.is_read_only
        {
            sources.insert(path, mount.source.to_owned());
        }
    }
    sources
}

/// Returns the absolute paths of the volumes of an image.
fn declared_paths(image: &Value) -> Vec<String> {
    let Some(volumes) = image.pointer("/Config/Volumes").and_then(Value::as_object) else {
        return Vec::new();
    };

    let mut paths: Vec<String> = volumes
        .keys()
        .map(|path| format!("/{}", path.trim_matches('/')))
        .collect();
    paths.sort_unstable();
    paths.dedup();
    paths
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_mount_at_the_same_path_replaces_a_volume_of_the_image() {
        let declared = json!({ "/lib/db": {}, "/lib/db/": {}, "/conf": {}, "/tmp": {} });
        let service =
            json!({ "volumes": ["lib:/lib", "/srv:/conf/:ro"], "tmpfs": ["/tmp:size=1m"] });
        let service = serde_json::from_value(service).unwrap();

        let paths = unmounted_paths(&json!({ "Config": { "Volumes": declared } }), &service);

        assert_eq!(paths, ["/lib/db"]);
    }
}
