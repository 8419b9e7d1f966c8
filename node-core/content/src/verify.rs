//! Finds the objects that the disk has damaged or lost.

use std::collections::BTreeSet;

use covey_types::{ContentId, content::ObjectId};

use crate::{
    ContentError, ContentStore, disk,
    index::Class,
    page::{Page, Reference, ReferenceKind},
};

/// Kept tree that lacks an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedTree {
    pub owner: String,
    pub content: ContentId,
}

impl ContentStore {
    /// Reads all objects of a tree, and returns those that are missing or damaged, as far as intact pages
    /// name them. Damaged objects count as missing from then on.
    ///
    /// # Errors
    ///
    /// [`ContentError::Corrupt`] if an object is no page, and I/O errors.
    pub fn verify(&self, id: ContentId) -> Result<Vec<ObjectId>, ContentError> {
        self.damaged_below(vec![Reference::root(id)])
    }

    /// Returns the objects of all kept trees, each once.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn kept_objects(&self) -> Result<Vec<ObjectId>, ContentError> {
        Ok(self.index()?.kept())
    }

    /// Reads objects from the disk itself, and not from its cache. Damaged ones count as missing from then
    /// on.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn verify_objects(&self, objects: &[ObjectId]) -> Result<(), ContentError> {
        for id in objects {
            disk::drop_cache(&self.path(id));
            self.checked(id)?;
            // Leaves the page cache to running programs.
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
        let kept: Vec<ContentId> = index.owners.values().flatten().copied().collect();
        let damaged: BTreeSet<ContentId> = index.damaged(&kept).into_iter().collect();
        let mut found = Vec::new();
        for (owner, trees) in &index.owners {
            let trees = trees.iter().filter(|id| damaged.contains(*id));
            found.extend(trees.map(|id| DamagedTree { owner: owner.clone(), content: *id }));
        }
        Ok(found)
    }

    /// Reads objects and all that they refer to. Returns the missing and the damaged ones.
    pub(crate) fn damaged_below(
        &self,
        mut open: Vec<Reference>,
    ) -> Result<Vec<ObjectId>, ContentError> {
        let mut seen = BTreeSet::new();
        let mut damaged = Vec::new();
        while let Some(reference) = open.pop() {
            let Reference { id, kind } = reference;
            if !seen.insert(reference) {
                continue;
            }
            let is_here = self.index()?.has(&id);
            match if is_here { self.checked(&id)? } else { None } {
                Some(bytes) if kind == ReferenceKind::Inner => {
                    open.extend(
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
