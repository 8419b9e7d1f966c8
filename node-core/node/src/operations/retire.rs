//! Retirement of a member: its agents and snapshots move to other members, and then it is removed.
//!
//! The removal is the last step, so a retirement that fails or is interrupted loses no data, and
//! can be repeated.

pub(crate) mod drain;
mod error;
pub(crate) mod last_copies;
pub(crate) mod precondition;

use covey_cluster_logic::{cluster_state::ClusterState, tasks::TaskPayload};
use covey_node_logic::{
    Command,
    node::{NodeState, NodeView},
    problems::Operation,
};
use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub(crate) use self::error::RetireError;
use crate::{NodeHandle, Views, retirement::request_revocation};

/// Agents, snapshots and duties that still depend on a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RetirementView {
    /// Agents that run on the member.
    pub agents: Vec<Name>,
    /// Agents with snapshots that no other member stores, including stopped and removed agents.
    pub data: Vec<Name>,
    /// Number of these snapshots.
    pub snapshots: usize,
    /// Conditions that a person must resolve first.
    pub obstacles: Vec<RetirementObstacle>,
}

/// Condition that prevents a retirement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RetirementObstacle {
    pub kind: RetirementObstacleKind,
    /// Name of the agent or the schedule.
    pub name: Option<Name>,
    /// Sentence without a full stop.
    pub text: String,
}

/// Subject of a [`RetirementObstacle`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RetirementObstacleKind {
    /// The member is not up, or is the only member.
    Computer,
    Agent,
    Data,
    Schedule,
    /// No other admin is up.
    Admin,
}

impl RetirementObstacle {
    /// Creates an obstacle that concerns the member as a whole.
    fn new(kind: RetirementObstacleKind, text: String) -> Self {
        Self { kind, name: None, text }
    }

    /// Creates an obstacle that concerns the agent or the schedule `name`.
    fn about(kind: RetirementObstacleKind, name: &Name, text: String) -> Self {
        Self { kind, name: Some(name.clone()), text }
    }
}

/// Returns the agents, snapshots and duties that still depend on the member `id`.
pub(crate) async fn preview(
    handle: &NodeHandle,
    id: NodeId,
) -> Result<RetirementView, RetireError> {
    let views = handle.view_now().await?;
    let Some(member) = views.nodes.iter().find(|node| node.id == id) else {
        return Err(RetireError::UnknownNode { node: id });
    };

    let agents = views
        .agents
        .iter()
        .filter(|agent| agent.should_run && agent.node == Some(id))
        .map(|agent| agent.id.clone())
        .collect();
    let mut view = RetirementView { agents, data: Vec::new(), snapshots: 0, obstacles: Vec::new() };
    if let Some(text) = unavailable_reason(member, &views) {
        view.obstacles
            .push(RetirementObstacle::new(RetirementObstacleKind::Computer, text));
        return Ok(view);
    }

    view.obstacles
        .extend(stranded_agents(handle, id, view.agents.clone()).await?);
    view.obstacles.extend(immovable_work(handle, member, &views).await?);

    for sole in last_copies::sole_snapshots(handle, id).await? {
        if !sole.has_keeper() {
            let text = format!("No other computer may store the snapshots of {}", sole.agent);
            let kind = RetirementObstacleKind::Data;
            view.obstacles
                .push(RetirementObstacle::about(kind, &sole.agent, text));
        }
        view.snapshots += sole.count();
        view.data.push(sole.agent);
    }

    // Files that snapshots exclude cannot be copied, so the user has to deal with them. If the
    // member does not answer, the preview omits them; `evacuate` asks again, and fails without an
    // answer.
    view.obstacles
        .extend(last_copies::stashes(handle, id).await.unwrap_or_default());

    let group = handle.primitives().wait_for_group().await?;
    view.obstacles
        .extend(group.read_tasks(|state| bound_schedules(state, member)));

    if other_admin(&views, id).is_none() {
        let text = "No other computer that is on has the role Admin: turn on an admin, or give \
            another computer that role"
            .to_owned();
        view.obstacles
            .push(RetirementObstacle::new(RetirementObstacleKind::Admin, text));
    }

    Ok(view)
}

/// Moves the agents and snapshots of a member to other members, and then removes the member.
pub(crate) async fn run(handle: &NodeHandle, node: NodeId) -> Result<(), RetireError> {
    let RetirementView { agents, obstacles, .. } = preview(handle, node).await?;
    refuse_obstacles(obstacles)?;

    drain::move_agents(handle, node, agents).await?;

    // Clear the agents' preference for this member, which could never be met once it is gone.
    let views = handle.view_now().await?;
    for agent in &views.agents {
        if agent.pin == Some(node) {
            handle
                .execute(Command::MoveAgent { name: agent.id.clone(), to: None })
                .await?;
        }
    }

    last_copies::evacuate(handle, node).await?;
    let force = false;
    precondition::check(handle, Operation::Retire(node), force).await?;

    // The steps above may take an hour, in which agents and schedules can appear.
    let rest = preview(handle, node).await?;
    refuse_obstacles(rest.obstacles)?;
    if !rest.agents.is_empty() {
        return Err(RetireError::HandOverIncomplete { agents: rest.agents });
    }
    if !rest.data.is_empty() {
        let risks = rest
            .data
            .iter()
            .map(|name| format!("Some snapshots of {name} are on no other computer yet"))
            .collect();
        return Err(RetireError::DataAtRisk { risks });
    }

    if node == handle.id() {
        remove_self(handle).await
    } else {
        remove_other(handle, node).await
    }
}

/// Asks another member to leave, and revokes its certificate if it does not.
async fn remove_other(handle: &NodeHandle, member: NodeId) -> Result<(), RetireError> {
    if drain::dismiss(handle, member).await? {
        return Ok(());
    }

    // Two admins may be retiring each other at the same time, each relying on the other to keep the
    // data. So an admin that has not agreed to leave is never revoked.
    if handle
        .read(move |node| node.role_of(member) == Some(Role::Admin))
        .await?
    {
        let risk = "The computer did not confirm, and may be retiring this one".to_owned();
        return Err(RetireError::DataAtRisk { risks: vec![risk] });
    }

    Ok(handle.execute(Command::Revoke { node: member }).await?)
}

/// Has another admin revoke the certificate of this node, and then leaves the cluster.
async fn remove_self(handle: &NodeHandle) -> Result<(), RetireError> {
    let views = handle.view_now().await?;
    let admin = other_admin(&views, handle.id()).ok_or(RetireError::NoOtherAdmin)?;

    drain::transfer_vote(handle).await;
    if !request_revocation(&handle.parts.net, admin).await {
        return Err(RetireError::NoOtherAdmin);
    }

    Ok(handle.execute(Command::Retire).await?)
}

fn refuse_obstacles(obstacles: Vec<RetirementObstacle>) -> Result<(), RetireError> {
    let risks: Vec<String> = obstacles.into_iter().map(|obstacle| obstacle.text).collect();
    if risks.is_empty() {
        Ok(())
    } else {
        Err(RetireError::DataAtRisk { risks })
    }
}

/// Returns the reason why a member cannot pass on its agents and snapshots.
fn unavailable_reason(member: &NodeView, views: &Views) -> Option<String> {
    let name = &member.name;
    if views.nodes.len() == 1 {
        Some(format!("{name} is the only computer of this cluster"))
    } else if member.state == NodeState::Alive {
        None
    } else {
        Some(format!("{name} is not reachable, so its snapshots cannot be copied"))
    }
}

/// Returns a live admin other than `member`.
fn other_admin(views: &Views, member: NodeId) -> Option<NodeId> {
    views
        .nodes
        .iter()
        .find(|node| {
            node.id != member && node.role == Role::Admin && node.state == NodeState::Alive
        })
        .map(|node| node.id)
}

/// Returns an obstacle for each of `agents` that no computer other than `member` can run.
async fn stranded_agents(
    handle: &NodeHandle,
    member: NodeId,
    mut agents: Vec<Name>,
) -> Result<Vec<RetirementObstacle>, RetireError> {
    let stranded = handle
        .read(move |node| {
            agents.retain(|name| !node.has_other_node(name, member));
            agents
        })
        .await?;

    let mut obstacles = Vec::new();
    for name in stranded {
        let text = format!("No other computer can run {name} now");
        obstacles.push(RetirementObstacle::about(RetirementObstacleKind::Agent, &name, text));
    }
    Ok(obstacles)
}

/// Returns obstacles for two things that a retirement cannot move: stopped agents that may run only
/// on `member`, and job results. Results are copied to the node that runs the retirement, which
/// does not help if that node is `member` itself.
async fn immovable_work(
    handle: &NodeHandle,
    member: &NodeView,
    views: &Views,
) -> Result<Vec<RetirementObstacle>, RetireError> {
    let computer = &member.name;
    let mut obstacles = Vec::new();
    for agent in &views.agents {
        if agent.should_run || agent.pin != Some(member.id) {
            continue;
        }

        let id = agent.id.clone();
        let is_pinned = handle
            .read(move |node| node.spec(&id).is_some_and(|spec| spec.is_pinned()))
            .await?;
        if is_pinned {
            let name = &agent.id;
            let text =
                format!("The stopped agent {name} runs only on {computer}: move or remove it");
            obstacles.push(RetirementObstacle::about(RetirementObstacleKind::Agent, name, text));
        }
    }

    if member.this && !last_copies::undelivered_results(handle, member.id).await.is_empty() {
        let text = format!(
            "Results of jobs may be only on {computer}: retire it from another computer, which \
             copies them"
        );
        obstacles.push(RetirementObstacle::new(RetirementObstacleKind::Data, text));
    }

    Ok(obstacles)
}

/// Returns the schedules that run only on a member, or that send files from its disk.
fn bound_schedules(state: &ClusterState, member: &NodeView) -> Vec<RetirementObstacle> {
    let computer = &member.name;
    let mut obstacles = Vec::new();
    for (name, schedule) in state.schedules().iter() {
        let TaskPayload::Job(job) = &schedule.plan.task.payload else {
            continue;
        };

        let text = if job.node == Some(member.id) {
            format!("The schedule {name} runs only on {computer}")
        } else if job.send.is_some() && schedule.owner == member.id {
            format!("The schedule {name} sends files that {computer} keeps")
        } else {
            continue;
        };
        obstacles.push(RetirementObstacle::about(RetirementObstacleKind::Schedule, name, text));
    }

    obstacles
}
