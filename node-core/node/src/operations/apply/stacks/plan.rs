//! Plans of files on this computer, and their comparison with the engine.

use std::{env, io, path::PathBuf};

use covey_import::{
    Adoption, ClusterContents, ComposeOrigin, ImportError, ImportNeed, ImportNotes, ImportOptions,
    ImportPlan, ImportedAgent, WrittenFiles,
};
use covey_runner::ComposeEngine;
use covey_types::agent::{ComposeContainer, Project, Runtime};
use tokio::task::spawn_blocking;

use crate::{NodeHandle, operations::apply::stack_text};

/// Maximum number of files that one plan reads through the engine; large stacks include some dozens.
const MAX_CLOSED_FILES: usize = 256;

/// Returns the plan of a file. With `options.name`, reads it as Compose did for that project, whose
/// containers also name the file if `file` is `None`.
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

    let origin = containers.last().and_then(|newest| ComposeOrigin::of(&newest.labels));
    if let Some(origin) = origin.filter(|it| file.as_ref().is_none_or(|file| *file == it.file)) {
        origin.configure(&mut options, &containers);
        file = Some(origin.file);
    }
    let cause = if containers.is_empty() {
        "no container belongs to a stack of this name, so its compose file is unknown"
    } else {
        "no container of this stack names its compose file"
    };
    let file = file.ok_or_else(|| cause.to_owned())?;
    if let Some(home) = env::home_dir() {
        options.environment.entry("HOME".to_owned()).or_insert_with(|| home.display().to_string());
    }

    let plan = read(node, file.clone(), &mut options).await?;
    let profiles = running_profiles(&plan.notes, &containers);
    if profiles.is_empty() {
        return Ok(plan);
    }
    options.profiles.extend(profiles);
    read(node, file, &mut options).await
}

/// Reads a plan, and fetches through the engine the files that are closed to the node's user.
async fn read(
    node: &NodeHandle,
    file: PathBuf,
    options: &mut ImportOptions,
) -> Result<ImportPlan, ImportError> {
    loop {
        let (file, copy) = (file.clone(), options.clone());
        let result = spawn_blocking(move || covey_import::plan_file(&file, &copy)).await;
        let result = result.map_err(|error| error.to_string())?;

        let Err(ImportError { unreadable: Some(path), .. }) = &result else { return result };
        if options.files.contains_key(path) || options.files.len() >= MAX_CLOSED_FILES {
            return result;
        }
        let Ok(text) = stack_text::read_file(node, path).await else { return result };
        options.files.insert(path.clone(), text);
    }
}

/// Returns the profiles of the services that a plan leaves out although they run.
fn running_profiles(notes: &ImportNotes, containers: &[ComposeContainer]) -> Vec<String> {
    let mut profiles = Vec::new();
    for note in &notes.0 {
        if let Some(ImportNeed::Profile { name }) = &note.need
            && containers.iter().any(|it| it.is_active() && note.services.contains(&it.service))
        {
            profiles.push(name.clone());
        }
    }
    profiles
}

/// Makes an adoption of each new stack in a plan whose containers or volumes are in the engine of
/// this computer, which has the name `here`. Changes nothing but the plan.
pub(crate) async fn examine(plan: &mut ImportPlan, contents: &ClusterContents, here: &str) {
    for agent in &mut plan.agents {
        agent.adoption = None;
        if let Some(old) = contents.agent(&agent.spec.name) {
            if let Some(stored) = old.spec.compose_project() {
                agent.keep_adopted_volumes(stored);
            }
            continue;
        }

        let result = compare(agent, &plan.notes).await;
        let failure =
            |error| Adoption { obstacles: vec![format!("{error}")], ..Adoption::default() };
        agent.adoption = result.unwrap_or_else(|error| Some(failure(error)));

        let name = &agent.spec.name;
        if let Some(adoption) = &mut agent.adoption
            && (agent.is_stopped || agent.on.as_ref().is_some_and(|on| on != here))
        {
            adoption.obstacles.push(format!(
                "{name} exists under Compose on {here}, and has to start here first: remove `on` \
                 and `stopped` from the file, and move or stop the stack after its adoption"
            ));
        }
    }
}

async fn compare(agent: &mut ImportedAgent, notes: &ImportNotes) -> io::Result<Option<Adoption>> {
    let Some(project) = agent.spec.compose_project() else { return Ok(None) };
    let Ok(engine) = ComposeEngine::find().await else { return Ok(None) };
    let containers = engine.containers(project.compose_name.as_deref().unwrap_or("")).await?;
    if containers.is_empty() && !has_volumes(&engine, project).await? {
        return Ok(None);
    }

    let mut adoption = agent.adopt(&containers, notes);
    let Runtime::Project(project) = &mut agent.spec.runtime else { return Ok(None) };
    for container in &containers {
        if let Some(service) = project.services.get_mut(&container.service) {
            engine.pin_image(service, container).await?;
        }

        let service = container.service.clone();
        match engine.written_paths(container).await.map(WrittenFiles::new) {
            Ok(files) => adoption.written_files.extend(files.map(|files| (service, files))),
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
    let own =
        project.mounts.iter().filter(|(source, _)| !project.external_volumes.contains(*source));
    Ok(own.filter_map(|(_, record)| record.volume.as_ref()).any(|name| volumes.contains(name)))
}
