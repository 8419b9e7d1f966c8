//! Failures of the target at every operation, and a full target.

use std::{path::Path, sync::Arc};

use super::{
    Folder, back_up, changed, check, entries, entry, file, folder, labels, noise, prune, restore,
    target::{Conditions, Fault, Target},
    three_nights, write,
};
use crate::{FileKind, Progress, Repository, RepositoryError, SourceKind, error::Result};

/// Runs `work` on a copy of `base` with a fault at its first operation, then at its second, and so
/// on. `inspect` receives each outcome, with the target working again.
fn at_every_operation<T>(
    base: &Target,
    fault: Fault,
    work: impl Fn(&Repository) -> Result<T>,
    inspect: impl Fn(&Arc<Target>, Result<T>),
) {
    let mut checked_state = None;
    for at in 1.. {
        println!("{fault:?} at operation {at}");
        let target = base.copy();
        let repository = target.open();
        *target.conditions.lock() =
            Conditions { fault: Some((fault, at)), ..Conditions::default() };
        let outcome = work(&repository);
        let conditions = std::mem::take(&mut *target.conditions.lock());
        if conditions.operations < at {
            assert!(outcome.is_ok());
            return;
        }

        // The lock is written by the second operation.
        if fault == Fault::BrokenLock && at > 2 {
            assert!(conditions.removals.iter().all(|removal| *removal <= at));
        }
        let state = [FileKind::Snapshot, FileKind::Index, FileKind::Pack]
            .map(|kind| target.paths(kind).len());
        if fault == Fault::PowerLoss && checked_state.replace(state) != Some(state) {
            target.assert_restic_accepts();
        }
        inspect(&target, outcome);
    }
}

/// Asserts that each snapshot holds the files of its night, and returns the newest sequence number.
fn assert_restorable(repository: &Repository, nights: &[Folder]) -> usize {
    let list = repository.snapshots().unwrap();
    assert!(list.damaged.is_empty());

    let mut night = 0;
    for snapshot in list.snapshots {
        night = snapshot.labels.sequence.try_into().unwrap();
        assert!(restore(repository, &snapshot).unwrap() == nights[night - 1]);
    }
    night
}

fn back_up_with(fault: Fault) {
    let base = Target::new();
    let first = folder();
    back_up(&base.open(), &first).unwrap();
    let second = changed(&first, &["a/two", "c"]);
    let nights = [first, second.clone(), second];

    at_every_operation(
        &base,
        fault,
        |repository| back_up(repository, &nights[1]),
        |target, outcome| {
            let repository = target.open();
            let newest = assert_restorable(&repository, &nights);
            match outcome {
                Ok(_) => assert_eq!(newest, 2),
                Err(RepositoryError::LockLost) => assert_eq!(newest, 1),
                Err(error) => assert!(
                    matches!(error, RepositoryError::Storage(_) | RepositoryError::Unreliable),
                    "{error}"
                ),
            }

            back_up(&repository, &nights[1]).unwrap();
            assert!(check(&repository).unwrap().is_sound());
            assert_eq!(target.paths(FileKind::Pack).len(), 4, "nothing is uploaded twice");
            assert!(target.paths(FileKind::Lock).is_empty());
        },
    );
}

fn prune_with(fault: Fault) {
    let (base, nights) = three_nights();
    at_every_operation(&base, fault, prune, |target, _| {
        let repository = target.open();
        assert_eq!(assert_restorable(&repository, &nights), 3);

        assert!(prune(&repository).unwrap().damaged_files.is_empty());
        assert_eq!(assert_restorable(&repository, &nights), 3);
        assert_eq!(target.paths(FileKind::Snapshot).len(), 1);
    });
}

#[test]
fn a_backup_resumes_after_a_power_loss_at_any_operation() {
    back_up_with(Fault::PowerLoss);
}

#[test]
fn a_backup_is_whole_or_absent_after_a_fault_at_any_operation() {
    back_up_with(Fault::LostReply);
    back_up_with(Fault::FlippedByte);
    back_up_with(Fault::BrokenLock);
}

#[test]
fn pruning_survives_a_power_loss_at_any_operation() {
    prune_with(Fault::PowerLoss);
}

#[test]
fn pruning_survives_a_faulty_transfer_at_any_operation() {
    prune_with(Fault::LostReply);
    prune_with(Fault::FlippedByte);
}

#[test]
fn pruning_deletes_nothing_after_its_lock_is_broken() {
    prune_with(Fault::BrokenLock);
}

#[test]
fn pruning_frees_a_target_without_a_free_byte() {
    let (target, nights) = three_nights();
    let repository = target.open();
    let capacity = target.used_bytes();
    target.conditions.lock().capacity = Some(capacity);
    let next = changed(&nights[2], &["a/one"]);
    assert!(back_up(&repository, &next).unwrap_err().is_full());

    assert_eq!(prune(&repository).unwrap().removed_snapshots, 2);
    assert!(target.used_bytes() < capacity - 8_000);
    assert_eq!(assert_restorable(&repository, &nights), 3);
    target.assert_restic_accepts();
}

#[test]
fn pruning_spares_an_unfinished_backup_until_the_target_is_full() {
    let target = Target::new();
    let files = folder();
    let writer = target.open().writer("desk", &Progress::default()).unwrap();
    writer.stage(labels(1), entries(&files)).unwrap();
    drop(writer);
    assert_eq!(prune(&target.open()).unwrap().freed_bytes, 0);
    assert_eq!(back_up(&target.copy().open(), &files).unwrap().added_bytes, 0);

    let repository = target.open();
    target.conditions.lock().capacity = Some(target.used_bytes() + 5_000);
    assert!(back_up(&repository, &folder()).unwrap_err().is_full());
    prune(&repository).unwrap();
    back_up(&repository, &folder()).unwrap();
}

#[test]
fn a_reader_follows_data_that_pruning_moves() {
    let (target, nights) = three_nights();
    let repository = target.open();
    let reader = repository.reader().unwrap();
    assert!(prune(&repository).unwrap().freed_bytes > 16_000);

    let snapshot = &repository.snapshots().unwrap().snapshots[0];
    assert!(reader.read(snapshot, Path::new("a/two")).unwrap() == nights[2]["a/two"]);
    target.assert_restic_accepts();
}

#[test]
fn pruning_merges_small_index_files() {
    let target = Target::new();
    let repository = target.open();
    let mut files = Folder::new();
    for night in 0..3 {
        files = changed(&files, &[&night.to_string()]);
        back_up(&repository, &files).unwrap();
    }

    assert_eq!(repository.forget("desk", "home", "other", &Progress::default()), Ok(0));
    assert_eq!(target.paths(FileKind::Index).len(), 1);
    target.assert_restic_accepts();
}

#[test]
fn pruning_keeps_a_file_and_a_directory_with_equal_bytes() {
    let target = Target::new();
    let repository = target.open();
    let empty_tree = b"{\"nodes\":[]}\n";
    write(&repository, [Ok(file("a", empty_tree))].into_iter()).unwrap();
    let both = [file("a", empty_tree), entry("b", SourceKind::Directory)];
    write(&repository, both.into_iter().map(Ok)).unwrap();

    for _ in 0..3 {
        prune(&repository).unwrap();
        assert!(check(&repository).unwrap().is_sound());
    }
    target.assert_restic_accepts();
}

#[test]
fn a_large_file_resumes_in_its_middle_and_survives_an_insertion() {
    let target = Target::new();
    let repository = target.open();
    let mut files = Folder::from([("dump".to_owned(), noise(40 << 20))]);
    target.conditions.lock().capacity = Some(30 << 20);
    assert!(back_up(&repository, &files).unwrap_err().is_full());

    target.conditions.lock().capacity = None;
    let repository = target.open();
    assert_eq!(prune(&repository).unwrap().freed_bytes, 0);
    assert!(back_up(&repository, &files).unwrap().added_bytes < 30 << 20);

    files.get_mut("dump").unwrap().splice(..5 << 20, *b"a new line");
    let snapshot = back_up(&repository, &files).unwrap();
    assert!(snapshot.added_bytes < 20 << 20);
    prune(&repository).unwrap();
    assert!(restore(&repository, &snapshot).unwrap() == files);
    target.assert_restic_accepts();
}
