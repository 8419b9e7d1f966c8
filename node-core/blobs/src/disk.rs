//! Platform-specific file operations: attributes, holes, clones and syncs.
//!
//! Scans and restores use the same functions and the same `Stat` on every system. The module `unix`
//! implements them for Linux and macOS, and `other` for Windows. The few operations that only Linux
//! offers are at the end of this file, with their fallbacks.

mod handle;
#[cfg(not(unix))]
mod other;
#[cfg(unix)]
mod unix;

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use cap_std::fs::Metadata;
pub(crate) use handle::{EntryLocation, FolderHandle};
#[cfg(not(unix))]
pub(crate) use other::*;
use serde::{Deserialize, Serialize};
#[cfg(unix)]
pub(crate) use unix::*;

use crate::page::FileOwner;

/// Maximum number of files that are synced one by one, at a few milliseconds each. For more files,
/// one sync of the whole volume is cheaper, although it also waits for the writes of other
/// programs.
pub(crate) const MAX_SINGLE_SYNCS: usize = 32;

/// Metadata of a file, folder or link.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Stat {
    pub(crate) kind: StatKind,
    pub(crate) size: u64,
    pub(crate) mode: u32,
    /// Time of the last modification in nanoseconds since 1970.
    pub(crate) modified: i64,
    /// `None` on systems other than Unix.
    pub(crate) inode: Option<Inode>,
}

/// Kind of a [`Stat`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum StatKind {
    Folder,
    File,
    Link,
    /// Socket, pipe or device.
    Special,
}

/// Metadata of a file that only Unix provides.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Inode {
    pub(crate) id: FileId,
    /// Time of the last change to the file or its attributes, in nanoseconds since 1970.
    pub(crate) changed: i64,
    /// Number of hard links.
    pub(crate) links: u64,
    pub(crate) owner: FileOwner,
}

/// Identity of a file, which its hard links share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FileId {
    pub(crate) device: u64,
    pub(crate) number: u64,
}

impl Stat {
    /// Converts the metadata of a file.
    pub(crate) fn from_metadata(metadata: &Metadata) -> Self {
        let kind = match metadata.file_type() {
            kind if kind.is_dir() => StatKind::Folder,
            kind if kind.is_file() => StatKind::File,
            kind if kind.is_symlink() => StatKind::Link,
            _ => StatKind::Special,
        };

        let size = metadata.len();
        let modified = modified(metadata);
        Self { kind, size, mode: mode(metadata), modified, inode: inode(metadata) }
    }

    /// Reads the metadata of a trusted path, without following a symbolic link.
    pub(crate) fn at(path: &Path) -> io::Result<Self> {
        Ok(Self::from_metadata(&Metadata::from_just_metadata(fs::symlink_metadata(path)?)))
    }

    /// Returns the identity of the file, if the system has one.
    pub(crate) fn id(&self) -> Option<FileId> {
        self.inode.map(|inode| inode.id)
    }

    /// Returns `true` for a regular file with more than one hard link.
    pub(crate) fn has_hard_links(&self) -> bool {
        self.kind == StatKind::File && self.inode.is_some_and(|inode| inode.links > 1)
    }
}

/// Makes `folder` and `paths` durable. All `paths` must be on the volume of `folder`.
pub(crate) fn sync_paths(folder: &Path, paths: &[PathBuf]) -> io::Result<()> {
    if paths.len() > MAX_SINGLE_SYNCS && cfg!(target_os = "linux") {
        return sync_volume(folder);
    }

    for path in paths.iter().map(PathBuf::as_path).chain([folder]) {
        // Windows syncs a file only if it is open for writing.
        match File::options().read(true).write(cfg!(windows)).open(path) {
            // A file that cannot be opened is synced along with its whole volume.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => sync_volume(folder)?,
            file => file?.sync_all()?,
        }
    }

    Ok(())
}

#[cfg(target_os = "linux")]
pub(crate) use linux::*;

#[cfg(target_os = "linux")]
mod linux {
    use std::{fs::File, io, path::Path};

    use rustix::fs::{Advice, FallocateFlags};

    /// Makes all writes to the volume of `folder` durable.
    pub(crate) fn sync_volume(folder: &Path) -> io::Result<()> {
        Ok(rustix::fs::syncfs(File::open(folder)?)?)
    }

    /// Deallocates a range of a file, which then reads as zeros. Returns `false` if that fails, as
    /// on a file system without holes.
    pub(crate) fn punch_hole(file: &File, offset: u64, length: u64) -> bool {
        let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        rustix::fs::fallocate(file, flags, offset, length).is_ok()
    }

    /// Returns a nameless copy-on-write clone of `file` (a reflink) in `folder`;
    /// `None` if the file system has no such clones.
    pub(crate) fn clone_file(file: &File, folder: &Path) -> Option<File> {
        let clone = tempfile::tempfile_in(folder).ok()?;
        rustix::fs::ioctl_ficlone(&clone, file).ok()?;
        Some(clone)
    }

    /// Asks the kernel to drop a file from its page cache.
    pub(crate) fn drop_cache(path: &Path) {
        if let Ok(file) = File::open(path) {
            // This is only advice, so a refusal does no harm.
            let (from_start, to_end) = (0, None);
            let _ = rustix::fs::fadvise(file, from_start, to_end, Advice::DontNeed);
        }
    }
}

#[cfg(not(target_os = "linux"))]
pub(crate) use elsewhere::*;

#[cfg(not(target_os = "linux"))]
mod elsewhere {
    use std::{fs::File, io, path::Path};

    /// Does nothing: files are synced one by one on these systems.
    pub(crate) fn sync_volume(_: &Path) -> io::Result<()> {
        Ok(())
    }

    /// Returns `false`: the caller writes zeros.
    pub(crate) fn punch_hole(_: &File, _: u64, _: u64) -> bool {
        false
    }

    /// Returns `None`: the caller reads the file itself.
    pub(crate) fn clone_file(_: &File, _: &Path) -> Option<File> {
        None
    }

    /// Does nothing.
    pub(crate) fn drop_cache(_: &Path) {}
}
