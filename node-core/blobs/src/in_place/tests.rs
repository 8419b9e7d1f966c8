//! Updates of places, also from forged trees and with swapped links.

use std::{
    cell::Cell,
    fs,
    os::unix::fs::{MetadataExt as _, symlink},
    path::{Path, PathBuf},
};

use covey_types::Name;

use super::*;
use crate::{ScanSource, builder::TreeBuilder, index::Class, path::Bytes};

/// A place `home/db`, and the folder `secret`, which nothing may change.
struct Computer {
    root: tempfile::TempDir,
    store: ContentStore,
    place: OutsidePlace,
}

#[test]
fn forged_tree_writes_nothing_outside() {
    let link_to_secret = |path| link(path, "../../secret");
    let forgeries = [
        vec![link_to_secret("mounts/db/out"), file("mounts/db/out/key", None)],
        vec![link_to_secret("mounts/db/sub"), file("mounts/db/sub/new", None)],
        vec![link_to_secret("mounts/db/out"), file("mounts/db/same", Some("mounts/db/out/key"))],
        vec![link("mounts/db/twice", "../../secret/key"), file("mounts/db/twice", None)],
        vec![file("mounts/db/../../secret/key", None)],
        vec![file("mounts/db/same", Some("mounts/db/../../secret/key"))],
    ];
    let roots =
        [vec![folder("mounts"), link_to_secret("mounts/db")], vec![link_to_secret("mounts")]];

    for entries in forgeries.map(in_place).into_iter().chain(roots) {
        let computer = Computer::new();

        assert!(computer.update(entries.clone(), &|| Ok(())).is_err(), "{entries:?}");
        computer.assert_secret_is_intact();
    }
}

#[test]
fn link_that_is_swapped_in_at_any_step_leads_nowhere() {
    let entries = ["mounts/db/sub/key", "mounts/db/sub/new"].map(|path| file(path, None));
    let entries = in_place([&[folder("mounts/db/sub")], &entries[..]].concat());
    let swaps = [
        ("home", "secret"),
        ("home/db", "secret"),
        ("home/db/sub", "secret"),
        ("home/db/sub/key", "secret/key"),
        ("home/db/sub/new", "secret/key"),
    ];

    for ((swapped, target), swap_step) in swaps.iter().flat_map(|it| (0..10).map(move |n| (it, n)))
    {
        let computer = Computer::new();
        let step = Cell::new(0);

        let _may_fail = computer.update(entries.clone(), &|| {
            if step.replace(step.get() + 1) == swap_step {
                let _missing = fs::rename(computer.path(swapped), computer.path("moved"));
                symlink(computer.path(target), computer.path(swapped)).unwrap();
            }
            Ok(())
        });

        assert!(step.get() <= 10);
        computer.assert_secret_is_intact();
    }
}

#[test]
fn snapshot_confers_no_privileges_and_changes_no_other_hard_link() {
    let computer = Computer::new();
    let program = computer.path("home/db/run");
    fs::hard_link(computer.path("secret/key"), &program).unwrap();
    let capability = [0x0200_0001_u32, 1 << 7, 0, 0, 0].map(u32::to_le_bytes).concat();
    let mut entry = file("mounts/db/run", None);
    entry
        .attributes
        .extended
        .push((Bytes(b"security.capability".into()), Bytes(capability)));

    computer.update(in_place(vec![entry]), &|| Ok(())).unwrap();

    assert_eq!(fs::metadata(&program).unwrap().mode() & 0o7777, 0o777);
    assert_eq!(crate::disk::extended_attributes(&program).unwrap(), []);
    computer.assert_secret_is_intact();
}

#[test]
fn program_with_a_wider_mode_loses_its_capabilities() {
    let computer = Computer::new();
    let program = computer.path("home/db/run");
    fs::write(&program, "forged").unwrap();
    let capability = [0x0200_0001_u32, 1 << 7, 0, 0, 0].map(u32::to_le_bytes).concat();
    let flags = rustix::fs::XattrFlags::empty();
    if rustix::fs::setxattr(&program, Attributes::CAPABILITY, &capability, flags).is_err() {
        return println!("SKIPPED: file capabilities need root");
    }
    let mut entry = file("mounts/db/run", None);
    entry.attributes.extended = crate::disk::extended_attributes(&program).unwrap();
    assert_eq!(entry.attributes.extended.len(), 1);

    computer.update(in_place(vec![entry]), &|| Ok(())).unwrap();

    assert_eq!(crate::disk::extended_attributes(&program).unwrap(), []);
}

#[test]
fn disk_that_is_mounted_during_the_write_is_not_entered() {
    let computer = Computer::new();
    let run = |script| {
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", script]).current_dir(computer.path("")).output()
    };
    let mount = || run("mountpoint home/db/sub || mount --bind secret/sub home/db/sub").map(drop);
    let entries = in_place(vec![folder("mounts/db/sub"), file("mounts/db/sub/new", None)]);

    let result = computer.update(entries, &mount);

    if !run("umount -l home/db/sub").unwrap().status.success() {
        return println!("SKIPPED: a mount needs root");
    }
    assert!(result.unwrap_err().to_string().contains("was mounted"));
    computer.assert_secret_is_intact();
}

#[test]
fn file_that_is_swapped_in_for_a_folder_gets_no_privileges() {
    let computer = Computer::new();
    let path = computer.path("home/db/new");
    let mut entry = folder("mounts/db/new");
    entry.attributes.mode = 0o6755;
    let swap = || {
        if fs::remove_dir(&path).is_ok() {
            fs::write(&path, "program")
        } else {
            Ok(())
        }
    };

    assert!(computer.update(in_place(vec![entry]), &swap).is_err());
    assert_eq!(fs::metadata(&path).unwrap().mode() & Attributes::SET_ID_BITS, 0);
}

#[test]
fn forged_hard_link_does_not_expose_an_excluded_file() {
    let computer = Computer::new();
    fs::write(computer.path("home/db/a.tmp"), "private").unwrap();
    let entries = in_place(vec![file("mounts/db/copy", Some("mounts/db/a.tmp"))]);

    assert!(computer.update(entries, &|| Ok(())).is_err());
    assert!(!computer.path("home/db/copy").exists());
}

#[test]
fn files_that_no_snapshot_has_are_kept() {
    let computer = Computer::new();
    for name in ["sub/a.tmp", "b.tmp"] {
        fs::write(computer.path("home/db").join(name), "unsaved").unwrap();
    }

    computer
        .update(in_place(vec![file("mounts/db/b.tmp", None)]), &|| Ok(()))
        .unwrap();

    assert!(!computer.path("home/db/sub/key").exists());
    assert_eq!(computer.read("home/db/sub/a.tmp"), "unsaved");
    assert_eq!(computer.read("home/db/b.tmp.before-restore-1"), "unsaved");
}

#[test]
fn file_that_changes_after_the_scan_is_not_deleted() {
    let computer = Computer::new();
    let edit = || fs::write(computer.path("home/db/sub/key"), "edited");

    assert!(computer.update(in_place(vec![]), &edit).is_err());
    assert_eq!(computer.read("home/db/sub/key"), "edited");
}

#[test]
fn place_is_untouched_without_its_files_room_or_its_own_disk() {
    let mut computer = Computer::new();
    let entries = ["mounts/db/sub/a", "mounts/db/sub/b"].map(|path| file(path, None));
    let entries = in_place([&[folder("mounts/db/sub")], &entries[..]].concat());
    computer.update(vec![], &|| Ok(())).unwrap();

    computer.place.probe.free_bytes = 0;
    let error = computer.update(entries.clone(), &|| Ok(())).unwrap_err();
    assert!(error.to_string().contains("too full"), "{error}");

    computer.place.inner_mounts.push(tree_path("mounts/db/sub"));
    let error = computer.update(entries, &|| Ok(())).unwrap_err();
    assert!(error.to_string().contains("unmount"), "{error}");
    computer.update(in_place(vec![]), &|| Ok(())).unwrap();

    assert_eq!(computer.read("home/db/sub/key"), "own");
}

#[test]
fn probe_resolves_links_also_to_missing_paths() {
    let computer = Computer::new();
    symlink(computer.path("home/db"), computer.path("absolute")).unwrap();
    symlink("absolute/../gone", computer.path("relative")).unwrap();
    let probe = |path| {
        OutsideFiles::new(None)
            .unwrap()
            .probe(&computer.path(path), 9)
            .unwrap()
    };

    let (found, missing) = (probe("absolute"), probe("relative/file"));

    assert_eq!((found.path, found.files, found.size), (computer.path("home/db"), 2, 3));
    assert_eq!((missing.path, missing.kind), (computer.path("home/gone/file"), PathKind::Missing));
}

impl Computer {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let path = |relative: &str| root.path().join(relative);
        for folder in ["files/mounts", "home/db/sub", "secret/db/sub", "secret/sub"] {
            fs::create_dir_all(path(folder)).unwrap();
        }
        fs::write(path("home/db/sub/key"), "own").unwrap();
        fs::write(path("secret/key"), "key").unwrap();

        let store = ContentStore::open(path("store"), 1 << 30).unwrap();
        let probe = OutsideFiles::new(None).unwrap().probe(&path("home/db"), 0).unwrap();
        let place = OutsidePlace::new("mounts/db", probe, &["mounts/db"], &[]).unwrap();
        Self { root, store, place }
    }

    fn update(
        &self,
        entries: Vec<Entry>,
        proceed: &dyn Fn() -> io::Result<()>,
    ) -> Result<(), ContentError> {
        let (store, folder) = (&self.store, self.path("files"));
        let (places, exclude) = (std::slice::from_ref(&self.place), &["**/*.tmp".to_owned()]);
        let source = ScanSource { places, exclude, ..ScanSource::new(&folder) };
        let present = store
            .scan_data(&Name::new("db").unwrap(), source, None)
            .unwrap()
            .content;

        let mut tree = TreeBuilder::new(store, Class::Data);
        entries
            .into_iter()
            .try_for_each(|entry| tree.push(entry, None))
            .unwrap();
        let target = tree.finish(None, None).unwrap().0.content;

        let (files, origin) = (&OutsideFiles::new(None).unwrap(), TreeOrigin::Snapshot);
        let update = PlaceUpdate { store, files, places, present, target, origin, exclude };
        update.check().and_then(|()| update.write(proceed))
    }

    fn assert_secret_is_intact(&self) {
        let key = fs::metadata(self.path("secret/key")).unwrap();
        let secret = OutsideFiles::new(None)
            .unwrap()
            .probe(&self.path("secret"), 99)
            .unwrap();

        assert_eq!(self.read("secret/key"), "key");
        assert_eq!((key.nlink(), key.mode() & 0o111, secret.files), (1, 0, 4));
    }

    fn path(&self, relative: impl AsRef<Path>) -> PathBuf {
        self.root.path().canonicalize().unwrap().join(relative)
    }

    fn read(&self, relative: &str) -> String {
        fs::read_to_string(self.path(relative)).unwrap()
    }
}

fn in_place(entries: Vec<Entry>) -> Vec<Entry> {
    [folder("mounts"), folder("mounts/db")]
        .into_iter()
        .chain(entries)
        .collect()
}

fn tree_path(path: &str) -> TreePath {
    TreePath::from_bytes(path.replace('/', "\0").as_bytes())
}

fn folder(path: &str) -> Entry {
    Entry::folder(tree_path(path))
}

fn link(path: &str, target: &str) -> Entry {
    Entry { kind: EntryKind::Link { target: Bytes(target.into()) }, ..folder(path) }
}

fn file(path: &str, same_as: Option<&str>) -> Entry {
    let content = FileContent::Inline(Bytes(b"forged".into()));
    let kind = EntryKind::File { content, same_as: same_as.map(tree_path) };
    let attributes = Attributes { mode: 0o6777, ..Attributes::default() };
    Entry { path: tree_path(path), attributes, kind }
}
