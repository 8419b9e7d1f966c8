//! Sides of a partition, as the snapshots of one agent show them afterwards.

use covey_types::{
    agent::{DataSnapshot, SnapshotCause},
    ids::{Name, NodeId},
};

use super::Lineage;
use crate::supervision::status_of;

impl Lineage<'_> {
    /// Returns the node on which the agent `name` has worked during a partition, if the head lacks
    /// that work, and the agent has not started again since.
    pub(crate) fn dropped_side(&self, name: &Name) -> Option<NodeId> {
        let head = self.head?;
        let conflict = self.conflicts().find(|conflict| {
            conflict.node != head.node
                && conflict.precedence.edits.is_none()
                && conflict.has_worked_beyond(head)
                && !head.overrules(conflict)
                && !self.has_ended_in_crash(name, conflict)
        })?;
        Some(conflict.node)
    }

    /// Returns `true` if the head has changes of a former primary that its successor has not seen.
    /// There is no conflict then, because the successor has changed nothing.
    pub(crate) fn is_head_ahead_of_primary(&self) -> bool {
        let (Some(head), Some(primary)) = (self.head, self.primary) else {
            return false;
        };
        let folder = self.record(primary.node).and_then(|record| record.folder.as_ref());

        head.node != primary.node
            && folder.is_some_and(|folder| !folder.version.descends_from(&head.version))
    }

    /// Returns `true` if a tip holds the last writes before a crash. Each takeover loses such
    /// writes, and each stack its own, so they belong to no side.
    fn has_ended_in_crash(&self, name: &Name, tip: &DataSnapshot) -> bool {
        let is_running = status_of(self.view.gossip, tip.node, name)
            .is_some_and(|status| status.phase.is_active());
        let folder = self.record(tip.node).and_then(|record| record.folder.as_ref());

        tip.cause == SnapshotCause::Crashed
            || folder.is_some_and(|it| it.has_crashed || (it.is_open() && !is_running))
    }
}
