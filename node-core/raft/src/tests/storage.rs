//! The storage suite of openraft, crashes at every step of a write, and stores of other formats.

use std::{collections::BTreeMap, fs, path::Path};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_types::wire;
use openraft::{
    EntryPayload, RaftLogReader as _, RaftSnapshotBuilder as _, StorageError,
    storage::{RaftLogStorage as _, RaftStateMachine as _},
    testing::log::{StoreBuilder, Suite},
};
use tempfile::TempDir;

use crate::{
    ConsensusError,
    disk::{LoadedLog, LogDisk, LogWrite, create_with_format, log_path},
    log::RaftLog,
    state_machine::StateMachine,
    types::{LogEntry, LogId, RaftId, SnapshotMeta, Types, Vote, leader_id},
};

struct Files;

impl StoreBuilder<Types, RaftLog, StateMachine, TempDir> for Files {
    async fn build(&self) -> Result<(TempDir, RaftLog, StateMachine), StorageError<Types>> {
        let folder = tempfile::tempdir().unwrap();
        let (disk, mut loaded) = LogDisk::open(&folder.path().join("group")).await.unwrap();
        let state = StateMachine::new(disk.clone(), &mut loaded).unwrap();
        Ok((folder, RaftLog::new(disk, &mut loaded), state))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn store_passes_the_openraft_test_suite() {
    Box::pin(Suite::test_all(Files)).await.unwrap();
}

/// The process dies in the middle of each write. The store opens in the state before or after that
/// write, with every acknowledged entry.
#[tokio::test]
async fn partly_written_store_holds_a_prefix_of_the_writes() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, loaded) = LogDisk::open(&path).await.unwrap();
    let id = loaded.id;
    let mut content = StoreContent::default();
    let mut old_len = fs::read(log_path(&path)).unwrap().len();

    for step in 0..16 {
        let old_content = content.clone();
        let writes = step_writes(step);
        content.apply_writes(&writes);
        disk.write_durable(writes).await.unwrap();
        let end = used_len(&path);
        assert!(end > old_len, "step {step} wrote nothing, or truncated the log");
        for cut in (old_len..end).step_by(80).chain([end - 1]) {
            let copy = open_copy(&path, Some(cut)).await;
            assert_eq!((copy.0, &copy.1), (id, &old_content), "step {step}, cut at {cut}");
        }
        let copy = open_copy(&path, Some(end)).await;
        assert_eq!((copy.0, &copy.1), (id, &content), "step {step}, acknowledged");
        old_len = end;
    }
}

/// The process dies between two writes, some of which compact the log file. The store opens with
/// all writes.
#[tokio::test]
async fn store_whose_process_was_killed_between_writes_holds_all_of_them() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, _) = LogDisk::open(&path).await.unwrap();
    let mut content = StoreContent::default();

    for step in 0..22 {
        let mut writes = step_writes(step);
        // Size of a snapshot, so that each purge is worth a compaction.
        let ballast = vec![u8::try_from(step).unwrap(); 300_000];
        writes.push(LogWrite::Meta("ballast", ballast));
        content.apply_writes(&writes);
        disk.write_durable(writes).await.unwrap();
        assert_eq!(open_copy(&path, None).await.1, content, "step {step}");
    }

    assert!(used_len(&path) < 1_000_000, "the log was not compacted");
    disk.close().await;
    assert_eq!(StoreContent::from(LogDisk::open(&path).await.unwrap().1), content);
}

/// A folder in the place of the draft stands for a disk without room for a second file.
#[tokio::test]
async fn store_that_cannot_be_compacted_still_commits() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, _) = LogDisk::open(&path).await.unwrap();
    fs::create_dir(path.join("log.draft")).unwrap();

    let writes = vec![LogWrite::Meta("ballast", vec![7; 2_000_000]), LogWrite::Purge(0)];
    disk.write_durable(writes).await.unwrap();
    disk.write_durable(step_writes(0)).await.unwrap();

    assert!(open_copy(&path, None).await.1.vote.is_some());
}

/// openraft builds a snapshot in a separate task, which may start while another one is installed.
#[tokio::test]
async fn built_snapshot_does_not_replace_a_later_received_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, mut loaded) = LogDisk::open(&path).await.unwrap();
    let mut state = StateMachine::new(disk.clone(), &mut loaded).unwrap();
    let mut builder = state.get_snapshot_builder().await;
    let upto = Some(LogId::new(leader_id(1, loaded.id), 39));
    let meta = SnapshotMeta { last_log_id: upto, ..SnapshotMeta::default() };
    let bytes = wire::to_bytes(&ClusterState::default()).unwrap();

    let (installed, built) =
        tokio::join!(biased; state.install_snapshot(&meta, bytes), builder.build_snapshot());

    installed.and(built).unwrap();
    disk.close().await;
    let (_, loaded) = LogDisk::open(&path).await.unwrap();
    assert_eq!((loaded.snapshot.unwrap().0.last_log_id, loaded.purged), (upto, upto));
}

/// Entries that a received snapshot covers are purged together with the write of the snapshot, not
/// earlier.
#[tokio::test]
async fn log_is_purged_once_a_snapshot_has_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, mut loaded) = LogDisk::open(&path).await.unwrap();
    let mut state = StateMachine::new(disk.clone(), &mut loaded).unwrap();
    let mut log = RaftLog::new(disk.clone(), &mut loaded);
    let upto = LogId::new(leader_id(1, loaded.id), 39);

    log.purge(upto).await.unwrap();
    let content_before_snapshot = open_copy(&path, None).await.1;
    let meta = SnapshotMeta { last_log_id: Some(upto), ..SnapshotMeta::default() };
    let bytes = wire::to_bytes(&ClusterState::default()).unwrap();
    state.install_snapshot(&meta, bytes).await.unwrap();
    disk.close().await;

    assert_eq!(content_before_snapshot, StoreContent::default());
    let (_, loaded) = LogDisk::open(&path).await.unwrap();
    assert_eq!(loaded.purged, Some(upto));
    assert!(loaded.snapshot.is_some());
}

/// The snapshot of an empty generation ends at index 0, which must not pass for "no snapshot".
#[tokio::test]
async fn first_entry_is_not_purged_without_a_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, mut loaded) = LogDisk::open(&path).await.unwrap();

    RaftLog::new(disk, &mut loaded)
        .purge(LogId::new(leader_id(0, 0), 0))
        .await
        .unwrap();

    assert_eq!(open_copy(&path, None).await.1, StoreContent::default());
}

/// A member with a long log and no leader asks for a snapshot in every round. No purge follows, so
/// nothing would free the space.
#[tokio::test]
async fn snapshot_of_an_unchanged_state_is_written_once() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, mut loaded) = LogDisk::open(&path).await.unwrap();
    let mut state = StateMachine::new(disk, &mut loaded).unwrap();
    let first = state.build_snapshot().await.unwrap();
    let old_len = used_len(&path);

    let second = state.build_snapshot().await.unwrap();

    assert_eq!(used_len(&path), old_len);
    assert_eq!((second.meta, second.snapshot), (first.meta, first.snapshot));
}

/// A restarted leader answers no read before it is elected again, because it no longer knows which
/// entries of its term were acknowledged.
#[tokio::test]
async fn restarted_leader_does_not_resume_leading() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, loaded) = LogDisk::open(&path).await.unwrap();
    let leader_vote = wire::to_bytes(&Vote::new_committed(3, loaded.id)).unwrap();
    disk.write_durable(vec![LogWrite::Meta(LogDisk::VOTE, leader_vote)])
        .await
        .unwrap();
    disk.close().await;

    let (disk, mut loaded) = LogDisk::open(&path).await.unwrap();
    let id = loaded.id;
    let vote = RaftLog::new(disk, &mut loaded).read_vote().await.unwrap();

    assert_eq!(vote, Some(Vote::new(3, id)));
}

#[tokio::test]
async fn store_of_another_format_is_refused_and_left_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    create_with_format(&path, 77).await;
    let log = fs::read(log_path(&path)).unwrap();

    for _ in 0..2 {
        let result = LogDisk::open(&path).await;
        assert!(matches!(result, Err(ConsensusError::Format { found: 77, .. })), "{result:?}");
    }

    assert_eq!(fs::read(log_path(&path)).unwrap(), log);
}

/// A closed store can be reopened at once.
#[tokio::test]
async fn closed_store_rejects_writes_and_reopens() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, loaded) = LogDisk::open(&path).await.unwrap();
    let second_handle = disk.clone();
    disk.close().await;

    assert!(second_handle.write_durable(step_writes(0)).await.is_err());
    assert_eq!(LogDisk::open(&path).await.unwrap().1.id, loaded.id);
}

/// Expected content of a store.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StoreContent {
    entries: BTreeMap<u64, LogEntry>,
    vote: Option<Vote>,
    purged: Option<LogId>,
}

impl StoreContent {
    fn apply_writes(&mut self, writes: &[LogWrite]) {
        for write in writes {
            match write {
                LogWrite::Entry(index, bytes) => {
                    self.entries.insert(*index, wire::from_bytes(bytes).unwrap());
                }
                LogWrite::Truncate(from) => drop(self.entries.split_off(from)),
                LogWrite::Purge(upto) => self.entries = self.entries.split_off(&(upto + 1)),
                LogWrite::Meta(key, bytes) if *key == LogDisk::VOTE => {
                    self.vote = Some(wire::from_bytes(bytes).unwrap());
                }
                LogWrite::Meta(key, bytes) if *key == LogDisk::PURGED => {
                    self.purged = Some(wire::from_bytes(bytes).unwrap());
                }
                LogWrite::Meta(..) => {}
            }
        }
    }
}

impl From<LoadedLog> for StoreContent {
    fn from(loaded: LoadedLog) -> Self {
        Self { entries: loaded.entries, vote: loaded.vote, purged: loaded.purged }
    }
}

/// Returns the writes of a step. The steps cycle through a vote, a run of entries, a rewritten end
/// of the log, and a purge.
pub(super) fn step_writes(step: u64) -> Vec<LogWrite> {
    let log_id = |index| LogId::new(leader_id(step, 1), index);
    let entry = |index| {
        let entry = LogEntry { log_id: log_id(index), payload: EntryPayload::Blank };
        LogWrite::Entry(index, wire::to_bytes(&entry).unwrap())
    };
    let first = step / 4 * 5;
    match step % 4 {
        0 => vec![LogWrite::Meta(LogDisk::VOTE, wire::to_bytes(&Vote::new(step, 1)).unwrap())],
        1 => (first..first + 5).map(entry).collect(),
        2 => vec![LogWrite::Truncate(first + 3), entry(first + 3), entry(first + 4)],
        _ => {
            let upto = first.saturating_sub(7);
            let purged = wire::to_bytes(&log_id(upto)).unwrap();
            vec![LogWrite::Meta(LogDisk::PURGED, purged), LogWrite::Purge(upto)]
        }
    }
}

/// Returns the length of a store's log file without the zeros at its end.
fn used_len(path: &Path) -> usize {
    let bytes = fs::read(log_path(path)).unwrap();
    // The last seal may end with zeros too, so copies keep the length of the file.
    bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1
}

/// Opens a copy of the store without its header file, and with zeros from `end` on.
async fn open_copy(path: &Path, end: Option<usize>) -> (RaftId, StoreContent) {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("group");
    let mut bytes = fs::read(log_path(path)).unwrap();
    if let Some(end) = end {
        bytes[end..].fill(0);
    }
    fs::create_dir(&copy).unwrap();
    fs::write(log_path(&copy), bytes).unwrap();

    let (_disk, loaded) = LogDisk::open(&copy).await.unwrap();
    (loaded.id, loaded.into())
}
