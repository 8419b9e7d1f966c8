//! Descriptions of paths outside of the node's folder.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::{
    ContentError,
    disk::{FileId, Stat},
    path::TreePath,
};

/// Description of an absolute path.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PathProbe {
    /// Path without symbolic links.
    pub path: PathBuf,
    /// Symbolic links on the way there, each with the user that owns it.
    pub links: Vec<(PathBuf, u32)>,
    /// User that owns the entry; for a missing path, the nearest folder.
    pub owner: u32,
    pub kind: PathKind,
    /// Size of the counted files, in bytes.
    pub size: u64,
    /// Number of counted entries, including folders.
    pub files: u64,
    /// `false` if the count stopped at its limit.
    pub is_complete: bool,
    /// `f_fsid` of the file system; for a missing path, that of the nearest folder.
    pub file_system: u64,
    pub(crate) free_bytes: u64,
    pub(crate) id: Option<FileId>,
}

/// Kind of the entry at a path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum PathKind {
    /// No entry.
    #[default]
    Missing,
    /// Folder.
    Folder,
    /// Regular file.
    File,
    /// Socket, pipe or device.
    Special,
}

/// Folder or file of this computer that stands for one path of a data folder.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OutsidePlace {
    /// Path in the tree.
    pub(crate) key: TreePath,
    /// State at the last check. An operation that finds another folder or disk fails.
    pub(crate) probe: PathProbe,
    /// Paths in the tree at which other file systems are mounted.
    pub(crate) inner_mounts: Vec<TreePath>,
    /// Paths in the tree that may be written, with all below them.
    pub(crate) writable: Vec<TreePath>,
}

impl PathProbe {
    /// Returns `true` for a folder without entries.
    #[must_use]
    pub fn is_empty_folder(&self) -> bool {
        self.kind == PathKind::Folder && self.is_complete && self.files == 0
    }
}

impl OutsidePlace {
    /// Puts the probed folder or file at `data_path`. `writable` has paths of the data folder, and
    /// `mount_points` those of all file systems of the computer.
    ///
    /// # Errors
    ///
    /// [`ContentError::Path`] if a path leaves the data folder.
    pub fn new(
        data_path: &str,
        probe: PathProbe,
        writable: &[&str],
        mount_points: &[PathBuf],
    ) -> Result<Self, ContentError> {
        let key = TreePath::from_path(data_path.as_ref())?;
        let writable = writable.iter().map(|path| TreePath::from_path(path.as_ref()));

        let inner_mounts = mount_points
            .iter()
            .filter_map(|point| TreePath::from_path(point.strip_prefix(&probe.path).ok()?).ok())
            .filter(|rest| !rest.is_root())
            .map(|rest| key.concat(&rest))
            .collect();
        Ok(Self { key, probe, inner_mounts, writable: writable.collect::<Result<_, _>>()? })
    }

    /// Returns the path on this computer.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.probe.path
    }

    /// Returns `true` if any part of the place may be written.
    #[must_use]
    pub fn is_writable(&self) -> bool {
        !self.writable.is_empty()
    }

    /// Returns `true` if a path of a [`file_group`](crate::ContentStore::file_group) lies in this
    /// place, and nothing at or below it may be written.
    #[must_use]
    pub fn protects(&self, path: &[u8]) -> bool {
        let path = TreePath::from_bytes(path);
        let overlaps = |scope: &TreePath| scope.contains(&path) || path.contains(scope);
        self.key.contains(&path) && !self.writable.iter().any(overlaps)
    }

    /// Returns `true` if the entry at a path of the tree may be written.
    pub(crate) fn may_write(&self, path: &TreePath) -> bool {
        self.writable.iter().any(|scope| scope.contains(path)) && self.mount_at(path).is_none()
    }

    /// Returns the mount point of the other file system that has a path of the tree.
    pub(crate) fn mount_at(&self, path: &TreePath) -> Option<&TreePath> {
        self.inner_mounts.iter().find(|point| point.contains(path))
    }

    /// Returns `true` for an entry on another file system, where no table lists the mounts. On
    /// Linux, the subvolumes of one Btrfs have different devices.
    pub(crate) fn is_on_other_device(&self, stat: &Stat) -> bool {
        !cfg!(target_os = "linux")
            && stat.id().map(|id| id.device) != self.probe.id.map(|id| id.device)
    }

    /// Returns the path on this computer for a path of the tree.
    pub(crate) fn on_disk(&self, path: &TreePath) -> PathBuf {
        let rest = path.strip_prefix(&self.key).filter(|rest| !rest.is_root());
        rest.map_or_else(|| self.path().to_owned(), |rest| self.path().join(rest.to_path()))
    }
}
