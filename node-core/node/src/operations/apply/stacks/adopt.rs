//! Steps of an adoption up to the creation of its agent, and the grants of any applied stack.

use std::io;

use covey_import::Adoption;
use covey_runner::{ComposeEngine, OldContainer};
use covey_types::agent::{AgentSpec, Mount, Project};

use crate::{
    NodeHandle,
    operations::apply::StepCommands,
    work::stacks::{StackOperation, StackStep, journal::JournalEntry},
};

/// Adopts a project as the new agent `spec`, whose secrets are set.
///
/// # Errors
///
/// Sentences on the cause, and on the state of the project.
pub(crate) async fn adopt(
    commands: &dyn StepCommands,
    spec: &AgentSpec,
    adoption: &Adoption,
) -> Result<(), String> {
    let operation = commands.node().parts.stacks.begin(&spec.name, StackStep::Copying).await;
    let operation = operation.map_err(|error| format!("It was not adopted: {error}."))?;

    let steps = Box::pin(switch(commands, &operation, spec, adoption)).await;
    operation.finish(steps).await
}

async fn switch(
    commands: &dyn StepCommands,
    operation: &StackOperation,
    spec: &AgentSpec,
    adoption: &Adoption,
) -> io::Result<()> {
    let node = commands.node();
    let project = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    check_placement(node, spec).await?;

    operation.record(&JournalEntry::Copy).await?;
    operation.enter(StackStep::Copying);
    node.parts.host.grant(&spec.name, project).await?;
    operation.precopy(StackStep::Stopping).await?;

    // The copy may have taken hours, in which a cron job may have updated the stack.
    let engine = ComposeEngine::find().await?;
    let containers = engine.containers(project.compose_name.as_deref().unwrap_or("")).await?;
    if containers.iter().map(|container| &container.id).ne(&adoption.containers) {
        return Err(io::Error::other("its containers have changed since the plan; try again"));
    }
    if operation.read(covey_node_logic::Node::agent).await?.is_some() {
        return Err(io::Error::other("an agent of this name was started meanwhile"));
    }

    let containers = OldContainer::list(&containers, project);
    operation.record(&JournalEntry::Switch(containers.clone())).await?;
    engine.make_way(&containers).await?;
    commands.start_agent(spec.clone(), Some(node.id())).await.map_err(io::Error::other)
}

/// Checks that this node would run the stack, before any container stops.
async fn check_placement(node: &NodeHandle, spec: &AgentSpec) -> io::Result<()> {
    let (me, spec) = (node.id(), spec.clone());
    let placement = node.read(move |node| node.preview_agent(spec, Some(me))).await;
    let candidates = placement.map_err(io::Error::other)?.candidates;

    match candidates.iter().find(|it| it.node == me && !it.excluded.is_empty()) {
        Some(own) => Err(io::Error::other(format!("{}: {}", own.name, own.excluded.join("; ")))),
        None => Ok(()),
    }
}

/// Grants the data mounts of a stack whose home is this node, and copies new ones while the `old`
/// version still runs.
pub(crate) async fn grant(
    node: &NodeHandle,
    spec: &AgentSpec,
    old: Option<&AgentSpec>,
) -> io::Result<()> {
    let project = spec.compose_project().filter(|project| project.home == Some(node.id()));
    let Some(project) = project else { return Ok(()) };
    let (name, host) = (&spec.name, &node.parts.host);

    // A volume in the node's folder stays there, also if `docker compose up` has made an empty one.
    let own = old.and_then(AgentSpec::compose_project).map(|old| own_volumes(node, spec, old));
    let own = own.unwrap_or_default();
    let project = with_sources(project, |source| own.iter().all(|own| own != source));

    let operation = node.parts.stacks.begin(name, StackStep::Copying).await?;
    host.grant(name, &project).await?;
    let copy = async {
        if old.is_some() {
            host.check_in_place(name, &project).await?;
        }
        host.drop_missing_places(name, &project).await?;
        operation.precopy(StackStep::Starting).await
    };

    let result = copy.await;
    if result.is_err() {
        host.revoke(name).await?;
    }
    result
}

/// Returns the data volumes of `project` that the stack `spec` keeps in the node's own folder.
pub(super) fn own_volumes(node: &NodeHandle, spec: &AgentSpec, project: &Project) -> Vec<String> {
    let grants = node.parts.host.grants(&spec.name);
    let mut roots = project.data_roots();
    roots.retain(|root| {
        !root.source.starts_with('/') && grants.iter().all(|grant| grant.data_path != root.path)
    });
    roots.iter().map(|root| root.source.to_owned()).collect()
}

/// Returns a project with only the mounts whose sources `is_kept` selects.
pub(super) fn with_sources(project: &Project, is_kept: impl Fn(&str) -> bool) -> Project {
    let mut project = project.clone();
    project.mounts.retain(|source, _| is_kept(source));
    for service in project.services.values_mut() {
        service.volumes.retain(|text| is_kept(Mount::parse(text).source));
    }
    project
}
