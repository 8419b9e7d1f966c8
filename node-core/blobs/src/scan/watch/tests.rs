//! Scans with a watch, compared with scans that read every file. The tests are skipped if the
//! temporary folder is on a file system that cannot be watched.

use std::{
    fs::{self, File, Permissions},
    io::{self, Read as _, Write as _},
    os::unix::fs::{PermissionsExt as _, symlink},
    path::PathBuf,
    process::{Child, Command, Stdio},
    thread,
};

use covey_types::{Name, Wall};
use tempfile::TempDir;

use super::{FolderWatch, listing::FEW_SUSPECTS};
use crate::{
    ContentStore, EvictionGuard, FileProxy, OutsideFiles, OutsidePlace, ScanSource,
    file_proxy::{inspection::is_watchable, tests::proxy},
    path::TreePath,
    scan::Scan,
};

/// Maps a file, and increments its first byte for each line of input.
const MAPPER: &str = "
import mmap, os, sys
memory = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
while sys.stdin.readline():
    memory[0] += 1
    os.write(1, b'.')
";

/// Folder `data`, with the folder `place` and the file `single` as its places.
struct Fixture {
    root: PathBuf,
    data: PathBuf,
    places: Vec<OutsidePlace>,
    exclude: Vec<String>,
    proxy: Option<FileProxy>,
    watch: FolderWatch,
    store: ContentStore,
    _guard: EvictionGuard,
    _temporary: TempDir,
}

#[test]
fn watched_scan_equals_a_full_scan_after_random_operations() {
    for seed in 0..4_u8 {
        let Some(mut fixture) = Fixture::new(200) else { return };
        fixture.proxy = (seed >= 2).then(|| proxy(&fixture.root));
        fixture.settle();
        let mut random = blake3::Hasher::new().update(&[seed]).finalize_xof();

        for step in 0..200 {
            let mut draw = [0; 9];
            random.fill(&mut draw);
            // Many operations do not fit the entry that they meet.
            let is_link = fixture.operate(draw).unwrap_or(false);

            // The watch has to see a hard link while it exists.
            if is_link || draw[8] < 50 {
                let scan = if draw[8] < 25 {
                    fixture.list_later()
                } else {
                    fixture.list()
                };
                assert!(fixture.is_exact(scan), "seed {seed}, step {step}");
            } else if draw[8] < 70 {
                drop(fixture.list());
            }
        }
    }
}

#[test]
fn work_follows_the_change_and_not_the_folder() {
    let Some(fixture) = Fixture::new(3_000) else { return };
    fixture.settle();

    let resting = fixture.list();
    assert!(listed_count(&resting) < 300);
    assert!(resting.disk_entries.is_empty());
    resting.finish().unwrap();
    assert!(fixture.watch.is_instant());

    fs::write(fixture.data.join("a/7"), "changed").unwrap();
    let changed = fixture.list();
    assert!(listed_count(&changed) < 300);
    assert_eq!(changed.changed_entries().count(), 1);
    assert!(fixture.is_exact(changed));

    fixture.watch.rescan();
    assert!(listed_count(&fixture.list()) > 3_000);
}

#[test]
fn write_through_a_mapping_that_is_older_than_the_watch_is_found() {
    let Some(fixture) = Fixture::new(1) else { return };
    let mut mapper = fixture.map("a/0");
    fixture.wait_for_tick();
    fixture.fill("data/newer", 300);
    fixture.settle();

    for _ in 0..2 {
        poke(&mut mapper);
        assert!(fixture.is_exact(fixture.list_later()));
    }
    mapper.wait().unwrap();
}

#[test]
fn mapping_of_a_resting_file_is_found_and_spoils_the_instant() {
    let Some(fixture) = Fixture::new(300) else { return };
    fixture.settle();

    let scan = fixture.list();
    let mut mapper = fixture.map("a/0");
    scan.finish().unwrap();
    assert!(!fixture.watch.is_instant());
    assert!(fixture.is_exact(fixture.list()));

    // The page is dirty now, so this write does not even change the file's times.
    poke(&mut mapper);
    assert!(fixture.is_exact(fixture.list()));
    assert!(fixture.watch.is_instant());
    mapper.wait().unwrap();
}

#[test]
fn changes_after_an_overflow_are_found_and_their_folders_watched() {
    let Some(fixture) = Fixture::new(300) else { return };
    fixture.settle();
    let limit = fs::read_to_string("/proc/sys/fs/inotify/max_queued_events").unwrap();

    // The files alternate, because identical events would be merged.
    for index in 0..=limit.trim().parse::<u32>().unwrap() {
        File::open(fixture.data.join(format!("a/{}", index % 2))).unwrap();
    }
    fs::write(fixture.data.join("a/7"), "unreported").unwrap();
    fixture.fill("data/new", 1);

    let scan = fixture.list();
    assert!(listed_count(&scan) > 300);
    assert!(fixture.is_exact(scan));
    fixture.fill("data/new", 2);
    assert!(fixture.is_exact(fixture.list()));
}

#[test]
fn write_through_a_hard_link_outside_of_the_folder_is_found() {
    let Some(fixture) = Fixture::new(1) else { return };
    fs::hard_link(fixture.data.join("a/0"), fixture.root.join("outside")).unwrap();
    fixture.fill("data/newer", 300);
    fixture.settle();

    fs::write(fixture.root.join("outside"), "changed").unwrap();

    assert!(fixture.is_exact(fixture.list()));
}

#[test]
fn flush_covers_a_new_file_and_its_folder_even_after_a_scan() {
    let Some(fixture) = Fixture::new(1) else { return };
    fixture.settle();
    fixture.watch.flush(fixture.source()).unwrap();
    let unflushed = || fixture.watch.changes().unwrap().lock().unflushed.clone().unwrap();

    fs::write(fixture.data.join("a/new"), "").unwrap();
    fixture.list().finish().unwrap();
    let paths: Vec<PathBuf> = unflushed().iter().map(TreePath::to_path).collect();
    assert_eq!(paths, ["a", "a/new"].map(PathBuf::from));

    fixture.watch.flush(fixture.source()).unwrap();
    assert!(unflushed().is_empty());
}

impl Fixture {
    /// Creates the folders, with `count` files in `data/a`.
    fn new(count: usize) -> Option<Self> {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().canonicalize().unwrap();
        if !is_watchable(&File::open(&root).unwrap()).unwrap() {
            return None;
        }

        fs::create_dir_all(root.join("data/mounts/place")).unwrap();
        fs::create_dir_all(root.join("place/a")).unwrap();
        fs::write(root.join("single"), "").unwrap();
        let places = ["place", "single"].map(|name| {
            let probe = OutsideFiles::new(None).unwrap().probe(&root.join(name), 0).unwrap();
            OutsidePlace::new(&format!("mounts/{name}"), probe, &[], &[]).unwrap()
        });

        let store = ContentStore::open(root.join("store"), 1 << 30).unwrap();
        let fixture = Self {
            data: root.join("data"),
            root,
            places: places.into(),
            exclude: vec!["**/skip".to_owned(), "**/*-wal".to_owned()],
            proxy: None,
            watch: FolderWatch::new(),
            _guard: store.guard(),
            store,
            _temporary: temporary,
        };
        fixture.fill("data/a", count);
        Some(fixture)
    }

    /// Writes numbered files, of which about sixty fill a leaf.
    fn fill(&self, folder: &str, count: usize) {
        let folder = self.root.join(folder);
        fs::create_dir_all(&folder).unwrap();
        for index in 0..count {
            fs::write(folder.join(index.to_string()), [0; 200]).unwrap();
        }
    }

    fn source(&self) -> ScanSource<'_> {
        ScanSource {
            exclude: &self.exclude,
            places: &self.places,
            proxy: self.proxy.as_ref(),
            watch: Some(&self.watch),
            ..ScanSource::new(&self.data)
        }
    }

    fn list(&self) -> Scan {
        let scan = Scan::list_source(&self.store, self.source(), Some(&agent()), None).unwrap();
        assert!(scan.watched.is_some());
        scan
    }

    /// Lists the folder as if a minute had passed, so that all files get fingerprints.
    fn list_later(&self) -> Scan {
        self.wait_for_tick();
        let mut scan = self.list();
        scan.started = Wall(scan.started.0 + 60_000);
        scan
    }

    /// Waits until later changes get other file times than earlier ones.
    fn wait_for_tick(&self) {
        let now = || {
            fs::write(self.root.join("clock"), "tick").unwrap();
            fs::metadata(self.root.join("clock")).unwrap().modified().unwrap()
        };
        let start = now();
        while now() == start {
            thread::yield_now();
        }
    }

    /// Scans until the files have fingerprints and the suspects are pruned.
    fn settle(&self) {
        for _ in 0..5 {
            self.watch.maintain();
            self.list_later().finish().unwrap();
            if self.watch.changes().unwrap().lock().suspects.len() <= 2 * FEW_SUSPECTS {
                return;
            }
        }
    }

    /// Finishes `scan`, and returns `true` if reading all files gives the same tree.
    fn is_exact(&self, scan: Scan) -> bool {
        let watched = scan.finish().unwrap();
        let changes = self.watch.changes().unwrap();
        changes.lock().drain();

        let source = ScanSource { watch: None, proxy: None, ..self.source() };
        let mut full = Scan::list_source(&self.store, source, Some(&agent()), None).unwrap();
        full.started = Wall(0);
        let full = full.finish().unwrap();

        // These reads would make every file a suspect, and so hide a missed event.
        drop(changes.lock().queue.read());
        watched == full
    }

    /// Performs the operation that `draw` selects. Returns `true` if it made a hard link.
    fn operate(&self, draw: [u8; 9]) -> io::Result<bool> {
        let (path, other) = (self.pick(&draw[1..4]), self.pick(&draw[4..7]));
        let bytes = vec![draw[7]; usize::from(draw[7]) * 20];

        match draw[0] % 16 {
            0..=3 => fs::write(path, bytes)?,
            4 | 5 => {
                fs::create_dir_all(&path)?;
                fs::write(path.join("db"), bytes)?;
            }
            6..=8 => fs::rename(path, other)?,
            9 => fs::remove_file(path)?,
            10 => fs::remove_dir_all(path)?,
            11 => symlink("missing/target", path)?,
            12 => fs::set_permissions(path, Permissions::from_mode(0o700 | u32::from(draw[7])))?,
            13 => return fs::hard_link(path, other.with_file_name("db")).map(|()| true),
            14 => fs::write(self.root.join("single"), bytes)?,
            _ => {
                fs::write(self.root.join("draft"), bytes)?;
                fs::rename(self.root.join("draft"), self.root.join("single"))?;
            }
        }

        Ok(false)
    }

    fn pick(&self, draw: &[u8]) -> PathBuf {
        let folders = ["data", "data/a", "data/a", "data/b", "data/a/b", "place", "place/a"];
        let number = draw[2].to_string();
        let names = ["a", "b", "db", "db-wal", "skip", number.as_str(), number.as_str()];
        self.root
            .join(folders[usize::from(draw[0]) % 7])
            .join(names[usize::from(draw[1]) % 7])
    }

    /// Starts a process that maps a file of the data folder, and lets it write once.
    fn map(&self, name: &str) -> Child {
        let mut python = Command::new("python3");
        python.args(["-c", MAPPER]).arg(self.data.join(name));
        let mut mapper = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        poke(&mut mapper);
        mapper
    }
}

/// Lets the mapping process write, and waits until it has.
fn poke(mapper: &mut Child) {
    mapper.stdin.as_mut().unwrap().write_all(b"\n").unwrap();
    mapper.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
}

fn listed_count(scan: &Scan) -> usize {
    scan.watched.as_ref().unwrap().listed_count
}

fn agent() -> Name {
    Name::new("db").unwrap()
}
