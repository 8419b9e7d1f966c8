//! Changes to the original folders of a stack that has continued without them.
//!
//! Such changes branch off right before the version of the folder. As a child of that version, they
//! would pass for the newest data of a stack that has been idle since.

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
        let home = project.home.filter(|_| self.data.is_some())?;

        let is_adopted = project.services.values().any(|service| service.adopted.is_some());
        let is_original = |source: &str| {
            // A plan examines only those volumes that the engine has already.
            let record = project.mounts.get(source);
            is_adopted
                || source.starts_with('/')
                || record.is_some_and(|record| record.reason != MountReason::Unexamined)
        };
        project.data_roots().iter().any(|root| is_original(root.source)).then_some(home)
    }
}

impl Catalog {
    /// Returns `true` if the agent has had a later holder than that of the folder, or if the files
    /// of the folder were set aside as edits.
    #[must_use]
    pub fn is_folder_outdated(&self) -> bool {
        let is_edited = self.folder_snapshot().is_some_and(|own| own.precedence.edits.is_some());
        self.folder.as_ref().zip(self.holder.as_ref()).is_some_and(|(folder, latest)| {
            latest.set == folder.holder.set
                && (latest.term > folder.holder.term || is_edited && !folder.is_open())
        })
    }

    /// Records changes that a person may have made to original folders, as a conflict if those are
    /// [outdated](Self::is_folder_outdated). `crash` is set if an instance has left them open.
    pub fn capture_edits(&mut self, capture: &Capture, crash: Option<CrashWindow>) {
        let capture = Capture { cause: SnapshotCause::Stopped, ..*capture };
        let Some(parent) = self.folder_snapshot().filter(|_| self.is_folder_outdated()) else {
            return self.capture(&capture);
        };

        let is_sent = self.snapshots.iter().any(|later| {
            later.precedence.edits.is_none() && later.version.descends_from(&parent.version)
        });
        let first = OutsideEdits { before: parent.files, crash, is_undone: false };
        let mut edits = parent.precedence.edits.filter(|_| !is_sent).unwrap_or(first);
        edits.is_undone = capture.files.digest == edits.before.digest
            && capture.files.digest != parent.files.digest;
        self.capture_conflict(&capture, edits);
    }

    /// Records the files of the folder as a conflict that yields, and about which a person decides.
    /// Does nothing if the folder has no snapshot.
    pub fn capture_conflict(&mut self, capture: &Capture, edits: OutsideEdits) {
        let Some((mut folder, parent)) = self.folder.clone().zip(self.folder_snapshot().cloned())
        else {
            return;
        };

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
        if let Some(folder) = self.folder.as_mut().filter(|folder| folder.version == *version) {
            folder.has_edits = false;
        }
    }
}
