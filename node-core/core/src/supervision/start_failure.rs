//! Nodes that cannot run the program of an agent.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentExit, AgentSpec, ExitReason},
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    gossip::GossipState,
    records::{NodeRecord, NodeRecordKey, StartFailure},
    supervision::{
        DesiredState, HoldReason, Lineage, LocalView, TargetChoice,
        decision_inputs::DecisionInputs,
        placement::{self, Exclusion, PlacementCandidate},
    },
};

/// Returns the recent failure of `node` to run the program of an agent.
pub(super) fn start_failure<'a>(
    gossip: &'a GossipState,
    desired: &DesiredState<'_>,
    node: NodeId,
) -> Option<&'a StartFailure> {
    let record = gossip.record_of(node, &NodeRecordKey::StartFailure(desired.name.clone()))?;
    let NodeRecord::StartFailure(failure) = record else { return None };
    (failure.generation == desired.intent.generation).then_some(failure)
}

/// Returns the constraints that exclude `candidate` regardless of other agents, including a recent
/// start failure there, or else an unmet requirement.
#[must_use]
pub fn exclusions_of(
    view: LocalView<'_>,
    desired: &DesiredState<'_>,
    candidate: &PlacementCandidate<'_>,
) -> Vec<Exclusion> {
    let mut violations = placement::exclusions(desired.spec, &desired.intent, candidate);
    violations.extend(data_exclusion(view, &desired.name, desired.spec, candidate));
    let failure = start_failure(view.gossip, desired, candidate.node);
    let failure = failure.map(|failure| Exclusion::StartFailure(failure.error.clone()));
    let unmet = || candidate.lacks(desired.spec).map(|cause| Exclusion::Unmet(cause.to_owned()));
    violations.extend(failure.or_else(unmet));
    violations
}

/// Returns the [`Lineage::system_exclusion`] of an agent with a data folder.
pub(super) fn data_exclusion(
    view: LocalView<'_>,
    name: &Name,
    spec: &AgentSpec,
    candidate: &PlacementCandidate<'_>,
) -> Option<Exclusion> {
    spec.data.as_ref()?;
    Lineage::of(name, view).system_exclusion(spec, candidate)
}

impl DecisionInputs<'_> {
    /// Returns the time and the cause of the failure if no node can run an agent, after an attempt
    /// on every permitted node. The agent starts automatically once a node can run it.
    #[must_use]
    pub fn failure(&self, desired: &DesiredState<'_>) -> Option<(Wall, AgentExit)> {
        let mut errors: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let mut latest_failure = None;
        for candidate in self.candidates.iter().filter(|candidate| candidate.present()) {
            if let Some(node_failure) = start_failure(self.view.gossip, desired, candidate.node) {
                errors.entry(&node_failure.error).or_default().push(candidate.title());
                latest_failure = latest_failure.max(Some(node_failure.at));
            }
        }
        let at = latest_failure.filter(|_| desired.intent.run)?;
        let TargetChoice::Nowhere(HoldReason::Nowhere | HoldReason::PinAway(_)) =
            self.choose(desired, true)
        else {
            return None;
        };
        let describe = |(error, nodes): (&str, Vec<String>)| match self.candidates.len() {
            1 => error.to_owned(),
            _ => format!("{error} (on {})", nodes.join(", ")),
        };
        let error = errors.into_iter().map(describe).collect::<Vec<_>>().join("; ");
        let reason = ExitReason::CannotRun { error };
        Some((at, AgentExit { reason, tail: Vec::new(), handling: false }))
    }
}
