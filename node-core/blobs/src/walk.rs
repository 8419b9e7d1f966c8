//! Lists the files of a folder in the order of a tree, without reading them.
//!
//! Scans and updates begin with such a walk, and compare each file's *fingerprint*, a hash of its
//! metadata, with an earlier one to find the files that have changed. A walk can also list a
//! *place*: a folder elsewhere on this computer that snapshots treat as part of a data folder.

#[cfg(target_os = "linux")]
pub(crate) mod partial;

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
};

use covey_types::Wall;
use glob::{MatchOptions, Pattern};
use serde::{Deserialize, Serialize};

use crate::{
    ContentError, OutsidePlace,
    disk::{self, FileId, FolderHandle, Stat, StatKind},
    path::TreePath,
};

/// Margin for the inaccuracy of file times, in milliseconds. The coarsest file systems have steps
/// of two seconds. The margin also covers a write in progress, which sets the times before it
/// changes the bytes.
const TIME_MARGIN_MS: u64 = 2_000;
/// In patterns, `*` stays within a folder, and `**` does not.
const GLOB_OPTIONS: MatchOptions = MatchOptions {
    case_sensitive: true,
    require_literal_separator: true,
    require_literal_leading_dot: false,
};

/// File, folder or link on the disk.
#[derive(Clone, Debug)]
pub(crate) struct DiskEntry {
    pub(crate) path: TreePath,
    pub(crate) stat: Stat,
    /// For a hard link, the first path of the same file in the walk.
    pub(crate) same_as: Option<TreePath>,
    /// `None` on systems without inodes, where changes cannot be detected from metadata.
    pub(crate) fingerprint: Option<Fingerprint>,
    /// Time after a change from which `fingerprint` can be trusted, in milliseconds.
    margin_ms: u64,
}

/// Hash of the path and the metadata of a file. A changed fingerprint shows that the file has
/// changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Fingerprint([u8; 16]);

/// Glob patterns of the paths that a tree leaves out.
#[derive(Debug)]
pub(crate) struct Exclusions(Vec<Pattern>);

/// Depth-first walk in progress.
struct Walk<'a> {
    root: &'a FolderHandle,
    /// Set if `root` is a place. All listed paths are then prefixed with the place's `key`, which
    /// is its path in snapshots.
    place: Option<&'a OutsidePlace>,
    exclude: Exclusions,
    entries: Vec<DiskEntry>,
    /// Outermost paths that match a pattern.
    excluded: Vec<TreePath>,
    /// Path at which we first saw each file that has several hard links.
    linked: BTreeMap<FileId, TreePath>,
}

impl Fingerprint {
    /// Computes the fingerprint of a file; `None` on systems without inodes.
    fn of(path: &TreePath, stat: &Stat, same_as: Option<&TreePath>) -> Option<Self> {
        let inode = stat.inode?;
        let numbers = [
            inode.id.number,
            inode.changed.cast_unsigned(),
            stat.modified.cast_unsigned(),
            stat.size,
            u64::from(stat.mode),
            // The length marks where `path` ends and `first_path` begins.
            path.as_bytes().len() as u64,
        ]
        .map(u64::to_le_bytes);
        let first_path = same_as.map(TreePath::as_bytes).unwrap_or_default();

        let hash = blake3::hash(&[numbers.as_flattened(), path.as_bytes(), first_path].concat());
        hash.as_bytes().first_chunk().copied().map(Self)
    }
}

impl DiskEntry {
    /// Describes the file at `path`, and computes its fingerprint.
    pub(crate) fn new(path: TreePath, stat: Stat, same_as: Option<TreePath>) -> Self {
        let fingerprint = Fingerprint::of(&path, &stat, same_as.as_ref());
        Self { path, stat, same_as, fingerprint, margin_ms: TIME_MARGIN_MS }
    }

    /// Returns the size of a regular file in bytes; 0 for other entries.
    pub(crate) fn file_size(&self) -> u64 {
        if self.stat.kind == StatKind::File {
            self.stat.size
        } else {
            0
        }
    }

    /// Returns `true` if the file last changed well before `started`. Only then can its fingerprint
    /// be trusted, because two writes in quick succession may get the same file time.
    pub(crate) fn is_older_than(&self, started: Wall) -> bool {
        let Some(inode) = self.stat.inode else { return false };
        let Ok(changed_ms) = u64::try_from(inode.changed / 1_000_000) else {
            return false;
        };

        changed_ms + self.margin_ms < started.0
    }
}

impl<'a> Walk<'a> {
    fn new(
        root: &'a FolderHandle,
        place: Option<&'a OutsidePlace>,
        exclude: &[String],
    ) -> Result<Self, ContentError> {
        Ok(Self {
            root,
            place,
            exclude: Exclusions::parse(exclude)?,
            entries: Vec::new(),
            excluded: Vec::new(),
            linked: BTreeMap::new(),
        })
    }

    /// Adds everything below `folder`, which is a path relative to the root of the walk. Calls
    /// `on_enter` before it lists a folder.
    fn descend(
        &mut self,
        folder: &TreePath,
        on_enter: &mut impl FnMut(&TreePath) -> io::Result<()>,
    ) -> Result<(), ContentError> {
        let files = match on_enter(folder).and_then(|()| list_folder(self.root, folder)) {
            Ok(files) => files,
            // A running program may delete a subfolder during the walk.
            Err(error) if has_vanished(&error) && !folder.is_root() => return Ok(()),
            Err(error) => {
                let on_disk = self.root.path().join(folder.to_path());
                return Err(ContentError::from(error).at(&on_disk));
            }
        };

        for (path, stat) in files {
            if let Some(subfolder) = self.add(path, stat) {
                self.descend(&subfolder, on_enter)?;
            }
        }

        Ok(())
    }

    /// Adds one entry, unless it is left out. Returns `path` if it has added a folder.
    fn add(&mut self, path: TreePath, stat: Stat) -> Option<TreePath> {
        if self.is_excluded(&path) && !self.is_needed_journal(&path, &stat) {
            self.excluded.push(path);
            return None;
        }

        let subfolder = if stat.kind == StatKind::Folder {
            Some(path.clone())
        } else {
            None
        };
        let tree_path = self.in_tree(path);

        // The walk of a place does not enter other file systems.
        if let Some(place) = self.place
            && (place.mount_at(&tree_path).is_some() || place.is_on_other_device(&stat))
        {
            return None;
        }

        let same_as = self.track_hard_link(&tree_path, &stat);
        self.entries.push(DiskEntry::new(tree_path, stat, same_as));
        subfolder
    }

    /// Remembers the first path of a file with hard links. Returns that path if `path` is a later
    /// link to the same file.
    fn track_hard_link(&mut self, path: &TreePath, stat: &Stat) -> Option<TreePath> {
        if !stat.has_hard_links() {
            return None;
        }

        let first = self.linked.entry(stat.id()?).or_insert_with(|| path.clone());
        if *first == *path { None } else { Some(first.clone()) }
    }

    /// Returns `true` for a journal, such as `app.db-wal`, whose database is not excluded. Users
    /// may exclude it because it looks temporary, but it holds committed rows, so we include it.
    fn is_needed_journal(&self, path: &TreePath, stat: &Stat) -> bool {
        let Some(database) = path.database() else { return false };

        stat.kind == StatKind::File
            && !self.is_excluded(&database)
            && matches!(self.root.find(&database), Ok(Some(stat)) if stat.kind == StatKind::File)
    }

    fn is_excluded(&self, path: &TreePath) -> bool {
        !self.exclude.0.is_empty() && self.exclude.covers(&self.in_tree(path.clone()))
    }

    /// Converts a path relative to the root of the walk into its path in the tree.
    fn in_tree(&self, path: TreePath) -> TreePath {
        match self.place {
            Some(place) => place.key.concat(&path),
            None => path,
        }
    }
}

impl Exclusions {
    pub(crate) fn parse(patterns: &[String]) -> Result<Self, ContentError> {
        let mut parsed = Vec::new();
        for text in patterns {
            let pattern = Pattern::new(text).map_err(|error| ContentError::Pattern {
                pattern: text.clone(),
                reason: error.msg,
            })?;
            parsed.push(pattern);
        }

        Ok(Self(parsed))
    }

    /// Returns `true` if a pattern matches `path`, or a folder above it.
    pub(crate) fn covers(&self, path: &TreePath) -> bool {
        path.to_path().ancestors().any(|ancestor| {
            let text = ancestor.to_string_lossy();
            !text.is_empty()
                && self.0.iter().any(|pattern| pattern.matches_with(&text, GLOB_OPTIONS))
        })
    }
}

/// Lists everything below `root` that matches none of the glob patterns `exclude`. Files that
/// vanish meanwhile are left out.
pub(crate) fn walk(
    root: &FolderHandle,
    exclude: &[String],
) -> Result<Vec<DiskEntry>, ContentError> {
    Ok(complete_walk(root, None, exclude)?.entries)
}

/// Lists the outermost entries that a snapshot leaves out: excluded ones, pipes and devices.
///
/// Sockets are not listed, so that they are not carried over to a new folder. A socket is useless
/// once its process has ended, and a stale one would keep the next process from binding there.
pub(crate) fn unsaved(
    root: &FolderHandle,
    exclude: &[String],
) -> Result<Vec<TreePath>, ContentError> {
    let Walk { entries, excluded: mut paths, .. } = complete_walk(root, None, exclude)?;
    for entry in entries {
        if entry.stat.kind == StatKind::Special {
            paths.push(entry.path);
        }
    }

    paths.retain(|path| !root.location(path).is_ok_and(|location| disk::is_socket(&location)));
    Ok(paths)
}

/// Does the same as [`walk`] for the folder of a place, without entering other file systems.
#[cfg(unix)]
pub(crate) fn walk_place(
    root: &FolderHandle,
    place: &OutsidePlace,
    exclude: &[String],
) -> Result<Vec<DiskEntry>, ContentError> {
    Ok(complete_walk(root, Some(place), exclude)?.entries)
}

/// Walks all of `root`. `place` is `None` for an ordinary folder.
fn complete_walk<'a>(
    root: &'a FolderHandle,
    place: Option<&'a OutsidePlace>,
    exclude: &[String],
) -> Result<Walk<'a>, ContentError> {
    let mut walk = Walk::new(root, place, exclude)?;
    walk.descend(&TreePath::default(), &mut |_: &TreePath| Ok(()))?;
    Ok(walk)
}

/// Returns `true` if a file, or a folder that led to it, is gone.
pub(crate) fn has_vanished(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

/// Lists the files of one folder, in the order of their names.
pub(crate) fn list_folder(
    root: &FolderHandle,
    folder: &TreePath,
) -> io::Result<Vec<(TreePath, Stat)>> {
    let mut files = Vec::new();
    for file in root.list(folder)? {
        let file = file?;
        let metadata = match file.metadata() {
            Ok(metadata) => metadata,
            Err(error) if has_vanished(&error) => continue,
            Err(error) => return Err(error),
        };
        files.push((folder.join(&file.file_name()), Stat::from_metadata(&metadata)));
    }

    files.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
    // A file that is replaced meanwhile may be listed twice.
    files.dedup_by(|(a, _), (b, _)| a == b);
    Ok(files)
}
