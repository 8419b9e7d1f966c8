//! Placement by requirements that nodes check in advance (invariant S13 in `supervision`).
//!
//! A *requirement* is a program, folder or image that an agent needs on its computer. Each node
//! publishes the requirements that it does not meet, so that placement can avoid it without trying
//! a start there first.

use std::collections::BTreeMap;

use covey_types::{
    agent::{Requirement, UnmetRequirements},
    ids::NodeId,
};

use crate::{
    gossip::GossipState,
    records::{NodeRecord, NodeRecordKey},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, TargetChoice,
        placement::{self, Exclusion, PlacementCandidate},
        start_failure::data_exclusion,
        summary_of,
    },
};

/// Returns the requirements that `node` reports as unmet; `None` if there are none.
pub(crate) fn unmet_of(gossip: &GossipState, node: NodeId) -> Option<&UnmetRequirements> {
    let record = gossip.record_of(node, &NodeRecordKey::Unmet)?;
    if let NodeRecord::Unmet(unmet) = record {
        Some(unmet)
    } else {
        None
    }
}

impl DecisionInputs<'_> {
    /// Returns the target of an agent, like [`Self::choose_capable`].
    ///
    /// If that finds no node, nodes with unmet requirements are considered too, because their
    /// checks may be outdated and an actual start will tell.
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

        // Each attempt moves the data folder, so an agent with data gets only one attempt.
        if desired.spec.keeps_state() && self.has_failed_start(desired) {
            return choice;
        }

        // A clash is checked every few seconds while it lasts, so an attempt would tell nothing new.
        // It would only take the data over, without the latest changes.
        let clash = Requirement::NoClash(desired.name.clone());
        let candidates: Vec<_> = self
            .candidates
            .iter()
            .map(|candidate| {
                let unmet = candidate.unmet.filter(|unmet| unmet.contains_key(&clash));
                PlacementCandidate { unmet, ..*candidate }
            })
            .collect();
        DecisionInputs { candidates: &candidates, ..*self }.choose_capable(desired, as_steward)
    }

    /// Explains why only `host` can run an agent whose placement rules would allow other nodes.
    ///
    /// Returns [`HoldReason::OnlyOn`] if each of those nodes lacks a requirement or has the wrong
    /// system, and `None` otherwise.
    #[must_use]
    pub fn only_host(&self, desired: &DesiredState<'_>, host: NodeId) -> Option<HoldReason> {
        if desired.spec.is_pinned() {
            return None;
        }

        let gossip = self.view.gossip;
        let others = self.candidates.iter().filter(|candidate| candidate.node != host);
        let host_os = summary_of(gossip, host).map(|summary| &summary.os);
        let all_are_like_host = others.clone().all(|candidate| {
            candidate.unmet.is_none()
                && candidate.summary.is_none_or(|summary| Some(&summary.os) == host_os)
        });
        if all_are_like_host {
            return None;
        }

        let mut nodes_by_cause: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for candidate in others {
            let exclusions = placement::exclusions(desired.spec, &desired.intent, candidate);
            let cause = match exclusions.as_slice() {
                [] => match data_exclusion(self.view, &desired.name, desired.spec, candidate) {
                    Some(exclusion) => exclusion.to_string(),
                    // If this node lacks nothing, `host` is not the only possible host.
                    None => candidate.lacks(desired.spec)?.to_owned(),
                },
                [Exclusion::System(limit)] => limit.to_string(),
                // The constraints do not permit this node in the first place.
                _ => continue,
            };
            nodes_by_cause.entry(cause).or_default().push(candidate.title());
        }
        if nodes_by_cause.is_empty() {
            return None;
        }

        let causes: Vec<String> = nodes_by_cause
            .iter()
            .map(|(cause, nodes)| format!("{cause} (on {})", nodes.join(", ")))
            .collect();
        Some(HoldReason::OnlyOn { node: host, causes: causes.join("; ") })
    }
}
