//! The snapshots that a lack of space never deletes.

use super::Disk;
use crate::{
    agent::{Capture, Catalog, DataSnapshot, LostFiles, SnapshotFiles},
    time::Wall,
};

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const PHOTOS: u64 = 120;

#[test]
fn rewrite_keeps_the_last_snapshot_with_all_files() {
    for (step, pause) in [(PHOTOS, 1), (1, MINUTE / 2), (30, 20 * MINUTE)] {
        let mut library = Library::new();
        let intact = library.lose(0, HOUR);

        for index in 1..=PHOTOS / step {
            library.lose(step, 2 * HOUR + index * pause);
            if library.lost > 1 {
                library.shed(2 * HOUR + index * pause);
            }
        }
        library.lose(0, 20 * 24 * HOUR);
        library.shed(20 * 24 * HOUR);

        let kept = library.disk.catalog.snapshot(&intact.version).unwrap();
        assert!(kept.mass_change.is_some_and(|label| label.lost >= PHOTOS / 2));
    }
}

#[test]
fn slow_losses_are_no_mass_change() {
    let mut library = Library::new();

    for hour in 0..24 {
        library.lose(5, hour * HOUR);
    }

    assert!(
        library
            .disk
            .catalog
            .snapshots
            .iter()
            .all(|it| it.mass_change.is_none())
    );
}

#[test]
fn snapshot_of_yesterday_is_not_expendable() {
    let mut library = Library::new();
    let history: Vec<_> = (0..30).map(|hour| library.lose(0, hour * HOUR)).collect();

    library.shed(30 * HOUR);

    let kept: Vec<_> = library.disk.catalog.snapshots.iter().map(|it| it.taken).collect();
    assert_eq!(kept, [history[5].taken, history[29].taken]);
}

#[test]
fn store_for_five_snapshots_keeps_a_recent_one_of_yesterday() {
    let mut library = Library::new();

    for hour in 0..100 {
        library.lose(0, hour * HOUR);
        let (catalog, now) = (&mut library.disk.catalog, Wall(hour * HOUR));
        while catalog.snapshots.len() > 5 {
            catalog.forget(&[catalog.expendable(now).unwrap().id()]);
        }

        let age = hour - catalog.snapshots[0].taken.0 / HOUR;
        assert!((hour.min(24)..=48).contains(&age), "{age} hours at {hour}");
    }
}

#[test]
fn new_standby_fetches_the_floor_once() {
    let mut library = Library::new();
    for (hour, lost) in [(0, 0), (10, 0), (29, PHOTOS), (30, 0)] {
        library.lose(lost, hour * HOUR);
    }
    let mut standby = Catalog::default();
    standby.add(library.disk.catalog.folder_snapshot().unwrap().clone());

    let floor = library.disk.catalog.floor(Wall(30 * HOUR));
    assert_eq!(floor.len(), 2);
    for snapshot in &floor {
        assert!(standby.lacks_floor(snapshot));
        standby.add(DataSnapshot::clone(snapshot));
    }

    assert!(floor.iter().all(|snapshot| !standby.lacks_floor(snapshot)));
}

/// Folder with a constant number of photos, of which more and more are replaced.
struct Library {
    disk: Disk,
    lost: u64,
    /// Number of lost photos in each snapshot; the index is its size.
    history: Vec<u64>,
}

impl Library {
    fn new() -> Self {
        Self { disk: Disk::open(1, None), lost: 0, history: Vec::new() }
    }

    /// Replaces `count` further photos, and takes a snapshot.
    fn lose(&mut self, count: u64, at: u64) -> DataSnapshot {
        self.lost += count;
        let size = self.history.len() as u64;
        self.history.push(self.lost);

        let capture = self.disk.capture(size + 1, at);
        let files = SnapshotFiles { count: PHOTOS, size, ..capture.files };
        self.disk.catalog.assess_losses(Wall(at), |snapshot, _| {
            let earlier = self.history[usize::try_from(snapshot.files.size).unwrap()];
            LostFiles { count: self.lost - earlier, size: 0 }
        });
        self.disk.catalog.capture(&Capture { files, ..capture });
        self.disk.catalog.folder_snapshot().unwrap().clone()
    }

    /// Deletes all that a full store would.
    fn shed(&mut self, now: u64) {
        while let Some(id) = self.disk.catalog.expendable(Wall(now)).map(DataSnapshot::id) {
            self.disk.catalog.forget(&[id]);
        }
    }
}
