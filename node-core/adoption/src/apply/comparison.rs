//! Compares a plan with the current agents, schedules and secrets of the cluster.
//!
//! `covey_import` does the basic comparison, but has no access to the node or the container engine.
//! So the checks that need them are made here. Each failed check adds an *obstacle*: a sentence
//! that tells the user why the plan cannot be applied.

use covey_import::{
    ClusterContents, ImportComparison, ImportPlan, ImportScope, ImportedAgent, ImportedSchedule,
};
use covey_node::{
    NodeHandle,
    operations::{contents, mounts::abandoned_folder, stack_text},
    schedules::Calendar,
};
use covey_os::clock;
use covey_runner::{ComposeEngine, WriterScope};
use covey_types::secret::SecretName;

use super::{PlanError, grants};

/// Returns the contents of the cluster, and their comparison with `plan`.
pub(crate) async fn compare(
    handle: &NodeHandle,
    plan: &ImportPlan,
) -> Result<(ClusterContents, ImportComparison), PlanError> {
    for agent in &plan.agents {
        agent.spec.check()?;
    }

    let mut plan = plan.clone();
    keep_secrets(handle, &mut plan).await?;
    let plan = &plan;
    let mut contents = read_for(handle, plan).await?;

    // Reading the schedules needs the Raft group, so skip it for a plan that cannot own any.
    let omits_schedules =
        matches!(plan.scope, ImportScope::Listed | ImportScope::File { namespace: None, .. });
    if !omits_schedules {
        contents.schedules = contents::schedules(handle).await?;
    }

    let mut comparison = contents.compare(plan);

    // Each schedule must be valid, and must have a next run.
    for ImportedSchedule { name, cron, zone, .. } in &plan.schedules {
        let calendar = Calendar::new(cron, zone.as_deref().unwrap_or("UTC"));
        if let Err(error) = calendar.and_then(|calendar| calendar.next(clock::wall())) {
            comparison.obstacles.push(format!("{name}: {error}"));
        }
    }

    for agent in &plan.agents {
        // Refuse a compose or environment file that is reached through a symbolic link in a stack's
        // data, because such a link could expose any file on this computer.
        comparison.obstacles.extend(grants::linked_file(handle, agent).await);
        check_update(handle, agent, &contents, &mut comparison).await?;
        comparison
            .obstacles
            .extend(useless_home(handle, agent, &contents).await?);
    }

    let this_computer = handle.view_now().await?.status.name.clone();
    for agent in &plan.agents {
        // Look for existing containers that would conflict with the agent. We can only see this
        // computer's; another computer checks its own when it starts the agent.
        if would_run_on(&this_computer, agent, &contents) {
            // To *adopt* is to take over an existing Compose project. That project's containers
            // will be stopped, so they are no conflict.
            let scope = match agent.adoption {
                Some(_) => WriterScope::Adoption,
                None => WriterScope::of(&agent.spec, handle.id()),
            };
            let other_writer = Box::pin(covey_runner::other_writer(&agent.spec, scope)).await;
            comparison.obstacles.extend(other_writer);
        }

        if let Some(adoption) = &agent.adoption {
            comparison.obstacles.extend_from_slice(&adoption.obstacles);
        }
    }

    Ok((contents, comparison))
}

/// Has the plan supply the secrets from which its existing agents get variables.
pub(crate) async fn keep_secrets(
    handle: &NodeHandle,
    plan: &mut ImportPlan,
) -> Result<(), PlanError> {
    for agent in &mut plan.agents {
        let name = agent.spec.name.clone();
        if let Some(stored) = handle.read(move |node| node.spec(&name).cloned()).await? {
            agent.keep_secrets(&stored);
        }
    }

    Ok(())
}

/// Returns an obstacle if a new stack would get empty folders on this computer, which cannot run it.
/// They would be out of date from the first second, and the stack could never move back to them.
/// There is an obstacle only if a managed computer offers a better way.
async fn useless_home(
    handle: &NodeHandle,
    agent: &ImportedAgent,
    contents: &ClusterContents,
) -> Result<Option<String>, PlanError> {
    let name = &agent.spec.name;
    let Some(project) = agent.spec.compose_project() else {
        return Ok(None);
    };
    if contents.agent(name).is_some() || agent.spec.home_of_data() != Some(handle.id()) {
        return Ok(None);
    }

    let views = handle.view_now().await?;
    let Some(server) = views.nodes.iter().find(|node| node.managed && !node.this) else {
        return Ok(None);
    };
    for source in project.mount_sources() {
        if source.starts_with('/') && tokio::fs::try_exists(source).await.unwrap_or(true) {
            return Ok(None);
        }
    }
    if ComposeEngine::find().await.is_ok() {
        return Ok(None);
    }

    Ok(Some(format!(
        "{name} would keep its folders on this computer, where Docker doesn't run. Choose another \
         computer for it, as in `covey stack add {name} compose.yaml --on {}`",
        server.name
    )))
}

/// If a planned agent exists already, checks what the update would do to its data, and adds the
/// findings to `comparison`.
async fn check_update(
    handle: &NodeHandle,
    agent: &ImportedAgent,
    contents: &ClusterContents,
    comparison: &mut ImportComparison,
) -> Result<(), PlanError> {
    let Some(old) = contents.agent(&agent.spec.name) else {
        return Ok(());
    };

    // The agent must not lose access to its data. If that holds, check that the update grants
    // nothing for its existing mounts that the user has not asked for.
    let spec = contents.complete(&agent.spec);
    let new_spec = spec.clone();
    if let Some(error) = handle.read(move |node| node.continuity_error(&new_spec)).await? {
        comparison.obstacles.push(error.to_string());
    } else {
        let review = Box::pin(grants::review(handle, agent, &old.spec, &spec, comparison)).await;
        if let Err(error) = review {
            comparison.obstacles.push(error.to_string());
        }
    }

    // Nor may the update give a service an empty folder in place of the one with its files.
    comparison
        .obstacles
        .extend(Box::pin(abandoned_folder(handle, &agent.spec)).await);
    Ok(())
}

/// Returns `true` if a planned agent may run on `computer`. An agent on shared folders, such as a
/// network share, counts wherever it runs, because it uses the same files everywhere.
fn would_run_on(computer: &str, agent: &ImportedAgent, contents: &ClusterContents) -> bool {
    let old = contents.agent(&agent.spec.name);
    if agent.is_stopped || old.is_some_and(|old| old.is_stopped) {
        return false;
    }

    let preferred = agent.on.as_ref().or_else(|| old?.on.as_ref());
    agent.spec.placement.shared_folders || preferred.is_none_or(|name| name == computer)
}

/// Reads what a comparison with `plan` needs, except for the schedules. That includes the current
/// values of the secrets and the stored compose files that the plan would replace.
pub(crate) async fn read_for(
    handle: &NodeHandle,
    plan: &ImportPlan,
) -> Result<ClusterContents, PlanError> {
    let supplied: Vec<SecretName> = plan
        .agents
        .iter()
        .flat_map(|agent| &agent.secrets)
        .map(|secret| secret.name.clone())
        .collect();
    let mut contents = contents::read(handle, supplied).await?;

    for agent in &plan.agents {
        if let Some(old) = contents.agent(&agent.spec.name)
            && let Some(text) = stack_text::load(handle, &old.spec).await?
        {
            contents.texts.insert(agent.spec.name.clone(), text);
        }
    }

    Ok(contents)
}
