//! Health of an agent, as people see it: healthy, starting, unhealthy, waiting or stopped.
//!
//! The phase of an instance is not enough, because an agent in a crash loop also runs for moments.
//! The list of problems reads the same [`crash_state`], so the two agree.

use std::time::Duration;

use covey_types::{
    agent::{
        AgentExit, AgentPhase, AgentStatus, ExitReason,
        probe::{LearnedAnswer, ProbeAnswer, ProbeState, ProbeStatus},
        wait::UpdateDecision,
    },
    ids::{Epoch, Name},
    secret::SecretName,
    time::Wall,
};

use crate::{
    node::{AgentHealth, Node},
    records::{PeerState, SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, HostedAgent, Update, desired_state,
        learned_answers,
    },
};

/// An agent is in a crash loop if it has restarted this often, and has exited at least twice within
/// its restart window. The number equals the default threshold of the alert `restarts`.
const CRASH_LOOP_RESTARTS: u32 = 3;
/// Time after an exit in which a new instance counts as a restart rather than a move. It exceeds
/// every backoff.
const RECENT_EXIT_WINDOW: Duration = Duration::from_mins(15);
/// Time after [`UpdateDecision::Keep`] in which probes learn again. Further replicas start in it.
const RELEARNING_TIME: Duration = Duration::from_mins(10);

/// Knowledge of the cluster that the host needs to probe an agent.
#[derive(Debug)]
pub struct ProbeOrders<'a> {
    /// Current [`probes`](covey_types::agent::AgentSpec::probes) of the specification.
    pub rules: &'a [String],
    pub learned: &'a [LearnedAnswer],
    /// `true` if the agent must get no probes for now.
    pub is_suspended: bool,
    /// `true` if a person has just kept a version that fails its probes.
    pub is_kept: bool,
}

/// State of an agent that has not recovered from its exits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CrashState {
    /// The restart limit is exceeded.
    Failed,
    /// The latest exit followed a failed health check.
    FailedCheck,
    /// The agent crashes again and again.
    Looping,
}

/// Returns the state of a hosted agent that has not recovered from its exits; `None` otherwise.
pub(super) fn crash_state(status: &AgentStatus, now: Wall) -> Option<CrashState> {
    // An agent that has moved here brings its exit times along, but its `crash_epoch` is 0 again.
    // Checking both keeps a move from looking like a restart after a crash.
    let has_exited = status.crash_epoch != Epoch(0)
        && status
            .exit_times
            .last()
            .is_some_and(|end| now.since(*end) < RECENT_EXIT_WINDOW);
    let is_unstable = match status.phase {
        AgentPhase::Failed => return Some(CrashState::Failed),
        AgentPhase::BackingOff => true,
        AgentPhase::Starting => has_exited,
        AgentPhase::Running => has_exited && now.since(status.since) < HostedAgent::RECOVERY_TIME,
        AgentPhase::Migrating
        | AgentPhase::Arriving
        | AgentPhase::Stopping
        | AgentPhase::Finished => false,
    };
    if !is_unstable {
        return None;
    }

    if has_failed_check(status) {
        return Some(CrashState::FailedCheck);
    }
    let is_looping = status.exit_times.len() >= 2 && status.restarts >= CRASH_LOOP_RESTARTS;
    if is_looping { Some(CrashState::Looping) } else { None }
}

/// Returns the lasting fault of one of a running agent's containers, or of its state's export.
///
/// Faults during the start are ignored, because a container may well crash until its database is
/// ready. A start that never succeeds is caught by the start timeout.
pub(super) fn service_fault(status: &AgentStatus) -> Option<&str> {
    if status.phase != AgentPhase::Running {
        return None;
    }
    status.service_fault.as_deref()
}

/// Returns `true` if the latest exit followed a failed health check.
pub(super) fn has_failed_check(status: &AgentStatus) -> bool {
    let Some(exit) = &status.last_exit else { return false };
    matches!(exit.reason, ExitReason::Unhealthy { .. })
}

/// Describes the fault of a port that is down, as a predicate for the name of its agent.
fn probe_note(probe: &ProbeStatus) -> &'static str {
    match probe.answer {
        Some(ProbeAnswer::Status(_)) => "answers with errors",
        Some(ProbeAnswer::Closed) => "has a closed port",
        _ => "does not answer",
    }
}

/// Describes a probe with its verdict, as in "Up: the port web answers with status 200".
pub(super) fn probe_line(probe: &ProbeStatus) -> String {
    let verdict = match probe.state {
        ProbeState::Pending if probe.expected.is_some() => "Starting",
        ProbeState::Pending | ProbeState::NotChecked => "Not checked",
        ProbeState::Up => "Up",
        ProbeState::Failing => "Trying again",
        ProbeState::Down => "Down",
    };
    format!("{verdict}: {probe}")
}

impl Node {
    /// Returns the orders for the probes of an agent or a replica; `None` if it does not exist.
    #[must_use]
    pub fn probe_orders(&self, name: &Name) -> Option<ProbeOrders<'_>> {
        let spec = desired_state(&self.gossip, name)?.spec;

        // Another node may be taking the data over. The lines that probes add to an access log
        // would turn this unused copy into a conflict.
        let is_suspended = spec.data.is_some() && self.has_lost_network();

        let decision = Update::of(&self.gossip, &spec.name).and_then(|update| update.decision());
        let is_kept = matches!(decision, Some((UpdateDecision::Keep, at)) if self.now.wall.since(at) < RELEARNING_TIME);
        Some(ProbeOrders {
            rules: &spec.probes,
            learned: learned_answers(&self.gossip, name),
            is_suspended,
            is_kept,
        })
    }

    /// Returns `true` if this node is at home, and reaches neither its witness nor another member.
    pub(super) fn has_lost_network(&self) -> bool {
        self.membership.has_lost_witness(self.now)
            && self.members().count() > 1
            && self
                .members()
                .filter(|(_, _, state)| *state == PeerState::Alive)
                .count()
                == 1
            && !self.is_away()
    }

    /// Returns the health of an agent, and a short note that explains it.
    ///
    /// `hold_reasons` tells why the agent has not started yet. `failure` is set if no node is able
    /// to run the agent, and holds the exit that showed this.
    pub(super) fn health(
        &self,
        desired: &DesiredState<'_>,
        inputs: DecisionInputs<'_>,
        hold_reasons: &[HoldReason],
        failure: Option<&AgentExit>,
    ) -> (AgentHealth, Option<String>) {
        let hosting = inputs.host_of(&desired.name);
        if let Some((_, status)) = hosting
            && status.phase == AgentPhase::Finished
        {
            let is_clean = status.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean());
            let note = if is_clean { "finished" } else { "exited with an error" };
            return with_note(AgentHealth::Stopped, note);
        }
        if !desired.intent.run {
            return (AgentHealth::Stopped, None);
        }

        let Some((node, status)) = hosting else {
            return self.unhosted_health(desired, hold_reasons, failure);
        };

        if crash_state(status, self.now.wall).is_some() {
            return (AgentHealth::Unhealthy, Some(crash_note(status)));
        }
        if node != self.me && self.membership.state(node) == PeerState::Suspect {
            let has_spare = self.supervision.has_spare(&desired.name);
            let note = if has_spare {
                "served by a standby"
            } else {
                "does not answer"
            };
            return with_note(AgentHealth::Waiting, note);
        }
        if status.phase != AgentPhase::Starting && self.lacks_engine(desired.spec, node) {
            return with_note(AgentHealth::Unhealthy, "has lost its container engine");
        }
        if service_fault(status).is_some() {
            let note = if desired.spec.handoff.state {
                "cannot save its state"
            } else {
                "has a failing service"
            };
            return with_note(AgentHealth::Unhealthy, note);
        }
        if let Some(probe) = status.probe_in(ProbeState::Down) {
            return with_note(AgentHealth::Unhealthy, probe_note(probe));
        }
        if status.awaited_probe().is_some() {
            return with_note(AgentHealth::Starting, "is not serving yet");
        }

        if status.phase == AgentPhase::Running && self.path_outage(&desired.spec.name).is_some() {
            return with_note(AgentHealth::Unhealthy, "is unreachable");
        }

        if status.phase == AgentPhase::Running && !desired.spec.services_missing_on(node).is_empty()
        {
            return with_note(AgentHealth::Waiting, "runs without some services");
        }

        if matches!(status.phase, AgentPhase::Running | AgentPhase::Migrating) {
            (AgentHealth::Healthy, None)
        } else {
            (AgentHealth::Starting, None)
        }
    }

    /// Returns the health of an agent that should run, but that no online node hosts.
    fn unhosted_health(
        &self,
        desired: &DesiredState<'_>,
        hold_reasons: &[HoldReason],
        failure: Option<&AgentExit>,
    ) -> (AgentHealth, Option<String>) {
        // A laptop that is away from home cannot tell whether the agent runs at home.
        if self.is_away() {
            return with_note(AgentHealth::Waiting, "out of reach");
        }

        if failure.is_some() {
            let lacks_secret = self.unset_secret(desired).is_some();
            let note = if lacks_secret { "needs a secret" } else { "cannot start" };
            return with_note(AgentHealth::Unhealthy, note);
        }

        match hold_reasons {
            [HoldReason::Starts(_)] => (AgentHealth::Starting, None),
            _ => with_note(AgentHealth::Waiting, "waits to start"),
        }
    }

    /// Returns the first secret of an agent that no user has set.
    pub(super) fn unset_secret<'a>(&self, desired: &DesiredState<'a>) -> Option<&'a SecretName> {
        desired.spec.secrets.iter().find(|&name| {
            let value = self.gossip.shared().get(&SharedKey::Secret(name.clone()));
            !matches!(value, Some(SharedValue::Secret(_)))
        })
    }
}

fn with_note(health: AgentHealth, note: &str) -> (AgentHealth, Option<String>) {
    (health, Some(note.to_owned()))
}

fn crash_note(status: &AgentStatus) -> String {
    if has_failed_check(status) {
        return "fails its health check".to_owned();
    }

    // The last crash of a failed agent led to no restart, so `restarts` does not count it.
    let crashes = match status.phase {
        AgentPhase::Failed => status.restarts.saturating_add(1),
        _ => status.restarts,
    };
    match crashes {
        0 | 1 => "crashed".to_owned(),
        _ => format!("crashed {crashes} times"),
    }
}
