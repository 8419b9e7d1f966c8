//! Counts on disk how often each signed job has started on this node.
//!
//! A submitter's signature permits a limited number of starts. The counts keep anyone from running
//! a job again by replaying its signature, even after a restart (invariant J5 in `jobs`).
//!
//! The file is a log of fixed-size records, in which a job's last record wins. It is compacted from
//! time to time. Appends are not synced, because that would slow down batches of thousands of jobs.

use std::{
    fs::{self, OpenOptions},
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_cluster_logic::tasks::{JobStarts, JobTerms, StartCount};
use covey_types::{NodeId, Wall};
use parking_lot::Mutex;
use tempfile::NamedTempFile;

/// Length of a record in bytes: submitter, time, nonce and number of starts, big-endian.
const RECORD_LEN: usize = 32 + 8 + 8 + 4;

/// Durable counts of starts; cheap to clone. Its methods block the thread.
#[derive(Clone, Debug)]
pub(super) struct StartLog(Arc<Mutex<StartFile>>);

#[derive(Debug)]
struct StartFile {
    path: PathBuf,
    starts: JobStarts,
    /// Appends that remain until the file is compacted. It is 0 whenever the file may end in a
    /// partial record (after opening it, or a failed write), so that the next write replaces it.
    appends_left: usize,
}

impl StartLog {
    /// Reads the counts from `path`, if the file exists.
    pub(super) fn open(path: PathBuf) -> io::Result<Self> {
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            result => result?,
        };

        let mut starts = JobStarts::default();
        for count in bytes.chunks(RECORD_LEN).filter_map(decode) {
            starts.insert(count);
        }

        Ok(Self(Arc::new(Mutex::new(StartFile { path, starts, appends_left: 0 }))))
    }

    /// Records a start of a job; `None` if its signature permits no further start.
    pub(super) fn record(
        &self,
        submitter: NodeId,
        terms: &JobTerms,
    ) -> io::Result<Option<StartCount>> {
        let mut file = self.0.lock();
        let Some(count) = file.starts.next_count(submitter, terms) else {
            return Ok(None);
        };

        file.write(count)?;
        Ok(Some(count))
    }

    /// Takes back a start whose program did not begin.
    pub(super) fn take_back(&self, count: StartCount) -> io::Result<()> {
        let mut file = self.0.lock();
        let count = file.starts.previous_count(count);
        file.write(count)
    }
}

impl StartFile {
    /// Stores a count; after an error, the count is unchanged.
    fn write(&mut self, count: StartCount) -> io::Result<()> {
        // `take` sets `appends_left` to 0 for the duration of the write. If the write fails and
        // leaves a partial record, it stays 0, and the next write replaces the file.
        let appends_left = std::mem::take(&mut self.appends_left);
        if appends_left == 0 {
            self.rewrite(count)?;
            self.appends_left = JobStarts::CAPACITY;
        } else {
            OpenOptions::new()
                .append(true)
                .open(&self.path)?
                .write_all(&encode(count))?;
            self.appends_left = appends_left - 1;
        }

        self.starts.insert(count);
        Ok(())
    }

    /// Atomically replaces the file with each job's latest count, followed by `count`.
    fn rewrite(&self, count: StartCount) -> io::Result<()> {
        let bytes: Vec<u8> = self.starts.counts().chain([count]).flat_map(encode).collect();

        let mut file = NamedTempFile::new_in(self.path.parent().unwrap_or(Path::new(".")))?;
        file.write_all(&bytes)?;
        file.as_file().sync_all()?;
        file.persist(&self.path)?;
        Ok(())
    }
}

fn encode(count: StartCount) -> Vec<u8> {
    let StartCount { submitter, job: (at, nonce), starts } = count;
    let fields: [&[u8]; 4] =
        [&submitter.0, &at.0.to_be_bytes(), &nonce.to_be_bytes(), &starts.to_be_bytes()];
    fields.concat()
}

/// Decodes a count; `None` if it is incomplete.
fn decode(bytes: &[u8]) -> Option<StartCount> {
    let (submitter, rest) = bytes.split_first_chunk::<32>()?;
    let (at, rest) = rest.split_first_chunk::<8>()?;
    let (nonce, rest) = rest.split_first_chunk::<8>()?;

    let job = (Wall(u64::from_be_bytes(*at)), u64::from_be_bytes(*nonce));
    let starts = u32::from_be_bytes(*rest.first_chunk::<4>()?);
    Some(StartCount { submitter: NodeId(*submitter), job, starts })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn used_signature_stays_used_after_a_restart_with_a_torn_file() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("jobs.starts");
        let open = || StartLog::open(path.clone()).unwrap();
        let start = |log: &StartLog, nonce| {
            let terms = JobTerms { nonce, max_starts: Some(1), ..JobTerms::default() };
            log.record(NodeId([1; 32]), &terms).unwrap()
        };
        let log = open();
        start(&log, 1).unwrap();
        start(&log, 2).unwrap();
        log.take_back(start(&log, 3).unwrap()).unwrap();
        OpenOptions::new()
            .append(true)
            .open(&path)
            .unwrap()
            .write_all(&[7; 5])
            .unwrap();

        let log = open();

        assert_eq!([1, 2, 3].map(|nonce| start(&log, nonce).is_some()), [false, false, true]);
        assert_eq!(start(&open(), 3), None);
    }
}
