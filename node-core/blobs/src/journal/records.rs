//! Records in the file of a [`Journal`](super::Journal), and damage to them.
//!
//! A record is the BLAKE3 hash of its body, the body's length in four bytes, big-endian, and the
//! body. The bodies form one compressed stream, so none behind a lost record can be decoded.

use std::{borrow::Cow, io};

use covey_types::checksummed_log::{self, Framing, LogPart};

use crate::{JournalDamage, store::hash};

/// Length of the hash and the length, in bytes.
const HEADER_LEN: usize = 36;

/// Usable part of a journal file.
#[derive(Debug, Default)]
pub(super) struct Records<'a> {
    /// Whole records, in order and without a gap.
    records: Vec<Cow<'a, [u8]>>,
    pub(super) damage: Option<JournalDamage>,
}

struct RecordFraming;

impl<'a> Records<'a> {
    /// Reads a file up to its end, or to damage that cannot be repaired.
    pub(super) fn read(file: &'a [u8]) -> Self {
        let mut usable = Self::default();
        for part in checksummed_log::read(RecordFraming, file, 0) {
            let record = match part {
                LogPart::Record { span, .. } => file.get(span).map(Cow::Borrowed),
                LogPart::Damaged(span) => {
                    usable.damage = Some(JournalDamage::Repaired);
                    let damaged = file.get(span).unwrap_or_default();
                    checksummed_log::repair(&RecordFraming, damaged).map(Cow::Owned)
                }
            };

            let Some(record) = record else {
                usable.damage = Some(JournalDamage::LostRecords);
                break;
            };
            usable.records.push(record);
        }

        usable
    }

    pub(super) fn bodies(&self) -> impl Iterator<Item = &[u8]> {
        self.records.iter().filter_map(|record| record.get(HEADER_LEN..))
    }

    /// Returns an intact file with these records.
    pub(super) fn to_file(&self) -> Vec<u8> {
        self.records.concat()
    }
}

impl Framing for RecordFraming {
    fn record_len(&self, bytes: &[u8]) -> Option<usize> {
        let body_len = u32::from_be_bytes(*bytes.get(..HEADER_LEN)?.last_chunk()?);
        usize::try_from(body_len).ok()?.checked_add(HEADER_LEN)
    }

    fn body<'a>(&self, record: &'a [u8]) -> Option<&'a [u8]> {
        let (header, body) = record.split_at_checked(HEADER_LEN)?;
        header.starts_with(&hash(body).0).then_some(body)
    }

    /// Every body but the first consists of whole Zstandard blocks (RFC 8878, section 3.1.1.2).
    fn is_plausible(&self, record: &[u8]) -> bool {
        const RUN_OF_ONE_BYTE: usize = 1;

        let mut rest = record.get(HEADER_LEN..).unwrap_or_default();
        while let Some(([low, middle, high], block)) = rest.split_first_chunk() {
            let header = usize::from(*low) | usize::from(*middle) << 8 | usize::from(*high) << 16;
            let len = if (header >> 1) & 3 == RUN_OF_ONE_BYTE {
                1
            } else {
                header >> 3
            };

            match block.get(len..) {
                Some([]) => return true,
                Some(after) if len > 0 => rest = after,
                _ => break,
            }
        }

        false
    }
}

/// Puts the checksum and the length before the body of a record.
pub(super) fn frame(body: &[u8]) -> io::Result<Vec<u8>> {
    let length = u32::try_from(body.len()).map_err(io::Error::other)?;
    Ok([hash(body).0.as_slice(), length.to_be_bytes().as_slice(), body].concat())
}
