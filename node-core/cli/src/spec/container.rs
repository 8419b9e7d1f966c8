//! Single containers and their volumes, for `covey start --image`.
//!
//! A single container runs as a *standalone* project, which is a stack with one service. Its named
//! volumes live in the agent's data folder and move with it, whereas an *external* volume belongs
//! to Docker or Podman.

use std::{collections::BTreeSet, path::Path};

use covey_types::agent::{AgentSpec, Project, ProjectService, Runtime};

use crate::{CliError, CliResult, args::StartArgs, unprotected};

/// Returns the project that runs `service` with the volumes that `args` name.
pub(super) fn runtime(mut service: ProjectService, args: &StartArgs) -> CliResult<Runtime> {
    for volume in &args.volume {
        service.volumes.push(with_absolute_source(volume)?);
    }

    let mut external_volumes = BTreeSet::new();
    for volume in &args.external_volume {
        let name = volume.split(':').next().unwrap_or_default();
        if name.starts_with('/') {
            return Err(CliError::Usage(format!("{name} is a folder: mount it with `--volume`")));
        }
        if service.volume_sources().any(|source| source == name) {
            let text = format!(
                "{name} is both a `--volume` and an `--external-volume`; rename the \
                     `--volume`"
            );
            return Err(CliError::Usage(text));
        }

        external_volumes.insert(name.to_owned());
    }
    service.volumes.extend_from_slice(&args.external_volume);

    let mut runtime = Runtime::standalone(service);
    if let Runtime::Project(project) = &mut runtime {
        project.external_volumes = external_volumes;
    }
    Ok(runtime)
}

/// Resolves a relative folder, as in `./site:/srv`, against the working folder.
fn with_absolute_source(volume: &str) -> CliResult<String> {
    match volume.split_once(':') {
        Some((source, rest)) if source.starts_with('.') => {
            Ok(format!("{}:{rest}", super::canonical_folder(Path::new(source))?))
        }
        _ => Ok(volume.to_owned()),
    }
}

/// Returns the names of the volumes in the data folder of a single container.
pub(super) fn data_volumes(spec: &AgentSpec) -> BTreeSet<&str> {
    match &spec.runtime {
        Runtime::Project(project) if project.standalone => project.data_volumes(),
        _ => BTreeSet::new(),
    }
}

/// Checks that the folder of `--data-from` has a subfolder for at least one of the container's
/// volumes. Otherwise the container would start without seeing any of the files.
pub(super) fn check_initial_data(spec: &AgentSpec, folder: &Path) -> CliResult<()> {
    let parent = folder.join(Project::VOLUMES_FOLDER);
    let names = data_volumes(spec);
    if names.iter().any(|name| parent.join(name).is_dir()) {
        return Ok(());
    }

    let name = names.first().copied().unwrap_or_default();
    Err(CliError::Usage(format!(
        "`--data-from` found no files for the volume {name}: put them into {}",
        parent.join(name).display()
    )))
}

/// Explains each named volume, because a user of `docker run` may mistake it for a volume of
/// Docker. Also names the files that get no snapshots.
pub(crate) fn describe_volumes(spec: &AgentSpec) -> Vec<String> {
    let mut lines = Vec::new();
    for name in data_volumes(spec) {
        lines.push(format!(
            "the volume {name} belongs to {} and moves with it; for a volume that Docker or Podman \
             already has, use `--external-volume`",
            spec.name
        ));
    }

    lines.extend(unprotected::sentence(&spec.name, &spec.unprotected_places()));

    // A container that uses one computer's own folders or volumes cannot move to another.
    if !spec.pinning_places().is_empty() {
        lines.push(format!(
            "{0} stays on one computer; if the others have the same files, run `covey agent set \
             {0} placement.shared_folders=true`",
            spec.name
        ));
    }

    lines
}
