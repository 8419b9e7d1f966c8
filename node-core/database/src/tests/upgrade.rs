//! Upgrade to an invented next format: its rehearsal, its commit, and the way back.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use covey_node_logic::node::StoredState;
use covey_types::Wall;
use tokio::sync::mpsc;

use super::{
    A, Folder, SeqRange, edit, event,
    format::{folder_with_one_event, refused_format},
    open, started, wait_until_closed,
};
use crate::{
    Rehearsal, Store, StoreError, commit_upgrade,
    open::writer_options,
    rehearsal::rehearse_with,
    schema::{FORMAT, STEPS},
    undo_upgrade,
    upgrade::folder_of,
};

const NEXT_STEP: &str = "ALTER TABLE node ADD COLUMN tide INTEGER";
const FAILING_STEP: &str = "DROP TABLE tide";

#[tokio::test]
async fn committed_upgrade_keeps_the_data_and_is_final() {
    let folder = folder_with_one_event().await;
    let path = folder.database();
    let (store, loaded) = open_next(&path, &[NEXT_STEP]).await.unwrap();

    commit_upgrade(folder_of(&path)).unwrap();

    store.close().await;
    assert_eq!(loaded.event_extents, [(A, SeqRange::up_to(1))].into());
    assert_eq!(refused_format(&folder).await, FORMAT + 1);
    assert_eq!(last_event(&path.with_file_name("before-upgrade/covey.db")).await, 1);
}

/// Both versions crash, so the last event and the migration are only in write-ahead logs.
#[tokio::test]
async fn earlier_version_undoes_an_upgrade_that_was_not_committed() {
    let first = folder_with_one_event().await;
    let (mut store, _) = open(&first.database()).await;
    store.append(2, vec![event(A, 2, 20, started())]).await;
    store.notifications(1).await;
    let second = after_crash(&first);
    let (next, _) = open_next(&second.database(), &[NEXT_STEP]).await.unwrap();
    next.next_incarnation(Wall(7)).await.unwrap();

    let third = after_crash(&second);

    let rehearsed = rehearse(&third, &[], false).await.unwrap().unwrap();
    assert_eq!(rehearsed.event_extents, [(A, SeqRange::up_to(2))].into());
    assert_eq!(last_event(&third.database()).await, 2);
    assert!(!third.database().with_file_name("before-upgrade").exists());
}

#[tokio::test]
async fn earlier_version_undoes_the_steps_before_a_failed_one() {
    let folder = folder_with_one_event().await;

    open_next(&folder.database(), &[NEXT_STEP, FAILING_STEP])
        .await
        .unwrap_err();

    assert_eq!(last_event(&folder.database()).await, 1);
}

#[tokio::test]
async fn writes_after_an_undo_survive_the_next_undo() {
    let folder = folder_with_one_event().await;
    let path = folder.database();

    for seq in [2, 3] {
        open_next(&path, &[NEXT_STEP]).await.unwrap().0.close().await;
        let (mut store, _) = open(&path).await;
        store.append(seq, vec![event(A, seq, 10 * seq, started())]).await;
        store.notifications(1).await;
        store.close().await;
        wait_until_closed(&path).await;
    }

    assert_eq!(last_event(&path).await, 3);
}

/// The list is spelled out, because later versions rely on its form.
#[test]
fn undo_continues_after_an_interruption() {
    let folder = tempfile::tempdir().unwrap();
    let list = r#"{"restore":["done","half","a/store"],"delete":["added","b/c"],"later":1}"#;
    for (name, text) in [
        ("before-upgrade/undo.json", list),
        ("before-upgrade/half", "old"),
        ("before-upgrade/a/store/log", "old"),
        ("before-upgrade.partial/covey.db", "torn"),
        ("done", "old"),
        ("a/store/table", "new"),
        ("added/file", "new"),
        ("other", "old"),
    ] {
        let path = folder.path().join(name);
        fs::create_dir_all(folder_of(&path)).unwrap();
        fs::write(path, text).unwrap();
    }

    undo_upgrade(folder.path()).unwrap();

    let expected =
        ["done", "half", "a/store/log", "other"].map(|name| (name.into(), b"old".into()));
    assert_eq!(files_in(folder.path()), expected.into());
}

#[tokio::test]
async fn rehearsal_migrates_only_a_copy() {
    let closed = folder_with_one_event().await;
    let running = folder_with_one_event().await;
    let _store = open(&running.database()).await;
    let crashed = after_crash(&running);

    for (folder, is_in_use) in [(&closed, false), (&crashed, false), (&running, true)] {
        let files = || {
            let mut files = files_in(folder_of(&folder.database()));
            // Readers register in the shared memory of a running node.
            files.retain(|name, _| !is_in_use || name != Path::new("covey.db-shm"));
            files
        };
        let before = files();

        let loaded = rehearse(folder, &[NEXT_STEP], is_in_use).await.unwrap().unwrap();
        rehearse(folder, &[FAILING_STEP], is_in_use).await.unwrap_err();

        assert_eq!(loaded.event_extents, [(A, SeqRange::up_to(1))].into());
        assert!(files() == before, "the folder has changed");
    }
}

#[tokio::test]
async fn rehearsal_refuses_a_later_format() {
    let folder = folder_with_one_event().await;
    edit(&folder.database(), "PRAGMA user_version = 99").await;

    let result = rehearse(&folder, &[], false).await;

    assert!(matches!(result, Err(StoreError::Format { found: 99, .. })), "{result:?}");
}

/// Opens a database as a version with the further migrations `added` would.
async fn open_next(
    path: &Path,
    added: &[&'static str],
) -> Result<(Store, StoredState), StoreError> {
    Store::open_with(path, A, mpsc::channel(1).0, writer_options, &[STEPS, added].concat()).await
}

async fn rehearse(
    folder: &Folder,
    added: &[&'static str],
    is_in_use: bool,
) -> Result<Option<StoredState>, StoreError> {
    let scratch = tempfile::tempdir().unwrap();
    let path = &folder.database();
    let rehearsal = Rehearsal { path, own_id: A, is_in_use, scratch: scratch.path() };
    rehearse_with(rehearsal, &[STEPS, added].concat()).await
}

/// Opens a database with this version, and returns the number of its last event.
async fn last_event(path: &Path) -> u64 {
    let (store, loaded) = open(path).await;
    store.close().await;
    loaded.event_extents[&A].last
}

/// Copies the files of an open database, as a crash would leave them.
fn after_crash(folder: &Folder) -> Folder {
    let copy = Folder::new();
    for (name, bytes) in files_in(folder_of(&folder.database())) {
        let path = copy.database().with_file_name(name);
        fs::create_dir_all(folder_of(&path)).unwrap();
        fs::write(path, bytes).unwrap();
    }
    copy
}

/// Returns the content of all files below `root`, by their relative paths.
fn files_in(root: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else {
                files.insert(path.strip_prefix(root).unwrap().into(), fs::read(&path).unwrap());
            }
        }
    }
    files
}
