//! Histories that diverge, and the side that continues.

use super::*;

#[test]
fn restored_disk_makes_neither_a_descendant_nor_an_ancestor() {
    let mut server = Disk::open(1, None);
    server.write(1, 0);
    let image = server.catalog.clone();
    let copied = work(&mut server, 2..6);

    server.catalog = image;
    server.catalog.after_restart();

    for digest in 10..20 {
        let version = server.write(digest, digest * MINUTE).version;
        assert!(!version.descends_from(&copied.version) && !copied.version.descends_from(&version));
    }
}

#[test]
fn reverted_memory_makes_no_descendant_once_the_clock_is_set() {
    let mut server = Disk::open(1, None);
    server.write(1, 0);
    let image = server.catalog.clone();
    let copied = work(&mut server, 2..6);

    server.catalog = image;
    server
        .catalog
        .capture(&Capture { boot_time: Wall(DAY), ..server.capture(10, DAY) });

    let reverted = server.catalog.folder_snapshot().unwrap();
    assert!(!reverted.includes(&copied) && copied.prevails_over(reverted));
}

#[test]
fn reverted_memory_makes_no_ancestor_of_the_copy_on_the_standby() {
    let mut server = Disk::open(1, None);
    server.write(1, 0);
    let image = server.catalog.clone();
    let copied = work(&mut server, 2..6);
    server.catalog = image;
    let files = server.write(10, MINUTE).files;

    server.catalog.add(copied.clone());

    let tips: Vec<_> = server.catalog.tips().map(|tip| tip.files).collect();
    assert_eq!(tips, [files, copied.files]);
    assert!(copied.prevails_over(&server.write(11, 10 * MINUTE)));
}

#[test]
fn years_of_restarts_keep_versions_small_and_conflicts_exact() {
    let mut server = Disk::open(1, None);
    let on_laptop = server.write(1, 0);
    server
        .catalog
        .copies
        .writers
        .insert(NodeId([2; 32]), on_laptop.change.writer);
    let conflict = Disk::open(3, Some(&on_laptop)).write(2, 0);
    server.catalog.add(conflict.clone());

    for restart in 3..500 {
        server.catalog.after_restart();
        server.write(restart, restart * 60 * MINUTE);
    }

    let last = server.catalog.folder_snapshot().unwrap();
    assert!(crate::wire::encode(&last.version).len() < 8 * Version::MAX_WRITERS);
    assert!(last.version.descends_from(&on_laptop.version) && last.prevails_over(&conflict));
    assert_eq!(server.catalog.tips().collect::<Vec<_>>(), [&conflict, last]);
}

#[test]
fn takeover_of_two_minutes_does_not_undo_weeks() {
    let (mut server, on_laptop) = replaced_server();

    (10..31).for_each(|day| drop(server.write(day, day * DAY)));
    server.catalog.after_restart();
    let on_server = server.write(31, 31 * DAY);

    assert!(on_server.prevails_over(&on_laptop) && !on_laptop.prevails_over(&on_server));
}

#[test]
fn successor_that_only_started_yields_to_work() {
    for has_restarted in [false, true] {
        let mut server = Disk::open(1, None);
        let mut laptop = Disk::open(2, Some(&server.write(1, 0)));
        server.catalog.copies.standby = Some(laptop.node);
        laptop.has_served = true;
        if has_restarted {
            server.catalog.after_restart();
        }

        laptop
            .catalog
            .capture(&Capture { is_incidental: true, ..laptop.capture(2, 0) });
        let on_server = server.write(3, MINUTE);

        assert!(on_server.prevails_over(laptop.catalog.folder_snapshot().unwrap()));
        assert!(laptop.write(4, MINUTE).prevails_over(&on_server));
    }
}

#[test]
fn one_change_after_an_idle_week_does_not_displace_a_successor() {
    let (mut server, on_laptop) = replaced_server();

    assert!(on_laptop.prevails_over(&server.write(10, 7 * DAY)));
}

#[test]
fn hour_without_changes_establishes_nothing() {
    let (mut server, on_laptop) = replaced_server();
    server.catalog.after_restart();

    server.catalog.confirm(Confirmation::Overdue);

    assert!(on_laptop.version.descends_from(&server.write(1, DAY).version));
}

#[test]
fn access_rights_from_before_an_update_outlast_their_change() {
    let mut server = Disk::open(1, None);
    let version = server.write(1, 0).version;
    let [mut before, mut after] = [server.capture(1, 0); 2];
    (before.files.content, after.files.content) = (ContentId([2; 32]), ContentId([3; 32]));
    server.catalog.capture(&before);
    server
        .catalog
        .label(&version, Some(BeforeUpdate { first: 1, last: 1, at: Wall(0), term: 1 }));

    server.catalog.capture(&after);

    assert_eq!(server.catalog.ways_back().last().unwrap().files, before.files);
}

/// Returns a server, and the snapshot of a laptop that has served for two minutes in its place.
fn replaced_server() -> (Disk, DataSnapshot) {
    let mut server = Disk::open(1, None);
    let mut laptop = Disk::open(2, Some(&server.write(1, 0)));
    server.catalog.copies.standby = Some(laptop.node);
    laptop.has_served = true;
    (server, work(&mut laptop, 2..5))
}

/// Changes the folder once in each of these minutes, and returns the last snapshot.
fn work(disk: &mut Disk, minutes: std::ops::Range<u64>) -> DataSnapshot {
    for minute in minutes {
        disk.write(minute, minute * MINUTE);
    }
    disk.catalog.folder_snapshot().cloned().unwrap()
}
