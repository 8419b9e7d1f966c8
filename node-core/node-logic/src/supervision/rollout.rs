//! Decisions of this node about its instances during an update.
//!
//! Each instance of a new version has to pass a *trial*: it must start and keep running for a short
//! time. Replicas take their trials in turn. One failure ends the update, and brings back the last
//! good version, the *fallback*. If both versions can share a node, the new instance starts beside
//! the old one as its *successor*, and takes over the name only after its trial.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentExit, AgentPhase, AgentSpec, ServiceStatus,
        image::UpdateMode,
        wait::{AgentWait, UpdateDecision, WaitPlan},
    },
    hlc::Stamp,
    ids::Name,
    time::Instant,
};

use crate::{
    outbox::StopReason,
    supervision::{
        DecisionInputs, DesiredState, HostedAgent, Successor, SuccessorStage, TRIAL_TIME,
        TargetChoice, Update,
        decision::Decision,
        needs_restart, rollback_without_files,
        start_failure::start_failure,
        trial::failed_check,
        update::{FailedTrial, may_share_node},
    },
};

/// Length of the trial when an automatic update installs a newer image. A service counts as failing
/// after three crashes, so this catches one that crashes up to a minute after each start.
const UNATTENDED_TRIAL_TIME: Duration = Duration::from_mins(3);

/// Step of this node in the update of an instance.
#[derive(Clone, Debug)]
pub(super) enum UpdateStep {
    /// Keeps the instance running under a specification that needs no restart.
    Adopt(Arc<AgentSpec>),
    /// Stops the instance, and then starts one of this specification.
    Replace(Arc<AgentSpec>),
    /// Starts an instance of this specification beside the current one.
    StartSuccessor(Arc<AgentSpec>),
    /// Stops the successor, and keeps the current instance.
    CancelSuccessor,
    /// Passes the name to the successor.
    Switch,
    /// Records that the instance has passed the trial of this update.
    Pass(Stamp),
    /// Ends the update.
    Fail(FailedTrial),
    /// Publishes the wait for the instance, or its end.
    Explain(Option<Box<AgentWait>>),
}

impl DecisionInputs<'_> {
    /// Returns the verdict on an instance of the new version, once its trial has ended.
    pub(super) fn judge_trial(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Option<Decision> {
        let update = self.trial_of(desired)?;
        let wait = self.trial_wait(hosted, desired, &update);
        if let Some(reason) = self.reason_to_go_back(hosted, &update, wait.as_ref()) {
            return Some(Decision::Update(UpdateStep::Fail(
                update.verdict(&desired.name, &reason),
            )));
        }
        if needs_restart(&hosted.spec, desired.spec) {
            // This instance still runs another version.
            return None;
        }

        let exit = hosted.status.last_exit.as_ref();
        // A service that was stopped by hand, say by a backup script, does not fail the trial.
        let fault = hosted.status.service_fault.as_deref().filter(|text| {
            !text.contains(ServiceStatus::BY_HAND) && failed_check(hosted).is_none()
        });

        let step = match hosted.status.phase {
            AgentPhase::Starting | AgentPhase::Running | AgentPhase::Migrating
                if fault.is_some() =>
            {
                UpdateStep::Fail(update.verdict(&desired.name, fault.unwrap_or_default()))
            }
            AgentPhase::Running | AgentPhase::Migrating
                if hosted
                    .running_since
                    .is_some_and(|since| self.has_run_long_enough(since))
                    && wait
                        .as_ref()
                        .is_none_or(|wait| holds_writes_in_vain(wait, desired.spec))
                    && !self.is_in_extended_trial(hosted, &update) =>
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

    /// Returns the reason to end an update whose new version has not crashed.
    fn reason_to_go_back(
        &self,
        hosted: &HostedAgent,
        update: &Update<'_>,
        wait: Option<&AgentWait>,
    ) -> Option<String> {
        if matches!(update.decision(), Some((UpdateDecision::Back, _))) {
            // A replica that awaits its turn leaves the verdict to the one that knows the reason.
            return match wait {
                Some(wait) => Some(wait.reason.as_str().to_owned()),
                None if update.pending().first() == Some(&hosted.spec.name) => {
                    Some("cancelled on request".to_owned())
                }
                None => None,
            };
        }

        // The runner ends a start that has timed out, and adds the last output to its reason.
        let wait = wait.filter(|wait| wait.is_probe || failed_check(hosted).is_some())?;
        let is_due = wait.plan == WaitPlan::GoBack && wait.until? <= self.view.now.wall;
        is_due.then(|| wait.reason.as_str().to_owned())
    }

    /// Replaces a decision that does nothing by the publication of a changed wait.
    pub(super) fn explain_wait(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
        decision: Decision,
    ) -> Decision {
        if !matches!(decision, Decision::Nothing | Decision::Wait) {
            return decision;
        }

        let wait = self.wait_to_publish(hosted, desired);
        if wait == hosted.status.wait {
            decision
        } else {
            Decision::Update(UpdateStep::Explain(wait))
        }
    }

    /// Fails an update if no node can run the new version. Only the node that tried last reports
    /// this, so that it is reported once.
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
        let new_spec = desired.instance_spec();
        if let Some(successor) = &hosted.successor {
            return self.decide_successor(hosted, successor, new_spec, desired);
        }

        let is_on_trial = self.trial_of(desired).is_some();
        if Arc::ptr_eq(&hosted.spec, &new_spec) || hosted.spec == new_spec {
            return if is_on_trial { Decision::Wait } else { Decision::Nothing };
        }

        let phase = hosted.status.phase;
        let stops_for_good = phase == AgentPhase::Stopping && hosted.restart_reason.is_none();
        if phase == AgentPhase::Migrating || stops_for_good {
            return Decision::Nothing;
        }

        let is_outdated = needs_restart(&hosted.spec, &new_spec);
        if Update::of(self.view.gossip, &desired.spec.name).is_none() {
            // The specification was changed without an update. In that case the command has also
            // requested an ordinary restart, which is handled elsewhere.
            if is_outdated {
                return Decision::Nothing;
            }

            // Recording an image's digest for the first time needs no restart. We must adopt it
            // anyway, or a later change of the digest would also look like the first one.
            return Decision::Update(UpdateStep::Adopt(new_spec));
        }

        let runs = phase == AgentPhase::Running;
        if is_outdated && is_on_trial && runs && self.awaits_turn(desired) {
            return Decision::Wait;
        }

        // The running version fits the files here. It stays until we know whose files continue.
        if is_outdated && runs && rollback_without_files(&desired.name, self.view).is_some() {
            return Decision::Wait;
        }

        if self.is_refused(desired) {
            return Decision::Stop(StopReason::NotPermitted);
        }

        let step = if !is_outdated {
            UpdateStep::Adopt(new_spec)
        } else if runs && may_share_node(&hosted.spec) && may_share_node(&new_spec) {
            UpdateStep::StartSuccessor(new_spec)
        } else {
            UpdateStep::Replace(new_spec)
        };
        Decision::Update(step)
    }

    /// Returns the next step for an instance whose successor has already been started.
    fn decide_successor(
        &self,
        hosted: &HostedAgent,
        successor: &Successor,
        new_spec: Arc<AgentSpec>,
        desired: &DesiredState<'_>,
    ) -> Decision {
        // The desired version has changed again since the successor was started.
        if needs_restart(&successor.spec, &new_spec) {
            return Decision::Update(UpdateStep::CancelSuccessor);
        }

        let step = match (&successor.stage, self.trial_of(desired)) {
            (SuccessorStage::Starting, _) => return Decision::Nothing,
            (SuccessorStage::Running(since), Some(update))
                if !self.has_run_long_enough(*since)
                    || self.trial_wait(hosted, desired, &update).is_some() =>
            {
                return Decision::Wait;
            }
            (SuccessorStage::Running(_), _) => UpdateStep::Switch,
            (SuccessorStage::Ended(exit), Some(update)) => {
                UpdateStep::Fail(update.verdict(&desired.name, &exit.cause()))
            }
            // We were already returning to the fallback, so there is nothing further to go back to.
            // Make it the regular instance, whose crashes the ordinary restart rule handles.
            (SuccessorStage::Ended(_), None) => UpdateStep::Replace(new_spec),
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
    fn is_in_extended_trial(&self, hosted: &HostedAgent, update: &Update<'_>) -> bool {
        let spec = update.spec;
        // With synchronous replication, the clients' writes wait for the end of the trial.
        if spec.update_mode() != UpdateMode::Automatic || spec.is_synchronous() {
            return false;
        }
        let Some(fallback) = update.fallback() else {
            return false;
        };
        if !spec.runtime.has_newer_image(&fallback.spec.runtime) {
            return false;
        }

        let started = hosted.status.since;
        let now = self.view.now.wall;
        started <= now && now.since(started) < UNATTENDED_TRIAL_TIME
    }

    /// Returns `true` if a replica with a lower number has not passed its trial yet. A replica
    /// that no node may run does not delay the others.
    fn awaits_turn(&self, desired: &DesiredState<'_>) -> bool {
        let Some(update) = self.trial_of(desired) else {
            return false;
        };

        update
            .pending()
            .iter()
            .take_while(|name| **name != desired.name)
            .any(|name| self.can_take_turn(name))
    }

    /// Returns `true` if a replica is hosted, or could be placed on some node.
    fn can_take_turn(&self, replica: &Name) -> bool {
        if self.host_of(replica).is_some() {
            return true;
        }

        let Some(desired) = self.desired_state(replica) else {
            return false;
        };

        // Replicas are placed by a single member, the steward. Predict what it would choose.
        let as_steward = true;
        !matches!(self.choose(&desired, as_steward), TargetChoice::Nowhere(_))
    }
}

/// Returns `true` if a trial with synchronous replication would now ask a person about a probe
/// that the previous version did not pass either. Writes are not confirmed during a trial, so it
/// passes instead. The person can still roll the update back.
fn holds_writes_in_vain(wait: &AgentWait, spec: &AgentSpec) -> bool {
    // The trial of an agent with a state holds nothing back, because it is never undone.
    let holds_writes = spec.is_synchronous() && !spec.handoff.state;
    holds_writes && wait.plan == WaitPlan::AskAboutProbe && wait.until.is_none()
}
