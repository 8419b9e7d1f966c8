//! Operations that each kind of target provides, and helpers for implementing them.

use std::{error::Error, ops::Range, time::Duration};

use bytes::Bytes;
use covey_os::{clock, entropy};
use covey_types::{Wall, backup::target::BackupTarget};

use super::{Result, StorageError, StoredFile};

/// Path of the repository's own folder.
pub(super) const ROOT: &str = "";
/// File with the id of the repository. It is the last file that set-up writes.
pub(super) const CONFIG: &str = "config";
/// Folder of the keys. Only set-up creates it, so it shows that the repository's disk is present.
pub(super) const KEYS: &str = "keys";
/// Folder of the packs, which lie in subfolders named after their first two digits.
pub(super) const PACKS: &str = "data";
/// Folder of files that are being written. restic never looks into it.
pub(super) const TEMPORARY: &str = "tmp";
/// Folders in the root of a repository.
pub(super) const FOLDERS: [&str; 6] = [KEYS, PACKS, "index", "locks", "snapshots", TEMPORARY];

/// Time in which a server must accept a connection.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time without any answer after which a connection counts as lost. A sleeping disk spins up
/// within it.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(90);

/// Single attempts at operations on a target. Paths are relative to the repository, with `/`
/// between their parts. A path that does not exist gives [`StorageError::NotFound`].
pub(super) trait Adapter: Send + Sync + 'static {
    /// Creates the root and [`FOLDERS`], unless folders appear with their first file.
    async fn create(&self) -> Result<()> {
        Ok(())
    }

    /// Lists the files and folders in `folder`; for [`PACKS`], the files in its subfolders.
    async fn list(&self, folder: &str) -> Result<Vec<StoredFile>>;

    /// Reads a file, or as much of `range` as it has.
    async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes>;

    /// Writes a file atomically and durably.
    async fn write(&self, path: &str, content: Bytes) -> Result<()>;

    /// Removes a file.
    async fn remove(&self, path: &str) -> Result<()>;

    /// Returns the target, if its credentials have changed.
    fn renewed_target(&self) -> Option<BackupTarget> {
        None
    }
}

/// Returns the path for a new temporary file. Its name holds the time, because not every listing
/// has one.
pub(super) fn temporary_path() -> Result<String> {
    let random = entropy::bytes::<8>().map_err(|error| StorageError::Other(error.to_string()))?;
    Ok(format!("{TEMPORARY}/covey-{}-{}", clock::wall().0, hex::encode(random)))
}

/// Returns the time at which a temporary file was begun; `None` for a file of another program.
pub(super) fn temporary_since(name: &str) -> Option<Wall> {
    let (time, _) = name.strip_prefix("covey-")?.split_once('-')?;
    time.parse().ok().map(Wall)
}

/// Returns the folder that contains `path`.
pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or(ROOT, |(folder, _)| folder)
}

/// Iterates over the folders that lead to `path`, outermost first.
pub(super) fn folders_above(path: &str) -> impl Iterator<Item = &str> {
    let folders = path.match_indices('/').map(|(index, _)| path.split_at(index).0);
    folders.filter(|folder| !folder.is_empty())
}

/// Returns `true` if `name` consists of `digits` hexadecimal digits.
pub(super) fn is_hex(name: &str, digits: usize) -> bool {
    name.len() == digits && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the time limit of an upload whose progress cannot be seen. It only ends the wait for a
/// server that hangs, because TCP notices a dead connection much sooner.
pub(super) fn upload_timeout(content: &Bytes) -> Duration {
    const SLOWEST_BYTES_PER_SECOND: u64 = 4_000;

    STALL_TIMEOUT + Duration::from_secs(content.len() as u64 / SLOWEST_BYTES_PER_SECOND)
}

/// Waits for `future`, and reports the target as unreachable after `timeout`.
pub(super) async fn within<T>(timeout: Duration, future: impl Future<Output = T>) -> Result<T> {
    tokio::time::timeout(timeout, future).await.map_err(|_| no_answer())
}

/// Returns the error for a target that stays silent.
pub(super) fn no_answer() -> StorageError {
    StorageError::Unreachable("it doesn't answer".to_owned())
}

/// Reports the target as unreachable, with the innermost cause of `error`.
pub(super) fn unreachable(error: impl Error) -> StorageError {
    let mut cause: &dyn Error = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    StorageError::Unreachable(cause.to_string())
}
