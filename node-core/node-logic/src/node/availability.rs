//! Sightings: this node's current opinion on whether each agent is up, and if not, why.
//!
//! Every node observes every agent, because a host cannot report its own failure. The nodes may
//! therefore disagree, so each observation carries the strength of its [`Evidence`], and the
//! strongest prevails. `covey-node` collects [`Node::sightings`] to build the history of outages.
//!
//! The *host* of an agent is the node that runs it. A node is *present* while it is alive or only
//! suspected to be down, and *absent* otherwise.

use std::time::Duration;

use covey_types::{
    agent::{AgentPhase, AgentSpec, AgentStatus, ExitReason, StackLease, probe::ProbeState},
    ids::{Epoch, Name, NodeId},
    limits::{MAX_SETTLE_TIME, OVERDUE_AFTER},
};
use serde::{Deserialize, Serialize};

use crate::{
    membership::Loss,
    node::{
        Node,
        health::{CrashState, crash_state, has_failed_check, service_fault},
    },
    records::PeerState,
    supervision::{
        DecisionInputs, DesiredState, HoldReason, TRIAL_TIME, Update, desired_state, is_leaving,
        lease_hold, status_of, summary_of,
    },
};

/// If an agent starts within this time after an exit, the start counts as part of the outage that
/// the exit caused. A longer wait needs no such rule, because it shows as the phase `BackingOff`.
const SHORT_BACKOFF: Duration = Duration::from_secs(2);

/// Strength of an observation. Where nodes disagree, the later variant prevails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Evidence {
    /// No reachable node runs the agent, but an absent one may.
    Inferred,
    /// Another node has reported the state.
    Reported,
    /// The observer hosts the agent.
    Own,
    /// The observer saw the failure from outside. This overrules the host's own view, because a
    /// host notices a pulled cable or a hanging program late or never.
    Witnessed,
}

/// State of an agent. At equal evidence, the later variant prevails.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ServiceState {
    /// Stopped by a user, or finished.
    Stopped,
    /// Should run, but does not serve.
    Down(OutageCause),
    /// Serves on this node.
    Up(NodeId),
}

/// Reason why an agent does not serve.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OutageCause {
    /// An instance starts or restarts, without a fault.
    Starting,
    /// No node may start the agent, for this reason.
    Waiting(String),
    /// The agent moves to another node.
    Move,
    /// The agent restarts for a new version.
    Update,
    /// The host does not answer.
    Offline(NodeId),
    /// The host sleeps.
    Asleep(NodeId),
    /// The host has left gracefully.
    ShutDown(NodeId),
    /// The program has exited or cannot start, as this text describes.
    Exit(String),
    /// A probe or a part of a running agent fails, as this text describes.
    Fault(String),
}

/// State of an agent with its evidence; of two observations, the greater prevails.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Observation {
    pub evidence: Evidence,
    pub state: ServiceState,
}

/// Knowledge of this node about an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sighting {
    /// The state is known.
    Known(Observation),
    /// Health checks or probes of the agent have been failing for at least `failed_for`.
    Unhealthy { observation: Observation, failed_for: Duration },
    /// The next seconds will tell: the host is silent, or an agent in a crash loop is seconds old.
    Doubtful {
        /// The host that has gone silent; `None` for a crash loop, or if there are several
        /// replicas.
        silent_host: Option<NodeId>,
    },
    /// This node cannot tell.
    Unknown,
}

impl Sighting {
    fn known(evidence: Evidence, state: ServiceState) -> Self {
        Self::Known(Observation { evidence, state })
    }

    fn down(evidence: Evidence, cause: OutageCause) -> Self {
        Self::known(evidence, ServiceState::Down(cause))
    }

    /// Ranks the sightings of a service's replicas; the highest one stands for the whole service.
    ///
    /// One working replica is enough, so `Up` ranks highest. If all replicas are down, the outage
    /// is certain only if each failure is certain, so a witnessed failure ranks below the other
    /// ones.
    fn rank(&self) -> u8 {
        match self {
            Self::Known(observation) | Self::Unhealthy { observation, .. } => {
                match (&observation.state, observation.evidence) {
                    (ServiceState::Stopped, _) => 0,
                    (ServiceState::Down(_), Evidence::Witnessed) => 1,
                    (ServiceState::Down(_), _) => 2,
                    (ServiceState::Up(_), Evidence::Own) => 6,
                    (ServiceState::Up(_), _) => 5,
                }
            }
            Self::Unknown => 3,
            Self::Doubtful { .. } => 4,
        }
    }
}

impl Node {
    /// Returns a sighting of every agent; the replicas of a service share one. `last_host` returns
    /// the node on which an agent was last seen up.
    ///
    /// The list is empty while this node starts, resumes, leaves, or has lost its network.
    #[must_use]
    pub fn sightings(&self, last_host: impl Fn(&Name) -> Option<NodeId>) -> Vec<(Name, Sighting)> {
        // A node that has lost its own network would wrongly see all other hosts as offline.
        let is_cut_off = self.has_lost_network();
        let is_awake = self.membership.state(self.me) == PeerState::Alive && !self.is_resuming();
        if !self.is_settled() || !is_awake || is_cut_off || is_leaving(self.local_view(), self.me) {
            return Vec::new();
        }

        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        let mut sightings = Vec::new();
        for spec in self.specs() {
            let best = spec
                .instances()
                .filter_map(|name| desired_state(&self.gossip, &name))
                .map(|desired| self.sighting(&desired, inputs, last_host(&spec.name)))
                .max_by_key(Sighting::rank);
            if let Some(sighting) = best {
                sightings.push((spec.name.clone(), self.sighting_by_clients(&spec.name, sighting)));
            }
        }
        sightings
    }

    /// Returns the sighting of a single agent or replica.
    fn sighting(
        &self,
        desired: &DesiredState<'_>,
        inputs: DecisionInputs<'_>,
        last_host: Option<NodeId>,
    ) -> Sighting {
        let hosting = inputs.host_of(&desired.name);
        let is_finished = hosting.is_some_and(|(_, status)| status.phase == AgentPhase::Finished);
        if !desired.intent.run || is_finished {
            return Sighting::known(Evidence::Reported, ServiceState::Stopped);
        }

        // A spare is a second instance, which serves while the host of the first is suspect.
        if let Some(node) = self.supervision.spare_host(&desired.name) {
            return Sighting::known(Evidence::Witnessed, ServiceState::Up(node));
        }

        match hosting {
            Some((host, status)) => self.hosted_sighting(desired, host, status, last_host),
            // This node cannot judge if it is away from home itself, or if the agent is tied to a
            // laptop and may be running on it elsewhere.
            None if self.is_away() || desired.travels(inputs.view) => Sighting::Unknown,
            None => self.unhosted_sighting(desired, inputs, last_host),
        }
    }

    /// Returns the sighting of an agent that the present node `host` reports.
    fn hosted_sighting(
        &self,
        desired: &DesiredState<'_>,
        host: NodeId,
        status: &AgentStatus,
        last_host: Option<NodeId>,
    ) -> Sighting {
        let is_single = desired.spec.replica_count() == 1;
        let evidence = if host == self.me {
            Evidence::Own
        } else {
            Evidence::Reported
        };

        if let Some(mut cause) = self.outage_cause(desired, host, status) {
            // A takeover can begin the moment that the former host is lost, so the agent may never
            // be seen without a host. Blame the outage on that loss rather than on the start.
            if cause == OutageCause::Starting
                && let Some(node) = last_host
                && !self.membership.is_present(node)
            {
                cause = self.absence_cause(node);
            }

            if cause == OutageCause::Starting && self.may_be_reattaching(desired, host, status) {
                return Sighting::Unknown;
            }

            // An agent that was ended for failing its health checks has been down since the first
            // failed check, not just since its exit.
            let has_exited_here = host == self.me && matches!(cause, OutageCause::Exit(_));
            let observation = Observation { evidence, state: ServiceState::Down(cause) };
            if is_single && has_exited_here && has_failed_check(status) {
                let failed_for = failed_check_time(desired.spec, status).unwrap_or_default();
                return Sighting::Unhealthy { observation, failed_for };
            }
            if let Some(probe) = status.probe_in(ProbeState::Down)
                && is_single
                && host == self.me
            {
                return Sighting::Unhealthy {
                    observation,
                    failed_for: self.now.wall.since(probe.since),
                };
            }
            return Sighting::Known(observation);
        }

        // The agent serves according to its status, but the status of a silent host may be stale.
        if let Some(peer) = self.membership.peer(host)
            && peer.silence(self.now.at) > OVERDUE_AFTER
        {
            let silent_host = if is_single { Some(host) } else { None };
            return Sighting::Doubtful { silent_host };
        }

        // An agent in a crash loop counts as up only once it has survived its first seconds.
        let is_looping = crash_state(status, self.now.wall) == Some(CrashState::Looping);
        if is_looping && self.now.wall.since(status.since) < TRIAL_TIME {
            return Sighting::Doubtful { silent_host: None };
        }

        Sighting::known(evidence, ServiceState::Up(host))
    }

    /// Returns the reason why an instance on a present host does not serve; `None` if it does.
    fn outage_cause(
        &self,
        desired: &DesiredState<'_>,
        host: NodeId,
        status: &AgentStatus,
    ) -> Option<OutageCause> {
        let phase = status.phase;
        let serves_while_moving = phase == AgentPhase::Migrating && desired.spec.may_overlap();

        // An instance that has yet to pass its probe still belongs to the outage before its start.
        let is_awaited = status.awaited_probe().is_some() && service_fault(status).is_none();
        if (phase == AgentPhase::Running && !is_awaited) || serves_while_moving {
            let fault = if self.lacks_engine(desired.spec, host) {
                "the container engine did not answer"
            } else if let Some(probe) = status.probe_in(ProbeState::Down) {
                return Some(OutageCause::Fault(probe.to_string()));
            } else if desired.spec.handoff.state {
                // An agent that cannot save its state still answers.
                return None;
            } else {
                service_fault(status)?
            };
            return Some(OutageCause::Fault(fault.to_owned()));
        }

        let has_ever_crashed = status.crash_epoch != Epoch(0);
        let follows_exit = has_ever_crashed
            && status
                .exit_times
                .last()
                .is_some_and(|at| status.since.since(*at) < SHORT_BACKOFF);
        let has_exited =
            follows_exit || matches!(phase, AgentPhase::BackingOff | AgentPhase::Failed);
        if has_exited && let Some(exit) = &status.last_exit {
            return Some(OutageCause::Exit(exit.cause()));
        }

        let update = Update::of(&self.gossip, &desired.spec.name);
        let cause = if is_leaving(self.local_view(), host) {
            OutageCause::ShutDown(host)
        } else if matches!(phase, AgentPhase::Migrating | AgentPhase::Arriving) {
            OutageCause::Move
        } else if update.is_some_and(|update| update.is_on_trial(&desired.name)) {
            OutageCause::Update
        } else {
            OutageCause::Starting
        };
        Some(cause)
    }

    /// Returns the sighting of an agent that should run, but that no present node reports.
    fn unhosted_sighting(
        &self,
        desired: &DesiredState<'_>,
        inputs: DecisionInputs<'_>,
        last_host: Option<NodeId>,
    ) -> Sighting {
        if self.may_run_detached(desired, last_host) {
            return Sighting::Unknown;
        }

        if let Some(host) = last_host
            && !self.membership.is_present(host)
        {
            // The agent may still run on the other side of a partition, so the outage counts as
            // witnessed only if this node saw the loss, or has stayed with the majority.
            let is_seen = matches!(self.membership.loss(self.now, host), Some(Loss::Seen { .. }));
            let has_majority = self.membership.has_kept_majority(host);
            let evidence = if is_seen || has_majority {
                Evidence::Witnessed
            } else {
                Evidence::Inferred
            };
            return Sighting::down(evidence, self.absence_cause(host));
        }

        if let Some((_, exit)) = inputs.failure(desired) {
            return Sighting::down(Evidence::Inferred, OutageCause::Exit(exit.cause()));
        }

        let reasons = inputs.waiting_reasons(desired, self.supervision.may_place(inputs.view));
        let cause = match reasons.first() {
            // The stack's node has restarted before anybody declared it down. Containers survive
            // such a restart, so they may have been serving all along.
            Some(HoldReason::Awaited(node))
                if desired.spec.outlives_node() && self.membership.is_present(*node) =>
            {
                return Sighting::Unknown;
            }
            Some(
                HoldReason::MayReturn { node, .. }
                | HoldReason::StackLease { node, .. }
                | HoldReason::DataAway(node)
                | HoldReason::PinAway(node),
            ) if !self.membership.is_present(*node) => self.absence_cause(*node),
            Some(HoldReason::Starts(_) | HoldReason::AnyOf(_) | HoldReason::Steward(_)) | None => {
                OutageCause::Starting
            }
            Some(reason) => OutageCause::Waiting(inputs.sentence(reason)),
        };
        Sighting::down(Evidence::Inferred, cause)
    }

    fn absence_cause(&self, node: NodeId) -> OutageCause {
        match self.membership.state(node) {
            PeerState::Sleeping => OutageCause::Asleep(node),
            PeerState::Left => OutageCause::ShutDown(node),
            PeerState::Unseen | PeerState::Alive | PeerState::Suspect | PeerState::Down => {
                OutageCause::Offline(node)
            }
        }
    }

    /// Returns `true` if a stack is starting right after its node has started. The node may then
    /// just be reattaching to containers that never stopped.
    fn may_be_reattaching(
        &self,
        desired: &DesiredState<'_>,
        host: NodeId,
        status: &AgentStatus,
    ) -> bool {
        let Some(summary) = summary_of(&self.gossip, host) else {
            return false;
        };
        desired.spec.outlives_node() && status.since.since(summary.started) < MAX_SETTLE_TIME
    }

    /// Returns `true` if the containers of a stack may still run on a computer that is on, although
    /// its node has stopped.
    fn may_run_detached(&self, desired: &DesiredState<'_>, last_host: Option<NodeId>) -> bool {
        if !desired.spec.outlives_node() {
            return false;
        }

        // A computer that refuses connections is on, but runs no node.
        let Some(host) = last_host else {
            return self
                .members()
                .any(|(node, _, _)| self.membership.is_refusing(self.now, node));
        };

        // A node that announced its stop or restart did not lose power, so its computer may be on
        // too. The containers can then keep running until their lease ends.
        let status = status_of(&self.gossip, host, &desired.name);
        let is_announced = self.membership.state(host) == PeerState::Left
            || status.is_some_and(|status| status.lease == StackLease::Extended);
        let may_be_on = is_announced || self.membership.is_refusing(self.now, host);
        may_be_on && lease_hold(self.local_view(), desired, host).is_some()
    }
}

/// Returns the time from the first to the last of the failed health checks that ended an instance.
fn failed_check_time(spec: &AgentSpec, status: &AgentStatus) -> Option<Duration> {
    let ExitReason::Unhealthy { port, .. } = &status.last_exit.as_ref()?.reason else {
        return None;
    };
    let failed_port = spec.ports.iter().find(|other| other.name.as_str() == port.as_str())?;

    let interval = Duration::from_millis(failed_port.health.every_ms);
    Some(interval.saturating_mul(failed_port.health.failures.saturating_sub(1)))
}
