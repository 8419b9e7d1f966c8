//! Reader of all append-only files whose records carry a checksum: the Raft store, the journals of
//! snapshots and of overlays, and the metric history.
//!
//! A crash can *tear* the record that was being appended. That record was never acknowledged, so a
//! torn end is no loss. Any other unreadable bytes are *damage*: they held acknowledged records, and
//! must not pass for the end of the log. [`read`] tells the two apart, and continues behind damage.
//! Each file format describes its records by a [`Framing`].
//!
//! A disk that cuts off or blanks the end of a file leaves what a crash would leave. Only a count
//! outside the file reveals that, as in the Raft store.

use std::{iter, ops::Range};

/// Smallest unit in bytes that a disk writes as a whole.
const SECTOR_LEN: usize = 512;
/// Bytes that one search or one repair may pass to the checksum: about two seconds of BLAKE3. Both
/// take quadratic time, and a start of the node waits for them.
const MAX_CHECKED_BYTES: usize = 1 << 31;
/// Bytes at the start of a record that contain its length, in every framing.
const HEADER_LEN: usize = 64;

/// Layout of the records of one kind of file.
pub trait Framing {
    /// Returns the length of the whole record at the start of `bytes`, as stated by its header;
    /// `None` if the header is incomplete. The length is never zero, and may exceed `bytes`.
    fn record_len(&self, bytes: &[u8]) -> Option<usize>;

    /// Returns the body of the whole `record`; `None` unless its checksum matches.
    fn body<'a>(&self, record: &'a [u8]) -> Option<&'a [u8]>;

    /// Returns `false` if `record` cannot be an intact successor of another record. This spares the
    /// search behind damage most checksums.
    fn is_plausible(&self, _record: &[u8]) -> bool {
        true
    }

    /// Returns `true` if a crash explains `tail`: the end of a file from `offset` on, which has no
    /// intact record. An interrupted append leaves a record short, or with sectors of zeros.
    fn is_torn(&self, tail: &[u8], offset: usize) -> bool {
        let Some(record) = whole_record(self, tail) else {
            // A flipped bit in the length makes a complete record look short.
            return repair_within(self, tail, HEADER_LEN).is_none();
        };

        let first_len = (SECTOR_LEN - offset % SECTOR_LEN).min(tail.len());
        let (first, rest) = tail.split_at(first_len);
        let sector_count = (offset % SECTOR_LEN + record.len()).div_ceil(SECTOR_LEN);
        let mut sectors = iter::once(first).chain(rest.chunks(SECTOR_LEN)).take(sector_count);
        sectors.any(|sector| sector.iter().all(|byte| *byte == 0))
    }
}

/// Stretch of a log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogPart<'a> {
    /// Intact record, with its offsets in the file.
    Record { span: Range<usize>, body: &'a [u8] },
    /// Offsets of one or more records that were complete once, and are unreadable.
    Damaged(Range<usize>),
}

/// Iterates over the parts of `file` from the offset `start` on. A torn end is left out.
pub fn read<F: Framing>(
    framing: F,
    file: &[u8],
    mut start: usize,
) -> impl Iterator<Item = LogPart<'_>> {
    iter::from_fn(move || {
        let rest = file.get(start..).filter(|rest| !rest.is_empty())?;
        let offset = start;

        if let Some(record) = whole_record(&framing, rest)
            && let Some(body) = framing.body(record)
        {
            start += record.len();
            return Some(LogPart::Record { span: offset..start, body });
        }

        let damaged_len = damaged_len(&framing, rest, offset);
        start += damaged_len.unwrap_or(rest.len());
        damaged_len.map(|_| LogPart::Damaged(offset..start))
    })
}

/// Returns the record that differs from the `damaged` bytes in one bit, as its checksum proves.
/// Returns `None` for other damage, and for a bit in the body of a record of more than 16 KiB.
pub fn repair(framing: &impl Framing, damaged: &[u8]) -> Option<Vec<u8>> {
    let cost = damaged.len().saturating_mul(damaged.len()).saturating_mul(8);
    let searched_len = if cost <= MAX_CHECKED_BYTES {
        damaged.len()
    } else {
        HEADER_LEN
    };
    repair_within(framing, damaged, searched_len)
}

/// Tries each bit of the first `searched_len` bytes.
fn repair_within<F: Framing + ?Sized>(
    framing: &F,
    damaged: &[u8],
    searched_len: usize,
) -> Option<Vec<u8>> {
    let mut record = damaged.to_vec();
    for (position, original) in damaged.iter().enumerate().take(searched_len) {
        for bit in 0..8 {
            *record.get_mut(position)? = original ^ (1 << bit);
            if framing.record_len(&record) == Some(record.len()) && framing.body(&record).is_some()
            {
                return Some(record);
            }
        }
        *record.get_mut(position)? = *original;
    }

    None
}

/// Returns the length of the damage with which `rest` begins; `None` if `rest` is a torn end.
fn damaged_len(framing: &impl Framing, rest: &[u8], offset: usize) -> Option<usize> {
    // All offsets are tried, because the damage may be in a length.
    let mut checked_bytes = 0_usize;
    for start in 1..rest.len() {
        let record = rest.get(start..).and_then(|bytes| whole_record(framing, bytes));
        let Some(record) = record.filter(|record| framing.is_plausible(record)) else {
            continue;
        };
        if framing.body(record).is_some() {
            return Some(start);
        }

        // An unfinished search has not shown that the log ends here.
        checked_bytes = checked_bytes.saturating_add(record.len());
        if checked_bytes > MAX_CHECKED_BYTES {
            return Some(rest.len());
        }
    }

    if framing.is_torn(rest, offset) {
        None
    } else {
        Some(rest.len())
    }
}

/// Returns the record at the start of `bytes`, intact or not; `None` if it is incomplete.
fn whole_record<'a, F: Framing + ?Sized>(framing: &F, bytes: &'a [u8]) -> Option<&'a [u8]> {
    bytes.get(..framing.record_len(bytes)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flipped_bit_in_any_record_is_damage_that_can_be_repaired() {
        let records = [b"first", b"other", b"third"].map(|body| frame(body));
        let len = records[0].len();

        for bit in 0..3 * len * 8 {
            let mut file = records.concat();
            file[bit / 8] ^= 1 << (bit % 8);
            let hit = bit / 8 / len;
            let span = hit * len..(hit + 1) * len;

            let mut parts: Vec<_> = read(Plain, &file, 0).collect();

            assert_eq!(parts.remove(hit), LogPart::Damaged(span.clone()), "bit {bit}");
            assert!(matches!(parts[..], [LogPart::Record { .. }, LogPart::Record { .. }]));
            assert_eq!(repair(&Plain, &file[span]).as_ref(), Some(&records[hit]));
        }
    }

    #[test]
    fn short_or_partly_blank_last_record_is_a_torn_end() {
        let first = frame(b"first");
        let file = [first.clone(), frame(&[7; 2_000])].concat();
        let mut torn_files: Vec<_> =
            (first.len()..file.len()).map(|len| file[..len].to_vec()).collect();
        for blank in [first.len()..512, 512..1_024, 1_536..file.len()] {
            let mut torn = file.clone();
            torn[blank].fill(0);
            torn_files.push(torn);
        }

        for torn in torn_files {
            let parts: Vec<_> = read(Plain, &torn, 0).collect();

            assert_eq!(parts, [LogPart::Record { span: 0..first.len(), body: b"first" }]);
        }
    }

    #[test]
    fn blank_sector_before_an_intact_record_is_damage() {
        let mut file = [frame(&[1; 600]), frame(&[2; 600]), frame(b"last")].concat();
        file[512..1_024].fill(0);

        let parts: Vec<_> = read(Plain, &file, 0).collect();

        let last = LogPart::Record { span: 1_224..file.len(), body: b"last" };
        assert_eq!(parts, [LogPart::Damaged(0..1_224), last]);
        assert_eq!(repair(&Plain, &file[..1_224]), None);
    }

    /// Length, eight bytes of the hash, and the body.
    struct Plain;

    impl Framing for Plain {
        fn record_len(&self, bytes: &[u8]) -> Option<usize> {
            usize::try_from(u32::from_le_bytes(*bytes.first_chunk()?))
                .ok()?
                .checked_add(12)
        }

        fn body<'a>(&self, record: &'a [u8]) -> Option<&'a [u8]> {
            let body = &record[12..];
            (frame(body) == record).then_some(body)
        }
    }

    fn frame(body: &[u8]) -> Vec<u8> {
        let len = u32::try_from(body.len()).unwrap().to_le_bytes();
        [&len, &blake3::hash(body).as_bytes()[..8], body].concat()
    }
}
