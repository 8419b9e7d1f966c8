//! Actions of a release up to the removal of its agent.
//!
//! A *release* gives a stack back to Compose. [`ReleaseProcedure`] decides on its steps, and this
//! module carries them out in the container engine and on the disk.

use std::{io, path::Path, sync::Arc};

use covey_import::ImportedAgent;
use covey_node::{
    NodeHandle,
    control::{Control, step},
    data_folders::offers::with_sources,
};
use covey_node_logic::procedures::{JournalEntry, ReleaseAction, ReleaseProcedure, VolumeSurvey};
use covey_os::clock;
use covey_runner::ComposeEngine;
use covey_types::agent::AgentSpec;

use super::{ReleasePlan, adopt::own_volumes};
use crate::{
    apply::stack_text,
    stacks::{StackOperation, StackStep, Stacks},
};

/// Stops a stack, and leaves it ready for `docker compose up`.
///
/// # Errors
///
/// Returns a message for the user: what failed, and in which state the stack was left.
pub(crate) async fn release(control: &Control, plan: &ReleasePlan) -> Result<(), String> {
    let name = &plan.spec.name;
    if !plan.preview.obstacles.is_empty() {
        let reasons = plan.preview.obstacles.join("; ");
        return Err(format!("{name} was not released: {reasons}."));
    }

    let stacks = Stacks::of(control)?;
    // `fill_volumes` grants the stack the use of new volumes. Until it uses them, these grants are
    // only "offers", and this guard keeps them from being withdrawn as unused.
    let _offers = control.node().offers().hold(name).await;
    let first_step = if plan.is_away {
        StackStep::Returning
    } else {
        StackStep::Stopping
    };
    let operation = stacks
        .begin(name, first_step)
        .await
        .map_err(|error| format!("{name} was not released: {error}."))?;

    let result = Box::pin(hand_over(control, &operation, plan)).await;
    operation.finish(result).await
}

/// Takes the actions of a release up to the removal of the agent, or to the first failure.
async fn hand_over(
    control: &Control,
    operation: &StackOperation,
    plan: &ReleasePlan,
) -> io::Result<()> {
    let spec = Arc::clone(&plan.spec);
    let mut procedure = ReleaseProcedure::new(spec, plan.is_away, ImportedAgent::START_TIMEOUT);
    while let Some(actions) = operation.next_actions(&mut procedure).await? {
        for action in actions {
            take_action(control, operation, plan, &mut procedure, action).await?;
        }
    }

    Ok(())
}

async fn take_action(
    control: &Control,
    operation: &StackOperation,
    plan: &ReleasePlan,
    procedure: &mut ReleaseProcedure,
    action: ReleaseAction,
) -> io::Result<()> {
    let node = control.node();
    let name = &operation.name;

    match action {
        ReleaseAction::Show(step) => operation.enter(step),
        ReleaseAction::Record(entry) => operation.record(&JournalEntry::Release(entry)).await?,
        ReleaseAction::Execute(command) => operation.execute(*command).await?,
        ReleaseAction::MoveAgent { to } => {
            let movement = step::move_agent(control, name.clone(), Some(to));
            movement.await.map_err(io::Error::other)?;
        }
        ReleaseAction::CheckInPlace => {
            let project = plan.spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
            node.host().check_in_place(name, project).await?;
        }
        ReleaseAction::AwaitContainers => {
            if operation.await_containers().await? > 0 {
                let reason = "its stopped containers cannot be removed; is the disk full?";
                return Err(io::Error::other(reason));
            }
        }
        ReleaseAction::SurveyVolumes(spec) => {
            let survey = survey_volumes(node, &spec).await?;
            procedure.report_volumes(spec, survey);
        }
        ReleaseAction::WriteData { spec, sources } => fill_volumes(node, &spec, &sources).await?,
        ReleaseAction::PrepareCompose(spec) => prepare_compose(node, &spec, plan).await?,
        ReleaseAction::RemoveAgent => {
            let removal = step::remove_agent(control, name.clone());
            removal.await.map_err(io::Error::other)?;
        }
    }

    Ok(())
}

async fn survey_volumes(node: &NodeHandle, spec: &AgentSpec) -> io::Result<VolumeSurvey> {
    let original = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let engine = ComposeEngine::find().await?;

    let project = engine.with_all_volumes(original).await?;
    let own = own_volumes(node, spec, &project);
    Ok(VolumeSurvey { project, own, existing: engine.volumes().await? })
}

/// Creates an engine volume for each of `sources`, and then writes the newest data to all folders
/// and volumes that the stack mounts.
async fn fill_volumes(node: &NodeHandle, spec: &AgentSpec, sources: &[String]) -> io::Result<()> {
    if spec.data.is_none() {
        return Ok(());
    }

    let project = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let engine = ComposeEngine::find().await?;
    for source in sources {
        engine.create_volume(project, source).await?;
    }

    let new_volumes = with_sources(project, |source| sources.iter().any(|new| new == source));
    let host = node.host();
    // `write_back` fills every newly granted folder, so first withdraw older, unused grants.
    host.revoke(&spec.name).await?;
    host.grant(&spec.name, &new_volumes).await?;
    host.write_back(&spec.name).await?;

    host.check_mount_links(project).await?;
    host.check_in_place(&spec.name, project).await
}

/// Makes Compose find the same images, anonymous volumes and text that the stack has used.
async fn prepare_compose(
    node: &NodeHandle,
    spec: &AgentSpec,
    plan: &ReleasePlan,
) -> io::Result<()> {
    let project = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    ComposeEngine::find().await?.hand_over(project).await?;

    for (path, text) in &plan.files {
        let result = write_file(node, &plan.folder, path, text).await;
        result.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    }

    Ok(())
}

/// Writes a compose or environment file, and keeps a backup of the old file beside it.
async fn write_file(node: &NodeHandle, folder: &Path, path: &Path, text: &str) -> io::Result<()> {
    let host = node.host();
    // Through a link, the backup below could become a copy of any file on this computer.
    host.check_links(folder, path).await?;

    if let Some(former) = stack_text::read_file(node, path).await.map_err(io::Error::other)? {
        let backup = format!("{}.before-release-{}", path.display(), clock::wall().0 / 1_000);
        host.write_path(folder, Path::new(&backup), former.into_bytes())
            .await?;
    }

    host.write_path(folder, path, text.as_bytes().to_vec()).await
}
