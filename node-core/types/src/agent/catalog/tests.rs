//! Lineage of snapshots, and their history.

mod commits;
mod edits;
mod floor;
mod forks;

use super::*;
use crate::ContentId;

const SET: DataSetId = DataSetId(7);
const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;

#[test]
fn restore_on_a_primary_that_started_alone_yields_to_its_successor() {
    let mut server = Disk::open(1, None);
    let common = server.write(1, 0);
    let mut laptop = Disk::open(2, Some(&common));
    let successor = laptop.write(2, 0);
    server.catalog.copies.standby = Some(laptop.node);
    server.catalog.after_restart();

    server
        .catalog
        .put(server.node, &start(Some(&common)), &server.capture(3, 0));
    let restored = server.catalog.snapshots.last().cloned().unwrap();
    server.start(Some(&restored));

    assert!(successor.prevails_over(&restored));
    assert!(successor.prevails_over(&server.write(4, 0)));
}

#[test]
fn snapshot_from_before_the_update_of_a_client_stays_for_a_week() {
    let mut server = Disk::open(1, None);
    let stamp = Stamp { wall: Wall(0), counter: 0, node: server.node };
    let update = ClientUpdate { client: crate::Name::new("blog").unwrap(), update: stamp };
    let before = server.write(1, 0);
    server.catalog.label_before(update.clone());

    // The client restarts during its trial, and asks again after each of its writes.
    for number in 2..30 {
        server.write(number, number);
        server.catalog.label_before(update.clone());
    }

    let kept: Vec<_> = server.catalog.before_client_updates().map(DataSnapshot::id).collect();
    assert_eq!(kept, [before.id()]);
    server.write(30, 8 * DAY);
    assert!(!server.catalog.has_snapshot_before(&update));
}

#[test]
fn folder_with_the_same_files_makes_no_snapshot() {
    let mut desktop = Disk::open(1, None);
    desktop.write(1, 0);

    desktop.write(1, MINUTE);

    assert_eq!(desktop.catalog.snapshots.len(), 1);
}

#[test]
fn empty_folder_has_a_snapshot_that_precedes_all_others() {
    let [mut desktop, mut laptop] = [1, 2].map(|node| Disk::open(node, None));
    let mut capture = desktop.capture(0, 0);
    capture.files.count = 0;

    desktop.catalog.capture(&capture);

    let empty = desktop.catalog.tips().next().unwrap();
    assert!(laptop.write(1, 0).version.descends_from(&empty.version));
}

#[test]
fn changed_attributes_travel_without_a_new_version() {
    let mut desktop = Disk::open(1, None);
    let first = desktop.write(1, 0);
    desktop
        .catalog
        .capture(&Capture { cause: SnapshotCause::Stopped, ..desktop.capture(1, 0) });
    let mut laptop = Disk::open(2, Some(&first));

    for mode in 1..=9 {
        let mut capture = laptop.capture(1, MINUTE);
        capture.files.content = ContentId([mode; 32]);
        laptop.catalog.capture(&capture);
    }
    let amended = laptop.catalog.folder_snapshot().cloned().unwrap();
    desktop.catalog.add(amended.clone());

    assert_eq!((amended.files.content, &amended.version), (ContentId([9; 32]), &first.version));
    assert_eq!(desktop.catalog.tips().collect::<Vec<_>>(), [&amended]);
    assert!(!desktop.catalog.has_folder_for(&start(Some(&amended))));
    assert_eq!(laptop.catalog.snapshots, [first, amended]);
}

#[test]
fn ancestry_outlives_the_history() {
    let mut desktop = Disk::open(1, None);
    let first = desktop.write(1, 0);

    let last = (2..100).map(|digest| desktop.write(digest, 0)).last().unwrap();

    assert!(desktop.catalog.snapshot(&first.version).is_none());
    assert!(last.version.descends_from(&first.version) && last.prevails_over(&first));
}

#[test]
fn side_without_changes_loses_regardless_of_its_term() {
    let mut desktop = Disk::open(1, None);
    let common_snapshot = desktop.write(1, 0);
    let mut laptop = Disk::open(2, Some(&common_snapshot));

    let desktop_snapshot = desktop.write(2, 0);
    let laptop_snapshot = laptop.write(1, DAY);

    assert!(
        desktop_snapshot.prevails_over(&laptop_snapshot)
            && !laptop_snapshot.prevails_over(&desktop_snapshot)
    );
}

#[test]
fn successor_prevails_unless_only_the_other_side_served() {
    let winner = |desk_serves, laptop_serves| {
        let mut desktop = Disk::open(1, None);
        desktop.has_served = true;
        let mut laptop = Disk::open(2, Some(&desktop.write(1, 0)));
        (desktop.has_served, laptop.has_served) = (desk_serves, laptop_serves);
        // The clock of the predecessor is ahead.
        let old = desktop.write(2, DAY);
        let new = laptop.write(3, 0);
        assert_ne!(old.prevails_over(&new), new.prevails_over(&old));
        if old.prevails_over(&new) { "desk" } else { "laptop" }
    };

    let winners =
        [winner(true, true), winner(false, false), winner(false, true), winner(true, false)];

    assert_eq!(winners, ["laptop", "laptop", "laptop", "desk"]);
}

#[test]
fn node_that_returns_does_not_claim_its_abandoned_snapshot() {
    let mut desktop = Disk::open(1, None);
    let mut laptop = Disk::open(2, Some(&desktop.write(1, 0)));
    let abandoned = desktop.write(2, 0);
    let continued = laptop.write(3, 0);

    desktop.start(Some(&continued));
    let next = desktop.write(4, 0);

    assert!(!next.version.descends_from(&abandoned.version));
    assert_eq!(desktop.catalog.tips().collect::<Vec<_>>(), [&abandoned, &next]);
}

#[test]
fn start_does_not_succeed_a_primary_that_became_known_meanwhile() {
    let mut desktop = Disk::open(1, None);
    let common_snapshot = desktop.write(1, 0);
    let successor = Disk::open(2, Some(&common_snapshot)).catalog.primary.unwrap();

    desktop.catalog.record_primary(successor.clone());
    desktop.start(Some(&common_snapshot));

    assert!(successor.supersedes(&desktop.catalog.folder.unwrap().primary));
}

#[test]
fn history_keeps_hourly_daily_and_weekly_snapshots() {
    let mut desktop = Disk::open(1, None);
    let end = 60 * DAY;

    (1..=end / MINUTE / 20).for_each(|step| drop(desktop.write(step, step * 20 * MINUTE)));

    let ages: Vec<u64> = desktop
        .catalog
        .snapshots
        .iter()
        .map(|snapshot| end - snapshot.taken.0)
        .collect();
    let covers = |span: u64, count: u64| {
        (0..count).all(|nth| ages.iter().any(|age| (nth * span..(nth + 1) * span).contains(age)))
    };
    assert!(covers(60 * MINUTE, 24) && covers(DAY, 7) && covers(7 * DAY, 4), "{ages:?}");
    assert!(ages.len() < 50, "{ages:?}");
}

#[test]
fn snapshots_of_a_wrong_clock_do_not_evict_the_daily_history() {
    for wrong_time in [0, 5_000 * DAY] {
        let mut desktop = Disk::open(1, None);
        let days: Vec<DataSnapshot> =
            (1..=8).map(|day| desktop.write(day, (99 + day) * DAY)).collect();

        (10..60).for_each(|digest| drop(desktop.write(digest, wrong_time + digest)));

        assert!(days.iter().all(|day| desktop.catalog.snapshots.contains(day)), "{wrong_time}");
    }
}

#[test]
fn state_before_a_restore_stays_in_the_history() {
    let mut desktop = Disk::open(1, None);
    let before = desktop.write(1, 0);
    let capture = Capture { cause: SnapshotCause::Restored, ..desktop.capture(2, 0) };

    desktop.catalog.put(desktop.node, &start(Some(&before)), &capture);
    let restored = desktop.catalog.tips().next().cloned().unwrap();
    desktop.start(Some(&restored));
    (3..50).for_each(|digest| drop(desktop.write(digest, 0)));

    assert!(restored.prevails_over(&before));
    assert!(desktop.catalog.snapshots.contains(&before));
}

#[test]
fn series_of_restores_keeps_its_source_and_the_state_before_it() {
    let mut desktop = Disk::open(1, None);
    let [source, before] = [1, 2].map(|digest| desktop.write(digest, 0));
    let replacement = Replacement {
        id: 1,
        // The tree of a single file is that of no snapshot.
        content: ContentId([9; 32]),
        sources: Vec::new(),
        paths: vec![b"letter".to_vec()],
        cause: SnapshotCause::Restored,
        resolves: None,
        fork: None,
        discards_unsaved: false,
    };

    let mut present = before.clone();
    for digest in 100..200 {
        let capture = Capture { cause: replacement.cause, ..desktop.capture(digest, 0) };
        desktop
            .catalog
            .replace(desktop.node, &start(Some(&present)), &replacement, &capture);
        let restored = desktop.catalog.snapshots.last().cloned();
        desktop.start(restored.as_ref());
        present = desktop.write(digest + 100, 0);
    }

    let history = &desktop.catalog.snapshots;
    assert!(history.contains(&source) && history.contains(&before) && history.len() < 170);
    desktop.write(3, 8 * DAY);
    assert!(desktop.catalog.snapshots.len() < 20);
}

#[test]
fn restore_from_another_system_keeps_the_system_of_the_data() {
    let mut desktop = Disk::open(1, None);
    let before = desktop.write(1, 0);
    let capture = Capture { os: Some("windows"), ..desktop.capture(2, 0) };

    desktop.catalog.put(desktop.node, &start(Some(&before)), &capture);

    assert_eq!(desktop.catalog.tips().next().unwrap().os.as_deref(), Some("linux"));
}

#[test]
fn only_snapshots_behind_the_tip_are_expendable() {
    let mut desktop = Disk::open(1, None);
    let [first, _] = [1, 2].map(|digest| desktop.write(digest, 0));

    assert_eq!(desktop.catalog.expendable(Wall(0)), Some(&first));
    desktop.catalog.forget(&[first.id()]);
    assert_eq!(desktop.catalog.expendable(Wall(0)), None);
}

#[test]
fn snapshot_before_an_update_is_neither_pruned_nor_shed_for_a_week() {
    let mut desktop = Disk::open(1, None);
    let before = desktop.write(1, 0);
    let label = BeforeUpdate { first: 1, last: 1, at: Wall(30 * DAY), term: 1 };
    let trial = Some(Stamp { wall: label.at, counter: 0, node: desktop.node });
    let update = DataStart { trial, before_update: Some(label), ..start(Some(&before)) };
    desktop.catalog.open(desktop.node, &update);

    (2..=7 * 24).for_each(|hour| drop(desktop.write(hour, 30 * DAY + hour * 60 * MINUTE)));
    while let Some(id) = desktop.catalog.expendable(Wall(0)).map(DataSnapshot::id) {
        desktop.catalog.forget(&[id]);
    }

    assert_eq!(desktop.catalog.snapshot(&before.version).unwrap().before_update, Some(label));
    desktop.write(1_000, 38 * DAY);
    assert_eq!(desktop.catalog.expendable(Wall(0)).map(DataSnapshot::id), Some(before.id()));
}

/// Catalog of one node, driven as a host would drive it.
struct Disk {
    node: NodeId,
    catalog: Catalog,
    has_served: bool,
}

impl Disk {
    fn open(node: u8, from: Option<&DataSnapshot>) -> Self {
        let mut disk =
            Self { node: NodeId([node; 32]), catalog: Catalog::default(), has_served: false };
        disk.start(from);
        disk
    }

    fn start(&mut self, from: Option<&DataSnapshot>) {
        from.into_iter()
            .for_each(|snapshot| self.catalog.add(snapshot.clone()));
        self.catalog.open(self.node, &start(from));
    }

    /// Captures files with this digest, and returns the snapshot of the folder.
    fn write(&mut self, digest: u64, at: u64) -> DataSnapshot {
        self.catalog.capture(&self.capture(digest, at));
        self.catalog.folder_snapshot().cloned().unwrap()
    }

    fn capture(&self, digest: u64, at: u64) -> Capture {
        let mut content = ContentId([0; 32]);
        content.0[..8].copy_from_slice(&digest.to_be_bytes());
        Capture {
            files: SnapshotFiles { content, digest: content, size: 1, count: 1 },
            taken: Wall(at),
            boot_time: Wall(0),
            cause: SnapshotCause::Running,
            pause: None,
            has_served: self.has_served,
            is_incidental: false,
            writer: digest << 8 | u64::from(self.node.0[0]),
            os: Some("linux"),
        }
    }
}

fn start(from: Option<&DataSnapshot>) -> DataStart {
    DataStart { snapshot: from.cloned(), ..DataStart::empty(SET) }
}
