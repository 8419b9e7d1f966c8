//! Searches for what is new in a kept tree. They read no object, and skip the parts that are old.

use std::collections::BTreeSet;

use covey_types::{ContentId, content::ObjectId};

use super::Index;
use crate::page::{Reference, ReferenceKind};

/// Part of some kept trees that may not survive a power failure.
#[derive(Debug, Default)]
pub(crate) struct Unsynced {
    pub(crate) objects: BTreeSet<ObjectId>,
    /// Pages below which all is durable once `objects` are.
    pages: BTreeSet<ObjectId>,
}

impl Index {
    /// Finds the objects of kept `trees` that are not synced.
    pub(crate) fn unsynced(&self, trees: &[ContentId]) -> Unsynced {
        let mut found = Unsynced::default();
        let mut pending: Vec<_> = trees.iter().copied().map(Reference::root).collect();

        while let Some(Reference { id, kind }) = pending.pop() {
            if self.is_unsynced(&id) {
                found.objects.insert(id);
            }

            if kind == ReferenceKind::Inner
                && let Some(page) = self.pages.get(&id)
                && !page.is_durable
                && let Some(children) = &page.children
                && found.pages.insert(id)
            {
                pending.extend_from_slice(children);
            }
        }

        found
    }

    /// Returns `true` if an object is here, and may not survive a power failure.
    pub(crate) fn is_unsynced(&self, id: &ObjectId) -> bool {
        self.objects.get(id).is_some_and(|object| !object.is_synced)
    }

    /// Records that a result of [`Self::unsynced`] has been synced.
    pub(crate) fn mark_synced(&mut self, synced: &Unsynced) {
        for id in &synced.objects {
            self.change(id, |object| object.is_synced = true);
        }
        for id in &synced.pages {
            if let Some(page) = self.pages.get_mut(id) {
                page.is_durable = true;
            }
        }
    }

    /// Returns the objects of the kept `tree` that the kept tree `base` lacks. The result may also
    /// have objects that were copied from an unchanged part of `base`.
    pub(crate) fn added_objects(&self, base: ContentId, tree: ContentId) -> BTreeSet<ObjectId> {
        let mut old_level = vec![Reference::root(base)];
        let mut new_level = vec![Reference::root(tree)];
        let mut old = BTreeSet::new();
        let mut new = BTreeSet::new();

        // Both trees are descended in step, so that the pages that they share are not entered.
        while !old_level.is_empty() || !new_level.is_empty() {
            old_level.retain(|reference| old.insert(*reference));
            new_level.retain(|reference| new.insert(*reference));
            old_level = self.next_level(&old_level, &new);
            new_level = self.next_level(&new_level, &old);
        }

        new.difference(&old).map(|reference| reference.id).collect()
    }

    /// Returns the children of the pages in `level`, except for those of `shared` pages.
    fn next_level(&self, level: &[Reference], shared: &BTreeSet<Reference>) -> Vec<Reference> {
        level
            .iter()
            .filter(|page| page.kind == ReferenceKind::Inner && !shared.contains(page))
            .filter_map(|page| self.pages.get(&page.id)?.children.as_deref())
            .flatten()
            .copied()
            .collect()
    }

    /// Returns the total size of those `ids` that are here, in bytes.
    pub(crate) fn size_of(&self, ids: &BTreeSet<ObjectId>) -> u64 {
        ids.iter()
            .filter_map(|id| self.objects.get(id))
            .map(|object| object.size)
            .sum()
    }

    /// Returns the number of objects of data folders that are not kept.
    pub(crate) fn garbage_count(&self) -> usize {
        self.garbage.len()
    }
}
