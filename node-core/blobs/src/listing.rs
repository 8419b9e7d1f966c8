//! Lists the files of a tree, and the differences between two trees.
//!
//! A tree is a stored folder. Its file list is split into pages called *leaves*, and nothing here
//! needs the chunks with the files' contents. A page that two trees share has the same id in both,
//! so a comparison skips it without reading it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use covey_types::{ContentId, Wall};

use crate::{
    ContentError, ContentStore,
    page::{Child, Entry, EntryKind},
    path::TreePath,
    tree::OnDamage,
};

/// File, folder or link in a tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileInfo {
    /// Path relative to the root; not necessarily UTF-8.
    pub path: PathBuf,
    pub kind: FileKind,
    /// Size of a file in bytes; 0 for folders and links.
    pub size: u64,
    /// Time of the last modification; `None` for links, and before 1970.
    pub modified: Option<Wall>,
}

/// Kind of a [`FileInfo`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    Folder,
    File,
    /// Symbolic link.
    Link,
}

/// Difference between two trees at one path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileChange {
    Added(FileInfo),
    Removed(FileInfo),
    /// The kind, the bytes or the target differ.
    Changed {
        before: FileInfo,
        after: FileInfo,
    },
}

/// Descriptions of the entries in the leaves that only one of two trees has. Most of these entries
/// may still be equal in both trees.
pub(crate) struct UnsharedFiles<T> {
    pub(crate) old: BTreeMap<TreePath, T>,
    pub(crate) new: BTreeMap<TreePath, T>,
}

impl FileChange {
    /// Returns the file after the change, or the removed one.
    #[must_use]
    pub fn file(&self) -> &FileInfo {
        let (Self::Added(file) | Self::Removed(file) | Self::Changed { after: file, .. }) = self;
        file
    }
}

impl FileInfo {
    fn from_entry(entry: &Entry) -> Self {
        let kind = match entry.kind {
            EntryKind::Folder => FileKind::Folder,
            EntryKind::Link { .. } => FileKind::Link,
            EntryKind::File { .. } => FileKind::File,
        };
        let modified = entry
            .attributes
            .modified
            .and_then(|nanos| u64::try_from(nanos / 1_000_000).ok())
            .map(Wall);

        Self { path: entry.path.to_path(), kind, size: entry.size(), modified }
    }
}

impl ContentStore {
    /// Lists `path` and everything below it, each folder before its files; an empty path lists the
    /// whole tree. Needs no chunks: see [`missing_pages`](Self::missing_pages).
    ///
    /// # Errors
    ///
    /// [`ContentError::NoFile`], [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn list(&self, id: ContentId, path: &Path) -> Result<Vec<FileInfo>, ContentError> {
        let _guard = self.guard();

        let mut files = Vec::new();
        self.visit(id, &TreePath::from_path(path)?, OnDamage::Fail, |entry| {
            files.push(FileInfo::from_entry(&entry));
            Ok(())
        })?;

        Ok(files)
    }

    /// Returns the name of each entry of `folder`, with the size of all files at or below it.
    ///
    /// # Errors
    ///
    /// Same as [`Self::list`].
    pub fn child_sizes(
        &self,
        id: ContentId,
        folder: &Path,
    ) -> Result<BTreeMap<PathBuf, u64>, ContentError> {
        let _guard = self.guard();

        let mut sizes = BTreeMap::<PathBuf, u64>::new();
        self.visit(id, &TreePath::from_path(folder)?, OnDamage::Fail, |entry| {
            let FileInfo { path, size, .. } = FileInfo::from_entry(&entry);
            if let Ok(relative) = path.strip_prefix(folder)
                && let Some(name) = relative.iter().next()
            {
                let total = sizes.entry(name.into()).or_default();
                *total = total.saturating_add(size);
            }
            Ok(())
        })?;

        Ok(sizes)
    }

    /// Returns the changes from the tree `before` to the tree `after`, in the order of their paths.
    /// Changes to attributes, such as times and modes, are ignored. Reads only leaves that differ.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn diff(
        &self,
        before: ContentId,
        after: ContentId,
    ) -> Result<Vec<FileChange>, ContentError> {
        let _guard = self.guard();
        let UnsharedFiles { mut old, new } = self
            .compare_leaves(before, after, |entry| (entry.digest(), FileInfo::from_entry(entry)))?;

        let mut changes = BTreeMap::new();
        for (path, (digest, file)) in new {
            let change = match old.remove(&path) {
                Some((old_digest, _)) if old_digest == digest => continue,
                Some((_, old_file)) => FileChange::Changed { before: old_file, after: file },
                None => FileChange::Added(file),
            };
            changes.insert(path, change);
        }

        // The remaining old files have no counterpart in the new tree.
        for (path, (_, file)) in old {
            changes.insert(path, FileChange::Removed(file));
        }

        Ok(changes.into_values().collect())
    }

    /// Returns `true` if a file or folder has other permission bits in `after` than in `before`.
    ///
    /// # Errors
    ///
    /// See [`diff`](Self::diff).
    pub fn differs_in_modes(
        &self,
        before: ContentId,
        after: ContentId,
    ) -> Result<bool, ContentError> {
        let _guard = self.guard();
        let modes = self.compare_leaves(before, after, |entry| {
            // A restore does not keep the modes of links and of the root, so these get `None` and
            // are not compared. We recognize them by their missing modification time.
            let has_time = entry.attributes.modified.is_some();
            if has_time {
                Some(entry.attributes.mode & 0o777)
            } else {
                None
            }
        })?;

        for (path, new_mode) in &modes.new {
            if let Some(new_mode) = new_mode
                && let Some(Some(old_mode)) = modes.old.get(path)
                && old_mode != new_mode
            {
                return Ok(true);
            }
        }

        Ok(false)
    }

    /// Returns those `paths` under which anything differs between two trees, even an attribute.
    ///
    /// # Errors
    ///
    /// See [`diff`](Self::diff).
    pub fn changed_paths(
        &self,
        before: ContentId,
        after: ContentId,
        paths: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, ContentError> {
        let _guard = self.guard();
        let UnsharedFiles { old, new } = self.compare_leaves(before, after, Entry::clone)?;

        let mut changed = BTreeSet::new();
        for path in paths {
            let scope = TreePath::from_path(Path::new(path)).unwrap_or_default();
            let differs = old
                .keys()
                .chain(new.keys())
                .any(|file| scope.contains(file) && old.get(file) != new.get(file));
            if differs {
                changed.insert(path.clone());
            }
        }

        Ok(changed)
    }

    /// Returns the latest time at which an entry of a tree was modified; `None` if none has a time.
    ///
    /// # Errors
    ///
    /// See [`diff`](Self::diff).
    pub fn last_modified(&self, id: ContentId) -> Result<Option<Wall>, ContentError> {
        let entries = self.entries_at(id, &TreePath::default())?;
        Ok(entries
            .values()
            .filter_map(|entry| FileInfo::from_entry(entry).modified)
            .max())
    }

    /// Applies `describe` to the entries of all leaves that two trees do not share.
    pub(crate) fn compare_leaves<T>(
        &self,
        before: ContentId,
        after: ContentId,
        describe: fn(&Entry) -> T,
    ) -> Result<UnsharedFiles<T>, ContentError> {
        let (old_leaves, new_leaves) =
            self.unshared_leaves(&self.root(before)?, &self.root(after)?)?;

        Ok(UnsharedFiles {
            old: self.describe_files(before, &old_leaves, describe)?,
            new: self.describe_files(after, &new_leaves, describe)?,
        })
    }

    /// Describes the files in some `leaves` of a tree.
    fn describe_files<T>(
        &self,
        id: ContentId,
        leaves: &[Child],
        describe: impl Fn(&Entry) -> T,
    ) -> Result<BTreeMap<TreePath, T>, ContentError> {
        let mut files = BTreeMap::new();
        for leaf in leaves {
            for entry in self.entries(leaf)?.ok_or(ContentError::Missing(id))? {
                let file = describe(&entry);
                files.insert(entry.path, file);
            }
        }

        Ok(files)
    }
}
