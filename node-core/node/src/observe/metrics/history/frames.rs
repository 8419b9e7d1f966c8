//! File format of the metric history.
//!
//! A file begins with a magic number that includes the format version. Each frame has a length, a
//! body and a checksum, and damaged frames are skipped. The body is a record, preceded by its
//! *origin*: the id of the file of finer records from which it was merged, if any.

use std::{
    collections::BTreeSet,
    fs,
    io::{self, Seek as _, SeekFrom, Write as _},
    path::Path,
};

use covey_node_logic::metrics::MetricRecord;
use covey_types::{
    checksummed_log::{self, Framing, LogPart},
    wire,
};

const MAGIC: &[u8; 8] = b"covey-m4";
/// Bytes that a frame adds to its body: the length and the checksum.
const OVERHEAD: usize = size_of::<u32>() + size_of::<u64>();

/// Reads a file. A missing file reads as empty, because the writer may delete it at any time.
pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        bytes => bytes,
    }
}

/// Appends records after the last intact frame. A file of another format version is replaced.
pub(super) fn append(
    path: &Path,
    origin: Option<u64>,
    records: &[&MetricRecord],
) -> io::Result<()> {
    let mut offset = 0;
    for part in parts(&read(path)?) {
        if let LogPart::Record { span, .. } = part {
            offset = span.end;
        }
    }

    let mut bytes = if offset == 0 { MAGIC.to_vec() } else { Vec::new() };
    for record in records {
        let body = wire::to_bytes(&(origin, record)).map_err(io::Error::other)?;
        let len = u32::try_from(body.len()).map_err(io::Error::other)?;

        bytes.extend(len.to_le_bytes());
        bytes.extend(&body);
        bytes.extend(checksum(&body).to_le_bytes());
    }

    write_from(path, offset as u64, &bytes)
}

/// Replaces the contents of a file from `offset` on.
pub(super) fn write_from(path: &Path, offset: u64, bytes: &[u8]) -> io::Result<()> {
    let mut file = fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    if file.metadata()?.len() > offset {
        file.set_len(offset)?;
    }

    file.seek(SeekFrom::End(0))?;
    file.write_all(bytes)
}

/// Returns the id of a file: the checksum of its first frame, which stays the same as the file
/// grows. Returns `None` for a file without records.
pub(super) fn file_id(bytes: &[u8]) -> Option<u64> {
    bodies(bytes).next().map(checksum)
}

/// Iterates over the records of a file, except those merged from the files `skipped_origins`.
pub(super) fn records(
    bytes: &[u8],
    skipped_origins: &BTreeSet<u64>,
) -> impl Iterator<Item = MetricRecord> {
    // A compaction that was interrupted by a crash runs again, and writes the same records a second
    // time. `seen` filters out these duplicates.
    let mut seen = BTreeSet::new();

    bodies(bytes).filter_map(move |body| {
        // A record that a newer version of Covey wrote may fail to decode. Skip it, and read on.
        let (origin, record): (Option<u64>, MetricRecord) = wire::from_bytes(body).ok()?;
        let Some(origin) = origin else { return Some(record) };
        if skipped_origins.contains(&origin) {
            return None;
        }

        let is_new = seen.insert((origin, record.at));
        if is_new { Some(record) } else { None }
    })
}

/// Returns `true` if a file has damaged frames.
pub(super) fn is_damaged(bytes: &[u8]) -> bool {
    parts(bytes).any(|part| matches!(part, LogPart::Damaged(_)))
}

/// Iterates over the bodies of the intact frames.
fn bodies(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    parts(bytes).filter_map(|part| match part {
        LogPart::Record { body, .. } => Some(body),
        LogPart::Damaged(_) => None,
    })
}

/// Iterates over the parts of a file. A file of another format version has none.
fn parts(bytes: &[u8]) -> impl Iterator<Item = LogPart<'_>> {
    let start = if bytes.starts_with(MAGIC) {
        MAGIC.len()
    } else {
        bytes.len()
    };
    checksummed_log::read(FrameLayout, bytes, start)
}

struct FrameLayout;

impl Framing for FrameLayout {
    fn record_len(&self, bytes: &[u8]) -> Option<usize> {
        let body_len = u32::from_le_bytes(*bytes.first_chunk()?);
        usize::try_from(body_len).ok()?.checked_add(OVERHEAD)
    }

    fn body<'a>(&self, frame: &'a [u8]) -> Option<&'a [u8]> {
        let (body, stored_checksum) = frame.get(size_of::<u32>()..)?.split_last_chunk()?;
        (checksum(body) == u64::from_le_bytes(*stored_checksum)).then_some(body)
    }
}

/// Returns the first eight bytes of the hash of `body`.
fn checksum(body: &[u8]) -> u64 {
    let hash = blake3::hash(body);
    u64::from_le_bytes(hash.as_bytes().first_chunk().copied().unwrap_or_default())
}
