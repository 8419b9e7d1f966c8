//! Combines some paths of a tree with the rest of another.
//!
//! This is how single files are restored from a snapshot: they are *grafted* onto the present
//! state, which yields a new, complete tree.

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
    /// Returns a tree with the `paths` of a [`file_group`](Self::file_group) as they are in the
    /// tree `source`, and all other files of the tree `base`.
    ///
    /// Needs no chunks. The tree is freed unless it is [kept](Self::keep) under a
    /// [guard](Self::guard) from before this call.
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
            // Breaks hard links between files that come from different trees.
            if let EntryKind::File { same_as, .. } = &mut entry.kind {
                same_as.take_if(|first| is_grafted(first) != is_grafted(&path));
            }
            tree.push(entry, None)?;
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
        let Some(outermost) = missing_folders.last() else { return Ok(()) };

        // The folders take their attributes from `source`. If that part of `source` is damaged,
        // they get default attributes.
        let mut source_entries = self.entries_at(source, outermost).unwrap_or_default();
        for folder in missing_folders {
            let entry =
                source_entries.remove(&folder).unwrap_or_else(|| Entry::folder(folder.clone()));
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
