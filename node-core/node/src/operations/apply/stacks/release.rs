//! Steps of a release up to the removal of its agent.

use std::{io, path::Path};

use covey_node_logic::{Command, Node, node::AgentView};
use covey_os::clock;
use covey_runner::ComposeEngine;
use covey_types::agent::{AgentPhase, AgentSpec, Project, Runtime};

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
    let refusal = |reason: String| format!("{name} was not released: {reason}.");
    if !plan.preview.obstacles.is_empty() {
        return Err(refusal(plan.preview.obstacles.join("; ")));
    }

    let _offers = commands.node().parts.stacks.hold_offers(name).await;
    let first = if plan.is_away { StackStep::Returning } else { StackStep::Stopping };
    let operation = commands.node().parts.stacks.begin(name, first).await;
    let operation = operation.map_err(|error| refusal(error.to_string()))?;
    let steps = Box::pin(hand_over(commands, &operation, plan)).await;
    operation.finish(steps).await
}

async fn hand_over(
    commands: &dyn StepCommands,
    operation: &StackOperation,
    plan: &ReleasePlan,
) -> io::Result<()> {
    let (node, name) = (commands.node(), &operation.name);
    let project = plan.spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    let compose_name = project.compose_name.clone().unwrap_or_default();
    let was_running = operation.read(Node::agent).await?.is_some_and(|agent| agent.should_run);
    let entry = |new_volumes| JournalEntry::Release {
        project: compose_name.clone(),
        new_volumes,
        was_running,
    };

    operation.record(&entry(Vec::new())).await?;
    if plan.is_away {
        bring_home(commands, operation).await?;
    }
    node.parts.host.check_in_place(name, project).await?;
    operation.enter(StackStep::Stopping);
    if operation.stop_agent().await? > 0 {
        return Err(io::Error::other(
            "its stopped containers cannot be removed; is the disk full?",
        ));
    }

    operation.enter(StackStep::HandingOver);
    let spec = settled_spec(operation, plan).await?;
    let engine = ComposeEngine::find().await?;
    let project = name_volumes(operation, &engine, &spec).await?;

    let sources = own_volumes(node, &spec, &project);
    let volumes: Vec<String> = sources.iter().map(|it| project.engine_source(it).into()).collect();
    let existing = engine.volumes().await?;
    if let Some(volume) = volumes.iter().find(|volume| existing.contains(*volume)) {
        return Err(io::Error::other(format!("another volume {volume} is in the way")));
    }
    operation.record(&entry(volumes)).await?;
    fill_volumes(node, &engine, &spec, &project, &sources).await?;

    engine.hand_over(&project).await?;
    for (path, text) in &plan.files {
        let result = write_file(node, &plan.folder, path, text).await;
        result.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    }

    settled_spec(operation, plan).await?;
    commands.remove_agent(name.clone()).await.map_err(io::Error::other)
}

/// Moves the stack to this computer, which thereby gets its newest data and its images.
async fn bring_home(commands: &dyn StepCommands, operation: &StackOperation) -> io::Result<()> {
    let me = commands.node().id();
    commands.move_agent(operation.name.clone(), Some(me)).await.map_err(io::Error::other)?;
    operation.resume().await?;

    let has_arrived = |agent: AgentView| {
        let has_started =
            !matches!(agent.phase, None | Some(AgentPhase::Arriving | AgentPhase::Starting));
        agent.node == Some(me) && has_started
    };
    let arrival =
        operation.await_agent(|agent| agent.is_none_or(has_arrived).then_some(())).await?;
    arrival.ok_or_else(|| io::Error::other("it has not come back to this computer yet"))
}

/// Returns the specification of the stopped stack, unless its text or its data has moved on.
async fn settled_spec(operation: &StackOperation, plan: &ReleasePlan) -> io::Result<AgentSpec> {
    if let Some(obstacle) = operation.read(obstacles).await?.pop() {
        return Err(io::Error::other(obstacle));
    }

    let read = operation.read(|node, name| {
        let is_settled = !node.agent(name)?.should_run && !node.has_data_elsewhere(name);
        node.spec(name).filter(|_| is_settled).map(|spec| AgentSpec::clone(spec))
    });
    let spec = read.await?.filter(|spec| spec.document() == plan.spec.document());
    spec.ok_or_else(|| io::Error::other("it was started, moved or edited meanwhile"))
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

/// Writes the newest data to its places, and that of `sources` to new volumes of the engine.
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

    let new = with_sources(project, |source| sources.iter().any(|new| new == source));
    let host = &node.parts.host;
    host.revoke(&spec.name).await?;
    host.grant(&spec.name, &new).await?;
    host.write_back(&spec.name).await?;
    host.check_mount_links(project).await?;
    host.check_in_place(&spec.name, project).await
}

/// Writes a file of the stack, and keeps its former text beside it.
async fn write_file(node: &NodeHandle, folder: &Path, path: &Path, text: &str) -> io::Result<()> {
    let host = &node.parts.host;
    // The former text of a link would be a copy of any file of the computer.
    host.check_links(folder, path).await?;

    if let Some(former) = stack_text::read_file(node, path).await.map_err(io::Error::other)? {
        let backup = format!("{}.before-release-{}", path.display(), clock::wall().0 / 1_000);
        host.write_path(folder, Path::new(&backup), former.into_bytes()).await?;
    }
    host.write_path(folder, path, text.as_bytes().to_vec()).await
}
