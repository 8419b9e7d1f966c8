//! Commits of synchronous replication.

use super::*;

#[test]
fn commits_leave_one_snapshot_per_period_and_count_real_time() {
    let mut primary = Disk::open(1, None);
    let first = primary.write(1, 0);
    let mut standby = Catalog::default();

    for step in 1..1_000 {
        standby.add(commit(&mut primary, step + 1, step * 10));
    }

    let times: Vec<u64> = standby.snapshots.iter().map(|snapshot| snapshot.taken.0).collect();
    assert_eq!(times, [4_990, 9_990]);
    assert_eq!(primary.catalog.snapshots[1..], standby.snapshots);
    assert_eq!(standby.snapshots[1].version.work_beyond(&first.version), 11);
}

#[test]
fn last_commit_before_a_restore_or_a_put_stays() {
    for cause in [SnapshotCause::Restored, SnapshotCause::Put] {
        let mut primary = Disk::open(1, None);
        let replaced = commit(&mut primary, 1, 10);
        let stop = Capture { cause: SnapshotCause::Stopped, ..primary.capture(1, 20) };
        primary.catalog.capture(&stop);

        let capture = Capture { cause, ..primary.capture(2, 30) };
        primary.catalog.put(primary.node, &start(Some(&replaced)), &capture);
        let result = primary.catalog.snapshots.last().cloned().unwrap();
        primary.start(Some(&result));
        commit(&mut primary, 3, 40);

        assert!(primary.catalog.snapshot(&replaced.version).is_some());
    }
}

#[test]
fn crashed_successor_prevails_over_unacknowledged_commits() {
    let mut primary = Disk::open(1, None);
    primary.catalog.synchronous_standby = Some(NodeId([2; 32]));
    let acknowledged = commit(&mut primary, 1, 0);
    let unacknowledged = commit(&mut primary, 2, MINUTE);

    let mut successor = Disk::open(2, Some(&acknowledged));
    let crash = Capture { cause: SnapshotCause::Crashed, ..successor.capture(3, 0) };
    successor.catalog.capture(&crash);

    let last = successor.catalog.folder_snapshot().unwrap();
    assert!(last.prevails_over(&unacknowledged));

    // A primary that has continued with another standby has acknowledged its writes.
    primary.catalog.synchronous_standby = Some(NodeId([3; 32]));
    assert!(commit(&mut primary, 4, 2 * MINUTE).prevails_over(last));
}

#[test]
fn standby_refuses_a_primary_that_is_lost_or_superseded() {
    let sender = Disk::open(1, None).catalog.primary.unwrap();
    let accepts =
        |known| Catalog { primary: Some(known), ..Catalog::default() }.accepts_commits_of(&sender);

    assert!(accepts(Primary { round: 1, ..sender.clone() }));
    assert!(!accepts(Primary { state: PrimaryState::Lost(Version::empty(SET)), ..sender.clone() }));
    assert!(!accepts(Primary { node: NodeId([2; 32]), term: 2, ..sender.clone() }));
}

fn commit(disk: &mut Disk, digest: u64, at: u64) -> DataSnapshot {
    disk.catalog.commit(&disk.capture(digest, at));
    disk.catalog.folder_snapshot().cloned().unwrap()
}
