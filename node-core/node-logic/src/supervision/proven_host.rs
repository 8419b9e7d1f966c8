//! Return of a crashing agent to where it last ran well (invariant S16 in `supervision`).
//!
//! A program may work on one computer and crash on another. A node that has run an agent for a
//! while therefore records itself, in a shared value, as the agent's *proven host*. A node on which
//! the agent keeps crashing gives it up as soon as that host can take it back.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentExit, AgentPhase, RuntimeKind, ServiceStatus, probe::ProbeState},
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, HostedAgent, Lineage, LocalView, data_record,
        decision::Decision,
        desired::requested_intent,
        move_trial::{failed_move, fault_after_move},
        steward::is_eligible,
    },
};

/// Running time after which the first host of an agent counts as proven. Any later host has to
/// run it for [`HostedAgent::RECOVERY_TIME`], since a program may crash late in its start.
const FIRST_PROOF_TIME: Duration = Duration::from_secs(3);
/// Number of crashes after which a node gives the agent back.
const MAX_CRASHES: u32 = 3;

/// Records `me` as the proven host of an agent that runs well there.
pub(super) fn record(me: NodeId, hosted: &HostedAgent, view: LocalView<'_>, out: &mut Outbox) {
    // A built-in agent runs equally well on every computer.
    if hosted.spec.runtime.kind() == RuntimeKind::Builtin {
        return;
    }

    let name = &hosted.spec.name;
    let proof_time = match proven_host(view.gossip, name) {
        Some(node) if node == me => return,
        Some(_) => HostedAgent::RECOVERY_TIME,
        None => FIRST_PROOF_TIME,
    };
    let is_serving = hosted.status.probe_in(ProbeState::Down).is_none()
        && hosted.status.awaited_probe().is_none();
    if hosted.has_run_for(proof_time, view.now.at) && is_serving {
        out.write_shared(
            SharedKey::ProvenHost(name.clone()),
            SharedValue::ProvenHost(Arc::new(me)),
        );
    }
}

/// Withdraws the proof of `me`, which gives an agent up. An agent that crashes everywhere would
/// otherwise go back and forth between its preferred node and this one.
pub(super) fn withdraw(me: NodeId, name: &Name, gossip: &GossipState, out: &mut Outbox) {
    if proven_host(gossip, name) == Some(me) {
        out.write_shared(SharedKey::ProvenHost(name.clone()), SharedValue::Deleted);
    }
}

/// Returns the node that takes an agent back if it fails on its preferred node: the source of a
/// move on trial, or else the proven host, such as the standby of the last failover.
pub(super) fn previous_host(gossip: &GossipState, desired: &DesiredState<'_>) -> Option<NodeId> {
    if let Some(origin) = desired.intent.moved_from {
        return origin.host;
    }

    // A user who has moved a failing agent off a node does not want it back there.
    let (_, request) = requested_intent(gossip, &desired.name)?;
    let abandoned = request
        .moved_from
        .filter(|origin| origin.was_failing)
        .and_then(|origin| origin.host);
    proven_host(gossip, &desired.name)
        .filter(|node| !desired.spec.is_pinned() && abandoned != Some(*node))
}

/// Returns the node to which an agent returns after failures: the node that a user has pinned it
/// to, or else its proven host.
pub(super) fn fallback_host(gossip: &GossipState, desired: &DesiredState<'_>) -> Option<NodeId> {
    if desired.intent.pin.is_some() || desired.spec.is_pinned() {
        return desired.intent.pin;
    }

    proven_host(gossip, &desired.name)
}

/// Returns the node on which an agent last ran well.
pub(super) fn proven_host(gossip: &GossipState, name: &Name) -> Option<NodeId> {
    let value = gossip.shared().get(&SharedKey::ProvenHost(name.clone()))?;
    if let SharedValue::ProvenHost(node) = value {
        Some(**node)
    } else {
        None
    }
}

impl DecisionInputs<'_> {
    /// Returns the node on which an agent should get its first data folder: its proven host, which
    /// has the files that the agent has written so far. Returns `None` if the agent already has a
    /// folder, or may not run there.
    pub(super) fn first_folder_host(
        &self,
        desired: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<NodeId> {
        let node = proven_host(self.view.gossip, &desired.name)?;
        if lineage.primary().is_some() {
            return None;
        }

        let ratings = self.rate_nodes(desired);
        if is_eligible(&ratings, node) { Some(node) } else { None }
    }

    /// Gives up an agent that keeps crashing here, once a better node can take it.
    pub(super) fn decide_return(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Decision {
        let gossip = self.view.gossip;
        let failed = failed_move(gossip, &desired.name)
            .filter(|failed| failed.to == self.me && desired.intent.pin != Some(self.me));
        let fault = match failed {
            Some(_) => fault_after_move(hosted, gossip),
            None => lasting_fault(hosted),
        };
        let Some(fault) = fault else {
            return Decision::Nothing;
        };

        // Before a failed move, the agent may have run on a standby for its fallback host.
        let former_host = failed
            .and_then(|failed| failed.from)
            .filter(|node| self.view.membership.is_present(*node));
        // The trial of a requested move comes first, because it also restores the pin.
        let target = if desired.intent.pin == Some(self.me) && desired.intent.moved_from.is_none() {
            previous_host(gossip, desired)
        } else {
            former_host.or_else(|| fallback_host(gossip, desired))
        };
        let Some(target) = target.filter(|node| *node != self.me) else {
            return Decision::Nothing;
        };

        let candidates = self.candidates_with_retries(desired);
        let ratings = DecisionInputs { candidates: &candidates, ..*self }.rate_nodes(desired);
        let is_frozen = self.frozen_target(desired).is_some();
        let has_data_failure =
            data_record(gossip, self.me, &desired.name).is_some_and(|data| data.failure.is_some());
        if !is_eligible(&ratings, target) || is_frozen || has_data_failure {
            return Decision::Wait;
        }

        Decision::GiveUp(fault)
    }
}

/// Describes why an agent does not work on this node; `None` if it works or may still recover.
pub(super) fn lasting_fault(hosted: &HostedAgent) -> Option<String> {
    let status = &hosted.status;

    // Recent exits on other nodes count too. The agent may have been on its way back to its proven
    // host when this node picked it up, and should not have to start counting again.
    let recent_exits = u32::try_from(status.exit_times.len()).unwrap_or(u32::MAX);
    let crashes = hosted.crashes.max(recent_exits);
    let keeps_crashing = status.phase == AgentPhase::BackingOff && crashes >= MAX_CRASHES;
    if status.phase == AgentPhase::Failed || keeps_crashing {
        return status.last_exit.as_ref().map(AgentExit::cause);
    }
    if status.phase != AgentPhase::Running {
        return None;
    }

    // The fault of an agent with a state is that it cannot save it, which no other node would mend.
    if hosted.spec.handoff.state {
        return None;
    }

    // A service that was stopped by hand says nothing about this node.
    status
        .service_fault
        .clone()
        .filter(|text| !text.contains(ServiceStatus::BY_HAND))
}
