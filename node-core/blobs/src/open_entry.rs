//! Files of a folder that are open for a scan.
//!
//! Opening is a step of its own, because the file proxy may open a file that the node then reads.

use std::{
    fs::File,
    io::{self, ErrorKind},
};

use crate::{
    disk::{self, EntryLocation, FolderHandle, StatKind},
    path::{Bytes, TreePath},
};

/// File, folder or link that is open for reading.
#[derive(Debug)]
pub(crate) struct OpenEntry {
    /// Names and values of the extended attributes.
    pub(crate) extended: Vec<(Bytes, Bytes)>,
    pub(crate) source: Source,
}

/// Content of an [`OpenEntry`].
#[derive(Debug)]
pub(crate) enum Source {
    Folder,
    /// Target of a symbolic link.
    Link(Bytes),
    File(File),
    /// Bytes of a small file, copied while the program was paused for a snapshot.
    Bytes(Vec<u8>),
}

impl OpenEntry {
    /// Opens the file of this kind at `path`; fails with `NotFound` if it has vanished.
    pub(crate) fn open(folder: &FolderHandle, path: &TreePath, kind: StatKind) -> io::Result<Self> {
        Self::at(&folder.location(path)?, kind)
    }

    /// Does the same as [`Self::open`], for a name in an open folder.
    pub(crate) fn at(location: &EntryLocation, kind: StatKind) -> io::Result<Self> {
        if kind == StatKind::Link {
            let target = match location.read_link() {
                // A link that was replaced by another kind of file counts as vanished.
                Err(error) if error.kind() == ErrorKind::InvalidInput => {
                    return Err(ErrorKind::NotFound.into());
                }
                result => result?,
            };
            let target = Bytes(target.into_os_string().into_encoded_bytes());
            return Ok(Self { extended: Vec::new(), source: Source::Link(target) });
        }

        let is_folder = kind == StatKind::Folder;
        let source = if is_folder {
            Source::Folder
        } else {
            Source::File(disk::open_file(location)?)
        };
        let extended = disk::extended_attributes(&location.pinned_path())?;

        Ok(Self { extended, source })
    }
}
