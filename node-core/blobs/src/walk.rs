//! Lists the files of a folder in the order of a tree, without reading them.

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
    pub(crate) stamp: Option<Stamp>,
}

/// Hash of the path and the metadata of a file. A changed stamp shows that the file has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Stamp([u8; 16]);

/// Glob patterns of the paths that a tree leaves out.
pub(crate) struct Exclusions(Vec<Pattern>);

struct Walk<'a> {
    root: &'a FolderHandle,
    /// Place whose folder is `root`; the paths of the entries then begin with its key.
    place: Option<&'a OutsidePlace>,
    exclude: Exclusions,
    entries: Vec<DiskEntry>,
    /// Outermost paths that match a pattern.
    excluded: Vec<TreePath>,
    /// First paths of the files with hard links.
    linked: BTreeMap<FileId, TreePath>,
}

impl DiskEntry {
    /// Describes a file with this state.
    pub(crate) fn new(path: TreePath, stat: Stat, same_as: Option<TreePath>) -> Self {
        let stamp = stat.inode.and_then(|inode| {
            let numbers = [
                inode.id.number,
                inode.changed.cast_unsigned(),
                stat.modified.cast_unsigned(),
                stat.size,
                u64::from(stat.mode),
                path.as_bytes().len() as u64,
            ];
            let first = same_as.as_ref().map_or(&[][..], TreePath::as_bytes);
            let numbers = numbers.map(u64::to_le_bytes);
            let hash = blake3::hash(&[numbers.as_flattened(), path.as_bytes(), first].concat());
            hash.as_bytes().first_chunk().copied().map(Stamp)
        });
        Self { path, stat, same_as, stamp }
    }

    /// Returns the size of a regular file in bytes; 0 for other entries.
    pub(crate) fn file_size(&self) -> u64 {
        if self.stat.kind == StatKind::File { self.stat.size } else { 0 }
    }

    /// Returns `true` if the last change of the file lies so far before `started` that any later
    /// change gives it another stamp.
    pub(crate) fn is_older_than(&self, started: Wall) -> bool {
        let changed =
            self.stat.inode.and_then(|inode| u64::try_from(inode.changed / 1_000_000).ok());
        changed.is_some_and(|changed| changed + TIME_MARGIN_MS < started.0)
    }
}

impl Walk<'_> {
    fn descend(&mut self, folder: &TreePath) -> Result<(), ContentError> {
        let root = self.root;
        let on_disk = || root.path().join(folder.to_path());
        let files = match list_folder(root, folder) {
            Err(error) if has_vanished(&error) && !folder.is_root() => return Ok(()),
            files => files.map_err(|error| ContentError::from(error).at(&on_disk()))?,
        };
        for (path, stat) in files {
            if self.is_excluded(&path) && !self.is_needed_journal(&path, &stat) {
                self.excluded.push(path);
                continue;
            }
            let subfolder = (stat.kind == StatKind::Folder).then(|| path.clone());
            let path = self.in_tree(path);
            let is_foreign = |place: &OutsidePlace| {
                place.mount_at(&path).is_some() || place.is_on_other_device(&stat)
            };
            if self.place.is_some_and(is_foreign) {
                continue;
            }

            let link_id = stat.id().filter(|_| stat.has_hard_links());
            let first = link_id.map(|id| self.linked.entry(id).or_insert_with(|| path.clone()));
            let same_as = first.filter(|first| **first != path).cloned();
            self.entries.push(DiskEntry::new(path, stat, same_as));
            if let Some(subfolder) = subfolder {
                self.descend(&subfolder)?;
            }
        }
        Ok(())
    }

    /// Returns `true` for the journal of a database that is not excluded. A journal looks temporary,
    /// but has committed rows.
    fn is_needed_journal(&self, path: &TreePath, stat: &Stat) -> bool {
        let Some(database) = path.database() else { return false };
        stat.kind == StatKind::File
            && !self.is_excluded(&database)
            && matches!(self.root.find(&database), Ok(Some(stat)) if stat.kind == StatKind::File)
    }

    fn is_excluded(&self, path: &TreePath) -> bool {
        !self.exclude.0.is_empty() && self.exclude.covers(&self.in_tree(path.clone()))
    }

    fn in_tree(&self, path: TreePath) -> TreePath {
        match self.place {
            Some(place) => place.key.concat(&path),
            None => path,
        }
    }
}

impl Exclusions {
    pub(crate) fn parse(patterns: &[String]) -> Result<Self, ContentError> {
        let parse = |text: &String| {
            let invalid = |error: glob::PatternError| ContentError::Pattern {
                pattern: text.clone(),
                reason: error.msg,
            };
            Pattern::new(text).map_err(invalid)
        };
        patterns.iter().map(parse).collect::<Result<_, _>>().map(Self)
    }

    /// Returns `true` if a pattern matches `path`, or a folder above it.
    pub(crate) fn covers(&self, path: &TreePath) -> bool {
        let path = path.to_path();
        let mut texts = path.ancestors().map(|path| path.to_string_lossy());
        texts.any(|text| {
            !text.is_empty()
                && self.0.iter().any(|pattern| pattern.matches_with(&text, GLOB_OPTIONS))
        })
    }
}

/// Lists everything below `root` that matches none of the glob patterns `exclude`. Files that vanish
/// meanwhile are left out.
pub(crate) fn walk(
    root: &FolderHandle,
    exclude: &[String],
) -> Result<Vec<DiskEntry>, ContentError> {
    Ok(complete_walk(root, None, exclude)?.entries)
}

/// Lists the outermost entries that a snapshot leaves out: excluded ones, pipes and devices.
///
/// Sockets are not listed. They end with their process, and a stale one would block its address.
pub(crate) fn unsaved(
    root: &FolderHandle,
    exclude: &[String],
) -> Result<Vec<TreePath>, ContentError> {
    let Walk { entries, excluded: mut paths, .. } = complete_walk(root, None, exclude)?;
    let special_files = entries.into_iter().filter(|entry| entry.stat.kind == StatKind::Special);
    paths.extend(special_files.map(|entry| entry.path));
    paths.retain(|path| !root.place(path).is_ok_and(|place| disk::is_socket(&place)));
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

fn complete_walk<'a>(
    root: &'a FolderHandle,
    place: Option<&'a OutsidePlace>,
    exclude: &[String],
) -> Result<Walk<'a>, ContentError> {
    let exclude = Exclusions::parse(exclude)?;
    let mut walk = Walk {
        root,
        place,
        exclude,
        entries: Vec::new(),
        excluded: Vec::new(),
        linked: BTreeMap::new(),
    };
    walk.descend(&TreePath::default())?;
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
        match file.metadata() {
            Err(error) if has_vanished(&error) => {}
            metadata => {
                files.push((folder.join(&file.file_name()), Stat::from_metadata(&metadata?)));
            }
        }
    }
    files.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
    // A file that is replaced meanwhile may be listed twice.
    files.dedup_by(|(a, _), (b, _)| a == b);
    Ok(files)
}
