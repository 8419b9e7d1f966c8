//! Replicas of the files with which agents start.
//!
//! Two live members keep the files of each agent, selected by rendezvous hashing, so that the agent
//! can start elsewhere after the loss of a node. The node that sent the files keeps them too,
//! because the two may be off, or may not have fetched them yet.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_blobs::{ContentError, ContentStore};
use covey_node_logic::{Node, records::SharedValue, supervision::placement::steward};
use covey_types::{
    ContentId, NodeId,
    agent::{AgentSpec, Program, Runtime},
};

use super::Content;
use crate::base::{Base, ticks::Ticks};

/// Interval between two comparisons with the specifications. The files of a new agent are
/// replicated within this time.
const INTERVAL: Duration = Duration::from_secs(5);
/// Prefix of the owner names under which the store keeps the files of agents.
const OWNER_PREFIX: &str = "agent/";

impl Content {
    /// Syncs the files that were sent with `spec` to the disk, before the specification is written.
    /// Does nothing if they are on other nodes.
    pub(crate) async fn sync_program(&self, spec: &AgentSpec) -> Result<(), ContentError> {
        let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime else {
            return Ok(());
        };
        let owner = format!("{OWNER_PREFIX}{}", spec.name);
        self.run(move |store| keep_also(store, &owner, tree)).await
    }
}

/// Adds a tree to those of `owner`, if the store has all of it.
fn keep_also(store: &ContentStore, owner: &str, tree: ContentId) -> Result<(), ContentError> {
    let mut trees = store.owners()?.remove(owner).unwrap_or_default();
    if trees.contains(&tree) || !store.missing(tree)?.is_empty() {
        return Ok(());
    }
    trees.push(tree);
    store.keep(owner, &trees)
}

/// Keeps the files of the agents for which this node is selected, until the node stops.
pub(super) async fn keep_copies(base: Base, content: Content) {
    let Base { id: me, consensus, requests, inputs, .. } = base;
    let membership = consensus.membership();
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        let eligible = membership
            .borrow()
            .as_ref()
            .map(|(_, members)| -> BTreeSet<NodeId> { members.eligible_members(me).collect() });
        let Some(eligible) = eligible else { continue };
        let files = requests.read(move |node| files_to_keep(node, &eligible)).await;
        let Ok(files) = files else { return };
        if let Err(error) = keep(&content, files).await {
            tracing::warn!(%error, "the content store fails");
        }
    }
}

/// Returns the files that `node` keeps, by owner. Those of earlier versions stay for a rollback.
fn files_to_keep(
    node: &Node,
    eligible: &BTreeSet<NodeId>,
) -> BTreeMap<String, BTreeSet<ContentId>> {
    let mut files: BTreeMap<String, BTreeSet<ContentId>> = BTreeMap::new();
    for (key, value) in node.shared().iter() {
        let spec = if let SharedValue::Spec(spec) = value {
            spec
        } else if let SharedValue::SpecVersion(version) = value {
            &version.spec
        } else {
            continue;
        };
        if let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime {
            let owner = format!("{OWNER_PREFIX}{}", spec.name);
            let is_sender = node.shared().stamp(key).is_some_and(|stamp| stamp.node == node.id());
            if is_sender || is_selected(node.id(), &owner, eligible) {
                files.entry(owner).or_default().insert(tree);
            }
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
    fn sent_files_are_kept_beside_those_of_earlier_versions() {
        let folder = tempfile::tempdir().unwrap();
        let store = ContentStore::open(folder.path().join("content"), 1 << 30).unwrap();
        let trees = ["first", "second"].map(|text| {
            std::fs::write(folder.path().join("app"), text).unwrap();
            store.put_tree(&folder.path().join("app")).unwrap()
        });

        for tree in trees.into_iter().chain([ContentId([7; 32])]) {
            keep_also(&store, "agent/a", tree).unwrap();
        }

        assert_eq!(store.owners().unwrap()["agent/a"], trees);
    }

    #[test]
    fn two_members_keep_the_files_of_an_agent() {
        let eligible: BTreeSet<NodeId> = (0..9).map(|number| NodeId([number; 32])).collect();

        let selected = eligible.iter().filter(|node| is_selected(**node, "agent/a", &eligible));

        assert_eq!(selected.count(), 2);
    }
}
