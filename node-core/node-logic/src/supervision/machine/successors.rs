//! Carries out the steps of an update on this node; `rollout` decides which step is due.
//!
//! A service can be updated without a gap. An instance of the new version, the successor, starts
//! beside the current instance and later takes over its name. The former instance is then retired:
//! it has a moment to finish its requests before it is stopped.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, ExitReason,
        probe::{ProbeState, ProbeStatus},
        wait::StartProgress,
    },
    event::{EventKind, PlacementReason},
    ids::{Epoch, Name},
    time::{Instant, Now},
};

use super::instances::{publish_status, record_exit, set_phase};
use crate::{
    gossip::GossipState,
    outbox::{Effect, HostReport, InternalEvent, LogEntry, Outbox, StartReason, StopReason},
    records::{SharedKey, SharedValue},
    supervision::{
        Successor, SuccessorStage, Supervision, Update, desired_state,
        rollout::UpdateStep,
        trial::{Trial, is_stack},
    },
};

/// Replaced instance or cancelled successor that has not exited yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct RetiredInstance {
    /// Time at which the instance is stopped; `None` afterwards.
    pub(super) stops_at: Option<Instant>,
    /// Time that the instance gets to exit after it is asked to stop.
    grace: Duration,
}

impl Supervision {
    /// Carries out one step in the update of the agent `name`.
    pub(super) fn execute_update(
        &mut self,
        now: Now,
        name: &Name,
        step: UpdateStep,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        self.track_trial(now, name, &step, gossip, out);

        match step {
            UpdateStep::Adopt(spec) => {
                if let Some(hosted) = self.hosted.get_mut(name) {
                    hosted.spec = spec;
                }
            }
            UpdateStep::Replace(spec) => self.replace_instance(now, name, spec, out),
            UpdateStep::StartSuccessor(spec) => {
                let Some(hosted) = self.hosted.get_mut(name) else {
                    return;
                };
                let epoch = out.epoch(now);
                out.effect(Effect::StartAgent {
                    spec: Arc::clone(&spec),
                    epoch,
                    token: None,
                    reason: StartReason::Placed(PlacementReason::Update),
                });
                hosted.successor = Some(Successor {
                    spec,
                    epoch,
                    stage: SuccessorStage::Starting,
                    probes: Vec::new(),
                });
            }
            UpdateStep::CancelSuccessor => self.cancel_successor(name, out),
            UpdateStep::Switch => self.switch_to_successor(now, name, out),
            UpdateStep::Pass(update) => {
                out.event(EventKind::AgentUpdated { name: name.clone() });
                let value = SharedValue::UpdatePass(Arc::new(update));
                out.write_shared(SharedKey::UpdatePass(name.clone()), value);
            }
            UpdateStep::Fail(failure) => failure.publish(out),
            UpdateStep::Explain(wait) => {
                if let Some(hosted) = self.hosted.get_mut(name) {
                    if let Some(new) = &wait
                        && hosted.status.wait.as_ref().is_none_or(|old| old.reason != new.reason)
                    {
                        let reason = new.reason.as_str().to_owned();
                        out.log(LogEntry::Waits { name: name.clone(), reason });
                    }

                    hosted.status.wait = wait;
                    publish_status(name, Some(&hosted.status), out);
                }
            }
        }

        // No event announces the next step, so look again right away and at the next sweep.
        self.dirty.insert(name.clone());
        self.waiting.insert(name.clone());
    }

    /// Begins or ends the observation of a trial, before `step` is carried out.
    fn track_trial(
        &mut self,
        now: Now,
        name: &Name,
        step: &UpdateStep,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };

        let next = match step {
            UpdateStep::Replace(_) | UpdateStep::StartSuccessor(_) => desired_state(gossip, name)
                .and_then(|desired| Update::of(gossip, &desired.spec.name))
                .filter(|update| update.is_on_trial(name))
                .map(|update| Trial::begin(now.wall, &update, hosted)),
            UpdateStep::Pass(_) | UpdateStep::Fail(_) | UpdateStep::CancelSuccessor => None,
            UpdateStep::Adopt(_) | UpdateStep::Switch | UpdateStep::Explain(_) => return,
        };

        hosted.start = None;
        if let Some(ended) = std::mem::replace(&mut hosted.trial, next)
            && hosted.spec.data.is_some()
        {
            ended.publish_if_unused(self.me, name, gossip, out);
        }
    }

    /// Notes the probes of an instance that is on trial.
    pub(crate) fn on_trial_probes(&mut self, name: &Name, epoch: Epoch, probes: &[ProbeStatus]) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };

        if let Some(successor) = &mut hosted.successor {
            if successor.epoch == epoch {
                successor.probes = probes.to_vec();
            }
        } else if let Some(trial) = &mut hosted.trial
            && hosted.status.epoch == epoch
            && hosted.status.phase == AgentPhase::Running
        {
            trial.has_answered |= probes
                .iter()
                .any(|probe| probe.state == ProbeState::Up && probe.path.is_some());
        }
    }

    /// Handles the runner's report on an instance that is not ready yet.
    pub(crate) fn on_start_progress(&mut self, name: &Name, epoch: Epoch, progress: StartProgress) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let is_starting = match &hosted.successor {
            Some(successor) => successor.epoch == epoch,
            None => hosted.status.epoch == epoch && hosted.status.phase == AgentPhase::Starting,
        };
        if !is_starting {
            return;
        }

        if let Some(trial) = &mut hosted.trial
            && is_stack(&hosted.spec)
        {
            trial.access = trial.access.max(Some(progress.access));
        }
        hosted.start = Some(progress);
        self.dirty.insert(name.clone());
    }

    /// Stops the instance of an agent, and starts an instance of `spec` afterwards.
    fn replace_instance(&mut self, now: Now, name: &Name, spec: Arc<AgentSpec>, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let grace = hosted.spec.stop_grace();

        // The old version's crashes don't count against the new one.
        hosted.spec = spec;
        hosted.status.restarts = 0;
        hosted.status.exit_times.clear();

        self.end_instance(now, name, StopReason::Update, Some(PlacementReason::Update), grace, out);
    }

    /// Makes the successor the instance of its agent. The former instance finishes its requests.
    fn switch_to_successor(&mut self, now: Now, name: &Name, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let Some(Successor { spec, epoch, stage, probes }) = hosted.successor.take() else {
            return;
        };
        let SuccessorStage::Running(since) = stage else { return };

        let stops_at = Some(now.at + Self::FINISH_TIME);
        let former = RetiredInstance { stops_at, grace: hosted.spec.stop_grace() };
        self.retired.insert((name.clone(), hosted.status.epoch), former);

        hosted.spec = Arc::clone(&spec);
        hosted.running_since = Some(since);
        hosted.status.epoch = epoch;
        hosted.status.probes = probes;
        hosted.start = None;
        hosted.status.restarts = 0;
        hosted.status.exit_times.clear();
        set_phase(now, hosted, AgentPhase::Running, out);

        // Register the name for the new instance while the old one still has it, so that the
        // service is reachable at every moment.
        out.internal_event(InternalEvent::AgentRunning(spec, epoch));

        // To users, the switch looks like an ordinary stop and start.
        record_exit(name, ExitReason::Stopped, AgentPhase::Stopping, out);
        out.event(EventKind::AgentPlaced { name: name.clone(), reason: PlacementReason::Update });
        out.event(EventKind::AgentStarted { name: name.clone() });
    }

    /// Stops the successor of an instance, if it has one.
    ///
    /// This must happen whenever the current instance ends. Its restart gets a higher epoch than
    /// the successor has, and since epochs must only grow, the successor could never replace it.
    pub(super) fn cancel_successor(&mut self, name: &Name, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let Some(Successor { spec, epoch, stage, .. }) = hosted.successor.take() else {
            return;
        };
        if matches!(stage, SuccessorStage::Ended(_)) {
            return;
        }

        let grace = spec.stop_grace();
        self.retired
            .insert((name.clone(), epoch), RetiredInstance { stops_at: None, grace });
        out.effect(Effect::StopAgent {
            name: name.clone(),
            epoch,
            grace,
            reason: StopReason::UpdateCancelled,
        });
    }

    /// Handles a report of the runner about a successor or a retired instance.
    pub(super) fn on_other_instance(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        report: HostReport,
        out: &mut Outbox,
    ) {
        if let Some(hosted) = self.hosted.get_mut(name)
            && let Some(successor) = &mut hosted.successor
            && successor.epoch == epoch
        {
            successor.stage = match report {
                HostReport::Started => SuccessorStage::Running(now.at),
                HostReport::Exited(exit) => SuccessorStage::Ended(exit),
            };
            self.dirty.insert(name.clone());
            return;
        }

        let has_exited = matches!(report, HostReport::Exited(_));
        if has_exited && self.retired.remove(&(name.clone(), epoch)).is_some() {
            out.internal_event(InternalEvent::AgentGone(name.clone(), epoch));
            self.report_all_stopped(out);
        }
    }

    /// Stops the retired instances that had the time to finish their requests.
    pub(super) fn stop_retired_instances(&mut self, now: Now, out: &mut Outbox) {
        for ((name, epoch), retired) in &mut self.retired {
            if retired.stops_at.is_some_and(|at| at <= now.at) {
                retired.stops_at = None;
                out.effect(Effect::StopAgent {
                    name: name.clone(),
                    epoch: *epoch,
                    grace: retired.grace,
                    reason: StopReason::Update,
                });
            }
        }
    }
}
