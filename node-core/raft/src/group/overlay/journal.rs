//! Journal file of an overlay: a snapshot of its state, followed by the entries applied since.
//!
//! The *overlay* is the copy of the cluster state in which a node runs jobs while the only voter is
//! lost. No other disk has its changes, so every write is synced. Each record carries a hash, which
//! reveals a write that a power cut has torn.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

use covey_cluster_logic::cluster_state::{Overlay, ProposalEntry};
use covey_os::{clock, folder};
use covey_types::{
    checksummed_log::{self, Framing, LogPart},
    wire,
};
use serde::Serialize;

/// Size of the entries in bytes below which the journal is never compacted. It is enough for a
/// day's entries from a schedule that runs every minute.
const MIN_COMPACTION_BYTES: u64 = 1 << 20;
/// Bytes of a record before its value: the length, and the hash.
const HEADER_LEN: usize = size_of::<u32>() + blake3::OUT_LEN;

struct RecordFraming;

/// Journal of an overlay; by default a closed one.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Path of the file, which exists as long as the overlay does; `None` once closed.
    path: Option<PathBuf>,
    /// Length in bytes of the first record, which holds the state.
    state_len: u64,
    /// Length of all complete records in bytes.
    len: u64,
    /// Path of the damaged file that [`Self::open`] has set aside.
    pub(super) quarantine_path: Option<PathBuf>,
}

impl Journal {
    /// Opens a journal, and returns its overlay, if any. A record that was torn by a power cut was
    /// never acknowledged, and is dropped. A damaged file is set aside for inspection
    /// (quarantined), and its records are used up to the first one that cannot be repaired.
    pub(super) fn open(path: &Path) -> io::Result<(Self, Option<Overlay>)> {
        let mut journal = Self { path: Some(path.to_owned()), ..Self::default() };
        let bytes = match fs::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok((journal, None)),
            bytes => bytes?,
        };

        let mut overlay = None;
        let mut is_damaged = false;
        for part in checksummed_log::read(RecordFraming, &bytes, 0) {
            let (span, is_intact) = match part {
                LogPart::Record { span, .. } => (span, true),
                LogPart::Damaged(span) => (span, false),
            };
            journal.len = span.end as u64;
            if span.start == 0 {
                journal.state_len = journal.len;
            }

            let record = bytes.get(span).unwrap_or_default();
            let is_replayed = if is_intact {
                replay(&mut overlay, record)
            } else {
                checksummed_log::repair(&RecordFraming, record)
                    .is_some_and(|record| replay(&mut overlay, &record))
            };
            is_damaged |= !is_intact || !is_replayed;

            // Tasks are numbered in order, so behind a gap the entries would concern other tasks.
            if !is_replayed {
                break;
            }
        }

        let quarantine_path = path.with_extension(format!("damaged-{}", clock::wall().0));
        match &overlay {
            Some(_) if !is_damaged => return Ok((journal, overlay)),
            Some(overlay) => {
                fs::write(&quarantine_path, &bytes)?;
                journal.replace(overlay)?;
            }
            None => {
                fs::rename(path, &quarantine_path)?;
                (journal.state_len, journal.len) = (0, 0);
            }
        }

        journal.quarantine_path = Some(quarantine_path);
        Ok((journal, overlay))
    }

    /// Appends an entry, and overwrites any partial record that a failed write left behind.
    pub(super) fn append(&mut self, entry: &ProposalEntry) -> io::Result<()> {
        let record = encode_record(entry)?;
        let mut file = OpenOptions::new().write(true).open(self.path()?)?;
        file.set_len(self.len)?;
        file.seek(SeekFrom::End(0))?;

        if let Err(error) = file.write_all(&record).and_then(|()| file.sync_data()) {
            // Removes the partial record, because the caller takes an error to mean that nothing
            // changed.
            file.set_len(self.len)?;
            return Err(error);
        }

        self.len += record.len() as u64;
        Ok(())
    }

    /// Returns `true` if the entries take more room than a new state would.
    pub(super) fn needs_compaction(&self) -> bool {
        let entries_len = self.len - self.state_len;
        entries_len > self.state_len.max(MIN_COMPACTION_BYTES)
    }

    /// Atomically replaces the whole file with a single record that holds the state of `overlay`.
    pub(super) fn replace(&mut self, overlay: &Overlay) -> io::Result<()> {
        let path = self.path()?.clone();
        let record = encode_record(overlay)?;

        let draft = path.with_extension("draft");
        let mut file = File::create(&draft)?;
        file.write_all(&record)?;
        file.sync_all()?;
        fs::rename(draft, &path)?;

        // The lengths must describe the new file even if the sync of the folder fails.
        self.state_len = record.len() as u64;
        self.len = self.state_len;
        sync_parent(&path)
    }

    /// Deletes the file.
    pub(super) fn remove(&self) -> io::Result<()> {
        let path = self.path()?;
        fs::remove_file(path)?;
        sync_parent(path)
    }

    /// Makes all further writes fail, so that a reopened Raft group can safely take over the file.
    pub(super) fn close(&mut self) {
        self.path = None;
    }

    fn path(&self) -> io::Result<&PathBuf> {
        self.path
            .as_ref()
            .ok_or_else(|| io::Error::other("the Raft group is closed"))
    }
}

/// Makes the rename or removal of the file at `path` durable.
fn sync_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(parent) => folder::sync(parent),
        None => Ok(()),
    }
}

impl Framing for RecordFraming {
    fn record_len(&self, bytes: &[u8]) -> Option<usize> {
        let value_len = u32::from_le_bytes(*bytes.first_chunk()?);
        usize::try_from(value_len).ok()?.checked_add(HEADER_LEN)
    }

    fn body<'a>(&self, record: &'a [u8]) -> Option<&'a [u8]> {
        let (header, value) = record.split_at_checked(HEADER_LEN)?;
        header.ends_with(blake3::hash(value).as_bytes()).then_some(value)
    }
}

/// Encodes a value as a record: length, hash, and the encoded value.
fn encode_record(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
    let len = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    Ok([&len.to_le_bytes()[..], blake3::hash(&bytes).as_bytes(), &bytes].concat())
}

/// Creates the overlay from the first record, or applies a later one to it. Returns `false` if the
/// record cannot be decoded.
fn replay(overlay: &mut Option<Overlay>, record: &[u8]) -> bool {
    let value = record.get(HEADER_LEN..).unwrap_or_default();
    let Some(overlay) = overlay else {
        *overlay = wire::from_bytes(value).ok();
        return overlay.is_some();
    };
    let Ok(entry) = wire::from_bytes(value) else {
        return false;
    };

    // The outcome was returned when the entry was first applied; the replay only restores the state.
    let _ = overlay.apply(entry);
    true
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::{
        cluster_state::ClusterState,
        tasks::{NewTask, TaskCommand},
    };
    use covey_types::{NodeId, Wall, job::JobSpec};

    use super::*;

    const NODE: NodeId = NodeId([1; 32]);

    #[test]
    fn torn_entry_is_dropped_and_the_next_one_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("overlay");
        let job = NewTask::job(&JobSpec::default(), NODE).unwrap();
        let entry = ProposalEntry::new(NODE, Wall(1), TaskCommand::Submit(vec![job]));
        let (mut journal, _) = Journal::open(&path).unwrap();
        journal.replace(&Overlay::new(NODE, ClusterState::default())).unwrap();
        journal.append(&entry).unwrap();
        let first_end = usize::try_from(journal.len).unwrap();
        journal.append(&entry).unwrap();
        let bytes = fs::read(&path).unwrap();

        for cut in [first_end + 1, first_end + 20, bytes.len() - 1] {
            fs::write(&path, &bytes[..cut]).unwrap();
            Journal::open(&path).unwrap().0.append(&entry).unwrap();

            let overlay = Journal::open(&path).unwrap().1.unwrap();
            assert_eq!(overlay.state().tasks().open_count(), 2);
        }
    }

    #[test]
    fn damaged_journal_is_quarantined() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("overlay");
        fs::write(&path, "damaged").unwrap();

        let (journal, overlay) = Journal::open(&path).unwrap();

        assert!(overlay.is_none() && !path.exists());
        assert!(journal.quarantine_path.unwrap().exists());
    }

    #[test]
    fn damaged_entry_is_reported_once_and_repaired_if_possible() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("overlay");
        let state = encode_record(&Overlay::new(NODE, ClusterState::default())).unwrap();
        let job = NewTask::job(&JobSpec::default(), NODE).unwrap();
        let entry = ProposalEntry::new(NODE, Wall(1), TaskCommand::Submit(vec![job]));
        let intact = encode_record(&entry).unwrap();

        // The bytes belong to the length, the hash, and the value. Two bits cannot be repaired.
        for (offset, bits, jobs) in [(0, 1, 2), (3, 1, 2), (10, 1, 2), (36, 1, 2), (36, 3, 0)] {
            let mut damaged = intact.clone();
            damaged[offset] ^= bits;
            fs::write(&path, [&state[..], &damaged, &intact].concat()).unwrap();

            let (journal, overlay) = Journal::open(&path).unwrap();

            assert!(journal.quarantine_path.is_some(), "byte {offset}");
            assert_eq!(overlay.unwrap().state().tasks().open_count(), jobs, "byte {offset}");
            assert!(Journal::open(&path).unwrap().0.quarantine_path.is_none());
        }
    }
}
