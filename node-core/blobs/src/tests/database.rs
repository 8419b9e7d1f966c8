//! Files that belong together are restored together.

use std::{fs, path::Path};

use covey_types::ContentId;

use crate::ContentStore;

#[test]
fn database_is_restored_with_its_own_journals_alone() {
    let folder = tempfile::tempdir().unwrap();
    let store = ContentStore::open(folder.path().join("content"), 1 << 30).unwrap();
    let _guard = store.guard();
    let old = tree(&store, &["app.db", "app.db-journal", "trip"], "1");
    let new = tree(&store, &["app.db", "app.db-shm", "app.db-wal", "trip", "trip-journal"], "22");
    let restore = |path: &str| {
        let paths = store.file_group(old, Path::new(path)).unwrap();
        let result = store.graft(Some(new), old, &paths).unwrap().content;
        let files = store.list(result, Path::new("")).unwrap();
        let rows = files
            .iter()
            .map(|file| format!("{}:{}", file.path.display(), file.size));
        rows.collect::<Vec<_>>().join(" ")
    };

    for path in ["app.db", "app.db-journal"] {
        assert_eq!(restore(path), "app.db:1 app.db-journal:1 trip:2 trip-journal:2");
    }
    assert_eq!(restore("trip"), "app.db:2 app.db-shm:2 app.db-wal:2 trip:1 trip-journal:2");
}

#[test]
fn file_of_a_database_folder_leads_to_the_whole_folder() {
    let folder = tempfile::tempdir().unwrap();
    let store = ContentStore::open(folder.path().join("content"), 1 << 30).unwrap();
    let _guard = store.guard();
    let marks =
        ["pg/PG_VERSION", "pg/base/1/PG_VERSION", "kv/CURRENT", "kv/MANIFEST-2", "news/CURRENT"];
    let id = tree(&store, &marks, "");
    let around = |path| {
        store
            .database_around(id, Path::new(path))
            .unwrap()
            .and_then(Path::to_str)
    };

    assert_eq!(["pg/base/1/7", "pg/pg_wal", "kv/5.ldb"].map(around), ["pg", "pg", "kv"].map(Some));
    assert_eq!(["pg", "pg/pg_hba.conf", "news/today"].map(around), [None; 3]);
}

/// Stores a tree in which each of the files `paths` contains `text`.
fn tree(store: &ContentStore, paths: &[&str], text: &str) -> ContentId {
    let folder = tempfile::tempdir().unwrap();
    for path in paths.iter().map(|path| folder.path().join(path)) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    store.put_tree(folder.path()).unwrap()
}
