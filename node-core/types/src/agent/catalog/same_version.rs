//! Snapshots that leave the version of their folder as it is, and so never cause a conflict.

use super::{Capture, Catalog, FolderState};
use crate::agent::{Amendment, Change, DataSnapshot, SideRecord, SnapshotCause};

impl Catalog {
    /// Adds the snapshot of a folder that has never had a file. It has the same id on every node.
    pub(super) fn add_empty(&mut self, folder: &FolderState, capture: &Capture) {
        let snapshot = DataSnapshot {
            version: folder.version.clone(),
            change: Change { writer: folder.version.set.0, count: 0 },
            parent: None,
            files: capture.files,
            node: folder.holder.node,
            taken: capture.taken,
            cause: SnapshotCause::Running,
            pause_us: None,
            term: folder.holder.term,
            served: None,
            trial: None,
            os: None,
            precedence: SideRecord::default(),
            before_update: None,
            amendment: Amendment::default(),
            outward_links: Vec::new(),
        };
        self.insert(snapshot);
    }

    /// Amends `base`, the snapshot of the folder, if the attributes of its files have changed.
    pub(super) fn amend(
        &mut self,
        folder: &mut FolderState,
        base: DataSnapshot,
        capture: &Capture,
    ) {
        if base.files.content == capture.files.content {
            return;
        }

        let Amendment { term, count } = base.amendment;
        folder.amendment = Amendment { term: term.max(folder.holder.term), count: count + 1 };
        self.insert(DataSnapshot {
            files: capture.files,
            taken: capture.taken,
            trial: self.trial,
            amendment: folder.amendment,
            ..base
        });
    }

    /// Keeps only the first and the last snapshot of each version, and that of the folder. A program
    /// that keeps touching a file would otherwise crowd out the history.
    pub(super) fn drop_outdated_amendments(&mut self) {
        // Amendments inherit a label, so the first one has the access rights from before the update.
        let is_before_update = |snapshot: &DataSnapshot| {
            let label = snapshot.before_update;
            label.is_some()
                && self.snapshots.iter().find(|first| first.before_update == label)
                    == Some(snapshot)
        };
        let is_outdated = |snapshot: &&DataSnapshot| {
            snapshot.amendment != Amendment::default()
                && self.snapshot(&snapshot.version) != Some(*snapshot)
                && !is_before_update(snapshot)
                && self.folder_snapshot() != Some(*snapshot)
        };
        let ids: Vec<_> = self.snapshots.iter().filter(is_outdated).map(DataSnapshot::id).collect();
        self.snapshots.retain(|snapshot| !ids.contains(&snapshot.id()));
    }

    /// Inserts a snapshot before its amendments and descendants.
    pub(super) fn insert(&mut self, snapshot: DataSnapshot) {
        let descendant = self.snapshots.iter().position(|later| later.includes(&snapshot));
        self.snapshots.insert(descendant.unwrap_or(self.snapshots.len()), snapshot);
    }
}
