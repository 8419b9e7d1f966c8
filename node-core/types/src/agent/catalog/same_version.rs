//! Snapshots that leave the version of their folder as it is, and so never cause a conflict.

use super::{Capture, Catalog, FolderState};
use crate::agent::{Change, DataSnapshot, Precedence, SnapshotCause};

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
            precedence: Precedence::default(),
            before_update: None,
        };
        self.insert(snapshot);
    }

    /// Inserts a snapshot before its descendants.
    pub(super) fn insert(&mut self, snapshot: DataSnapshot) {
        let descendant =
            self.snapshots.iter().position(|later| later.version.descends_from(&snapshot.version));
        self.snapshots.insert(descendant.unwrap_or(self.snapshots.len()), snapshot);
    }
}
