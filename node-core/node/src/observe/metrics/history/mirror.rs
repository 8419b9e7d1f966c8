//! Protocol that keeps a byte-for-byte copy of another member's metric history.
//!
//! The files of a history only grow. The member with the copy therefore states where each of its
//! files ends, and the owner responds with the bytes that follow and with the files that have
//! expired. Neither side remembers anything, so an exchange may be lost or repeated.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read as _, Seek as _, SeekFrom},
    time::Duration,
};

use covey_types::certificate::Role;
use serde::{Deserialize, Serialize};

use super::{HistoryFile, HistoryTier, MetricHistory, frames};
use crate::rpc::PeerQuery;

/// Maximum bytes of file content in one response. Responses share the send queue with calls to
/// agents, and must not crowd them out.
const MAX_UPDATE_LEN: u64 = 256 << 10;
/// Maximum number of files in a copy. A history has at most 84.
const MAX_FILES: usize = 128;
/// Bytes at the end of a file that are compared: the checksum of its last frame.
const TAIL_LEN: u64 = 8;

/// Query for the parts of a member's history that a copy lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MirrorQuery {
    /// Whether only the files of the finest tier are compared. The files of the other tiers change
    /// only when a file of the finest tier expires.
    is_recent_only: bool,
    files: BTreeMap<HistoryFile, FileEnd>,
}

impl PeerQuery for MirrorQuery {
    const NAME: &'static str = "metric_mirror";
    const ROLE: Role = Role::Observer;
    /// Time for a full response over weak Wi-Fi.
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = MirrorUpdate;
}

/// Where a file of the copy ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct FileEnd {
    len: u64,
    /// The file's last bytes. If the owner has other bytes at this position, the files have
    /// diverged, for example because a power failure truncated one of them.
    tail: Vec<u8>,
}

/// Changes that bring a copy closer to its original.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MirrorUpdate {
    /// Files of the copy that the original no longer has.
    expired: Vec<HistoryFile>,
    parts: Vec<FilePart>,
    /// `true` if the copy equals the original after this update.
    pub(crate) is_complete: bool,
}

/// Bytes that replace the contents of a file from `offset` on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct FilePart {
    file: HistoryFile,
    offset: u64,
    bytes: Vec<u8>,
}

impl MetricHistory {
    /// Builds the query with which this copy asks the owner for what it lacks. If the previous
    /// update left the copy complete (`was_complete`), the query covers only the finest tier.
    pub(crate) fn mirror_query(&self, was_complete: bool) -> io::Result<MirrorQuery> {
        let mut files = BTreeMap::new();
        for file in self.newest_files(was_complete)? {
            let len = self.len_of(&[file]);
            files.insert(file, FileEnd { len, tail: self.tail(file, len)? });
        }

        Ok(MirrorQuery { is_recent_only: was_complete && !files.is_empty(), files })
    }

    /// Returns the parts of this history that a copy lacks, newest first.
    pub(crate) fn mirror_update(&self, query: &MirrorQuery) -> io::Result<MirrorUpdate> {
        let files = self.newest_files(query.is_recent_only)?;
        let expired: Vec<_> = query
            .files
            .keys()
            .copied()
            .filter(|file| !files.contains(file))
            .collect();

        // The expired file was merged into a tier that this query does not cover. An empty,
        // incomplete update makes the next query cover all tiers.
        if query.is_recent_only && !expired.is_empty() {
            return Ok(MirrorUpdate::default());
        }

        let mut parts = Vec::new();
        let mut room = MAX_UPDATE_LEN;
        for file in files {
            let offset = match query.files.get(&file) {
                Some(end) if self.tail(file, end.len)? == end.tail => end.len,
                // The copy lacks the file, or has diverged from it.
                _ => 0,
            };

            let bytes = self.read_part(file, offset, room)?;
            room -= bytes.len() as u64;
            if !bytes.is_empty() {
                parts.push(FilePart { file, offset, bytes });
            }
        }

        // If the size limit was not reached, nothing had to be left out.
        Ok(MirrorUpdate { expired, parts, is_complete: room > 0 })
    }

    /// Applies an update to this copy. Fails if the copy would exceed the limits of a history.
    pub(crate) fn apply(&self, update: &MirrorUpdate) -> io::Result<()> {
        for file in &update.expired {
            fs::remove_file(self.path(*file))?;
        }

        fs::create_dir_all(&self.folder)?;
        for part in &update.parts {
            // Don't let the owner fill our disk. A valid history stays below three times `max_len`:
            // the limits of its tiers add up to twice that, and each tier's current file comes on
            // top.
            let is_recent_only = false;
            let files = self.newest_files(is_recent_only)?;
            if files.len() >= MAX_FILES || self.len_of(&files) > 3 * self.max_len {
                return Err(io::ErrorKind::QuotaExceeded.into());
            }

            frames::write_from(&self.path(part.file), part.offset, &part.bytes)?;
        }

        Ok(())
    }

    /// Returns the files of all tiers, or only of the finest tier, newest first.
    fn newest_files(&self, is_recent_only: bool) -> io::Result<Vec<HistoryFile>> {
        let mut files = Vec::new();
        for tier in HistoryTier::ALL {
            if tier == HistoryTier::Slices || !is_recent_only {
                files.extend(self.files(tier)?.into_iter().rev());
            }
        }
        Ok(files)
    }

    /// Reads the last bytes before `end`.
    fn tail(&self, file: HistoryFile, end: u64) -> io::Result<Vec<u8>> {
        self.read_part(file, end.saturating_sub(TAIL_LEN), end.min(TAIL_LEN))
    }

    fn read_part(&self, file: HistoryFile, offset: u64, max_len: u64) -> io::Result<Vec<u8>> {
        let mut file = fs::File::open(self.path(file))?;
        file.seek(SeekFrom::Start(offset))?;

        let mut bytes = Vec::new();
        file.take(max_len).read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}
