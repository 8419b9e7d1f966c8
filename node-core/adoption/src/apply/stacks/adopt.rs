//! Adopts a running Compose project, and grants stacks the use of their folders.
//!
//! An *adoption* turns a project that Compose runs into an agent. The data is copied while the old
//! containers still run, so that the project is down only briefly. Each phase is written to a
//! journal first, so that it can be undone after a failure or a crash. A *grant* permits a stack to
//! use a folder or volume of this computer as its data.

use std::io;

use covey_import::Adoption;
use covey_node::{
    NodeHandle,
    control::{Control, step},
    data_folders::offers::with_sources,
};
use covey_runner::{ComposeEngine, OldContainer, StartOccasion};
use covey_types::agent::{AgentSpec, Project};

use crate::stacks::{StackOperation, StackStep, Stacks, journal::JournalEntry};

/// Adopts a project as the new agent `spec`. The caller must have set the agent's secrets.
///
/// # Errors
///
/// Returns a message for the user: what failed, and in which state the project was left.
pub(crate) async fn adopt(
    control: &Control,
    spec: &AgentSpec,
    adoption: &Adoption,
) -> Result<(), String> {
    let stacks = Stacks::of(control)?;
    let operation = stacks
        .begin(&spec.name, StackStep::Copying)
        .await
        .map_err(|error| format!("It was not adopted: {error}."))?;

    let result = Box::pin(switch(control, &operation, spec, adoption)).await;
    operation.finish(result).await
}

/// Copies the data of the project, stops its containers, and starts the agent in their place.
async fn switch(
    control: &Control,
    operation: &StackOperation,
    spec: &AgentSpec,
    adoption: &Adoption,
) -> io::Result<()> {
    let node = control.node();
    let project = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;
    check_placement(node, spec).await?;

    operation.record(&JournalEntry::Copy).await?;
    operation.enter(StackStep::Copying);
    node.host().grant(&spec.name, project).await?;
    let step_after_copy = StackStep::Stopping;
    operation.precopy(step_after_copy).await?;

    // The copy may have taken hours, in which a cron job may have updated the stack.
    let engine = ComposeEngine::find().await?;
    let containers = engine
        .containers(project.compose_name.as_deref().unwrap_or(""))
        .await?;
    let is_as_planned = containers
        .iter()
        .map(|container| &container.id)
        .eq(&adoption.containers);
    if !is_as_planned {
        return Err(io::Error::other("its containers have changed since the plan; try again"));
    }
    if operation.read(covey_node_logic::Node::agent).await?.is_some() {
        return Err(io::Error::other("an agent of this name was started meanwhile"));
    }

    // The downtime begins here: `make_way` stops the old containers and frees their names.
    let old_containers = OldContainer::list(&containers, project);
    operation
        .record(&JournalEntry::Switch(old_containers.clone()))
        .await?;
    engine.make_way(&old_containers).await?;
    step::start_agent(control, spec.clone(), Some(node.id()))
        .await
        .map_err(io::Error::other)
}

/// Checks that this node would run the stack and could start it, before any container stops.
async fn check_placement(node: &NodeHandle, spec: &AgentSpec) -> io::Result<()> {
    if let Some(cause) = node.host().find_obstacle(spec, StartOccasion::Adoption).await {
        return Err(io::Error::other(cause));
    }

    let me = node.id();
    let spec = spec.clone();
    let placement = node.read(move |node| node.preview_agent(spec, Some(me))).await;
    let candidates = placement.map_err(io::Error::other)?.candidates;

    for candidate in &candidates {
        if candidate.node == me && !candidate.excluded.is_empty() {
            let reasons = candidate.excluded.join("; ");
            return Err(io::Error::other(format!("{}: {reasons}", candidate.name)));
        }
    }

    Ok(())
}

/// Grants a stack its data mounts, if this node is its home (the computer that its paths refer to).
/// New mounts are copied to the snapshot store while the `old` version still runs, so that their
/// first snapshot is quick.
pub(crate) async fn grant(
    node: &NodeHandle,
    stacks: &Stacks,
    spec: &AgentSpec,
    old: Option<&AgentSpec>,
) -> io::Result<()> {
    let Some(project) = spec.compose_project() else {
        return Ok(());
    };
    if project.home != Some(node.id()) {
        return Ok(());
    }

    // Leave out the volumes whose data is in Covey's own folder. They must stay there, even if
    // `docker compose up` has since created an empty volume of the same name in the engine.
    let staying = match old.and_then(AgentSpec::compose_project) {
        Some(old_project) => own_volumes(node, spec, old_project),
        None => Vec::new(),
    };
    let project = with_sources(project, |source| staying.iter().all(|volume| volume != source));

    let name = &spec.name;
    let host = node.host();
    let operation = stacks.begin(name, StackStep::Copying).await?;
    host.grant(name, &project).await?;

    // The grants are revoked if any of these steps fails.
    let copy = async {
        if old.is_some() {
            host.check_in_place(name, &project).await?;
        }
        // Forget deleted folders that are no longer mounted, or they would block the update.
        host.drop_missing_places(name, &project).await?;

        let step_after_copy = StackStep::Starting;
        operation.precopy(step_after_copy).await
    };

    let result = copy.await;
    if result.is_err() {
        host.revoke(name).await?;
    }
    result
}

/// Returns the data volumes that are stored in Covey's own folder rather than in the engine. These
/// are the volumes without a grant.
pub(super) fn own_volumes(node: &NodeHandle, spec: &AgentSpec, project: &Project) -> Vec<String> {
    let grants = node.host().grants(&spec.name);

    let mut volumes = Vec::new();
    for root in project.data_roots() {
        let is_volume = !root.source.starts_with('/');
        let is_granted = grants.iter().any(|grant| grant.data_path == root.path);
        if is_volume && !is_granted {
            volumes.push(root.source.to_owned());
        }
    }

    volumes
}
