//! Finds the objects that the disk has damaged or lost.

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
    /// [`ContentError::Corrupt`] if an object is no page, and I/O errors.
    pub fn verify(&self, id: ContentId) -> Result<Vec<ObjectId>, ContentError> {
        self.damaged_below(vec![Reference::root(id)])
    }

    /// Does the same as [`verify`](Self::verify) for those parts of files that the tree `known` lacks.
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
            let old: BTreeSet<_> = old.into_iter().flat_map(Entry::references).collect();
            added
                .extend(new.into_iter().flat_map(Entry::references).filter(|it| !old.contains(it)));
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

    /// Checks objects against their hashes, bypassing the page cache. Damaged objects count as
    /// missing from then on.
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

    /// Returns the objects that kept trees are known to lack. Objects that can be read again after an
    /// error of the disk return to the store.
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
        let kept_ids: Vec<ContentId> = index.owners.values().flatten().copied().collect();
        let damaged_ids: BTreeSet<ContentId> = index.damaged(&kept_ids).into_iter().collect();
        let mut damaged_trees = Vec::new();
        for (owner, trees) in &index.owners {
            let trees = trees.iter().filter(|id| damaged_ids.contains(*id));
            damaged_trees
                .extend(trees.map(|id| DamagedTree { owner: owner.clone(), content: *id }));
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
            match if is_here { self.read_verified(&id)? } else { None } {
                Some(bytes) if kind == ReferenceKind::Inner => {
                    pending.extend(
                        Page::decode(&bytes).ok_or(ContentError::Corrupt(id))?.references(),
                    );
                }
                Some(_) => {}
                None => damaged.push(id),
            }
        }
        Ok(damaged)
    }
}
