//! Data folder of a starting node, and the reasons why a node does not start.

use std::{io, path::PathBuf};

use covey_database::StoreError;
use covey_net::NetError;
use covey_os::{entropy::EntropyError, folder};
use covey_runner::SampleError;

use super::{
    identity::IdentityError,
    lock::{Holder, Lock, LockFailure},
    quarantine, reserve_file,
};
use crate::StartOptions;

/// Reason why a node did not start. Nothing runs and nothing listens; the data folder is unchanged,
/// except for a possible new identity, an empty store, and a migration that the next start undoes.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Stop the other instance, or use another profile.
    #[error("the data folder {} is used by another instance ({holder})", path.display())]
    Locked { path: PathBuf, holder: Holder },
    /// Repair the folder's permissions, or choose another folder.
    #[error("the folder {} cannot be used", path.display())]
    Folder { path: PathBuf, source: io::Error },
    /// Start the version that wrote the folder, or choose another folder. Nothing was written.
    #[error(
        "the data folder {} was written by an older Covey (format {format}), and this version \
         cannot read it; nothing in it was changed. To keep using it, start the Covey that wrote \
         it. To start over, rename the folder; the files of your agents stay in its subfolder `data`",
        path.display()
    )]
    Outdated { path: PathBuf, format: i64 },
    /// The identity is unusable.
    #[error("this computer's identity cannot be loaded")]
    Identity(#[from] IdentityError),
    /// The store is unusable.
    #[error("Covey's database cannot be opened")]
    Store(#[from] StoreError),
    /// The networks did not start.
    #[error("Covey cannot open its network connections")]
    Net(#[from] NetError),
    /// The operating system is not supported.
    #[error(transparent)]
    Sample(#[from] SampleError),
    /// The system does not report the location of this executable.
    #[error("this program cannot find its own file")]
    Guard(#[source] io::Error),
    /// No random bytes are available.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

/// Name of the database file in the data folder.
pub(crate) const DATABASE: &str = "covey.db";

/// Prepares the data folder for use: creates it if needed, makes it private to this user, and locks
/// it against other processes.
pub(crate) fn open_folder(options: &StartOptions) -> Result<Lock, StartError> {
    let path = &options.data_dir;
    let folder_error = |source| StartError::Folder { path: path.clone(), source };

    // This check comes first, because even taking the lock writes to the folder.
    refuse_outdated(options)?;

    let others_had_access = folder::make_private(path).map_err(folder_error)?;
    if others_had_access {
        tracing::info!("access of other users to the data folder is removed");
    }

    // The folder contains a filler file, which reserves space so that a node can start on a full
    // disk. If that space is needed, free it now, because even taking the lock writes a file.
    if let Err(error) = reserve_file::release_if_needed(path) {
        tracing::warn!(%error, "the disk is full, and no reserved space can be freed");
    }

    let lock = Lock::take(path).map_err(|failure| match failure {
        LockFailure::Held(holder) => StartError::Locked { path: path.clone(), holder },
        LockFailure::Io(source) => folder_error(source),
    })?;

    // A later version may have migrated the folder, and failed to start.
    covey_database::undo_upgrade(path).map_err(folder_error)?;

    // If the identity file is gone, we start as a new node, which must not use the old node's data.
    quarantine::archive_lost_identity(options).map_err(folder_error)?;

    if let Err(error) = reserve_file::refill(path) {
        tracing::warn!(%error, "cannot reserve space for a start on a full disk");
    }

    Ok(lock)
}

/// Fails if a build from before the first release wrote the data folder.
pub(super) fn refuse_outdated(options: &StartOptions) -> Result<(), StartError> {
    match covey_database::outdated_format(&options.path(DATABASE)) {
        Some(format) => Err(StartError::Outdated { path: options.data_dir.clone(), format }),
        None => Ok(()),
    }
}
