//! Original folders of a stack: its first start on them, and its return to them (D6, D7).

use covey_types::{
    agent::{DataSnapshot, FolderState, SnapshotCause, Version},
    ids::NodeId,
};

use super::Lineage;
use crate::{records::SharedKey, supervision::placement::Exclusion};

/// Most work that counts as the last seconds of a crashed instance, in seconds: twice the default
/// limit for data loss. An instance with more was cut off, and people may have edited its files.
const MAX_CRASH_WORK_S: u64 = 120;

impl<'a> Lineage<'a> {
    /// Returns the node with the original folders, whether or not it is still a member.
    pub(crate) fn original_node(&self) -> Option<NodeId> {
        self.original_node
    }

    /// Returns `true` if no present member has a snapshot of the original folders.
    pub(crate) fn needs_originals(&self) -> bool {
        self.original_node.is_some() && self.head.is_none()
    }

    /// Returns `true` if the stack has continued without its original folders.
    pub(crate) fn are_originals_outdated(&self) -> bool {
        let Some((home, holder)) = self.original_node.zip(self.holder) else { return false };
        let lacks_head = self.folder_on(home).zip(self.head).is_some_and(|(folder, head)| {
            !folder.is_open() && !folder.version.descends_from(&head.version)
        });
        holder.node != home || lacks_head
    }

    /// Returns the conflict in the original folders about which a person has to decide.
    pub(crate) fn undecided_originals(&self) -> Option<&'a DataSnapshot> {
        let home = self.original_node?;
        let Some(folder) = self.folder_on(home) else {
            return self.conflicts().find(|tip| tip.precedence.edits.is_some());
        };

        let side = self.conflicts().find(|tip| tip.version == folder.version)?;
        let is_crash_only = side.cause == SnapshotCause::Crashed
            && side.version.work_beyond(&self.head?.version) <= MAX_CRASH_WORK_S;
        // The changes of a failed update or a rollback are set aside on purpose, in the same term.
        let was_away = self.holder?.term > side.term || self.head?.node != home;
        let is_doubtful = was_away && !is_crash_only;
        (side.precedence.edits.is_some() || is_doubtful).then_some(side)
    }

    /// Excludes a node on which a start would find empty folders, or overwrite a person's changes.
    pub(crate) fn originals_exclusion(&self, node: NodeId) -> Option<Exclusion> {
        let folder = self.folder_on(node);
        if folder.is_some_and(|folder| folder.has_edits) {
            return Some(Exclusion::OriginalsEdited);
        }
        if self.original_node? != node {
            return self.needs_originals().then_some(Exclusion::NoCopyOfOriginals);
        }

        let folder = folder?;
        if folder.is_open() {
            let is_succeeded = self.holder?.term > folder.holder.term;
            return is_succeeded.then_some(Exclusion::OriginalsUnchecked);
        }
        self.undecided_originals().map(|_| Exclusion::OriginalsEdited)
    }

    /// Returns `true` if a person has removed the agent to which a version belonged.
    pub(crate) fn is_removed(&self, version: &Version) -> bool {
        let removal = self.view.gossip.shared().get(&SharedKey::RemovedData(version.set));
        !self.is_current(version) && removal.is_some()
    }

    fn folder_on(&self, node: NodeId) -> Option<&'a FolderState> {
        self.record(node)?.folder.as_ref().filter(|folder| self.is_current(&folder.version))
    }
}
