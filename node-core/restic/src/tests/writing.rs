//! Passwords, and the contents of snapshots.

use std::{
    ffi::OsStr,
    fs,
    io::{self, ErrorKind, Read as _, Seek as _, SeekFrom},
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::Path,
    time::{Duration, SystemTime},
};

use super::{
    Folder, back_up, entries, entry, file, folder, labels, noise, restore,
    target::{KINDS, Target},
    write,
};
use crate::{
    Content, EntryKind, FileKind, Metadata, Progress, Repository, RepositoryError, SourceEntry,
    SourceKind,
};

/// Returns a file that was listed with the content `four`, and yields `found` when it is opened.
fn stale_file(path: &str, live: bool, found: Result<&'static str, ErrorKind>) -> SourceEntry {
    let mut content = Content { live, ..Content::from_bytes(b"four".to_vec()) };
    content.open = Box::new(move || Ok(Box::new(found?.as_bytes())));
    entry(path, SourceKind::File(content))
}

#[test]
fn only_the_current_password_opens_only_the_pinned_repository() {
    let target = Target::blank();
    assert_eq!(
        Repository::open(target.clone(), "old", None).err(),
        Some(RepositoryError::NoRepository)
    );
    let repository = Repository::create(target.clone(), "old").unwrap();
    assert_eq!(
        Repository::create(target.clone(), "old").err(),
        Some(RepositoryError::AlreadyExists)
    );

    let other = Some(RepositoryError::OtherRepository);
    assert_eq!(Repository::open_with_key(Target::new(), &repository.key()).err(), other);
    assert_eq!(
        Repository::open(Target::new(), "correct horse", Some(repository.id())).err(),
        other
    );
    Target::new().open().remove_password("correct horse").unwrap_err();

    repository.add_password("correct horse").unwrap();
    repository.remove_password("old").unwrap();
    back_up(&Repository::open_with_key(target.clone(), &repository.key()).unwrap(), &folder())
        .unwrap();
    assert_eq!(
        Repository::open(target.clone(), "old", None).err(),
        Some(RepositoryError::WrongPassword)
    );
    target.assert_restic_accepts();
}

#[test]
fn restic_links_hard_links_but_not_equal_files() {
    let groups = [("a", Some(1)), ("b", None), ("c", Some(2)), ("d", Some(1)), ("e", None)];
    let sources = groups.map(|(path, group)| {
        let link_id = group.map(|group| vec![group]);
        entry(path, SourceKind::File(Content { link_id, ..Content::from_bytes(vec![7]) }))
    });
    let target = Target::new();
    write(&target.open(), sources.into_iter().map(Ok)).unwrap();

    let out = tempfile::tempdir().unwrap();
    target.restic(&["restore", "latest", "--target", out.path().to_str().unwrap()]);

    let links = groups.map(|(path, _)| out.path().join(path).metadata().unwrap().nlink());
    assert_eq!(links, [2, 1, 1, 2, 1]);
}

#[test]
fn covey_and_restic_restore_names_and_metadata() {
    let odd = Path::new(OsStr::from_bytes(b"data/\"odd\\ \n\x01\xff\xc3\xa4"));
    let metadata = Metadata {
        mode: 0o3750,
        uid: 999,
        gid: 70,
        modified: Some(SystemTime::UNIX_EPOCH + Duration::new(1_500_000_000, 123)),
        xattrs: [("user.note".to_owned(), vec![0, 255])].into(),
    };
    let link = SourceKind::Symlink { target: "../nowhere".into() };
    let sources = [
        SourceEntry { metadata: metadata.clone(), ..entry("data", SourceKind::Directory) },
        file(odd, b"top secret"),
        file("data/empty", b""),
        entry("data/folder", SourceKind::Directory),
        entry("data.link", link),
    ];
    let paths: Vec<_> = sources.iter().map(|source| source.path.clone()).collect();
    let target = Target::new();
    let snapshot = write(&target.open(), sources.into_iter().map(Ok)).unwrap();

    let walk = target
        .open()
        .reader()
        .unwrap()
        .walk(&snapshot, Path::new(""))
        .unwrap();
    let stored: Vec<_> = walk.map(Result::unwrap).collect();
    assert!(stored.iter().map(|entry| &entry.path).eq(&paths));
    assert_eq!(stored[0].metadata, metadata);
    assert_eq!(stored[4].kind, EntryKind::Symlink { target: "../nowhere".into() });
    assert_eq!(target.open().snapshots().unwrap().snapshots, [snapshot]);

    let out = tempfile::tempdir().unwrap();
    target.assert_restic_accepts();
    target.restic(&[
        "restore",
        "latest",
        "--tag",
        "photos",
        "--target",
        out.path().to_str().unwrap(),
    ]);
    let restored = out.path().join("data").metadata().unwrap();
    assert_eq!((restored.mode() & 0o7777, restored.modified().ok()), (0o3750, metadata.modified));
    assert_eq!(fs::read(out.path().join(odd)).unwrap(), b"top secret");
    assert_eq!(fs::read_link(out.path().join("data.link")).unwrap(), Path::new("../nowhere"));
    assert!(
        target
            .restic(&["ls", "--json", "latest"])
            .contains(r#""uid":999,"gid":70"#)
    );

    for path in KINDS.into_iter().flat_map(|kind| target.paths(kind)) {
        assert!(!String::from_utf8_lossy(&fs::read(path).unwrap()).contains("secret"));
    }
}

#[test]
fn a_file_of_several_pieces_is_read_from_any_position() {
    let repository = Target::new().open();
    let bytes = [noise(70_001), vec![0; 600_000]].concat().repeat(4);
    let snapshot = write(&repository, [Ok(file("video", &bytes))].into_iter()).unwrap();

    let reader = repository.reader().unwrap();
    let mut video = reader.open(&reader.entry(&snapshot, Path::new("video")).unwrap());
    for position in [2_200_000, 0, 1 << 20, bytes.len()] {
        let mut rest = Vec::new();
        video.seek(SeekFrom::Start(position as u64)).unwrap();
        video.read_to_end(&mut rest).unwrap();
        assert!(rest == bytes[position..]);
    }
}

#[test]
fn a_file_is_opened_only_if_its_fingerprint_has_changed() {
    let repository = Target::new().open();
    write(&repository, [file("d/a", b"four"), file("d/b", b"four")].into_iter().map(Ok)).unwrap();

    let second = [stale_file("d/a", false, Err(ErrorKind::Other)), file("d/b", b"five")];
    let snapshot = write(&repository, second.into_iter().map(Ok)).unwrap();
    let expected = Folder::from([("d/a".into(), "four".into()), ("d/b".into(), "five".into())]);
    assert_eq!(restore(&repository, &snapshot), Ok(expected));
}

#[test]
fn a_faulty_entry_fails_its_snapshot_but_not_the_writer() {
    let panicking =
        Content { open: Box::new(|| panic!("in a test")), ..Content::from_bytes(vec![1]) };
    let faulty = [
        Err(io::Error::other("cut cable")),
        Ok(stale_file("n", false, Ok("two"))),
        Ok(stale_file("n", false, Ok("seven"))),
        Ok(stale_file("n", false, Err(ErrorKind::NotFound))),
        Ok(stale_file("n", false, Err(ErrorKind::Interrupted))),
        Ok(stale_file("n", true, Err(ErrorKind::TimedOut))),
        Ok(entry("n", SourceKind::File(panicking))),
        Ok(file("a", b"unsorted")),
        Ok(file("m", b"twice")),
        Ok(file("m/n", b"below a file")),
        Ok(file("n/../o", b"outside")),
    ];

    let target = Target::new();
    let writer = target.open().writer("desk", &Progress::default()).unwrap();
    for entry in faulty {
        let sources = [Ok(file("m", b"before")), entry, Ok(file("z", b"after"))];
        writer.stage(labels(1), sources.into_iter()).unwrap_err();
    }
    writer
        .publish(writer.stage(labels(1), entries(&folder())).unwrap())
        .unwrap();
    assert_eq!(target.paths(FileKind::Snapshot).len(), 1);
    target.assert_restic_accepts();
}

#[test]
fn an_unreadable_live_file_makes_the_snapshot_partial() {
    let sources = [
        stale_file("deleted", true, Err(ErrorKind::NotFound)),
        stale_file("grown", true, Ok("fourteen")),
        stale_file("private", true, Err(ErrorKind::PermissionDenied)),
        stale_file("shrunk", true, Ok("two")),
    ];
    let target = Target::new();
    let writer = target.open().writer("desk", &Progress::default()).unwrap();
    let staged = writer.stage(labels(1), sources.into_iter().map(Ok)).unwrap();
    assert!(
        staged
            .omitted
            .iter()
            .map(|file| &file.path)
            .eq(["private", "shrunk"].map(Path::new))
    );

    let snapshot = writer.publish(staged).unwrap();
    assert!(!snapshot.labels.complete);
    assert_eq!(restore(&target.open(), &snapshot), Ok([("grown".into(), "four".into())].into()));
}

#[test]
fn cancelling_ends_an_endless_backup_and_releases_the_lock() {
    let target = Target::new();
    let progress = Progress::default();
    let writer = target.open().writer("desk", &progress).unwrap();
    writer.stage(labels(1), entries(&folder())).unwrap();
    assert_eq!((progress.files(), progress.bytes()), (3, 24_000));

    let endless = (0_u64..).map(move |number| {
        if number == 20 {
            progress.cancel();
        }
        Ok(file(format!("{number:020}"), &noise(10)))
    });
    assert_eq!(writer.stage(labels(1), endless).err(), Some(RepositoryError::Cancelled));
    drop(writer);
    assert!(target.paths(FileKind::Lock).is_empty());
}
