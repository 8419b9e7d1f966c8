//! The current agents, schedules and secrets of the cluster, and their comparison with a plan.
//!
//! `covey_import` does the basic comparison, and also uses these contents for exports. But it has
//! no access to the node or the container engine, so the checks that need them are made here. Each
//! failed check adds an *obstacle*: a sentence that tells the user why the plan cannot be applied.

use std::{collections::BTreeMap, net::IpAddr};

use covey_cluster_logic::{
    cluster_state::ClusterState,
    schedules::SchedulePlan,
    tasks::{NewTask, Queue, TaskPayload},
};
use covey_import::{
    ClusterContents, ExistingAgent, ImportComparison, ImportPlan, ImportScope, ImportedAgent,
    ImportedSchedule, ImportedTask,
};
use covey_node_logic::{Node, node::AgentView};
use covey_os::clock;
use covey_runner::WriterScope;
use covey_types::{
    Name, NodeId,
    agent::AgentSpec,
    job::JobSpec,
    secret::{SecretName, SecretValue},
};

use super::{PlanError, grants};
use crate::{
    NodeHandle, Views,
    operations::{apply::stack_text, mounts::abandoned_folder},
    schedules::Calendar,
};

/// Returns the contents of the cluster, and their comparison with `plan`.
pub(crate) async fn compare(
    handle: &NodeHandle,
    plan: &ImportPlan,
) -> Result<(ClusterContents, ImportComparison), PlanError> {
    for agent in &plan.agents {
        agent.spec.check()?;
    }

    let mut contents = read_for(handle, plan).await?;

    // Reading the schedules needs the Raft group, so skip it for a plan that cannot own any.
    let omits_schedules =
        matches!(plan.scope, ImportScope::Listed | ImportScope::File { namespace: None, .. });
    if !omits_schedules {
        contents.schedules = schedules(handle).await?;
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
    let mut contents = read(handle, supplied).await?;

    for agent in &plan.agents {
        if let Some(old) = contents.agent(&agent.spec.name)
            && let Some(text) = stack_text::load(handle, &old.spec).await?
        {
            contents.texts.insert(agent.spec.name.clone(), text);
        }
    }

    Ok(contents)
}

/// Reads the agents, the computers and the names of all secrets, but not the schedules. Only the
/// secrets in `to_decrypt` come with their values.
pub(crate) async fn read(
    handle: &NodeHandle,
    to_decrypt: Vec<SecretName>,
) -> Result<ClusterContents, PlanError> {
    let (specs, secrets, addresses) = handle
        .read(move |node| {
            let specs: Vec<AgentSpec> = node.specs().map(|spec| AgentSpec::clone(spec)).collect();
            (specs, list_secrets(node, to_decrypt), stack_addresses(node))
        })
        .await?;
    let views = handle.view_now().await?;

    let mut instances_by_agent: BTreeMap<&Name, Vec<&AgentView>> = BTreeMap::new();
    for view in &views.agents {
        let agent = view.replica_of.as_ref().unwrap_or(&view.id);
        instances_by_agent.entry(agent).or_default().push(view);
    }

    let mut agents = Vec::new();
    for spec in specs {
        let instances = instances_by_agent
            .get(&spec.name)
            .map(Vec::as_slice)
            .unwrap_or_default();
        let on = common_pin(instances).map(|node| computer_name(&views, node));
        let is_stopped = !instances.is_empty() && instances.iter().all(|view| !view.should_run);
        agents.push(ExistingAgent { spec, on, is_stopped });
    }

    Ok(ClusterContents {
        agents,
        schedules: Vec::new(),
        texts: BTreeMap::new(),
        node: Some(handle.id()),
        computers: views.nodes.iter().map(|node| node.name.clone()).collect(),
        secrets,
        addresses,
    })
}

fn stack_addresses(node: &Node) -> BTreeMap<Name, IpAddr> {
    node.address_plan()
        .configured
        .iter()
        .filter_map(|(usage, ip)| Some((usage.stack()?.clone(), IpAddr::V4(*ip))))
        .collect()
}

/// Lists all secrets. A secret's value is included only if it is in `to_decrypt` and this node can
/// read it.
fn list_secrets(
    node: &Node,
    to_decrypt: Vec<SecretName>,
) -> BTreeMap<SecretName, Option<SecretValue>> {
    let mut secrets: BTreeMap<_, _> =
        node.secrets().into_iter().map(|secret| (secret.name, None)).collect();

    for name in to_decrypt {
        if let Some(values) = node.secret_values(&name) {
            secrets.insert(name, Some(values.present));
        }
    }

    secrets
}

/// Returns the node that all instances of an agent prefer; `None` unless they agree on a node.
fn common_pin(instances: &[&AgentView]) -> Option<NodeId> {
    let pin = instances.first()?.pin;
    if instances.iter().all(|view| view.pin == pin) {
        pin
    } else {
        None
    }
}

/// Reads all agents and schedules, with the values of all secrets that this node can read. If there
/// is no Raft group yet, leaves out the schedules instead of waiting.
pub(crate) async fn read_all(handle: &NodeHandle) -> Result<ClusterContents, PlanError> {
    let secrets = handle.read(Node::secrets).await?;
    let names = secrets.into_iter().map(|secret| secret.name).collect();

    let mut contents = read(handle, names).await?;
    if handle.parts.consensus.group().is_some() {
        contents.schedules = schedules(handle).await?;
    }

    Ok(contents)
}

/// Reads the schedules.
///
/// # Errors
///
/// If the state of the cluster cannot be read.
pub async fn schedules(handle: &NodeHandle) -> Result<Vec<ImportedSchedule>, PlanError> {
    let group = handle.primitives().wait_for_group().await?;
    let views = handle.view_now().await?;

    Ok(group.read_tasks(|state: &ClusterState| {
        state
            .schedules()
            .iter()
            .map(|(name, entry)| to_imported_schedule(name, &entry.plan, &views))
            .collect()
    }))
}

/// Converts a stored schedule to the form that it has in a plan.
fn to_imported_schedule(name: &Name, plan: &SchedulePlan, views: &Views) -> ImportedSchedule {
    let SchedulePlan { cron, zone, missed, overlap, task, alone } = plan;
    let job = task.payload.job();
    let timeout_ms = task.stated_timeout_ms();

    ImportedSchedule {
        name: name.clone(),
        cron: cron.clone(),
        zone: Some(zone.clone()),
        missed: *missed,
        overlap: *overlap,
        alone: *alone,
        on: job.and_then(|job| job.node).map(|node| computer_name(views, node)),
        job: job.map(|job| JobSpec { node: None, timeout_ms, ..job.clone() }),
        task: to_imported_task(task),
    }
}

/// Converts a task that calls an agent to the form that it has in a plan; `None` if the task is a
/// job.
fn to_imported_task(task: &NewTask) -> Option<ImportedTask> {
    let Queue::Agents(capabilities) = &task.queue else {
        return None;
    };
    let TaskPayload::Call { method, params } = &task.payload else {
        return None;
    };

    Some(ImportedTask {
        capabilities: capabilities.names().map(str::to_owned).collect(),
        method: method.clone(),
        params: serde_json::from_str(params).unwrap_or_default(),
        priority: task.priority,
        ttl_ms: task.ttl_ms,
        timeout_ms: task.timeout_ms,
        attempts: task.attempts,
    })
}

/// Returns the name of a computer, or the id of a former member.
fn computer_name(views: &Views, id: NodeId) -> String {
    match views.nodes.iter().find(|node| node.id == id) {
        Some(node) => node.name.clone(),
        None => id.to_string(),
    }
}
