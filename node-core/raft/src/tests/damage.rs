//! Detection of any damage when a store is opened.

use std::{fs, path::Path};

use tempfile::TempDir;

use super::storage::{StoreContent, contents, files, journal, step_writes, table_count};
use crate::{
    ConsensusError,
    disk::{LogDisk, LogWrite},
};

/// Number of writes to a test store. Some end up in tables, and the rest in the journal.
const STEPS: u64 = 40;
/// Distance between two bytes of the journal in which a bit is flipped.
const STRIDE: usize = 97;
/// Number of positions at which a bit is flipped in each file other than the journal.
const FLIPS_PER_FILE: usize = 16;
/// Size of a snapshot. A few values of this size make the store write a table.
const BALLAST: usize = 300_000;

/// A bit is flipped in the middle of the journal. The intact prefix must not pass as the whole
/// store.
#[tokio::test]
async fn flipped_bit_in_the_journal_is_detected() {
    let (folder, intact_content) = create_store(0).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let bytes = contents(&journal);
    let last = bytes.windows(4).rposition(|window| window == b"FJL\x03").unwrap();
    let last_but_one = bytes[..last]
        .windows(4)
        .rposition(|window| window == b"FJL\x03")
        .unwrap();

    for offset in (0..last_but_one).step_by(STRIDE) {
        let copy = copy_store(&path);
        flip_bit(&copy.path().join("group").join(journal.file_name().unwrap()), offset);
        match read_store(&copy.path().join("group")).await {
            Ok(content) => assert_eq!(
                content, intact_content,
                "damage at byte {offset} changes the content unnoticed"
            ),
            Err(error) => assert!(error.is_damage(), "byte {offset}: {error}"),
        }
    }
}

/// With damage in any other file, the store either opens intact or is refused as damaged.
#[tokio::test]
async fn flipped_bit_in_any_other_file_is_detected() {
    let (folder, intact_content) = create_store(BALLAST).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let other_files = files(&path).into_iter().filter(|file| *file != journal);

    for file in other_files.filter(|file| file.metadata().unwrap().len() > 0) {
        let length = usize::try_from(file.metadata().unwrap().len()).unwrap();
        for offset in (0..length).step_by(length.div_ceil(FLIPS_PER_FILE)) {
            let copy = copy_store(&path);
            flip_bit(&copy.path().join("group").join(file.strip_prefix(&path).unwrap()), offset);
            match read_store(&copy.path().join("group")).await {
                Ok(content) => {
                    assert_eq!(
                        content, intact_content,
                        "damage at byte {offset} of {file:?} changes the content unnoticed"
                    );
                }
                Err(error) => assert!(error.is_damage(), "byte {offset} of {file:?}: {error}"),
            }
        }
    }
}

/// With any file truncated or deleted, the store either opens intact or is refused as damaged. A
/// journal may lose its tail, as after a crash, but never all of its content.
#[tokio::test]
async fn truncated_file_is_detected() {
    let (folder, intact_content) = create_store(BALLAST).await;
    let path = folder.path().join("group");

    for file in files(&path)
        .into_iter()
        .filter(|file| file.metadata().unwrap().len() > 0)
    {
        for divisor in [0, 2] {
            let copy = copy_store(&path);
            let copied_file = copy.path().join("group").join(file.strip_prefix(&path).unwrap());
            let length = contents(&copied_file).len() as u64;
            let file = fs::OpenOptions::new().write(true).open(&copied_file).unwrap();
            file.set_len(length.checked_div(divisor).unwrap_or(0)).unwrap();
            match read_store(&copy.path().join("group")).await {
                Ok(content) => {
                    let is_journal_tail_lost =
                        copied_file.extension() == Some("jnl".as_ref()) && divisor > 0;
                    assert!(
                        content == intact_content || is_journal_tail_lost,
                        "{copied_file:?} truncated, with divisor {divisor}"
                    );
                }
                Err(error) => assert!(error.is_damage(), "{copied_file:?}: {error:?}"),
            }
        }
    }
}

/// A crash may tear the last commit before the header file counts it. That is not damage.
#[tokio::test]
async fn torn_last_commit_is_not_damage() {
    let (folder, _) = create_store(0).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let bytes = contents(&journal);
    let last = bytes.windows(4).rposition(|window| window == b"FJL\x03").unwrap();

    for offset in [last, last + 3] {
        let copy = copy_store(&path);
        flip_bit(&copy.path().join("group").join(journal.file_name().unwrap()), offset);
        // Keeps only the Raft id in the header file, and drops the number of commits.
        let header_path = copy.path().join("group.number");
        let id_bytes = fs::read(&header_path).unwrap()[..8].to_vec();
        fs::write(header_path, id_bytes).unwrap();
        let result = read_store(&copy.path().join("group")).await;
        assert!(result.is_ok(), "byte {offset}: {result:?}");
    }
}

/// Returns a store after many writes, and its expected content.
async fn create_store(ballast: usize) -> (TempDir, StoreContent) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, _) = LogDisk::open(&path).await.unwrap();
    for step in 0..STEPS {
        let mut writes = step_writes(step);
        writes.push(LogWrite::Meta("ballast", vec![7; ballast]));
        disk.write_durable(writes).await.unwrap();
    }
    disk.close().await;
    assert!(ballast == 0 || table_count(&path) > 0, "no table was written");
    let content = read_store(&path).await.unwrap();
    (folder, content)
}

async fn read_store(path: &Path) -> Result<StoreContent, ConsensusError> {
    let (disk, loaded) = LogDisk::open(path).await?;
    disk.close().await;
    Ok(loaded.into())
}

/// Copies the store and its header file.
fn copy_store(path: &Path) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let from = path.parent().unwrap();
    for file in files(from) {
        let to = folder.path().join(file.strip_prefix(from).unwrap());
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        if file.extension() == Some("jnl".as_ref()) {
            fs::write(to, contents(&file)).unwrap();
        } else {
            fs::copy(&file, to).unwrap();
        }
    }
    folder
}

fn flip_bit(path: &Path, offset: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[offset] ^= 0x10;
    fs::write(path, bytes).unwrap();
}
