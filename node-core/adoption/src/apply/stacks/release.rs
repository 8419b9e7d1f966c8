//! Steps of a release up to the removal of its agent.
//!
//! A *release* gives a stack back to Compose. The stack returns to its home, the computer that has
//! its folder, and stops. Its newest data and its compose files are written to where Compose
//! expects them, and only then is the agent removed. A journal records what has to be undone if a
//! step fails.

use std::{io, path::Path};

use covey_node::{
    NodeHandle,
    control::{Control, step},
    data_folders::offers::with_sources,
};
use covey_node_logic::{
    Command, Node,
    node::AgentView,
    procedures::{JournalEntry, ReleaseEntry},
};
use covey_os::clock;
use covey_runner::ComposeEngine;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, Project, Runtime},
};

use super::{ReleasePlan, adopt::own_volumes, release_plan::obstacles};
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

/// Takes the steps of a release up to the first failure.
async fn hand_over(
    control: &Control,
    operation: &StackOperation,
    plan: &ReleasePlan,
) -> io::Result<()> {
    let node = control.node();
    let name = &operation.name;
    let project = plan.spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let compose_name = project.compose_name.clone().unwrap_or_default();
    let was_running = operation
        .read(Node::agent)
        .await?
        .is_some_and(|agent| agent.should_run);
    let journal_entry = |new_volumes| {
        let project = compose_name.clone();
        JournalEntry::Release(ReleaseEntry { project, new_volumes, was_running })
    };

    let no_volumes_yet = Vec::new();
    operation.record(&journal_entry(no_volumes_yet)).await?;
    if plan.is_away {
        bring_home(control, operation).await?;
    }
    // Compose will mount the real folders, so the data must be there, not in a copy of Covey's.
    node.host().check_in_place(name, project).await?;

    operation.enter(StackStep::Stopping);
    let remaining_containers = operation.stop_agent().await?;
    if remaining_containers > 0 {
        return Err(io::Error::other(
            "its stopped containers cannot be removed; is the disk full?",
        ));
    }

    operation.enter(StackStep::HandingOver);
    let spec = check_still_releasable(operation, plan).await?;
    let engine = ComposeEngine::find().await?;
    let project = name_volumes(operation, &engine, &spec).await?;

    // Compose cannot use volumes in Covey's own folder, so they are copied into engine volumes.
    let sources = own_volumes(node, &spec, &project);
    let volumes: Vec<String> = sources
        .iter()
        .map(|source| project.engine_source(source).into())
        .collect();
    let existing = engine.volumes().await?;
    if let Some(volume) = volumes.iter().find(|volume| existing.contains(*volume)) {
        return Err(io::Error::other(format!("another volume {volume} is in the way")));
    }

    operation.record(&journal_entry(volumes)).await?;
    fill_volumes(node, &engine, &spec, &project, &sources).await?;

    // Make Compose find the same images and anonymous volumes that the stack has used.
    engine.hand_over(&project).await?;
    for (path, text) in &plan.files {
        let result = write_file(node, &plan.folder, path, text).await;
        result.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    }

    // The copying takes time, in which someone may have started or edited the stack.
    check_still_releasable(operation, plan).await?;
    step::remove_agent(control, name.clone())
        .await
        .map_err(io::Error::other)
}

/// Moves the stack to this computer, which thereby gets its newest data and its images.
async fn bring_home(control: &Control, operation: &StackOperation) -> io::Result<()> {
    let me = control.node().id();
    step::move_agent(control, operation.name.clone(), Some(me))
        .await
        .map_err(io::Error::other)?;
    operation.resume().await?;

    // Wait until the agent has started here or was removed. `None` means "keep waiting".
    let arrival = operation
        .await_agent(|agent| match agent {
            Some(agent) if !has_started_on(&agent, me) => None,
            _ => Some(()),
        })
        .await?;
    arrival.ok_or_else(|| io::Error::other("it has not come back to this computer yet"))
}

fn has_started_on(agent: &AgentView, node: NodeId) -> bool {
    let is_pending =
        matches!(agent.phase, None | Some(AgentPhase::Arriving | AgentPhase::Starting));
    agent.node == Some(node) && !is_pending
}

/// Returns the specification of the stopped stack. Fails if the stack was started, moved or edited
/// since the plan was made.
async fn check_still_releasable(
    operation: &StackOperation,
    plan: &ReleasePlan,
) -> io::Result<AgentSpec> {
    if let Some(obstacle) = operation.read(obstacles).await?.pop() {
        return Err(io::Error::other(obstacle));
    }

    match operation.read(spec_if_stopped_here).await? {
        Some(spec) if spec.document() == plan.spec.document() => Ok(spec),
        _ => Err(io::Error::other("it was started, moved or edited meanwhile")),
    }
}

/// Returns the specification of an agent that is stopped, and has its newest data on this node.
fn spec_if_stopped_here(node: &Node, name: &Name) -> Option<AgentSpec> {
    if node.agent(name)?.should_run || node.has_data_elsewhere(name) {
        return None;
    }

    node.spec(name).map(|spec| AgentSpec::clone(spec))
}

/// Gives every volume a name in the engine, including volumes that only an image declares, and
/// returns the resulting project. The names are saved in the specification before any data moves,
/// so that the stack still finds its data if the release is undone.
async fn name_volumes(
    operation: &StackOperation,
    engine: &ComposeEngine,
    spec: &AgentSpec,
) -> io::Result<Project> {
    let original = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let project = engine.with_all_volumes(original).await?;

    if project != *original {
        let spec = AgentSpec { runtime: Runtime::Project(project.clone()), ..spec.clone() };
        operation
            .execute(Command::UpdateAgent { spec: Box::new(spec) })
            .await?;
    }

    Ok(project)
}

/// Creates an engine volume for each of `sources`, and then writes the newest data to all folders
/// and volumes that the stack mounts.
async fn fill_volumes(
    node: &NodeHandle,
    engine: &ComposeEngine,
    spec: &AgentSpec,
    project: &Project,
    sources: &[String],
) -> io::Result<()> {
    if spec.data.is_none() {
        return Ok(());
    }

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
