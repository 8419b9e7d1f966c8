//! Metrics of the last day by minute, in hourly files.
//!
//! A file begins with a magic number that includes the format version. Each record has a length and
//! a checksum, and an invalid record ends the file. Files are not synced: a power failure may lose
//! the last seconds, and leave a torn record, which the next append cuts off.

use std::{
    fs,
    io::{self, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

use covey_core::monitor::NodeMinute;
use covey_types::{alert::Subject, wire};
use parking_lot::Mutex;

/// Maximum size of all files in bytes; beyond it, the oldest hours are deleted.
///
/// A minute of an agent takes 60 bytes when idle, and 350 at ten messages per second. A day takes
/// 11 MB for a node with 20 busy agents, and 86 MB with 1,000 idle agents. With 1,000 busy agents,
/// the files cover half a day.
pub const MAX_LEN: u64 = 256 << 20;

const MAGIC: &[u8; 8] = b"covey-m3";
/// Number of hours kept besides the current one.
const RETAINED_HOURS: u64 = 24;
/// Maximum length of a record in bytes, enough for more than 100,000 agents.
const MAX_RECORD_LEN: usize = 64 << 20;

/// Hourly files in a folder.
#[derive(Debug)]
pub(super) struct MetricHistory {
    folder: PathBuf,
    max_len: u64,
    /// Hour and length of the file after the last complete append. A file that still has this
    /// length is not checked again.
    last_append: Mutex<Option<(u64, u64)>>,
}

impl MetricHistory {
    /// Returns the history in `folder`, which is created with the first record.
    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder, max_len: MAX_LEN, last_append: Mutex::default() }
    }

    #[cfg(test)]
    pub(super) fn with_max_len(self, max_len: u64) -> Self {
        Self { max_len, ..self }
    }

    /// Appends a minute, and deletes hours beyond the age and size limits. A file of another format
    /// version is replaced, because the minute would be unreadable in that file.
    ///
    /// # Errors
    ///
    /// I/O errors; the minute is lost.
    pub(super) fn append(&self, minute: &NodeMinute) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        let body = wire::to_bytes(minute).map_err(io::Error::other)?;
        let len = u32::try_from(body.len()).map_err(io::Error::other)?;
        let hour = minute.at / 60;
        let path = self.path(hour);
        let mut last_append = self.last_append.lock();
        if !path.exists() {
            self.delete_old_files(hour)?;
        }
        let mut file =
            fs::OpenOptions::new().write(true).create(true).truncate(false).open(&path)?;
        let mut end = file.metadata()?.len();
        if *last_append != Some((hour, end)) {
            end = intact_len(&fs::read(&path)?) as u64;
            file.set_len(end)?;
        }
        let mut frame = Vec::with_capacity(body.len() + 16);
        if end == 0 {
            frame.extend_from_slice(MAGIC);
        }
        frame.extend_from_slice(&len.to_le_bytes());
        frame.extend_from_slice(&checksum(&body));
        frame.extend_from_slice(&body);
        file.seek(SeekFrom::Start(end))?;
        file.write_all(&frame)?;
        *last_append = Some((hour, end + frame.len() as u64));
        Ok(())
    }

    /// Returns the stored minutes in the range `from..to`, in order, with only the subjects
    /// selected by `is_selected` to save memory.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(super) fn read(
        &self,
        from: u64,
        to: u64,
        is_selected: impl Fn(&Subject) -> bool,
    ) -> io::Result<Vec<NodeMinute>> {
        let mut minutes = Vec::new();
        for (hour, path) in self.files()? {
            if hour * 60 < to && (hour + 1) * 60 > from {
                for_each_minute(&fs::read(path)?, |mut minute| {
                    if (from..to).contains(&minute.at) {
                        minute.subjects.retain(|entry| is_selected(&entry.subject));
                        minutes.push(minute);
                    }
                });
            }
        }
        minutes.sort_by_key(|minute| minute.at);
        Ok(minutes)
    }

    /// Deletes files beyond the limits, before the file of `hour` is created.
    fn delete_old_files(&self, hour: u64) -> io::Result<()> {
        let mut files = self.files()?;
        files.sort_unstable();
        let total_len = |files: &[(u64, PathBuf)]| -> u64 {
            files.iter().filter_map(|(_, path)| Some(path.metadata().ok()?.len())).sum()
        };
        // Files are deleted by their count and not by their age, so that a wrong clock deletes at
        // most one hour.
        while !files.is_empty()
            && (files.len() as u64 > RETAINED_HOURS || total_len(&files) >= self.max_len)
        {
            // A clock that was ahead left files of future hours. They are deleted first, but only
            // after the corrected clock has also written the previous hour.
            let has_previous_hour = files.iter().any(|(file_hour, _)| file_hour + 1 == hour);
            let future_index =
                files.iter().rposition(|(file_hour, _)| has_previous_hour && *file_hour > hour + 1);
            fs::remove_file(files.remove(future_index.unwrap_or(0)).1)?;
        }
        Ok(())
    }

    fn files(&self) -> io::Result<Vec<(u64, PathBuf)>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let with_hour = |path: PathBuf| Some((path.file_stem()?.to_str()?.parse().ok()?, path));
        let files = entries.flatten().map(|entry| entry.path());
        Ok(files.filter(|path| is_hour_file(path)).filter_map(with_hour).collect())
    }

    fn path(&self, hour: u64) -> PathBuf {
        self.folder.join(format!("{hour}.hour"))
    }
}

fn is_hour_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "hour")
}

fn for_each_minute(bytes: &[u8], mut visit: impl FnMut(NodeMinute)) {
    // Files of other format versions are ignored.
    let Some(mut rest) = bytes.strip_prefix(MAGIC) else { return };
    while let Some((body, remainder)) = split_record(rest) {
        // An intact record of a later version may not decode, and must not hide the next records.
        if let Ok(minute) = wire::from_bytes(body) {
            visit(minute);
        }
        rest = remainder;
    }
}

/// Returns the length of a file up to its first invalid record; zero without the magic number.
fn intact_len(bytes: &[u8]) -> usize {
    let Some(mut rest) = bytes.strip_prefix(MAGIC) else { return 0 };
    while let Some((_, remainder)) = split_record(rest) {
        rest = remainder;
    }
    bytes.len() - rest.len()
}

/// Returns the body of the first record, and the remaining bytes; `None` if the record is torn or
/// damaged.
fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (len, rest) = bytes.split_first_chunk::<4>()?;
    let (stored_checksum, rest) = rest.split_first_chunk::<4>()?;
    let len =
        usize::try_from(u32::from_le_bytes(*len)).ok().filter(|len| *len <= MAX_RECORD_LEN)?;
    let (body, rest) = rest.split_at_checked(len)?;
    (checksum(body) == *stored_checksum).then_some((body, rest))
}

fn checksum(body: &[u8]) -> [u8; 4] {
    let hash = blake3::hash(body);
    hash.as_bytes().first_chunk().copied().unwrap_or_default()
}
