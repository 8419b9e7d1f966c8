//! Implements `covey agent set`, `covey history` and `covey pull`.
//!
//! Each change creates a new version of the agent's specification. Every instance of that version
//! goes through a *trial*: it must start and survive its first seconds, or else the previous
//! version returns. The commands here, and `covey start --replace`, wait for that verdict.

use std::time::{Duration, Instant};

use covey_node::control::{
    DecideUpdate, GetAgentHistory, GetAgentSpec, PullAgentImages, UpdateAgent,
};
use covey_node_logic::node::{AgentView, SpecVersionState, SpecVersionView};
use covey_os::clock;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, difference::FieldChange, wait::UpdateDecision},
};

use super::{fields, images, instances, is_running, rollback};
use crate::{
    CliError, CliResult,
    args::{ImagesArgs, SetAgentArgs, StartArgs, UpdateTarget, UpdateVerb},
    away,
    client::{Client, RESPONSE_TIMEOUT},
    last_output, node,
    out::Out,
    sync_replication,
    text::{self, NodeNameTable},
    wait::WaitText,
};

/// Interval at which the state of an update is polled. It is much shorter than a trial.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Executes a command about the versions of an agent.
pub(super) async fn run(client: &Client, out: &Out, verb: UpdateVerb) -> CliResult<()> {
    match verb {
        UpdateVerb::History { name } => history(client, out, name).await,
        UpdateVerb::Rollback(args) => rollback::run(client, out, &args).await,
        UpdateVerb::Pull { target, dry_run: true, .. } => {
            // A dry run is the same as `covey agent images --check`.
            let name = target.name;
            let args =
                ImagesArgs { name, check: true, updates: None, without_rollback: Vec::new() };
            images::run(client, out, args).await
        }
        UpdateVerb::Pull { target, services, dry_run: false } => {
            pull(client, out, &target, services).await
        }
    }
}

/// Changes single fields of a specification.
pub(super) async fn set(client: &Client, out: &Out, args: &SetAgentArgs) -> CliResult<()> {
    let name = args.target.name.clone();
    away::confirm(client, out, &name).await?;

    let spec = client.request(&GetAgentSpec { name }).await?;
    // A state is always replicated synchronously, so only a data folder has this switch.
    let switch = |spec: &AgentSpec| spec.data.as_ref().is_some_and(|data| data.synchronous);
    let was_synchronous = switch(&spec);
    let spec = fields::apply_changes(spec, args).map_err(CliError::Failed)?;
    if switch(&spec) != was_synchronous {
        let agents = instances(client, &spec.name).await?;
        sync_replication::confirm_switch(out, &spec, &agents)?;
    }

    let changes = client.request(&UpdateAgent { spec }).await?;

    report(client, out, &args.target, &changes, "updated").await?;
    if changes.iter().any(|change| change.field == "data.synchronous") {
        sync_replication::print(client, out, Some(&args.target.name)).await?;
    }
    Ok(())
}

/// Decides about an update that waits.
pub(super) async fn decide(
    client: &Client,
    out: &Out,
    name: Name,
    decision: UpdateDecision,
) -> CliResult<()> {
    away::confirm(client, out, &name).await?;
    client.request(&DecideUpdate { name: name.clone(), decision }).await?;

    out.done(&match decision {
        UpdateDecision::Back => format!("taking {name} back to the previous version"),
        UpdateDecision::Wait => format!("waiting another 30 minutes for {name}"),
        UpdateDecision::Keep => format!("keeping the new version of {name}, once it has started"),
    });
    Ok(())
}

async fn pull(
    client: &Client,
    out: &Out,
    target: &UpdateTarget,
    services: Option<Vec<String>>,
) -> CliResult<()> {
    let name = &target.name;
    if instances(client, name).await?.is_empty() {
        // The user may have given an image name, out of habit from `docker pull`.
        return Err(CliError::Failed(format!(
            "there is no agent {name}; `covey pull` takes a name from `covey ls`. To download and \
             run a new image, use `covey start NAME --image {name}`"
        )));
    }

    out.note(&format!("pulling the images of {name} ..."));
    let request = PullAgentImages { name: name.clone(), services };
    let limit = PullAgentImages::TIMEOUT + RESPONSE_TIMEOUT;
    let changes = client.request_within(&request, limit).await?;

    report(client, out, target, &changes, "updated").await
}

/// Prints the changes of an update, and waits for its outcome unless the user declined to wait.
/// `end_state` completes the success message "NAME is …".
pub(super) async fn report(
    client: &Client,
    out: &Out,
    target: &UpdateTarget,
    changes: &[FieldChange],
    end_state: &str,
) -> CliResult<()> {
    let UpdateTarget { name, wait } = target;
    changes.iter().for_each(|change| out.note(&change.to_string()));

    let should_run = instances(client, name).await?.iter().any(|agent| agent.should_run);
    let outcome = if changes.is_empty() {
        format!("{name} is unchanged")
    } else if !should_run {
        format!("{name} gets the changes at its next start")
    } else if wait.is_some_and(|wait| wait.is_zero()) {
        format!("updating {name}")
    } else {
        wait_for_update(client, out, name, *wait).await?;
        format!("{name} is {end_state}")
    };

    out.result(&changes, || outcome);
    Ok(())
}

/// Returns the number of the version that a start replaces; `None` for a new agent.
pub(super) async fn version_to_replace(
    client: &Client,
    args: &StartArgs,
    name: &Name,
) -> Option<u32> {
    if !args.replaces() {
        return None;
    }

    let version = latest(client, name).await.ok()?;
    Some(version.number)
}

/// Prints the changes since `old_version`, and waits for the end of the update. Does nothing for a
/// new agent, which has no old version.
pub(super) async fn follow(
    client: &Client,
    out: &Out,
    name: &Name,
    old_version: Option<u32>,
    limit: Option<Duration>,
) -> CliResult<()> {
    let Some(old_version) = old_version else { return Ok(()) };

    let version = latest(client, name).await?;
    if version.number == old_version {
        out.note(&format!("the settings and files of {name} are unchanged"));
    } else {
        version
            .changes
            .iter()
            .for_each(|change| out.note(&change.to_string()));
    }

    wait_for_update(client, out, name, limit).await
}

/// Returns `true` if `covey start` must wait for a new instance, because the existing one is not
/// running, or has to move to the requested node `pin`.
pub(super) fn needs_new_instance(agent: &AgentView, pin: Option<NodeId>) -> bool {
    let has_to_move = pin.is_some() && agent.pin != pin && agent.node != pin;
    !is_running(agent) || has_to_move
}

/// Returns the latest version of an agent.
async fn latest(client: &Client, name: &Name) -> CliResult<SpecVersionView> {
    let versions = client.request(&GetAgentHistory { name: name.clone() }).await?;
    versions
        .into_iter()
        .next()
        .ok_or_else(|| CliError::Failed(format!("there is no agent {name}")))
}

/// Waits until the latest update of an agent has ended; fails if the update does.
async fn wait_for_update(
    client: &Client,
    out: &Out,
    name: &Name,
    limit: Option<Duration>,
) -> CliResult<()> {
    let start = Instant::now();
    let mut last_progress = String::new();
    let mut wait_text = WaitText::default();

    loop {
        let pending = match latest(client, name).await?.state {
            SpecVersionState::Updating { pending } => pending,
            SpecVersionState::Failed { instance, reason } => {
                let reason = last_output::explain(client, &instance, &reason).await;
                return Err(CliError::Failed(format!(
                    "the update of {instance} failed: {reason}\nCovey is going back to the \
                     previous version; `covey show {instance}` tells you whether that runs"
                )));
            }
            SpecVersionState::Current | SpecVersionState::Abandoned | SpecVersionState::Earlier => {
                return Ok(());
            }
        };

        // Report progress for the first instance that has not passed its trial yet.
        let agents = instances(client, name).await?;
        let next = agents.iter().find(|agent| pending.contains(&agent.id));
        let progress = match next {
            Some(agent) if !agent.should_run && agent.phase != Some(AgentPhase::Finished) => {
                return Err(CliError::Failed(format!("{} was stopped", agent.id)));
            }
            Some(agent) if agent.node.is_none() && !agent.waiting.is_empty() => {
                format!("{} has no computer yet: {}", agent.id, agent.waiting.join("; "))
            }
            Some(agent) => format!("the new version of {} is being checked", agent.id),
            None => format!("the new version of {name} is being checked"),
        };

        if let Some(wait) = agents.iter().find_map(|agent| agent.wait.as_ref()) {
            wait_text.print(out, wait);
        }
        if limit.is_some_and(|limit| start.elapsed() >= limit) {
            return Err(CliError::TimedOut(format!("timed out: {progress}")));
        }

        if progress != last_progress {
            out.note(&format!("waiting: {progress} ..."));
            last_progress = progress;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn history(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let versions = client.request(&GetAgentHistory { name }).await?;
    let names = node::names_for(client, out).await?;

    out.result(&versions, || {
        let texts: Vec<_> = versions.iter().map(|version| version_text(version, &names)).collect();
        texts.join("\n")
    });
    Ok(())
}

/// Formats a version as a heading, with its changes indented below.
fn version_text(version: &SpecVersionView, names: &NodeNameTable) -> String {
    let state = match &version.state {
        SpecVersionState::Current => ", in effect".to_owned(),
        SpecVersionState::Updating { .. } => ", being checked".to_owned(),
        SpecVersionState::Failed { reason, .. } => format!(", failed: {reason}"),
        SpecVersionState::Abandoned => ", abandoned".to_owned(),
        SpecVersionState::Earlier => String::new(),
    };
    let author = names.of(version.author);
    let age = text::ago(clock::wall(), version.at);

    let mut lines = vec![format!("version {}, by {author}, {age} ago{state}", version.number)];
    for change in &version.changes {
        lines.push(format!("  {change}"));
    }
    lines.join("\n")
}
