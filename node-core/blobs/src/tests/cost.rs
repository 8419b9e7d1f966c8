//! Bytes that the snapshots of a running program read.

use std::{os::unix::fs::FileExt as _, process::Command};

use covey_os::clock;
use covey_types::Wall;
use rustix::thread::{CpuSet, sched_getcpu, sched_setaffinity};

use super::{
    power::{Disk, succeeds},
    *,
};
use crate::{incremental::VersionSource, index::Class, page::FileContent, scan::Scan};

/// Size of the database in bytes, which makes it a large file.
const SIZE: u64 = 20 << 20;
/// Allowance in bytes for the log, and for pages of the tree.
const SLACK: u64 = 1 << 20;
/// First pass for which every changed file is busy.
const BUSY: FirstPass = FirstPass { quiet_since: Wall(0), may_postpone: false, may_skip: false };

/// Folder with a database and its log, after their first snapshot.
struct Database {
    store: ContentStore,
    folder: PathBuf,
    last: Option<ContentId>,
    _guard: EvictionGuard,
}

#[test]
fn busy_large_file_is_read_once_even_if_it_has_changed_all_over() {
    let root = tempdir().unwrap();
    let database = Database::new(root.path());
    for offset in (0..SIZE).step_by(200_000) {
        database.change("db", offset);
    }

    let (stored, read_bytes, _) = measure_io(|| {
        let postponable = FirstPass { may_postpone: true, ..BUSY };
        assert_eq!(database.prescan(postponable), FirstPassOutcome::Postponed);
        assert_eq!(database.prescan(BUSY), FirstPassOutcome::Deferred(SIZE));
        database.freeze().store().unwrap()
    });

    assert!((SIZE..SIZE + SLACK).contains(&read_bytes), "{read_bytes}");
    assert_eq!(stored, database.read_all());
}

#[test]
fn quiet_large_file_is_read_by_the_first_pass() {
    let root = tempdir().unwrap();
    let database = Database::new(root.path());
    database.change("db", 0);
    let pass = FirstPass { quiet_since: in_a_minute(), may_postpone: true, may_skip: true };

    let (outcome, read_bytes, _) = measure_io(|| database.prescan(pass));

    assert!(read_bytes < SIZE + SLACK, "{read_bytes}");
    assert_eq!(outcome, FirstPassOutcome::Stored(database.read_all()));
}

#[test]
fn database_costs_only_its_log_between_checkpoints() {
    let root = tempdir().unwrap();
    let database = Database::new(root.path());
    database.change("db-wal", 100_000);
    let pass = FirstPass { may_postpone: true, ..BUSY };

    let (stored, read_bytes, _) = measure_io(|| {
        let commit = FirstPass { may_skip: true, ..pass };
        assert_eq!(database.prescan(commit), FirstPassOutcome::Skipped);
        assert!(matches!(database.prescan(pass), FirstPassOutcome::Stored(_)));
        database.freeze().store().unwrap()
    });

    assert!(read_bytes < SLACK, "{read_bytes}");
    assert_eq!(stored, database.read_all());
}

#[test]
fn large_file_is_read_after_the_pause_where_reflinks_exist() {
    let root = tempdir().unwrap();
    let image = root.path().join("image");
    File::create(&image).unwrap().set_len(4 << 30).unwrap();
    let is_made = succeeds(Command::new("mkfs.xfs").args(["-q", "-m", "reflink=1"]).arg(&image));
    let Some(disk) = is_made.then(|| Disk::mount(&image)).flatten() else {
        return println!("SKIPPED: a test disk needs root, a loop device and mkfs.xfs");
    };
    let database = Database::new(&disk.0);
    database.change("db", 0);
    let expected = snapshot(&store(AMPLE_QUOTA).1, &database.folder);

    let (frozen, read_in_pause, _) = measure_io(|| database.freeze());
    database.change("db", SIZE / 2);
    assert!(!frozen.has_read_large_file());
    let (stored, read_later, _) = measure_io(|| frozen.store().unwrap());

    assert!(read_in_pause < SLACK && read_later < SIZE + SLACK, "{read_in_pause}, {read_later}");
    assert_eq!(stored, expected);
}

#[test]
fn new_version_has_the_chunks_of_a_new_file() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let source = tempdir().unwrap();
    let _guard = store.guard();
    let old = [bytes(1, 4 << 20), vec![0; 1 << 20], bytes(2, 4 << 20)].concat();
    let FileContent::Parts(parts) = store.put_file(old.as_slice(), Class::Data).unwrap() else {
        panic!("the file is inline");
    };
    let boundary = usize::try_from(store.chunks(&parts).unwrap()[5].offset).unwrap();
    let mut without_boundary = old.clone();
    without_boundary[boundary] ^= 1;
    let shifted = [b"head".as_slice(), &old].concat();
    let grown = [old.as_slice(), b"tail"].concat();
    let versions: [&[u8]; 6] =
        [&old, &without_boundary, &shifted, &grown, &old[..=boundary], &old[..100]];

    for (index, new) in versions.into_iter().enumerate() {
        write(&source, "file", new);
        let file = File::open(source.path().join("file")).unwrap();

        let contents = [VersionSource::File(&file), VersionSource::Bytes(new)]
            .map(|version| store.put_version(version, &parts, Class::Data).unwrap());

        let expected = store.put_file(new, Class::Data).unwrap();
        assert!(contents.iter().all(|content| *content == expected), "version {index}");
    }
}

impl Database {
    fn new(root: &Path) -> Self {
        // With a single CPU, all reads happen on this thread, where `measure_io` counts them.
        let mut cpus = CpuSet::new();
        cpus.set(sched_getcpu());
        sched_setaffinity(None, &cpus).unwrap();

        let folder = root.join("files");
        fs::create_dir(&folder).unwrap();
        for (name, size) in [("db", SIZE), ("db-wal", 100_000)] {
            fs::write(folder.join(name), bytes(1, size.try_into().unwrap())).unwrap();
            set_modified(&folder.join(name), 1);
        }

        let store = ContentStore::open(root.join("content"), AMPLE_QUOTA).unwrap();
        let _guard = store.guard();
        let mut scan = Scan::new(&store, &folder, Some(&agent()), &[], None).unwrap();
        scan.started = in_a_minute();
        let last = Some(scan.finish().unwrap().content);
        Self { store, folder, last, _guard }
    }

    fn change(&self, name: &str, offset: u64) {
        let file = File::options().write(true).open(self.folder.join(name)).unwrap();
        file.write_all_at(b"new row", offset).unwrap();
    }

    fn prescan(&self, pass: FirstPass) -> FirstPassOutcome {
        let source = ScanSource::new(&self.folder);
        self.store.prescan_data(&agent(), source, self.last, pass).unwrap()
    }

    fn freeze(&self) -> FrozenFolder {
        let source = ScanSource::new(&self.folder);
        self.store.freeze_data(&agent(), source, self.last).unwrap()
    }

    fn read_all(&self) -> StoredFolder {
        snapshot(&self.store, &self.folder)
    }
}

fn in_a_minute() -> Wall {
    Wall(clock::wall().0 + 60_000)
}
