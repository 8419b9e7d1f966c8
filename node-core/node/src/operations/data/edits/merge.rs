//! Three-way merge, file by file, of edited original folders with the current data of a stack.
//!
//! A person has edited files on the stack's home computer while the stack ran elsewhere. The merge
//! never looks into a file. It yields *grafts*, the paths that are taken whole from the edited side
//! into the current data, or a `Clash` if a person has to choose one side.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use covey_blobs::{ContentError, ContentStore, FileChange};
use covey_types::{ContentId, agent::OutsideEdits};

/// A path in a snapshot, as the content store encodes it.
type EncodedPath = Vec<u8>;

/// The paths to take from the edited side, or the reason why the sides cannot be merged.
type GraftsOrClash = Result<Vec<EncodedPath>, Clash>;

/// Maximum number of files and folders to merge. All their paths must fit in one gossip value.
const MAX_PATHS: usize = 50;

/// Edited paths, and the way to combine them with the current data.
#[derive(Debug)]
pub(super) struct MergePlan {
    /// Edited paths, without those within an added or removed folder.
    pub(super) edited: Vec<PathBuf>,
    /// A list of grafts is never empty, because an empty list would replace all files.
    pub(super) grafts: GraftsOrClash,
}

/// Reason why the two sides cannot be combined.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Clash {
    /// Both the person and the stack have changed this path.
    BothSides(PathBuf),
    /// Files in the folder of a database have changed.
    Database(PathBuf),
    /// More than `MAX_PATHS` paths were edited.
    TooMany,
    /// Only access rights have changed, or only files that the crashed instance may have changed.
    NoFile,
}

impl Clash {
    /// Returns the reason as a clause, with each path formatted by `show`.
    pub(super) fn describe(&self, show: impl Fn(&Path) -> String) -> String {
        match self {
            Self::BothSides(path) => format!("the stack has also changed {}", show(path)),
            Self::Database(path) => format!("the database in {} was changed", show(path)),
            Self::TooMany => format!("more than {MAX_PATHS} files were changed"),
            Self::NoFile => "only permissions were changed, or files were deleted".to_owned(),
        }
    }
}

/// Compares the trees `edited` and `current` with the files before the edits.
pub(super) fn plan(
    store: &ContentStore,
    edits: &OutsideEdits,
    edited: ContentId,
    current: ContentId,
) -> Result<MergePlan, ContentError> {
    let mut paths: Vec<PathBuf> = Vec::new();
    for change in store.diff(edits.before.content, edited)? {
        // After a crash, the edited side also has the stack's last writes. They are not edits, and
        // are recognized by their modification times. A removed file has no such time, so any
        // removal may have been the stack's.
        let is_from_crash = edits.crash.is_some_and(|window| {
            matches!(change, FileChange::Removed(_))
                || change.file().modified.is_some_and(|time| window.contains(time))
        });

        // An added or removed folder comes before its files, and stands for all of them.
        let path = &change.file().path;
        let is_in_listed_folder = paths.last().is_some_and(|folder| path.starts_with(folder));
        if !is_from_crash && !is_in_listed_folder {
            paths.push(path.clone());
        }
    }

    let stack_changes = store.diff(edits.before.content, current)?;
    let stack_paths = stack_changes
        .iter()
        .map(|change| change.file().path.as_path())
        .collect();
    let grafts = collect_grafts(store, edited, &paths, &stack_paths)?;
    Ok(MergePlan { edited: paths, grafts })
}

/// Returns the grafts for `paths` of the tree `edited`. The stack has changed `stack_paths`.
fn collect_grafts(
    store: &ContentStore,
    edited: ContentId,
    paths: &[PathBuf],
    stack_paths: &BTreeSet<&Path>,
) -> Result<GraftsOrClash, ContentError> {
    let mut grafts = Vec::new();
    for path in paths.iter().take(MAX_PATHS) {
        if let Some(folder) = store.database_around(edited, path)? {
            return Ok(Err(Clash::Database(folder.to_owned())));
        }

        // Files that are valid only together, such as a database and its journal, move as a group.
        let group = store.file_group(edited, path)?;
        if stack_paths
            .iter()
            .any(|stack_path| overlaps(stack_path, path, &group))
        {
            return Ok(Err(Clash::BothSides(path.clone())));
        }
        grafts.extend(group);
    }

    Ok(match paths.len() {
        0 => Err(Clash::NoFile),
        1..=MAX_PATHS => Ok(grafts),
        _ => Err(Clash::TooMany),
    })
}

/// Returns `true` if the stack's change at `stack_path` touches the `edited` path or its `group`.
fn overlaps(stack_path: &Path, edited: &Path, group: &[EncodedPath]) -> bool {
    let encoded = stack_path.as_os_str().as_encoded_bytes();
    stack_path.starts_with(edited)
        || edited.starts_with(stack_path)
        || group.iter().any(|member| member == encoded)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use covey_types::{Name, agent::SnapshotFiles};

    use super::*;

    #[test]
    fn edits_are_merged_unless_the_stack_needs_the_same_files() {
        let both = |path: &str| Err(Clash::BothSides(path.into()));
        let database = Err(Clash::Database("pg".into()));
        for (trees, expected) in [
            (["a=1 b=1", "a=2 b=1 c/d=1", "a=1 b=3"], Ok("a=2 b=3 c/d=1")),
            (["a=1 b=1", "b=1", "a=1 b=3"], Ok("b=3")),
            (["a=1", "a=2", "a=3"], both("a")),
            (["a/b=1 c=1", "c=1", "a/b=3 c=1"], both("a")),
            (["a/b=1 c=1", "a/b=1 a/d=2 c=1", "c=1"], both("a/d")),
            (["a.db=1", "a.db=2", "a.db=1 a.db-wal=3"], both("a.db")),
            (["pg/PG_VERSION=1", "pg/PG_VERSION=1 pg/a=2", "pg/PG_VERSION=1"], database),
            (["a=1", "a=1", "a=3"], Err(Clash::NoFile)),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let store = ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap();
            let _guard = store.guard();
            let [before, edited, current] = trees.map(|text| put(&store, text));
            let edits = OutsideEdits { before, crash: None, is_undone: false };

            let grafts = plan(&store, &edits, edited.content, current.content).unwrap().grafts;

            let merged = grafts.map(|paths| {
                store
                    .graft(Some(current.content), edited.content, &paths)
                    .unwrap()
                    .digest
            });
            assert_eq!(merged, expected.map(|text| put(&store, text).digest), "{trees:?}");
        }
    }

    /// Stores the files of a text such as `a=1 b/c=2`.
    fn put(store: &ContentStore, text: &str) -> SnapshotFiles {
        let folder = tempfile::tempdir().unwrap();
        for (path, bytes) in text.split(' ').filter_map(|file| file.split_once('=')) {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, bytes).unwrap();
        }

        let tree = store
            .put_data(&Name::new("wiki").unwrap(), folder.path(), &[], None)
            .unwrap();
        SnapshotFiles { content: tree.content, digest: tree.digest, size: 0, count: 0 }
    }
}
