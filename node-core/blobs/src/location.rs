//! Location of the store.
//!
//! A store on another disk than its node has a *marker*: a file that exists only while that disk is
//! mounted. Without its marker, the store fails each operation, and so never appears empty.

use std::{
    io,
    path::{Path, PathBuf},
};

/// Folder of a store.
#[derive(Clone, Debug)]
pub struct StoreLocation {
    pub(crate) folder: PathBuf,
    /// `None` for a folder on the disk of the node.
    pub(crate) marker: Option<PathBuf>,
}

impl StoreLocation {
    /// Name of the marker, which lies beside the folder of the store.
    pub const MARKER: &str = ".covey-snapshot-disk";

    /// Returns a location without a marker.
    #[must_use]
    pub fn new(folder: PathBuf) -> Self {
        Self { folder, marker: None }
    }

    /// Returns the location below `parent`, the folder that has the marker.
    #[must_use]
    pub fn below(parent: &Path) -> Self {
        Self { folder: parent.join("content"), marker: Some(parent.join(Self::MARKER)) }
    }

    /// Returns the folder with the objects.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Checks that the disk is mounted.
    ///
    /// # Errors
    ///
    /// The marker is missing. The kind is never `NotFound`, which a scan takes for a deleted file.
    pub fn check(&self) -> io::Result<()> {
        match &self.marker {
            Some(marker) if !marker.is_file() => {
                let folder = marker.parent().unwrap_or(marker).display();
                Err(io::Error::other(format!("{folder} is missing: mount its disk")))
            }
            _ => Ok(()),
        }
    }
}
