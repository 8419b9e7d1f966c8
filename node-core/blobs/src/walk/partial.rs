//! Walk of selected paths, with the same exclusions and the same order as a complete walk.

use std::{collections::BTreeMap, io};

use serde::{Deserialize, Serialize};

use super::{DiskEntry, Fingerprint, Walk};
use crate::{
    ContentError, OutsidePlace,
    disk::{EntryLocation, FolderHandle},
    path::TreePath,
};

/// Margin of an early fingerprint, in milliseconds: two ticks of the slowest kernel clock (100 Hz).
const TICK_MARGIN_MS: u64 = 20;

/// Paths of a tree that a partial walk lists.
pub(crate) type Targets = BTreeMap<TreePath, Depth>;

/// How much is listed at a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Depth {
    Entry,
    /// The entry, and everything below it.
    Subtree,
}

impl DiskEntry {
    /// Returns this entry with an *early fingerprint*, which is trusted one tick of the clock after
    /// a change; `None` if the file system has coarser times.
    ///
    /// An early fingerprint misses a write that is still in progress, so it suits only a caller
    /// that is told when writes end. It never equals the ordinary fingerprint, so that no other
    /// relies on it.
    pub(crate) fn with_early_fingerprint(&self) -> Option<Self> {
        if self.stat.inode?.changed % 1_000_000_000 == 0 {
            return None;
        }

        let fingerprint = Fingerprint(self.fingerprint?.0.map(|byte| !byte));
        Some(Self { fingerprint: Some(fingerprint), margin_ms: TICK_MARGIN_MS, ..self.clone() })
    }
}

/// Lists the `targets` that exist below `root`, which is the folder of `place` if there is one.
/// Calls `on_enter` before it lists a folder, with the folder's path in the tree.
///
/// Hard links are recognized only among the listed files.
pub(crate) fn walk_targets(
    root: &FolderHandle,
    place: Option<&OutsidePlace>,
    exclude: &[String],
    targets: &Targets,
    mut on_enter: impl FnMut(TreePath, &EntryLocation) -> io::Result<()>,
) -> Result<Vec<DiskEntry>, ContentError> {
    let key = place.map(|place| place.key.clone()).unwrap_or_default();
    let mut enter = |folder: &TreePath| -> io::Result<()> {
        if folder.is_root() {
            return on_enter(key.clone(), &root.root());
        }
        on_enter(key.concat(folder), &root.location(folder)?)
    };

    let mut walk = Walk::new(root, place, exclude)?;
    // Latest target below which nothing is left to list.
    let mut finished: Option<&TreePath> = None;

    for (target, depth) in targets {
        if finished.is_some_and(|finished| finished.contains(target)) {
            continue;
        }

        let path = target.strip_prefix(&key).ok_or_else(|| target.to_error())?;
        let folder = if path.is_root() {
            Some(path)
        } else {
            root.find(&path)?.and_then(|stat| walk.add(path, stat))
        };

        match (folder, depth) {
            (Some(_), Depth::Entry) => continue,
            (Some(folder), Depth::Subtree) => walk.descend(&folder, &mut enter)?,
            (None, _) => {}
        }
        finished = Some(target);
    }

    Ok(walk.entries)
}
