//! Combines some paths of a tree with the rest of another.
//!
//! This is how single files are restored from a snapshot. They are *grafted* onto a tree with the
//! folder's current state, which yields a new, complete tree.

use std::collections::BTreeMap;

use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{Entry, EntryKind},
    path::TreePath,
    tree::OnDamage,
};

impl ContentStore {
    /// Returns a tree that takes `paths` from the tree `source`, and all other files from `base`.
    ///
    /// `paths` are encoded tree paths from [`file_group`](Self::file_group): first the requested
    /// path, then the files that must be restored with it, such as a database's journals. The
    /// chunks of the files need not be on this node.
    ///
    /// The new tree may be evicted at any time. To prevent that, take a [guard](Self::guard) before
    /// this call, and hold it until you [keep](Self::keep) the tree.
    ///
    /// # Errors
    ///
    /// [`ContentError::NoFile`] if `source` lacks the first path and there is no `base`,
    /// [`ContentError::Path`] if `base` has a file in place of a folder above the path,
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn graft(
        &self,
        base: Option<ContentId>,
        source: ContentId,
        paths: &[Vec<u8>],
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let scopes: Vec<TreePath> = paths.iter().map(|path| TreePath::from_bytes(path)).collect();
        let is_grafted = |path: &TreePath| scopes.iter().any(|scope| scope.contains(path));

        let mut entries = BTreeMap::new();
        for (index, scope) in scopes.iter().enumerate() {
            // The paths after the first are companions, such as journals, which need not exist.
            // With a `base`, the first may be absent too: the graft then deletes that path.
            let may_be_absent = index > 0 || base.is_some();
            match self.entries_at(source, scope) {
                Err(ContentError::NoFile { .. }) if may_be_absent => {}
                result => entries.extend(result?),
            }
        }

        if let Some(base) = base {
            let base_entries = self.entries_at(base, &TreePath::default())?;
            entries.extend(base_entries.into_iter().filter(|(path, _)| !is_grafted(path)));
        }

        // All paths of a file group lie in the same folder.
        if let Some(path) = scopes.first() {
            self.add_parent_folders(&mut entries, path, source)?;
        }

        let mut tree = TreeBuilder::new(self, Class::Data);
        for (path, mut entry) in entries {
            // Files from different trees may have different contents, so they cannot stay hard
            // links to each other.
            if let EntryKind::File { same_as, .. } = &mut entry.kind {
                same_as.take_if(|first| is_grafted(first) != is_grafted(&path));
            }
            let fingerprint = None;
            tree.push(entry, fingerprint)?;
        }

        let root = self.root(base.unwrap_or(source))?;
        let (stored, _leaves) = tree.finish(root.agent, root.folder)?;
        Ok(stored)
    }

    /// Adds the folders above `path` that `entries` lacks. Fails if a file or link is in the way.
    fn add_parent_folders(
        &self,
        entries: &mut BTreeMap<TreePath, Entry>,
        path: &TreePath,
        source: ContentId,
    ) -> Result<(), ContentError> {
        let mut folder = path.parent();
        let mut missing_folders = Vec::new();
        while !folder.is_root() {
            match entries.get(&folder) {
                Some(entry) if entry.kind != EntryKind::Folder => return Err(folder.to_error()),
                Some(_) => {}
                None => missing_folders.push(folder.clone()),
            }
            folder = folder.parent();
        }
        let Some(outermost) = missing_folders.last() else {
            return Ok(());
        };

        // The folders take their attributes from `source`. If that part of `source` is damaged,
        // they get default attributes.
        let mut source_entries = self.entries_at(source, outermost).unwrap_or_default();
        for folder in missing_folders {
            let entry = source_entries
                .remove(&folder)
                .unwrap_or_else(|| Entry::folder(folder.clone()));
            entries.insert(folder, entry);
        }

        Ok(())
    }

    /// Loads all entries of a tree at and below `scope` into memory.
    pub(crate) fn entries_at(
        &self,
        id: ContentId,
        scope: &TreePath,
    ) -> Result<BTreeMap<TreePath, Entry>, ContentError> {
        let mut entries = BTreeMap::new();
        self.visit(id, scope, OnDamage::Fail, |entry| {
            entries.insert(entry.path.clone(), entry);
            Ok(())
        })?;

        Ok(entries)
    }
}
