//! Original folders of a stack of containers (invariants D6 and D7 in `data_folders`).
//!
//! A stack may keep its data in a person's own folders, the originals, on one computer: its home.
//! Other nodes run the stack from snapshots of these folders. Meanwhile the person may edit the
//! originals, so the stack must not return and overwrite them until that person has decided.
//!
//! The *head* is the snapshot that the stack continues from, and a *conflict* is a snapshot with
//! changes that the head lacks. The *primary* is the node that used the data last; each new primary
//! has a higher *term*.

use covey_types::{
    agent::{DataSnapshot, FolderState, SnapshotCause, Version},
    ids::NodeId,
};

use super::Lineage;
use crate::{records::SharedKey, supervision::placement::Exclusion};

/// Seconds of unreplicated work that a crash can explain: twice the default limit for data loss.
/// If the originals are further ahead than that, the stack kept running while it was cut off from
/// the cluster, and people may have edited its files.
const MAX_CRASH_WORK_S: u64 = 120;

impl<'a> Lineage<'a> {
    /// Returns the node with the original folders, whether or not it is still a member.
    pub(crate) fn original_node(&self) -> Option<NodeId> {
        self.original_node
    }

    /// Whether the originals are the only source of the data, since no online member has a
    /// snapshot.
    pub(crate) fn needs_originals(&self) -> bool {
        self.original_node.is_some() && self.head.is_none()
    }

    /// Returns `true` if the stack has continued without its original folders.
    pub(crate) fn are_originals_outdated(&self) -> bool {
        let Some(home) = self.original_node else { return false };
        let Some(primary) = self.primary else { return false };
        if primary.node != home {
            return true;
        }

        let Some(folder) = self.folder_on(home) else {
            return false;
        };
        let Some(head) = self.head else { return false };
        !folder.is_open() && !folder.version.descends_from(&head.version)
    }

    /// Returns the conflict in the original folders about which a person has to decide.
    pub(crate) fn undecided_originals(&self) -> Option<&'a DataSnapshot> {
        let home = self.original_node?;
        let Some(folder) = self.folder_on(home) else {
            return self.conflicts().find(|tip| tip.precedence.edits.is_some());
        };

        let conflict = self.conflicts().find(|tip| tip.version == folder.version)?;
        // A crash during a commit may leave nothing for a later snapshot to record.
        let is_last_commit = conflict.is_commit && conflict.is_unacknowledged_beyond(self.head?);
        let has_crashed = conflict.cause == SnapshotCause::Crashed || folder.has_crashed;
        let is_crash_only = (has_crashed || is_last_commit)
            && conflict.version.work_beyond(&self.head?.version) <= MAX_CRASH_WORK_S;

        // A failed update or a rollback also leaves a conflict, but on purpose and without the
        // stack leaving its home. We only suspect edits by a person if the stack has run elsewhere.
        let was_away = self.primary?.term > conflict.term || self.head?.node != home;
        let may_have_edits = was_away && !is_crash_only;
        let has_edits = conflict.precedence.edits.is_some();

        if has_edits || may_have_edits {
            Some(conflict)
        } else {
            None
        }
    }

    /// Excludes a node on which a start would find empty folders, or overwrite a person's changes.
    pub(crate) fn originals_exclusion(&self, node: NodeId) -> Option<Exclusion> {
        let folder = self.folder_on(node);
        if folder.is_some_and(|folder| folder.has_edits) {
            return Some(Exclusion::OriginalsEdited);
        }

        // Any node but the home needs a snapshot to start from.
        let home = self.original_node?;
        if node != home {
            return if self.needs_originals() {
                Some(Exclusion::NoCopyOfOriginals)
            } else {
                None
            };
        }

        // An open folder has had no final snapshot. If another node has taken over since, we can't
        // tell yet whether someone has edited the originals.
        let folder = folder?;
        if folder.is_open() {
            let was_taken_over = self.primary?.term > folder.primary.term;
            return if was_taken_over {
                Some(Exclusion::OriginalsUnchecked)
            } else {
                None
            };
        }

        if self.undecided_originals().is_some() {
            Some(Exclusion::OriginalsEdited)
        } else {
            None
        }
    }

    /// Returns `true` if a person has removed the agent to which a version belonged.
    pub(crate) fn is_removed(&self, version: &Version) -> bool {
        let removal = self.view.gossip.shared().get(&SharedKey::RemovedData(version.set));
        !self.is_current(version) && removal.is_some()
    }

    /// Returns the folder on `node`, if it belongs to the agent's data set.
    fn folder_on(&self, node: NodeId) -> Option<&'a FolderState> {
        self.record(node)?
            .folder
            .as_ref()
            .filter(|folder| self.is_current(&folder.version))
    }
}
