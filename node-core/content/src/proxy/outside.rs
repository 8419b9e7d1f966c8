//! Files outside of the node's folder: the granted places of data folders, and paths that a person
//! asks about.
//!
//! Each operation starts at the open root folder of the node, which a node without root sends to its
//! proxy. The proxy thus sees the disks that the node sees at this moment, and keeps none busy.

#[cfg(unix)]
mod access;
#[cfg(unix)]
mod change;
#[cfg(unix)]
mod probe;

use std::{
    fs::File,
    io::{self, ErrorKind, Read as _, Write as _},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

#[cfg(unix)]
pub(crate) use self::access::perform;
use crate::{
    ContentError, FileProxy,
    disk::{FileId, Stat, StatKind},
    page::{Attributes, Entry, EntryKind},
    path::{Bytes, TreePath},
    proxy::{ProxySession, Response},
};

/// Access to the files of this computer, with the rights of the node or of its proxy. All methods
/// block.
#[derive(Debug)]
pub struct OutsideFiles {
    root: Option<File>,
    proxy: Option<ProxySession>,
}

/// Description of an absolute path.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PathProbe {
    /// Path without symbolic links.
    pub path: PathBuf,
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

/// Operation on the files of the computer.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum OutsideRequest {
    Probe { path: PathBuf, max_files: u64 },
    OpenToRead(PathBuf),
    OpenToWrite(PathBuf),
    CreateFolder(PathBuf),
    InPlace(Box<OutsidePlace>, PlaceOperation),
}

/// Operation on a place. Paths are those of the tree.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PlaceOperation {
    Walk { exclude: Vec<String> },
    Open(TreePath, StatKind),
    CheckUnused,
    Sync,
    Change(TreePath, EntryChange),
}

/// Change of one entry of a place.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum EntryChange {
    /// Deletes the entry. A folder stays unless it is empty.
    Remove(SavedState),
    /// Opens a file for writing; returns none if it has to be replaced.
    Patch(SavedState),
    CreateFile,
    CreateFolder,
    CreateLink(Bytes),
    CreateHardLink(TreePath),
    SetAttributes(Attributes),
    /// Refuses a file, which the mode of a folder could make a setuid program.
    SetFolderAttributes(Attributes),
}

/// State of an entry in the last snapshot. An entry in another state has unsaved changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SavedState {
    Folder,
    Link,
    File { size: u64, modified: Option<i64> },
}

impl OutsideFiles {
    /// Maximum size of a file that [`Self::read`] returns, in bytes: ample for a compose file.
    const MAX_READ_SIZE: u64 = 1 << 20;

    /// Connects to `proxy`, if there is one.
    ///
    /// # Errors
    ///
    /// The proxy has ended.
    pub fn new(proxy: Option<&FileProxy>) -> io::Result<Self> {
        let root = cfg!(unix).then(|| File::open("/")).transpose()?;
        Ok(Self { root, proxy: proxy.map(FileProxy::root_session).transpose()? })
    }

    /// Describes a path, and counts up to `max_files` entries of a folder.
    ///
    /// # Errors
    ///
    /// I/O errors; a missing path is none.
    pub fn probe(&self, path: &Path, max_files: u64) -> io::Result<PathProbe> {
        let (response, _) = self.call(OutsideRequest::Probe { path: path.into(), max_files })?;
        let Response::Probed(probe) = response else { return Err(ErrorKind::InvalidInput.into()) };
        Ok(probe)
    }

    /// Reads a small file.
    ///
    /// # Errors
    ///
    /// I/O errors, also for a file of more than 1 MiB.
    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let (_, file) = self.call(OutsideRequest::OpenToRead(path.into()))?;

        let mut bytes = Vec::new();
        file.ok_or(ErrorKind::NotFound)?.take(Self::MAX_READ_SIZE + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > Self::MAX_READ_SIZE {
            return Err(ErrorKind::FileTooLarge.into());
        }
        Ok(bytes)
    }

    /// Overwrites a file, which keeps its inode, or creates one for the owner of its folder.
    ///
    /// # Errors
    ///
    /// I/O errors, also if the file is a symbolic link. The file may be partly written.
    pub fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let (_, file) = self.call(OutsideRequest::OpenToWrite(path.into()))?;
        let mut file = file.ok_or(ErrorKind::NotFound)?;

        file.write_all(bytes)?;
        file.set_len(bytes.len() as u64)?;
        file.sync_all()
    }

    /// Creates a folder and its parents. The path must be free of symbolic links.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn create_folder(&self, path: &Path) -> io::Result<()> {
        self.call(OutsideRequest::CreateFolder(path.into())).map(drop)
    }

    /// Checks that no process has a file of `place` open for writing. Only Linux shows that.
    ///
    /// # Errors
    ///
    /// The error names the process and the file.
    pub fn check_unused(&self, place: &OutsidePlace) -> io::Result<()> {
        self.operate(place, PlaceOperation::CheckUnused).map(drop)
    }

    pub(crate) fn operate(
        &self,
        place: &OutsidePlace,
        operation: PlaceOperation,
    ) -> io::Result<(Response, Option<File>)> {
        self.call(OutsideRequest::InPlace(Box::new(place.clone()), operation))
    }

    fn call(&self, request: OutsideRequest) -> io::Result<(Response, Option<File>)> {
        let root = self.root.as_ref().ok_or(ErrorKind::Unsupported)?;
        match &self.proxy {
            Some(proxy) => proxy.call_outside(root, request),
            None => perform(root, request),
        }
    }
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

impl SavedState {
    pub(crate) fn of(entry: &Entry) -> Self {
        match &entry.kind {
            EntryKind::Folder => Self::Folder,
            EntryKind::Link { .. } => Self::Link,
            EntryKind::File { content, .. } => {
                Self::File { size: content.size(), modified: entry.attributes.modified }
            }
        }
    }
}

/// Fails, because this system runs no containers.
#[cfg(not(unix))]
pub(crate) fn perform(_: &File, _: OutsideRequest) -> io::Result<(Response, Option<File>)> {
    Err(ErrorKind::Unsupported.into())
}
