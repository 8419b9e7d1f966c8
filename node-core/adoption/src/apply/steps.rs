//! Carries out a plan, step by step.
//!
//! Each step adds, changes or removes one agent or schedule. A step for an agent ends only when the
//! agent has started, so that the agents after it can rely on it. Errors are finished sentences,
//! because they are shown to the person who applies the plan.

use std::{sync::Arc, time::Duration};

use covey_import::{
    ClusterContents, ExistingAgent, ImportPlan, ImportStep, ImportSubject, ImportedAgent,
    ImportedSchedule, ImportedSecret,
};
use covey_node::{
    Views,
    control::{Control, step},
};
use covey_node_logic::{
    Command,
    node::{AgentHealth, AgentView, SpecVersionState},
};
use covey_types::{Name, NodeId, agent::AgentPhase, secret::SecretName};
use tokio::time::{sleep, timeout};

use super::ImportOutcome;
use crate::{
    apply::{stack_text, stacks},
    stacks::Stacks,
};

/// Interval between two checks of a starting agent; short beside the start of a container.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Takes the steps up to the first failure.
pub(super) async fn take(
    control: &Control,
    plan: &ImportPlan,
    contents: &ClusterContents,
    steps: Vec<ImportStep>,
) -> Vec<ImportOutcome> {
    let mut outcomes = Vec::new();
    for ImportStep { name, subject, action, .. } in steps {
        let result = match subject {
            ImportSubject::Agent => take_agent_step(control, plan, contents, &name).await,
            ImportSubject::Schedule => {
                match plan.schedules.iter().find(|schedule| schedule.name == name) {
                    Some(planned) => Box::pin(apply_schedule(control, planned, contents)).await,
                    None => step::remove_schedule(control, name.clone()).await,
                }
            }
        };

        let has_failed = result.is_err();
        outcomes.push(ImportOutcome { name, subject, action, error: result.err() });
        if has_failed {
            break;
        }
    }

    outcomes
}

/// Applies the agent `name` as planned, or removes it if the plan does not have it.
async fn take_agent_step(
    control: &Control,
    plan: &ImportPlan,
    contents: &ClusterContents,
    name: &Name,
) -> Result<(), String> {
    let Some(planned) = plan.agents.iter().find(|agent| agent.spec.name == *name) else {
        return step::remove_agent(control, name.clone()).await;
    };

    // The step may grant a stack the use of local folders. Until the stack starts with them, these
    // grants are only "offers". Keep them during the step, and then withdraw the unused ones.
    let offers = control.node().offers();
    let held = offers.hold(name).await;
    let result = Box::pin(apply_agent(control, planned, contents)).await;

    drop(held);
    offers.withdraw_unused(name).await;
    result
}

/// Starts or changes an agent, and sets the secrets whose values have changed.
///
/// If a change fails, the former version stays in effect, so the secrets get their former values
/// back. The next plan then shows the same change again.
async fn apply_agent(
    control: &Control,
    planned: &ImportedAgent,
    contents: &ClusterContents,
) -> Result<(), String> {
    let mut planned = planned.clone();
    stack_text::store(control.node(), &mut planned, contents)
        .await
        .map_err(|error| format!("Its compose text was not stored: {error}."))?;
    let planned = &planned;

    let mut new_secrets = planned.secrets.clone();
    new_secrets.retain(|secret| !contents.has_secret(&secret.name, &secret.value));

    let old = contents.agent(&planned.spec.name);
    if old.is_none()
        && let Some(adoption) = &planned.adoption
    {
        return stacks::adopt(control, &planned.spec, adoption, &planned.secrets).await;
    }

    let old_spec = old.map(|old| &old.spec);
    stacks::grant(
        control.node(),
        Stacks::of(control)?,
        &contents.complete(&planned.spec),
        old_spec,
    )
    .await
    .map_err(|error| format!("Nothing was changed: {error}."))?;

    let before = view_now(control).await?.agents.clone();
    let change = async {
        match old {
            Some(old) => {
                change_agent(control, planned, old, contents, &new_secrets).await?;
                restart_on_granted_folders(control, planned).await
            }
            None => add_agent(control, planned).await,
        }
    };

    let error = match timeout(ImportedAgent::START_TIMEOUT, change).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => error,
        // The start continues in the cluster and needs the new secrets, so they are not restored.
        Err(_elapsed) => {
            let minutes = ImportedAgent::START_TIMEOUT.as_secs() / 60;
            return Err(format!("It has not started within {minutes} minutes."));
        }
    };

    let Some(old) = old else { return Err(error) };
    let names: Vec<SecretName> = new_secrets.into_iter().map(|secret| secret.name).collect();
    match restore_secrets(control, &names, old, contents, &before).await {
        Ok(()) => Err(error),
        Err(reason) => Err(format!("{error} It may run with the secrets of the file: {reason}")),
    }
}

/// Gives the secrets `names` their former values after a failed update.
///
/// An instance that restarted during the update has returned to the `old` version by itself, but
/// may have read the new values. So each instance whose state differs from `before` is restarted.
async fn restore_secrets(
    control: &Control,
    names: &[SecretName],
    old: &ExistingAgent,
    contents: &ClusterContents,
    before: &[AgentView],
) -> Result<(), String> {
    let mut former_secrets = Vec::new();
    let mut unreadable = Vec::new();
    for name in names {
        match contents.secrets.get(name) {
            Some(Some(value)) => {
                former_secrets.push(ImportedSecret { name: name.clone(), value: value.clone() });
            }
            // The secret existed, but this node could not decrypt it.
            Some(None) => unreadable.push(name),
            // The secret is new, so it has no former value.
            None => {}
        }
    }

    let is_used = former_secrets
        .iter()
        .any(|secret| old.spec.secrets.contains(&secret.name));
    set_secrets(control, former_secrets).await?;

    let now = view_now(control).await?.agents.clone();
    let instances: Vec<Name> = old.spec.instances().collect();
    for name in instances {
        if is_used && may_have_restarted(&name, before, &now) {
            execute(control, Command::RestartAgent { name }).await?;
        }
    }

    match unreadable.into_iter().find(|name| old.spec.secrets.contains(name)) {
        Some(name) => Err(format!("this computer could not read the former value of {name}")),
        None => Ok(()),
    }
}

/// Returns `true` if an instance should run, and its state has changed between `before` and `now`.
fn may_have_restarted(name: &Name, before: &[AgentView], now: &[AgentView]) -> bool {
    let Some(new) = now.iter().find(|view| view.id == *name) else {
        return false;
    };
    let old = before.iter().find(|view| view.id == *name);

    let is_unchanged = old.is_some_and(|old| {
        old.node == new.node && old.phase == new.phase && old.since == new.since
    });
    new.should_run && !is_unchanged
}

async fn set_secrets(control: &Control, secrets: Vec<ImportedSecret>) -> Result<(), String> {
    let secrets = secrets.into_iter().map(|it| (it.name, it.value).into()).collect();
    execute(control, Command::WithSecrets { secrets, command: None }).await
}

/// Creates a new agent and, unless it is planned as stopped, waits until it has started.
async fn add_agent(control: &Control, planned: &ImportedAgent) -> Result<(), String> {
    let pin = chosen_computer(control, planned).await?;
    let spec = planned.spec.clone();
    if planned.is_stopped {
        let secrets = planned.secrets.iter().cloned().map(|it| (it.name, it.value));
        let command = Command::CreateAgent { spec: Box::new(spec), pin }.with_secrets(secrets);
        return execute(control, command).await;
    }

    step::start_agent(control, spec, pin, planned.secrets.clone()).await?;
    let no_previous_instances: &[AgentView] = &[];
    await_instances(control, planned, no_previous_instances).await
}

/// Updates an agent, and restarts it if it has new secrets. A stopped agent stays stopped.
async fn change_agent(
    control: &Control,
    planned: &ImportedAgent,
    old: &ExistingAgent,
    contents: &ClusterContents,
    new_secrets: &[ImportedSecret],
) -> Result<(), String> {
    let spec = contents.complete(&planned.spec);
    let name = &planned.spec.name;
    let is_same_spec = spec == old.spec;
    let is_stopped = planned.is_stopped || old.is_stopped;
    let mut previous = view_now(control).await?.agents.clone();

    if planned.is_stopped && !old.is_stopped {
        execute(control, Command::StopAgent { name: name.clone() }).await?;
    }

    // `on` is the preferred computer. Set it if the plan names a different one, or if the agent has
    // to stay on one computer and has none yet.
    let needs_pin = if planned.on.is_some() {
        planned.on != old.on
    } else {
        planned.is_pinned() && old.on.is_none()
    };
    let to = if needs_pin {
        chosen_computer(control, planned).await?
    } else {
        None
    };
    step::check_update(control, &spec, to, !new_secrets.is_empty()).await?;
    if needs_pin {
        step::move_agent(control, name.clone(), to).await?;
    }

    let spec = if is_same_spec { None } else { Some(Box::new(spec)) };
    if !new_secrets.is_empty() {
        let secrets = new_secrets
            .iter()
            .cloned()
            .map(|secret| (secret.name, secret.value))
            .collect();
        execute(control, Command::UpdateAgentWithSecrets { name: name.clone(), spec, secrets })
            .await?;
    } else if let Some(spec) = spec {
        execute(control, Command::UpdateAgent { spec }).await?;
        // An update may leave a running instance alone, so there may be no restart to wait for.
        previous.retain(|view| view.phase != Some(AgentPhase::Running));
    } else {
        return Ok(());
    }

    if is_stopped {
        return Ok(());
    }

    if !is_same_spec {
        await_update(control, name).await?;
    }
    await_instances(control, planned, &previous).await
}

/// Restarts a stack that still runs on the node's own copy of a bind mount, although it has just
/// been granted the use of the real folder.
async fn restart_on_granted_folders(
    control: &Control,
    planned: &ImportedAgent,
) -> Result<(), String> {
    let node = control.node();
    let name = &planned.spec.name;
    let Some(project) = planned.spec.compose_project() else {
        return Ok(());
    };
    if project.home != Some(node.id()) {
        return Ok(());
    }

    let grants = node.host().grants(name);
    let uses_real_folders = project
        .data_roots()
        .iter()
        .filter(|root| root.source.starts_with('/'))
        .all(|root| grants.iter().any(|grant| grant.data_path == root.path));

    let views = view_now(control).await?;
    let runs_here = views
        .agents
        .iter()
        .any(|view| view.id == *name && view.should_run && view.node == Some(node.id()));
    if uses_real_folders || !runs_here {
        return Ok(());
    }

    step::restart_agent(control, name.clone()).await?;
    await_instances(control, planned, &views.agents).await
}

/// Returns the computer that the file names. Without a name, a pinned agent gets this computer.
async fn chosen_computer(
    control: &Control,
    planned: &ImportedAgent,
) -> Result<Option<NodeId>, String> {
    match computer_id(control, planned.on.as_deref()).await? {
        None if planned.is_pinned() => Ok(Some(control.node().id())),
        named => Ok(named),
    }
}

async fn computer_id(control: &Control, name: Option<&str>) -> Result<Option<NodeId>, String> {
    let Some(name) = name else { return Ok(None) };

    match view_now(control).await?.nodes.iter().find(|node| node.name == name) {
        Some(node) => Ok(Some(node.id)),
        None => Err(format!("There is no computer {name}.")),
    }
}

/// Waits until the latest version of an agent is in effect, or has failed.
async fn await_update(control: &Control, name: &Name) -> Result<(), String> {
    loop {
        let name = name.clone();
        let versions = control
            .node()
            .read(move |node| node.spec_versions(&name))
            .await
            .map_err(step::explain)?;

        match versions.into_iter().next().map(|version| version.state) {
            Some(SpecVersionState::Updating { .. }) => {}
            Some(SpecVersionState::Failed { instance, reason }) => {
                let line = step::error_line(control, instance).await;
                let quote = line.map(|line| format!(": {line}")).unwrap_or_default();
                return Err(format!(
                    "Covey keeps the previous version. The new version: {reason}{quote}"
                ));
            }
            _ => return Ok(()),
        }

        sleep(CHECK_INTERVAL).await;
    }
}

/// Waits until each instance runs or has done its work. `previous` has the instances from before
/// the step, so that an old instance is not mistaken for its replacement.
async fn await_instances(
    control: &Control,
    planned: &ImportedAgent,
    previous: &[AgentView],
) -> Result<(), String> {
    let names: Vec<Name> = planned.spec.instances().collect();
    for name in names {
        let previous = previous.iter().find(|view| view.id == name);
        loop {
            let views = view_now(control).await?;
            let current = views.agents.iter().find(|view| view.id == name);
            if is_ready(planned, previous, current)? {
                break;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    Ok(())
}

/// Returns `true` once a newer instance than `previous` has started. Fails if waiting is pointless,
/// because the agent has failed, or was stopped or removed.
fn is_ready(
    planned: &ImportedAgent,
    previous: Option<&AgentView>,
    view: Option<&AgentView>,
) -> Result<bool, String> {
    let view = view.ok_or("It was removed.")?;

    // The state of the previous instance says nothing about the outcome of this step.
    let is_new = previous.is_none_or(|old| old.node != view.node || old.since != view.since);
    if is_new {
        if planned.has_started(view.phase, view.last_exit.as_ref()) {
            return Ok(true);
        }
        if let Some(failure) = describe_failure(view) {
            return Err(failure);
        }
    }

    if view.should_run {
        Ok(false)
    } else {
        Err("It was stopped.".to_owned())
    }
}

/// Describes an instance that has ended or is unhealthy; `None` for any other instance.
fn describe_failure(view: &AgentView) -> Option<String> {
    if matches!(view.phase, Some(AgentPhase::Failed | AgentPhase::Finished)) {
        return Some(match &view.last_exit {
            Some(exit) => format!("It ended: {}.", exit.reason),
            None => "It ended.".to_owned(),
        });
    }
    if view.health != AgentHealth::Unhealthy {
        return None;
    }

    let note = view.health_note.as_deref().unwrap_or("is unhealthy");
    Some(match &view.last_exit {
        Some(exit) => format!("It {note}. Its last exit: {}.", exit.reason),
        None => format!("It {note}."),
    })
}

/// Adds a schedule, or changes it and keeps its runs.
async fn apply_schedule(
    control: &Control,
    planned: &ImportedSchedule,
    contents: &ClusterContents,
) -> Result<(), String> {
    let node = computer_id(control, planned.on.as_deref()).await?;
    let old = contents.schedule(&planned.name);
    let zone = planned.zone.clone().or_else(|| old?.zone.clone());
    let replace = old.is_some();
    step::set_schedule(control, ImportedSchedule { zone, ..planned.clone() }, node, replace).await
}

async fn execute(control: &Control, command: Command) -> Result<(), String> {
    control.node().execute(command).await.map_err(step::explain)
}

async fn view_now(control: &Control) -> Result<Arc<Views>, String> {
    control.node().view_now().await.map_err(step::explain)
}
