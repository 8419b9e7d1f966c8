//! Detection of a database that is too old to read, without a write to its folder.
//!
//! SQLite creates files beside a database in write-ahead mode even for a read-only connection, so
//! this module reads the bytes itself. The offsets are those of "Database File Format" in the
//! documentation of SQLite, sections 1.3 and 4.1.

use std::{
    fs::{self, File},
    io::Read as _,
    path::Path,
};

use super::schema::OLDEST_FORMAT;

/// Beginning of the first page of a database.
const MAGIC: &[u8] = b"SQLite format 3\0";
/// Offset of `user_version`, which holds the format, in the first page.
const FORMAT_OFFSET: usize = 60;
/// Length of the header of the write-ahead log.
const LOG_HEADER_LEN: usize = 32;
/// Offset of the page size in that header.
const PAGE_SIZE_OFFSET: usize = 8;
/// Length of the header before each page in the log, which begins with the number of the page.
const FRAME_HEADER_LEN: usize = 24;

/// Returns the format version of the database at `path`, if it is too old for this Covey to read.
///
/// A missing or damaged database yields `None`, and is left to [`Store::open`](crate::Store::open).
#[must_use]
pub fn outdated_format(path: &Path) -> Option<i64> {
    let mut header = [0; FORMAT_OFFSET + 4];
    File::open(path).ok()?.read_exact(&mut header).ok()?;
    let format = format_in_page(&header)?;
    if format >= OLDEST_FORMAT {
        return None;
    }

    // After a crash, the latest first page may be only in the log.
    let format = format.max(format_in_log(path).unwrap_or(0));

    // Format 0 is an empty database, not an outdated one.
    if (1..OLDEST_FORMAT).contains(&format) {
        Some(format)
    } else {
        None
    }
}

/// Returns the highest format in the write-ahead log of the database at `path`.
fn format_in_log(path: &Path) -> Option<i64> {
    let mut log_path = path.as_os_str().to_owned();
    log_path.push("-wal");
    let log = fs::read(log_path).ok()?;
    let page_size = usize::try_from(number_at(&log, PAGE_SIZE_OFFSET)?).ok()?;
    let frame_len = page_size.checked_add(FRAME_HEADER_LEN)?;

    let mut format = None;
    for frame in log.get(LOG_HEADER_LEN..)?.chunks_exact(frame_len) {
        let page_number = number_at(frame, 0);
        let is_first_page = page_number == Some(1);
        if is_first_page {
            let page = frame.get(FRAME_HEADER_LEN..)?;
            format = format.max(format_in_page(page));
        }
    }
    format
}

/// Returns the format in the first page of a database; `None` for any other bytes.
fn format_in_page(page: &[u8]) -> Option<i64> {
    if !page.starts_with(MAGIC) {
        return None;
    }

    number_at(page, FORMAT_OFFSET).map(i64::from)
}

/// Reads the big-endian number at `offset`.
fn number_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(offset..)?.first_chunk()?))
}
