//! Check whether this version could start on a data folder, which another version may be using.
//!
//! The check follows the steps of a start, but takes no lock and changes nothing in the folder. It
//! is stricter than a start in one way: it also fails on files that a start would set aside. Its
//! time does not depend on the amount of snapshots, nor on the events unless a migration is due.

use std::{
    env, io,
    net::UdpSocket,
    path::{Path, PathBuf},
};

use covey_blobs::JournalDamage;
use covey_cluster_logic::settings::Values;
use covey_database::{Rehearsal, StoreError};
use covey_net::{NetError, Network};
use covey_os::profile::IDENTITY;
use covey_raft::{ConsensusError, RaftGroupId};
use covey_runner::Sampler;
use covey_types::NodeId;
use tempfile::TempDir;

use super::{DATABASE, Holder, StartError, folder::refuse_outdated, identity, restore_node};
use crate::{StartOptions, settings::SettingsFile};

/// Entries of the data folder without write access to which a start fails.
const WRITTEN_ENTRIES: [&str; 6] = ["lock", DATABASE, "group", "content", "market", "jobs"];

/// Reason why this version should not start on a data folder. Nothing changed.
#[derive(Debug, thiserror::Error)]
pub enum FolderCheckError {
    /// A start would fail with this error.
    #[error(transparent)]
    Start(#[from] StartError),
    /// Keep the version that wrote the file, which also repairs or reports damage.
    #[error("can't read {}", path.display())]
    File { path: PathBuf, source: io::Error },
    /// See `File`.
    #[error(transparent)]
    Raft(#[from] ConsensusError),
    /// Free some space, or set `TMPDIR`.
    #[error("the check can't copy files to {}; choose another folder with TMPDIR", path.display())]
    Scratch { path: PathBuf, source: io::Error },
}

impl FolderCheckError {
    /// Returns `true` if stored data is damaged, so that no other version could read it either.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Start(error) => matches!(error, StartError::Store(StoreError::Damaged { .. })),
            Self::File { source, .. } => {
                source.get_ref().is_some_and(|cause| cause.is::<JournalDamage>())
            }
            // The value has a valid checksum, so the version that wrote it may well decode it.
            Self::Raft(ConsensusError::Damaged { .. }) | Self::Scratch { .. } => false,
            Self::Raft(error) => error.is_damage(),
        }
    }
}

/// Checks whether a node could start with `options`, once no other node uses its folder and ports.
///
/// # Errors
///
/// See [`FolderCheckError`].
pub async fn check_folder(options: &StartOptions) -> Result<(), FolderCheckError> {
    let data = &options.data_dir;
    let folder_error = |source| StartError::Folder { path: data.clone(), source };
    if !data.try_exists().map_err(folder_error)? {
        return Ok(());
    }

    refuse_outdated(options)?;
    check_owner(data).map_err(folder_error)?;
    for path in WRITTEN_ENTRIES.map(|name| options.path(name)) {
        check_access(&path).map_err(|source| StartError::Folder { path, source })?;
    }

    // The ports cannot be tested, because the running node has them.
    for &ip in options.listen.iter().filter(|ip| !ip.is_unspecified()) {
        let error = |source| NetError::Listen { ip, port: 0, network: Network::Lobby, source };
        UdpSocket::bind((ip, 0)).map_err(error).map_err(StartError::from)?;
    }

    // Without an identity, a start moves all other data aside.
    let Some(key) = identity::read(&options.path(IDENTITY)).map_err(StartError::from)? else {
        return Ok(());
    };

    let scratch = create_scratch()?;
    let rehearsal = Rehearsal {
        path: &options.path(DATABASE),
        own_id: NodeId(key.verifying_key().to_bytes()),
        is_in_use: Holder::find(data).is_some(),
        scratch: scratch.path(),
    };
    let stored = covey_database::rehearse_open(rehearsal)
        .await
        .map_err(StartError::from)?;

    let path = options.path("settings");
    SettingsFile::check(&path).map_err(|source| FolderCheckError::File { path, source })?;
    covey_runner::check_records(data)
        .map_err(|(path, source)| FolderCheckError::File { path, source })?;

    // Only the state machine knows which Raft store is current. The others may be damaged.
    let Some(stored) = stored else { return Ok(()) };
    let (_, machine) = Sampler::new().map_err(StartError::from)?;
    let incarnation = stored.incarnation;
    let (_, node) = restore_node(options, stored, key, incarnation, machine, &Values::default())?;
    let group = RaftGroupId { cluster: node.cluster(), generation: node.generation() };
    let path = options.path("group").join(group.to_string());
    if path.exists() {
        covey_raft::check_store(&path)?;
    }
    Ok(())
}

/// Creates a private temporary folder. `/tmp` is the last choice, because it is often in memory.
fn create_scratch() -> Result<TempDir, FolderCheckError> {
    let mut builder = tempfile::Builder::new();
    builder.prefix("covey-check-");
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));

    if cfg!(target_os = "linux")
        && env::var_os("TMPDIR").is_none()
        && let Ok(scratch) = builder.tempdir_in("/var/tmp")
    {
        return Ok(scratch);
    }

    builder
        .tempdir()
        .map_err(|source| FolderCheckError::Scratch { path: env::temp_dir(), source })
}

/// Fails unless `folder` is a folder that this user can write to, and can make private.
fn check_owner(folder: &Path) -> io::Result<()> {
    let metadata = folder.metadata()?;
    if !metadata.is_dir() {
        return Err(io::ErrorKind::NotADirectory.into());
    }

    #[cfg(unix)]
    if Some(std::os::unix::fs::MetadataExt::uid(&metadata)) != covey_os::folder::own_user() {
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, "it belongs to another user"));
    }
    check_access(folder)
}

/// Fails if `path` exists, and this user cannot read and write it.
fn check_access(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    if path.try_exists()? {
        use rustix::fs::{Access, access};

        access(path, Access::READ_OK | Access::WRITE_OK)?;
    }

    #[cfg(not(unix))]
    path.try_exists()?;
    Ok(())
}
