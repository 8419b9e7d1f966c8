//! Decisions of this node about its instances during an update.
//!
//! Each instance of a new version has to pass a *trial*: it must start and keep running for a short
//! time. Replicas take their trials in turn, and one failure ends the update. If both versions can
//! share a node, the new instance starts beside the old one as its *successor*, and takes over the
//! name only after its trial.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentSpec, ServiceStatus, image::UpdateMode},
    hlc::Stamp,
    ids::Name,
    time::Instant,
};

use crate::supervision::{
    DecisionInputs, DesiredState, HostedAgent, Successor, SuccessorStage, TRIAL_TIME, TargetChoice,
    Update,
    decision::Decision,
    needs_restart,
    start_failure::start_failure,
    update::{FailedTrial, may_share_node},
};

/// Shortest trial of a newer image in an automatic update. It is long enough for a service that
/// crashes within a minute of each start to do so three times, and thus to count as crashing.
const UNATTENDED_TRIAL_TIME: Duration = Duration::from_mins(3);

/// Step of this node in the update of an instance.
#[derive(Clone, Debug)]
pub(super) enum UpdateStep {
    /// Keeps the instance running under a specification that needs no restart.
    Adopt(Arc<AgentSpec>),
    /// Stops the instance, and then starts one of this specification.
    Replace(Arc<AgentSpec>),
    /// Starts an instance of this specification beside the present one.
    StartSuccessor(Arc<AgentSpec>),
    /// Stops the successor, and keeps the present instance.
    CancelSuccessor,
    /// Passes the name to the successor.
    Switch,
    /// Records that the instance has passed the trial of this update.
    Pass(Stamp),
    /// Ends the update.
    Fail(FailedTrial),
}

impl DecisionInputs<'_> {
    /// Returns the verdict on an instance of the new version, once its trial has ended.
    pub(super) fn judge_trial(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Option<Decision> {
        let update = self.trial_of(desired)?;
        if needs_restart(&hosted.spec, desired.spec) {
            // This instance still runs another version.
            return None;
        }

        let exit = hosted.status.last_exit.as_ref();
        // A backup script that stops a service only delays the verdict.
        let fault = hosted
            .status
            .service_fault
            .as_deref()
            .filter(|text| !text.contains(ServiceStatus::BY_HAND));

        let step = match hosted.status.phase {
            AgentPhase::Starting | AgentPhase::Running | AgentPhase::Migrating
                if fault.is_some() =>
            {
                UpdateStep::Fail(update.verdict(&desired.name, fault.unwrap_or_default()))
            }
            AgentPhase::Running | AgentPhase::Migrating
                if hosted.running_since.is_some_and(|since| self.has_run_long_enough(since))
                    && !self.awaits_late_crash(hosted, &update) =>
            {
                UpdateStep::Pass(update.id)
            }
            AgentPhase::Finished if exit.is_none_or(|exit| exit.reason.is_clean()) => {
                UpdateStep::Pass(update.id)
            }
            AgentPhase::BackingOff | AgentPhase::Failed | AgentPhase::Finished => {
                let reason = exit.map(AgentExit::cause).unwrap_or_default();
                UpdateStep::Fail(update.verdict(&desired.name, &reason))
            }
            AgentPhase::Running
            | AgentPhase::Migrating
            | AgentPhase::Starting
            | AgentPhase::Arriving
            | AgentPhase::Stopping => return None,
        };

        Some(Decision::Update(step))
    }

    /// Ends an update whose version no node can run. The node with the last attempt reports that.
    pub(super) fn judge_unplaced(&self, desired: &DesiredState<'_>) -> Option<Decision> {
        let update = self.trial_of(desired)?;
        let own_failure = start_failure(self.view.gossip, desired, self.me)?;
        let (last_failed_at, exit) = self.failure(desired)?;
        if last_failed_at != own_failure.at {
            return None;
        }

        let verdict = update.verdict(&desired.name, &exit.cause());
        Some(Decision::Update(UpdateStep::Fail(verdict)))
    }

    /// Returns the next step that brings a hosted instance to the version that it should run.
    pub(super) fn advance_update(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Decision {
        let wanted = desired.instance_spec();
        if let Some(successor) = &hosted.successor {
            return self.decide_successor(successor, wanted, desired);
        }

        let is_on_trial = self.trial_of(desired).is_some();
        if Arc::ptr_eq(&hosted.spec, &wanted) || hosted.spec == wanted {
            return if is_on_trial { Decision::Wait } else { Decision::Nothing };
        }

        let phase = hosted.status.phase;
        let stops_for_good = phase == AgentPhase::Stopping && hosted.restart_reason.is_none();
        if phase == AgentPhase::Migrating || stops_for_good {
            return Decision::Nothing;
        }

        let is_outdated = needs_restart(&hosted.spec, &wanted);
        if Update::of(self.view.gossip, &desired.spec.name).is_none() {
            // Without an update, it is the intent's new generation that restarts the instance.
            if is_outdated {
                return Decision::Nothing;
            }

            // An image's first digest is adopted now, or the next would be mistaken for the first.
            return Decision::Update(UpdateStep::Adopt(wanted));
        }

        let runs = phase == AgentPhase::Running;
        if is_outdated && is_on_trial && runs && self.awaits_turn(desired) {
            return Decision::Wait;
        }
        if self.is_refused(desired) {
            return Decision::Stop;
        }

        let step = if !is_outdated {
            UpdateStep::Adopt(wanted)
        } else if runs && may_share_node(&hosted.spec) && may_share_node(&wanted) {
            UpdateStep::StartSuccessor(wanted)
        } else {
            UpdateStep::Replace(wanted)
        };
        Decision::Update(step)
    }

    /// Returns the next step for an instance whose successor has already been started.
    fn decide_successor(
        &self,
        successor: &Successor,
        wanted: Arc<AgentSpec>,
        desired: &DesiredState<'_>,
    ) -> Decision {
        if needs_restart(&successor.spec, &wanted) {
            return Decision::Update(UpdateStep::CancelSuccessor);
        }

        let step = match (&successor.stage, self.trial_of(desired)) {
            (SuccessorStage::Starting, _) => return Decision::Nothing,
            (SuccessorStage::Running(since), Some(_)) if !self.has_run_long_enough(*since) => {
                return Decision::Wait;
            }
            (SuccessorStage::Running(_), _) => UpdateStep::Switch,
            (SuccessorStage::Ended(exit), Some(update)) => {
                UpdateStep::Fail(update.verdict(&desired.name, &exit.cause()))
            }
            // The fallback itself has failed, so the restart rule takes over.
            (SuccessorStage::Ended(_), None) => UpdateStep::Replace(wanted),
        };
        Decision::Update(step)
    }

    /// Returns the update whose trial this instance still has to pass.
    pub(super) fn trial_of(&self, desired: &DesiredState<'_>) -> Option<Update<'_>> {
        Update::of(self.view.gossip, &desired.spec.name)
            .filter(|update| update.is_on_trial(&desired.name))
    }

    fn has_run_long_enough(&self, since: Instant) -> bool {
        self.view.now.at.since(since) >= TRIAL_TIME
    }

    /// Returns `true` during the longer trial of a newer image, in a stack with automatic updates.
    fn awaits_late_crash(&self, hosted: &HostedAgent, update: &Update<'_>) -> bool {
        let spec = update.spec;
        if spec.update_mode() != UpdateMode::Automatic {
            return false;
        }
        let Some(fallback) = update.fallback() else { return false };
        if !spec.runtime.has_newer_image(&fallback.spec.runtime) {
            return false;
        }

        let started = hosted.status.since;
        let now = self.view.now.wall;
        started <= now && now.since(started) < UNATTENDED_TRIAL_TIME
    }

    /// Returns `true` if a replica with a lower number has not passed its trial (S12). A replica
    /// that no node may run does not delay the others.
    fn awaits_turn(&self, desired: &DesiredState<'_>) -> bool {
        let Some(update) = self.trial_of(desired) else { return false };

        update
            .pending()
            .iter()
            .take_while(|name| **name != desired.name)
            .any(|name| self.can_take_turn(name))
    }

    /// Returns `true` if a replica is hosted, or could be placed on some node.
    fn can_take_turn(&self, replica: &Name) -> bool {
        if self.holder(replica).is_some() {
            return true;
        }

        let Some(desired) = self.desired_state(replica) else { return false };
        !matches!(self.choose(&desired, true), TargetChoice::Nowhere(_))
    }
}
