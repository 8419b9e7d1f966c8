//! Files that a container wrote outside of its volumes.
//!
//! These files would be lost with the container, so the clean-up copies them before it removes the
//! container. We export the whole container and pick the files out of the archive. Asking for
//! single paths would have a side effect: Docker would mount the volumes again, and create every
//! mounted host folder that is missing.

use std::{
    collections::BTreeSet,
    io::{self, Read},
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::{Buf as _, Bytes};
use covey_os::{folder, task::spawn_blocking, volume};
use http_body_util::{BodyExt as _, Limited};
use hyper::Method;
use serde::Deserialize;
use serde_json::Value;
use tokio::{sync::mpsc, time::timeout};

use super::engine::{Engine, EngineError, no_response};

/// Label that lists the files copied into a container from its compose file, one per line.
pub(super) const INLINE_FILES_LABEL: &str = "covey.files";
/// Paths whose files are temporary by convention, or belong to the engine. `/tmp` is not among
/// them, because some servers keep their data there by default.
const TEMPORARY_PATHS: [&str; 7] =
    ["/dev", "/etc/mtab", "/proc", "/run", "/sys", "/var/cache", "/var/run"];
/// Like [`TEMPORARY_PATHS`], for names in any folder.
const TEMPORARY_NAMES: [&str; 2] = ["__pycache__", "docker-init"];
/// Folders that count as changed in most containers, even without a new file.
const TOUCHED_FOLDERS: [&str; 2] = ["/etc", "/tmp"];
/// Timeout for copying one container's files, long enough for some gigabytes on an SD card.
const COPY_TIMEOUT: Duration = Duration::from_hours(1);
/// Maximum size of a list of changes in bytes: about half a million paths.
const MAX_CHANGES_LEN: usize = 64 << 20;
/// Bytes that are copied even to a disk that is almost full, so that containers do not pile up.
const SMALL_COPY_SIZE: u64 = 1 << 20;
/// Number of downloaded pieces of the archive that may queue up while the disk is busy.
const QUEUE_CAPACITY: usize = 8;

/// Difference between a container and its image.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct PathChange {
    path: PathBuf,
    /// 0 if the path was modified, 1 if it was added, and 2 if it was deleted.
    kind: u8,
}

/// Blocking reader of an export.
#[derive(Debug)]
struct ExportReader {
    parts: mpsc::Receiver<Bytes>,
    /// Unread rest of the latest part.
    current: Bytes,
}

impl Engine {
    /// Copies the files that an ended container wrote to the new folder `target`. Returns their
    /// size in bytes.
    pub(super) async fn copy_written_files(&self, id: &str, target: PathBuf) -> io::Result<u64> {
        let copy = async {
            let paths = match self.written_paths(id).await {
                Ok(paths) if !paths.is_empty() => paths,
                Ok(_) | Err(EngineError::Missing(_)) => return Ok(0),
                Err(error) => return Err(io::Error::other(error)),
            };

            let (sender, parts) = mpsc::channel(QUEUE_CAPACITY);
            let extraction = spawn_blocking(move || {
                folder::create_private(&target)?;
                let source = ExportReader { parts, current: Bytes::new() };
                covey_blobs::extract_files(source, paths, &target, max_size(&target))
            });
            let export = self.export(id, sender).await;
            let size = extraction.await?;

            // A failed export also breaks the extraction, so its error is the one to report.
            export.map_err(io::Error::other)?;
            size
        };

        timeout(COPY_TIMEOUT, copy).await?
    }

    /// Returns the paths that a container wrote outside of its mounts, without the leading `/`.
    pub(super) async fn written_paths(&self, id: &str) -> Result<BTreeSet<PathBuf>, EngineError> {
        let description: Value = self.get(&format!("/containers/{id}/json")).await?;

        let response = self
            .request(Method::GET, &format!("/containers/{id}/changes"), None)
            .await?;
        let body = Limited::new(response.into_body(), MAX_CHANGES_LEN).collect().await;
        let changes: Option<Vec<PathChange>> =
            serde_json::from_slice(&body.map_err(no_response)?.to_bytes()).map_err(no_response)?;

        // The engine also lists mount points and inline files, which the container did not write.
        let mut mounts: Vec<&str> = Vec::new();
        if let Some(Value::Array(entries)) = description.get("Mounts") {
            mounts.extend(entries.iter().filter_map(|mount| mount.get("Destination")?.as_str()));
        }
        let inline_files = description.pointer(&format!("/Config/Labels/{INLINE_FILES_LABEL}"));
        if let Some(Value::String(paths)) = inline_files {
            mounts.extend(paths.lines());
        }

        Ok(files_worth_saving(&changes.unwrap_or_default(), &mounts))
    }

    /// Streams the container's files to `sender` as a tar archive. Stops early if the receiver is
    /// dropped.
    async fn export(&self, id: &str, sender: mpsc::Sender<Bytes>) -> Result<(), EngineError> {
        let path = format!("/containers/{id}/export");
        let mut body = self.request(Method::GET, &path, None).await?.into_body();

        while let Some(frame) = body.frame().await {
            let Ok(bytes) = frame.map_err(no_response)?.into_data() else {
                continue;
            };
            if sender.send(bytes).await.is_err() {
                break;
            }
        }
        Ok(())
    }
}

impl Read for ExportReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.current.is_empty()
            && let Some(part) = self.parts.blocking_recv()
        {
            self.current = part;
        }
        (&mut self.current).reader().read(buffer)
    }
}

/// Picks the changed files that may be user data, and returns their paths without the leading `/`.
fn files_worth_saving(changes: &[PathChange], mounts: &[&str]) -> BTreeSet<PathBuf> {
    const DELETED: u8 = 2;

    // The list does not say which paths are folders, but the parent of any other entry is a folder.
    let parents = changes.iter().filter_map(|change| change.path.parent());
    let known_folders = mounts.iter().copied().chain(TOUCHED_FOLDERS).map(Path::new);
    let folders: BTreeSet<&Path> = parents.chain(known_folders).collect();

    let mut files = BTreeSet::new();
    for change in changes {
        let path = change.path.as_path();
        if change.kind != DELETED && !folders.contains(path) && !is_temporary(path) {
            files.insert(path.trim_prefix("/").to_owned());
        }
    }
    files
}

fn is_temporary(path: &Path) -> bool {
    TEMPORARY_PATHS.iter().any(|temporary| path.starts_with(temporary))
        || path
            .iter()
            .any(|part| TEMPORARY_NAMES.iter().any(|name| part == *name))
}

/// Returns how many bytes may be copied to `target`. A part of the disk, its *reserve*, has to stay
/// free, so that snapshots still have room.
fn max_size(target: &Path) -> u64 {
    // If the free space is unknown, the copy is not limited.
    let (free, capacity) = volume::usable_room(target).unwrap_or((u64::MAX, 0));
    free.saturating_sub(volume::reserve(capacity)).max(SMALL_COPY_SIZE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_and_temporary_files_are_not_selected() {
        let paths = ["/app", "/app/data", "/app/db", "/app/__pycache__/a", "/etc", "/run/a.pid"];
        let changes = paths.map(|path| PathChange { path: path.into(), kind: 1 });

        assert_eq!(files_worth_saving(&changes, &["/app/data"]), BTreeSet::from(["app/db".into()]));
    }
}
