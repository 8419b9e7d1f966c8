//! Trees and live folders as streams, and streams as trees and new folders.

use std::{
    io::{self, ErrorKind},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown, symlink},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use parking_lot::Mutex;

use super::*;
use crate::file_proxy::tests::proxy;

/// Store that counts its requests.
#[derive(Debug)]
struct CountedStore {
    store: ContentStore,
    requests: AtomicUsize,
}

impl ObjectSource for CountedStore {
    fn objects(&self, ids: &[ObjectId]) -> io::Result<Vec<Vec<u8>>> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        Ok(ids.iter().map(|id| self.store.object(id).unwrap().unwrap()).collect())
    }
}

impl LiveConnection for Mutex<LiveFolder> {
    fn call(&self, request: Vec<u8>) -> io::Result<Vec<u8>> {
        self.lock().answer(&request)
    }
}

/// Folder whose connection breaks after every request.
#[derive(Debug)]
struct Reconnecting(PathBuf);

impl LiveConnection for Reconnecting {
    fn call(&self, request: Vec<u8>) -> io::Result<Vec<u8>> {
        live_folder(&self.0, None).answer(&request)
    }
}

#[test]
fn many_small_files_need_few_requests() {
    let folder = sample();
    for number in 0..2_000 {
        write(&folder, &format!("many/{number}"), bytes(number, 3_000 + number as usize * 2));
    }
    let (_source, source) = store(AMPLE_QUOTA);
    let (_target, target) = store(AMPLE_QUOTA);
    let original = snapshot(&source, folder.path());
    let source = Arc::new(CountedStore { store: source, requests: AtomicUsize::new(0) });
    let tree = StreamedTree::open(source.clone(), original.content).unwrap();

    let copy = target
        .put_stream(Some(agent()), tree.entries("".as_ref()).unwrap())
        .unwrap();

    assert_eq!(copy, original);
    assert!(source.requests.load(Ordering::Relaxed) < 250, "{:?}", source.requests);
    for (path, count) in [("many", 2_001), ("many/777", 1), ("a", 4), ("man", 0)] {
        assert_eq!(paths(tree.entries(path.as_ref()).unwrap()).len(), count, "{path}");
    }
}

#[test]
fn pinned_tree_outlasts_its_owner() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let id = snapshot(&store, sample().path()).content;
    store.keep("db", &[id]).unwrap();

    let pin = store.pin(id).unwrap();
    store.release("db").unwrap();
    store.collect().unwrap();
    assert!(is_complete(&store, id));

    drop(pin);
    store.collect().unwrap();
    store.pin(id).unwrap_err();
}

#[test]
fn live_folder_is_read_completely_across_broken_connections() {
    let folder = sample();
    for number in 0..700 {
        write(&folder, &format!("many/{}/{number}", number % 3), "text");
    }
    let (_folder, store) = store(AMPLE_QUOTA);
    let reader = LiveReader::new(Arc::new(Reconnecting(folder.path().to_owned())));

    let copy = store.put_stream(Some(agent()), reader.entries()).unwrap();

    assert_eq!(copy, snapshot(&store, folder.path()));
}

#[test]
fn live_folder_lacks_the_node_and_the_backup() {
    let folder = tempdir().unwrap();
    for name in ["node/identity", "own/keys/marker", "other/keys/key"] {
        write(&folder, name, "secret");
    }
    let reader = live(folder.path());

    assert_eq!(paths(reader.entries()), ["", "other", "other/keys", "other/keys/key"]);
    assert_eq!(reader.report().excluded.len(), 2);
    live(&folder.path().join("own"))
        .entries()
        .next()
        .unwrap()
        .unwrap_err();
}

#[test]
fn live_data_folder_has_its_places_and_lacks_excluded_files() {
    let (folder, outside) = (tempdir().unwrap(), tempdir().unwrap());
    for name in ["app.db", "app.db-wal", "cache/page", "mounts/z"] {
        write(&folder, name, "own");
    }
    write(&outside, "photo", "outside");
    let files = OutsideFiles::new(None).unwrap();
    let probe = files.probe(folder.path(), 0).unwrap();
    let album = files.probe(outside.path(), 0).unwrap();
    let places = vec![OutsidePlace::new("mounts/album", album, &[], &[]).unwrap()];
    let exclude = ["cache", "*-wal"].map(str::to_owned);
    let exclusions =
        LiveExclusions { node_folder: "/dev".as_ref(), backup_marker: "keys/marker".as_ref() };

    let data = LiveFolder::open_data(files, probe, places, &exclude, &exclusions).unwrap();
    let reader = LiveReader::new(Arc::new(Mutex::new(data)));

    assert_eq!(
        paths(reader.entries()),
        ["", "app.db", "app.db-wal", "mounts", "mounts/album", "mounts/album/photo", "mounts/z"]
    );
    assert_eq!(reader.read_file("mounts/album/photo".as_ref()).unwrap(), b"outside");
    drop(outside);
    reader.entries().next().unwrap().unwrap_err();
}

#[test]
fn live_files_may_change_after_their_listing() {
    let folder = tempdir().unwrap();
    for name in ["deleted", "linked", "rewritten"] {
        write(&folder, name, "old");
    }
    write(&folder, "shrunk", vec![1; 17 << 20]);
    let mut entries = live(folder.path()).entries();
    entries.next();

    for name in ["deleted", "linked"] {
        fs::remove_file(folder.path().join(name)).unwrap();
    }
    symlink("/etc/passwd", folder.path().join("linked")).unwrap();
    write(&folder, "rewritten", "longer");
    write(&folder, "shrunk", "short");

    let sizes: Vec<_> = entries.map(|entry| read_size(entry.unwrap())).collect();
    let vanished = Err(ErrorKind::NotFound);
    assert_eq!(sizes, [vanished, vanished, Ok(6), Err(ErrorKind::InvalidData)]);
}

#[test]
fn busy_files_may_grow_shrink_and_be_replaced() {
    let folder = tempdir().unwrap();
    for (name, size) in [("grown", 1), ("shrunk", 2 << 20), ("swapped", 17 << 20)] {
        write(&folder, name, vec![1; size]);
    }
    let mut entries = live(folder.path()).entries();
    entries.next();

    fs::remove_file(folder.path().join("swapped")).unwrap();
    for (name, size) in [("grown", 5 << 20), ("shrunk", 5), ("swapped", 5)] {
        write(&folder, name, vec![2; size]);
    }

    let sizes: Vec<_> = entries.map(|entry| read_size(entry.unwrap())).collect();
    assert_eq!(sizes, [Ok(5 << 20), Ok(5), Ok(17 << 20)]);
}

#[test]
fn abandoned_drafts_are_deleted_and_nothing_else() {
    let disk = tempdir().unwrap();
    write(&disk, "new.incomplete-3/mine", "text");
    fs::create_dir(disk.path().join("empty")).unwrap();

    for path in ["new", "empty"].map(|name| disk.path().join(name)) {
        for id in ["1", "2"] {
            let mut draft = Draft::begin(&DraftTarget { id, ..target(&path) }).unwrap();
            draft.add(entry("", StreamKind::Folder)).unwrap();
        }
        assert!(!disk.path().join("new.incomplete-1").exists());
        assert_eq!(Draft::exists_in(&path), path.exists());
        Draft::discard(&path, None).unwrap();
    }

    let left = paths(live(disk.path()).entries());
    assert_eq!(left, ["", "empty", "new.incomplete-3", "new.incomplete-3/mine"]);
}

#[test]
fn files_of_a_lost_disk_do_not_count_as_deleted() {
    let folder = tempdir().unwrap();
    write(&folder, "disk/photo", "pixels");
    let disk = folder.path().join("disk");
    let reader = live(&disk);
    let mut entries = reader.entries();
    entries.next();

    fs::rename(&disk, folder.path().join("unplugged")).unwrap();
    fs::create_dir(&disk).unwrap();

    assert_eq!(read_size(entries.next().unwrap().unwrap()), Err(ErrorKind::Other));
    reader.entries().next().unwrap().unwrap_err();
}

#[test]
fn proxy_copies_a_live_folder_with_its_owners() {
    let (source, disk) = (sample(), tempdir().unwrap());
    let (_folder, store) = store(AMPLE_QUOTA);
    let proxy = proxy(disk.path());
    let files = OutsideFiles::new(Some(&proxy)).unwrap();
    let reader = LiveReader::new(Arc::new(Mutex::new(live_folder(source.path(), Some(&proxy)))));
    fs::create_dir(disk.path().join("empty")).unwrap();

    for path in ["new/folder", "empty"].map(|name| disk.path().join(name)) {
        let target = DraftTarget { owners: Some(&files), ..target(&path) };
        write_all(&target, reader.entries()).unwrap();

        assert_eq!(snapshot(&store, &path), snapshot(&store, source.path()));
        assert_eq!(Draft::begin(&target).unwrap_err().kind(), ErrorKind::AlreadyExists);
    }

    symlink("new", disk.path().join("link")).unwrap();
    let path = disk.path().join("link/other");
    Draft::begin(&DraftTarget { owners: Some(&files), ..target(&path) }).unwrap_err();
}

#[test]
fn interrupted_draft_is_not_the_target_and_keeps_its_large_files() {
    let (source, disk) = (sample(), tempdir().unwrap());
    let (_folder, store) = store(AMPLE_QUOTA);
    let path = disk.path().join("photos");
    let reader = live(source.path());

    write_all(&target(&path), reader.entries().chain([Err(ErrorKind::TimedOut.into())]))
        .unwrap_err();
    assert!(!path.exists());

    let entries = reader.entries().map(|mut entry| {
        if let Ok(StreamEntry { kind: StreamKind::File(file), .. }) = &mut entry
            && file.size > 1 << 20
        {
            file.open = Box::new(|| panic!("a complete file is read again"));
        }
        entry
    });
    write_all(&target(&path), entries).unwrap();

    assert_eq!(snapshot(&store, &path).digest, snapshot(&store, source.path()).digest);
    assert_eq!(fs::read_dir(disk.path()).unwrap().count(), 1);
}

#[test]
fn single_file_loses_its_setuid_bit_and_replaces_nothing() {
    let folder = tempdir().unwrap();
    write(&folder, "tool", "code");
    let [tool, copy, taken] = ["tool", "copy", "taken"].map(|name| folder.path().join(name));
    fs::set_permissions(&tool, fs::Permissions::from_mode(0o6755)).unwrap();

    write_all(&DraftTarget { is_folder: false, ..target(&copy) }, live(&tool).entries()).unwrap();
    assert_eq!(fs::metadata(&copy).unwrap().mode() & 0o7777, 0o755);

    let entries = live(&tool).entries().inspect(|_| write(&folder, "taken", "mine"));
    write_all(&DraftTarget { is_folder: false, ..target(&taken) }, entries).unwrap_err();
    assert_eq!(fs::read(taken).unwrap(), b"mine");
}

#[test]
fn draft_refuses_a_small_disk_and_paths_that_lead_out() {
    let disk = tempdir().unwrap();
    let path = disk.path().join("new");
    Draft::begin(&DraftTarget { size: u64::MAX, ..target(&path) }).unwrap_err();

    let mut draft = Draft::begin(&target(&path)).unwrap();
    draft.add(entry("", StreamKind::Folder)).unwrap();
    draft
        .add(entry("link", StreamKind::Link { target: disk.path().into() }))
        .unwrap();

    for path in ["link", "link/out", "../../out", "/out"] {
        draft.add(entry(path, StreamKind::Folder)).unwrap_err();
    }
}

/// Returns a folder with each kind of entry. `a.txt` follows `a/small` only in the order of a walk.
fn sample() -> TempDir {
    let folder = tempdir().unwrap();
    write(&folder, "a/large", [bytes(1, 5 << 20), vec![0; 1 << 20]].concat());
    write(&folder, "a/small", bytes(2, 100_000));
    write(&folder, "a.txt", "");
    fs::hard_link(folder.path().join("a/small"), folder.path().join("hard")).unwrap();
    write(&folder, "equal", bytes(2, 100_000));
    symlink("/etc", folder.path().join("a/link")).unwrap();
    for name in ["", "a/small", "a/link"] {
        let _only_as_root = lchown(folder.path().join(name), Some(999), Some(998));
    }
    folder
}

/// Opens a folder whose subfolder `node`, if there is one, is that of the node.
fn live_folder(path: &Path, proxy: Option<&FileProxy>) -> LiveFolder {
    let files = OutsideFiles::new(proxy).unwrap();
    let probe = files.probe(path, 0).unwrap();
    let inner = path.join("node");
    let node_folder = if inner.exists() { &inner } else { Path::new("/proc") };
    let exclusions = LiveExclusions { node_folder, backup_marker: "keys/marker".as_ref() };
    LiveFolder::open(files, probe, &exclusions).unwrap()
}

fn live(path: &Path) -> LiveReader {
    LiveReader::new(Arc::new(Mutex::new(live_folder(path, None))))
}

fn target(path: &Path) -> DraftTarget<'_> {
    DraftTarget { path, is_folder: true, id: "1", size: 0, owners: None }
}

fn entry(path: &str, kind: StreamKind) -> StreamEntry {
    StreamEntry { path: path.into(), attributes: Attributes::default(), kind }
}

fn write_all(
    target: &DraftTarget<'_>,
    entries: impl Iterator<Item = io::Result<StreamEntry>>,
) -> io::Result<()> {
    let mut draft = Draft::begin(target)?;
    for entry in entries {
        draft.add(entry?)?;
    }
    draft.finish()
}

fn paths(entries: impl Iterator<Item = io::Result<StreamEntry>>) -> Vec<String> {
    entries
        .map(|entry| entry.unwrap().path.display().to_string())
        .collect()
}

/// Reads a file, and returns its size after checking that against the stated size.
fn read_size(entry: StreamEntry) -> Result<u64, ErrorKind> {
    let StreamKind::File(file) = entry.kind else {
        panic!("{entry:?}")
    };
    let size = (file.open)().and_then(|mut reader| io::copy(&mut reader, &mut io::sink()));
    size.inspect(|size| assert_eq!(*size, file.size))
        .map_err(|error| error.kind())
}
