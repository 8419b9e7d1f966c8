//! Bytes of a Raft store. Every later version must read them, so no library defines them.
//!
//! Numbers are big-endian and have eight bytes, except for the format, which has four. A *seal* is
//! the first 16 bytes of the BLAKE3 hash of the fields before it in the same row.
//!
//! | part | fields |
//! | --- | --- |
//! | log file | preamble, one or more records, any number of zeros |
//! | preamble | `COVEYLOG`, format, Raft id, seal |
//! | record | tag, number of the commit, length of the writes, writes, seal |
//! | write | kind (one byte), then an index or a key, then for an entry or a key the value |
//! | key, value | length, bytes |
//! | header file | Raft id, number of commits, seal |
//!
//! The preamble is the same in all formats, so that a later format is never taken for damage. The
//! first record is written together with the file, and holds the whole content at that time.
//!
//! Each record is synced before the next begins, so a crash can tear only the last one. The *tag*
//! reveals whether another record begins behind an unreadable one. It is drawn at random for each
//! file and never leaves the disk, so neither an entry nor a block of an earlier file contains it.

use std::{collections::BTreeMap, ops::Range};

use covey_types::checksummed_log::{self, Framing, LogPart};

use super::LogWrite;
use crate::types::RaftId;

const MAGIC: [u8; 8] = *b"COVEYLOG";
const SEAL_LEN: usize = 16;

/// Kinds of writes.
const ENTRY: u8 = 1;
const TRUNCATE: u8 = 2;
const PURGE: u8 = 3;
const META: u8 = 4;

/// First bytes of each record of one file.
pub(super) type Tag = [u8; 8];

/// Identity of a store, at the start of its log file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Preamble {
    pub(super) format: u32,
    pub(super) id: RaftId,
}

/// Expected state of a store, in its header file.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoreHeader {
    pub(super) id: RaftId,
    /// Lower bound of the number of commits.
    pub(super) commits: u64,
}

/// Result of all commits in a log file.
#[derive(Debug, Default)]
pub(crate) struct Content<'a> {
    pub(super) entries: BTreeMap<u64, &'a [u8]>,
    pub(super) meta: BTreeMap<&'a [u8], &'a [u8]>,
    /// Number of commits since the store was created.
    pub(super) commits: u64,
    pub(super) tag: Tag,
    /// Offset at which the first record ends.
    pub(super) first_end: usize,
    /// Offsets of the last intact record.
    pub(super) last_record: Range<usize>,
}

/// Fields of a record.
struct Record<'a> {
    tag: Tag,
    number: u64,
    writes: &'a [u8],
}

/// Layout of the records in the file with `tag`.
struct RecordFraming {
    tag: Tag,
}

impl Framing for RecordFraming {
    fn record_len(&self, bytes: &[u8]) -> Option<usize> {
        const HEADER_LEN: usize = size_of::<Tag>() + 2 * size_of::<u64>();

        let writes_len = u64::from_be_bytes(*bytes.get(..HEADER_LEN)?.last_chunk()?);
        usize::try_from(writes_len).ok()?.checked_add(HEADER_LEN + SEAL_LEN)
    }

    fn body<'a>(&self, mut record: &'a [u8]) -> Option<&'a [u8]> {
        let fields_len = record.len().checked_sub(SEAL_LEN)?;
        take_sealed(&mut record, |fields| fields.split_off(..fields_len))
    }

    fn is_plausible(&self, record: &[u8]) -> bool {
        record.starts_with(&self.tag)
    }

    /// The header file reveals damage to the last record, so any bytes may pass as torn here, unless
    /// a further record begins in them.
    fn is_torn(&self, tail: &[u8], _offset: usize) -> bool {
        !tail.windows(self.tag.len()).skip(1).any(|bytes| bytes == self.tag)
    }
}

impl Preamble {
    /// Takes the preamble from the start of `bytes`; `None` unless it is intact.
    pub(super) fn take(bytes: &mut &[u8]) -> Option<Self> {
        take_sealed(bytes, |fields| {
            take_array(fields).filter(|magic| *magic == MAGIC)?;
            let format = u32::from_be_bytes(take_array(fields)?);
            Some(Self { format, id: take_number(fields)? })
        })
    }

    fn encode(self) -> Vec<u8> {
        seal([&MAGIC[..], &self.format.to_be_bytes(), &self.id.to_be_bytes()].concat())
    }
}

impl StoreHeader {
    /// Decodes a header file; `None` unless it is intact.
    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        take_sealed(&mut bytes, |fields| {
            Some(Self { id: take_number(fields)?, commits: take_number(fields)? })
        })
    }

    pub(super) fn encode(self) -> Vec<u8> {
        seal([self.id.to_be_bytes(), self.commits.to_be_bytes()].concat())
    }
}

impl<'a> Content<'a> {
    /// Replays a log file; `None` if it is damaged. A torn last record is left out.
    pub(crate) fn decode(file: &'a [u8]) -> Option<Self> {
        let mut rest = file;
        Preamble::take(&mut rest)?;

        let tag = *rest.first_chunk()?;
        let mut content = Self { tag, ..Self::default() };
        let mut last_number: Option<u64> = None;

        for part in checksummed_log::read(RecordFraming { tag }, file, file.len() - rest.len()) {
            let LogPart::Record { span, mut body } = part else {
                return None;
            };
            let record = take_fields(&mut body)?;
            let is_next = last_number.is_none_or(|last| last.checked_add(1) == Some(record.number));
            if record.tag != tag || !is_next {
                return None;
            }

            if last_number.replace(record.number).is_none() {
                content.first_end = span.end;
            }
            content.apply(record.writes)?;
            content.last_record = span;
        }

        // The first record is written together with the file, so it cannot be torn.
        content.commits = last_number?;
        Some(content)
    }

    /// Encodes a log file with this content in a single record.
    pub(super) fn encode(&self, preamble: Preamble, tag: Tag) -> Vec<u8> {
        let mut writes = Vec::new();
        for (key, value) in &self.meta {
            put_meta(&mut writes, key, value);
        }
        for (index, entry) in &self.entries {
            put_entry(&mut writes, *index, entry);
        }

        [preamble.encode(), encode_record(tag, self.commits, &writes)].concat()
    }

    /// Applies the writes of a record in order; `None` if they are malformed.
    fn apply(&mut self, mut writes: &'a [u8]) -> Option<()> {
        let writes = &mut writes;
        while let Some([kind]) = take_array(writes) {
            match kind {
                ENTRY => {
                    self.entries.insert(take_number(writes)?, take_bytes(writes)?);
                }
                TRUNCATE => drop(self.entries.split_off(&take_number(writes)?)),
                PURGE => {
                    let upto = take_number(writes)?;
                    self.entries = self.entries.split_off(&upto);
                    self.entries.remove(&upto);
                }
                META => {
                    self.meta.insert(take_bytes(writes)?, take_bytes(writes)?);
                }
                _ => return None,
            }
        }

        Some(())
    }
}

/// Encodes the writes of one commit.
pub(super) fn encode_writes<'a>(writes: impl Iterator<Item = &'a LogWrite>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for write in writes {
        match write {
            LogWrite::Entry(index, entry) => put_entry(&mut bytes, *index, entry),
            LogWrite::Truncate(from) => put_index(&mut bytes, TRUNCATE, *from),
            LogWrite::Purge(upto) => put_index(&mut bytes, PURGE, *upto),
            LogWrite::Meta(key, value) => put_meta(&mut bytes, key.as_bytes(), value),
        }
    }

    bytes
}

/// Encodes the record of the commit `number`, with the result of [`encode_writes`].
pub(super) fn encode_record(tag: Tag, number: u64, writes: &[u8]) -> Vec<u8> {
    let mut record = [tag, number.to_be_bytes()].concat();
    record.reserve(size_of::<u64>() + writes.len() + SEAL_LEN);
    put_bytes(&mut record, writes);
    seal(record)
}

/// Returns a small log file with each kind of write.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn example() -> Vec<u8> {
    let tag = *b"eightTAG";
    let first = Content { entries: [(1, &b"a"[..]), (2, b"b")].into(), ..Content::default() };
    let writes = [
        LogWrite::Entry(3, b"c".to_vec()),
        LogWrite::Truncate(3),
        LogWrite::Purge(1),
        LogWrite::Meta("vote", b"v".to_vec()),
    ];

    let second = encode_record(tag, 1, &encode_writes(writes.iter()));
    [first.encode(Preamble { format: 18, id: 7 }, tag), second].concat()
}

fn put_entry(out: &mut Vec<u8>, index: u64, entry: &[u8]) {
    put_index(out, ENTRY, index);
    put_bytes(out, entry);
}

fn put_meta(out: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    out.push(META);
    put_bytes(out, key);
    put_bytes(out, value);
}

fn put_index(out: &mut Vec<u8>, kind: u8, index: u64) {
    out.push(kind);
    out.extend_from_slice(&index.to_be_bytes());
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend_from_slice(&(bytes.len() as u64).to_be_bytes());
    out.extend_from_slice(bytes);
}

fn seal(mut fields: Vec<u8>) -> Vec<u8> {
    let hash = blake3::hash(&fields);
    fields.extend(hash.as_bytes().iter().take(SEAL_LEN));
    fields
}

/// Takes the fields that `read` takes, and their seal. Takes nothing unless they are intact.
fn take_sealed<'a, T>(
    bytes: &mut &'a [u8],
    read: impl FnOnce(&mut &'a [u8]) -> Option<T>,
) -> Option<T> {
    let mut rest = *bytes;
    let value = read(&mut rest)?;
    let fields = bytes.get(..bytes.len() - rest.len())?;

    let seal = take_array::<SEAL_LEN>(&mut rest)?;
    if !blake3::hash(fields).as_bytes().starts_with(&seal) {
        return None;
    }

    *bytes = rest;
    Some(value)
}

/// Takes the fields of a record, without its seal.
fn take_fields<'a>(bytes: &mut &'a [u8]) -> Option<Record<'a>> {
    let tag = take_array(bytes)?;
    Some(Record { tag, number: take_number(bytes)?, writes: take_bytes(bytes)? })
}

fn take_bytes<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = usize::try_from(take_number(bytes)?).ok()?;
    bytes.split_off(..len)
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    take_array(bytes).map(u64::from_be_bytes)
}

fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_follow_the_documented_layout() {
        let number = |value: u64| value.to_be_bytes().to_vec();
        let text = |text: &str| [number(text.len() as u64), text.into()].concat();
        let sealed = |fields: &[Vec<u8>]| {
            let fields = fields.concat();
            [&fields[..], &blake3::hash(&fields).as_bytes()[..16]].concat()
        };
        let record = |commit, writes: &[Vec<u8>]| {
            let writes = writes.concat();
            sealed(&[b"eightTAG".to_vec(), number(commit), number(writes.len() as u64), writes])
        };
        let entry = |index, value| [vec![1], number(index), text(value)].concat();
        let vote = [vec![4], text("vote"), text("v")].concat();
        let file = [
            sealed(&[b"COVEYLOG".to_vec(), vec![0, 0, 0, 18], number(7)]),
            record(0, &[entry(1, "a"), entry(2, "b")]),
            record(1, &[entry(3, "c"), vec![2], number(3), vec![3], number(1), vote]),
        ]
        .concat();

        let content = Content::decode(&file).unwrap();

        assert_eq!(example(), file);
        assert_eq!(content.entries, [(2, &b"b"[..])].into());
        assert_eq!(content.meta, [(&b"vote"[..], &b"v"[..])].into());
        assert_eq!(StoreHeader { id: 7, commits: 1 }.encode(), sealed(&[number(7), number(1)]));
    }

    #[test]
    fn any_flipped_bit_before_the_last_record_is_damage() {
        let mut file = example();
        let last_start = file.len();
        file.extend(encode_record(*b"eightTAG", 2, &[]));

        for bit in 0..file.len() * 8 {
            let mut damaged = file.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);

            let commits = Content::decode(&damaged).map(|content| content.commits);

            assert_eq!(commits, (bit / 8 >= last_start).then_some(1), "bit {bit}");
        }
    }

    #[test]
    fn record_out_of_place_is_damage() {
        for (tag, number) in [(*b"eightTAG", 1), (*b"eightTAG", 3), (*b"otherTAG", 2)] {
            let file = [example(), encode_record(tag, number, &[])].concat();

            assert!(Content::decode(&file).is_none(), "{tag:?} {number}");
        }
    }
}
