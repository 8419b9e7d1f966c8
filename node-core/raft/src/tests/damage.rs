//! Detection of any damage when a store is opened.

use std::{fs, path::Path};

use tempfile::TempDir;

use super::storage::{StoreContent, step_writes};
use crate::{
    ConsensusError,
    disk::{LogDisk, LogWrite, log_path},
};

/// Number of writes to a test store.
const STEPS: u64 = 11;
/// Distance between two damaged bytes. It is shorter than any field but the format and the kind.
const STRIDE: usize = 7;

/// The intact prefix must not pass as the whole store, and the evidence must stay.
#[tokio::test]
async fn flipped_bit_in_any_commit_is_detected() {
    let store = TestStore::create().await;

    for offset in (0..store.log.len()).step_by(STRIDE) {
        let mut log = store.log.clone();
        log[offset] ^= 0x10;

        let error = store.open_with(&log, &store.header).await.unwrap_err();

        assert!(error.is_damage(), "byte {offset}: {error}");
        assert_eq!(fs::read(log_path(&store.path())).unwrap(), log);
    }
}

/// A log that ends early looks like an earlier state. Only the header file reveals the loss.
#[tokio::test]
async fn truncated_log_is_detected() {
    let store = TestStore::create().await;

    for len in (0..store.log.len()).step_by(STRIDE).chain([store.last_start]) {
        let error = store.open_with(&store.log[..len], &store.header).await.unwrap_err();

        assert!(error.is_damage(), "{len} bytes: {error}");
    }
}

/// After a power cut the header file may be behind, so the log itself must reveal the hole.
#[tokio::test]
async fn hole_before_the_last_commit_is_detected_without_a_header() {
    let store = TestStore::create().await;

    for start in (0..store.last_start - 16).step_by(STRIDE) {
        let mut log = store.log.clone();
        log[start..store.last_start].fill(0);

        let result = store.open_with(&log, &[]).await;

        assert!(matches!(result, Err(ConsensusError::Torn { .. })), "byte {start}: {result:?}");
    }
}

#[tokio::test]
async fn damaged_header_loses_nothing_and_is_replaced() {
    let store = TestStore::create().await;

    for offset in (0..store.header.len()).step_by(STRIDE) {
        let mut header = store.header.clone();
        header[offset] ^= 0x10;

        assert_eq!(store.open_with(&store.log, &header).await.unwrap(), store.content);
        assert_eq!(fs::read(store.path().with_extension("number")).unwrap(), store.header);
    }
}

/// A crash may tear the last commit before the header file counts it, and the disk may have written
/// any part of it. The store continues without that commit.
#[tokio::test]
async fn torn_last_commit_is_not_damage() {
    let store = TestStore::create().await;
    let (start, end) = (store.last_start, store.log.len());

    for (hole, filler) in [(start..start + 20, 0), (start + 30..end, 0), (start..end, 0xA5)] {
        let mut log = store.log.clone();
        log[hole].fill(filler);

        let content = store.open_with(&log, &store.earlier_header).await.unwrap();

        assert_eq!(content, store.earlier_content);
        let (disk, _) = LogDisk::open(&store.path()).await.unwrap();
        disk.write_durable(step_writes(STEPS - 1)).await.unwrap();
        disk.close().await;
        assert_eq!(read_store(&store.path()).await.unwrap(), store.content);
    }
}

/// A compaction would otherwise write the intact prefix as a new, valid file.
#[tokio::test]
async fn damage_of_an_open_store_is_not_compacted_away() {
    let store = TestStore::create().await;
    let (disk, _) = LogDisk::open(&store.path()).await.unwrap();
    let mut log = store.log.clone();
    log[store.last_start - 1] ^= 1;
    fs::write(log_path(&store.path()), log).unwrap();

    let writes = vec![LogWrite::Meta("ballast", vec![7; 2_000_000]), LogWrite::Purge(0)];
    disk.write_durable(writes).await.unwrap_err();

    assert!(disk.has_failed());
    disk.close().await;
    assert!(read_store(&store.path()).await.unwrap_err().is_damage());
}

/// Closed store after many writes, with copies of its files.
struct TestStore {
    folder: TempDir,
    /// Log file without the zeros at its end.
    log: Vec<u8>,
    header: Vec<u8>,
    content: StoreContent,
    /// Offset of the last commit, and the header file and the content before that commit.
    last_start: usize,
    earlier_header: Vec<u8>,
    earlier_content: StoreContent,
}

impl TestStore {
    async fn create() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        let write = async |steps| {
            let (disk, _) = LogDisk::open(&path).await.unwrap();
            for step in steps {
                disk.write_durable(step_writes(step)).await.unwrap();
            }
            // The header counts a commit at once, so it is read as after a killed process.
            let header = fs::read(path.with_extension("number")).unwrap();
            disk.close().await;

            // Opening the store cuts off the zeros.
            let content = read_store(&path).await.unwrap();
            (fs::read(log_path(&path)).unwrap(), header, content)
        };

        let (earlier_log, earlier_header, earlier_content) = write(0..STEPS - 1).await;
        let (log, header, content) = write(STEPS - 1..STEPS).await;
        let last_start = earlier_log.len();
        Self { folder, log, header, content, last_start, earlier_header, earlier_content }
    }

    fn path(&self) -> std::path::PathBuf {
        self.folder.path().join("group")
    }

    /// Replaces both files of the store, and reads it.
    async fn open_with(&self, log: &[u8], header: &[u8]) -> Result<StoreContent, ConsensusError> {
        fs::write(log_path(&self.path()), log).unwrap();
        fs::write(self.path().with_extension("number"), header).unwrap();
        read_store(&self.path()).await
    }
}

async fn read_store(path: &Path) -> Result<StoreContent, ConsensusError> {
    let (disk, loaded) = LogDisk::open(path).await?;
    disk.close().await;
    Ok(loaded.into())
}
