//! Persistent settings state of a node, stored in the data folder.
//!
//! With this file, a node starts with the last known settings of the cluster, even if no majority
//! is reachable. The file also keeps the changes that still wait for a majority.

use std::{fs, io, path::PathBuf};

use covey_cluster_logic::settings::Settings;
use covey_os::{task::spawn_blocking, volume};
use covey_types::{ClusterId, wire};
use serde::{Deserialize, Serialize};

use super::PendingChange;

/// Persistent settings state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredSettings {
    /// Cluster of the replicated settings.
    pub(super) cluster: Option<ClusterId>,
    /// Last known replicated settings.
    pub(super) replicated: Settings,
    /// Version up to which the changes made on this node have been recorded as events.
    pub(super) published: u64,
    /// Changes that wait for a majority, oldest first.
    pub(super) pending: Vec<PendingChange>,
}

/// File with the settings state.
#[derive(Clone, Debug)]
pub(crate) struct SettingsFile(PathBuf);

impl SettingsFile {
    /// Opens the file at `path`, and returns its content. A file that cannot be decoded is renamed
    /// to `*.damaged`, and the node starts with an empty state.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(crate) fn open(path: PathBuf) -> io::Result<(Self, StoredSettings)> {
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok((Self(path), StoredSettings::default()));
            }
            Err(error) => return Err(error),
        };

        let stored = match wire::decode(&bytes) {
            Ok(stored) => stored,
            Err(error) => {
                let quarantine_path = path.with_extension("damaged");
                tracing::warn!(%error, ?quarantine_path, "damaged settings cache is set aside");
                fs::rename(&path, quarantine_path)?;
                StoredSettings::default()
            }
        };

        Ok((Self(path), stored))
    }

    /// Fails if the file at `path` exists, and cannot be read or decoded. Changes nothing.
    pub(crate) fn check(path: &std::path::Path) -> io::Result<()> {
        match fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            bytes => wire::decode::<StoredSettings>(&bytes?)
                .map(drop)
                .map_err(io::Error::other),
        }
    }

    /// Replaces the content of the file, and returns once it is synced to disk.
    ///
    /// # Errors
    ///
    /// I/O errors; the file is unchanged.
    pub(super) async fn save(&self, stored: &StoredSettings) -> io::Result<()> {
        let path = self.0.clone();
        let bytes = wire::encode(stored);

        spawn_blocking(move || volume::replace_private(&path, &bytes))
            .await
            .map_err(io::Error::other)?
    }
}
