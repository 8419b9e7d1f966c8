//! Tests of a proxy in a thread. It has the rights of the test, which may change owners only as
//! `root`.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, lchown, symlink},
    path::{Path, PathBuf},
    thread,
};

use covey_types::Name;
use tempfile::TempDir;

use crate::{ContentStore, FileProxy, ScanSource};

#[test]
fn snapshot_through_the_proxy_equals_a_direct_one() {
    let (_temporary, root, store) = folders();
    let data = root.join("data");
    fs::write(data.join("volumes/db/large"), vec![7; 300_000]).unwrap();
    fs::hard_link(data.join("volumes/db/large"), data.join("volumes/db/same")).unwrap();
    symlink("/etc/passwd", data.join("volumes/db/link")).unwrap();
    fs::write(data.join("volumes/db/skip"), "").unwrap();
    let exclude = ["**/skip".to_owned()];

    let proxy = proxy(&root);
    let through =
        store.scan_data(&agent(), ScanSource { exclude: &exclude, ..source(&proxy, &data) }, None);

    assert_eq!(through.unwrap(), store.put_data(&agent(), &data, &exclude, None).unwrap());
}

#[test]
fn owners_of_a_snapshot_are_restored_after_a_reclaim() {
    let (_temporary, root, store) = folders();
    let (data, file) = (root.join("data"), root.join("data/volumes/db/file"));
    let owner = |path: &Path| fs::symlink_metadata(path).unwrap().uid();
    let _only_as_root = lchown(&file, Some(999), Some(999));
    let recorded_owner = owner(&file);
    let proxy = proxy(&root);
    let _guard = store.guard();
    let snapshot = store.scan_data(&agent(), source(&proxy, &data), None).unwrap();

    proxy.reclaim(&data).unwrap();
    assert_eq!(owner(&file), owner(&root));
    proxy.restore_owners(&store, snapshot.content, &data).unwrap();

    assert_eq!(owner(&file), recorded_owner);
}

#[test]
fn folder_outside_of_the_root_is_refused() {
    let (_temporary, root, store) = folders();
    let outside = tempfile::tempdir().unwrap();

    let result = store.scan_data(&agent(), source(&proxy(&root), outside.path()), None);

    assert!(result.is_err());
}

/// Returns a root for a proxy with the file `data/volumes/db/file`, and a store.
fn folders() -> (TempDir, PathBuf, ContentStore) {
    let temporary = tempfile::tempdir().unwrap();
    let root = temporary.path().canonicalize().unwrap().join("root");
    fs::create_dir_all(root.join("data/volumes/db")).unwrap();
    fs::write(root.join("data/volumes/db/file"), "rows").unwrap();
    let store = ContentStore::open(temporary.path().join("store"), 1 << 30).unwrap();
    (temporary, root, store)
}

pub(crate) fn proxy(root: &Path) -> FileProxy {
    let served_root = root.to_owned();
    let server = thread::spawn(move || FileProxy::serve(&served_root));
    loop {
        if let Ok(proxy) = FileProxy::connect(root) {
            return proxy;
        }
        assert!(!server.is_finished(), "the proxy has ended");
        thread::yield_now();
    }
}

fn source<'a>(proxy: &'a FileProxy, folder: &'a Path) -> ScanSource<'a> {
    ScanSource { proxy: Some(proxy), ..ScanSource::new(folder) }
}

fn agent() -> Name {
    Name::new("shop").unwrap()
}
