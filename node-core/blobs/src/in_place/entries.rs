//! Compares and combines trees, loading only one leaf (a page of entries) of each at a time.
//!
//! The entries of every tree are sorted by path. Two cursors can therefore advance through two
//! trees side by side, as in a merge, however large the trees are.

use std::{
    collections::{BTreeSet, VecDeque},
    path::Path,
};

use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{Child, Entry},
    path::TreePath,
};

/// Cursor over the entries in selected leaves of a tree. It fails on an invalid or repeated path.
pub(super) struct EntryCursor<'a> {
    store: &'a ContentStore,
    tree: ContentId,
    /// Selected leaves that are not loaded yet.
    leaves: VecDeque<Child>,
    /// Remaining entries of the loaded leaf.
    entries: VecDeque<Entry>,
    /// Path of the entry that was loaded last.
    last: TreePath,
}

impl<'a> EntryCursor<'a> {
    /// Selects the leaves that may have entries at or below `scope`.
    pub(super) fn around(
        store: &'a ContentStore,
        tree: ContentId,
        scope: &TreePath,
    ) -> Result<Self, ContentError> {
        Self::new(store, tree, |first, next| {
            let starts_after_scope = first > scope && !scope.contains(first);
            let ends_before_scope = next.is_some_and(|next| next <= scope);
            !starts_after_scope && !ends_before_scope
        })
    }

    /// Selects the leaves that `select` accepts. It gets the first path of a leaf, and the first
    /// path of the next leaf.
    fn new(
        store: &'a ContentStore,
        tree: ContentId,
        select: impl Fn(&TreePath, Option<&TreePath>) -> bool,
    ) -> Result<Self, ContentError> {
        let mut all = store.leaves(&store.root(tree)?)?.into_iter().peekable();
        let mut leaves = VecDeque::new();
        while let Some(leaf) = all.next() {
            if select(&leaf.first, all.peek().map(|next| &next.first)) {
                leaves.push_back(leaf);
            }
        }

        Ok(Self { store, tree, leaves, entries: VecDeque::new(), last: TreePath::default() })
    }

    /// Skips the entries before `path`, and takes the one at that path.
    pub(super) fn take(&mut self, path: &TreePath) -> Result<Option<Entry>, ContentError> {
        while self.peek()?.is_some_and(|next| next <= path) {
            if let Some(entry) = self.entries.pop_front()
                && entry.path == *path
            {
                return Ok(Some(entry));
            }
        }

        Ok(None)
    }

    /// Returns the path of the next entry, and loads the next leaf if necessary.
    fn peek(&mut self) -> Result<Option<&TreePath>, ContentError> {
        while self.entries.is_empty()
            && let Some(leaf) = self.leaves.pop_front()
        {
            for entry in self.store.entries(&leaf)?.ok_or(ContentError::Missing(self.tree))? {
                if entry.path <= self.last || !entry.path.is_valid() {
                    return Err(entry.path.to_error());
                }
                self.last.clone_from(&entry.path);
                self.entries.push_back(entry);
            }
        }

        Ok(self.entries.front().map(|entry| &entry.path))
    }

    /// Returns the smaller of the next paths of two cursors; `None` if both are at their end.
    fn next_path(&mut self, other: &mut Self) -> Result<Option<TreePath>, ContentError> {
        let next = match (self.peek()?, other.peek()?) {
            (Some(ours), Some(theirs)) => Some(ours.min(theirs)),
            (ours, theirs) => ours.or(theirs),
        };
        Ok(next.cloned())
    }
}

impl ContentStore {
    /// Returns `true` if a tree has an entry at `path`.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn has_path(&self, tree: ContentId, path: &Path) -> Result<bool, ContentError> {
        Ok(self.entry_at(tree, &TreePath::from_path(path)?)?.is_some())
    }

    /// Returns a copy of the tree `base` in which `paths` are taken from the tree `source`. Without
    /// a `source`, these paths are removed.
    ///
    /// The new tree may be evicted at any time. To prevent that, take a [guard](Self::guard) before
    /// this call, and hold it until you [keep](Self::keep) the tree.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn replace_paths(
        &self,
        base: ContentId,
        paths: &[&str],
        source: Option<ContentId>,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let scopes: Vec<TreePath> = paths
            .iter()
            .map(|path| TreePath::from_path(path.as_ref()))
            .collect::<Result<_, _>>()?;
        let scope_of = |path: &TreePath| scopes.iter().position(|scope| scope.contains(path));

        // A leaf of `base` that lies entirely within one replaced path need not be read.
        let mut base_entries = EntryCursor::new(self, base, |first, next| {
            scope_of(first).is_none() || scope_of(first) != next.and_then(scope_of)
        })?;
        // Without a source we need an empty cursor, so we open one on `base` that selects nothing.
        let mut source_entries =
            EntryCursor::new(self, source.unwrap_or(base), |_, _| source.is_some())?;

        let mut tree = TreeBuilder::new(self, Class::Data);
        while let Some(path) = base_entries.next_path(&mut source_entries)? {
            let in_base = base_entries.take(&path)?;
            let in_source = source_entries.take(&path)?;

            let chosen = if scope_of(&path).is_some() { in_source } else { in_base };
            if let Some(entry) = chosen {
                let fingerprint = None;
                tree.push(entry, fingerprint)?;
            }
        }

        let root = self.root(base)?;
        let (stored, _leaves) = tree.finish(root.agent, root.folder)?;
        Ok(stored)
    }

    pub(super) fn entry_at(
        &self,
        tree: ContentId,
        path: &TreePath,
    ) -> Result<Option<Entry>, ContentError> {
        EntryCursor::around(self, tree, path)?.take(path)
    }

    /// Calls `visitor` for each path at or below `scope` where two trees differ, with the old and
    /// the new entry (`None` if a tree lacks the path). Leaves that the trees share are not read.
    pub(crate) fn visit_differences(
        &self,
        [old_tree, new_tree]: [ContentId; 2],
        scope: &TreePath,
        mut visitor: impl FnMut(&TreePath, Option<&Entry>, Option<&Entry>) -> Result<(), ContentError>,
    ) -> Result<(), ContentError> {
        let mut old = EntryCursor::around(self, old_tree, scope)?;
        let mut new = EntryCursor::around(self, new_tree, scope)?;

        let old_ids: BTreeSet<_> = old.leaves.iter().map(|leaf| leaf.id).collect();
        let new_ids: BTreeSet<_> = new.leaves.iter().map(|leaf| leaf.id).collect();
        old.leaves.retain(|leaf| !new_ids.contains(&leaf.id));
        new.leaves.retain(|leaf| !old_ids.contains(&leaf.id));

        while let Some(path) = old.next_path(&mut new)? {
            let before = old.take(&path)?;
            let after = new.take(&path)?;
            if before != after && scope.contains(&path) {
                visitor(&path, before.as_ref(), after.as_ref())?;
            }
        }

        Ok(())
    }
}
