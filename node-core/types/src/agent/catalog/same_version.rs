//! Snapshots that leave the version of their folder as it is, and so never cause a conflict.
//!
//! There are two kinds: the snapshot of a folder that has never had a file, and an *amendment*, in
//! which only the owners, times or extended attributes of files have changed.

use super::{Capture, Catalog, FolderState};
use crate::agent::{Amendment, Change, DataSnapshot, SideRecord, SnapshotCause};

impl Catalog {
    /// Adds the snapshot of a folder that has never had a file. It has the same id on every node.
    pub(super) fn add_empty(&mut self, folder: &FolderState, capture: &Capture) {
        let snapshot = DataSnapshot {
            version: folder.version.clone(),
            // The id is derived from the change. Using the data set's id in place of a random
            // writer makes it the same on every node.
            change: Change { writer: folder.version.set.0, count: 0 },
            parent: None,
            files: capture.files,
            node: folder.primary.node,
            taken: capture.taken,
            cause: SnapshotCause::Running,
            pause_us: None,
            term: folder.primary.term,
            served: None,
            trial: None,
            os: None,
            precedence: SideRecord::default(),
            before_update: None,
            amendment: Amendment::default(),
            outward_links: Vec::new(),
            is_commit: false,
            client_updates: Vec::new(),
            attrition: None,
            mass_change: None,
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
        // The caller has found names and bytes unchanged. `content` covers the attributes too.
        if base.files.content == capture.files.content {
            return;
        }

        let Amendment { term, count } = base.amendment;
        folder.amendment = Amendment { term: term.max(folder.primary.term), count: count + 1 };
        self.insert(DataSnapshot {
            files: capture.files,
            taken: capture.taken,
            trial: self.trial,
            amendment: folder.amendment,
            client_updates: Vec::new(),
            ..base
        });
    }

    /// Keeps only the first and the last snapshot of each version, and the snapshot of the folder.
    /// A program that keeps touching a file would otherwise crowd out the history.
    pub(super) fn drop_outdated_amendments(&mut self) {
        let outdated_ids: Vec<_> = self
            .snapshots
            .iter()
            .filter(|snapshot| self.is_outdated_amendment(snapshot))
            .map(DataSnapshot::id)
            .collect();
        self.snapshots
            .retain(|snapshot| !outdated_ids.contains(&snapshot.id()));
    }

    fn is_outdated_amendment(&self, snapshot: &DataSnapshot) -> bool {
        let is_first_of_version = snapshot.amendment == Amendment::default();
        if is_first_of_version || self.snapshot(&snapshot.version) == Some(snapshot) {
            return false;
        }

        if !snapshot.client_updates.is_empty() {
            return false;
        }

        // Keep the snapshot that a rollback of an update would return to. Later amendments inherit
        // its `before_update` label, but only the first has the file attributes from that time.
        if let Some(label) = snapshot.before_update {
            let first = self.snapshots.iter().find(|other| other.before_update == Some(label));
            if first == Some(snapshot) {
                return false;
            }
        }

        self.folder_snapshot() != Some(snapshot)
    }

    /// Inserts a snapshot before its amendments and descendants.
    pub(super) fn insert(&mut self, snapshot: DataSnapshot) {
        let descendant = self.snapshots.iter().position(|later| later.includes(&snapshot));
        self.snapshots
            .insert(descendant.unwrap_or(self.snapshots.len()), snapshot);
    }
}
