//! Edits that a person makes to a stack's folders after the stack has moved to another computer.
//!
//! On its home computer, a stack keeps its data in the *original* folders and volumes that its
//! compose file names. These stay behind when the stack moves, and a person can still edit them.
//!
//! If we recorded such edits as an ordinary child snapshot, and the stack had written nothing since
//! the move, they would look like its newest data. So we branch off just before the folder's
//! version instead. That always makes the edits a conflict, for a person to decide.

use serde::{Deserialize, Serialize};

use super::{Capture, Catalog};
use crate::{
    agent::{
        AgentSpec, Amendment, MountReason, PrimaryState, Runtime, SideRecord, SnapshotCause,
        SnapshotFiles, Version,
    },
    ids::NodeId,
    time::Wall,
};

/// Marks a snapshot whose changes were made by someone other than the agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideEdits {
    /// Files before the first of these changes. A node that stores the snapshot stores them too.
    pub before: SnapshotFiles,
    /// Set if the snapshot also has the last changes of a crashed instance.
    pub crash: Option<CrashWindow>,
    /// `true` if all changes have been reverted, as when an editor removes its swap file again.
    pub is_undone: bool,
}

/// Time in which a crashed instance may have made changes that are in no snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashWindow {
    pub from: Wall,
    pub until: Wall,
}

impl CrashWindow {
    /// Returns `true` if the instance may have written a file with this modification time.
    #[must_use]
    pub fn contains(self, modified: Wall) -> bool {
        (self.from..=self.until).contains(&modified)
    }
}

impl AgentSpec {
    /// Returns a stack's home computer, if the stack keeps data in folders or volumes that the user
    /// already had there.
    #[must_use]
    pub fn home_of_data(&self) -> Option<NodeId> {
        let Runtime::Project(project) = &self.runtime else {
            return None;
        };
        let (Some(home), Some(_)) = (project.home, &self.data) else {
            return None;
        };

        let is_adopted = project.services.values().any(|service| service.adopted.is_some());
        for root in project.data_roots() {
            let is_path = root.source.starts_with('/');
            // When a stack is imported, only volumes that already exist in the container engine are
            // examined. So a volume that was examined must have existed before.
            let existed_before = project
                .mounts
                .get(root.source)
                .is_some_and(|record| record.reason != MountReason::Unexamined);

            if is_adopted || is_path || existed_before {
                return Some(home);
            }
        }

        None
    }
}

impl Catalog {
    /// Returns `true` if this node's folder no longer has the agent's current data: another node
    /// has taken over, or the folder's contents have already been recorded as outside edits.
    #[must_use]
    pub fn is_folder_outdated(&self) -> bool {
        let (Some(folder), Some(latest)) = (&self.folder, &self.primary) else {
            return false;
        };
        if latest.set != folder.primary.set {
            return false;
        }

        let has_successor = latest.term > folder.primary.term;
        let is_edited = self
            .folder_snapshot()
            .is_some_and(|own| own.precedence.edits.is_some());
        has_successor || (is_edited && !folder.is_open())
    }

    /// Records changes that a person may have made to the original folders.
    ///
    /// They become a conflict if the folders are [outdated](Self::is_folder_outdated), and an
    /// ordinary snapshot otherwise. `crash` is set if some changes may be from a crashed instance.
    pub fn capture_edits(&mut self, capture: &Capture, crash: Option<CrashWindow>) {
        let capture = Capture { cause: SnapshotCause::Stopped, ..*capture };
        let parent = match self.folder_snapshot() {
            Some(parent) if self.is_folder_outdated() => parent,
            _ => return self.capture(&capture),
        };

        // If the folder was edited before, we keep comparing with the files from before the first
        // edit. But once those edits have been merged into the agent's data, we start afresh.
        let is_merged = self.snapshots.iter().any(|later| {
            later.precedence.edits.is_none() && later.version.descends_from(&parent.version)
        });
        let mut edits = match parent.precedence.edits {
            Some(earlier) if !is_merged => earlier,
            _ => OutsideEdits { before: parent.files, crash, is_undone: false },
        };
        edits.is_undone = capture.files.digest == edits.before.digest
            && capture.files.digest != parent.files.digest;

        self.capture_conflict(&capture, edits);
    }

    /// Records the files of the folder as the losing side of a conflict, for a person to decide.
    /// Does nothing if the folder has no snapshot.
    pub fn capture_conflict(&mut self, capture: &Capture, edits: OutsideEdits) {
        let Some(mut folder) = self.folder.clone() else { return };
        let Some(parent) = self.folder_snapshot().cloned() else {
            return;
        };

        // The first edit branches off just before the parent. Clearing `last_change` gives the
        // branch its own entry in the version vector. Later edits extend that branch.
        let mut base = parent.version.clone();
        if parent.precedence.edits.is_none() {
            base = base.up_to(base.position().saturating_sub(1));
            self.last_change = None;
        }

        folder.version = self.add_child(&base, Some(&parent), &folder.primary, capture);
        if let Some(snapshot) = self.snapshots.last_mut() {
            snapshot.precedence = SideRecord { edits: Some(edits), ..SideRecord::default() };
        }

        // Unlike an ordinary snapshot, this one does not advance the primary record, which says who
        // used the data last. Edits must not make this node look like a more recent primary.
        if folder.is_open() {
            folder.primary.state = PrimaryState::Closed(parent.version);
        }
        folder.amendment = Amendment::default();
        folder.is_behind = false;
        folder.has_edits = true;

        self.folder = Some(folder);
        self.prune();
    }

    /// Permits replacing the files of an edited folder, provided that it still equals `version`.
    pub fn release_edits(&mut self, version: &Version) {
        if let Some(folder) = &mut self.folder
            && folder.version == *version
        {
            folder.has_edits = false;
        }
    }
}
