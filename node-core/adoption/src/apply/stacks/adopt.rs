//! Adopts a running Compose project, and grants stacks the use of their folders.
//!
//! An *adoption* turns a project that Compose runs into an agent. [`AdoptionProcedure`] decides on
//! its steps, and this module takes their actions. A *grant* permits a stack to use a folder or
//! volume of this computer as its data.

use std::{io, sync::Arc};

use covey_import::{Adoption, ImportedSecret};
use covey_node::{
    NodeHandle,
    control::{Control, step},
    data_folders::offers::with_sources,
};
use covey_node_logic::procedures::{AdoptionAction, AdoptionProcedure};
use covey_runner::{ComposeEngine, OldContainer, StartOccasion};
use covey_types::agent::{AgentSpec, Project};

use crate::stacks::{StackOperation, StackStep, Stacks};

/// Adopts a project as the new agent `spec`. The `secrets` are set when the agent is created.
///
/// # Errors
///
/// Returns a message for the user: what failed, and in which state the project was left.
pub(crate) async fn adopt(
    control: &Control,
    spec: &AgentSpec,
    adoption: &Adoption,
    secrets: &[ImportedSecret],
) -> Result<(), String> {
    let stacks = Stacks::of(control)?;
    let operation = stacks
        .begin(&spec.name, StackStep::Copying)
        .await
        .map_err(|error| format!("It was not adopted: {error}."))?;

    let result = Box::pin(switch(control, &operation, spec, adoption, secrets)).await;
    operation.finish(result).await
}

/// Takes the actions of an adoption up to the creation of the agent, or to the first failure.
async fn switch(
    control: &Control,
    operation: &StackOperation,
    spec: &AgentSpec,
    adoption: &Adoption,
    secrets: &[ImportedSecret],
) -> io::Result<()> {
    let mut procedure = AdoptionProcedure::new(Arc::new(spec.clone()), adoption.containers.clone());
    while let Some(actions) = operation.next_actions(&mut procedure).await? {
        for action in actions {
            take_action(control, operation, spec, secrets, &mut procedure, action).await?;
        }
    }

    Ok(())
}

async fn take_action(
    control: &Control,
    operation: &StackOperation,
    spec: &AgentSpec,
    secrets: &[ImportedSecret],
    procedure: &mut AdoptionProcedure<OldContainer>,
    action: AdoptionAction<OldContainer>,
) -> io::Result<()> {
    let host = control.node().host();
    let project = spec.compose_project().ok_or(io::ErrorKind::InvalidInput)?;

    match action {
        AdoptionAction::Show(step) => operation.enter(step),
        AdoptionAction::Record(entry) => operation.record(&entry).await?,
        AdoptionAction::CheckStart => {
            if let Some(cause) = host.find_obstacle(spec, StartOccasion::Adoption).await {
                return Err(io::Error::other(cause));
            }
        }
        AdoptionAction::Grant => host.grant(&spec.name, project).await?,
        AdoptionAction::Precopy { next } => operation.precopy(next).await?,
        AdoptionAction::ListContainers => {
            let compose_name = project.compose_name.as_deref().unwrap_or("");
            let containers = ComposeEngine::find().await?.containers(compose_name).await?;
            let ids = containers.iter().map(|container| container.id.clone()).collect();
            procedure.report_containers(ids, OldContainer::list(&containers, project));
        }
        AdoptionAction::StopContainers(containers) => {
            ComposeEngine::find().await?.make_way(&containers).await?;
        }
        AdoptionAction::StartAgent { pin } => {
            let start = step::start_agent(control, spec.clone(), Some(pin), secrets.to_vec());
            start.await.map_err(io::Error::other)?;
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
