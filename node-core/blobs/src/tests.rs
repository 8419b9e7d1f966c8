//! Store of one node, on a real disk.

#[cfg(target_os = "linux")]
mod cost;
mod damage;
mod database;
#[cfg(unix)]
mod files;
mod journal;
mod lost_files;
mod pages;
#[cfg(target_os = "linux")]
mod power;
mod space;
#[cfg(target_os = "linux")]
mod streams;
#[cfg(unix)]
mod update;

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use covey_types::{ContentId, Name};
use tempfile::{TempDir, tempdir};

use super::*;

/// Quota in bytes that no test reaches.
const AMPLE_QUOTA: u64 = 1 << 30;

fn store(quota: u64) -> (TempDir, ContentStore) {
    let folder = tempdir().unwrap();
    let store = reopen(&folder, quota);
    (folder, store)
}

fn reopen(folder: &TempDir, quota: u64) -> ContentStore {
    ContentStore::open(folder.path().to_owned(), quota).unwrap()
}

/// Returns pseudo-random bytes, which differ for each `seed`.
fn bytes(seed: u32, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    blake3::Hasher::new()
        .update(&seed.to_le_bytes())
        .finalize_xof()
        .fill(&mut bytes);
    bytes
}

fn agent() -> Name {
    Name::new("db").unwrap()
}

/// Stores a data folder by reading all of its files.
fn snapshot(store: &ContentStore, folder: &Path) -> StoredFolder {
    store.put_data(&agent(), folder, &[], None).unwrap()
}

fn is_complete(store: &ContentStore, id: ContentId) -> bool {
    store.missing(id).unwrap().is_empty()
}

/// Returns the chunks of a file that is not inline.
fn chunks(store: &ContentStore, id: ContentId, path: &str) -> Vec<ObjectId> {
    let object_id = |chunk| match chunk {
        FileChunk::Object(id) => id,
        FileChunk::Inline(_) => panic!("{path} is inline"),
    };
    store
        .file_chunks(id, path.as_ref())
        .unwrap()
        .into_iter()
        .map(object_id)
        .collect()
}

/// Copies the missing objects of a tree as a download does. Returns their number and their bytes.
fn transfer(id: ContentId, from: &ContentStore, to: &ContentStore) -> (usize, usize) {
    let mut count = 0;
    let mut size = 0;
    while let missing @ [_, ..] = &to.missing(id).unwrap()[..] {
        for object in missing {
            let bytes = from.object(object).unwrap().unwrap();
            to.put_object(object, &bytes).unwrap();
            (count, size) = (count + 1, size + bytes.len());
        }
    }
    (count, size)
}

/// Returns the files of all objects of a store.
fn objects(folder: &TempDir) -> BTreeSet<PathBuf> {
    let list = |folder: &Path| fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let shards = list(folder.path()).filter(|shard| shard.file_name().unwrap().len() == 2);
    shards.flat_map(|shard| list(&shard)).collect()
}

/// Writes a file, and the folders that lead to it.
fn write(folder: &TempDir, name: &str, content: impl AsRef<[u8]>) {
    let path = folder.path().join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

/// Sets the time at which a file or folder was modified, in seconds since 1970.
fn set_modified(path: &Path, seconds: u64) {
    let mut options = File::options();
    options.read(true);

    // Windows needs `FILE_WRITE_ATTRIBUTES`, and `FILE_FLAG_BACKUP_SEMANTICS` to open a folder.
    #[cfg(windows)]
    {
        use std::os::windows::fs::OpenOptionsExt as _;
        options.access_mode(0x100).custom_flags(0x0200_0000);
    }

    options
        .open(path)
        .unwrap()
        .set_modified(UNIX_EPOCH + Duration::from_secs(seconds))
        .unwrap();
}

/// Returns the result of `work`, and the bytes that this thread has read and written for it.
#[cfg(target_os = "linux")]
fn measure_io<T>(work: impl FnOnce() -> T) -> (T, u64, u64) {
    let counters = || {
        let text = fs::read_to_string("/proc/thread-self/io").unwrap();
        let mut numbers = text.split_whitespace().filter_map(|word| word.parse::<u64>().ok());
        (numbers.next().unwrap(), numbers.next().unwrap())
    };
    let before = counters();
    let result = work();
    let after = counters();
    (result, after.0 - before.0, after.1 - before.1)
}
