//! Combines one path of a tree with the rest of another.

use std::{collections::BTreeMap, path::Path};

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
    /// Returns a tree with the file or folder `path` of the tree `source`, and all other files of the tree
    /// `base`. Needs no chunks. The tree is freed unless it is [kept](Self::keep) under a
    /// [guard](Self::guard) from before this call.
    ///
    /// # Errors
    ///
    /// [`ContentError::NoFile`] if `source` lacks the path, [`ContentError::Path`] if `base` has a file in
    /// place of a folder above the path, [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn graft(
        &self,
        base: Option<ContentId>,
        source: ContentId,
        path: &Path,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let scope = TreePath::of(path)?;
        let mut entries = self.entries_at(source, &scope)?;
        if let Some(base) = base {
            let all = self.entries_at(base, &TreePath::default())?;
            entries.extend(all.into_iter().filter(|(path, _)| !scope.contains(path)));
        }
        let mut folder = scope.parent();
        let mut absent = Vec::new();
        while !folder.is_root() {
            match entries.get(&folder) {
                Some(entry) if entry.kind != EntryKind::Folder => return Err(folder.refusal()),
                Some(_) => {}
                None => absent.push(folder.clone()),
            }
            folder = folder.parent();
        }
        // With damage elsewhere in these folders, they get default attributes.
        let former = absent.last().and_then(|outermost| self.entries_at(source, outermost).ok());
        let mut former = former.unwrap_or_default();
        for folder in absent {
            let entry = former.remove(&folder).unwrap_or_else(|| Entry::folder(folder.clone()));
            entries.insert(folder, entry);
        }
        let mut tree = TreeBuilder::new(self, Class::Data);
        for (path, mut entry) in entries {
            // Files of different trees are not the same file.
            if let EntryKind::File { same_as, .. } = &mut entry.kind {
                same_as.take_if(|first| scope.contains(first) != scope.contains(&path));
            }
            tree.push(entry, None)?;
        }
        let root = self.root(base.unwrap_or(source))?;
        Ok(tree.finish(root.agent, root.folder)?.0)
    }

    fn entries_at(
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
