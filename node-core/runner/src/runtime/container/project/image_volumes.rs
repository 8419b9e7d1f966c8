//! Volumes that only an image declares. They become named volumes, because the engine would delete
//! them with their container.

use std::{collections::BTreeMap, path::Path, sync::atomic::Ordering, time::Duration};

use covey_types::agent::{DataFolder, LogStream, Mount, Project, ProjectService};
use serde_json::Value;
use tokio::time::sleep;

use super::volume_record::VolumeRecord;
use crate::runtime::{
    container::engine::Engine, lifecycle::ProgramStartError, resources::RunContext,
};

/// Time for the node of the owner to restart the agent with a data folder; it usually needs a second.
const DATA_FOLDER_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns `project` with a named volume at each path that an image declares, and no mount covers.
/// The record lists the mounts at all declared paths.
///
/// # Errors
///
/// The project needs a data folder, and its instance is not replaced by one that has it in time.
pub(super) async fn add(
    engine: &Engine,
    context: RunContext<'_>,
    project: &Project,
) -> Result<(Project, VolumeRecord), ProgramStartError> {
    let has_folder = context.spec.data.is_some();
    let mut complete = project.clone();
    let mut record = VolumeRecord::default();
    for (name, service) in &mut complete.services {
        let image: Value =
            engine.get(&format!("/images/{}/json", service.image_reference())).await?;
        for path in unmounted_paths(&image, service) {
            if !has_folder {
                return Err(await_data_folder(context, &service.image, &path).await);
            }
            if !(project.standalone && path == DataFolder::CONTAINER_PATH) {
                service.volumes.push(format!("{}:{path}", Mount::anonymous_name(name, &path)));
            }
        }
        record.0.insert(name.clone(), declared_sources(&image, service));
    }

    complete
        .check(context.spec)
        .map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;
    Ok((complete, record))
}

/// Asks for a data folder, and returns the error for an instance that outlasts the wait.
async fn await_data_folder(context: RunContext<'_>, image: &str, path: &str) -> ProgramStartError {
    let cause = format!("the image {image} keeps data in {path}");
    context.log.write(LogStream::Host, format!("{cause}, so the agent needs a data folder"));
    context.instance.needs_data_folder.store(true, Ordering::Release);

    sleep(DATA_FOLDER_TIMEOUT).await;
    ProgramStartError::CannotRun(format!("{cause}; mount a named volume there, as in data:{path}"))
}

/// Returns the absolute paths of the volumes of an image at which a service mounts nothing.
pub(crate) fn unmounted_paths(image: &Value, service: &ProjectService) -> Vec<String> {
    let volumes = service.volumes.iter().map(|text| Mount::parse(text).target);
    let in_memory = service.tmpfs.iter().filter_map(|text| text.split(':').next());
    let mounted: Vec<&Path> = volumes.chain(in_memory).map(Path::new).collect();

    let mut paths = declared_paths(image);
    paths.retain(|path| !mounted.contains(&Path::new(path)));
    paths
}

/// Returns the sources of the writable mounts of a service at the volumes of its image, by path.
fn declared_sources(image: &Value, service: &ProjectService) -> BTreeMap<String, String> {
    let with_source = |path: String| {
        let mut mounts = service.volumes.iter().map(|text| Mount::parse(text));
        let mount = mounts.find(|mount| Path::new(mount.target) == Path::new(&path))?;
        (!mount.is_read_only).then(|| (path, mount.source.to_owned()))
    };
    declared_paths(image).into_iter().filter_map(with_source).collect()
}

/// Returns the absolute paths of the volumes of an image.
fn declared_paths(image: &Value) -> Vec<String> {
    let declared =
        image.pointer("/Config/Volumes").and_then(Value::as_object).into_iter().flatten();
    let mut paths: Vec<String> =
        declared.map(|(path, _)| format!("/{}", path.trim_matches('/'))).collect();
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
