//! Access to files outside of the node's folder.
//!
//! These are paths that a user asks about, and *places*: folders or files elsewhere on the computer
//! that were granted to an agent, and count as parts of its data folder.
//!
//! A node that does not run as `root` may lack the rights to these files, and asks its file proxy
//! to do the work. The proxy runs in a container, so the node attaches its own file descriptor for
//! `/` to each request. That way the proxy sees exactly the disks that the node sees, and needs no
//! mounts of its own that would keep a disk busy.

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

#[cfg(target_os = "linux")]
pub(crate) use self::access::open_place;
#[cfg(unix)]
pub(crate) use self::access::perform;
use crate::{
    FileProxy, OutsidePlace, PathProbe,
    disk::StatKind,
    file_proxy::{ProxySession, Response, draft_step::DraftStep},
    page::{Attributes, Entry, EntryKind},
    path::{Bytes, TreePath},
};

/// Access to the files of this computer, with the rights of the node or of its proxy. All methods
/// block.
#[derive(Debug)]
pub struct OutsideFiles {
    /// Open `/`; `None` on systems other than Unix.
    root: Option<File>,
    proxy: Option<ProxySession>,
}

/// Operation on the files of the computer.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum OutsideRequest {
    Probe {
        path: PathBuf,
        max_files: u64,
    },
    OpenToRead(PathBuf),
    OpenToWrite(PathBuf),
    CreateFolder(PathBuf),
    InPlace(Box<OutsidePlace>, PlaceOperation),
    /// Performs a step in the folder at this path, which is attached instead of `/`.
    Draft(PathBuf, DraftStep),
}

/// Operation on a place. Paths are relative to the agent's data folder, not to the place.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PlaceOperation {
    Walk {
        exclude: Vec<String>,
    },
    Open(TreePath, StatKind),
    CheckUnused,
    Sync,
    Change(TreePath, EntryChange),
    /// Returns the metadata of an entry, without opening it.
    Describe(TreePath),
    /// Lists one folder.
    List(TreePath),
}

/// Change of one entry of a place.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum EntryChange {
    /// Deletes the entry. A folder stays unless it is empty.
    Remove(SavedState),
    /// Opens a file to overwrite parts of it. If no file comes back, it has to be replaced instead.
    Patch(SavedState),
    CreateFile,
    CreateFolder,
    /// Creates a symbolic link with this target.
    CreateLink(Bytes),
    /// Creates a hard link to the file at this path.
    CreateHardLink(TreePath),
    SetAttributes(Attributes),
    /// Like `SetAttributes`, but fails if the entry is a file. A folder's mode may include the
    /// setuid bit, which would turn a file swapped in for the folder into a privileged program.
    SetFolderAttributes(Attributes),
}

/// State that an entry had in the last snapshot. If the disk shows anything else, the entry has
/// unsaved changes, and must not be deleted or overwritten.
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
        let root = if cfg!(unix) { Some(File::open("/")?) } else { None };
        let proxy = proxy.map(FileProxy::root_session).transpose()?;
        Ok(Self { root, proxy })
    }

    /// Describes a path, and counts up to `max_files` entries of a folder.
    ///
    /// # Errors
    ///
    /// I/O errors. A missing path is not an error.
    pub fn probe(&self, path: &Path, max_files: u64) -> io::Result<PathProbe> {
        let (response, _) = self.call(OutsideRequest::Probe { path: path.into(), max_files })?;
        let Response::Probed(probe) = response else {
            return Err(ErrorKind::InvalidInput.into());
        };
        Ok(probe)
    }

    /// Reads a small file. The path must be free of symbolic links.
    ///
    /// # Errors
    ///
    /// I/O errors, also for a file of more than 1 MiB.
    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let (_, file) = self.call(OutsideRequest::OpenToRead(path.into()))?;
        let file = file.ok_or(ErrorKind::NotFound)?;

        let mut bytes = Vec::new();
        file.take(Self::MAX_READ_SIZE + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > Self::MAX_READ_SIZE {
            return Err(ErrorKind::FileTooLarge.into());
        }

        Ok(bytes)
    }

    /// Overwrites a file without replacing its inode. A missing file is created, and gets the same
    /// owner as its folder.
    ///
    /// # Errors
    ///
    /// I/O errors, also for a link anywhere in the path. The file may be partly written.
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
        self.open_new_folder(path).map(drop)
    }

    /// Does the same as [`Self::create_folder`], and opens the folder.
    pub(crate) fn open_new_folder(&self, path: &Path) -> io::Result<File> {
        let (_, folder) = self.call(OutsideRequest::CreateFolder(path.into()))?;
        Ok(folder.ok_or(ErrorKind::NotFound)?)
    }

    /// Performs a step in the open `folder` at `path`.
    pub(crate) fn change_draft(
        &self,
        folder: &File,
        path: &Path,
        step: DraftStep,
    ) -> io::Result<(Response, Option<File>)> {
        match &self.proxy {
            Some(proxy) => proxy.call_outside(folder, OutsideRequest::Draft(path.into(), step)),
            None => step.perform(folder, path),
        }
    }

    /// Checks that no process has a file of `place` open for writing. This needs Linux's `/proc`,
    /// so it finds nothing on other systems.
    ///
    /// # Errors
    ///
    /// The error names the process and the file.
    pub fn check_unused(&self, place: &OutsidePlace) -> io::Result<()> {
        self.operate(place, PlaceOperation::CheckUnused).map(drop)
    }

    /// Performs an operation on a place, and returns the response with the file that it opened.
    pub(crate) fn operate(
        &self,
        place: &OutsidePlace,
        operation: PlaceOperation,
    ) -> io::Result<(Response, Option<File>)> {
        self.call(OutsideRequest::InPlace(Box::new(place.clone()), operation))
    }

    /// Performs a request through the proxy if there is one, and otherwise in this process.
    fn call(&self, request: OutsideRequest) -> io::Result<(Response, Option<File>)> {
        let root = self.root.as_ref().ok_or(ErrorKind::Unsupported)?;
        match &self.proxy {
            Some(proxy) => proxy.call_outside(root, request),
            None => perform(root, request),
        }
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
