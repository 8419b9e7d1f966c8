//! Unix users and groups of the files of a tree.
//!
//! A copy of a data folder loses its owners if it is written without the rights of `root`. Services
//! in containers depend on these owners, so this module puts them back from earlier snapshots of
//! the same folder.

use std::collections::BTreeMap;

use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{EntryKind, FileOwner},
    path::TreePath,
    tree::OnDamage,
};

impl ContentStore {
    /// Returns a copy of the tree `id` in which files get back the owners that they had in the
    /// earlier snapshots `former` (newest first).
    ///
    /// When `user` downloads a data folder, all files of the copy belong to that user. So only
    /// files of `user` and files without an owner are changed. Each gets the former owner of its
    /// path. A new file gets the former owner of the nearest folder, unless that was `root`.
    ///
    /// The new tree may be evicted at any time. To prevent that, take a [guard](Self::guard) before
    /// this call, and hold it until you [keep](Self::keep) the tree.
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
            let fingerprint = None;
            tree.push(entry, fingerprint)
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
