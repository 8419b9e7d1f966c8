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

/// Returns the stored files of all agents, by owner. Those of earlier versions stay for a rollback.
fn files_of_agents(node: &Node) -> BTreeMap<String, BTreeSet<ContentId>> {
    let mut files: BTreeMap<String, BTreeSet<ContentId>> = BTreeMap::new();
    for (_, value) in node.shared().iter() {
        let spec = if let SharedValue::Spec(spec) = value {
            spec
        } else if let SharedValue::SpecVersion(version) = value {
            &version.spec
        } else {
            continue;
        };
        if let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime {
            files.entry(format!("{OWNER_PREFIX}{}", spec.name)).or_default().insert(tree);
        }
    }
    files
}

/// Returns `true` if the node `me` is one of the two that keep the files of an owner.
fn is_selected(me: NodeId, owner: &str, eligible: &BTreeSet<NodeId>) -> bool {
    let first = steward(owner, eligible.iter().copied());
    let remaining_nodes = eligible.iter().copied().filter(|node| Some(*node) != first);
    first == Some(me) || steward(owner, remaining_nodes) == Some(me)
}

/// Fetches and keeps `files`, and releases the files of all other agents. Files that no reachable
/// member has are retried on the next call.
async fn keep(
    content: &Content,
    files: BTreeMap<String, BTreeSet<ContentId>>,
) -> Result<(), ContentError> {
    let mut owners = content.run(ContentStore::owners).await?;
    owners.retain(|owner, _| owner.starts_with(OWNER_PREFIX));
    for (owner, wanted) in files {
        let kept = owners.remove(&owner).unwrap_or_default();
        let _guard = content.store().guard();
        let mut trees = Vec::new();
        for id in wanted {
            let result = if kept.contains(&id) { Ok(()) } else { content.fetch(id, &[]).await };
            match result {
                Ok(()) => trees.push(id),
                Err(error) => tracing::debug!(owner, %error, "cannot fetch the files yet"),
            }
        }
        if trees != kept {
            content.run(move |store| store.keep(&owner, &trees)).await?;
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
