//! File operations on one SFTP connection.
//!
//! They use the raw requests of `russh-sftp`, so that many can be in flight. The library neither
//! fails waiting requests when the connection ends, nor has a timeout that suits a long queue on a
//! slow uplink. [`Session::send`] does both.

use std::{
    collections::HashMap,
    ops::Range,
    pin::pin,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use bytes::Bytes;
use covey_types::backup::target::{BackupTarget, SftpAddress};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use russh::ChannelMsg;
use russh_sftp::{
    client::{RawSftpSession, error::Error as SftpError, rawsession::SftpResult},
    extensions::{FSYNC, HardlinkExtension, STATVFS},
    protocol::{FileAttributes, OpenFlags, Packet, StatusCode},
};
use tokio::time::{Instant, timeout};

use super::login::{Ssh, log_in};
use crate::storage::{
    Result, StorageError, StoredFile,
    adapter::{ROOT, STALL_TIMEOUT, folders_above, no_answer, parent, unreachable, within},
};

/// Bytes in one read or write. Every server must accept this size.
const CHUNK_LEN: usize = 32 << 10;
/// Requests in flight for one file: 2 MiB, which fills 300 Mbit/s at a round trip of 50 ms.
const PIPELINE_DEPTH: usize = 64;
/// Limit for a request that stays unanswered while the server answers others.
const REQUEST_TIMEOUT: Duration = Duration::from_hours(1);
/// Extension of OpenSSH that replaces a file atomically, and needs no hard links.
const POSIX_RENAME: &str = "posix-rename@openssh.com";

/// Connection to an SFTP server. Paths are relative to the repository.
pub(super) struct Session {
    sftp: RawSftpSession,
    ssh: Ssh,
    /// Path of the repository on the server, with a slash at its end.
    root: String,
    extensions: HashMap<String, String>,
    last_answer: Mutex<Instant>,
    has_failed: AtomicBool,
}

impl Session {
    /// Connects, logs in and starts SFTP.
    pub(super) async fn open(address: &SftpAddress, target: &BackupTarget) -> Result<Self> {
        let ssh = within(STALL_TIMEOUT, Box::pin(log_in(address, target))).await??;
        let sftp = within(STALL_TIMEOUT, start_sftp(&ssh)).await??;
        sftp.set_timeout(REQUEST_TIMEOUT.as_secs());
        let version = within(STALL_TIMEOUT, sftp.init()).await?.map_err(unreachable)?;

        Ok(Self {
            sftp,
            ssh,
            root: format!("{}/", address.path.trim_end_matches('/')),
            extensions: version.extensions,
            last_answer: Mutex::new(Instant::now()),
            has_failed: AtomicBool::new(false),
        })
    }

    /// Returns `true` if a new session is needed.
    pub(super) fn is_lost(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed) || self.ssh.is_closed()
    }

    /// Returns `true` if a file or folder exists.
    pub(super) async fn exists(&self, path: &str) -> Result<bool> {
        match self.ask(path, self.sftp.stat(self.locate(path))).await {
            Err(StorageError::NotFound(_)) => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Returns the length of a file.
    pub(super) async fn size(&self, path: &str) -> Result<u64> {
        let reply = self.ask(path, self.sftp.stat(self.locate(path))).await?;
        reply
            .attrs
            .size
            .ok_or_else(|| StorageError::Other(format!("{path} has no size")))
    }

    /// Creates the repository's folder and those above it.
    pub(super) async fn create_root(&self) -> Result<()> {
        // Most of the folders exist, and servers differ in how they refuse those.
        for folder in folders_above(&self.root) {
            let private = FileAttributes { permissions: Some(0o700), ..FileAttributes::empty() };
            let _ = self.ask(ROOT, self.sftp.mkdir(folder, private)).await;
        }

        if !self.exists(ROOT).await? {
            return Err(StorageError::Unusable(format!(
                "can't create {} on the server. Check the path, and that the user may write \
                 there. On many NAS systems, the path starts with the name of a shared folder",
                self.root
            )));
        }
        Ok(())
    }

    /// Creates a folder in the repository, unless it exists.
    pub(super) async fn create_folder(&self, path: &str) -> Result<()> {
        // The library's default attributes would ask for the owner root and the mode 777.
        match self
            .ask(path, self.sftp.mkdir(self.locate(path), FileAttributes::empty()))
            .await
        {
            Ok(_) => self.sync_folder(parent(path)).await,
            Err(_) if self.exists(path).await? => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Lists the files and folders in a folder.
    pub(super) async fn list(&self, path: &str) -> Result<Vec<StoredFile>> {
        let handle = self.ask(path, self.sftp.opendir(self.locate(path))).await?.handle;

        self.close_after(path, &handle, async {
            let mut files = Vec::new();
            while let Some(batch) = self.send(path, self.sftp.readdir(&handle)).await? {
                for file in batch.files {
                    if !matches!(file.filename.as_str(), "." | "..") {
                        files.push(StoredFile { size: file.attrs.len(), name: file.filename });
                    }
                }
            }
            Ok(files)
        })
        .await
    }

    /// Reads as much of `range` as the file has.
    pub(super) async fn read(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        let handle = self.open_file(path, OpenFlags::READ).await?;

        let content = stream::iter(range.clone().step_by(CHUNK_LEN))
            .map(|start| start..range.end.min(start.saturating_add(CHUNK_LEN as u64)))
            .map(|chunk| self.read_chunk(path, &handle, chunk))
            .buffered(PIPELINE_DEPTH)
            .try_concat();
        Ok(self.close_after(path, &handle, content).await?.into())
    }

    /// Writes a new file, and flushes it to the disk if the server can.
    pub(super) async fn write(&self, path: &str, content: &[u8]) -> Result<()> {
        let flags = OpenFlags::WRITE | OpenFlags::CREATE | OpenFlags::TRUNCATE;
        let handle = self.open_file(path, flags).await?;

        self.close_after(path, &handle, async {
            let offsets = (0_u64..).step_by(CHUNK_LEN);
            let mut writes = stream::iter(offsets.zip(content.chunks(CHUNK_LEN)))
                .map(|(offset, chunk)| {
                    self.ask(path, self.sftp.write(&handle, offset, chunk.to_vec()))
                })
                .buffered(PIPELINE_DEPTH);
            while writes.try_next().await?.is_some() {}

            if self.extensions.contains_key(FSYNC) {
                self.ask(path, self.sftp.fsync(&handle)).await?;
            }
            Ok(())
        })
        .await
    }

    /// Gives a file its final name.
    pub(super) async fn rename(&self, from: &str, to: &str) -> Result<()> {
        let (oldpath, newpath) = (self.locate(from), self.locate(to));
        if !self.extensions.contains_key(POSIX_RENAME) {
            return self.ask(to, self.sftp.rename(oldpath, newpath)).await.map(drop);
        }

        self.ask(to, async {
            // The library lacks this request, but that for a hard link has the same fields.
            let fields: Vec<u8> = HardlinkExtension { oldpath, newpath }.try_into()?;
            match self.sftp.extended(POSIX_RENAME, fields).await? {
                Packet::Status(status) if status.status_code == StatusCode::Ok => Ok(()),
                Packet::Status(status) => Err(SftpError::Status(status)),
                _ => Err(SftpError::UnexpectedPacket),
            }
        })
        .await
    }

    /// Removes a file.
    pub(super) async fn remove(&self, path: &str) -> Result<()> {
        self.ask(path, self.sftp.remove(self.locate(path))).await.map(drop)
    }

    /// Makes the entries of a folder durable. OpenSSH can open a folder as a file for this; the
    /// refusal of another server is no error.
    pub(super) async fn sync_folder(&self, path: &str) -> Result<()> {
        if self.extensions.contains_key(FSYNC)
            && let Ok(handle) = self.open_file(path, OpenFlags::READ).await
        {
            let _ = self
                .close_after(path, &handle, self.ask(path, self.sftp.fsync(&handle)))
                .await;
        }

        if self.is_lost() { Err(no_answer()) } else { Ok(()) }
    }

    /// Returns the state of the server's disk that explains a failed write of `length` bytes.
    pub(super) async fn disk_fault(&self, length: u64) -> Option<StorageError> {
        const READ_ONLY_FLAG: u64 = 1;
        /// Space that other failed writes may have freed in the meantime.
        const MARGIN: u64 = 64 << 20;

        self.extensions.get(STATVFS)?;
        let disk = self.ask(ROOT, self.sftp.statvfs(&self.root)).await.ok()?;
        if disk.flags & READ_ONLY_FLAG != 0 {
            return Some(StorageError::ReadOnly);
        }

        let free = disk.blocks_avail.saturating_mul(disk.fragment_size);
        (free < length + MARGIN).then_some(StorageError::Full)
    }

    fn locate(&self, path: &str) -> String {
        format!("{}{path}", self.root)
    }

    async fn open_file(&self, path: &str, flags: OpenFlags) -> Result<String> {
        let request = self.sftp.open(self.locate(path), flags, FileAttributes::empty());
        Ok(self.ask(path, request).await?.handle)
    }

    /// Reads one chunk. A server may return less than was asked for, even before the end.
    async fn read_chunk(&self, path: &str, handle: &str, mut range: Range<u64>) -> Result<Vec<u8>> {
        let mut chunk = Vec::new();
        while !range.is_empty() {
            let length = u32::try_from(range.end - range.start).unwrap_or(u32::MAX);
            let reply = self.send(path, self.sftp.read(handle, range.start, length)).await?;
            let Some(reply) = reply.filter(|reply| !reply.data.is_empty()) else {
                break;
            };

            range.start += reply.data.len() as u64;
            chunk.extend(reply.data);
        }
        Ok(chunk)
    }

    /// Runs `work`, and closes `handle` in any case. Some servers report a failed write only then.
    async fn close_after<T>(
        &self,
        path: &str,
        handle: &str,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        // The library has garbled a binary handle, so the server would not recognise it.
        if handle.contains(char::REPLACEMENT_CHARACTER) {
            self.has_failed.store(true, Ordering::Relaxed);
            return Err(StorageError::Unusable(
                "Covey can't work with this SFTP server. Connect to it through rclone".to_owned(),
            ));
        }

        let result = work.await;
        let closed = self.ask(path, self.sftp.close(handle)).await;
        result.and_then(|value| closed.map(|_| value))
    }

    /// Sends a request that must not meet the end of a file.
    async fn ask<T>(&self, path: &str, request: impl Future<Output = SftpResult<T>>) -> Result<T> {
        self.send(path, request)
            .await?
            .ok_or_else(|| StorageError::Truncated(path.to_owned()))
    }

    /// Sends a request about `path`, and waits for as long as the server answers any request.
    /// Returns `None` at the end of a file or listing.
    async fn send<T>(
        &self,
        path: &str,
        request: impl Future<Output = SftpResult<T>>,
    ) -> Result<Option<T>> {
        let sent = Instant::now();
        let mut request = pin!(request);

        let reply = loop {
            let silence = sent.max(*self.last_answer.lock()).elapsed();
            if self.is_lost() || silence > STALL_TIMEOUT {
                break Err(SftpError::Timeout);
            }
            if let Ok(reply) = timeout(Duration::from_secs(1), &mut request).await {
                *self.last_answer.lock() = Instant::now();
                break reply;
            }
        };

        match reply {
            Ok(value) => Ok(Some(value)),
            Err(SftpError::Status(status)) if status.status_code == StatusCode::Eof => Ok(None),
            Err(SftpError::Status(status)) => {
                Err(refusal(status.status_code, &status.error_message, path))
            }
            Err(_) => {
                self.has_failed.store(true, Ordering::Relaxed);
                Err(StorageError::Unreachable("the connection was lost".to_owned()))
            }
        }
    }
}

/// Interprets the status with which the server has refused a request about `path`.
fn refusal(code: StatusCode, message: &str, path: &str) -> StorageError {
    const FULL: [&str; 4] = ["quota exceeded", "no space", "space limit", "disk full"];

    let lowercase = message.to_lowercase();
    match code {
        StatusCode::NoSuchFile => StorageError::NotFound(path.to_owned()),
        _ if FULL.iter().any(|words| lowercase.contains(words)) => StorageError::Full,
        StatusCode::PermissionDenied => StorageError::Denied,
        _ => StorageError::Other(format!(
            "\"{message:.200}\" for {path}. Check the server's disk, and the user's storage limit"
        )),
    }
}

/// Returns `true` if the `error` of an upload and the `removal` of its file point to a quota.
///
/// OpenSSH answers only "Failure", and reports the free space of the whole disk. Unlike a read-only
/// or dead disk, a quota still permits deletions.
pub(super) fn is_over_quota(error: &StorageError, removal: &Result<()>) -> bool {
    matches!(error, StorageError::Other(text) if text.starts_with("\"Failure\""))
        && matches!(removal, Ok(()) | Err(StorageError::NotFound(_)))
}

async fn start_sftp(ssh: &Ssh) -> Result<RawSftpSession> {
    let mut channel = ssh.channel_open_session().await.map_err(unreachable)?;
    channel.request_subsystem(true, "sftp").await.map_err(unreachable)?;

    loop {
        match channel.wait().await.ok_or_else(no_answer)? {
            ChannelMsg::Success => return Ok(RawSftpSession::new(channel.into_stream())),
            ChannelMsg::Failure => {
                return Err(StorageError::Unusable(
                    "the login worked, but SFTP is off. Turn it on in the server's settings"
                        .to_owned(),
                ));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(message: &str) -> StorageError {
        refusal(StatusCode::Failure, message, "tmp/a")
    }

    #[test]
    fn quota_counts_as_full_but_a_broken_disk_does_not() {
        assert_eq!(failure("Disk quota exceeded"), StorageError::Full);
        assert!(is_over_quota(&failure("Failure"), &Ok(())));

        assert!(!is_over_quota(&failure("Failure"), &Err(failure("Failure"))));
        assert!(!is_over_quota(&failure("Input/output error"), &Ok(())));
    }
}
