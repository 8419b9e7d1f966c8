//! Metrics of the last day by minute, in hourly files.
//!
//! A file begins with a magic number that includes the format version. Each record has a length and
//! a checksum, and an invalid record ends the file. Files are not synced: a power failure may lose
//! the last seconds.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use covey_core::monitor::NodeMinute;
use covey_types::{alert::Subject, wire};

/// Maximum size of all files in bytes; beyond it, the oldest hours are deleted.
///
/// A minute of an agent takes 60 bytes when idle, and 350 at ten messages per second. A day takes
/// 11 MB for a node with 20 busy agents, and 86 MB with 1,000 idle agents. With 1,000 busy agents,
/// the files cover half a day.
pub const MAX_LEN: u64 = 256 << 20;

const MAGIC: &[u8; 8] = b"covey-m3";
/// Number of hours kept besides the current one.
const HOURS: u64 = 24;
/// Maximum length of a record in bytes, enough for more than 100,000 agents.
const MAX_MINUTE: usize = 64 << 20;

/// Hourly files in a folder.
#[derive(Clone, Debug)]
pub(super) struct MetricHistory {
    folder: PathBuf,
    max_len: u64,
}

impl MetricHistory {
    /// Returns the history in `folder`, which is created with the first record.
    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder, max_len: MAX_LEN }
    }

    #[cfg(test)]
    pub(super) fn with_max_len(self, max_len: u64) -> Self {
        Self { max_len, ..self }
    }

    /// Appends a minute, and deletes hours beyond the age and size limits.
    ///
    /// # Errors
    ///
    /// I/O errors; the minute is lost.
    pub(super) fn append(&self, minute: &NodeMinute) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        let body = wire::to_bytes(minute).map_err(io::Error::other)?;
        let len = u32::try_from(body.len()).map_err(io::Error::other)?;
        let path = self.path(minute.at / 60);
        let mut frame = Vec::with_capacity(body.len() + 16);
        if !path.exists() {
            self.forget(minute.at / 60)?;
            frame.extend_from_slice(MAGIC);
        }
        frame.extend_from_slice(&len.to_le_bytes());
        frame.extend_from_slice(&sum(&body));
        frame.extend_from_slice(&body);
        fs::OpenOptions::new().append(true).create(true).open(path)?.write_all(&frame)
    }

    /// Returns the stored minutes in the range `from..to`, in order, with only the subjects
    /// selected by `wanted` to save memory.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(super) fn read(
        &self,
        from: u64,
        to: u64,
        wanted: impl Fn(&Subject) -> bool,
    ) -> io::Result<Vec<NodeMinute>> {
        let mut minutes = Vec::new();
        for (hour, path) in self.files()? {
            if hour * 60 < to && (hour + 1) * 60 > from {
                for_each_minute(&fs::read(path)?, |mut minute| {
                    if (from..to).contains(&minute.at) {
                        minute.of.retain(|of| wanted(&of.subject));
                        minutes.push(minute);
                    }
                });
            }
        }
        minutes.sort_by_key(|minute| minute.at);
        Ok(minutes)
    }

    fn forget(&self, hour: u64) -> io::Result<()> {
        let mut files = self.files()?;
        files.sort_unstable();
        let sizes = |files: &[(u64, PathBuf)]| -> u64 {
            files.iter().filter_map(|(_, path)| Some(path.metadata().ok()?.len())).sum()
        };
        // By number and not by age, so that a wrong clock costs one hour at most.
        while !files.is_empty() && (files.len() as u64 > HOURS || sizes(&files) >= self.max_len) {
            // A clock that was ahead left files of future hours. They are deleted first, but only
            // after the corrected clock has also written the previous hour.
            let is_steady = files.iter().any(|(other, _)| other + 1 == hour);
            let future = files.iter().rposition(|(other, _)| is_steady && *other > hour + 1);
            fs::remove_file(files.remove(future.unwrap_or(0)).1)?;
        }
        Ok(())
    }

    fn files(&self) -> io::Result<Vec<(u64, PathBuf)>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let hour = |path: PathBuf| Some((path.file_stem()?.to_str()?.parse().ok()?, path));
        let files = entries.flatten().map(|entry| entry.path());
        Ok(files.filter(|path| is_ours(path)).filter_map(hour).collect())
    }

    fn path(&self, hour: u64) -> PathBuf {
        self.folder.join(format!("{hour}.hour"))
    }
}

fn is_ours(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "hour")
}

fn for_each_minute(bytes: &[u8], mut take: impl FnMut(NodeMinute)) {
    // Files of other format versions are ignored.
    let Some(mut rest) = bytes.strip_prefix(MAGIC) else { return };
    while let Some((minute, after)) = next(rest) {
        take(minute);
        rest = after;
    }
}

fn next(bytes: &[u8]) -> Option<(NodeMinute, &[u8])> {
    let (len, rest) = bytes.split_first_chunk::<4>()?;
    let (kept, rest) = rest.split_first_chunk::<4>()?;
    let len = usize::try_from(u32::from_le_bytes(*len)).ok().filter(|len| *len <= MAX_MINUTE)?;
    let (body, rest) = rest.split_at_checked(len)?;
    (sum(body) == *kept).then_some(())?;
    Some((wire::from_bytes(body).ok()?, rest))
}

fn sum(body: &[u8]) -> [u8; 4] {
    let hash = blake3::hash(body);
    hash.as_bytes().first_chunk().copied().unwrap_or_default()
}
