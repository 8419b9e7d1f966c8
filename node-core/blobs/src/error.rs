//! Error of the content store.

use std::{
    io::{self, ErrorKind},
    path::Path,
};

use covey_types::{ContentId, content::ObjectId};

/// Error of an operation on the content store. A failed operation leaves the store unchanged,
/// except for objects that it has already added.
#[derive(Debug, thiserror::Error)]
pub enum ContentError {
    /// Content in use fills the quota. Remedy: raise the setting, or delete what uses the content.
    #[error(
        "the content store is full: it needs more than the {} MiB that the setting `content.quota` \
         allows",
        quota >> 20
    )]
    NoSpace {
        /// Quota, in bytes.
        quota: u64,
    },
    /// The write would use disk space that Covey leaves free (the *reserve*). Remedy: delete other
    /// files.
    #[error("the disk is almost full: Covey leaves its last {} MiB free", reserve >> 20)]
    Reserve {
        /// Size of the reserve, in bytes.
        reserve: u64,
    },
    /// The tree, or a part of it, is not in this store: fetch it from a member that has it.
    #[error("the content {0} is not completely on this node")]
    Missing(ContentId),
    /// An object's bytes do not match the hash that is its id, or are not the expected page.
    #[error("the object {0} is damaged")]
    Corrupt(ObjectId),
    /// The path leaves the folder, occurs twice, names a pipe or a device, or is invalid on
    /// Windows.
    #[error(
        "the path {path:?} cannot be stored: it has to be a file, folder or link, unique, inside \
         the folder, and have a name that this operating system allows"
    )]
    Path { path: String },
    /// The tree has no file or folder at the path.
    #[error("there is no file or folder {path:?}")]
    NoFile { path: String },
    /// Invalid glob pattern.
    #[error("the pattern {pattern:?} is invalid: {reason}")]
    Pattern { pattern: String, reason: &'static str },
    /// The disk failed, or is full.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl ContentError {
    /// Adds the path of a file to an I/O error.
    pub(crate) fn at(self, path: &Path) -> Self {
        let Self::Io(error) = self else { return self };
        io::Error::new(error.kind(), format!("{}: {error}", path.display())).into()
    }

    /// Returns `true` if the quota or the disk has no room.
    #[must_use]
    pub fn is_full(&self) -> bool {
        match self {
            Self::NoSpace { .. } | Self::Reserve { .. } => true,
            Self::Io(error) => {
                matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
            }
            _ => false,
        }
    }
}
