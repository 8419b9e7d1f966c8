//! Choice of backup nodes, which store the snapshots of agents that run elsewhere.
//!
//! The *host*, the node that runs an agent, sends each snapshot of the agent's state to one other
//! node. Rendezvous hashing lets all members make the same choice without asking each other. A node
//! without room refuses the snapshots, and is then passed over for a while. So is a node that the
//! host does not hear: it may count as online for as long as other members hear it.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    ids::{Name, NodeId},
    node_summary::NodeSummary,
    time::Instant,
};

use crate::supervision::{
    DesiredState, LocalView, desired_state,
    placement::{self, is_keeper, is_permitted},
    summary_of,
};

/// Nodes that have refused snapshots, as far as this node knows.
#[derive(Debug, Default)]
pub(super) struct BackupNodes {
    /// Expiry of each refusal, by agent and refusing node.
    refusals: BTreeMap<(Name, NodeId), Instant>,
}

impl BackupNodes {
    /// Duration of a refusal. A full node may fetch many files before it refuses again, so retries
    /// should be rare.
    const REFUSAL_TTL: Duration = Duration::from_mins(10);

    /// Returns the backup node for an agent on `host` among the nodes that have not refused the
    /// agent's snapshots. A node that `is_out_of_reach` is chosen only if there is no other.
    pub(super) fn choose(
        &self,
        name: &Name,
        host: NodeId,
        view: LocalView<'_>,
        is_out_of_reach: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let has_room = |node| !self.has_refused(name, node);
        choose(name, host, view, |node| has_room(node) && !is_out_of_reach(node))
            .or_else(|| choose(name, host, view, has_room))
    }

    /// Records that `node` cannot store the snapshots of an agent.
    pub(super) fn on_refusal(&mut self, name: Name, node: NodeId, now: Instant) {
        self.refusals.insert((name, node), now + Self::REFUSAL_TTL);
    }

    /// Returns `true` while `node` is not asked to store the snapshots of an agent.
    pub(super) fn has_refused(&self, name: &Name, node: NodeId) -> bool {
        self.refusals.contains_key(&(name.clone(), node))
    }

    /// Forgets the refusals that have expired.
    pub(super) fn expire(&mut self, now: Instant) {
        self.refusals.retain(|_, end| now < *end);
    }
}

/// Returns the backup node for an agent on `host` if every node has room and is within reach.
pub(super) fn backup_node(name: &Name, host: NodeId, view: LocalView<'_>) -> Option<NodeId> {
    choose(name, host, view, |_| true)
}

/// Returns `true` if `node` would be chosen before `other` as the backup node for an agent on
/// `host`.
pub(super) fn is_preferred(
    name: &Name,
    host: NodeId,
    node: NodeId,
    other: NodeId,
    view: LocalView<'_>,
) -> bool {
    choose(name, host, view, |candidate| candidate == node || candidate == other) == Some(node)
}

/// Returns `true` if a member may receive the state and the files of an agent.
///
/// The agent's owner chooses which members to trust with them. A trusted member still declines
/// another user's agent if it is set to accept only its own user's programs.
pub(crate) fn may_have_state(
    desired: &DesiredState<'_>,
    node: NodeId,
    view: LocalView<'_>,
) -> bool {
    if !is_keeper(desired.spec, &desired.intent, node, view.roster.role(node)) {
        return false;
    }

    let Some(summary) = summary_of(view.gossip, node) else {
        return false;
    };
    is_permitted(desired.spec, &desired.intent, node, summary)
}

/// Chooses the backup node for an agent on `host`, by rendezvous hashing of the name.
///
/// Nodes that meet the agent's constraints come first, because the agent could start there. Among
/// those, stationary computers are preferred to portable ones.
fn choose(
    name: &Name,
    host: NodeId,
    view: LocalView<'_>,
    is_available: impl Fn(NodeId) -> bool,
) -> Option<NodeId> {
    let desired = desired_state(view.gossip, name)?;
    let eligible_nodes = view
        .roster
        .iter()
        .map(|(node, _)| node)
        .filter(|&node| node != host && view.membership.is_present(node))
        .filter(|&node| is_available(node) && may_have_state(&desired, node, view));

    eligible_nodes.max_by_key(|&node| {
        let summary = summary_of(view.gossip, node);
        let is_suitable =
            summary.is_some_and(|summary| placement::is_suitable(desired.spec, summary));
        let is_stationary = summary.is_some_and(|summary| !summary.portable);
        let score = placement::score(name.as_str(), node, NodeSummary::DEFAULT_WEIGHT);

        (is_suitable, is_stationary, score, node)
    })
}
