//! Altered and missing files.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use super::{
    back_up, changed, check, entries, folder, labels, prune, restore,
    target::{PASSWORD, Target, name_of},
    three_nights,
};
use crate::{CheckPart, FileKind, Labels, Progress, Repository, RepositoryError};

fn flip(path: &Path) {
    let mut bytes = fs::read(path).unwrap();
    bytes[40] ^= 1;
    fs::write(path, bytes).unwrap();
}

fn truncate(path: &Path) {
    let bytes = fs::read(path).unwrap();
    fs::write(path, &bytes[..bytes.len() / 2]).unwrap();
}

fn delete(path: &Path) {
    fs::remove_file(path).unwrap();
}

const HARMS: [fn(&Path); 3] = [flip, truncate, delete];

/// Returns the packs from the smallest, which holds trees, to the largest, which holds data.
fn packs_by_size(target: &Target) -> Vec<PathBuf> {
    let mut packs = target.paths(FileKind::Pack);
    packs.sort_by_key(|path| path.metadata().unwrap().len());
    packs
}

/// Asserts that a check and pruning name an unreadable file, and delete nothing.
fn assert_reported_and_kept(target: &Arc<Target>, path: &str) {
    let kinds = [FileKind::Snapshot, FileKind::Index, FileKind::Pack];
    let before = kinds.map(|kind| target.paths(kind));

    let report = check(&target.open()).unwrap();
    assert!(!report.is_sound());
    assert_eq!(report.unreadable_files, [path]);
    assert_eq!(prune(&target.open()), Err(RepositoryError::Unreadable(report.unreadable_files)));
    assert_eq!(kinds.map(|kind| target.paths(kind)), before);
}

#[test]
fn a_check_names_the_snapshots_of_a_damaged_pack_and_a_backup_repairs_them() {
    let (base, nights) = three_nights();
    for pack in 0..base.paths(FileKind::Pack).len() {
        for harm in HARMS {
            let target = base.copy();
            let repository = target.open();
            harm(&target.paths(FileKind::Pack)[pack]);

            let mut unreadable = Vec::new();
            for (snapshot, night) in repository.snapshots().unwrap().snapshots.iter().zip(&nights) {
                match restore(&repository, snapshot) {
                    Err(RepositoryError::Damaged { .. }) => unreadable.push(snapshot.clone()),
                    restored => assert!(restored.unwrap() == *night),
                }
            }
            let report = check(&repository).unwrap();
            assert_eq!(report.damaged_files.len(), 1);
            assert_eq!(report.affected, unreadable);
            assert!(!unreadable.is_empty());

            for night in nights.iter().rev() {
                back_up(&repository, night).unwrap();
            }
            assert!(check(&repository).unwrap().is_sound());
            target.assert_restic_accepts();
        }
    }
}

#[test]
fn a_backup_repairs_directories_and_missing_packs_without_a_check() {
    for (pack, harm) in [(0, HARMS[0]), (0, delete), (1, truncate), (1, delete)] {
        let target = Target::new();
        let files = folder();
        back_up(&target.open(), &files).unwrap();
        harm(&packs_by_size(&target)[pack]);

        back_up(&target.open(), &files).unwrap();
        target.assert_restic_accepts();
    }
}

#[test]
fn a_damaged_index_costs_nothing_even_on_a_read_only_target() {
    let (base, nights) = three_nights();
    for harm in HARMS {
        let target = base.copy();
        for path in target.paths(FileKind::Index) {
            harm(&path);
        }

        target.conditions.lock().is_read_only = true;
        let repository = target.open();
        let newest = repository.snapshots().unwrap().snapshots.pop().unwrap();
        assert!(restore(&repository, &newest).unwrap() == nights[2]);

        target.conditions.lock().is_read_only = false;
        assert_eq!(back_up(&repository, &nights[2]).unwrap().added_bytes, 0);
        target.assert_restic_accepts();
    }
}

#[test]
fn a_damaged_snapshot_file_hides_no_other_and_stops_pruning_until_a_check() {
    let (target, _) = three_nights();
    flip(&target.paths(FileKind::Snapshot)[0]);
    let list = target.open().snapshots().unwrap();
    assert_eq!((list.snapshots.len(), list.damaged.len()), (2, 1));

    assert!(matches!(prune(&target.open()), Err(RepositoryError::Unreadable(_))));

    let report = check(&target.open()).unwrap();
    assert_eq!(report.damaged_files, [format!("snapshot {}", &list.damaged[0][..8])]);
    assert!(report.unreadable_files.is_empty());
    assert!(check(&target.open()).unwrap().is_sound());
    assert_eq!(prune(&target.open()).unwrap().removed_snapshots, 1);
    target.assert_restic_accepts();
}

#[test]
fn a_backup_replaces_a_damaged_key_file() {
    for harm in HARMS {
        let target = Target::new();
        let repository = target.open();
        harm(&target.paths(FileKind::Key)[0]);
        back_up(&repository, &folder()).unwrap();
        target.assert_restic_accepts();
    }
}

#[test]
fn a_damaged_snapshot_does_not_displace_the_last_intact_one() {
    let (target, nights) = three_nights();
    let repository = target.open();
    back_up(&repository, &changed(&nights[2], &["w", "x", "y", "z"])).unwrap();
    delete(packs_by_size(&target).last().unwrap());

    assert_eq!(prune(&repository).unwrap().removed_snapshots, 2);
    let oldest = &repository.snapshots().unwrap().snapshots[0];
    assert!(restore(&repository, oldest).unwrap() == nights[2]);
}

#[test]
fn pruning_keeps_the_intact_one_of_two_copies() {
    let (base, other) = (Target::new(), Target::new());
    let files = folder();
    let snapshot = back_up(&base.open(), &files).unwrap();
    back_up(&other.open(), &files).unwrap();
    for kind in [FileKind::Pack, FileKind::Index] {
        for path in other.paths(kind) {
            base.open()
                .files
                .write(kind, &fs::read(path).unwrap().into())
                .unwrap();
        }
    }

    for pack in 0..4 {
        let target = base.copy();
        flip(&target.paths(FileKind::Pack)[pack]);
        prune(&target.open()).unwrap();
        assert!(restore(&target.open(), &snapshot).unwrap() == files);
    }
}

#[test]
fn successive_checks_read_each_pack_once() {
    let repository = three_nights().0.open();
    let parts = (5..9)
        .map(|index| repository.check("desk", CheckPart { index, of: 4 }, &Progress::default()));
    let read_bytes: u64 = parts.map(|report| report.unwrap().read_bytes).sum();
    assert_eq!(read_bytes, check(&repository).unwrap().read_bytes);
}

#[test]
fn pruning_continues_past_a_damaged_pack_and_keeps_its_intact_files() {
    let (target, nights) = three_nights();
    let path = packs_by_size(&target).pop().unwrap();
    let mut bytes = fs::read(&path).unwrap();
    for position in [40, 12_000] {
        bytes[position] ^= 1;
    }
    fs::write(path, bytes).unwrap();

    let repository = target.open();
    let newest = repository.snapshots().unwrap().snapshots.pop().unwrap();
    let reader = repository.reader().unwrap();
    let mut intact = nights[2].clone();
    intact.retain(|path, _| reader.read(&newest, Path::new(path)).is_ok());

    assert_eq!(prune(&repository).unwrap().damaged_files.len(), 1);
    let reader = repository.reader().unwrap();
    for (path, content) in intact {
        assert!(reader.read(&newest, Path::new(&path)).unwrap() == content);
    }
    back_up(&repository, &nights[2]).unwrap();
    target.assert_restic_accepts();
}

#[test]
fn a_pack_that_a_listing_leaves_out_is_not_lost() {
    let (target, _) = three_nights();
    target.conditions.lock().unlisted = Some(FileKind::Pack);

    assert!(check(&target.open()).unwrap().is_sound());
}

#[test]
fn pruning_stops_at_a_misread_directory_of_an_intact_pack() {
    let (target, _) = three_nights();
    let packs = target.paths(FileKind::Pack);
    target.conditions.lock().misses_ranges = true;

    prune(&target.open()).unwrap_err();
    assert_eq!(target.paths(FileKind::Pack), packs);
}

#[test]
fn an_unreadable_snapshot_file_hides_no_other_and_is_not_deleted() {
    let (target, _) = three_nights();
    let repository = target.open();
    let before = repository.snapshots().unwrap().snapshots;
    target.conditions.lock().unreadable = Some(before[0].id.clone());

    let list = repository.snapshots().unwrap();
    assert_eq!(list.snapshots, before[1..]);
    assert_eq!(list.damaged.len(), 1);

    assert_reported_and_kept(&target, &format!("snapshots/{}", before[0].id));
}

#[test]
fn backups_continue_past_a_bad_sector_and_lose_nothing() {
    for (kind, directory) in [(FileKind::Snapshot, "snapshots"), (FileKind::Index, "index")] {
        let (target, nights) = three_nights();
        let repository = target.open();
        let earlier = repository.snapshots().unwrap().snapshots;
        let name = repository.files.storage.list(kind).unwrap().remove(0).name;
        target.conditions.lock().unreadable = Some(name.clone());

        let files = changed(&nights[2], &["new"]);
        let newest = back_up(&repository, &files).unwrap();
        assert!(restore(&repository, &newest).unwrap() == files);
        assert_reported_and_kept(&target, &format!("{directory}/{name}"));

        target.conditions.lock().unreadable = None;
        for (snapshot, night) in earlier.iter().zip(&nights) {
            assert!(restore(&repository, snapshot).unwrap() == *night);
        }
        prune(&repository).unwrap();
        assert!(check(&repository).unwrap().is_sound());
    }
}

#[test]
fn a_file_in_an_unknown_format_stops_pruning_but_no_backup() {
    for (kind, directory) in [(FileKind::Snapshot, "snapshots"), (FileKind::Index, "index")] {
        let (target, nights) = three_nights();
        let repository = target.open();
        let bytes = repository.files.cipher.encrypt(b"a later format").unwrap();
        let name = repository.files.write(kind, &bytes).unwrap().to_hex().to_string();

        back_up(&repository, &nights[2]).unwrap();
        assert_reported_and_kept(&target, &format!("{directory}/{name}"));
    }
}

#[test]
fn a_lock_on_a_bad_sector_expires() {
    let target = Target::new();
    let mut repository = target.open();
    repository.lock_policy.lease = Duration::from_millis(50);
    let bytes = repository.files.cipher.encrypt(b"{}").unwrap();
    let id = repository.files.write(FileKind::Lock, &bytes).unwrap();
    target.conditions.lock().unreadable = Some(id.to_hex().to_string());

    back_up(&repository, &folder()).unwrap();
}

#[test]
fn a_backup_after_a_check_replaces_a_pack_on_a_bad_sector() {
    for (pack, is_in_header) in [(0, false), (0, true), (1, false), (1, true)] {
        let target = Target::new();
        let repository = target.open();
        let files = folder();
        back_up(&repository, &files).unwrap();
        let path = packs_by_size(&target).remove(pack);
        target.conditions.lock().unreadable = Some(name_of(&path));
        if is_in_header {
            target.conditions.lock().bad_offset = fs::read(&path).unwrap().len() - 1;
        }

        let report = check(&repository).unwrap();
        assert_eq!(report.damaged_files.len(), 1);
        assert_eq!(report.affected.is_empty(), is_in_header);

        let snapshot = back_up(&repository, &files).unwrap();
        assert!(restore(&repository, &snapshot).unwrap() == files);
        assert!(prune(&repository).unwrap().damaged_files.is_empty());
        assert!(check(&repository).unwrap().is_sound());

        fs::remove_file(path).expect("the unreadable pack is kept");
        target.assert_restic_accepts();
    }
}

#[test]
fn a_passing_read_error_in_a_directory_costs_no_data() {
    let target = Target::new();
    let repository = target.open();
    let files = folder();
    let snapshot = back_up(&repository, &files).unwrap();
    target.conditions.lock().unreadable = Some(name_of(&packs_by_size(&target)[0]));

    check(&repository).unwrap();
    assert!(matches!(prune(&repository), Err(RepositoryError::Unreadable(_))));

    target.conditions.lock().unreadable = None;
    prune(&repository).unwrap();
    assert!(restore(&repository, &snapshot).unwrap() == files);
}

#[test]
fn a_passing_read_error_on_a_full_target_costs_no_data() {
    let original = Target::new();
    let photos = folder();
    back_up(&original.open(), &photos).unwrap();

    // A second agent shares data with the one that is forgotten.
    let files = changed(&photos, &["a/one"]);
    let album = Labels { agent: Some("album".to_owned()), ..labels(2) };
    let writer = original.open().writer("desk", &Progress::default()).unwrap();
    let snapshot = writer.publish(writer.stage(album, entries(&files)).unwrap()).unwrap();
    drop(writer);

    for pack in packs_by_size(&original) {
        for room in [300, 500, 800, 1_500] {
            let target = original.copy();
            let repository = target.open();
            target.conditions.lock().capacity = Some(target.used_bytes() + room);
            target.conditions.lock().unreadable = Some(name_of(&pack));
            // The root directory is the last blob of its pack, shortly before the header.
            target.conditions.lock().bad_offset = fs::read(&pack).unwrap().len() - 200;

            // Whether pruning can finish depends on the room. It must lose nothing either way.
            let _ = repository.forget("desk", "home", "photos", &Progress::default());

            target.conditions.lock().unreadable = None;
            assert!(restore(&repository, &snapshot).unwrap() == files, "{room}");
        }
    }
}

#[test]
fn an_unreadable_key_or_config_asks_for_its_spare_copy() {
    for (kind, what) in [(FileKind::Key, "key"), (FileKind::Config, "config")] {
        let target = Target::new();
        target.conditions.lock().unreadable = Some(name_of(&target.paths(kind)[0]));

        let error = Repository::open(target, PASSWORD, None).unwrap_err();
        assert_eq!(error, RepositoryError::DamagedSetup(what));
    }
}
