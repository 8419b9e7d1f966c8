//! Location of an agent's newest data, as far as this node can know it.
//!
//! Compose runs a released stack on whatever its folders contain, and has no way to merge two
//! sides later. A release therefore has to tell certainty from a lack of news.

use covey_types::{
    agent::{Confirmation, FolderState},
    ids::{Name, NodeId},
};

use super::Node;
use crate::supervision::{DataGate, Lineage};

/// Computer with the newest data of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataLocation {
    /// This node has used the data last.
    Here,
    /// This node knows of no later use. But it has restarted, slept or lost its network since, and
    /// the absent `standby` may have taken over meanwhile.
    Unconfirmed { standby: NodeId },
    /// This member has used the data last, and a present member has its result.
    Reachable(NodeId),
    /// This absent member may have data that no present member has.
    Awaited(NodeId),
}

impl Node {
    /// Returns the location of an agent's newest data; `None` if no node has used any.
    #[must_use]
    pub fn data_location(&self, name: &Name) -> Option<DataLocation> {
        let lineage = Lineage::of(name, self.local_view());
        let primary = lineage.primary()?.node;
        if primary != self.me {
            return Some(match lineage.gate() {
                DataGate::Awaits(node) => DataLocation::Awaited(node),
                DataGate::Open | DataGate::Only(_) | DataGate::Closing(_) => {
                    DataLocation::Reachable(primary)
                }
            });
        }

        let is_absent =
            |node: &NodeId| self.roster.role(*node).is_some() && !self.membership.is_present(*node);

        // That member may have acknowledged writes, which no release may leave behind.
        let awaited = lineage.awaited_member().filter(|_| lineage.is_synchronous());
        if let Some(standby) = awaited.filter(is_absent) {
            return Some(DataLocation::Unconfirmed { standby });
        }

        // Containers that still run have outlived every lease, or people use their data by now.
        // Neither holds while this node is cut off: people then reach only the standby.
        let folder = lineage.record(self.me).and_then(|record| record.folder.as_ref());
        let is_confirmed = folder.is_none_or(|it| it.confirmation == Confirmation::Confirmed);
        let is_cut_off = self.local_view().cut_off_from(self.me).is_some();
        if !is_cut_off && (is_confirmed || self.runs_here(name)) {
            return Some(DataLocation::Here);
        }

        Some(match self.data.standby(name).filter(is_absent) {
            Some(standby) => DataLocation::Unconfirmed { standby },
            None => DataLocation::Here,
        })
    }

    /// Returns `true` while this node is about to take the last snapshot of a folder that no
    /// instance uses, as after a crash. Only that snapshot shows whether a person has edited it.
    #[must_use]
    pub fn is_closing_folder(&self, name: &Name) -> bool {
        // That snapshot waits for an absent standby for as long as a start would.
        let is_postponed =
            matches!(self.data_location(name), Some(DataLocation::Unconfirmed { .. }));
        let is_open = Lineage::of(name, self.local_view())
            .record(self.me)
            .is_some_and(|record| {
                record.failure.is_none() && record.folder.as_ref().is_some_and(FolderState::is_open)
            });

        is_open && !is_postponed && !self.runs_here(name)
    }

    fn runs_here(&self, name: &Name) -> bool {
        self.agent(name)
            .is_some_and(|agent| agent.node == Some(self.me) && agent.phase.is_some())
    }
}
