//! Placement by the requirements that the nodes have checked beforehand (S13).

use std::collections::BTreeMap;

use covey_types::{
    agent::{PlacementStrategy, UnmetRequirements},
    ids::NodeId,
};

use crate::{
    gossip::GossipState,
    records::{NodeRecord, NodeRecordKey},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, TargetChoice,
        placement::{self, PlacementCandidate},
    },
};

/// Returns the requirements that `node` reports as unmet; `None` if there are none.
pub(crate) fn unmet_of(gossip: &GossipState, node: NodeId) -> Option<&UnmetRequirements> {
    let record = gossip.record_of(node, &NodeRecordKey::Unmet)?;
    if let NodeRecord::Unmet(unmet) = record { Some(unmet) } else { None }
}

impl DecisionInputs<'_> {
    /// Returns the target of an agent, like [`Self::choose_capable`]. If that finds no node, those
    /// with unmet requirements count too: a check may be outdated, and a start settles the matter.
    #[must_use]
    pub fn choose(&self, desired: &DesiredState<'_>, as_steward: bool) -> TargetChoice {
        let choice = self.choose_capable(desired, as_steward);
        let is_excluded = matches!(
            choice,
            TargetChoice::Nowhere(
                HoldReason::Nowhere | HoldReason::PinAway(_) | HoldReason::Frozen(_)
            )
        );
        if !is_excluded || self.candidates.iter().all(|candidate| candidate.unmet.is_none()) {
            return choice;
        }
        let all = self.candidates.iter();
        let candidates: Vec<_> =
            all.map(|candidate| PlacementCandidate { unmet: None, ..*candidate }).collect();
        DecisionInputs { candidates: &candidates, ..*self }.choose_capable(desired, as_steward)
    }

    /// Returns [`HoldReason::OnlyOn`] if other nodes than `host` are permitted to run an agent, and
    /// each of them lacks a requirement.
    #[must_use]
    pub fn only_host(&self, desired: &DesiredState<'_>, host: NodeId) -> Option<HoldReason> {
        let others = || self.candidates.iter().filter(move |candidate| candidate.node != host);
        if desired.spec.placement.strategy == PlacementStrategy::Pinned
            || others().all(|candidate| candidate.unmet.is_none())
        {
            return None;
        }
        let mut nodes_by_cause: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for candidate in others() {
            if placement::exclusions(desired.spec, &desired.intent, candidate).is_empty() {
                let cause = candidate.lacks(desired.spec)?;
                nodes_by_cause.entry(cause).or_default().push(candidate.title());
            }
        }
        let causes = nodes_by_cause.iter();
        let causes: Vec<String> =
            causes.map(|(cause, nodes)| format!("{cause} (on {})", nodes.join(", "))).collect();
        (!causes.is_empty()).then(|| HoldReason::OnlyOn { node: host, causes: causes.join("; ") })
    }
}
