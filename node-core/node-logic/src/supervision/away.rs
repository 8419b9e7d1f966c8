//! Agents of a portable computer that is away from home (invariant S11 in `supervision`).
//!
//! A laptop in a foreign network loses contact with the members at home, although they still run.
//! It must not take over their agents. Conversely, if an agent has data and a user has pinned it to
//! the laptop, the members at home leave it alone and wait for the laptop's return. We say that
//! such an agent *travels* with the laptop.

use covey_types::ids::NodeId;

use crate::{
    records::{NodeRecord, NodeRecordKey, SharedKey},
    supervision::{
        DecisionInputs, DesiredState, Lineage,
        placement::{self, MemberReachability},
        summary_of,
    },
};

impl DecisionInputs<'_> {
    /// Returns the laptop that is about to take this agent with it, if any. That is the case if the
    /// agent travels with a laptop that has its data, and that is shutting down or going to sleep
    /// without leaving the cluster for good.
    pub(super) fn leaving_with(
        &self,
        desired: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<NodeId> {
        let node = lineage.primary()?.node;
        if desired.intent.pin != Some(node) {
            return None;
        }

        let will_return = match self.view.gossip.record_of(node, &NodeRecordKey::Migration) {
            Some(NodeRecord::Migration(status)) => status.leaving && !status.departing,
            _ => false,
        };
        if will_return && self.view.membership.is_present(node) && desired.travels(self.view) {
            Some(node)
        } else {
            None
        }
    }

    /// Returns `true` if this computer is away from home, and must not run the agent while it is
    /// away.
    pub(super) fn is_barred_away(&self, desired: &DesiredState<'_>) -> bool {
        let Some(summary) = summary_of(self.view.gossip, self.me) else {
            return false;
        };
        placement::is_barred_away(desired.spec, &desired.intent, self.me, summary)
    }

    /// Returns `true` if this computer is away and reaches no member at home, where the agent most
    /// likely runs.
    ///
    /// The exception is an agent that may run here and is wanted here: a user pinned it to this
    /// node, or requested it on this node since the computer went away.
    pub(super) fn is_left_at_home(&self, desired: &DesiredState<'_>) -> bool {
        let gossip = self.view.gossip;
        let Some(own_summary) = summary_of(gossip, self.me) else {
            return false;
        };
        let Some(away_since) = own_summary.away_since else {
            return false;
        };

        // A replica is requested either by its own name or by the name of the replicated agent.
        let is_requested = [&desired.name, &desired.spec.name].into_iter().any(|name| {
            let stamp = gossip.shared().stamp(&SharedKey::Intent(name.clone()));
            stamp.is_some_and(|stamp| stamp.node == self.me && stamp > away_since)
        });
        let is_wanted_here = is_requested || desired.intent.pin == Some(self.me);
        if is_wanted_here && !self.is_barred_away(desired) {
            return false;
        }

        // If we reach every member, no agent can be running out of our sight.
        let reaches_everyone = self.candidates.iter().all(|candidate| {
            matches!(
                candidate.reachability,
                MemberReachability::Present | MemberReachability::Resuming
            )
        });
        let reaches_home = self.candidates.iter().any(|candidate| {
            candidate.present()
                && candidate.summary.is_some_and(|summary| summary.away_since.is_none())
        });
        !reaches_everyone && !reaches_home
    }
}
