//! Waits for an instance that does not answer, and the rules by which they end a trial.
//!
//! A new version has its start timeout to get ready, and that time again to pass the probes that
//! the previous version passed. Going back also takes the data back. The host therefore does not do
//! so by itself if clients may have saved something, or while the data still changes.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, Change, Runtime, ServiceStatus,
        probe::{self, ProbeState, ProbeStatus},
        wait::{AgentWait, ClientAccess, UpdateDecision, WaitPlan},
    },
    event::Excerpt,
    hlc::Stamp,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, HostedAgent, Lineage, SuccessorStage, TRIAL_TIME, Update,
        is_data_final, needs_restart,
    },
};

/// Time that [`UpdateDecision::Wait`] grants.
const EXTENSION: Duration = Duration::from_mins(30);
/// Age from which a wait is published. Most starts are over by then.
const PUBLISH_DELAY: Duration = Duration::from_secs(15);
/// Drift of a deadline that is not worth a message to all members, in milliseconds.
const DEADLINE_TOLERANCE_MS: u64 = 5_000;
/// Number of unused trials that are remembered. The data of an earlier one shows as a conflict.
const UNUSED_CAPACITY: usize = 32;

/// Observations of a host about the trial of its instance.
#[derive(Clone, Debug)]
pub(super) struct Trial {
    update: Stamp,
    since: Wall,
    /// Probes of the last good version, at the moment when it was replaced.
    baseline: Vec<ProbeStatus>,
    /// Highest access so far; `None` until the runner has reported on a stack.
    pub(super) access: Option<ClientAccess>,
    /// `true` once the new version has passed a probe.
    pub(super) has_answered: bool,
}

impl Trial {
    /// Begins the trial of `update` for an instance that still runs another version.
    pub(super) fn begin(now: Wall, update: &Update<'_>, hosted: &HostedAgent) -> Self {
        // A version that is replaced during its own trial sets no standard.
        let baseline = match &hosted.trial {
            Some(unfinished) => unfinished.baseline.clone(),
            None => hosted.status.probes.clone(),
        };

        let access = (!is_stack(update.spec)).then(|| access_before_start(update.spec));
        Self { update: update.id, since: now, baseline, access, has_answered: false }
    }

    /// Publishes that no client could reach this trial, if that is so. Its changes to the data are
    /// then nothing that a person must decide about.
    pub(super) fn publish_if_unused(
        &self,
        me: NodeId,
        name: &Name,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let known = unused_trials(gossip, name);
        if self.access != Some(ClientAccess::Closed) || known.contains(&(self.update, me)) {
            return;
        }

        let mut trials = known.to_vec();
        trials.push((self.update, me));
        trials.drain(..trials.len().saturating_sub(UNUSED_CAPACITY));
        let value = SharedValue::UnusedTrials(Arc::new(trials));
        out.write_shared(SharedKey::UnusedTrials(name.clone()), value);
    }

    /// Returns `true` if the previous version was not seen to pass `probe` just before the update.
    fn is_unproven(&self, probe: &ProbeStatus) -> bool {
        self.baseline
            .iter()
            .any(|old| old.target == probe.target && old.state != ProbeState::Up)
    }

    /// Returns `true` if `probe` has to pass. `probes` are all probes of the new version.
    fn requires(&self, probe: &ProbeStatus, probes: &[ProbeStatus]) -> bool {
        if let Some(old) = self.baseline.iter().find(|old| old.target == probe.target) {
            return old.expected.is_some()
                && !matches!(old.state, ProbeState::Down | ProbeState::NotChecked);
        }

        // A new port that takes the place of a working one may be a typo.
        self.baseline.iter().any(|old| {
            old.state == ProbeState::Up
                && old.target.name == probe.target.name
                && probes.iter().all(|new| new.target != old.target)
        })
    }
}

/// Reason why a trial cannot pass yet.
struct Obstacle {
    reason: String,
    /// Time until it fails the trial.
    left: Duration,
    kind: ObstacleKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ObstacleKind {
    /// The instance is not ready, or fails its health check.
    Unready,
    /// A probe fails that passed just before the update.
    Probe,
    /// A probe lacks a result from just before the update, or from after it.
    UnprovenProbe,
}

/// Changes to the data during a trial.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TrialWrites {
    /// None, or only those of the start.
    Settled,
    Ongoing,
    /// Some may be the work of clients.
    OfClients,
}

impl DecisionInputs<'_> {
    /// Returns the wait that the status of an instance should show.
    pub(super) fn wait_to_publish(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Option<Box<AgentWait>> {
        let now = self.view.now.wall;
        let mut wait = match self.trial_of(desired) {
            Some(update) => self.trial_wait(hosted, desired, &update)?,
            None if hosted.status.phase == AgentPhase::Starting => {
                let start = hosted.start.as_ref()?;
                AgentWait {
                    reason: Excerpt::new(&start.reason),
                    since: hosted.status.since,
                    until: Some(now + start.left),
                    plan: WaitPlan::FailStart,
                    is_held: false,
                    is_probe: false,
                }
            }
            None => return None,
        };

        if let Some(published) = hosted.status.wait.as_ref().and_then(|wait| wait.until)
            && let Some(until) = &mut wait.until
            && until.0.abs_diff(published.0) < DEADLINE_TOLERANCE_MS
        {
            *until = published;
        }

        // Only a published wait can hold the start timeout, so it must come well before that.
        let delay = PUBLISH_DELAY.min(Duration::from_millis(desired.spec.limits.start_ms / 2));
        let awaits_first_probe = wait.is_probe
            && hosted
                .running_since
                .is_some_and(|since| self.view.now.at.since(since) < TRIAL_TIME);
        (now.since(wait.since) >= delay && !awaits_first_probe).then(|| Box::new(wait))
    }

    /// Returns the wait for the new version; `None` if nothing is known to hold up its trial.
    pub(super) fn trial_wait(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
        update: &Update<'_>,
    ) -> Option<AgentWait> {
        let newest = hosted
            .successor
            .as_ref()
            .map_or(&hosted.spec, |successor| &successor.spec);
        if needs_restart(newest, desired.spec) {
            return None;
        }

        let now = self.view.now.wall;
        let Obstacle { reason, left, kind } = self.obstacle(hosted, update)?;
        let is_probe = kind != ObstacleKind::Unready;
        let extension = match update.decision() {
            Some((UpdateDecision::Keep, _)) if is_probe => return None,
            Some((UpdateDecision::Wait, at)) => (at + EXTENSION).since(now),
            _ => Duration::ZERO,
        };

        let since = hosted.trial.as_ref().map_or(hosted.status.since, |trial| trial.since);
        let writes = self.trial_writes(hosted, update, since);
        let left = left.max(extension);
        let plan = match writes {
            TrialWrites::OfClients => WaitPlan::AskAboutData,
            _ if kind == ObstacleKind::UnprovenProbe => WaitPlan::AskAboutProbe,
            TrialWrites::Ongoing if left.is_zero() => WaitPlan::AwaitWrites,
            TrialWrites::Ongoing | TrialWrites::Settled => WaitPlan::GoBack,
        };

        Some(AgentWait {
            reason: Excerpt::new(&reason),
            since,
            until: (plan == WaitPlan::GoBack || !left.is_zero()).then_some(now + left),
            plan,
            is_held: writes != TrialWrites::Settled || !extension.is_zero(),
            is_probe,
        })
    }

    /// Returns the obstacle of the newest instance, which may be the successor.
    fn obstacle(&self, hosted: &HostedAgent, update: &Update<'_>) -> Option<Obstacle> {
        let status = &hosted.status;
        if let Some(fault) = failed_check(hosted) {
            return Some(Obstacle {
                reason: fault.to_owned(),
                left: Duration::ZERO,
                kind: ObstacleKind::Unready,
            });
        }

        let (running_since, probes) = match &hosted.successor {
            Some(successor) => match successor.stage {
                SuccessorStage::Starting => return start_obstacle(hosted),
                SuccessorStage::Running(since) => (since, &successor.probes),
                SuccessorStage::Ended(_) => return None,
            },
            None if status.phase == AgentPhase::Starting => return start_obstacle(hosted),
            None if status.phase == AgentPhase::Running => (hosted.running_since?, &status.probes),
            None => return None,
        };

        let probe = probes.iter().find(|probe| {
            let is_impossible = probe.state == ProbeState::NotChecked && probe.answer.is_none();
            let is_required = match &hosted.trial {
                Some(trial) => trial.requires(probe, probes),
                None => probe.expected.is_some(),
            };
            is_required && !is_impossible && probe.state != ProbeState::Up
        })?;

        let limit = Duration::from_millis(update.spec.limits.start_ms);
        let mut left = limit.saturating_sub(self.view.now.at.since(running_since));
        if probe.state == ProbeState::Failing {
            // A single failure must not end an update.
            left = left.max(probe::TIMEOUT);
        }

        let is_unproven = probe.answer.is_none()
            || hosted.trial.as_ref().is_none_or(|trial| trial.is_unproven(probe));
        let kind = if is_unproven {
            ObstacleKind::UnprovenProbe
        } else {
            ObstacleKind::Probe
        };
        Some(Obstacle { reason: probe.to_string(), left, kind })
    }

    /// Classifies the changes to the data in a trial that began at `since`, by its snapshots.
    fn trial_writes(&self, hosted: &HostedAgent, update: &Update<'_>, since: Wall) -> TrialWrites {
        let Some(folder) = &update.spec.data else {
            return TrialWrites::Settled;
        };
        let lineage = Lineage::of(&hosted.spec.name, self.view);

        // With synchronous replication, no client is told of a write before the trial has passed.
        let is_closed = update.spec.is_synchronous()
            || hosted
                .trial
                .as_ref()
                .is_some_and(|trial| trial.access == Some(ClientAccess::Closed));

        // While snapshots fail, the last one says nothing about what clients have saved.
        if !is_closed && lineage.record(self.me).is_some_and(|record| record.failure.is_some()) {
            return TrialWrites::OfClients;
        }
        let Some(head) = lineage.head() else {
            return TrialWrites::Settled;
        };

        // The mark is that of an earlier update if this one has replaced it without a restart.
        let is_open = |update| !is_data_final(self.view.gossip, &hosted.spec.name, update);
        let Some(mark) = head.trial.filter(|mark| is_open(mark.update)) else {
            return TrialWrites::Settled;
        };

        // The clients of a stack bypass the node, so its snapshots always count as served. The
        // evidence is then a service that has worked, or changes after those of the start.
        let is_in_trial = |change: Change| change.count > mark.position;
        let has_served = head.served.is_some_and(is_in_trial) && !is_stack(update.spec);
        let has_worked = head.precedence.worked.is_some_and(is_in_trial);
        let has_answered = hosted.trial.as_ref().is_some_and(|trial| trial.has_answered);
        let is_partly_open = hosted
            .start
            .as_ref()
            .is_some_and(|start| start.access == ClientAccess::Open);
        if !is_closed && (has_served || has_worked || has_answered || is_partly_open) {
            return TrialWrites::OfClients;
        }

        // Nearly every start writes, so the first half of a short wait does not count.
        let now = self.view.now.wall;
        let interval_s = lineage.record(self.me).and_then(|record| record.interval_s);
        let quiet_time = folder.max_loss_at(Duration::from_secs(interval_s.unwrap_or(0)));
        if now.since(head.taken) < quiet_time.min(now.since(since) / 2) {
            TrialWrites::Ongoing
        } else {
            TrialWrites::Settled
        }
    }
}

/// Returns the fault of a service that fails its health check; `None` beside a successor, where
/// the fault is that of the previous version.
pub(super) fn failed_check(hosted: &HostedAgent) -> Option<&str> {
    let fault = hosted.status.service_fault.as_deref()?;
    (hosted.successor.is_none() && fault.ends_with(ServiceStatus::FAILS_CHECK)).then_some(fault)
}

fn start_obstacle(hosted: &HostedAgent) -> Option<Obstacle> {
    let start = hosted.start.as_ref()?;
    let left = start.left.min(start.check_left.unwrap_or(Duration::MAX));
    Some(Obstacle { reason: start.reason.clone(), left, kind: ObstacleKind::Unready })
}

/// Returns the update and the host of each trial of an instance that no client could reach.
pub(crate) fn unused_trials<'a>(gossip: &'a GossipState, name: &Name) -> &'a [(Stamp, NodeId)] {
    match gossip.shared().get(&SharedKey::UnusedTrials(name.clone())) {
        Some(SharedValue::UnusedTrials(trials)) => trials.as_slice(),
        _ => &[],
    }
}

pub(super) fn is_stack(spec: &AgentSpec) -> bool {
    matches!(&spec.runtime, Runtime::Project(project) if !project.standalone)
}

/// Returns the access to a program or a single container that is not ready. The gateway sends it no
/// clients, but they may know a fixed port, and an agent without ports fetches its own work.
fn access_before_start(spec: &AgentSpec) -> ClientAccess {
    let is_closed = match spec.ports.as_slice() {
        [] => false,
        // This agent is ready as soon as its port is open.
        [port] if port.health.path.is_none() && !spec.reads_input() => true,
        ports => ports.iter().all(|port| port.number.is_none()),
    };

    if is_closed && !spec.runtime.has_standalone_bindings() {
        ClientAccess::Closed
    } else {
        ClientAccess::Unknown
    }
}
