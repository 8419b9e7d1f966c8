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
        desired: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<NodeId> {
        let node = lineage
            .holder()
            .map(|holder| holder.node)
            .filter(|it| Some(*it) == desired.intent.pin)?;
        let status = self.view.gossip.record_of(node, &NodeRecordKey::Moves);
        let returns = matches!(status, Some(NodeRecord::Moves(it)) if it.leaving && !it.departing);
        (returns && self.view.membership.is_present(node) && desired.travels(self.view))
            .then_some(node)
    }

    /// Returns `true` if this computer is away, and must not run the agent there.
    pub(super) fn is_barred_away(&self, desired: &DesiredState<'_>) -> bool {
        summary_of(self.view.gossip, self.me).is_some_and(|own| {
            placement::is_barred_away(desired.spec, &desired.intent, self.me, own)
        })
    }

    /// Returns `true` if this computer is away and out of touch with the members at home, which most
    /// likely run the agent. Its user may have chosen this node, or started the agent on the way.
    pub(super) fn is_left_at_home(&self, desired: &DesiredState<'_>) -> bool {
        let gossip = self.view.gossip;
        let Some(since) = summary_of(gossip, self.me).and_then(|own| own.away_since) else {
            return false;
        };
        let is_at_home = |candidate: &PlacementCandidate<'_>| {
            candidate.present()
                && candidate.summary.is_some_and(|summary| summary.away_since.is_none())
        };
        let is_missing = |candidate: &PlacementCandidate<'_>| {
            !matches!(
                candidate.reachability,
                MemberReachability::Present | MemberReachability::Waking
            )
        };
        let is_requested = [&desired.name, &desired.spec.name].into_iter().any(|name| {
            let stamp = gossip.shared().stamp(&SharedKey::Intent(name.clone()));
            stamp.is_some_and(|stamp| stamp.node == self.me && stamp > since)
        });
        let is_wanted_here = is_requested || desired.intent.pin == Some(self.me);
        (self.is_barred_away(desired) || !is_wanted_here)
            && self.candidates.iter().any(is_missing)
            && !self.candidates.iter().any(is_at_home)
    }
}
