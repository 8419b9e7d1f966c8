//! Lifetime and reach of grants.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::{lchown, symlink},
};

use covey_types::agent::{DataSetId, DataStart, MountRecord};

use super::{Computer, MOUNTS, completes_within, name};
use crate::runtime::folders::GrantNeed;

#[test]
fn grants_of_a_failed_apply_serve_no_later_specification() {
    let home = Computer::new().adopted();
    home.grant("db state conf other").unwrap();

    home.folders
        .narrow_offers(&name(), DataSetId(1), &home.project(MOUNTS))
        .unwrap();

    assert_eq!(needs(&home, "db conf other"), [GrantNeed::Access; 2]);
    assert!(
        home.run(&home.head(), "db conf")
            .unwrap_err()
            .contains("may only read")
    );
    home.grant("db conf").unwrap();
    home.run(&home.head(), "db conf other").unwrap();
    assert_eq!(home.folders.grants(&name()).unwrap().len(), 2);
}

#[test]
fn offers_serve_no_other_stack_of_the_same_name() {
    for (set, count) in [(1, 3), (2, 0)] {
        let home = Computer::new();
        home.grant(MOUNTS).unwrap();
        home.folders
            .narrow_offers(&name(), DataSetId(1), &home.project(MOUNTS))
            .unwrap();

        home.run(&DataStart::empty(DataSetId(set)), MOUNTS).unwrap();

        assert_eq!(home.folders.grants(&name()).unwrap().len(), count);
        assert!(home.folders.agents_with_offers().is_empty());
    }
}

#[test]
fn replaced_disk_needs_a_grant_and_a_missing_one_does_not() {
    let Some(home) = Computer::with_disks().map(Computer::adopted) else {
        return;
    };
    home.shell("cp -a user saved; umount -l user");
    assert_eq!(needs(&home, MOUNTS), []);

    home.shell("mount -t tmpfs none user; cp -a saved/. user");
    assert_eq!(needs(&home, MOUNTS), [GrantNeed::Disk; 3]);

    home.grant(MOUNTS).unwrap();
    home.run(&home.head(), MOUNTS).unwrap();
}

#[test]
fn new_home_gets_folders_and_files_despite_a_crash() {
    for step in (0..).step_by(5) {
        let (mut home, original) = standby();
        assert_eq!(needs(&home, MOUNTS), [GrantNeed::Fill; 3]);
        home.grant(MOUNTS).unwrap();

        let is_complete = completes_within(step, || home.run(&home.head(), MOUNTS).unwrap());
        home.reboot();
        home.recover();
        home.run(&home.head(), MOUNTS).unwrap();

        assert_eq!(home.listing(), original, "step {step}");
        assert_eq!(home.folders.catalog(&name()).tips().count(), 1, "step {step}");
        assert_eq!(needs(&home, "db state conf"), [GrantNeed::Access]);
        if is_complete {
            return;
        }
    }
}

#[test]
fn new_home_keeps_its_own_read_only_file() {
    let (home, _) = standby();
    fs::write(home.path("conf"), "mine").unwrap();
    home.grant(MOUNTS).unwrap();

    home.folders.check_in_place(&name(), &home.project(MOUNTS)).unwrap();
    home.run(&home.head(), MOUNTS).unwrap();

    assert_eq!([home.read("conf"), home.read("state")], ["mine", "state"]);
    assert_eq!(home.folders.grants(&name()).unwrap().len(), 3);
}

#[test]
fn read_follows_no_link_out_of_a_place() {
    let home = Computer::new().adopted();
    symlink("../conf", home.path("db/.env")).unwrap();
    symlink("conf", home.path(".env")).unwrap();
    let read = |path| home.folders.read_path(&home.path(path));

    assert!(read("db/.env").is_err());
    assert_eq!(read(".env").unwrap(), b"conf");
    assert_eq!(read("db/link").unwrap(), b"db/same");
}

#[test]
fn write_and_grant_follow_only_the_owners_links() {
    let home = Computer::new().adopted();
    home.shell("cd user; mkdir out; ln -s ../out db/out; ln -s db/out short; ln -s out own");
    fs::hard_link(home.path("conf"), home.path("hard")).unwrap();
    let writes = |path| {
        home.folders
            .write_path(&home.path("own"), &home.path(path), b"new")
            .is_ok()
    };

    assert_eq!(["short/.env", "hard", "db/link"].map(writes), [false; 3]);
    assert!(home.grant("db short").unwrap_err().contains("a link"));
    assert!(home.folders.check_mount_links(&home.project("db db/out")).is_err());
    assert!(writes("own/new/.env"));
    if lchown(home.path("own"), Some(4321), None).is_ok() {
        assert!(!writes("own/new/.env"));
    }
}

#[test]
fn grant_of_a_volume_follows_no_new_link() {
    let home = Computer::new();
    let mut project = home.project("state");
    project.mounts.insert("files".into(), MountRecord::default());
    project
        .services
        .get_mut("app")
        .unwrap()
        .volumes
        .push("files:/files".into());
    let volumes = BTreeMap::from([("files".to_owned(), home.path("db"))]);
    home.folders.grant(&name(), &project, &volumes).unwrap();
    home.folders
        .open(&name(), &DataStart::empty(DataSetId(1)), &[], Some(&project))
        .unwrap();

    home.shell("cd user; mv db other; ln -s other db");

    let error = home.folders.grant(&name(), &project, &volumes).unwrap_err();
    assert!(error.to_string().contains("new links"));
}

#[test]
fn volume_within_another_place_is_refused() {
    let home = Computer::new();
    let mut project = home.project("db");
    project.mounts.insert("files".into(), MountRecord::default());
    project
        .services
        .get_mut("app")
        .unwrap()
        .volumes
        .push("files:/files".into());
    home.shell("mkdir user/db/inner");
    let volumes = BTreeMap::from([("files".to_owned(), home.path("db/inner"))]);

    let error = home.folders.grant(&name(), &project, &volumes).unwrap_err();

    assert!(error.to_string().contains("shares its files"));
}

/// Returns a computer with the data in the node's own folder, and the listing of that data.
fn standby() -> (Computer, String) {
    let home = Computer::new();
    let (original, folder) = (home.listing(), home.folders.path(&name()));
    home.run(&DataStart::empty(DataSetId(1)), MOUNTS).unwrap();

    fs::create_dir_all(folder.join("mounts")).unwrap();
    for mount in ["db", "state", "conf"] {
        fs::rename(home.path(mount), folder.join(home.key(mount))).unwrap();
    }
    home.recover();
    (home, original)
}

fn needs(home: &Computer, mounts: &str) -> Vec<GrantNeed> {
    let needs = home
        .folders
        .grant_needs(&name(), &home.project(mounts), &BTreeMap::new());
    needs.unwrap().into_values().collect()
}
