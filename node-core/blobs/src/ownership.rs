//! Unix users and groups of the files of a tree.
//!
//! A copy of a data folder loses its owners if it is written without the rights of `root`. Services
//! in containers depend on these owners, so this module puts them back: either from a list that was
//! saved with the copy, or from earlier snapshots of the same folder.

use std::{collections::BTreeMap, io, iter};

use covey_types::ContentId;
use serde::{Deserialize, Serialize};

use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{Attributes, EntryKind, FileOwner},
    path::TreePath,
    tree::OnDamage,
};

/// Users and groups of all files in a data folder. Files are identified by their position, not by
/// their path, so the list applies only to trees with the same [digest](StoredFolder::digest).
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
                _ => entries.push(OwnerRun { count: 1, owner }),
            }
            Ok(())
        })?;

        let folder = self.root(id)?.folder.and_then(|attributes| attributes.owner);
        Ok(FileOwnership { folder, entries })
    }

    /// Returns a copy of the tree `id` in which the files have the owners from `ownership`.
    ///
    /// The new tree may be evicted at any time. To prevent that, take a [guard](Self::guard) before
    /// this call, and hold it until you [keep](Self::keep) the tree.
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
        let mut owners = ownership
            .entries
            .iter()
            .flat_map(|run| iter::repeat_n(run.owner, run.count));

        let mut tree = TreeBuilder::new(self, Class::Data);
        self.visit(id, &TreePath::default(), OnDamage::Fail, |mut entry| {
            entry.attributes.owner = owners.next().ok_or_else(mismatch_error)?;
            let stamp = None;
            tree.push(entry, stamp)
        })?;
        if owners.next().is_some() {
            return Err(mismatch_error());
        }

        let root = self.root(id)?;
        let folder = root
            .folder
            .map(|folder| Attributes { owner: ownership.folder, ..folder });
        let (stored, _leaves) = tree.finish(root.agent, folder)?;
        Ok(stored)
    }

    /// Returns a copy of the tree `id` in which files get back the owners that they had in the
    /// earlier snapshots `former` (newest first).
    ///
    /// When `user` downloads a data folder, all files of the copy belong to that user. So only
    /// files of `user` and files without an owner are changed. Each gets the former owner of its
    /// path. A new file gets the former owner of the nearest folder, unless that was `root`.
    ///
    /// Protect the result from eviction as described for [`Self::put_with_ownership`].
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn inherit_owners(
        &self,
        id: ContentId,
        former: &[ContentId],
        user: Option<u32>,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let top = TreePath::default();
        let owners = FormerOwners { by_path: self.owners_by_path(former)?, downloader: user };

        let mut tree = TreeBuilder::new(self, Class::Data);
        self.visit(id, &top, OnDamage::Fail, |mut entry| {
            entry.attributes.owner = owners.inherit(&entry.path, entry.attributes.owner);
            let stamp = None;
            tree.push(entry, stamp)
        })?;

        let mut root = self.root(id)?;
        if let Some(folder) = &mut root.folder {
            folder.owner = owners.inherit(&top, folder.owner);
        }

        let (stored, _leaves) = tree.finish(root.agent, root.folder)?;
        Ok(stored)
    }

    /// Returns the owner of every path in `trees`. If several trees have a path, the first wins.
    fn owners_by_path(
        &self,
        trees: &[ContentId],
    ) -> Result<BTreeMap<TreePath, Option<FileOwner>>, ContentError> {
        let top = TreePath::default();
        let mut owners = BTreeMap::new();

        for &tree in trees.iter().rev() {
            let top_owner = self.root(tree)?.folder.and_then(|folder| unless_root(folder.owner));
            owners.insert(top.clone(), top_owner);

            self.visit(tree, &top, OnDamage::Fail, |entry| {
                let owner = entry.attributes.owner;
                let is_folder = entry.kind == EntryKind::Folder;
                owners.insert(entry.path, if is_folder { unless_root(owner) } else { owner });
                Ok(())
            })?;
        }

        Ok(owners)
    }
}

/// Owners that the files of a data folder had in earlier trees.
struct FormerOwners {
    /// `None` for a path that existed, but has no owner to pass on.
    by_path: BTreeMap<TreePath, Option<FileOwner>>,
    /// User who owns files only as a result of downloading them.
    downloader: Option<u32>,
}

impl FormerOwners {
    /// Returns the owner that the entry at `path` should have instead of its `current` owner.
    fn inherit(&self, path: &TreePath, current: Option<FileOwner>) -> Option<FileOwner> {
        if let Some(owner) = current
            && Some(owner.user) != self.downloader
        {
            return current;
        }

        // The nearest path that existed before decides.
        let mut ancestor = path.clone();
        loop {
            if let Some(&former) = self.by_path.get(&ancestor) {
                return former.or(current);
            }
            if ancestor.is_root() {
                return current;
            }
            ancestor = ancestor.parent();
        }
    }
}

/// Ignores `root` as the owner of a folder, because a container engine creates empty volumes as
/// `root`, whichever user the service has.
fn unless_root(owner: Option<FileOwner>) -> Option<FileOwner> {
    owner.filter(|owner| owner.user != 0)
}

fn mismatch_error() -> ContentError {
    io::Error::other("the list of owners does not match the files").into()
}
