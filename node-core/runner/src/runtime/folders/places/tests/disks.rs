//! Histories of a computer whose snapshots move to another disk.

use std::fs;

use covey_types::agent::{DataSetId, DataStart, SnapshotCause};

use super::{
    completes_within,
    computer::{Computer, name},
};
use crate::runtime::folders::{DataFolders, SnapshotContext};

#[test]
fn crash_at_any_step_of_a_change_of_disk_loses_nothing() {
    interrupt_moves(Computer::new);
}

#[test]
fn power_cut_at_any_step_of_a_change_of_disk_loses_nothing() {
    if Computer::with_disks().is_some() {
        interrupt_moves(|| Computer::with_disks().unwrap());
    }
}

#[test]
fn missing_disk_is_no_empty_store_and_is_found_at_another_path() {
    let (mut home, start) = standby(Computer::new());
    move_to(&home, Some("disk"));
    run(&home.folders, &start, "later");
    let (start, snapshots) = (home.head(), home.folders.catalog(&name()).snapshots.clone());

    home.shell("cd user; mv disk elsewhere; mkdir disk");
    home.reboot();
    home.folders.tend_disks(&|| Ok(())).unwrap();

    assert!(home.folders.open(&name(), &start, &[], None).is_err());
    assert!(home.folders.choose_disk(None, false).is_err());
    assert_eq!(home.folders.disks.status().missing.len(), 1);
    assert_eq!(home.folders.catalog(&name()).snapshots, snapshots);
    assert_eq!(home.shell("ls -A user/disk"), "");

    move_to(&home, Some("elsewhere"));
    assert_intact(&home, &["first", "later"]);
}

#[test]
fn data_folder_outlives_the_loss_of_the_disk_with_its_snapshots() {
    let home = Computer::new();
    home.shell("mkdir user/disk");
    move_to(&home, Some("disk"));
    run(&home.folders, &DataStart::empty(DataSetId(1)), "first");
    home.shell("rm -r user/disk");

    home.folders.choose_disk(None, true).unwrap();

    assert!(home.folders.catalog(&name()).snapshots.is_empty());
    assert!(home.folders.disks.folders().is_empty());
    home.recover();
    assert_intact(&home, &["first"]);
}

#[test]
fn folder_within_data_or_within_covey_is_refused() {
    let home = Computer::new().adopted();
    let refusal = |path| {
        let result = home.folders.choose_disk(Some(&home.path(path)), false);
        result.unwrap_err().to_string()
    };

    assert!(refusal("db/old").contains("the data of wiki"));
    assert!(refusal("../node/data").contains("a folder of Covey"));

    home.shell("mkdir user/disk");
    move_to(&home, Some("disk"));
    assert!(home.grant("disk").unwrap_err().contains("Covey's own folder"));
}

#[test]
fn folder_within_a_path_of_an_agent_is_refused() {
    let home = Computer::new();
    home.shell("mkdir -p user/files/inner user/beside");
    let shared = [(name(), "/".into()), (name(), home.path("files"))];
    let check = |path| home.folders.check_unshared(&home.path(path), &shared);

    assert!(
        check("files/inner")
            .unwrap_err()
            .to_string()
            .contains("wiki has access")
    );
    check("beside").unwrap();
}

#[test]
fn agent_with_a_journal_starts_once_the_missing_disk_is_declared_lost() {
    let mut home = Computer::new();
    home.shell("mkdir user/disk");
    move_to(&home, Some("disk"));
    run(&home.folders, &DataStart::empty(DataSetId(1)), "first");
    home.folders.open(&name(), &home.head(), &[], None).unwrap();
    fs::write(home.folders.path(&name()).join("later"), "later".repeat(2_000)).unwrap();
    let files = home.folders.scan(&name()).unwrap();
    let context = SnapshotContext::without_instance(SnapshotCause::Running);
    home.folders.record_commit(&name(), files, context).unwrap();
    home.shell("rm -r user/disk");
    home.reboot();

    home.folders.choose_disk(None, true).unwrap();

    home.recover();
    assert_intact(&home, &["first", "later"]);
}

/// Moves the snapshots to a disk and back, and interrupts that at each step.
fn interrupt_moves(computer: impl Fn() -> Computer) {
    for step in 0.. {
        let (mut home, _) = standby(computer());
        let is_complete = completes_within(step, || {
            move_to(&home, Some("disk"));
            assert!(home.folders.path(&name()).with_file_name("staged/first").is_file());
            assert_eq!(home.shell("ls node/store"), "");
            move_to(&home, None);
        });
        if is_complete {
            assert_eq!(home.shell("ls user/disk"), "");
        }

        home.reboot();
        assert!(home.folders.content.lost_objects().unwrap().is_empty(), "step {step}");
        home.folders.tend_disks(&|| Ok(())).unwrap();

        assert_eq!(home.folders.disks.status().target, None, "step {step}");
        assert_intact(&home, &["first"]);
        if is_complete {
            return assert!(step > 12);
        }
    }
}

/// Gives a computer a snapshot with staged files, and no data folder.
fn standby(home: Computer) -> (Computer, DataStart) {
    home.shell("mkdir user/disk; sync -f user");
    run(&home.folders, &DataStart::empty(DataSetId(1)), "first");
    let start = home.head();
    let version = &start.snapshot.as_ref().unwrap().version;
    home.folders.retire(&name(), version).unwrap();
    (home, start)
}

fn move_to(home: &Computer, folder: Option<&str>) {
    let folder = folder.map(|folder| home.path(folder));
    home.folders.choose_disk(folder.as_deref(), false).unwrap();
    home.folders.tend_disks(&|| Ok(())).unwrap();
}

/// Starts and ends an instance that writes `file`.
fn run(folders: &DataFolders, start: &DataStart, file: &str) {
    folders.open(&name(), start, &[], None).unwrap();
    fs::write(folders.path(&name()).join(file), file.repeat(2_000)).unwrap();
    let cause = SnapshotCause::Stopped;
    folders
        .close(&name(), SnapshotContext::without_instance(cause))
        .unwrap();
}

/// Checks that the newest snapshot is complete, and that a start has `files`.
fn assert_intact(home: &Computer, files: &[&str]) {
    let start = home.head();
    let tree = start.snapshot.as_ref().unwrap().files.content;
    assert!(home.folders.content.verify(tree).unwrap().is_empty());

    home.folders.open(&name(), &start, &[], None).unwrap();
    for file in files {
        let text = fs::read_to_string(home.folders.path(&name()).join(file)).unwrap();
        assert_eq!(text, file.repeat(2_000));
    }
}
