//! Agents of a portable computer that is away from home (S11).

use covey_types::ids::NodeId;

use crate::{
    records::{NodeRecord, NodeRecordKey, SharedKey},
    supervision::{
        DecisionInputs, DesiredState, Lineage,
        placement::{self, MemberReachability, PlacementCandidate},
        summary_of,
    },
};

impl DecisionInputs<'_> {
    /// Returns the computer that an agent travels with if it is shutting down with the agent's data.
    pub(super) fn leaving_with(
        &self,
        wanted: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<NodeId> {
        let node = lineage
            .holder()
            .map(|holder| holder.node)
            .filter(|it| Some(*it) == wanted.intent.pin)?;
        let status = self.tables.gossip.record_of(node, &NodeRecordKey::Moves);
        let returns = matches!(status, Some(NodeRecord::Moves(it)) if it.leaving && !it.departing);
        (returns && self.tables.membership.is_present(node) && wanted.travels(self.tables))
            .then_some(node)
    }

    /// Returns `true` if this computer is away, and must not run the agent there.
    pub(super) fn is_barred_away(&self, wanted: &DesiredState<'_>) -> bool {
        summary_of(self.tables.gossip, self.me)
            .is_some_and(|own| placement::is_barred_away(wanted.spec, &wanted.intent, self.me, own))
    }

    /// Returns `true` if this computer is away and out of touch with the members at home, which most
    /// likely run the agent. Its user may have chosen this node, or started the agent on the way.
    pub(super) fn is_left_at_home(&self, wanted: &DesiredState<'_>) -> bool {
        let gossip = self.tables.gossip;
        let Some(since) = summary_of(gossip, self.me).and_then(|own| own.away_since) else {
            return false;
        };
        let is_at_home = |place: &PlacementCandidate<'_>| {
            place.present() && place.summary.is_some_and(|summary| summary.away_since.is_none())
        };
        let is_missing = |place: &PlacementCandidate<'_>| {
            !matches!(place.reachability, MemberReachability::Present | MemberReachability::Waking)
        };
        let is_requested = [&wanted.name, &wanted.spec.name].into_iter().any(|name| {
            let stamp = gossip.shared().stamp(&SharedKey::Intent(name.clone()));
            stamp.is_some_and(|stamp| stamp.node == self.me && stamp > since)
        });
        let is_wanted_here = is_requested || wanted.intent.pin == Some(self.me);
        (self.is_barred_away(wanted) || !is_wanted_here)
            && self.candidates.iter().any(is_missing)
            && !self.candidates.iter().any(is_at_home)
    }
}
