//! Edits of original folders.

use super::*;

#[test]
fn edit_is_a_child_unless_a_successor_is_known() {
    let mut home = Disk::open(1, None);
    let last = home.write(1, 0);

    assert!(edit(&mut home, 2).includes(&last));
}

#[test]
fn edits_are_one_conflict_that_yields_to_an_idle_successor() {
    let (mut home, last) = left_behind();

    edit(&mut home, 2);
    let edited = edit(&mut home, 3);

    assert_eq!(home.catalog.tips().collect::<Vec<_>>(), [&last, &edited]);
    assert!(last.prevails_over(&edited));
    assert_eq!(edited.precedence.edits.unwrap().before, last.files);
}

#[test]
fn decision_does_not_cover_a_later_edit() {
    let (mut home, _) = left_behind();
    let decided = edit(&mut home, 2);
    edit(&mut home, 3);

    home.catalog.release_edits(&decided.version);

    assert!(home.catalog.folder.unwrap().has_edits);
}

#[test]
fn edit_that_is_taken_back_is_marked() {
    let (mut home, _) = left_behind();

    let marks = [2, 1].map(|digest| edit(&mut home, digest).precedence.edits.unwrap().is_undone);

    assert_eq!(marks, [false, true]);
}

/// Returns a disk whose agent has continued elsewhere from the returned snapshot.
fn left_behind() -> (Disk, DataSnapshot) {
    let mut home = Disk::open(1, None);
    let last = home.write(1, 0);
    home.catalog
        .record_primary(Disk::open(2, Some(&last)).catalog.primary.unwrap());
    (home, last)
}

fn edit(disk: &mut Disk, digest: u64) -> DataSnapshot {
    disk.catalog.capture_edits(&disk.capture(digest, digest * DAY), None);
    disk.catalog.folder_snapshot().cloned().unwrap()
}
