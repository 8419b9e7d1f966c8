//! Changes to the original folders of a stack that has continued without them.
//!
//! On its home computer, a stack keeps its data in the *original* folders and volumes that its
//! compose file names. A person can still edit these while the stack runs on another computer.
//! Such edits are recorded as a conflict, which branches off right before the version of the
//! folder. As a child of that version, they would be mistaken for the newest data of a stack that
//! has been idle since.

use serde::{Deserialize, Serialize};

use super::{Capture, Catalog};
use crate::{
    agent::{
        AgentSpec, Amendment, HolderState, MountReason, Runtime, SideRecord, SnapshotCause,
        SnapshotFiles, Version,
    },
    ids::NodeId,
    time::Wall,
};

/// Mark of a snapshot with changes that no instance of the agent has made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideEdits {
    /// Files before the first of these changes. A node that stores the snapshot stores them too.
    pub before: SnapshotFiles,
    /// Set if the snapshot also has the last changes of a crashed instance.
    pub crash: Option<CrashWindow>,
    /// `true` if a person has taken all changes back, as by closing an editor with a swap file.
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
    /// Returns the computer on which the data of a stack is in its original folders and volumes.
    #[must_use]
    pub fn home_of_data(&self) -> Option<NodeId> {
        let Runtime::Project(project) = &self.runtime else { return None };
        let (Some(home), Some(_)) = (project.home, &self.data) else { return None };

        let is_adopted = project.services.values().any(|service| service.adopted.is_some());
        for root in project.data_roots() {
            let is_path = root.source.starts_with('/');
            // A plan examines only those volumes that the engine has already.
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
    /// Returns `true` if the agent has had a later holder than that of the folder, or if the files
    /// of the folder were set aside as edits.
    #[must_use]
    pub fn is_folder_outdated(&self) -> bool {
        let (Some(folder), Some(latest)) = (&self.folder, &self.holder) else { return false };
        if latest.set != folder.holder.set {
            return false;
        }

        let has_successor = latest.term > folder.holder.term;
        let is_edited = self.folder_snapshot().is_some_and(|own| own.precedence.edits.is_some());
        has_successor || (is_edited && !folder.is_open())
    }

    /// Records changes that a person may have made to original folders, as a conflict if those are
    /// [outdated](Self::is_folder_outdated). `crash` is set if an instance has left them open.
    pub fn capture_edits(&mut self, capture: &Capture, crash: Option<CrashWindow>) {
        let capture = Capture { cause: SnapshotCause::Stopped, ..*capture };
        let parent = match self.folder_snapshot() {
            Some(parent) if self.is_folder_outdated() => parent,
            _ => return self.capture(&capture),
        };

        // Earlier edits are continued, unless the agent's own history includes them by now.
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
        let Some(parent) = self.folder_snapshot().cloned() else { return };

        // The first edit starts a branch under a new writer; later edits extend that branch.
        let mut base = parent.version.clone();
        if parent.precedence.edits.is_none() {
            base = base.up_to(base.position().saturating_sub(1));
            self.last_change = None;
        }

        folder.version = self.add_child(&base, Some(&parent), &folder.holder, capture);
        if let Some(snapshot) = self.snapshots.last_mut() {
            snapshot.precedence = SideRecord { edits: Some(edits), ..SideRecord::default() };
        }

        // The holder record keeps its round and version, so that it supersedes no other record.
        if folder.is_open() {
            folder.holder.state = HolderState::Closed(parent.version);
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
