//! Replicates the files that agents need in order to start, such as their programs.
//!
//! Two live members, selected by rendezvous hashing, keep each agent's files, so that the agent can
//! start elsewhere after the loss of a node. The node where the user uploaded the files keeps them
//! too, because those two may go offline, or may not have fetched the files yet.
//!
//! To *keep* a tree of files is to pin it in the store, safe from eviction. Each pin has a label
//! called its *owner*, which here is `agent/NAME`.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_blobs::{ContentError, ContentStore};
use covey_node_logic::{Node, supervision::placement::steward};
use covey_types::{
    ContentId, NodeId,
    agent::{AgentSpec, Program, Runtime},
};

use super::Content;
use crate::base::{Base, ticks::Ticks};

/// How often we check which files this node has to keep. A new agent's files wait at most this long
/// before their replication begins.
const INTERVAL: Duration = Duration::from_secs(5);
/// Prefix of the owner names under which the store keeps the files of agents.
const OWNER_PREFIX: &str = "agent/";

impl Content {
    /// Pins the program files of `spec` and flushes them to disk. Call this before storing the
    /// specification. Does nothing unless this node has all of the files.
    ///
    /// # Errors
    ///
    /// If the files cannot be flushed.
    pub async fn sync_program(&self, spec: &AgentSpec) -> Result<(), ContentError> {
        let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime else {
            return Ok(());
        };

        let owner = format!("{OWNER_PREFIX}{}", spec.name);
        self.run(move |store| keep_also(store, &owner, tree)).await
    }
}

/// Adds `tree` to the trees that `owner` keeps, if the store has all of it.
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
        let eligible: BTreeSet<NodeId> = match membership.borrow().as_ref() {
            Some((_, members)) => members.eligible_members(me).collect(),
            None => continue,
        };

        let Ok(files) = requests.read(move |node| files_to_keep(node, &eligible)).await else {
            // The node has stopped.
            return;
        };
        if let Err(error) = keep(&content, files).await {
            tracing::warn!(%error, "the content store fails");
        }
    }
}

/// Returns the files that `node` has to keep, by owner. This includes the files of earlier
/// versions, which a rollback needs.
fn files_to_keep(
    node: &Node,
    eligible: &BTreeSet<NodeId>,
) -> BTreeMap<String, BTreeSet<ContentId>> {
    let mut files: BTreeMap<String, BTreeSet<ContentId>> = BTreeMap::new();
    for (key, value) in node.shared().without_crdts() {
        let Some(spec) = value.spec() else { continue };
        let Runtime::Program(Program { tree: Some(tree), .. }) = spec.runtime else {
            continue;
        };

        // The stamp of a shared value names the node that wrote it.
        let is_uploader = node.shared().stamp(key).is_some_and(|stamp| stamp.node == node.id());
        let owner = format!("{OWNER_PREFIX}{}", spec.name);
        let mut readers = eligible.clone();
        readers.retain(|member| node.may_read_spec(spec, *member));
        if is_uploader || is_selected(node.id(), &owner, &readers) {
            files.entry(owner).or_default().insert(tree);
        }
    }

    files
}

/// Returns `true` if the node `me` is one of the two that keep the files of an owner.
fn is_selected(me: NodeId, owner: &str, eligible: &BTreeSet<NodeId>) -> bool {
    // `steward` picks the winner of rendezvous hashing. Without the winner, it picks the runner-up.
    let first = steward(owner, eligible.iter().copied());
    if first == Some(me) {
        return true;
    }

    let others = eligible.iter().copied().filter(|node| Some(*node) != first);
    steward(owner, others) == Some(me)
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

        // The fetched objects must not be evicted before their owner lists them.
        let _guard = content.store().guard();
        let mut trees = Vec::new();
        for id in wanted {
            if kept.contains(&id) {
                trees.push(id);
                continue;
            }

            let known_providers = [];
            match content.fetch(id, &known_providers).await {
                Ok(()) => trees.push(id),
                Err(error) => tracing::debug!(owner, %error, "cannot fetch the files yet"),
            }
        }

        if trees != kept {
            content.run(move |store| store.keep(&owner, &trees)).await?;
        }
    }

    // The remaining owners are agents that were removed, or whose files other nodes keep now.
    for owner in owners.into_keys() {
        tracing::debug!(owner, "releasing the files of an agent");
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

        let selected = eligible
            .iter()
            .filter(|node| is_selected(**node, "agent/a", &eligible));

        assert_eq!(selected.count(), 2);
    }
}
