//! Reads the agents, schedules and secrets of the cluster, in the form that they have in a file.
//!
//! Plans are compared with these *contents*. Exports, backups and the search for exposed passwords
//! read them too.

use std::{collections::BTreeMap, net::IpAddr};

use covey_cluster_logic::{
    cluster_state::ClusterState,
    schedules::SchedulePlan,
    tasks::{NewTask, Queue, TaskPayload},
};
use covey_import::{ClusterContents, ExistingAgent, ImportedSchedule, ImportedTask};
use covey_node_logic::{Node, node::AgentView};
use covey_raft::ProposeError;
use covey_types::{
    Name, NodeId,
    agent::AgentSpec,
    job::JobSpec,
    secret::{SecretName, SecretValue},
};

use crate::{NodeHandle, Views, base::requests::AskError};

/// Reason why the contents were not read.
#[derive(Debug, thiserror::Error)]
pub enum ContentsError {
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The Raft group, which has the schedules, is not available.
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

/// Reads the agents, the computers and the names of all secrets, but not the schedules. Only the
/// secrets in `to_decrypt` come with their values.
///
/// # Errors
///
/// See [`ContentsError`].
pub async fn read(
    handle: &NodeHandle,
    to_decrypt: Vec<SecretName>,
) -> Result<ClusterContents, ContentsError> {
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
        computer_addresses: covey_net::lan_addresses(),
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
///
/// # Errors
///
/// See [`ContentsError`].
pub async fn read_all(handle: &NodeHandle) -> Result<ClusterContents, ContentsError> {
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
pub async fn schedules(handle: &NodeHandle) -> Result<Vec<ImportedSchedule>, ContentsError> {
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
