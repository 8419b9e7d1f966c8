//! Further preconditions of a start with synchronous replication (invariant D9 in `data_folders`).
//!
//! Any node that has run the agent may have acknowledged writes alone. So the agent does not start
//! while an offline member may have run it without the knowledge of the others.

use covey_types::{
    agent::{Primary, PrimaryState},
    ids::NodeId,
};

use super::{DataGate, Lineage};
use crate::records::ReplicationRecord;

impl<'a> Lineage<'a> {
    /// Returns `true` if the agent has synchronous replication.
    pub(crate) fn is_synchronous(&self) -> bool {
        self.is_synchronous
    }

    /// Returns what the primary has last published about its standby.
    pub(crate) fn replication(&self) -> Option<&'a ReplicationRecord> {
        self.record(self.primary?.node)?.replication.as_ref()
    }

    /// Returns the online members that guarantee the latest statement about the primary.
    pub(crate) fn guarantors(&self) -> impl Iterator<Item = NodeId> {
        self.present()
            .filter(|(_, record)| record.is_guarantor && record.primary.as_ref() == self.primary)
            .map(|(node, _)| node)
    }

    /// Returns the statements of online members by which a takeover kept all acknowledged writes.
    pub(crate) fn leased_verdicts(&self) -> impl Iterator<Item = &'a Primary> {
        self.present()
            .filter_map(|(_, record)| record.leased_verdict.as_ref())
    }

    /// Returns the offline member for which the agent waits: to start, or to acknowledge writes.
    pub(crate) fn awaited_member(&self) -> Option<NodeId> {
        if let DataGate::Awaits(node) = self.gate() {
            return Some(node);
        }
        self.unheard_standby()
            .filter(|node| !self.view.membership.is_present(*node))
    }

    /// Returns `true` if the agent waits for an offline member that may have acknowledged writes.
    pub(crate) fn awaits_writes(&self) -> bool {
        self.is_synchronous && self.awaited_member().is_some()
    }

    /// Returns `true` if the latest statement lets any member start, and has no guarantor. It was
    /// then read from a disk, and may be days old.
    pub(crate) fn may_have_successor(&self) -> bool {
        let Some(primary) = self.primary else { return false };
        let is_free = match primary.state {
            PrimaryState::Open => false,
            PrimaryState::Closed(_) => self.replication().is_some(),
            PrimaryState::Released(_) | PrimaryState::Lost(_) => true,
        };

        self.is_synchronous && is_free && self.guarantors().next().is_none()
    }

    /// Returns `true` if `node` must not continue from the closed folder of another member yet.
    /// Until that primary has named a standby, it would restart without asking anybody.
    pub(crate) fn awaits_standby(&self, node: NodeId) -> bool {
        let Some(primary) = self.primary else { return false };
        let is_closed_elsewhere = matches!(primary.state, PrimaryState::Closed(_))
            && self.home().is_some_and(|home| home != node);

        is_closed_elsewhere && self.head.is_some() && self.replication().is_none()
    }

    /// Returns the gate while a member may have continued the agent unnoticed.
    pub(crate) fn synchronous_gate(&self) -> Option<DataGate> {
        if !self.is_synchronous {
            return None;
        }
        let is_absent = |node: &NodeId| !self.view.membership.is_present(*node);

        // A standby may have failed between its first commit and its record of the primary.
        let Some(primary) = self.primary else {
            let author = self.head?.node;
            let is_member = self.view.roster.role(author).is_some();
            return (is_member && is_absent(&author)).then_some(DataGate::Awaits(author));
        };

        match self.unheard_standby() {
            Some(standby) if is_absent(&standby) => return Some(DataGate::Awaits(standby)),
            Some(standby) => return Some(DataGate::Closing(standby)),
            None => {}
        }

        if !self.may_have_successor() {
            return None;
        }

        let absent_members = self.view.roster.iter().map(|(node, _)| node).filter(is_absent);
        absent_members
            .max_by_key(|node| *node == primary.node)
            .map(DataGate::Awaits)
    }

    /// Returns the standby that may have taken over without the knowledge of the online primary.
    fn unheard_standby(&self) -> Option<NodeId> {
        let replication = self.replication().filter(|replication| replication.is_unheard)?;
        self.view
            .membership
            .is_present(self.primary?.node)
            .then_some(replication.standby)
    }
}
