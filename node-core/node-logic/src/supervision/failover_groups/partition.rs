//! Stacks in and after a network partition (invariants S21 and S22 in `supervision`).
//!
//! During a partition, a stack may run on both sides. Two things must not follow from that: that both
//! copies use one tunnel or one network share, and that an app continues with the files of one side
//! while its database continues with the rows of the other.

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    membership::Loss,
    records::PeerState,
    supervision::{DecisionInputs, HoldReason, Lineage, LocalView},
};

impl LocalView<'_> {
    /// Returns a lost member that may be about to take the agents of this node over, if this node
    /// reaches neither its router nor a standby. A laptop may be cut off together with this node, so
    /// reaching one proves nothing.
    pub(crate) fn cut_off_from(self, me: NodeId) -> Option<NodeId> {
        let membership = self.membership;
        if !membership.has_lost_witness(self.now) {
            return None;
        }

        let others = || {
            let hosts = self.roster.iter().filter(|(_, role)| *role >= Role::Worker);
            hosts.map(|(node, _)| node).filter(|node| *node != me)
        };
        if others().any(|node| membership.is_present(node) && !self.is_portable(node)) {
            return None;
        }
        others().find(|node| membership.state(*node) == PeerState::Down)
    }
}

impl DecisionInputs<'_> {
    /// Returns `true` if a stack has to stop, because its second copy may start soon.
    pub(in crate::supervision) fn is_fenced(&self, name: &Name) -> bool {
        self.groups().runs_once(name) && self.view.cut_off_from(self.me).is_some()
    }

    /// Returns the reason why a stack that must run only once cannot start yet. When the network is
    /// back, the router answers first, then the member that may have taken the stack over, and
    /// that member's records arrive last.
    pub(in crate::supervision) fn wait_for_other_copy(&self, name: &Name) -> Option<HoldReason> {
        if !self.groups().runs_once(name) {
            return None;
        }
        if let Some(node) = self.view.cut_off_from(self.me) {
            return Some(HoldReason::NoRouter(node));
        }
        if self.partition.lacks_records(self.view) {
            return Some(HoldReason::Settling);
        }

        self.candidates
            .iter()
            .map(|candidate| candidate.node)
            .filter(|node| self.view.membership.state(*node) == PeerState::Down)
            .filter(|node| self.loss(*node) == Some(Loss::Unseen))
            .find_map(|node| self.return_wait(node))
    }

    /// Returns a stack that shares data with `name`, but would continue from the other side of a
    /// partition. Both then wait until a person has decided one of the conflicts.
    pub(in crate::supervision) fn partner_on_other_side(&self, name: &Name) -> Option<Name> {
        let mut partners = self.groups().data_partners(name).peekable();
        partners.peek()?;
        let own = Sides::of(name, self.view);

        let partner = partners.find(|partner| {
            let other = Sides::of(partner, self.view);
            own.contradicts(other) || other.contradicts(own)
        })?;
        Some(partner.clone())
    }
}

/// Outcome of a partition for the data of one stack.
#[derive(Clone, Copy)]
struct Sides {
    /// Node whose work the stack would leave out.
    dropped: Option<NodeId>,
    /// Node whose work it would continue from, although another node has run it too.
    kept: Option<NodeId>,
}

impl Sides {
    fn of(name: &Name, view: LocalView<'_>) -> Self {
        let lineage = Lineage::of(name, view);
        let dropped = lineage.dropped_side(name);
        let kept = lineage
            .head()
            .map(|head| head.node)
            .filter(|_| dropped.is_some() || lineage.is_head_ahead_of_primary());
        Self { dropped, kept }
    }

    fn contradicts(self, other: Self) -> bool {
        self.dropped.is_some() && self.dropped == other.kept
    }
}
