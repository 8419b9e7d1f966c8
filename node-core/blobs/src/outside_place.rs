//! Descriptions of paths outside of the node's folder.
//!
//! An agent may keep data in a *place*: a folder or file elsewhere on the computer, such as the
//! source of a bind mount. Snapshots contain the place as if it lay in the data folder, under a
//! path called its *key*. A place is created from a *probe*, which describes what is on the disk.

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
    /// Symbolic links that were followed to get to `path`, each with its owner's user id.
    pub links: Vec<(PathBuf, u32)>,
    /// User that owns the entry; for a missing path, the owner of the nearest folder.
    pub owner: u32,
    pub kind: PathKind,
    /// Size of the counted files, in bytes.
    pub size: u64,
    /// Number of counted entries, including folders.
    pub files: u64,
    /// `false` if the count stopped at its limit.
    pub is_complete: bool,
    /// Id (`f_fsid`) of the file system. For a missing path, the nearest folder above it counts.
    pub file_system: u64,
    /// Free space on that file system.
    pub(crate) free_bytes: u64,
    /// Device and inode of the entry; `None` for a missing path.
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

/// Folder or file elsewhere on this computer that snapshots treat as part of a data folder.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OutsidePlace {
    /// Path under which the place appears in the tree, that is, in a snapshot.
    pub(crate) key: TreePath,
    /// State on the disk at the last check. Operations fail if the folder or its disk has been
    /// replaced since.
    pub(crate) probe: PathProbe,
    /// Paths in the tree at which other file systems are mounted.
    pub(crate) inner_mounts: Vec<TreePath>,
    /// Paths in the tree that a restore may write to, including everything below them.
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
    /// Creates a place that makes the probed folder or file appear at `data_path` in snapshots.
    /// `data_path` and `writable` are relative to the data folder. `mount_points` lists all mount
    /// points of the computer.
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
        let writable: Vec<TreePath> = writable
            .iter()
            .map(|path| TreePath::from_path(path.as_ref()))
            .collect::<Result<_, _>>()?;

        // Only mounts below the place count. The place itself may well be a mount point.
        let mut inner_mounts = Vec::new();
        for point in mount_points {
            if let Ok(relative) = point.strip_prefix(&probe.path)
                && let Ok(rest) = TreePath::from_path(relative)
                && !rest.is_root()
            {
                inner_mounts.push(key.concat(&rest));
            }
        }

        Ok(Self { key, probe, inner_mounts, writable })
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

    /// Returns `true` if `path` lies in this place and is entirely read-only, so that it cannot be
    /// restored. `path` is encoded as [`file_group`](crate::ContentStore::file_group) returns it.
    #[must_use]
    pub fn protects(&self, path: &[u8]) -> bool {
        let path = TreePath::from_bytes(path);
        let has_writable_part = self
            .writable
            .iter()
            .any(|scope| scope.contains(&path) || path.contains(scope));

        self.key.contains(&path) && !has_writable_part
    }

    /// Returns `true` if the entry at a path of the tree may be written.
    pub(crate) fn may_write(&self, path: &TreePath) -> bool {
        self.writable.iter().any(|scope| scope.contains(path)) && self.mount_at(path).is_none()
    }

    /// Returns the inner mount point at or above a path of the tree, if there is one.
    pub(crate) fn mount_at(&self, path: &TreePath) -> Option<&TreePath> {
        self.inner_mounts.iter().find(|point| point.contains(path))
    }

    /// Returns `true` for an entry on another file system, on systems without a table of mounts.
    ///
    /// Linux relies on `inner_mounts` instead, because the subvolumes of one Btrfs file system have
    /// different devices.
    pub(crate) fn is_on_other_device(&self, stat: &Stat) -> bool {
        !cfg!(target_os = "linux")
            && stat.id().map(|id| id.device) != self.probe.id.map(|id| id.device)
    }

    /// Returns the path on this computer for a path of the tree.
    pub(crate) fn on_disk(&self, path: &TreePath) -> PathBuf {
        match path.strip_prefix(&self.key) {
            Some(rest) if !rest.is_root() => self.path().join(rest.to_path()),
            _ => self.path().to_owned(),
        }
    }
}
