//! Replicas of the files with which agents start.
//!
//! Two live members keep the files of each agent, selected by rendezvous hashing, so that the agent
//! can start elsewhere after the loss of a node.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_content::{ContentError, ContentStore};
use covey_core::{Node, records::SharedValue, supervision::placement::steward};
use covey_types::{
    ContentId, NodeId,
    agent::{Program, Runtime},
};

use super::Content;
use crate::base::{Base, ticks::Ticks};

/// Interval between two comparisons with the specifications. The files of a new agent are
/// replicated within this time.
const INTERVAL: Duration = Duration::from_secs(5);
/// Prefix of the owner names under which the store keeps the files of agents.
const OWNER_PREFIX: &str = "agent/";

/// Keeps the files of the agents for which this node is selected, until the node stops.
pub(super) async fn keep_copies(base: Base, content: Content) {
    let Base { id: me, consensus, requests, inputs, .. } = base;
    let membership = consensus.membership();
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        let Ok(mut files) = requests.read(files_of_agents).await else { return };
        let eligible = membership
            .borrow()
            .as_ref()
            .map(|(_, members)| -> BTreeSet<NodeId> { members.eligible_members(me).collect() });
        let Some(eligible) = eligible else { continue };
        files.retain(|owner, _| is_selected(me, owner, &eligible));
        if let Err(error) = keep(&content, files).await {
            tracing::warn!(%error, "the content store fails");
        }
    }
}

/// Returns the stored files of all agents, by owner.
fn files_of_agents(node: &Node) -> BTreeMap<String, ContentId> {
    let owner_and_tree = |value: &SharedValue| {
        let SharedValue::Spec(spec) = value else { return None };
        let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime else { return None };
        Some((format!("{OWNER_PREFIX}{}", spec.name), tree))
    };
    node.shared().iter().filter_map(|(_, value)| owner_and_tree(value)).collect()
}

/// Returns `true` if the node `me` is one of the two that keep the files of an owner.
fn is_selected(me: NodeId, owner: &str, eligible: &BTreeSet<NodeId>) -> bool {
    let first = steward(owner, eligible.iter().copied());
    let remaining_nodes = eligible.iter().copied().filter(|node| Some(*node) != first);
    first == Some(me) || steward(owner, remaining_nodes) == Some(me)
}

/// Fetches and keeps `files`, and releases the files of all other agents. Files that no reachable
/// member has are retried on the next call.
async fn keep(content: &Content, files: BTreeMap<String, ContentId>) -> Result<(), ContentError> {
    let mut owners = content.run(ContentStore::owners).await?;
    owners.retain(|owner, _| owner.starts_with(OWNER_PREFIX));
    for (owner, id) in files {
        if owners.remove(&owner) == Some(vec![id]) {
            continue;
        }
        let _guard = content.store().guard();
        match content.fetch(id, &[]).await {
            Ok(()) => content.run(move |store| store.keep(&owner, &[id])).await?,
            Err(error) => tracing::debug!(owner, %error, "cannot fetch the files yet"),
        }
    }
    for owner in owners.into_keys() {
        content.run(move |store| store.release(&owner)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_members_keep_the_files_of_an_agent() {
        let eligible: BTreeSet<NodeId> = (0..9).map(|number| NodeId([number; 32])).collect();

        let selected = eligible.iter().filter(|node| is_selected(**node, "agent/a", &eligible));

        assert_eq!(selected.count(), 2);
    }
}
