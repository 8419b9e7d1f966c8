//! Carries out the steps of an update on this node; `rollout` decides which step is due.
//!
//! A service can be updated without a gap. An instance of the new version, the successor, starts
//! beside the current instance and later takes over its name. The former instance is then retired:
//! it has a moment to finish its requests before it is stopped.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentPhase, AgentSpec, ExitReason},
    event::{EventKind, PlacementReason},
    ids::{Epoch, Name},
    time::{Instant, Now},
};

use super::instances::{record_exit, set_phase};
use crate::{
    outbox::{Effect, HostReport, InternalEvent, Outbox, StartReason, StopReason},
    records::{SharedKey, SharedValue},
    supervision::{Successor, SuccessorStage, Supervision, rollout::UpdateStep},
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
        out: &mut Outbox,
    ) {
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
                hosted.successor = Some(Successor { spec, epoch, stage: SuccessorStage::Starting });
            }
            UpdateStep::CancelSuccessor => self.cancel_successor(name, out),
            UpdateStep::Switch => self.switch_to_successor(now, name, out),
            UpdateStep::Pass(update) => {
                out.event(EventKind::AgentUpdated { name: name.clone() });
                let value = SharedValue::UpdatePass(Arc::new(update));
                out.write_shared(SharedKey::UpdatePass(name.clone()), value);
            }
            UpdateStep::Fail(failure) => failure.publish(out),
        }

        // No event announces the next step, so look again right away and at the next sweep.
        self.dirty.insert(name.clone());
        self.waiting.insert(name.clone());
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
        let Some(Successor { spec, epoch, stage }) = hosted.successor.take() else {
            return;
        };
        let SuccessorStage::Running(since) = stage else { return };

        let stops_at = Some(now.at + Self::FINISH_TIME);
        let former = RetiredInstance { stops_at, grace: hosted.spec.stop_grace() };
        self.retired.insert((name.clone(), hosted.status.epoch), former);

        hosted.spec = Arc::clone(&spec);
        hosted.running_since = Some(since);
        hosted.status.epoch = epoch;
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
        let Some(Successor { spec, epoch, stage }) = hosted.successor.take() else {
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
