//! Owners of the files of a tree, for a copy in a folder that cannot keep them.

use std::{io, iter};

use covey_types::ContentId;
use serde::{Deserialize, Serialize};

use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{Attributes, FileOwner},
    path::TreePath,
    tree::OnDamage,
};

/// Users and groups of all files of a data folder. It names no paths, and so fits only trees with
/// the same [digest](StoredFolder::digest).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOwnership {
    /// Owner of the folder itself.
    folder: Option<FileOwner>,
    /// Owners of the entries in the order of their paths, run-length encoded.
    entries: Vec<OwnerRun>,
}

/// Consecutive entries with one owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OwnerRun {
    count: usize,
    owner: Option<FileOwner>,
}

impl ContentStore {
    /// Returns the owners of the files of a tree.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn ownership(&self, id: ContentId) -> Result<FileOwnership, ContentError> {
        let _guard = self.guard();
        let mut entries = Vec::<OwnerRun>::new();
        self.visit(id, &TreePath::default(), OnDamage::Fail, |entry| {
            let owner = entry.attributes.owner;
            match entries.last_mut() {
                Some(run) if run.owner == owner => run.count += 1,
                Some(_) | None => entries.push(OwnerRun { count: 1, owner }),
            }
            Ok(())
        })?;
        let folder = self.root(id)?.folder.and_then(|attributes| attributes.owner);
        Ok(FileOwnership { folder, entries })
    }

    /// Returns a tree with the files of the data folder `id`, and the owners of `ownership`. The
    /// tree is freed unless it is [kept](Self::keep) under a [guard](Self::guard) from before this call.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here. I/O errors, also if `ownership` has another
    /// number of entries than the tree.
    pub fn put_with_ownership(
        &self,
        id: ContentId,
        ownership: &FileOwnership,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let mismatch = || io::Error::other("the list of owners does not match the files");
        let mut owners =
            ownership.entries.iter().flat_map(|run| iter::repeat_n(run.owner, run.count));
        let mut tree = TreeBuilder::new(self, Class::Data);
        self.visit(id, &TreePath::default(), OnDamage::Fail, |mut entry| {
            entry.attributes.owner = owners.next().ok_or_else(mismatch)?;
            tree.push(entry, None)
        })?;
        if owners.next().is_some() {
            return Err(mismatch().into());
        }
        let root = self.root(id)?;
        let folder = root.folder.map(|folder| Attributes { owner: ownership.folder, ..folder });
        Ok(tree.finish(root.agent, folder)?.0)
    }
}
