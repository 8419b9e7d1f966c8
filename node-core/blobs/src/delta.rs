//! Deltas: the objects that a tree adds to an earlier one, for a store that has the earlier one.

use std::collections::BTreeSet;

use covey_types::content::ObjectId;
use serde::{Deserialize, Serialize};

use crate::{Bytes, ContentError, ContentStore, TreePin, index::Class};

/// Some objects of a data folder, in memory.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Delta(pub(crate) Vec<Bytes>);

impl Delta {
    /// Maximum size of the objects in bytes. Beyond it, the time for the bytes outweighs the round
    /// trips and syncs that a delta saves.
    pub const MAX_SIZE: u64 = 8 << 20;

    /// Returns the size of the objects in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.0.iter().map(|object| object.0.len()).sum()
    }
}

impl ContentStore {
    /// Reads the objects that `tree` adds to `base`; `None` if they exceed [`Delta::MAX_SIZE`].
    ///
    /// # Errors
    ///
    /// [`ContentError::Corrupt`] if one of them is damaged, and I/O errors.
    pub fn delta(&self, base: &TreePin, tree: &TreePin) -> Result<Option<Delta>, ContentError> {
        let ids = self.index()?.added_objects(base.id, tree.id);
        self.read_delta(&ids)
    }

    /// Adds the objects of a delta.
    ///
    /// # Errors
    ///
    /// [`ContentError::is_full`], and I/O errors.
    pub fn put_delta(&self, delta: &Delta) -> Result<(), ContentError> {
        // No valid tree has a longer object. A tree that needs one thus stays incomplete.
        for object in delta.0.iter().filter(|object| object.0.len() <= Self::MAX_OBJECT_LEN) {
            self.put(&object.0, Class::Data)?;
        }
        Ok(())
    }

    /// Reads objects; `None` if they exceed [`Delta::MAX_SIZE`].
    pub(crate) fn read_delta(
        &self,
        ids: &BTreeSet<ObjectId>,
    ) -> Result<Option<Delta>, ContentError> {
        if self.index()?.size_of(ids) > Delta::MAX_SIZE {
            return Ok(None);
        }

        let mut objects = Vec::new();
        for id in ids {
            objects.push(Bytes(self.read_verified(id)?.ok_or(ContentError::Corrupt(*id))?));
        }
        Ok(Some(Delta(objects)))
    }
}
