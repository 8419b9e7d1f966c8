//! Histories of a stack whose data lies in place.

mod computer;
mod disks;
mod grants;
mod repair;

use std::{
    cell::Cell,
    collections::BTreeSet,
    fs,
    os::unix::fs::{MetadataExt as _, symlink},
    panic::{self, AssertUnwindSafe},
    sync::Arc,
};

use covey_types::agent::{AgentSpec, DataSetId, DataStart, Runtime, UnprotectedLocation};
use serde_json::json;

use self::computer::{Computer, MOUNTS, name};

thread_local! {
    /// Number of crash points that pass before the power fails.
    static STEPS_LEFT: Cell<Option<u32>> = const { Cell::new(None) };
}

#[test]
fn crash_at_any_step_of_a_return_or_restore_shows_no_half_folder() {
    interrupt_steps(Computer::new, 1);
}

#[test]
fn crash_at_some_steps_of_a_return_or_restore_shows_no_half_folder() {
    interrupt_steps(Computer::new, 14);
}

#[test]
fn power_cut_at_any_step_of_a_return_or_restore_shows_no_half_folder() {
    if Computer::with_disks().is_some() {
        interrupt_steps(|| Computer::with_disks().unwrap(), 1);
    }
}

#[test]
fn crash_at_any_step_of_the_first_start_records_no_empty_data() {
    for step in 0.. {
        let mut home = Computer::new();
        home.grant(MOUNTS).unwrap();
        let (start, original) = (DataStart::empty(DataSetId(1)), home.listing());

        if completes_within(step, || home.run(&start, MOUNTS).unwrap()) {
            return assert!(step > 4);
        }
        home.reboot();
        home.recover();
        home.run(&start, MOUNTS).unwrap();

        assert_eq!(home.listing(), original);
        assert!(
            home.folders
                .catalog(&name())
                .snapshots
                .iter()
                .all(|it| it.files.count > 5)
        );
    }
}

/// An empty stash exists for a moment whenever a folder is replaced, and stays after a crash.
#[test]
fn stash_is_listed_only_if_it_has_files() {
    let home = Computer::new().adopted();
    let stash = home.folders.files_parent(&name()).join("excluded-0000000000000001");

    fs::create_dir_all(&stash).unwrap();
    assert!(home.folders.stashes(&name()).is_empty());

    fs::write(stash.join("film"), "frames").unwrap();
    assert_eq!(home.folders.stashes(&name()).len(), 1);
}

#[test]
fn return_touches_only_changed_files_of_writable_mounts() {
    let home = Computer::new().adopted();
    let stat = |path| fs::metadata(home.path(path)).unwrap();
    let fingerprints =
        || (stat("state").ino(), stat("db/large").ino(), stat("db/same").ctime_nsec());
    let before = fingerprints();

    home.run(&home.work_elsewhere(), MOUNTS).unwrap();

    assert_eq!([home.read("state"), home.read("conf")], ["changed", "conf"]);
    assert_eq!(home.read("db/kind/new"), "new");
    assert_eq!(stat("db/kind/new").ino(), stat("db/second").ino());
    assert!(stat("conf").uid() != 0 || stat("db/second").uid() == 999);
    assert!(!home.path("db/old").exists());
    assert_eq!(fingerprints(), before);
}

#[test]
fn path_may_not_leave_a_place_through_a_link() {
    let home = Computer::new().adopted();
    home.shell("cd user; mkdir other; ln -s ../other db/out; ln -s db way; ln -s other own");
    let is_allowed = |path| home.folders.resolve_path(&home.path(path)).is_ok();

    assert_eq!(["db/link", "way/same", "own/.env"].map(is_allowed), [true; 3]);
    assert_eq!(["db/out", "db/out/.env", "way/out/.env"].map(is_allowed), [false; 3]);
}

#[test]
fn disk_within_a_place_is_an_unprotected_path() {
    let Some(home) = Computer::with_disks() else { return };
    home.shell("mount -t tmpfs none user/db/old; ln -s /srv/photos user/db/photos");
    let home = home.adopted();
    let spec = json!({ "name": "wiki", "runtime": Runtime::Project(home.project(MOUNTS)) });
    let spec: AgentSpec = serde_json::from_value(spec).unwrap();

    let places = spec.places_outside(home.head().snapshot.as_ref());

    assert_eq!(places, [UnprotectedLocation::Path(home.path("db/old").display().to_string())]);
}

#[test]
fn open_file_blocks_the_write() {
    let home = Computer::new().adopted();
    let (start, original) = (home.work_elsewhere(), home.listing());
    let _writer = fs::File::options().append(true).open(home.path("db/same")).unwrap();

    let error = home.run(&start, MOUNTS).unwrap_err();

    assert!(error.contains("is writing to same"), "{error}");
    assert_eq!(home.listing(), original);
}

#[test]
fn place_that_became_a_link_is_not_used_or_granted_again() {
    let home = Computer::new().adopted();
    let start = home.work_elsewhere();
    fs::rename(home.path("db"), home.path("moved")).unwrap();
    symlink("moved", home.path("db")).unwrap();
    let original = home.listing();

    assert!(home.run(&start, MOUNTS).unwrap_err().contains("links"));
    assert!(home.grant(MOUNTS).unwrap_err().contains("links"));
    assert_eq!(home.listing(), original);
}

#[test]
fn missing_or_different_disk_is_no_empty_folder() {
    let Some(home) = Computer::with_disks().map(Computer::adopted) else {
        return;
    };
    let (start, snapshots) = (home.head(), home.folders.catalog(&name()).snapshots.clone());

    home.shell("umount -l user");
    assert!(home.grant(MOUNTS).unwrap_err().contains("is not mounted"));
    assert!(home.listing().is_empty());

    for (mount, cause) in
        [("true", "is not mounted"), ("mount -t tmpfs none user", "is not the one")]
    {
        home.shell(&format!("{mount}; mkdir user/db; touch user/state user/conf"));
        assert!(home.run(&start, MOUNTS).unwrap_err().contains(cause));
        assert!(home.folders.snapshot_closed(&name()).is_err());
    }

    home.shell("umount -l user; mount -o loop user.img user");
    home.run(&start, MOUNTS).unwrap();
    assert_eq!(home.folders.catalog(&name()).snapshots, snapshots);
}

#[test]
fn dropped_mount_is_left_alone_and_found_again() {
    let home = Computer::new().adopted();
    let (whole, original) = (home.head().snapshot.unwrap().files, home.listing());

    home.run(&home.head(), "state").unwrap();
    let without = home.head().snapshot.unwrap().files;
    home.run(&home.head(), MOUNTS).unwrap();
    home.restore(without.content);

    assert_eq!(without.count, 1);
    assert_eq!(home.head().snapshot.unwrap().files.digest, whole.digest);
    assert_eq!(home.listing(), original);
}

#[test]
fn specification_widens_no_grant() {
    let home = Computer::new().adopted();

    assert!(
        home.run(&home.head(), "db state conf")
            .unwrap_err()
            .contains("may only read")
    );
    home.run(&home.head(), "db other").unwrap();

    assert_eq!(home.folders.grants(&name()).unwrap().len(), 1);
}

#[test]
fn removal_and_a_new_stack_of_the_same_name_leave_the_places_alone() {
    let home = Computer::new().adopted();
    let original = home.listing();
    let count = || home.head().snapshot.unwrap().files.count;
    let all = count();

    home.grant(MOUNTS).unwrap();
    home.run(&DataStart::empty(DataSetId(2)), MOUNTS).unwrap();
    assert_eq!(count(), all);
    home.folders.retire(&name(), &home.head().version()).unwrap();
    assert!(home.folders.catalog(&name()).tips().all(|tip| tip.files.count == all));
    home.run(&DataStart::empty(DataSetId(3)), MOUNTS).unwrap();

    assert_eq!((count(), home.listing()), (0, original));
}

#[test]
fn release_fills_a_new_place_despite_a_crash_at_any_step() {
    for step in 0.. {
        let mut home = Computer::new().adopted();
        let own = home.folders.path(&name()).join(home.key("later"));
        fs::create_dir(&own).unwrap();
        fs::write(own.join("rows"), "rows").unwrap();
        home.grant("later").unwrap();
        let release = |home: &Computer| home.folders.write_back(&name(), &home.head()).unwrap();

        let is_complete = completes_within(step, || release(&home));
        home.reboot();
        home.recover();
        release(&home);

        assert_eq!(home.read("later/rows"), "rows", "step {step}");
        if is_complete {
            return assert!(!own.exists());
        }
    }
}

#[test]
fn own_copy_beside_a_place_with_files_is_refused_until_it_is_moved() {
    let home = Computer::new().adopted();
    let own = home.folders.path(&name()).join(home.key("later"));
    let check = || home.folders.check_in_place(&name(), &home.project("db later"));
    fs::create_dir(&own).unwrap();
    assert!(check().is_err());

    home.grant("db later").unwrap();
    check().unwrap();
    fs::write(home.path("later/rows"), "rows").unwrap();
    assert!(check().unwrap_err().to_string().contains("Covey's copy"));
    for _start in 0..2 {
        assert!(
            home.run(&home.head(), "db later")
                .unwrap_err()
                .contains("Covey's copy")
        );
    }

    fs::rename(own, home.path("moved")).unwrap();
    check().unwrap();
    home.run(&home.head(), "db later").unwrap();
    assert_eq!(home.folders.grants(&name()).unwrap().len(), 2);
}

#[test]
fn precopy_reports_its_progress_and_needs_room() {
    let home = Computer::new();
    home.grant(MOUNTS).unwrap();
    let progress = Arc::default();

    home.folders.content.set_quota(1_000).unwrap();
    let error = home.folders.precopy(&name(), &progress).unwrap_err();
    home.folders.content.set_quota(0).unwrap();
    home.folders.precopy(&name(), &progress).unwrap();

    assert!(error.to_string().contains("no room"), "{error}");
    assert!(progress.done_bytes() > 300_000 && progress.done_bytes() == progress.total_bytes());
}

/// Interrupts a return and the restore after it every `stride` steps, and then also the recovery.
fn interrupt_steps(create: fn() -> Computer, stride: usize) {
    let unharmed = create().adopted();
    let original = unharmed.listing();
    unharmed.run(&unharmed.work_elsewhere(), MOUNTS).unwrap();
    let changed = unharmed.listing();

    for step in (0..).step_by(stride) {
        let mut home = create().adopted();
        let first = home.head().snapshot.unwrap().files;
        let start = home.work_elsewhere();
        let second = start.snapshot.as_ref().unwrap().files;

        let is_complete = completes_within(step, || {
            home.run(&start, MOUNTS).unwrap();
            home.restore(first.content);
        });
        home.reboot();
        if !completes_within(step % 13, || home.recover()) {
            home.reboot();
            home.recover();
        }

        assert!([&original, &changed].contains(&&home.listing()), "step {step}");
        let catalog = home.folders.catalog(&name());
        // The third state is that of the other computer, with the read-only file of this one.
        let digests: BTreeSet<_> = catalog.snapshots.iter().map(|it| it.files.digest).collect();
        assert!(digests.contains(&second.digest) && digests.len() <= 3, "step {step}");
        assert_eq!(catalog.tips().count(), 1, "step {step}");
        assert!(home.folders.stashes(&name()).is_empty(), "step {step}");

        let is_restored = home.head().snapshot.unwrap().files.digest == first.digest;
        home.run(&home.head(), MOUNTS).unwrap();
        assert_eq!(&home.listing(), if is_restored { &original } else { &changed }, "step {step}");
        if is_complete {
            println!("{step} steps");
            return assert!(step > 40 && is_restored);
        }
    }
}

/// Runs `work` until the crash point number `step`; returns `true` if it has fewer.
fn completes_within(step: u32, work: impl FnOnce()) -> bool {
    STEPS_LEFT.set(Some(step));
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    STEPS_LEFT.set(None);

    assert!(result.as_ref().err().is_none_or(|cause| cause.is::<()>()), "step {step}");
    result.is_ok()
}

/// Unwinds without a message, and past all handling of errors.
pub(super) fn cut_power_if_due() {
    match STEPS_LEFT.get() {
        Some(0) => panic::resume_unwind(Box::new(())),
        left => STEPS_LEFT.set(left.map(|left| left - 1)),
    }
}
