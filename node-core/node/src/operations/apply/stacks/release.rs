//! Steps of a release up to the removal of its agent.
//!
//! A *release* gives a stack back to Compose. The stack returns to its home computer and stops, its
//! newest data and its text are written to where Compose expects them, and only then is the agent
//! removed. A journal records what has to be undone if a step fails.

use std::{io, path::Path};

use covey_node_logic::{Command, Node, node::AgentView};
use covey_os::clock;
use covey_runner::ComposeEngine;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, Project, Runtime},
};

use super::{
    ReleasePlan,
    adopt::{own_volumes, with_sources},
    release_plan::obstacles,
};
use crate::{
    NodeHandle,
    operations::apply::{StepCommands, stack_text},
    work::stacks::{StackOperation, StackStep, journal::JournalEntry},
};

/// Stops a stack, and leaves it ready for `docker compose up`.
///
/// # Errors
///
/// Sentences on the cause, and on the state of the stack.
pub(crate) async fn release(commands: &dyn StepCommands, plan: &ReleasePlan) -> Result<(), String> {
    let name = &plan.spec.name;
    if !plan.preview.obstacles.is_empty() {
        let reasons = plan.preview.obstacles.join("; ");
        return Err(format!("{name} was not released: {reasons}."));
    }

    let stacks = &commands.node().parts.stacks;
    let _offers = stacks.hold_offers(name).await;
    let first_step = if plan.is_away { StackStep::Returning } else { StackStep::Stopping };
    let operation = stacks
        .begin(name, first_step)
        .await
        .map_err(|error| format!("{name} was not released: {error}."))?;

    let result = Box::pin(hand_over(commands, &operation, plan)).await;
    operation.finish(result).await
}

/// Takes the steps of a release up to the first failure.
async fn hand_over(
    commands: &dyn StepCommands,
    operation: &StackOperation,
    plan: &ReleasePlan,
) -> io::Result<()> {
    let node = commands.node();
    let name = &operation.name;
    let project = plan.spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let compose_name = project.compose_name.clone().unwrap_or_default();
    let was_running = operation.read(Node::agent).await?.is_some_and(|agent| agent.should_run);
    let journal_entry = |new_volumes| JournalEntry::Release {
        project: compose_name.clone(),
        new_volumes,
        was_running,
    };

    operation.record(&journal_entry(Vec::new())).await?;
    if plan.is_away {
        bring_home(commands, operation).await?;
    }
    node.parts.host.check_in_place(name, project).await?;

    operation.enter(StackStep::Stopping);
    let remaining_containers = operation.stop_agent().await?;
    if remaining_containers > 0 {
        return Err(io::Error::other(
            "its stopped containers cannot be removed; is the disk full?",
        ));
    }

    operation.enter(StackStep::HandingOver);
    let spec = settled_spec(operation, plan).await?;
    let engine = ComposeEngine::find().await?;
    let project = name_volumes(operation, &engine, &spec).await?;

    // Compose cannot use the volumes in the node's folder, so they become volumes of the engine.
    let sources = own_volumes(node, &spec, &project);
    let volumes: Vec<String> =
        sources.iter().map(|source| project.engine_source(source).into()).collect();
    let existing = engine.volumes().await?;
    if let Some(volume) = volumes.iter().find(|volume| existing.contains(*volume)) {
        return Err(io::Error::other(format!("another volume {volume} is in the way")));
    }

    operation.record(&journal_entry(volumes)).await?;
    fill_volumes(node, &engine, &spec, &project, &sources).await?;

    engine.hand_over(&project).await?;
    for (path, text) in &plan.files {
        let result = write_file(node, &plan.folder, path, text).await;
        result.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    }

    // The copying takes time, in which someone may have started or edited the stack.
    settled_spec(operation, plan).await?;
    commands.remove_agent(name.clone()).await.map_err(io::Error::other)
}

/// Moves the stack to this computer, which thereby gets its newest data and its images.
async fn bring_home(commands: &dyn StepCommands, operation: &StackOperation) -> io::Result<()> {
    let me = commands.node().id();
    commands.move_agent(operation.name.clone(), Some(me)).await.map_err(io::Error::other)?;
    operation.resume().await?;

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
async fn settled_spec(operation: &StackOperation, plan: &ReleasePlan) -> io::Result<AgentSpec> {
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

/// Returns the project with a name in the engine for each volume, also for those that only an image
/// declares. The stack learns the names first, so that it finds its data if the release is undone.
async fn name_volumes(
    operation: &StackOperation,
    engine: &ComposeEngine,
    spec: &AgentSpec,
) -> io::Result<Project> {
    let stated = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let project = engine.with_all_volumes(stated).await?;

    if project != *stated {
        let spec = AgentSpec { runtime: Runtime::Project(project.clone()), ..spec.clone() };
        operation.execute(Command::UpdateAgent { spec: Box::new(spec) }).await?;
    }

    Ok(project)
}

/// Writes the newest data to the folders and volumes that the stack mounts, after it has created a
/// volume in the engine for each of `sources`.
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
    let host = &node.parts.host;
    host.revoke(&spec.name).await?;
    host.grant(&spec.name, &new_volumes).await?;
    host.write_back(&spec.name).await?;

    host.check_mount_links(project).await?;
    host.check_in_place(&spec.name, project).await
}

/// Writes a file of the stack, and keeps its former text beside it.
async fn write_file(node: &NodeHandle, folder: &Path, path: &Path, text: &str) -> io::Result<()> {
    let host = &node.parts.host;
    // Through a link, the backup below could become a copy of any file on this computer.
    host.check_links(folder, path).await?;

    if let Some(former) = stack_text::read_file(node, path).await.map_err(io::Error::other)? {
        let backup = format!("{}.before-release-{}", path.display(), clock::wall().0 / 1_000);
        host.write_path(folder, Path::new(&backup), former.into_bytes()).await?;
    }

    host.write_path(folder, path, text.as_bytes().to_vec()).await
}
