//! The demo's temporary folder, which contains the data folders of its nodes.
//!
//! The path is fixed for each user. That lets commands find the running demo, and lets the next
//! demo delete files that were left behind when the real computer lost power.

use std::{
    env, fs, io,
    path::{self, Path, PathBuf},
    time::Duration,
};

use covey_node::{
    control::endpoint::Endpoint,
    driver::{Holder, Lock, LockFailure},
};
use covey_os::folder;

use super::{
    cannot,
    process::{SETUP_TIMEOUT, retry},
};
use crate::{CliError, CliResult, client::Client};

/// Time for the system to release the lock of a killed process.
const UNLOCK_TIME: Duration = Duration::from_secs(3);

/// The demo's folder, locked by this process.
#[derive(Debug)]
pub(super) struct DemoFolder {
    pub(super) path: PathBuf,
    _lock: Lock,
}

impl DemoFolder {
    /// Creates and locks the folder; returns `None` if another process holds it.
    pub(super) fn try_lock() -> CliResult<Option<Self>> {
        let path = path();
        let unusable = |error: io::Error| {
            let path = path.display();
            CliError::Failed(format!("cannot use {path}: {error}; set TMPDIR to another folder"))
        };

        // The path is predictable, so another user may have created it first.
        if fs::symlink_metadata(&path).is_err() {
            folder::create_private(&path).map_err(unusable)?;
        }
        folder::check_private(&path).map_err(unusable)?;

        match Lock::take(&path) {
            // A demo that was just ending may have deleted the lock file after we opened it. A lock
            // on a deleted file keeps nobody out, so this attempt counts as failed.
            Ok(_lock) if Holder::find(&path).is_none() => Ok(None),
            Ok(lock) => Ok(Some(Self { path, _lock: lock })),
            Err(LockFailure::Held(_)) => Ok(None),
            Err(LockFailure::Io(error)) => Err(unusable(error)),
        }
    }

    /// Deletes the nodes' data folders, waiting for any node that is still running.
    pub(super) async fn clear(&self) -> CliResult<()> {
        retry(SETUP_TIMEOUT, || async {
            remove_subfolders(&self.path).map_err(cannot("delete the demo"))
        })
        .await
    }

    pub(super) async fn remove(self) -> CliResult<()> {
        self.clear().await?;
        folder::remove(&self.path).map_err(cannot("delete the demo"))
    }
}

/// Deletes the data folders in `parent`, and fails at the first one that a node still has locked.
fn remove_subfolders(parent: &Path) -> io::Result<()> {
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if !entry.file_type()?.is_dir() {
            continue;
        }

        if let Some(holder) = Holder::find(&entry.path()) {
            return Err(io::Error::other(format!("{holder} still runs")));
        }
        folder::remove(&entry.path())?;
    }

    Ok(())
}

/// Returns the path of this user's demo folder.
pub(super) fn path() -> PathBuf {
    let user = folder::own_user().map(|user| format!("-{user}")).unwrap_or_default();
    let path = env::temp_dir().join(format!("covey-demo{user}"));
    path::absolute(&path).unwrap_or(path)
}

/// Returns a client of the running demo.
pub(super) fn client() -> CliResult<Client> {
    let path = path();
    folder::check_private(&path).map_err(|_| CliError::NoDemo)?;
    Client::find(&path).map_err(|_| CliError::NoDemo)
}

/// Returns the port of the running demo.
pub(super) fn port() -> CliResult<u16> {
    // A killed demo can leave its endpoint file behind, so first check that a demo runs.
    drop(client()?);
    port_in(&path()).ok_or(CliError::NoDemo)
}

/// Returns the port from the endpoint file, `control.json`, in `folder`.
pub(super) fn port_in(folder: &Path) -> Option<u16> {
    let Ok(Some(endpoint)) = Endpoint::find(folder) else {
        return None;
    };
    let port = endpoint.url.rsplit(':').next()?;
    port.parse().ok()
}

/// Deletes the folder after the demo was killed, unless a new demo has taken it over.
///
/// This is the whole job of the `cleanup` child process.
pub(super) async fn clean_up_after_parent() -> CliResult<()> {
    crate::parent::ended().await;

    // A lock that stays held belongs to a new demo. This process then exits with success.
    let demo_folder =
        retry(UNLOCK_TIME, || async { DemoFolder::try_lock()?.ok_or(CliError::Exit(0)) }).await?;
    demo_folder.remove().await
}
