//! Finds the objects that the disk has damaged or lost.
//!
//! The id of an object is the hash of its bytes, so reading an object reveals any damage. This
//! matters most for *kept* trees: stored folders that a part of the node (their *owner*) relies on.
//! The node schedules the checks and the repairs.

use std::collections::BTreeSet;

use covey_types::{ContentId, content::ObjectId};

use crate::{
    ContentError, ContentStore, disk,
    index::Class,
    page::{Entry, Page, Reference, ReferenceKind},
    path::TreePath,
};

/// Kept tree that lacks an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedTree {
    pub owner: String,
    pub content: ContentId,
}

impl ContentStore {
    /// Reads all objects of a tree, and returns those that are missing or damaged. Objects below a
    /// damaged page are not listed. Damaged objects count as missing from then on.
    ///
    /// # Errors
    ///
    /// [`ContentError::Corrupt`] if an object that should be a page is not one, and I/O errors.
    pub fn verify(&self, id: ContentId) -> Result<Vec<ObjectId>, ContentError> {
        self.damaged_below(vec![Reference::root(id)])
    }

    /// Like [`verify`](Self::verify), but checks only the file contents that have changed since the
    /// tree `known`.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn verify_changes(
        &self,
        known: ContentId,
        id: ContentId,
    ) -> Result<Vec<ObjectId>, ContentError> {
        let mut added = Vec::new();
        self.visit_differences([known, id], &TreePath::default(), |_, old, new| {
            let Some(new) = new else { return Ok(()) };

            let old_parts = BTreeSet::from_iter(old.map(Entry::references).unwrap_or_default());
            for part in new.references() {
                if !old_parts.contains(&part) {
                    added.push(part);
                }
            }
            Ok(())
        })?;

        self.damaged_below(added)
    }

    /// Returns the objects of all kept trees, each once.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn kept_objects(&self) -> Result<Vec<ObjectId>, ContentError> {
        Ok(self.index()?.kept())
    }

    /// Checks objects against their hashes, bypassing the operating system's file cache. Damaged
    /// objects count as missing from then on.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn verify_objects(&self, objects: &[ObjectId]) -> Result<(), ContentError> {
        for id in objects {
            disk::drop_cache(&self.path(id));
            self.read_verified(id)?;
            // Drops the file again, so that it does not displace the cached files of running
            // programs.
            disk::drop_cache(&self.path(id));
        }
        Ok(())
    }

    /// Returns the objects that kept trees are known to lack. An object that has become readable
    /// again after a disk error is added back to the store instead.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn lost_objects(&self) -> Result<Vec<ObjectId>, ContentError> {
        let absent = self.index()?.absent();
        for id in absent {
            let mut index = self.index()?;
            if let Ok(Some(bytes)) = self.read(&id) {
                self.register(&mut index, id, bytes.len() as u64, Class::Unknown);
            }
        }

        Ok(self.index()?.absent())
    }

    /// Returns the kept trees that are known to lack an object.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn damaged(&self) -> Result<Vec<DamagedTree>, ContentError> {
        let index = self.index()?;
        let lists = || index.owners.iter().chain(&index.journaled);
        let kept_ids: Vec<ContentId> = lists().flat_map(|(_, trees)| trees).copied().collect();
        let damaged_ids: BTreeSet<ContentId> = index.damaged(&kept_ids).into_iter().collect();

        let mut damaged_trees = Vec::new();
        for (owner, trees) in lists() {
            for &content in trees {
                if damaged_ids.contains(&content) {
                    damaged_trees.push(DamagedTree { owner: owner.clone(), content });
                }
            }
        }
        Ok(damaged_trees)
    }

    /// Reads objects and all that they refer to. Returns the missing and the damaged ones.
    pub(crate) fn damaged_below(
        &self,
        mut pending: Vec<Reference>,
    ) -> Result<Vec<ObjectId>, ContentError> {
        let mut visited = BTreeSet::new();
        let mut damaged = Vec::new();

        while let Some(reference) = pending.pop() {
            let Reference { id, kind } = reference;
            if !visited.insert(reference) {
                continue;
            }

            let is_here = self.index()?.has(&id);
            let bytes = if is_here { self.read_verified(&id)? } else { None };
            let Some(bytes) = bytes else {
                damaged.push(id);
                continue;
            };

            if kind == ReferenceKind::Inner {
                let page = Page::decode(&bytes).ok_or(ContentError::Corrupt(id))?;
                pending.extend(page.references());
            }
        }

        Ok(damaged)
    }
}
