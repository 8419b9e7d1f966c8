//! Access to the files of a folder, through a handle that keeps every path inside that folder.
//!
//! The program that owns a folder can replace any subfolder with a symbolic link at any moment,
//! even between our check of a path and our use of it. An absolute path could then lead anywhere on
//! the computer. So we open the folder once, and resolve all paths relative to that handle
//! (invariant O4 in the crate docs).

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

use cap_std::{
    ambient_authority,
    fs::{Dir, OpenOptions, ReadDir},
};

use super::Stat;
use crate::path::TreePath;

/// Open folder.
#[derive(Debug)]
pub(crate) struct FolderHandle {
    dir: Arc<Dir>,
    path: PathBuf,
}

/// Location of one directory entry: an open parent folder and a name, like the arguments of
/// `openat`. The entry need not exist yet.
#[derive(Debug)]
pub(crate) struct EntryLocation {
    pub(crate) parent: Arc<Dir>,
    /// Single component; `.` for the folder itself.
    pub(crate) name: PathBuf,
    /// Full path. It is used in messages, and to look up the free space on the volume.
    pub(crate) path: PathBuf,
}

impl FolderHandle {
    /// Opens a folder whose own path is trusted.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let dir = Arc::new(Dir::open_ambient_dir(path, ambient_authority())?);
        Ok(Self { dir, path: path.to_owned() })
    }

    /// Wraps the open folder at `path`.
    pub(crate) fn from_file(folder: File, path: &Path) -> Self {
        Self { dir: Arc::new(Dir::from_std_file(folder)), path: path.to_owned() }
    }

    /// Returns the path at which the folder was opened.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the location of the folder itself.
    pub(crate) fn root(&self) -> EntryLocation {
        EntryLocation { parent: Arc::clone(&self.dir), name: ".".into(), path: self.path.clone() }
    }

    /// Opens the parent folder of `path`, and returns the entry's location. Fails with `NotFound`
    /// if a link on the way leads out of this folder.
    pub(crate) fn location(&self, path: &TreePath) -> io::Result<EntryLocation> {
        let relative = path.to_path();
        let Some(name) = relative.file_name() else {
            return Ok(self.root());
        };

        let parent = match relative.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => {
                Arc::new(self.dir.open_dir(parent).map_err(escape_as_missing)?)
            }
            _ => Arc::clone(&self.dir),
        };

        Ok(EntryLocation { parent, name: name.into(), path: self.path.join(&relative) })
    }

    /// Returns the metadata of the entry at a path; `None` if there is none.
    pub(crate) fn find(&self, path: &TreePath) -> io::Result<Option<Stat>> {
        use ErrorKind::{NotADirectory, NotFound};

        match self.location(path).and_then(|location| location.stat()) {
            Ok(stat) => Ok(Some(stat)),
            Err(error) if matches!(error.kind(), NotFound | NotADirectory) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Lists a folder. Fails with `NotFound` if a link on the way leads outside.
    pub(crate) fn list(&self, folder: &TreePath) -> io::Result<ReadDir> {
        if folder.is_root() {
            self.dir.entries()
        } else {
            self.dir.read_dir(folder.to_path()).map_err(escape_as_missing)
        }
    }
}

impl EntryLocation {
    /// Reads the metadata, without following a symbolic link.
    pub(crate) fn stat(&self) -> io::Result<Stat> {
        Ok(Stat::from_metadata(&self.parent.symlink_metadata(&self.name)?))
    }

    /// Creates a file; fails if the name exists.
    pub(crate) fn create_file(&self) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create_new(true);

        match self.parent.open_with(&self.name, &options) {
            Ok(file) => Ok(file.into_std()),
            Err(error) => Err(self.detect_collision(error)),
        }
    }

    /// Opens an existing file for writing.
    pub(crate) fn open_for_writing(&self) -> io::Result<File> {
        Ok(self
            .parent
            .open_with(&self.name, OpenOptions::new().write(true))?
            .into_std())
    }

    /// Creates a folder; fails if the name exists.
    pub(crate) fn create_folder(&self) -> io::Result<()> {
        self.parent
            .create_dir(&self.name)
            .map_err(|error| self.detect_collision(error))
    }

    /// Creates a hard link to the file `source`.
    pub(crate) fn create_hard_link(&self, source: &Self) -> io::Result<()> {
        source
            .parent
            .hard_link(&source.name, &self.parent, &self.name)
            .map_err(|error| self.detect_collision(error))
    }

    /// Explains an `AlreadyExists` error that was caused by a similar name.
    ///
    /// On Windows, for example, creating `A` fails if `a` exists. We recognize this case because
    /// the folder lists no entry with exactly our name, and return `InvalidFilename` instead.
    pub(crate) fn detect_collision(&self, error: io::Error) -> io::Error {
        if error.kind() != ErrorKind::AlreadyExists {
            return error;
        }

        let Ok(entries) = self.parent.entries() else {
            return error;
        };
        let has_exact_name = entries
            .flatten()
            .any(|entry| entry.file_name().as_os_str() == self.name.as_os_str());
        if has_exact_name {
            return error;
        }

        let reason = "this file system cannot tell the name from another in its folder, such as \
                      one that differs only in case";
        io::Error::new(ErrorKind::InvalidFilename, reason)
    }

    /// Returns the target of a symbolic link.
    pub(crate) fn read_link(&self) -> io::Result<PathBuf> {
        self.parent.read_link_contents(&self.name)
    }

    /// Moves the entry to `target`, and replaces a file there.
    pub(crate) fn rename(&self, target: &Self) -> io::Result<()> {
        self.parent.rename(&self.name, &target.parent, &target.name)
    }

    /// Deletes a file or link.
    pub(crate) fn remove_file(&self) -> io::Result<()> {
        self.parent.remove_file(&self.name)
    }

    /// Deletes an empty folder.
    pub(crate) fn remove_folder(&self) -> io::Result<()> {
        self.parent.remove_dir(&self.name)
    }

    /// Returns a path for system calls that do not accept a folder handle. The call must not follow
    /// a link in the last component (use `lchown`, not `chown`).
    ///
    /// On Linux, the path goes through the parent's file descriptor, so that swapping a folder for
    /// a link cannot redirect it. It is valid only as long as `self` exists.
    pub(crate) fn pinned_path(&self) -> PathBuf {
        #[cfg(target_os = "linux")]
        {
            let descriptor = std::os::fd::AsRawFd::as_raw_fd(&*self.parent);
            Path::new(&format!("/proc/self/fd/{descriptor}")).join(&self.name)
        }
        #[cfg(not(target_os = "linux"))]
        {
            self.path.clone()
        }
    }
}

/// Converts the error for a path that leads outside into `NotFound`: a subfolder was replaced by a
/// link, so its files have vanished. `cap-std` reports this as a denial without an OS error code.
fn escape_as_missing(error: io::Error) -> io::Error {
    let is_escape = error.kind() == ErrorKind::PermissionDenied && error.raw_os_error().is_none();
    if is_escape { ErrorKind::NotFound.into() } else { error }
}
