//! Names, attributes and contents of files, from a scan or an archive to their restoration.

use std::{
    ffi::OsStr,
    fs::Permissions,
    io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, chown, symlink},
    },
};

use covey_types::Wall;
use rustix::fs::{XattrFlags, setxattr};

use super::*;
use crate::{
    builder::TreeBuilder,
    index::Class,
    page::{Entry, EntryKind},
    path::{Bytes, TreePath},
    scan::Scan,
};

/// Returns a folder with all kinds of files and attributes, and times in whole seconds.
pub(super) fn varied_folder() -> TempDir {
    let folder = tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let latin = folder.path().join(OsStr::from_bytes(b"caf\xe9"));
    write(&folder, "bin/run", bytes(1, 500_000));
    write(&folder, "bin-notes", "");
    fs::create_dir(path("bin/shared")).unwrap();
    fs::write(&latin, "menu").unwrap();
    fs::hard_link(path("bin/run"), path("again")).unwrap();
    symlink(OsStr::from_bytes(b"/etc/\xff"), path("bin/link")).unwrap();
    for name in ["bin", "bin-notes"] {
        match setxattr(path(name), "user.origin", b"\0camera", XattrFlags::empty()) {
            Ok(()) | Err(rustix::io::Errno::NOTSUP) => {}
            Err(error) => panic!("{error}"),
        }
    }
    for (name, mode) in [("bin/run", 0o4750), ("bin/shared", 0o3777), ("bin-notes", 0o444)] {
        fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
    }
    for path in ["bin/run", "bin/shared", "bin-notes", "bin"].map(path).iter().chain([&latin]) {
        set_modified(path, 1_000_000_000);
    }
    folder
}

#[test]
fn names_links_modes_and_extended_attributes_survive() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let stored = snapshot(&store, source.path());
    let restored = tempdir().unwrap();
    let updated = tempdir().unwrap();

    store.restore(stored.content, restored.path()).unwrap();
    store.update_folder(stored.content, updated.path()).unwrap();

    for folder in [restored.path(), updated.path()] {
        let stat = |name: &str| fs::metadata(folder.join(name)).unwrap();
        assert_eq!(fs::read(folder.join(OsStr::from_bytes(b"caf\xe9"))).unwrap(), b"menu");
        assert_eq!(stat("again").ino(), stat("bin/run").ino());
        assert_eq!(
            ["again", "bin/shared"].map(|name| stat(name).mode() & 0o7777),
            [0o4750, 0o3777]
        );
        let extended = |folder: &Path| disk::extended(&folder.join("bin-notes")).unwrap();
        assert_eq!(extended(folder), extended(source.path()));
        assert_eq!(snapshot(&store, folder), stored);
    }
    assert_eq!((stored.size, stored.files), (1_000_004, 5));
    assert_eq!(store.summary(stored.content).unwrap(), stored);
}

#[test]
fn archive_contains_its_whole_tree() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let id = store.put_tree(source.path()).unwrap();
    let mut archive = Vec::new();

    store.write_archive(id, &mut archive).unwrap();

    assert_eq!(store.put_archive(&archive[..]).unwrap(), id);
    assert!(archive.len() < 600_000, "the hard link repeats its file");
}

#[test]
fn archive_of_a_path_has_only_the_files_below_it() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let id = store.put_tree(source.path()).unwrap();
    let mut archive = Vec::new();

    store.archive_path(id, "bin".as_ref(), &mut archive).unwrap();

    let part = store.put_archive(&archive[..]).unwrap();
    let files = store.list(part, "".as_ref()).unwrap();
    assert_eq!(files, store.list(id, "bin".as_ref()).unwrap());
    let found: Vec<_> = files.iter().map(|file| (file.path.to_str().unwrap(), file.size)).collect();
    assert_eq!(found, [("bin", 0), ("bin/link", 0), ("bin/run", 500_000), ("bin/shared", 0)]);
    let absent = store.archive_path(id, "bi".as_ref(), io::sink());
    assert!(matches!(absent, Err(ContentError::NoFile { .. })), "{absent:?}");
}

#[test]
fn pipe_in_an_archive_is_refused() {
    let (_folder, store) = store(AMPLE);
    let mut archive = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::Fifo);
    header.set_mode(0o600);
    header.set_size(0);
    archive.append_data(&mut header, "pipe", io::empty()).unwrap();

    let stored = store.put_archive(&*archive.into_inner().unwrap());

    assert!(matches!(stored, Err(ContentError::Path { .. })), "{stored:?}");
}

#[test]
fn digest_covers_content_and_no_attributes() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let first = snapshot(&store, source.path());

    set_modified(&source.path().join("again"), 5);
    fs::set_permissions(source.path().join("bin"), Permissions::from_mode(0o700)).unwrap();
    let touched = snapshot(&store, source.path());
    fs::rename(source.path().join("bin-notes"), source.path().join("bin-text")).unwrap();
    let renamed = snapshot(&store, source.path());

    assert_ne!(touched.content, first.content);
    assert_eq!(touched.digest, first.digest);
    assert_eq!(store.diff(first.content, touched.content).unwrap(), []);
    assert_ne!(renamed.digest, first.digest);
}

#[test]
fn patterns_exclude_names_that_are_not_unicode() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let exclude = ["caf*".to_owned(), "bin/**".to_owned()];

    let stored = store.put_data(&agent(), source.path(), &exclude, None).unwrap();

    let files = store.list(stored.content, "".as_ref()).unwrap();
    let paths: Vec<_> = files.iter().map(|file| file.path.to_str().unwrap()).collect();
    assert_eq!(paths, ["again", "bin", "bin-notes"]);
}

#[test]
fn files_that_vanish_during_a_scan_are_left_out() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    let path = |name: &str| source.path().join(name);
    for name in ["gone", "folder/file", "replaced", "stays"] {
        write(&source, name, "text");
    }
    let scan = Scan::new(&store, source.path(), Some(&agent()), &[], None).unwrap();
    fs::remove_file(path("gone")).unwrap();
    fs::remove_dir_all(path("folder")).unwrap();
    fs::write(path("folder"), "").unwrap();
    fs::remove_file(path("replaced")).unwrap();
    symlink("/etc/passwd", path("replaced")).unwrap();

    let stored = scan.finish().unwrap();

    assert_eq!((stored.files, stored.size), (1, 4));
}

#[test]
fn folder_that_vanishes_during_a_scan_is_not_empty() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    write(&source, "data/file", "text");
    let scan = Scan::new(&store, &source.path().join("data"), Some(&agent()), &[], None).unwrap();
    fs::rename(source.path().join("data"), source.path().join("moved")).unwrap();

    assert!(scan.finish().is_err());
}

#[test]
fn changed_file_gets_the_same_chunks_as_a_new_one() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    let old = bytes(1, 5 << 20);
    write(&source, "file", &old);
    let base = snapshot(&store, source.path()).content;
    let change = |at: usize, removed: usize, added: usize| {
        [&old[..at], &bytes(2, added), &old[at + removed..]].concat()
    };
    let middle = old.len() / 2;
    let cut = store.object(&chunks(&store, base, "file")[0]).unwrap().unwrap().len();
    for new in [
        change(middle, 500_000, 500_000),
        change(0, 1, 1),
        change(cut, 1, 1),
        change(middle, 0, 7),
        change(old.len(), 0, 500_000),
        change(middle, middle, 0),
        change(0, old.len(), 0),
    ] {
        write(&source, "file", &new);
        store.0.records.lock().clear();

        let stored = store.put_data(&agent(), source.path(), &[], Some(base)).unwrap();

        assert_eq!(stored, snapshot(&store, source.path()), "{} bytes", new.len());
    }
}

#[cfg(target_os = "linux")]
#[test]
fn scan_reads_only_changed_files() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    (0..300).for_each(|number| write(&source, &format!("{number}"), bytes(number, 2_000)));
    write(&source, "150-large", bytes(1, 1 << 20));
    let scan = |last| {
        let mut scan = Scan::new(&store, source.path(), Some(&agent()), &[], last).unwrap();
        scan.started = Wall(scan.started.0 + 60_000);
        scan.finish().unwrap()
    };
    let first = scan(None);
    write(&source, "150", "changed");

    let (second, read, written) = traffic(|| scan(Some(first.content)));

    assert!(read < 100_000 && written < 100_000, "{read} bytes read, {written} written");
    assert_eq!(second, snapshot(&store, source.path()));
}

#[cfg(target_os = "linux")]
#[test]
fn large_file_is_not_read_again_after_its_neighbour_was_touched() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    write(&source, "film", bytes(1, 4 << 20));
    write(&source, "lock", "");
    let scan = |last| {
        let mut scan = Scan::new(&store, source.path(), Some(&agent()), &[], last).unwrap();
        scan.started = Wall(scan.started.0 + 60_000);
        Some(scan.finish().unwrap().content)
    };
    let kept = scan(None);
    store.keep("data/db", kept.as_slice()).unwrap();
    set_modified(&source.path().join("lock"), 1);
    let touched = scan(kept);
    store.collect().unwrap();

    let (again, read, _) = traffic(|| scan(touched));

    assert!(read < 10_000, "{read}");
    assert_eq!(again, touched);
}

#[cfg(target_os = "linux")]
#[test]
fn write_to_mapped_memory_is_in_the_next_snapshot() {
    use std::{
        io::Read as _,
        process::{Command, Stdio},
    };

    const PROGRAM: &str = "import mmap, sys
file = open(sys.argv[1], 'r+b')
memory = mmap.mmap(file.fileno(), 0)
memory[0] = 1
print(flush=True)
sys.stdin.read()
memory[0] = 2";
    const TMPFS: u32 = 0x0102_1994;
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    let path = source.path().join("db");
    write(&source, "db", bytes(1, 8_192));
    let is_in_memory = i128::from(rustix::fs::statfs(&path).unwrap().f_type) == i128::from(TMPFS);
    let mut python = Command::new("python3");
    python.args(["-c", PROGRAM]).arg(&path).stdin(Stdio::piped()).stdout(Stdio::piped());
    let Some(Ok(mut program)) = (!is_in_memory).then(|| python.spawn()) else {
        return println!(
            "not checked: mapped memory takes Python, and a temporary folder on a disk"
        );
    };
    program.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    set_modified(&path, 1);
    let mut scan = Scan::new(&store, source.path(), Some(&agent()), &[], None).unwrap();
    scan.started = Wall(scan.started.0 + 60_000);
    let first = scan.finish().unwrap();
    assert!(program.wait().unwrap().success());

    let second = store.put_data(&agent(), source.path(), &[], Some(first.content)).unwrap();

    assert_ne!(second.digest, first.digest);
}

/// The temporary folder has reflinks only on some machines.
#[test]
fn frozen_folder_is_snapshotted_at_one_instant() {
    let (folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    write(&source, "database", bytes(1, 5 << 20));
    write(&source, "log", "first");
    let database = File::open(source.path().join("database")).unwrap();
    let expected = snapshot(&store, source.path());

    let frozen = store.freeze_data(&agent(), source.path(), &[], Some(expected.content)).unwrap();
    write(&source, "database", "overwritten");
    write(&source, "log", "second");

    assert_eq!(frozen.has_clones(), disk::clone_file(&database, folder.path()).is_some());
    assert_eq!(frozen.store().unwrap(), expected);
}

#[test]
fn restored_file_has_holes_in_place_of_zeros() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    let restored = tempdir().unwrap();
    let [image, copy] = [&source, &restored].map(|folder| folder.path().join("image"));
    let file = File::create(&image).unwrap();
    (0..64).for_each(|place| file.write_all_at(b"block", place << 17).unwrap());
    file.set_len(16 << 20).unwrap();
    let id = store.put_tree(source.path()).unwrap();

    store.restore(id, restored.path()).unwrap();

    assert!(fs::read(&copy).unwrap() == fs::read(&image).unwrap(), "the file has other bytes");
    let used = fs::metadata(&copy).unwrap().blocks() * 512;
    assert!(used < 1_000_000, "{used}");
}

#[test]
fn path_that_leaves_the_folder_is_refused() {
    let (_folder, store) = store(AMPLE);
    let outside = tempdir().unwrap();
    let path = |names: &[&str]| {
        names.iter().fold(TreePath::default(), |path, name| path.join(name.as_ref()))
    };
    let folder = |names: &[&str]| Entry::folder(path(names));
    let target = Bytes(outside.path().as_os_str().as_bytes().to_vec());
    let link = || Entry { kind: EntryKind::Link { target: target.clone() }, ..folder(&["a"]) };
    for entries in [
        vec![folder(&[".."])],
        vec![folder(&["/a"])],
        vec![link(), folder(&["a", "b"])],
        vec![link(), folder(&["a"]), folder(&["a", "b"])],
    ] {
        let mut tree = TreeBuilder::new(&store, Class::Cached);
        entries.into_iter().for_each(|entry| tree.push(entry, None).unwrap());
        let id = tree.finish(None, None).unwrap().0.content;
        let target = tempdir().unwrap();

        let restored = store.restore(id, target.path());
        assert_eq!(fs::read_dir(target.path()).unwrap().count(), 0);
        let salvaged = store.salvage(id, target.path()).map(drop);
        let updated = store.update_folder(id, target.path());

        for result in [restored, salvaged, updated] {
            assert!(matches!(result, Err(ContentError::Path { .. })), "{result:?}");
        }
        assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 0);
    }
}

/// Only `root` may change the owner of the file, and other users restore their own files.
#[test]
fn files_of_a_data_folder_keep_their_owner() {
    let (_folder, store) = store(AMPLE);
    let source = tempdir().unwrap();
    let restored = tempdir().unwrap();
    write(&source, "database", "rows");
    for name in ["", "database"] {
        drop(chown(source.path().join(name), Some(1_234), Some(5_678)));
    }

    store.update_folder(snapshot(&store, source.path()).content, restored.path()).unwrap();

    let owner = |path: PathBuf| fs::metadata(path).map(|stat| (stat.uid(), stat.gid())).unwrap();
    for name in ["", "database"] {
        assert_eq!(owner(restored.path().join(name)), owner(source.path().join(name)));
    }
}

#[test]
fn only_the_root_of_a_data_folder_names_its_agent() {
    let (_folder, store) = store(AMPLE);
    let source = varied_folder();
    let files = store.put_tree(source.path()).unwrap();

    let trees = [snapshot(&store, source.path()), store.put_as_data(&agent(), files).unwrap()];

    let named = |id: ContentId| ContentStore::agent_of(&store.object(&id.into()).unwrap().unwrap());
    assert_eq!(trees.map(|tree| named(tree.content)), [Some(agent()), Some(agent())]);
    assert_eq!((named(files), trees[0].digest), (None, trees[1].digest));
}
