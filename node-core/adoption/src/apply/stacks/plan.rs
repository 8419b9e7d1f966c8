//! Makes a plan from a local compose file, and checks whether Compose already runs that project.
//!
//! A compose file may describe a project that already runs in the container engine. The labels of
//! its containers then tell how Compose read the file, and the plan becomes an *adoption*: Covey
//! takes over the project with its data instead of starting an empty one.

use std::{env, io, path::PathBuf};

use covey_import::{
    Adoption, ClusterContents, ComposeOrigin, ImportError, ImportNeed, ImportNotes, ImportOptions,
    ImportPlan, ImportedAgent, WrittenFiles,
};
use covey_node::NodeHandle;
use covey_os::task::spawn_blocking;
use covey_runner::ComposeEngine;
use covey_types::agent::{ComposeContainer, Project, Runtime};

use crate::apply::stack_text;

/// Maximum number of files that one plan reads through the engine; large stacks include some
/// dozens.
const MAX_FILES_VIA_ENGINE: usize = 256;

/// Reads a file into a plan.
///
/// If `options.name` names an existing Compose project, the file is read with the options that
/// Compose was given. `file` may then be `None`, because the containers' labels have its path.
pub(crate) async fn plan_file(
    node: &NodeHandle,
    mut file: Option<PathBuf>,
    mut options: ImportOptions,
) -> Result<ImportPlan, ImportError> {
    let mut containers = Vec::new();
    if let Some(project) = &options.name {
        let engine = ComposeEngine::find().await.map_err(|error| error.to_string())?;
        containers = engine.containers(project).await.map_err(|error| error.to_string())?;
    }

    if let Some(newest) = containers.last()
        && let Some(origin) = ComposeOrigin::of(&newest.labels)
        && file.as_ref().is_none_or(|file| *file == origin.file)
    {
        origin.configure(&mut options, &containers);
        file = Some(origin.file);
    }

    let Some(file) = file else {
        let cause = if containers.is_empty() {
            "no container belongs to a stack of this name, so its compose file is unknown; check \
             the name, or name the file"
        } else {
            "no container of this stack says where its compose file is; adopt it by itself, and \
             name the file"
        };
        return Err(cause.to_owned().into());
    };
    if let Some(home) = env::home_dir() {
        options
            .environment
            .entry("HOME".to_owned())
            .or_insert_with(|| home.display().to_string());
    }

    let plan = read(node, file.clone(), &mut options).await?;
    let profiles = running_profiles(&plan.notes, &containers);
    if profiles.is_empty() {
        return Ok(plan);
    }

    // Compose was started with these profiles, so the file is read again with them.
    options.profiles.extend(profiles);
    read(node, file, &mut options).await
}

/// Reads a plan. Files that the node's user has no permission to read are read through the engine.
async fn read(
    node: &NodeHandle,
    file: PathBuf,
    options: &mut ImportOptions,
) -> Result<ImportPlan, ImportError> {
    loop {
        let file = file.clone();
        let attempt = options.clone();
        let result = spawn_blocking(move || covey_import::plan_file(&file, &attempt))
            .await
            .map_err(|error| error.to_string())?;

        // An attempt fails at the first unreadable file, which is then fetched for the next
        // attempt.
        let Err(ImportError { unreadable: Some(path), .. }) = &result else {
            return result;
        };
        if options.files.contains_key(path) || options.files.len() >= MAX_FILES_VIA_ENGINE {
            return result;
        }

        let Ok(text) = stack_text::read_file(node, path).await else {
            return result;
        };
        options.files.insert(path.clone(), text);
    }
}

/// Finds services that are running although the plan leaves them out, and returns the Compose
/// profiles that would include them.
fn running_profiles(notes: &ImportNotes, containers: &[ComposeContainer]) -> Vec<String> {
    let mut profiles = Vec::new();
    for note in &notes.0 {
        let Some(ImportNeed::Profile { name }) = &note.need else {
            continue;
        };

        let is_running = containers
            .iter()
            .any(|container| container.is_active() && note.services.contains(&container.service));
        if is_running {
            profiles.push(name.clone());
        }
    }

    profiles
}

/// Marks each new stack in `plan` for adoption if the local engine already has its containers or
/// volumes. `here` is this computer's name, and `earlier` are the stacks that will be adopted first.
/// Changes nothing but the plan.
pub(crate) async fn examine(
    plan: &mut ImportPlan,
    contents: &ClusterContents,
    here: &str,
    earlier: &[ImportedAgent],
) {
    for agent in &mut plan.agents {
        // Decide from the engine's current state, whatever the plan said before.
        agent.adoption = None;
        if let Some(old) = contents.agent(&agent.spec.name) {
            if let Some(stored) = old.spec.compose_project() {
                agent.keep_adopted_volumes(stored);
            }
            continue;
        }

        agent.adoption = match compare(agent, &plan.notes, earlier).await {
            Ok(adoption) => adoption,
            Err(error) => {
                Some(Adoption { obstacles: vec![error.to_string()], ..Adoption::default() })
            }
        };

        let name = &agent.spec.name;
        let starts_here = !agent.is_stopped && agent.on.as_ref().is_none_or(|on| on == here);
        if !starts_here && let Some(adoption) = &mut agent.adoption {
            adoption.obstacles.push(format!(
                "{name} exists under Compose on {here}, and has to start here first: remove `on` \
                 and `stopped` from the file, and move or stop the stack after its adoption"
            ));
        }
    }
}

/// Compares a new stack with its project in the engine, and pins the images that run there. Returns
/// `None` if there is nothing to adopt.
async fn compare(
    agent: &mut ImportedAgent,
    notes: &ImportNotes,
    earlier: &[ImportedAgent],
) -> io::Result<Option<Adoption>> {
    let Some(project) = agent.spec.compose_project() else {
        return Ok(None);
    };
    let Ok(engine) = ComposeEngine::find().await else {
        return Ok(None);
    };

    let mut containers = engine
        .containers(project.compose_name.as_deref().unwrap_or(""))
        .await?;
    if containers.is_empty() && !has_volumes(&engine, project).await? {
        return Ok(None);
    }

    // Covey reconnects its own containers, so the users that it will have adopted are no obstacle.
    for container in &mut containers {
        container
            .network_users
            .retain(|user| !earlier.iter().any(|stack| stack.has_container(user)));
    }

    let mut adoption = agent.adopt(&containers, notes);
    let Runtime::Project(project) = &mut agent.spec.runtime else {
        return Ok(None);
    };

    for container in &containers {
        if let Some(service) = project.services.get_mut(&container.service) {
            engine.pin_image(service, container).await?;
        }

        // Files that a container wrote outside its volumes are not adopted, so tell the user.
        let service = container.service.clone();
        match engine.written_paths(container).await.map(WrittenFiles::new) {
            Ok(Some(files)) => {
                adoption.written_files.insert(service, files);
            }
            Ok(None) => {}
            Err(error) => adoption.differences.push(format!(
                "{service} may have files outside of its volumes, which stay behind ({error})"
            )),
        }
    }

    Ok(Some(adoption))
}

/// Returns `true` if the engine has a volume that Compose has created for a project.
async fn has_volumes(engine: &ComposeEngine, project: &Project) -> io::Result<bool> {
    let volumes = engine.volumes().await?;

    let has_any = project
        .mounts
        .iter()
        .filter(|(source, _)| !project.external_volumes.contains(*source))
        .filter_map(|(_, record)| record.volume.as_ref())
        .any(|name| volumes.contains(name));
    Ok(has_any)
}
