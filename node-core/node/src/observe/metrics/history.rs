//! Metrics of the last month on disk, in three tiers of falling resolution: *slices* of ten
//! seconds, minutes, and quarters of an hour.
//!
//! Each file covers a period, and only grows. Before a file is deleted, its records are merged into
//! the next tier. [`frames`] describes the format. Files are not synced: a power failure may lose
//! the last seconds, and leave a torn record, which the next append cuts off.

mod frames;
mod mirror;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    ops::Range,
    path::PathBuf,
};

use covey_node_logic::metrics::{MetricRecord, Recorder};
use serde::{Deserialize, Serialize};

pub(crate) use self::mirror::MirrorQuery;

/// Maximum total size of the minutes tier in bytes. Each of the other two tiers may take half as
/// much.
///
/// The two coarser tiers hold about 3,000 records each, and a busy agent adds 400 bytes to every
/// record. A node with 20 such agents thus needs about 50 MB.
pub const MAX_LEN: u64 = 256 << 20;
/// Number of days that can be queried.
pub(crate) const RETAINED_DAYS: u32 = 31;

/// Resolution of stored records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum HistoryTier {
    Slices,
    Minutes,
    Quarters,
}

/// Properties of a tier.
struct TierLayout {
    extension: &'static str,
    /// Seconds that one record covers.
    record_s: u64,
    /// Seconds that one file covers.
    period_s: u64,
    /// Number of files kept besides the current one.
    retained: u64,
    /// Tier that receives the expired records.
    next: Option<HistoryTier>,
}

/// Identifies a file of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct HistoryFile {
    tier: HistoryTier,
    /// Number of the period since the Unix epoch.
    period: u64,
}

/// History in a folder. One thread may write while others read.
#[derive(Clone, Debug)]
pub(super) struct MetricHistory {
    folder: PathBuf,
    max_len: u64,
}

/// Returns the resolution, in seconds, at which metrics from `age_s` seconds ago are still stored.
pub(crate) fn resolution_s(age_s: u64) -> u64 {
    for tier in HistoryTier::ALL {
        let layout = tier.layout();
        if age_s <= layout.retained * layout.period_s {
            return layout.record_s;
        }
    }

    HistoryTier::Quarters.layout().record_s
}

impl HistoryTier {
    const ALL: [Self; 3] = [Self::Slices, Self::Minutes, Self::Quarters];

    fn layout(self) -> TierLayout {
        match self {
            Self::Slices => TierLayout {
                extension: "recent",
                record_s: Recorder::SLICE_SECONDS,
                period_s: 600,
                retained: 2,
                next: Some(Self::Minutes),
            },
            Self::Minutes => TierLayout {
                extension: "hour",
                record_s: 60,
                period_s: 3_600,
                retained: 48,
                next: Some(Self::Quarters),
            },
            Self::Quarters => TierLayout {
                extension: "day",
                record_s: 900,
                period_s: 86_400,
                retained: RETAINED_DAYS.into(),
                next: None,
            },
        }
    }
}

impl MetricHistory {
    /// Returns the history in `folder`, which is created with the first record.
    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder, max_len: MAX_LEN }
    }

    /// Replaces the limit [`MAX_LEN`].
    #[cfg(test)]
    pub(super) fn with_max_len(self, max_len: u64) -> Self {
        Self { max_len, ..self }
    }

    /// Appends a slice, and compacts or deletes files beyond the age and size limits.
    ///
    /// # Errors
    ///
    /// I/O errors; the slice is not stored.
    pub(super) fn append(&self, slice: &MetricRecord) -> io::Result<()> {
        // A slice is a fresh measurement, not merged from another file.
        let origin = None;
        self.append_to(HistoryTier::Slices, origin, &[slice])
    }

    /// Visits the records that start in a span of seconds, in any order.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(super) fn visit(
        &self,
        span: &Range<u64>,
        mut visit: impl FnMut(MetricRecord),
    ) -> io::Result<()> {
        // During a compaction, or after a crash interrupted it, the same data is in two tiers. To
        // count it once, we read the finer tier first and remember the ids of its files. A coarser
        // record that was merged from one of those files is then skipped.
        let mut visited = BTreeSet::new();
        for tier in HistoryTier::ALL {
            let period_s = tier.layout().period_s;
            let periods = span.start / period_s..span.end.div_ceil(period_s);

            for file in self.files(tier)? {
                if !periods.contains(&file.period) {
                    continue;
                }

                let bytes = frames::read(&self.path(file))?;
                for record in frames::records(&bytes, &visited) {
                    if span.contains(&record.at) {
                        visit(record);
                    }
                }

                if let Some(id) = frames::file_id(&bytes) {
                    visited.insert(id);
                }
            }
        }

        Ok(())
    }

    /// Returns the end of the newest slice, in seconds since the Unix epoch; `None` without one.
    pub(super) fn end(&self) -> Option<u64> {
        let files = self.files(HistoryTier::Slices).ok()?;
        files.into_iter().rev().find_map(|file| self.end_of(file))
    }

    /// Returns the end of the newest slice in `file`; `None` if the file has no intact slice.
    fn end_of(&self, file: HistoryFile) -> Option<u64> {
        let bytes = frames::read(&self.path(file)).ok()?;
        let skipped_origins = BTreeSet::new();
        let last_start = frames::records(&bytes, &skipped_origins)
            .map(|record| record.at)
            .max()?;

        // The slice ends at the first slice boundary after its start.
        last_start
            .checked_add(1)?
            .checked_next_multiple_of(Recorder::SLICE_SECONDS)
    }

    /// Appends records, which must all fall into the period of one file. For compacted records,
    /// `origin` is the id of the finer file that they were merged from.
    fn append_to(
        &self,
        tier: HistoryTier,
        origin: Option<u64>,
        records: &[&MetricRecord],
    ) -> io::Result<()> {
        let Some(first) = records.first() else { return Ok(()) };
        let file = HistoryFile { tier, period: first.at / tier.layout().period_s };

        let path = self.path(file);
        if !path.exists() {
            fs::create_dir_all(&self.folder)?;
            self.make_room_for(file)?;
        }

        frames::append(&path, origin, records)
    }

    /// Brings a tier within its limits before the file `new` is created. Surplus files are merged
    /// into the next tier, and deleted.
    fn make_room_for(&self, new: HistoryFile) -> io::Result<()> {
        let layout = new.tier.layout();
        let max_len = if new.tier == HistoryTier::Minutes {
            self.max_len
        } else {
            self.max_len / 2
        };
        let mut files = self.files(new.tier)?;

        // We limit the number of files instead of their age. If the clock jumps a year ahead, every
        // file looks too old, but the jump then costs only one file.
        while files.len() as u64 > layout.retained || self.len_of(&files) > max_len {
            let expired = files.remove(next_to_expire(&files, new));

            // Delete the file even if compacting fails, because the cause may be a full disk.
            if let Some(next) = layout.next
                && let Err(error) = self.compact(expired, next)
            {
                tracing::warn!(%error, "cannot compact metrics");
            }
            fs::remove_file(self.path(expired))?;
        }

        Ok(())
    }

    /// Merges the records of a file into the tier `next`.
    fn compact(&self, file: HistoryFile, next: HistoryTier) -> io::Result<()> {
        let path = self.path(file);
        let bytes = frames::read(&path)?;
        // Each file is compacted once, whereas every query would repeat the warning.
        if frames::is_damaged(&bytes) {
            tracing::warn!(path = %path.display(), "damaged metrics are left out of the history");
        }

        let skipped_origins = BTreeSet::new();
        let mut merged = BTreeMap::new();
        for record in frames::records(&bytes, &skipped_origins) {
            let start = record.at - record.at % next.layout().record_s;
            merged
                .entry(start)
                .or_insert_with(|| MetricRecord::new(start))
                .add(&record);
        }

        let records: Vec<&MetricRecord> = merged.values().collect();
        self.append_to(next, frames::file_id(&bytes), &records)
    }

    /// Returns the files of a tier, oldest first.
    fn files(&self, tier: HistoryTier) -> io::Result<Vec<HistoryFile>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };

        let mut files = Vec::new();
        for entry in entries.flatten() {
            let file_name = entry.file_name();
            if let Some(name) = file_name.to_str()
                && let Some((stem, extension)) = name.rsplit_once('.')
                && extension == tier.layout().extension
                && let Ok(period) = stem.parse()
            {
                files.push(HistoryFile { tier, period });
            }
        }

        files.sort_unstable();
        Ok(files)
    }

    /// Returns the total size of `files` in bytes.
    fn len_of(&self, files: &[HistoryFile]) -> u64 {
        files
            .iter()
            .filter_map(|file| self.path(*file).metadata().ok())
            .map(|metadata| metadata.len())
            .sum()
    }

    fn path(&self, file: HistoryFile) -> PathBuf {
        self.folder
            .join(format!("{}.{}", file.period, file.tier.layout().extension))
    }
}

/// Returns the index of the file that has to go to make room for `new`; usually 0, the oldest.
///
/// A clock that was ahead leaves files dated in the future, which would never become the oldest, so
/// they go first. But it could also be the current clock that is wrong. We trust it only once the
/// period just before `new` has a file too.
fn next_to_expire(files: &[HistoryFile], new: HistoryFile) -> usize {
    let has_previous_period = files.iter().any(|file| file.period + 1 == new.period);
    if !has_previous_period {
        return 0;
    }

    files
        .iter()
        .rposition(|file| file.period > new.period + 1)
        .unwrap_or(0)
}
