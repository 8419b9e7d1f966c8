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
    disk::FolderHandle,
    index::Class,
    page::{Entry, EntryKind},
    path::TreePath,
    scan::Scan,
};

/// Returns a folder with all kinds of files and attributes, and times in whole seconds.
pub(super) fn varied_folder() -> TempDir {
    let folder = tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let latin1_path = folder.path().join(OsStr::from_bytes(b"caf\xe9"));
    write(&folder, "bin/run", bytes(1, 500_000));
    write(&folder, "bin-notes", "");
    fs::create_dir(path("bin/shared")).unwrap();
    fs::write(&latin1_path, "menu").unwrap();
    fs::hard_link(path("bin/run"), path("again")).unwrap();
    symlink(OsStr::from_bytes(b"/etc/\xff"), path("bin/link")).unwrap();
    for name in ["bin", "bin-notes"] {
        match setxattr(path(name), "user.origin", b"\0camera", XattrFlags::empty()) {
            Ok(()) => assert!(!disk::extended_attributes(&path(name)).unwrap().is_empty()),
            Err(rustix::io::Errno::NOTSUP) => {}
            Err(error) => panic!("{error}"),
        }
    }
    for (name, mode) in [("bin/run", 0o4750), ("bin/shared", 0o3777), ("bin-notes", 0o444)] {
        fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
    }
    for path in ["bin/run", "bin/shared", "bin-notes", "bin"]
        .map(path)
        .iter()
        .chain([&latin1_path])
    {
        set_modified(path, 1_000_000_000);
    }
    folder
}

#[test]
fn names_links_modes_and_extended_attributes_survive() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let summary = snapshot(&store, source.path());
    let restore_target = tempdir().unwrap();
    let update_target = tempdir().unwrap();

    store.restore(summary.content, restore_target.path()).unwrap();
    store.update_folder(summary.content, update_target.path()).unwrap();

    for folder in [restore_target.path(), update_target.path()] {
        let stat = |name: &str| fs::metadata(folder.join(name)).unwrap();
        assert_eq!(fs::read(folder.join(OsStr::from_bytes(b"caf\xe9"))).unwrap(), b"menu");
        assert_eq!(stat("again").ino(), stat("bin/run").ino());
        assert_eq!(
            ["again", "bin/shared"].map(|name| stat(name).mode() & 0o7777),
            [0o4750, 0o3777]
        );
        let extended =
            |folder: &Path| disk::extended_attributes(&folder.join("bin-notes")).unwrap();
        assert_eq!(extended(folder), extended(source.path()));
        assert_eq!(snapshot(&store, folder), summary);
    }
    assert_eq!((summary.size, summary.files), (1_000_004, 5));
    assert_eq!(store.summary(summary.content).unwrap(), summary);
}

#[test]
fn archive_contains_its_whole_tree() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let id = store.put_tree(source.path()).unwrap();
    let mut archive = Vec::new();

    store.write_archive(id, &mut archive).unwrap();

    assert_eq!(store.put_archive(&archive[..]).unwrap(), id);
    assert!(archive.len() < 600_000, "the hard link repeats its file");
}

#[test]
fn archive_of_a_path_has_only_the_files_below_it() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let id = store.put_tree(source.path()).unwrap();
    let mut archive = Vec::new();

    store.archive_path(id, "bin".as_ref(), &mut archive).unwrap();

    let part = store.put_archive(&archive[..]).unwrap();
    let files = store.list(part, "".as_ref()).unwrap();
    assert_eq!(files, store.list(id, "bin".as_ref()).unwrap());
    let paths_and_sizes: Vec<_> = files
        .iter()
        .map(|file| (file.path.to_str().unwrap(), file.size))
        .collect();
    assert_eq!(
        paths_and_sizes,
        [("bin", 0), ("bin/link", 0), ("bin/run", 500_000), ("bin/shared", 0)]
    );
    let result = store.archive_path(id, "bi".as_ref(), io::sink());
    assert!(matches!(result, Err(ContentError::NoFile { .. })), "{result:?}");
}

#[test]
fn pipe_in_an_archive_is_refused() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let mut archive = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::Fifo);
    header.set_mode(0o600);
    header.set_size(0);
    archive.append_data(&mut header, "pipe", io::empty()).unwrap();

    let result = store.put_archive(&*archive.into_inner().unwrap());

    assert!(matches!(result, Err(ContentError::Path { .. })), "{result:?}");
}

#[test]
fn sparse_file_in_an_archive_is_stored_unless_it_is_huge() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let put_hole = |size: u64| {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::GNUSparse);
        header.set_mode(0o600);
        header.set_size(0);
        let gnu = header.as_gnu_mut().unwrap();
        gnu.set_real_size(size);
        gnu.sparse[0].set_offset(size);
        gnu.sparse[0].set_length(0);
        let mut archive = tar::Builder::new(Vec::new());
        archive.append_data(&mut header, "disk", io::empty()).unwrap();
        store.put_archive(&*archive.into_inner().unwrap())
    };

    assert_eq!(store.summary(put_hole(100_000).unwrap()).unwrap().size, 100_000);
    let error = put_hole(1 << 60).unwrap_err().to_string();
    assert!(error.contains("1 TiB of holes"), "{error}");
}

#[test]
fn digest_covers_content_and_no_attributes() {
    let (_folder, store) = store(AMPLE_QUOTA);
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
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let exclude = ["caf*".to_owned(), "bin/**".to_owned()];

    let summary = store.put_data(&agent(), source.path(), &exclude, None).unwrap();

    let files = store.list(summary.content, "".as_ref()).unwrap();
    let paths: Vec<_> = files.iter().map(|file| file.path.to_str().unwrap()).collect();
    assert_eq!(paths, ["again", "bin", "bin-notes"]);
}

#[test]
fn files_that_vanish_during_a_scan_are_left_out() {
    let (_folder, store) = store(AMPLE_QUOTA);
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

    let summary = scan.finish().unwrap();

    assert_eq!((summary.files, summary.size), (1, 4));
}

#[test]
fn scan_fails_if_its_folder_is_renamed() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "data/file", "text");
    let scan = Scan::new(&store, &source.path().join("data"), Some(&agent()), &[], None).unwrap();
    fs::rename(source.path().join("data"), source.path().join("moved")).unwrap();

    assert!(scan.finish().is_err());
}

#[test]
fn changed_file_gets_the_same_chunks_as_a_new_one() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let old_bytes = bytes(1, 5 << 20);
    write(&source, "file", &old_bytes);
    let base = snapshot(&store, source.path()).content;
    let change = |at: usize, removed: usize, added: usize| {
        [&old_bytes[..at], &bytes(2, added), &old_bytes[at + removed..]].concat()
    };
    let middle = old_bytes.len() / 2;
    let first_chunk_end = store.object(&chunks(&store, base, "file")[0]).unwrap().unwrap().len();
    for new_bytes in [
        change(middle, 500_000, 500_000),
        change(0, 1, 1),
        change(first_chunk_end, 1, 1),
        change(middle, 0, 7),
        change(old_bytes.len(), 0, 500_000),
        change(middle, middle, 0),
        change(0, old_bytes.len(), 0),
    ] {
        write(&source, "file", &new_bytes);
        store.0.records.lock().clear();

        let summary = store.put_data(&agent(), source.path(), &[], Some(base)).unwrap();

        assert_eq!(summary, snapshot(&store, source.path()), "{} bytes", new_bytes.len());
    }
}

#[cfg(target_os = "linux")]
#[test]
fn scan_reads_only_changed_files() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    (0..300).for_each(|number| write(&source, &format!("{number}"), bytes(number, 2_000)));
    write(&source, "150-large", bytes(1, 1 << 20));
    let scan = |last| {
        let mut scan = Scan::new(&store, source.path(), Some(&agent()), &[], last).unwrap();
        // Lets the files appear a minute old, so that they get fingerprints.
        scan.started = Wall(scan.started.0 + 60_000);
        scan.finish().unwrap()
    };
    let first = scan(None);
    write(&source, "150", "changed");

    let (second, bytes_read, bytes_written) = measure_io(|| scan(Some(first.content)));

    assert!(
        bytes_read < 100_000 && bytes_written < 100_000,
        "{bytes_read} bytes read, {bytes_written} written"
    );
    assert_eq!(second, snapshot(&store, source.path()));
}

#[cfg(target_os = "linux")]
#[test]
fn large_file_is_not_read_again_after_its_neighbour_was_touched() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "film", bytes(1, 4 << 20));
    write(&source, "lock", "");
    let scan = |last| {
        let mut scan = Scan::new(&store, source.path(), Some(&agent()), &[], last).unwrap();
        // Lets the files appear a minute old, so that they get fingerprints.
        scan.started = Wall(scan.started.0 + 60_000);
        Some(scan.finish().unwrap().content)
    };
    let first_tree = scan(None);
    store.keep("data/db", first_tree.as_slice()).unwrap();
    set_modified(&source.path().join("lock"), 1);
    let second_tree = scan(first_tree);
    store.collect().unwrap();

    let (third_tree, bytes_read, _) = measure_io(|| scan(second_tree));

    assert!(bytes_read < 10_000, "{bytes_read}");
    assert_eq!(third_tree, second_tree);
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
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let path = source.path().join("db");
    write(&source, "db", bytes(1, 8_192));
    let is_in_memory = i128::from(rustix::fs::statfs(&path).unwrap().f_type) == i128::from(TMPFS);
    let mut python = Command::new("python3");
    python
        .args(["-c", PROGRAM])
        .arg(&path)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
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

    let second = store
        .put_data(&agent(), source.path(), &[], Some(first.content))
        .unwrap();

    assert_ne!(second.digest, first.digest);
}

#[test]
fn frozen_folder_is_snapshotted_at_one_instant() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    write(&source, "database", bytes(1, 5 << 20));
    write(&source, "log", "first");
    let expected = snapshot(&store, source.path());

    let frozen = store
        .freeze_data(&agent(), ScanSource::new(source.path()), Some(expected.content))
        .unwrap();
    write(&source, "database", "overwritten");
    write(&source, "log", "second");

    assert_eq!(frozen.store().unwrap(), expected);
}

#[test]
fn restored_file_has_holes_in_place_of_zeros() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let target = tempdir().unwrap();
    let [image, copy] = [&source, &target].map(|folder| folder.path().join("image"));
    let file = File::create(&image).unwrap();
    (0..64).for_each(|index| file.write_all_at(b"block", index << 17).unwrap());
    file.set_len(16 << 20).unwrap();
    let id = store.put_tree(source.path()).unwrap();

    store.restore(id, target.path()).unwrap();

    assert!(fs::read(&copy).unwrap() == fs::read(&image).unwrap(), "the file has other bytes");
    let allocated_bytes = fs::metadata(&copy).unwrap().blocks() * 512;
    assert!(allocated_bytes < 1_000_000, "{allocated_bytes}");
}

#[test]
fn path_that_leaves_the_folder_is_refused() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let outside = tempdir().unwrap();
    let path = |names: &[&str]| {
        names
            .iter()
            .fold(TreePath::default(), |path, name| path.join(name.as_ref()))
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

        let restore_result = store.restore(id, target.path());
        assert_eq!(fs::read_dir(target.path()).unwrap().count(), 0);
        let salvage_result = store.salvage(id, target.path()).map(drop);
        let update_result = store.update_folder(id, target.path());

        for result in [restore_result, salvage_result, update_result] {
            assert!(matches!(result, Err(ContentError::Path { .. })), "{result:?}");
        }
        assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 0);
    }
}

/// Checks foreign owners only when run as `root`. For other users `chown` fails, and the files keep
/// their owner.
#[test]
fn files_of_a_data_folder_keep_their_owner() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let target = tempdir().unwrap();
    write(&source, "database", "rows");
    for name in ["", "database"] {
        drop(chown(source.path().join(name), Some(1_234), Some(5_678)));
    }

    store
        .update_folder(snapshot(&store, source.path()).content, target.path())
        .unwrap();

    let owner = |path: PathBuf| fs::metadata(path).map(|stat| (stat.uid(), stat.gid())).unwrap();
    for name in ["", "database"] {
        assert_eq!(owner(target.path().join(name)), owner(source.path().join(name)));
    }
}

#[test]
fn downloaded_files_inherit_the_owners_of_those_that_they_replace() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let tree_of = |users: &[u32]| {
        let mut tree = TreeBuilder::new(&store, Class::Data);
        for (path, &user) in ["cache", "db", "db/new", "db/other"].into_iter().zip(users) {
            let mut entry = Entry::folder(TreePath::from_path(&PathBuf::from(path)).unwrap());
            entry.attributes.owner = Some(FileOwner { user, group: user });
            tree.push(entry, None).unwrap();
        }
        tree.finish(Some(agent()), None).unwrap().0.content
    };

    let history = [tree_of(&[0]), tree_of(&[5, 999])];
    let tree = store
        .inherit_owners(tree_of(&[7, 7, 7, 33]), &history, Some(7))
        .unwrap();

    assert_eq!(tree.content, tree_of(&[7, 999, 999, 33]));
}

#[test]
fn existing_name_that_is_not_listed_is_a_collision() {
    let folder = tempdir().unwrap();
    write(&folder, "photos/cat", "");
    let handle = FolderHandle::open(folder.path()).unwrap();

    let kinds = ["photos", "Photos"].map(|name| {
        let location = handle.location(&TreePath::default().join(OsStr::new(name))).unwrap();
        location.detect_collision(io::ErrorKind::AlreadyExists.into()).kind()
    });

    assert_eq!(kinds, [io::ErrorKind::AlreadyExists, io::ErrorKind::InvalidFilename]);
}

#[test]
fn only_the_root_of_a_data_folder_names_its_agent() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = varied_folder();
    let files = store.put_tree(source.path()).unwrap();

    let trees = [snapshot(&store, source.path()), store.put_as_data(&agent(), files).unwrap()];

    let agent_of_tree =
        |id: ContentId| ContentStore::agent_of(&store.object(&id.into()).unwrap().unwrap());
    assert_eq!(trees.map(|tree| agent_of_tree(tree.content)), [Some(agent()), Some(agent())]);
    assert_eq!((agent_of_tree(files), trees[0].digest), (None, trees[1].digest));
}

/// A container can write to its data folder, and must not get the files of the node through it.
#[test]
fn subfolder_that_becomes_a_link_during_a_scan_is_not_followed() {
    let (_store_folder, store) = store(1 << 30);
    let [data, outside, restored] = [(); 3].map(|()| tempdir().unwrap());
    let subfolder = data.path().join("sub");
    fs::create_dir(&subfolder).unwrap();
    fs::write(subfolder.join("identity"), "harmless").unwrap();
    fs::write(outside.path().join("identity"), "private").unwrap();
    let scan = Scan::new(&store, data.path(), Some(&agent()), &[], None).unwrap();
    fs::remove_dir_all(&subfolder).unwrap();
    symlink(outside.path(), &subfolder).unwrap();

    let stored = scan.finish().unwrap();

    store.restore(stored.content, restored.path()).unwrap();
    assert!(!restored.path().join("sub/identity").exists());
}
