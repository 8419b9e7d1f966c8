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
    /// Returns the portable computer that an agent travels with, if that computer holds the agent's
    /// data and is shutting down but stays in the cluster.
    pub(super) fn leaving_with(
        &self,
        desired: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<NodeId> {
        let node = lineage
            .holder()
            .map(|holder| holder.node)
            .filter(|holder_node| Some(*holder_node) == desired.intent.pin)?;
        let status = self.view.gossip.record_of(node, &NodeRecordKey::Migration);
        let will_return = matches!(status, Some(NodeRecord::Migration(moves)) if moves.leaving && !moves.departing);
        (will_return && self.view.membership.is_present(node) && desired.travels(self.view))
            .then_some(node)
    }

    /// Returns `true` if this computer is away from home, and must not run the agent while it is
    /// away.
    pub(super) fn is_barred_away(&self, desired: &DesiredState<'_>) -> bool {
        summary_of(self.view.gossip, self.me).is_some_and(|summary| {
            placement::is_barred_away(desired.spec, &desired.intent, self.me, summary)
        })
    }

    /// Returns `true` if this computer is away and reaches no member at home, where the agent most
    /// likely runs.
    ///
    /// The exception is an agent that may run here and is wanted here: a user pinned it to this
    /// node, or requested it on this node since the computer went away.
    pub(super) fn is_left_at_home(&self, desired: &DesiredState<'_>) -> bool {
        let gossip = self.view.gossip;
        let Some(away_since) =
            summary_of(gossip, self.me).and_then(|own_summary| own_summary.away_since)
        else {
            return false;
        };
        let is_at_home = |candidate: &PlacementCandidate<'_>| {
            candidate.present()
                && candidate.summary.is_some_and(|summary| summary.away_since.is_none())
        };
        let is_missing = |candidate: &PlacementCandidate<'_>| {
            !matches!(
                candidate.reachability,
                MemberReachability::Present | MemberReachability::Resuming
            )
        };
        let is_requested = [&desired.name, &desired.spec.name].into_iter().any(|name| {
            let stamp = gossip.shared().stamp(&SharedKey::Intent(name.clone()));
            stamp.is_some_and(|stamp| stamp.node == self.me && stamp > away_since)
        });
        let is_wanted_here = is_requested || desired.intent.pin == Some(self.me);
        (self.is_barred_away(desired) || !is_wanted_here)
            && self.candidates.iter().any(is_missing)
            && !self.candidates.iter().any(is_at_home)
    }
}
