//! Nodes that cannot run the program of an agent.
//!
//! A node that fails to start a program publishes the failure in its node record, and placement
//! moves on to the next node. After a while the node offers to try again, which is accepted if no
//! other node is left. The agent is reported as failed once no permitted node remains.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentSpec, AgentStatus, ExitReason},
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
    let NodeRecord::StartFailure(failure) = record else {
        return None;
    };

    // A restart begins a new serial number, which gives every node another chance.
    if failure.serial == desired.intent.serial {
        Some(failure)
    } else {
        None
    }
}

/// Returns the failure that keeps an agent off `candidate`.
pub(super) fn excluding_failure<'a>(
    gossip: &'a GossipState,
    desired: &DesiredState<'_>,
    candidate: &PlacementCandidate<'_>,
) -> Option<&'a StartFailure> {
    if candidate.is_retried {
        return None;
    }

    start_failure(gossip, desired, candidate.node)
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

    if let Some(failure) = excluding_failure(view.gossip, desired, candidate) {
        violations.push(Exclusion::StartFailure(failure.error.clone()));
    } else if let Some(cause) = candidate.lacks(desired.spec) {
        violations.push(Exclusion::Unmet(cause.to_owned()));
    }

    violations
}

/// Returns the reason why an agent's data, or the disk for it, keeps it off `candidate`.
pub(super) fn data_exclusion(
    view: LocalView<'_>,
    name: &Name,
    spec: &AgentSpec,
    candidate: &PlacementCandidate<'_>,
) -> Option<Exclusion> {
    if super::step_down(view.gossip, candidate.node, name).is_some() {
        return Some(Exclusion::FailedDisk);
    }

    spec.data.as_ref()?;
    let lineage = Lineage::of(name, view);
    lineage
        .system_exclusion(spec, candidate)
        .or_else(|| lineage.originals_exclusion(candidate.node))
}

impl<'a> DecisionInputs<'a> {
    /// Returns the node that starts an agent. If [`Self::choose`] finds none, this is a node that
    /// offers to repeat its failed start.
    pub(super) fn choose_or_retry(&self, desired: &DesiredState<'_>) -> TargetChoice {
        // This is a real decision, not a forecast, so we don't stand in for the member (the
        // steward) that may be responsible for placing the agent.
        let as_steward = false;
        let choice = self.choose(desired, as_steward);
        let TargetChoice::Nowhere(
            HoldReason::Nowhere
            | HoldReason::PinAway(_)
            | HoldReason::Frozen(_)
            | HoldReason::LastSnapshot(_),
        ) = choice
        else {
            return choice;
        };

        let candidates = self.candidates_with_retries(desired);
        DecisionInputs { candidates: &candidates, ..*self }.choose_capable(desired, as_steward)
    }

    /// Returns the candidates, and readmits the nodes that offer to repeat a failed start.
    pub(super) fn candidates_with_retries(
        &self,
        desired: &DesiredState<'_>,
    ) -> Vec<PlacementCandidate<'a>> {
        let mut candidates = self.candidates.to_vec();
        for candidate in &mut candidates {
            let failure = start_failure(self.view.gossip, desired, candidate.node);
            if failure.is_some_and(|failure| failure.is_due) {
                candidate.is_retried = true;
                candidate.unmet = None;
            }
        }

        candidates
    }

    /// Returns `true` if a start of the agent has recently failed on an online node.
    pub(super) fn has_failed_start(&self, desired: &DesiredState<'_>) -> bool {
        self.candidates.iter().any(|candidate| {
            candidate.present()
                && start_failure(self.view.gossip, desired, candidate.node).is_some()
        })
    }

    /// Returns the agent's host for display. Unlike [`Self::host_of`], this hides a node that is
    /// merely retrying a start that has failed everywhere, so that users keep seeing the failure
    /// until the agent really runs.
    #[must_use]
    pub fn reported_host(&self, desired: &DesiredState<'_>) -> Option<(NodeId, &'a AgentStatus)> {
        let (node, status) = self.host_of(&desired.name)?;
        let is_retrying = status.phase == AgentPhase::Starting && self.failure(desired).is_some();
        if is_retrying { None } else { Some((node, status)) }
    }

    /// Returns the time and the cause of the failure if no node can run an agent, after an attempt
    /// on every permitted node. The agent starts automatically once a node can run it.
    #[must_use]
    pub fn failure(&self, desired: &DesiredState<'_>) -> Option<(Wall, AgentExit)> {
        if !desired.intent.run {
            return None;
        }

        let mut nodes_by_error: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let mut latest_failure = None;
        for candidate in self.candidates.iter().filter(|candidate| candidate.present()) {
            if let Some(node_failure) = start_failure(self.view.gossip, desired, candidate.node) {
                nodes_by_error
                    .entry(&node_failure.error)
                    .or_default()
                    .push(candidate.title());
                latest_failure = latest_failure.max(Some(node_failure.at));
            }
        }
        let at = latest_failure?;

        // The agent has not failed as long as placement would still find a node to try.
        let as_steward = true;
        let choice = self.choose(desired, as_steward);
        if !matches!(choice, TargetChoice::Nowhere(HoldReason::Nowhere | HoldReason::PinAway(_))) {
            return None;
        }

        let mut descriptions = Vec::new();
        for (error, nodes) in nodes_by_error {
            if self.candidates.len() == 1 {
                descriptions.push(error.to_owned());
            } else {
                descriptions.push(format!("{error} (on {})", nodes.join(", ")));
            }
        }

        let reason = ExitReason::CannotRun { error: descriptions.join("; ") };
        Some((at, AgentExit { reason, tail: Vec::new(), handling: false }))
    }
}
