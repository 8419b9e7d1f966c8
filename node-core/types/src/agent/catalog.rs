//! Catalog of one agent's data on one node: snapshots, the folder, and the last known holder.

#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    DurationExt as _,
    agent::{
        Change, DataSetId, DataSnapshot, DataStart, Holder, HolderState, SnapshotCause,
        SnapshotFiles, SnapshotId, Version,
    },
    ids::NodeId,
    time::Wall,
};

/// Data of one agent on one node. The host writes it to the disk before it acts on it or reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Catalog {
    /// Number of changes of the catalog; orders the reports of the host.
    pub revision: u64,
    /// Snapshots with all of their files on this node, in the order of their arrival.
    pub snapshots: Vec<DataSnapshot>,
    /// State of the folder; `None` if the node has none.
    pub folder: Option<FolderState>,
    /// Latest holder that this node knows.
    pub holder: Option<Holder>,
    /// Patterns of the files in the folder that snapshots leave out.
    pub exclude: Vec<String>,
    /// Latest change that this node made.
    last_change: Option<Change>,
}

/// State of a data folder on the disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderState {
    /// This node as the holder: open, or closed.
    pub holder: Holder,
    /// Version from which the files descend.
    pub version: Version,
    /// `true` if the latest attempt at a snapshot failed.
    pub is_behind: bool,
}

impl FolderState {
    /// Returns `true` if a program may have made changes that are in no snapshot.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.holder.state == HolderState::Open
    }
}

/// Files that were read from a folder, and the circumstances.
#[derive(Clone, Copy, Debug)]
pub struct Capture {
    pub files: SnapshotFiles,
    pub taken: Wall,
    pub cause: SnapshotCause,
    /// Time for which the program was paused.
    pub pause: Option<Duration>,
    /// `true` if the instance has served a client.
    pub has_served: bool,
    /// Random number, which becomes the writer of a new line of snapshots.
    pub writer: u64,
}

impl Catalog {
    /// Number of latest snapshots in the history, and of those around interventions and kills.
    const RECENT: usize = 4;
    /// Periods in minutes, each with the number of them whose last snapshot stays, as in restic's
    /// `forget`. Periods without a snapshot do not count, so time alone deletes nothing. Each number
    /// includes the running period, and one for the snapshots of a wrong clock.
    const PERIODS: [(u64, usize); 4] =
        [(10, 6 + 2), (60, 24 + 2), (24 * 60, 7 + 2), (7 * 24 * 60, 4 + 2)];

    /// Returns the snapshots from which no other one here descends.
    pub fn tips(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.snapshots.iter().filter(|snapshot| {
            let is_later = |other: &DataSnapshot| {
                other.change != snapshot.change && other.version.descends_from(&snapshot.version)
            };
            !self.snapshots.iter().rev().any(is_later)
        })
    }

    /// Returns the snapshot with exactly this version.
    #[must_use]
    pub fn snapshot(&self, version: &Version) -> Option<&DataSnapshot> {
        self.snapshots.iter().rev().find(|snapshot| snapshot.version == *version)
    }

    /// Returns the snapshot from which the files of the folder descend.
    #[must_use]
    pub fn folder_snapshot(&self) -> Option<&DataSnapshot> {
        self.snapshot(&self.folder.as_ref()?.version)
    }

    /// Returns `true` if an instance with this start continues with the folder as it is.
    #[must_use]
    pub fn has_folder_for(&self, start: &DataStart) -> bool {
        self.folder.as_ref().is_some_and(|folder| folder.version.descends_from(&start.version()))
    }

    /// Returns `true` if files of the folder equal those of its version.
    #[must_use]
    pub fn is_unchanged(&self, files: &SnapshotFiles) -> bool {
        match self.folder_snapshot() {
            Some(snapshot) => snapshot.files.digest == files.digest,
            None => {
                files.count == 0 && self.folder.as_ref().is_some_and(|it| it.version.is_empty())
            }
        }
    }

    /// Returns the data with which another node continues from the folder; `None` unless the folder is
    /// closed.
    #[must_use]
    pub fn successor_start(&self) -> Option<DataStart> {
        let FolderState { holder, version, .. } =
            self.folder.as_ref().filter(|it| !it.is_open())?;
        Some(DataStart {
            set: version.set,
            snapshot: self.folder_snapshot().cloned(),
            sources: vec![holder.node],
            predecessor: Some(holder.clone()),
        })
    }

    /// Adds a snapshot of another node, all of whose files are here.
    pub fn add(&mut self, snapshot: DataSnapshot) {
        if self.snapshot(&snapshot.version).is_none() {
            self.snapshots.push(snapshot);
            self.prune();
        }
    }

    /// Records a holder, unless a later one is known. The holder of another data set replaces the
    /// known one.
    pub fn record_holder(&mut self, holder: Holder) {
        let is_own = |folder: &&mut FolderState| {
            holder.state == HolderState::Open
                && holder.node == folder.holder.node
                && holder.supersedes(&folder.holder)
        };
        // An open folder adopts a later statement about itself.
        if let Some(folder) = self.folder.as_mut().filter(is_own) {
            let state = folder.holder.state.clone();
            folder.holder = Holder { state, ..holder };
            let own = folder.holder.clone();
            return self.raise_holder(own);
        }
        self.raise_holder(holder);
    }

    fn raise_holder(&mut self, holder: Holder) {
        if self.holder.as_ref().is_none_or(|it| it.set != holder.set || holder.supersedes(it)) {
            self.holder = Some(holder);
        }
    }

    /// Treats files of unknown lineage, such as those of a lost catalog, as changes to the empty
    /// folder.
    pub fn adopt_folder(&mut self, me: NodeId, set: DataSetId) {
        let version = Version::empty(set);
        let state = HolderState::Closed(version.clone());
        let holder = Holder { set, node: me, term: 0, round: 0, state };
        self.folder = Some(FolderState { holder, version, is_behind: true });
    }

    /// Makes `me` the holder, before its program starts. Unless [`Self::has_folder_for`] is `true`,
    /// the folder has been replaced by the files of `start`.
    pub fn open(&mut self, me: NodeId, start: &DataStart) {
        let holder = self.succeed(me, start, HolderState::Open);
        let kept = self.folder.take().filter(|it| it.version.descends_from(&start.version()));
        self.folder = Some(match kept {
            Some(folder) => FolderState { holder, ..folder },
            None => FolderState { holder, version: start.version(), is_behind: false },
        });
    }

    /// Records a snapshot of the folder, unless the files equal those of its version.
    pub fn capture(&mut self, capture: &Capture) {
        let parent = self.folder_snapshot().cloned();
        let is_unchanged = self.is_unchanged(&capture.files);
        let Some(mut folder) = self.folder.take() else { return };
        if !is_unchanged {
            let is_late = folder.is_behind && capture.cause == SnapshotCause::Crashed;
            let cause = if is_late { SnapshotCause::Stopped } else { capture.cause };
            let capture = Capture { cause, ..*capture };
            folder.version =
                self.extend(&folder.version, parent.as_ref(), &folder.holder, &capture);
        }
        folder.is_behind = false;
        if capture.cause != SnapshotCause::Running {
            // A closed folder that has changed makes a new statement.
            folder.holder.round += u64::from(!is_unchanged && !folder.is_open());
            folder.holder.state = HolderState::Closed(folder.version.clone());
            if self.holder.as_ref().is_some_and(|known| folder.holder.supersedes(known)) {
                self.holder = Some(folder.holder.clone());
            }
        }
        self.folder = Some(folder);
        self.prune();
    }

    /// Records files of a person as the child of `start`, while no program runs.
    pub fn put(&mut self, me: NodeId, start: &DataStart, capture: &Capture) {
        let mut holder = self.succeed(me, start, HolderState::Open);
        let capture = Capture { has_served: true, ..*capture };
        let version = self.extend(&start.version(), start.snapshot.as_ref(), &holder, &capture);
        holder.state = HolderState::Closed(version);
        self.raise_holder(holder);
        self.prune();
    }

    /// Deletes snapshots, except the one from which the folder descends. The holder is forgotten with
    /// the last of the data.
    pub fn forget(&mut self, ids: &[SnapshotId]) {
        let base = self.folder_snapshot().map(DataSnapshot::id);
        self.snapshots.retain(|it| !ids.contains(&it.id()) || Some(it.id()) == base);
        if self.snapshots.is_empty() && self.folder.is_none() {
            self.holder = None;
        }
    }

    /// Drops all snapshots, whose files are gone. The folder counts as open until it has a new one.
    pub fn lose_snapshots(&mut self) {
        self.snapshots.clear();
        if let Some(folder) = &mut self.folder {
            (folder.holder.state, folder.is_behind) = (HolderState::Open, true);
        }
    }

    /// Returns the oldest snapshot that is history alone, and may give way to a newer one.
    #[must_use]
    pub fn expendable(&self) -> Option<&DataSnapshot> {
        let needed = self.needed();
        self.snapshots.iter().find(|snapshot| !needed.contains(&snapshot.id()))
    }

    /// Makes `me` the successor of the holder for which the start was decided. Another node that became
    /// known as the holder since then keeps its later term.
    fn succeed(&mut self, me: NodeId, start: &DataStart, state: HolderState) -> Holder {
        let folder = self.folder.as_ref().map(|folder| &folder.holder);
        let own = self.holder.iter().chain(folder).filter(|holder| holder.node == me);
        let known = start.predecessor.iter().chain(own).filter(|holder| holder.set == start.set);
        let latest = known.reduce(|latest, it| if it.supersedes(latest) { it } else { latest });
        let least = start.snapshot.as_ref().map_or(0, |snapshot| snapshot.term);
        let (term, round) = match latest {
            Some(known) if known.node == me && known.term >= least.max(1) => {
                (known.term, known.round + 1)
            }
            Some(known) => (known.term.max(least) + 1, 0),
            None => (least + 1, 0),
        };
        let holder = Holder { set: start.set, node: me, term, round, state };
        self.raise_holder(holder.clone());
        holder
    }

    /// Adds a child of `base`, and returns its version.
    fn extend(
        &mut self,
        base: &Version,
        parent: Option<&DataSnapshot>,
        holder: &Holder,
        capture: &Capture,
    ) -> Version {
        // A writer that continued after an abandoned snapshot would claim to contain it.
        let change = match self.last_change.filter(|last| base.contains(*last)) {
            Some(last) => Change { count: last.count + 1, ..last },
            None => Change { writer: capture.writer, count: 1 },
        };
        self.last_change = Some(change);
        let version = base.with(change);
        self.snapshots.push(DataSnapshot {
            version: version.clone(),
            change,
            parent: parent.map(DataSnapshot::id),
            files: capture.files,
            node: holder.node,
            taken: capture.taken,
            cause: capture.cause,
            pause_us: capture.pause.map(|it| it.saturating_micros()),
            term: holder.term,
            served: if capture.has_served { Some(change) } else { parent.and_then(|it| it.served) },
        });
        version
    }

    /// Returns the tips, and the snapshot of the folder.
    fn needed(&self) -> BTreeSet<SnapshotId> {
        self.tips().chain(self.folder_snapshot()).map(DataSnapshot::id).collect()
    }

    /// Thins out the history of each data set.
    fn prune(&mut self) {
        let mut kept = self.needed();
        let sets: BTreeSet<DataSetId> = self.snapshots.iter().map(|it| it.version.set).collect();
        for set in sets {
            let newest_first = || self.snapshots.iter().rev().filter(|it| it.version.set == set);
            kept.extend(newest_first().take(Self::RECENT).map(DataSnapshot::id));
            let is_notable = |snapshot: &&DataSnapshot| {
                use SnapshotCause::{Killed, Put, Restored};
                matches!(snapshot.cause, Killed | Put | Restored)
            };
            for snapshot in newest_first().filter(is_notable).take(Self::RECENT) {
                kept.extend([snapshot.id()].into_iter().chain(snapshot.parent));
            }
            for (minutes, count) in Self::PERIODS {
                let mut periods = BTreeSet::new();
                let last =
                    newest_first().filter(|it| periods.insert(it.taken.0 / 60_000 / minutes));
                kept.extend(last.take(count).map(DataSnapshot::id));
            }
        }
        self.snapshots.retain(|snapshot| kept.contains(&snapshot.id()));
    }
}
