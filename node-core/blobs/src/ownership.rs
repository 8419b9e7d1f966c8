//! Owners of the files of a tree, for a copy in a folder that cannot keep them.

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

    /// Returns the data folder `id` with the owners of the trees `former`, the newest first.
    ///
    /// Only files of `user`, who has downloaded them, and files without an owner change. Each gets
    /// the owner of the same path, or else of the nearest folder, unless that is a folder of root.
    /// The tree is freed like that of [`Self::put_with_ownership`].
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
        // An engine creates empty volumes as root, whichever user the service has.
        let unless_root = |owner: Option<FileOwner>| owner.filter(|owner| owner.user != 0);

        let _guard = self.guard();
        let top = TreePath::default();
        let mut owners = BTreeMap::new();
        for &former in former.iter().rev() {
            let top_owner = self.root(former)?.folder.and_then(|folder| unless_root(folder.owner));
            owners.insert(top.clone(), top_owner);
            self.visit(former, &top, OnDamage::Fail, |entry| {
                let owner = entry.attributes.owner;
                let is_folder = entry.kind == EntryKind::Folder;
                owners.insert(entry.path, if is_folder { unless_root(owner) } else { owner });
                Ok(())
            })?;
        }

        let inherit = |path: &TreePath, own: Option<FileOwner>| {
            if own.is_some_and(|own| Some(own.user) != user) {
                return own;
            }
            let mut ancestors =
                iter::successors(Some(path.clone()), |path| (*path != top).then(|| path.parent()));
            ancestors.find_map(|path| owners.get(&path).copied()).flatten().or(own)
        };
        let mut tree = TreeBuilder::new(self, Class::Data);
        self.visit(id, &top, OnDamage::Fail, |mut entry| {
            entry.attributes.owner = inherit(&entry.path, entry.attributes.owner);
            tree.push(entry, None)
        })?;

        let root = self.root(id)?;
        let folder =
            root.folder.map(|folder| Attributes { owner: inherit(&top, folder.owner), ..folder });
        Ok(tree.finish(root.agent, folder)?.0)
    }
}
