//! Altered and missing files.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::{back_up, changed, check, folder, prune, restore, target::Target, three_nights};
use crate::{CheckPart, FileKind, Progress, RepositoryError};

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
fn a_damaged_snapshot_file_hides_no_other() {
    let (target, _) = three_nights();
    flip(&target.paths(FileKind::Snapshot)[0]);
    let list = target.open().snapshots().unwrap();
    assert_eq!((list.snapshots.len(), list.damaged.len()), (2, 1));

    let report = check(&target.open()).unwrap();
    assert_eq!(report.damaged_files, [format!("snapshot {}", &list.damaged[0][..8])]);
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

    check(&repository).unwrap_err();
    prune(&repository).unwrap_err();
    assert_eq!(target.paths(FileKind::Snapshot).len(), before.len());
}
