//! Detection of any damage when a store is opened.

use std::{fs, path::Path};

use tempfile::TempDir;

use super::storage::{Held, contents, files, job, journal, tables};
use crate::{
    ConsensusError,
    disk::{LogDisk, LogWrite},
};

/// Writes of a store, some of which are in tables and the rest in its journal.
const STEPS: u64 = 40;
/// Distance between two bytes of the journal in which a bit is flipped.
const STRIDE: usize = 97;
/// Bits flipped in each other file.
const PLACES: usize = 16;
/// Size of a snapshot. A few values of this size make the store write a table.
const BALLAST: usize = 300_000;

/// A bit is flipped in the middle of the journal. The intact prefix must not pass as the whole
/// store.
#[tokio::test]
async fn flipped_bit_in_the_journal_is_found() {
    let (folder, whole) = store(0).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let bytes = contents(&journal);
    let last = bytes.windows(4).rposition(|there| there == b"FJL\x03").unwrap();
    let last_but_one = bytes[..last].windows(4).rposition(|there| there == b"FJL\x03").unwrap();

    for place in (0..last_but_one).step_by(STRIDE) {
        let copy = copy_of(&path);
        flip(&copy.path().join("group").join(journal.file_name().unwrap()), place);
        match opened(&copy.path().join("group")).await {
            Ok(held) => assert_eq!(held, whole, "byte {place} is of no matter"),
            Err(error) => assert!(error.is_damage(), "byte {place}: {error}"),
        }
    }
}

/// With damage in any other file, the store either opens intact or is refused as damaged.
#[tokio::test]
async fn flipped_bit_in_any_other_file_is_found() {
    let (folder, whole) = store(BALLAST).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let others = files(&path).into_iter().filter(|file| *file != journal);

    for file in others.filter(|file| file.metadata().unwrap().len() > 0) {
        let length = usize::try_from(file.metadata().unwrap().len()).unwrap();
        for place in (0..length).step_by(length.div_ceil(PLACES)) {
            let copy = copy_of(&path);
            flip(&copy.path().join("group").join(file.strip_prefix(&path).unwrap()), place);
            match opened(&copy.path().join("group")).await {
                Ok(held) => assert_eq!(held, whole, "byte {place} of {file:?} is of no matter"),
                Err(error) => assert!(error.is_damage(), "byte {place} of {file:?}: {error}"),
            }
        }
    }
}

/// With any file truncated or deleted, the store either opens intact or is refused as damaged. A
/// journal may lose its tail, as after a crash, but never all of its content.
#[tokio::test]
async fn truncated_file_is_found() {
    let (folder, whole) = store(BALLAST).await;
    let path = folder.path().join("group");

    for file in files(&path).into_iter().filter(|file| file.metadata().unwrap().len() > 0) {
        for part in [0, 2] {
            let copy = copy_of(&path);
            let place = copy.path().join("group").join(file.strip_prefix(&path).unwrap());
            let length = contents(&place).len() as u64;
            let file = fs::OpenOptions::new().write(true).open(&place).unwrap();
            file.set_len(length.checked_div(part).unwrap_or(0)).unwrap();
            match opened(&copy.path().join("group")).await {
                Ok(held) => {
                    let cut = place.extension() == Some("jnl".as_ref()) && part > 0;
                    assert!(held == whole || cut, "{place:?} cut to a part of {part}");
                }
                Err(error) => assert!(error.is_damage(), "{place:?}: {error:?}"),
            }
        }
    }
}

/// A crash may tear the last commit before it is recorded. That is not damage.
#[tokio::test]
async fn commit_that_was_cut_short_is_no_damage() {
    let (folder, _) = store(0).await;
    let path = folder.path().join("group");
    let journal = journal(&path);
    let bytes = contents(&journal);
    let last = bytes.windows(4).rposition(|there| there == b"FJL\x03").unwrap();

    for corrupted in [last, last + 3] {
        let copy = copy_of(&path);
        flip(&copy.path().join("group").join(journal.file_name().unwrap()), corrupted);
        let note = copy.path().join("group.number");
        let number = fs::read(&note).unwrap()[..8].to_vec();
        fs::write(note, number).unwrap();
        let opened = opened(&copy.path().join("group")).await;
        assert!(opened.is_ok(), "byte {corrupted}: {opened:?}");
    }
}

/// Returns a store after many writes, and its expected content.
async fn store(ballast: usize) -> (TempDir, Held) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("group");
    let (disk, _) = LogDisk::open(&path).await.unwrap();
    for step in 0..STEPS {
        let mut writes = job(step);
        writes.push(LogWrite::Meta("ballast", vec![7; ballast]));
        disk.write_durable(writes).await.unwrap();
    }
    disk.close().await;
    assert!(ballast == 0 || tables(&path) > 0, "no table was written");
    let whole = opened(&path).await.unwrap();
    (folder, whole)
}

async fn opened(path: &Path) -> Result<Held, ConsensusError> {
    let (disk, loaded) = LogDisk::open(path).await?;
    disk.close().await;
    Ok(loaded.into())
}

/// Copies the store and the record beside it.
fn copy_of(path: &Path) -> TempDir {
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

fn flip(path: &Path, place: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[place] ^= 0x10;
    fs::write(path, bytes).unwrap();
}
