//! Errors of the store.
//!
//! The errors distinguish a damaged file from a disk that refuses access, because the remedies
//! differ: a damaged file has to be *quarantined* (moved aside, and replaced by an empty database),
//! whereas a disk may recover.

use std::path::{Path, PathBuf};

use covey_os::volume::VolumeRefusal;

use super::sql;

/// Primary result codes of SQLite for a damaged file.
const CORRUPT: u32 = 11;
const NOT_A_DATABASE: u32 = 26;

/// Error of opening a store; the file is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The file is damaged. After a quarantine and a restart, the other members refill the shared
    /// data.
    #[error(
        "the database {} is damaged; run `covey node store quarantine`, and other members refill it, \
         if there are any",
        path.display()
    )]
    Damaged {
        path: PathBuf,
        #[source]
        source: Damage,
    },
    /// Another version of Covey wrote the file: start that version.
    #[error(
        "{} has format {found}, and this version of Covey reads only format {known}: start the \
         Covey that wrote it, or see `covey node store refill --help`",
        path.display()
    )]
    Format { path: PathBuf, found: i64, known: i64 },
    /// The disk has no room for a migration: free some space.
    #[error(
        "converting {} to the format of this version needs {} MiB of free space, and the disk has \
         {} MiB: free some space, and try again",
        path.display(),
        needed_bytes.div_ceil(1 << 20),
        free_bytes >> 20
    )]
    NoRoom { path: PathBuf, needed_bytes: u64, free_bytes: u64 },
    /// The file cannot be read or written: check its permissions and the space on its disk.
    #[error("the database {} cannot be used", path.display())]
    Unusable {
        path: PathBuf,
        #[source]
        source: sql::Error,
    },
}

/// Way in which a database file is damaged.
#[derive(Debug, thiserror::Error)]
pub enum Damage {
    /// SQLite cannot read the file.
    #[error(transparent)]
    File(sql::Error),
    /// A page or an event is damaged.
    #[error("{0}")]
    Page(String),
    /// The file is missing or empty, although the node has stored data in it before.
    #[error("its content is lost")]
    Gone,
    /// The file has lost recent writes. This shows in the recovery file beside it, which records
    /// how far the database had got.
    #[error("it is older than the recovery file")]
    Older,
    /// A row does not match its table.
    #[error("a row of table {table} is corrupt")]
    Row { table: &'static str },
}

/// Reason for rejected writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreFault {
    /// The disk accepts no writes; the store resumes once the disk does.
    Refused(VolumeRefusal),
    /// The file is damaged: see [`StoreError::Damaged`].
    Damaged { reason: String },
}

/// Error of reading stored events. Nothing changed.
#[derive(Debug, thiserror::Error)]
pub enum EventReadError {
    /// The disk or the file is damaged: the node can run without its history.
    #[error("events cannot be read")]
    Database(#[from] sql::Error),
    /// A row is not an event: the file is damaged.
    #[error("a stored event is not what was written")]
    Row,
}

/// Damaged row of the named table.
#[derive(Debug)]
pub(super) struct BadRow(pub &'static str);

impl StoreError {
    /// Classifies an error of SQLite as a damaged or an unusable file.
    pub(super) fn from_sql(path: &Path, source: sql::Error) -> Self {
        let path = path.to_owned();
        if is_damage(&source) {
            Self::Damaged { path, source: Damage::File(source) }
        } else {
            Self::Unusable { path, source }
        }
    }

    pub(super) fn row(path: &Path, BadRow(table): BadRow) -> Self {
        Self::Damaged { path: path.to_owned(), source: Damage::Row { table } }
    }
}

impl EventReadError {
    /// Describes the damage, if the error is due to damage.
    pub(super) fn damage(&self) -> Option<String> {
        match self {
            Self::Database(error) if is_damage(error) => Some(error.to_string()),
            Self::Database(_) => None,
            Self::Row => Some(self.to_string()),
        }
    }
}

impl From<BadRow> for EventReadError {
    fn from(_: BadRow) -> Self {
        Self::Row
    }
}

/// Returns `true` if SQLite found the file damaged.
pub(super) fn is_damage(error: &sql::Error) -> bool {
    let Some(code) = error.as_database_error().and_then(|error| error.code()) else {
        return false;
    };

    // SQLite reports extended result codes, whose lowest byte is the primary code.
    code.parse::<u32>()
        .is_ok_and(|code| matches!(code & 0xff, CORRUPT | NOT_A_DATABASE))
}
