//! Failed and interrupted writes, and deleted places.

use std::{fs, io};

use covey_types::{ContentId, agent::DataSnapshot};

use super::{
    completes_within,
    computer::{Computer, MOUNTS, name},
};

#[test]
fn changes_after_an_interrupted_return_wait_for_a_person() {
    for change in ["echo edited > user/db/same", ": > user/db/same", "rm user/db/same"] {
        let home = interrupted_return();
        home.shell(change);
        let edited = home.listing();

        let error = home.run(&home.head(), MOUNTS).unwrap_err();

        assert!(error.contains("use or discard"), "{error}");
        assert_eq!(home.listing(), edited);
        let side = conflict(&home).version;
        home.folders
            .update(&name(), |catalog| catalog.release_edits(&side))
            .unwrap();
        home.run(&home.head(), MOUNTS).unwrap();
        assert_eq!([home.read("state"), home.read("db/same")], ["changed", "db/same"]);
    }
}

#[test]
fn changes_after_an_interrupted_restore_are_a_complete_conflict() {
    let mut home = Computer::new().adopted();
    let first = head_tree(&home);
    home.run(&home.work_elsewhere(), MOUNTS).unwrap();
    let head = home.head();
    assert!(!completes_within(8, || home.restore(first)));
    home.reboot();

    for day in ["monday", "tuesday"] {
        fs::write(home.path("db").join(day), day).unwrap();
        home.recover();
    }
    let edited = home.listing();

    assert!(home.try_restore(first).unwrap_err().contains("use or discard"));
    assert_eq!(home.head(), head);
    home.restore(conflict(&home).files.content);
    home.run(&home.head(), MOUNTS).unwrap();
    assert_eq!((home.listing(), home.read("db/monday")), (edited, "monday".to_owned()));
    assert_eq!(home.folders.catalog(&name()).tips().count(), 1);
}

#[test]
fn removal_after_an_interrupted_write_keeps_newer_files() {
    let home = interrupted_return();
    fs::write(home.path("db/same"), "edited").unwrap();
    let (edited, folder) = (home.listing(), home.folders.catalog(&name()).folder.clone());

    home.folders.retire(&name(), &folder.unwrap().version).unwrap();

    assert!(!home.folders.has_grants(&name()));
    assert_eq!(home.listing(), edited);
}

#[test]
fn restore_that_fails_after_its_checks_is_final() {
    let mut home = Computer::new().adopted();
    let first = head_tree(&home);
    fs::remove_file(home.path("db/same")).unwrap();
    home.run(&home.head(), MOUNTS).unwrap();
    let (head, before) = (home.head(), home.listing());
    home.folders.container_check = |paths| {
        let is_written = paths.iter().any(|path| path.join("same").exists());
        if is_written {
            Err(io::Error::other("a container has started"))
        } else {
            Ok(())
        }
    };

    assert!(home.try_restore(first).unwrap_err().contains("has started"));

    assert!(home.folders.catalog(&name()).replacement.is_none());
    assert_eq!(home.head(), head);
    home.reboot();
    home.run(&head, MOUNTS).unwrap();
    assert_eq!(home.listing(), before);
}

#[test]
fn nothing_starts_on_what_a_failed_restore_has_left_of_unsaved_files() {
    let mut home = Computer::new().adopted();
    let (first, before) = (head_tree(&home), home.listing());
    let project = home.project(MOUNTS);
    home.folders.open(&name(), &home.head(), &[], Some(&project)).unwrap();
    fs::write(home.path("db/same"), "encrypted").unwrap();
    home.reboot();
    home.folders.container_check = |paths| {
        if paths.iter().any(|path| path.join("same").exists()) {
            Ok(())
        } else {
            Err(io::Error::other("a container has started"))
        }
    };

    let discards_unsaved = true;
    assert!(
        home.try_replace(first, discards_unsaved)
            .unwrap_err()
            .contains("has started")
    );

    home.reboot();
    home.run(&home.head(), MOUNTS).unwrap();
    assert_eq!(home.listing(), before);
}

#[test]
fn restore_recreates_deleted_places_and_records_no_empty_one() {
    for step in (0..).step_by(7) {
        let mut home = Computer::new().adopted();
        let (first, original) = (home.head().snapshot.unwrap().files, home.listing());
        home.shell("rm -r user/db user/state");
        assert!(home.run(&home.head(), MOUNTS).unwrap_err().contains("is missing"));

        let is_complete = completes_within(step, || home.restore(first.content));
        home.reboot();
        home.restore(first.content);

        assert_eq!(home.listing(), original, "step {step}");
        let catalog = home.folders.catalog(&name());
        assert!(catalog.snapshots.iter().all(|it| it.files.digest == first.digest), "step {step}");
        if is_complete {
            return;
        }
    }
}

#[test]
fn changes_beside_a_deleted_place_become_history() {
    let home = Computer::new().adopted();
    home.shell("rm -r user/db; printf newer > user/state");

    home.restore(head_tree(&home));

    let catalog = home.folders.catalog(&name());
    assert_eq!((catalog.tips().count(), home.read("state").as_str()), (1, "state"));
    home.restore(catalog.snapshots[1].files.content);
    assert_eq!([home.read("state"), home.read("db/same")], ["newer", "db/same"]);
}

#[test]
fn check_of_a_restore_reads_only_the_changed_files() {
    let home = Computer::new().adopted();
    let (first, store) = (head_tree(&home), &home.folders.content);
    let finds_damage_after = |change| {
        home.shell(change);
        home.recover();
        home.shell("find node/store -type f -size +8k -exec truncate -s 9k {} +");
        home.folders.verify(&name(), first).unwrap();
        !store.missing(first).unwrap().is_empty()
    };

    assert!(!finds_damage_after("rm user/db/same"));
    assert!(finds_damage_after("rm user/db/large"));
}

/// Returns a computer whose power has failed in the middle of a return.
fn interrupted_return() -> Computer {
    let mut home = Computer::new().adopted();
    let start = home.work_elsewhere();
    assert!(!completes_within(12, || home.run(&start, MOUNTS).unwrap()));
    home.reboot();
    home
}

fn head_tree(home: &Computer) -> ContentId {
    home.head().snapshot.unwrap().files.content
}

fn conflict(home: &Computer) -> DataSnapshot {
    let catalog = home.folders.catalog(&name());
    catalog
        .tips()
        .find(|tip| tip.precedence.edits.is_some())
        .unwrap()
        .clone()
}
