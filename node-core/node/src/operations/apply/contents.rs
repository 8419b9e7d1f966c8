//! Contents of the cluster, as a plan is compared with them and an export describes them.

use std::collections::BTreeMap;

use covey_cluster_logic::{
    cluster_state::ClusterState,
    schedules::SchedulePlan,
    tasks::{NewTask, Queue, TaskPayload},
};
use covey_import::{
    ClusterContents, ExistingAgent, ImportComparison, ImportPlan, ImportScope, ImportedSchedule,
    ImportedTask,
};
use covey_node_logic::{Node, node::AgentView};
use covey_os::clock;
use covey_runner::WriterScope;
use covey_types::{Name, NodeId, agent::AgentSpec, job::JobSpec, secret::SecretName};

use super::{PlanError, grants};
use crate::{
    NodeHandle, Views, operations::apply::stack_text, operations::mounts::abandoned_folder,
    work::schedules::Calendar,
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
    if !matches!(plan.scope, ImportScope::Listed | ImportScope::File { namespace: None, .. }) {
        contents.schedules = schedules(handle).await?;
    }
    let mut comparison = contents.compare(plan);
    for ImportedSchedule { name, cron, zone, .. } in &plan.schedules {
        let calendar = Calendar::new(cron, zone.as_deref().unwrap_or("UTC"));
        let error = calendar.and_then(|calendar| calendar.next(clock::wall())).err();
        comparison.obstacles.extend(error.map(|error| format!("{name}: {error}")));
    }

    for agent in &plan.agents {
        comparison.obstacles.extend(grants::linked_file(handle, agent).await);
        let Some(old) = contents.agent(&agent.spec.name) else { continue };

        let spec = contents.complete(&agent.spec);
        let edit = spec.clone();
        if let Some(error) = handle.read(move |node| node.continuity_error(&edit)).await? {
            comparison.obstacles.push(error.to_string());
        } else {
            let review = grants::review(handle, agent, [&old.spec, &spec], &mut comparison);
            let error = Box::pin(review).await.err();
            comparison.obstacles.extend(error.map(|error| error.to_string()));
        }
        comparison.obstacles.extend(Box::pin(abandoned_folder(handle, &agent.spec)).await);
    }

    // Any other computer checks its containers when it starts the agent.
    let here = handle.view_now().await?.status.name.clone();
    for agent in &plan.agents {
        let old = contents.agent(&agent.spec.name);
        let computer = agent.on.as_ref().or_else(|| old?.on.as_ref());
        let is_stopped = agent.is_stopped || old.is_some_and(|old| old.is_stopped);
        let is_here = agent.spec.placement.shared_folders || computer.is_none_or(|on| *on == here);
        if is_here && !is_stopped {
            let own_scope = WriterScope::of(&agent.spec, handle.id());
            let scope = agent.adoption.as_ref().map_or(own_scope, |_| WriterScope::Adoption);
            comparison
                .obstacles
                .extend(Box::pin(covey_runner::other_writer(&agent.spec, scope)).await);
        }
        comparison.obstacles.extend(agent.adoption.iter().flat_map(|it| it.obstacles.clone()));
    }
    Ok((contents, comparison))
}

/// Reads all but the schedules, with the secrets and compose texts that `plan` would replace.
pub(crate) async fn read_for(
    handle: &NodeHandle,
    plan: &ImportPlan,
) -> Result<ClusterContents, PlanError> {
    let supplied = plan.agents.iter().flat_map(|agent| &agent.secrets);
    let supplied: Vec<SecretName> = supplied.map(|secret| secret.name.clone()).collect();
    let mut contents = read(handle, supplied).await?;

    for agent in &plan.agents {
        let Some(old) = contents.agent(&agent.spec.name) else { continue };
        let text = stack_text::load(handle, &old.spec).await?;
        contents.texts.extend(text.map(|text| (agent.spec.name.clone(), text)));
    }
    Ok(contents)
}

/// Reads all but the schedules, with the values of the secrets `opened`.
pub(crate) async fn read(
    handle: &NodeHandle,
    opened: Vec<SecretName>,
) -> Result<ClusterContents, PlanError> {
    let read_node = move |node: &Node| {
        let specs: Vec<AgentSpec> = node.specs().map(|spec| AgentSpec::clone(spec)).collect();
        let mut secrets: BTreeMap<_, _> =
            node.secrets().into_iter().map(|secret| (secret.name, None)).collect();
        let values =
            opened.into_iter().flat_map(|name| node.open_secrets(&[name]).unwrap_or_default());
        secrets.extend(values.map(|(name, value)| (name, Some(value))));
        (specs, secrets)
    };
    let (specs, secrets) = handle.read(read_node).await?;
    let views = handle.view_now().await?;
    let mut instances: BTreeMap<&Name, Vec<&AgentView>> = BTreeMap::new();
    for view in &views.agents {
        instances.entry(view.replica_of.as_ref().unwrap_or(&view.id)).or_default().push(view);
    }
    let agent = |spec: AgentSpec| {
        let instances = instances.get(&spec.name).map(Vec::as_slice).unwrap_or_default();
        let pin = instances.first().and_then(|view| view.pin);
        let pin = pin.filter(|_| instances.iter().all(|view| view.pin == pin));
        let is_stopped = !instances.is_empty() && instances.iter().all(|view| !view.should_run);
        ExistingAgent { spec, on: pin.map(|node| computer_name(&views, node)), is_stopped }
    };
    Ok(ClusterContents {
        agents: specs.into_iter().map(agent).collect(),
        schedules: Vec::new(),
        texts: BTreeMap::new(),
        node: Some(handle.id()),
        computers: views.nodes.iter().map(|node| node.name.clone()).collect(),
        secrets,
    })
}

/// Reads all agents and schedules, with the values of all secrets that this node can read. Does not
/// wait for the Raft group.
pub(crate) async fn read_all(handle: &NodeHandle) -> Result<ClusterContents, PlanError> {
    let secrets = handle.read(Node::secrets).await?;
    let mut contents =
        read(handle, secrets.into_iter().map(|secret| secret.name).collect()).await?;
    if handle.parts.consensus.group().is_some() {
        contents.schedules = schedules(handle).await?;
    }
    Ok(contents)
}

/// Reads the schedules.
pub(crate) async fn schedules(handle: &NodeHandle) -> Result<Vec<ImportedSchedule>, PlanError> {
    let group = handle.primitives().wait_for_group().await?;
    let views = handle.view_now().await?;
    let read_state = |state: &ClusterState| -> Vec<ImportedSchedule> {
        state.schedules().iter().map(|(name, entry)| schedule(name, &entry.plan, &views)).collect()
    };
    Ok(group.read_tasks(read_state))
}

fn schedule(name: &Name, plan: &SchedulePlan, views: &Views) -> ImportedSchedule {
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
        task: call(task),
    }
}

/// Returns the call of an agent that a task stands for; `None` for a job.
fn call(task: &NewTask) -> Option<ImportedTask> {
    let (Queue::Agents(capabilities), TaskPayload::Call { method, params }) =
        (&task.queue, &task.payload)
    else {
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
        check: task.check.as_deref().and_then(|check| serde_json::from_str(check).ok()),
    })
}

/// Returns the name of a computer, or the id of a former member.
fn computer_name(views: &Views, id: NodeId) -> String {
    let node = views.nodes.iter().find(|node| node.id == id);
    node.map_or_else(|| id.to_string(), |node| node.name.clone())
}
