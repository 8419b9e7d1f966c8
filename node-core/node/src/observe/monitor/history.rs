//! Metrics of the last month on disk, in two tiers.
//!
//! The minutes of two days are in hourly files. Before such a file is deleted, its minutes are merged
//! into quarters of an hour, which are in daily files.
//!
//! A file begins with a magic number that includes the format version. Each record has a length and
//! a checksum, and an invalid record ends the file. Files are not synced: a power failure may lose
//! the last seconds, and leave a torn record, which the next append cuts off.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

use covey_core::monitor::NodeMinute;
use covey_types::{alert::Subject, wire};
use parking_lot::Mutex;

/// Maximum size of the hourly files in bytes. The daily files may take half as much. Beyond these
/// sizes, the oldest files are deleted.
///
/// A record of an agent takes 60 bytes when idle, and 350 at ten messages per second. Each tier has
/// about 2,900 records: 23 MB for a node with 20 busy agents, and 170 MB with 1,000 idle agents.
pub const MAX_LEN: u64 = 256 << 20;
/// Number of hours that are kept by the minute, besides the current hour.
pub(crate) const RETAINED_HOURS: u32 = 48;
/// Number of days that can be queried.
pub(crate) const RETAINED_DAYS: u32 = 31;
/// Length of a record of the daily files in minutes.
pub(crate) const QUARTER_MINUTES: u32 = 15;

const MAGIC: &[u8; 8] = b"covey-m3";
/// Maximum length of a record in bytes, enough for more than 100,000 agents.
const MAX_RECORD_LEN: usize = 64 << 20;

/// History in a folder.
#[derive(Debug)]
pub(super) struct MetricHistory {
    minutes: HistoryTier,
    quarters: HistoryTier,
}

/// Files of one resolution. Each covers a period, and is named by the number of that period.
#[derive(Debug)]
struct HistoryTier {
    folder: PathBuf,
    extension: &'static str,
    /// Length of a period in minutes.
    period: u64,
    /// Number of files kept besides the current one.
    retained: u32,
    max_len: u64,
    /// Period and length of the file after the last complete append. A file that still has this
    /// length is not checked again.
    last_append: Mutex<Option<(u64, u64)>>,
}

impl MetricHistory {
    /// Returns the history in `folder`, which is created with the first record.
    pub(super) fn new(folder: PathBuf) -> Self {
        let tier = |folder, extension, period, retained| HistoryTier {
            folder,
            extension,
            period,
            retained,
            max_len: 0,
            last_append: Mutex::default(),
        };
        let minutes = tier(folder.clone(), "hour", 60, RETAINED_HOURS);
        let quarters = tier(folder, "day", 24 * 60, RETAINED_DAYS);
        Self { minutes, quarters }.with_max_len(MAX_LEN)
    }

    /// Replaces the limit [`MAX_LEN`].
    pub(super) fn with_max_len(mut self, max_len: u64) -> Self {
        self.minutes.max_len = max_len;
        self.quarters.max_len = max_len / 2;
        self
    }

    /// Appends a minute, and compacts or deletes files beyond the age and size limits.
    ///
    /// # Errors
    ///
    /// I/O errors; the minute is lost.
    pub(super) fn append(&self, minute: &NodeMinute) -> io::Result<()> {
        self.minutes.append(minute, |expired| {
            // The file is deleted in any case, since a full disk needs the space.
            if let Err(error) = self.compact(expired) {
                tracing::warn!(%error, "cannot compact an hour of metrics");
            }
        })
    }

    /// Merges the minutes of an hourly file into quarters.
    fn compact(&self, path: &Path) -> io::Result<()> {
        let mut quarters: BTreeMap<u64, Vec<NodeMinute>> = BTreeMap::new();
        for_each_minute(&fs::read(path)?, |minute| {
            let start = minute.at - minute.at % u64::from(QUARTER_MINUTES);
            quarters.entry(start).or_default().push(minute);
        });
        for (start, minutes) in quarters {
            self.quarters.append(&NodeMinute::merge(start, &minutes), |_| {})?;
        }
        Ok(())
    }

    /// Visits the minutes and quarters that begin in the range of minutes `from..to`, in any order.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(super) fn visit(
        &self,
        from: u64,
        to: u64,
        mut visit: impl FnMut(NodeMinute),
    ) -> io::Result<()> {
        let mut hours = BTreeSet::new();
        self.minutes.visit(from, to, |minute| {
            hours.insert(minute.at / 60);
            visit(minute);
        })?;
        // A crash during a compaction leaves an hour in both tiers, or a quarter twice.
        let mut quarters = BTreeSet::new();
        self.quarters.visit(from, to, |quarter| {
            if !hours.contains(&(quarter.at / 60)) && quarters.insert(quarter.at) {
                visit(quarter);
            }
        })
    }

    /// Returns the records of [`Self::visit`] in order, with only the subjects selected by
    /// `is_selected` to save memory.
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
        self.visit(from, to, |mut minute| {
            minute.subjects.retain(|entry| is_selected(&entry.subject));
            minute.subjects.shrink_to_fit();
            minutes.push(minute);
        })?;
        minutes.sort_by_key(|minute| minute.at);
        Ok(minutes)
    }
}

impl HistoryTier {
    /// Appends a record, and calls `on_expired` with each old file before deleting that file. A file
    /// of another format version is replaced, because the record would be unreadable in that file.
    fn append(&self, record: &NodeMinute, on_expired: impl Fn(&Path)) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        let body = wire::to_bytes(record).map_err(io::Error::other)?;
        let len = u32::try_from(body.len()).map_err(io::Error::other)?;
        let period = record.at / self.period;
        let path = self.folder.join(format!("{period}.{}", self.extension));
        let mut last_append = self.last_append.lock();
        if !path.exists() {
            self.delete_old_files(period, on_expired)?;
        }
        let mut file =
            fs::OpenOptions::new().write(true).create(true).truncate(false).open(&path)?;
        let mut end = file.metadata()?.len();
        if *last_append != Some((period, end)) {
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
        *last_append = Some((period, end + frame.len() as u64));
        Ok(())
    }

    fn visit(&self, from: u64, to: u64, mut visit: impl FnMut(NodeMinute)) -> io::Result<()> {
        for (period, path) in self.files()? {
            if period * self.period >= to || (period + 1) * self.period <= from {
                continue;
            }
            let bytes = match fs::read(path) {
                // The file has expired since the folder was listed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                bytes => bytes?,
            };
            for_each_minute(&bytes, |record| {
                if (from..to).contains(&record.at) {
                    visit(record);
                }
            });
        }
        Ok(())
    }

    /// Deletes files beyond the limits, before the file of `period` is created.
    fn delete_old_files(&self, period: u64, on_expired: impl Fn(&Path)) -> io::Result<()> {
        let mut files = self.files()?;
        files.sort_unstable();
        let total_len = |files: &[(u64, PathBuf)]| -> u64 {
            files.iter().filter_map(|(_, path)| Some(path.metadata().ok()?.len())).sum()
        };
        // Files are deleted by their count and not by their age, so that a wrong clock deletes at
        // most one period.
        while !files.is_empty()
            && (files.len() as u64 > u64::from(self.retained) || total_len(&files) >= self.max_len)
        {
            // A clock that was ahead left files of future periods. They are deleted first, but only
            // after the corrected clock has also written the previous period.
            let has_previous = files.iter().any(|(number, _)| number + 1 == period);
            let future_index =
                files.iter().rposition(|(number, _)| has_previous && *number > period + 1);
            let (_, path) = files.remove(future_index.unwrap_or(0));
            if future_index.is_none() {
                on_expired(&path);
            }
            fs::remove_file(path)?;
        }
        Ok(())
    }

    fn files(&self) -> io::Result<Vec<(u64, PathBuf)>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let is_of_tier =
            |path: &PathBuf| path.extension().is_some_and(|extension| extension == self.extension);
        let with_period = |path: PathBuf| Some((path.file_stem()?.to_str()?.parse().ok()?, path));
        let files = entries.flatten().map(|entry| entry.path());
        Ok(files.filter(is_of_tier).filter_map(with_period).collect())
    }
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
