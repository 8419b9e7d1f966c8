//! Finds the snapshots that only one member stores, and copies them to other members.
//!
//! Before a member retires or leaves, each snapshot that only it stores is copied to a *keeper*: a
//! live member that may store the agent's data. Results of jobs are saved too. Files that snapshots
//! exclude cannot be copied; they are set aside in a *stash*, and a person has to decide on them.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_node_logic::{Node, node::NodeState};
use covey_types::{ContentId, Name, NodeId, agent::DataSnapshot, certificate::Role};

use super::{RetireError, RetirementObstacle, RetirementObstacleKind};
use crate::{
    NodeHandle, Views,
    base::tunnel::TunnelRequest as _,
    data_folders::leftovers::{LeftoverView, LeftoversQuery, StashQuery},
    operations::data::{history::History, refresh::refresh},
    retirement::{SnapshotCopy, copy_to},
};

/// Snapshots of an agent that would be lost with a member.
#[derive(Debug)]
pub(crate) struct SoleSnapshots {
    pub(crate) agent: Name,
    /// Snapshots, latest first.
    snapshots: Vec<DataSnapshot>,
    /// Live members that may store the snapshots, best first.
    keepers: Vec<NodeId>,
}

impl SoleSnapshots {
    /// Returns the number of snapshots.
    pub(crate) fn count(&self) -> usize {
        self.snapshots.len()
    }

    /// Returns `true` if another member may store the snapshots.
    pub(crate) fn has_keeper(&self) -> bool {
        !self.keepers.is_empty()
    }
}

/// Returns the snapshots that only `member` stores, including those of stopped and removed agents.
pub(crate) async fn sole_snapshots(
    handle: &NodeHandle,
    member: NodeId,
) -> Result<Vec<SoleSnapshots>, RetireError> {
    let views = handle.view_now().await?;
    let mut found = Vec::new();
    for agent in handle.read(Node::data_names).await? {
        let history = history_including(handle, &agent, member).await?;
        let snapshots = retained_only_on(&history, member);
        if snapshots.is_empty() {
            continue;
        }

        let mut candidates = ranked_keepers(&views, &history, member);
        let name = agent.clone();
        let keepers = handle
            .read(move |node| {
                candidates.retain(|keeper| node.may_keep_data(&name, *keeper));
                candidates
            })
            .await?;

        found.push(SoleSnapshots { agent, snapshots, keepers });
    }

    Ok(found)
}

/// Returns the live members other than `member`, best keeper first. Members with the newest
/// snapshot come first; among equals, a member that accepts no new agents comes last.
fn ranked_keepers(views: &Views, history: &History, member: NodeId) -> Vec<NodeId> {
    let mut others: Vec<_> = views
        .nodes
        .iter()
        .filter(|node| node.id != member && node.state == NodeState::Alive)
        .collect();

    let newest = history.view.snapshots.first();
    others.sort_by_key(|node| {
        let has_newest = newest.is_some_and(|newest| newest.nodes.contains(&node.id));
        let is_cordoned_or_drained = node.scheduling.is_some();
        (!has_newest, is_cordoned_or_drained)
    });

    others.into_iter().map(|node| node.id).collect()
}

/// Returns an obstacle for each stash of excluded files on `member`; `None` without a response.
pub(super) async fn stashes(
    handle: &NodeHandle,
    member: NodeId,
) -> Option<Vec<RetirementObstacle>> {
    let leftovers = handle.parts.rpc.query(member, &LeftoversQuery::default()).await?;

    let mut obstacles = Vec::new();
    for LeftoverView { id, agent, expires, is_held, .. } in leftovers {
        // Leftovers are files that a node has set aside for any reason. The stashes and the
        // held files among them belong to an agent, and never expire.
        let Some(agent) = agent else { continue };
        if expires.is_some() {
            continue;
        }

        let kind = if is_held { "left-behind" } else { "excluded" };
        let text = format!(
            "No other computer has the {kind} files of {agent}. Download the leftover files {id} \
             if you need them, then delete them, on the agent's page or with `covey data leftovers`"
        );
        obstacles.push(RetirementObstacle::about(RetirementObstacleKind::Data, &agent, text));
    }

    Some(obstacles)
}

/// Has `member` put every file in its data folders into a snapshot or a stash. Returns what would
/// still be lost with the member: a message for each failure, and for each stash.
async fn snapshot_and_stash(
    handle: &NodeHandle,
    member: NodeId,
) -> Result<Vec<String>, RetireError> {
    let mut risks = Vec::new();
    for agent in handle.read(Node::data_names).await? {
        if let Some(reason) = refresh(handle, &agent, member).await? {
            risks.push(format!("The latest changes of {agent} may not be saved: {reason}"));
        }

        match handle.parts.rpc.query(member, &StashQuery(agent.clone())).await {
            Some(Ok(())) => {}
            Some(Err(reason)) => {
                risks.push(format!("The excluded files of {agent} cannot be set aside: {reason}"));
            }
            None => return Err(RetireError::Silent { member }),
        }
    }

    let obstacles = stashes(handle, member).await.ok_or(RetireError::Silent { member })?;
    risks.extend(obstacles.into_iter().map(|obstacle| obstacle.text));
    Ok(risks)
}

/// Copies the snapshots that only `member` stores to other members. Fails if any data would still
/// be lost with the member, such as files that snapshots exclude.
pub(crate) async fn evacuate(handle: &NodeHandle, member: NodeId) -> Result<(), RetireError> {
    let mut risks = snapshot_and_stash(handle, member).await?;
    risks.extend(copy_job_results(handle, member).await);

    for sole in sole_snapshots(handle, member).await? {
        if !copy_all(handle, &sole, member).await? {
            risks.push(format!("No other computer could store all snapshots of {}", sole.agent));
        }
    }

    if risks.is_empty() {
        Ok(())
    } else {
        Err(RetireError::DataAtRisk { risks })
    }
}

/// Copies the undelivered files of jobs from `member` to this node. Returns a sentence on failure.
async fn copy_job_results(handle: &NodeHandle, member: NodeId) -> Option<String> {
    let content = &handle.parts.content;
    for id in undelivered_results(handle, member).await {
        if let Err(error) = content.fetch(id, &[member]).await {
            return Some(format!("The results of its jobs cannot be copied here: {error}"));
        }
        content.provide(id);
    }

    None
}

/// Returns the result files of jobs that would be lost with `member`. These are the results that it
/// stores, and that have not reached a submitter on another computer.
///
/// If `member` is this node, the jobs that it submitted itself don't count, because their files
/// were already written to its folders.
pub(super) async fn undelivered_results(handle: &NodeHandle, member: NodeId) -> Vec<ContentId> {
    /// Number of trees in one request.
    const BATCH_SIZE: usize = 64;

    let mut by_submitter = BTreeMap::<NodeId, Vec<ContentId>>::new();
    let from_newest = None;
    for job in handle.task_client().jobs(from_newest, usize::MAX).unwrap_or_default() {
        if let Some(result) = job.result
            && result.node == member
        {
            by_submitter.entry(job.by).or_default().extend(result.fetched);
        }
    }
    if member == handle.id() {
        by_submitter.remove(&member);
    }

    let content = &handle.parts.content;
    let mut undelivered = Vec::new();
    for (submitter, ids) in by_submitter {
        for batch in ids.chunks(BATCH_SIZE) {
            let mut stored = content.find(member, batch.to_vec()).await;
            if submitter != member && !stored.is_empty() {
                let delivered = content.find(submitter, stored.clone()).await;
                stored.retain(|id| !delivered.contains(id));
            }
            undelivered.extend(stored);
        }
    }

    undelivered
}

/// Copies the snapshots that only this node stores to other members, before it leaves the cluster.
/// Fails if an agent that stays in the cluster would lose snapshots.
pub(super) async fn pass_on_history(handle: &NodeHandle) -> Result<(), RetireError> {
    let me = handle.id();
    let role = handle.read(move |node| node.role_of(me)).await?;
    if role < Some(Role::Worker) || handle.view_now().await?.nodes.len() <= 1 {
        return Ok(());
    }

    let mut risks = Vec::new();
    for sole in sole_snapshots(handle, me).await? {
        let agent = sole.agent.clone();
        let owner = handle.read(move |node| node.agent_owner(&agent)).await?;
        let is_copied = copy_all(handle, &sole, me).await?;

        // The agents of this node's own user leave with it, so they lose nothing.
        let stays_behind = owner.is_some_and(|owner| owner != me);
        if stays_behind && !is_copied {
            let remedy = if role < Some(SnapshotCopy::ROLE) {
                "have an admin retire this computer instead"
            } else {
                "switch on another computer that has room for them"
            };
            let agent = sole.agent;
            risks.push(format!("Some snapshots of {agent} may be only on this computer: {remedy}"));
        }
    }

    if risks.is_empty() {
        Ok(())
    } else {
        Err(RetireError::DataAtRisk { risks })
    }
}

/// Copies each snapshot from `member` to the first keeper that takes it. Returns `false` if a
/// snapshot stays on `member` alone.
async fn copy_all(
    handle: &NodeHandle,
    sole: &SoleSnapshots,
    member: NodeId,
) -> Result<bool, RetireError> {
    let parts = &handle.parts;
    'snapshots: for snapshot in &sole.snapshots {
        for keeper in &sole.keepers {
            let copy = SnapshotCopy {
                agent: sole.agent.clone(),
                snapshot: snapshot.clone(),
                source: member,
            };
            if copy_to(&parts.net, &parts.host, *keeper, copy).await {
                continue 'snapshots;
            }
        }

        // No keeper took the snapshot. That is harmless if it has been pruned from the history
        // meanwhile, which happens as a running agent adds newer snapshots.
        let history = history_including(handle, &sole.agent, member).await?;
        if retained_only_on(&history, member).contains(snapshot) {
            return Ok(false);
        }
    }

    Ok(true)
}

/// Collects an agent's history from all members. Fails if `member` does not answer.
async fn history_including(
    handle: &NodeHandle,
    agent: &Name,
    member: NodeId,
) -> Result<History, RetireError> {
    let history = History::collect(handle, agent).await?;
    if history.view.silent.contains(&member) {
        return Err(RetireError::Silent { member });
    }
    Ok(history)
}

/// Returns the snapshots that only `member` stores, latest first.
///
/// Nodes prune old snapshots. A snapshot that a node with the full history would prune is left
/// out, because its copy would be deleted at once.
fn retained_only_on(history: &History, member: NodeId) -> Vec<DataSnapshot> {
    let whole = history.as_catalog();
    let mut snapshots = Vec::new();
    for selected in history.all() {
        if selected.view.nodes != [member] {
            continue;
        }

        let snapshot = selected.snapshot;
        let is_retained = whole
            .snapshot(&snapshot.version)
            .is_some_and(|kept| kept.id() == snapshot.id());
        if is_retained {
            snapshots.push(snapshot);
        }
    }

    snapshots.sort_by_key(|snapshot| Reverse(snapshot.taken));
    snapshots
}
