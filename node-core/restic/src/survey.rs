//! Traversal of trees, which finds the blobs that snapshots use and those that they have lost.

use std::collections::{BTreeMap, BTreeSet};

use rustic_core::{
    Id, TreeId,
    repofile::{BlobType, Tree},
};

use crate::{
    Progress,
    blobs::{BlobKey, Blobs},
    error::{RepositoryError, Result},
};

/// State of a tree with everything below it, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Integrity {
    Intact,
    /// A piece of a file is not in the index.
    LostData,
    /// A directory cannot be read, so the blobs below it are unknown.
    LostTree,
}

/// The trees that were visited, and the blobs that they refer to.
pub(crate) struct Survey<'a> {
    blobs: &'a Blobs,
    progress: &'a Progress,
    trees: BTreeMap<Id, Integrity>,
    data: BTreeSet<Id>,
}

impl<'a> Survey<'a> {
    pub(crate) fn new(blobs: &'a Blobs, progress: &'a Progress) -> Self {
        Self { blobs, progress, trees: BTreeMap::new(), data: BTreeSet::new() }
    }

    /// Reads a tree and all trees below it that were not visited before.
    pub(crate) fn visit(&mut self, id: TreeId) -> Result<Integrity> {
        if let Some(known) = self.trees.get(&*id) {
            return Ok(*known);
        }
        self.progress.ensure_active()?;

        let content = self.blobs.read((BlobType::Tree, *id))?;
        let integrity = match content.map(|json| serde_json::from_slice(&json)) {
            Some(tree) => self.visit_nodes(tree.map_err(RepositoryError::internal)?)?,
            None => Integrity::LostTree,
        };
        self.trees.insert(*id, integrity);
        Ok(integrity)
    }

    fn visit_nodes(&mut self, tree: Tree) -> Result<Integrity> {
        let mut integrity = Integrity::Intact;
        for node in tree.nodes {
            for id in node.content.into_iter().flatten() {
                self.data.insert(*id);
                if self.blobs.locate((BlobType::Data, *id))?.is_none() {
                    integrity = integrity.max(Integrity::LostData);
                }
            }
            if let Some(subtree) = node.subtree {
                integrity = integrity.max(self.visit(subtree)?);
            }
        }
        Ok(integrity)
    }

    /// Forgets everything except which trees are intact.
    pub(crate) fn retain_intact_trees(&mut self) {
        self.trees.retain(|_, integrity| *integrity == Integrity::Intact);
        self.data.clear();
    }

    pub(crate) fn has_lost_tree(&self) -> bool {
        self.trees.values().any(|integrity| *integrity == Integrity::LostTree)
    }

    pub(crate) fn uses(&self, (kind, id): BlobKey) -> bool {
        match kind {
            BlobType::Tree => self.trees.contains_key(&id),
            BlobType::Data => self.data.contains(&id),
        }
    }
}
