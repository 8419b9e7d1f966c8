//! Quarantines data with which a node cannot start: a damaged database, stores written by a newer
//! version of Covey, or data whose identity file (the node's private key) is lost.
//!
//! To quarantine data is to move it aside, so that the node can start with empty stores while a
//! person can still inspect the old ones. We hold the data folder's lock during the move, so no
//! node can be using the files.

use std::{fs, io, path::PathBuf};

use covey_database::{QuarantineDatabaseError, QuarantinedDatabase};
use covey_os::{clock, profile::IDENTITY};
use covey_types::NodeId;

use super::{
    StartError,
    folder::{DATABASE, open_folder},
    identity,
};
use crate::StartOptions;

/// Reason why a database was not quarantined.
#[derive(Debug, thiserror::Error)]
pub enum StoreQuarantineError {
    /// The data folder or the identity is unusable, for instance because the node still runs.
    /// Nothing changed.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The quarantine failed.
    #[error(transparent)]
    Quarantine(#[from] QuarantineDatabaseError),
}

/// Quarantines the damaged database of a data folder. The next start creates an empty one, which
/// the other members refill.
///
/// # Errors
///
/// See [`StoreQuarantineError`].
pub async fn quarantine_database(
    options: &StartOptions,
) -> Result<QuarantinedDatabase, StoreQuarantineError> {
    // Without this check, `load_or_create` would create an identity in a folder that has none.
    let identity = options.path(IDENTITY);
    if !identity.exists() {
        return Err(QuarantineDatabaseError::NotDamaged.into());
    }

    let _lock = open_folder(options)?;
    let key = identity::load_or_create(&identity).map_err(StartError::from)?;
    let me = NodeId(key.verifying_key().to_bytes());

    Ok(covey_database::quarantine_database(&options.path(DATABASE), me, clock::wall()).await?)
}

/// Moves the stores that a later version wrote to a new folder, and returns that folder. The next
/// start creates empty stores, which the members refill.
///
/// # Errors
///
/// See [`StoreQuarantineError`].
pub async fn quarantine_later_stores(
    options: &StartOptions,
) -> Result<PathBuf, StoreQuarantineError> {
    let identity = options.path(IDENTITY);
    if !identity.exists() {
        return Err(QuarantineDatabaseError::NotLater.into());
    }

    let _lock = open_folder(options)?;
    let key = identity::load_or_create(&identity).map_err(StartError::from)?;
    let me = NodeId(key.verifying_key().to_bytes());

    let database = options.path(DATABASE);
    let group = options.path("group");
    let target = options.path(&format!("later-version-{}", clock::wall().0));
    covey_database::quarantine_later_stores(&database, &group, me, &target).await?;

    Ok(target)
}

/// Entries of the data folder that belong to one node identity, and that a new node must not
/// inherit. Everything else, such as the lock and the endpoint file, stays where it is.
const IDENTITY_FILES: [&str; 15] = [
    "covey.db",
    "covey.db-wal",
    "covey.db-shm",
    "recovery",
    "settings",
    "group",
    "market",
    "archive",
    "measures",
    "agents",
    "logs",
    "content",
    "jobs",
    "data",
    "disks.json",
];

/// Moves the data of a lost identity to a separate folder, so that a new node can start. Nothing is
/// deleted.
///
/// The caller holds the lock of the folder.
pub(super) fn archive_lost_identity(options: &StartOptions) -> io::Result<()> {
    if options.path(IDENTITY).exists() {
        return Ok(());
    }

    let has_old_data = IDENTITY_FILES.iter().any(|name| options.path(name).exists());
    if !has_old_data {
        return Ok(());
    }

    let folder = options.path(&format!("without-identity-{}", clock::wall().0));
    fs::create_dir(&folder)?;
    for name in IDENTITY_FILES {
        let path = options.path(name);
        if path.exists() {
            fs::rename(path, folder.join(name))?;
        }
    }

    let folder = folder.display();
    tracing::warn!(%folder, "the identity is gone: a new node begins, the old data was moved");
    Ok(())
}
