//! Journal file of an overlay: a snapshot of its state, followed by the entries applied since.
//! Every write is synced.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

use covey_os::{clock, folder};
use covey_state::cluster_state::{Overlay, ProposalEntry};
use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

/// Size of the entries in bytes below which the journal is never compacted. This size holds a day
/// of a schedule that runs every minute.
const MIN_COMPACTION_BYTES: u64 = 1 << 20;

/// Journal of an overlay; by default a closed one.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Path of the file, which exists as long as the overlay does; `None` once closed.
    path: Option<PathBuf>,
    /// Length of the state in bytes.
    state_len: u64,
    /// Length of all complete records in bytes.
    len: u64,
}

impl Journal {
    /// Opens a journal, and returns its overlay, if any. A record that was torn by a power cut was
    /// never acknowledged, and is dropped. A file with an unreadable state is quarantined.
    pub(super) fn open(path: &Path) -> io::Result<(Self, Option<Overlay>)> {
        let bytes = fs::read(path);
        let empty = Self { path: Some(path.to_owned()), ..Self::default() };
        let bytes = match bytes {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok((empty, None)),
            bytes => bytes?,
        };
        let mut rest = bytes.as_slice();
        let Some(mut overlay) = take_record::<Overlay>(&mut rest) else {
            let quarantine_path = path.with_extension(format!("damaged-{}", clock::wall().0));
            fs::rename(path, &quarantine_path)?;
            tracing::error!(path = %quarantine_path.display(), "records of jobs are damaged");
            return Ok((empty, None));
        };
        let state_len = (bytes.len() - rest.len()) as u64;
        while let Some(entry) = take_record::<ProposalEntry>(&mut rest) {
            // The outcome was returned when the entry was first applied; the replay only restores
            // the state.
            drop(overlay.apply(entry));
        }
        Ok((Self { state_len, len: (bytes.len() - rest.len()) as u64, ..empty }, Some(overlay)))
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
            return file.set_len(self.len).and(Err(error));
        }
        self.len += record.len() as u64;
        Ok(())
    }

    /// Returns `true` if the entries take more room than a new state would.
    pub(super) fn needs_compaction(&self) -> bool {
        self.len - self.state_len > self.state_len.max(MIN_COMPACTION_BYTES)
    }

    /// Replaces all content by a state, atomically.
    pub(super) fn replace(&mut self, overlay: &Overlay) -> io::Result<()> {
        let path = self.path()?.clone();
        let record = encode_record(overlay)?;
        let draft = path.with_extension("draft");
        let mut file = File::create(&draft)?;
        file.write_all(&record)?;
        file.sync_all()?;
        fs::rename(draft, &path)?;
        (self.state_len, self.len) = (record.len() as u64, record.len() as u64);
        path.parent().map_or(Ok(()), folder::sync)
    }

    /// Deletes the file.
    pub(super) fn remove(&self) -> io::Result<()> {
        let path = self.path()?;
        fs::remove_file(path)?;
        path.parent().map_or(Ok(()), folder::sync)
    }

    /// Makes all further writes fail, so that the next Raft group of the cluster can open the file.
    pub(super) fn close(&mut self) {
        self.path = None;
    }

    fn path(&self) -> io::Result<&PathBuf> {
        self.path.as_ref().ok_or_else(|| io::Error::other("the Raft group is closed"))
    }
}

/// Encodes a value as a record: length, hash, and the encoded value.
fn encode_record(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
    let len = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    Ok([&len.to_le_bytes()[..], blake3::hash(&bytes).as_bytes(), &bytes].concat())
}

/// Takes a record from the start of `bytes`; `None` unless it is intact.
fn take_record<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (len, rest) = bytes.split_first_chunk()?;
    let (hash, rest) = rest.split_first_chunk::<{ blake3::OUT_LEN }>()?;
    let (value, rest) = rest.split_at_checked(usize::try_from(u32::from_le_bytes(*len)).ok()?)?;
    let value = (blake3::hash(value) == *hash).then(|| wire::from_bytes(value).ok())??;
    *bytes = rest;
    Some(value)
}

#[cfg(test)]
mod tests {
    use covey_state::{
        balancer::{NewTask, TaskCommand},
        cluster_state::ClusterState,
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

        let (_, overlay) = Journal::open(&path).unwrap();

        assert!(overlay.is_none() && !path.exists());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
