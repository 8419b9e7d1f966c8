//! Header file beside a Raft store, with the store's Raft id and its number of commits (writes).
//!
//! Some data loss cannot be seen from inside the store: an emptied store looks new, and one that
//! lost its end looks as if a crash had torn it. Comparing it with the header reveals both.
//!
//! The header is overwritten after each commit is durable, so it never counts too many. It is
//! synced a few seconds later, because a commit should wait for one sync only. After a power cut,
//! it may therefore lack the commits of those seconds.

use std::{
    fs::{self, File},
    io::{self, Seek as _, Write as _},
    path::{Path, PathBuf},
};

use super::format::StoreHeader;

/// Header file of an open store.
#[derive(Debug)]
pub(super) struct HeaderFile(File);

impl HeaderFile {
    /// Opens or creates the header file of the store in the folder `path`.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        open_for_writing(&header_path(path)).map(Self)
    }

    /// Overwrites the header without a sync. It fits into one sector, so it is not torn.
    pub(super) fn write(&mut self, header: StoreHeader) -> io::Result<()> {
        self.0.rewind()?;
        self.0.write_all(&header.encode())
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}

/// Reads the header of the store in the folder `path`; `None` if it is missing or damaged. That is
/// no damage of the store, since the header holds no data of its own.
pub(super) fn read_header(path: &Path) -> io::Result<Option<StoreHeader>> {
    match fs::read(header_path(path)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        bytes => Ok(StoreHeader::decode(&bytes?)),
    }
}

/// Path of a store's header file.
pub(super) fn header_path(path: &Path) -> PathBuf {
    path.with_extension("number")
}

/// Opens or creates a file, and keeps its content.
pub(super) fn open_for_writing(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(path)
}
