//! Instances of agents on this node: starts, stops and exits.
//!
//! An instance is one run of an agent, identified by its epoch. Supervision asks the runner to
//! start and stop instances, and learns the results from a `HostReport`. After an unexpected exit,
//! the restart rule decides whether the agent restarts, is finished, or is parked as failed because
//! it has exceeded its restart limit. Every change of phase is published to the other members.
//!
//! A *hand-off* moves a running agent to another node. A *successor* is an instance of a new
//! version that runs beside the current one during an update.

use std::{ops::RangeInclusive, sync::Arc, time::Duration};

use covey_cluster_logic::cluster_state::LeaseUpdate;
use covey_types::{
    DurationExt as _,
    agent::{
        AgentExit, AgentPhase, AgentSpec, AgentStatus, ExitConsequence, ExitReason, PartitionClass,
        ProjectHealth, RestartPolicy, StackLease, probe::ProbeStatus, wait::ClientAccess,
    },
    event::{EventKind, PlacementReason},
    ids::{Epoch, Name},
    lease::LockKey,
    time::Now,
};

use super::retries::FailedStart;
use crate::{
    outbox::{
        Effect, HandOffStep, HostReport, InternalEvent, LogEntry, Outbox, StartReason, StopReason,
    },
    records::{NodeRecord, NodeRecordKey},
    supervision::{
        HostedAgent, LocalView, MigrationStage, Supervision, desired_state, needs_restart,
    },
};

impl Supervision {
    /// Delay between two attempts of a parked agent. With its jitter, a program that waits for a
    /// network share runs at most 15 s after the share is mounted.
    const PARKED_DELAY: Duration = Duration::from_secs(10);

    /// Handles the runner's report that an instance has started or exited.
    pub fn on_host(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        report: HostReport,
        out: &mut Outbox,
    ) {
        let hosted = self
            .hosted
            .get_mut(name)
            .filter(|hosted| hosted.status.epoch == epoch);
        let Some(hosted) = hosted else {
            // The report is not about the current instance, but about one that runs beside it.
            self.on_spare_report(name, epoch, &report, out);
            self.on_other_instance(now, name, epoch, report, out);
            return;
        };

        match report {
            HostReport::Started if hosted.status.phase == AgentPhase::Starting => {
                hosted.migration = MigrationStage::None;
                hosted.running_since = Some(now.at);
                hosted.start = None;
                if let Some(trial) = &mut hosted.trial {
                    trial.access = Some(ClientAccess::Open);
                }
                set_phase(now, hosted, AgentPhase::Running, out);

                out.internal_event(InternalEvent::AgentRunning(Arc::clone(&hosted.spec), epoch));
                out.event(EventKind::AgentStarted { name: name.clone() });
                self.clear_start_failures(|agent, _| agent == name, out);
            }
            HostReport::Started => {}
            HostReport::Exited(exit) => {
                // These describe a running instance, and must not carry over to the next one.
                hosted.status.service_fault = None;
                hosted.status.wait = None;
                hosted.start = None;
                hosted.status.needs_data_folder = false;
                hosted.status.probes.clear();
                self.cancel_successor(name, out);
                self.on_exit(now, name, exit, out);
            }
        }

        self.dirty.insert(name.clone());
    }

    /// Handles a report on the health of the containers in a compose project.
    pub(crate) fn on_project_health(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        health: ProjectHealth,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        if hosted.status.epoch != epoch || !hosted.status.phase.is_active() {
            return;
        }

        // An update only succeeds once all containers have been ready for a while without a break,
        // so any other report restarts that clock.
        if health != ProjectHealth::Ready && hosted.running_since.is_some() {
            hosted.running_since = Some(now.at);
        }

        let needs_data_folder = health == ProjectHealth::NeedsDataFolder;
        let fault = match health {
            ProjectHealth::Failing(fault) => Some(fault),
            ProjectHealth::Ready | ProjectHealth::Starting | ProjectHealth::NeedsDataFolder => None,
        };

        let has_changed = fault != hosted.status.service_fault
            || needs_data_folder != hosted.status.needs_data_folder;
        if has_changed {
            hosted.status.service_fault = fault;
            hosted.status.needs_data_folder = needs_data_folder;
            publish_status(name, Some(&hosted.status), out);
            self.dirty.insert(name.clone());
        }
    }

    /// Handles a report on the probes of an instance.
    pub(crate) fn on_probes(
        &mut self,
        name: &Name,
        epoch: Epoch,
        mut probes: Vec<ProbeStatus>,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        for path in probes.iter_mut().filter_map(|probe| probe.path.as_mut()) {
            ProbeStatus::public_path(path).clone_into(path);
        }

        let status = &mut hosted.status;
        if status.epoch == epoch && status.phase.is_active() && status.probes != probes {
            status.probes = probes;
            publish_status(name, Some(&hosted.status), out);
            self.dirty.insert(name.clone());
        }
    }

    /// Handles the exit of an agent's current instance.
    fn on_exit(&mut self, now: Now, name: &Name, exit: AgentExit, out: &mut Outbox) {
        // A retry that fails in the same way as the attempt before it gets no event of its own.
        let mut is_repetition = false;
        if let ExitReason::CannotRun { error } = &exit.reason {
            is_repetition = self
                .start_failures
                .get(name)
                .is_some_and(|last| last.is_retry_of(error));
            self.publish_start_failure(now, name, error.clone(), out);
        }

        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let epoch = hosted.status.epoch;
        if hosted.migration == MigrationStage::Arriving {
            let reason = format!("it did not start there: {}", exit.reason);
            out.internal_event(InternalEvent::ArrivalFailed(name.clone(), epoch, reason));
        }
        if hosted.status.phase == AgentPhase::Migrating {
            out.internal_event(InternalEvent::AgentMakesWay(name.clone(), epoch));
        }
        out.internal_event(InternalEvent::AgentGone(name.clone(), epoch));

        // In the middle of a move, the other node may run the agent, so it is not restarted here.
        if hosted.migration != MigrationStage::None {
            if matches!(exit.reason, ExitReason::StopTimeout { .. }) {
                record_exit(name, exit.reason, AgentPhase::Stopping, out);
            }
            self.remove_hosted(name, out);
            self.report_all_stopped(out);
            return;
        }

        // This node has asked for the exit, either to restart the agent or to give it up.
        if hosted.status.phase == AgentPhase::Stopping {
            record_exit(name, exit.reason, AgentPhase::Stopping, out);
            if let Some(reason) = hosted.restart_reason
                && !self.leaving
            {
                self.start_instance(now, name, reason, out);
            } else {
                self.remove_hosted(name, out);
            }
            self.report_all_stopped(out);
            return;
        }

        // A program that cannot run here has not crashed; the next node is tried instead.
        if matches!(exit.reason, ExitReason::CannotRun { .. }) {
            self.remove_hosted(name, out);
            if !is_repetition {
                record_exit(name, exit.reason, AgentPhase::Failed, out);
            }
            return;
        }

        self.apply_restart_rule(now, name, exit, out);
    }

    /// Restarts, finishes or parks an agent that has exited on its own.
    fn apply_restart_rule(&mut self, now: Now, name: &Name, exit: AgentExit, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        let mut rule = hosted.spec.restart;

        // A hand-off stops a stack before it moves the data. If the hand-off then fails, the stack
        // has to start here again, even if its own policy would treat a clean exit as the end.
        let was_stopped =
            matches!(exit.reason, ExitReason::Stopped | ExitReason::StopTimeout { .. });
        if was_stopped && hosted.spec.home_of_data().is_some() {
            rule.policy = RestartPolicy::Permanent;
        }

        let exit_times = &mut hosted.status.exit_times;
        let consequence = ExitConsequence::from_exit(exit_times, now.wall, &rule, &exit);
        let (next_phase, delay) = match consequence {
            ExitConsequence::Restart(delay) => {
                hosted.status.restarts += 1;
                (AgentPhase::BackingOff, Some(delay))
            }
            ExitConsequence::Finish => (AgentPhase::Finished, None),
            ExitConsequence::Park if hosted.spec.retries_after_failure() => {
                (AgentPhase::Failed, Some(Self::PARKED_DELAY))
            }
            ExitConsequence::Park => (AgentPhase::Failed, None),
        };

        // After a manual restart, the timer of an earlier exit may remain.
        self.restart_timers.retain(|(_, agent)| agent != name);
        if let Some(delay) = delay {
            self.restart_timers
                .insert((now.at + with_jitter(delay, out), name.clone()));
        }

        record_exit(name, exit.reason.clone(), next_phase, out);
        if consequence == ExitConsequence::Park {
            let reason = "keeps crashing, and has reached its restart limit".to_owned();
            out.log(LogEntry::Waits { name: name.clone(), reason });
        }

        if consequence != ExitConsequence::Finish {
            hosted.status.crash_epoch = out.epoch(now);
            // An exit while handling a message is blamed on that message, not on the agent.
            if !exit.handling {
                hosted.crashes = hosted.crashes.saturating_add(1);
            }
        }
        hosted.status.last_exit = Some(exit);
        hosted.status.last_exit_at = Some(now.wall);
        set_phase(now, hosted, next_phase, out);
    }

    /// Handles the end of the delay after an exit.
    pub(super) fn on_restart_due(&mut self, now: Now, name: &Name, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };

        if hosted.status.phase == AgentPhase::BackingOff {
            self.start_instance(now, name, PlacementReason::Restart, out);
        } else if hosted.status.phase == AgentPhase::Failed {
            // A parked agent gets a single attempt. We move all its recorded exits to now, which
            // keeps it at its restart limit, so that another early exit parks it again at once.
            hosted.status.exit_times.fill(now.wall);
            hosted.status.restarts = hosted.status.restarts.saturating_add(1);

            // The conditions for running, such as a majority, are not checked for a parked agent.
            // The agent therefore passes through `BackingOff`, where `reconcile` checks them before
            // the start.
            set_phase(now, hosted, AgentPhase::BackingOff, out);
            let wait = Duration::from_millis(hosted.spec.restart.backoff_ms);
            self.restart_timers.insert((now.at + wait, name.clone()));
            self.dirty.insert(name.clone());
        }
    }

    /// Forgets the exits of agents that have recovered, so that no later instance inherits them.
    pub(super) fn forget_old_exits(&mut self, now: Now, out: &mut Outbox) {
        for (name, hosted) in &mut self.hosted {
            let window = Duration::from_millis(hosted.spec.restart.window_ms);
            let has_recovered = hosted.has_run_for(window.max(HostedAgent::RECOVERY_TIME), now.at);
            if has_recovered && !hosted.status.exit_times.is_empty() {
                hosted.status.exit_times.clear();
                hosted.crashes = 0;
                publish_status(name, Some(&hosted.status), out);
            }
        }
    }

    /// Returns the longest stop timeout of the agents on this node.
    #[must_use]
    pub fn longest_stop_grace(&self) -> Duration {
        self.hosted
            .values()
            .map(|hosted| hosted.spec.stop_grace())
            .max()
            .unwrap_or_default()
    }

    /// Ends an instance that has lost the agent's name, or whose move to this node was cancelled.
    pub(super) fn on_claim_lost(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        reason: StopReason,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get(name) else { return };
        if hosted.status.epoch != epoch {
            return;
        }

        if hosted.migration == MigrationStage::Sent {
            self.stop_after_move(now, name, out);
        } else {
            self.stop(now, name, reason, out);
        }
    }

    /// Stops a service that has moved to another node, now that it has had time to finish its
    /// requests. If the new instance was lost in the meantime, the service keeps running here.
    pub(super) fn on_finished(
        &mut self,
        now: Now,
        name: &Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get(name) else { return };
        let epoch = hosted.status.epoch;

        // If we count as the host again, the new instance is not running. But when our version is
        // outdated, that may only mean that the new instance is restarting for the update.
        let is_outdated = desired_state(view.gossip, name)
            .is_some_and(|desired| needs_restart(&hosted.spec, &desired.instance_spec()));
        let is_replacement_lost =
            !is_outdated && self.host_of(name, view).is_some_and(|(node, _)| node == self.me);

        if is_replacement_lost {
            out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Fails));
        } else {
            self.stop(now, name, StopReason::Moved, out);
        }
    }

    /// Stops an instance whose agent runs on a remote node now. A service first finishes its
    /// requests.
    fn stop_after_move(&mut self, now: Now, name: &Name, out: &mut Outbox) {
        if self.hosted.get(name).is_some_and(|hosted| hosted.spec.may_overlap()) {
            self.finishing
                .entry(name.clone())
                .or_insert(now.at + Self::FINISH_TIME);
        } else {
            self.stop(now, name, StopReason::Moved, out);
        }
    }

    /// Adds an agent to this node and starts it.
    pub(super) fn start(
        &mut self,
        now: Now,
        spec: Arc<AgentSpec>,
        serials: RangeInclusive<u64>,
        reason: PlacementReason,
        out: &mut Outbox,
    ) {
        if self.spares.contains(&spec.name) {
            self.take_over_by_spare(now, &spec, &serials, reason, out);
            return;
        }

        // Going down with its node counts as a crash, which may restart other agents in the same
        // supervision group. Epoch zero means that there was no crash.
        let crash_epoch = if reason == PlacementReason::NodeDown {
            out.epoch(now)
        } else {
            Epoch(0)
        };
        let name = spec.name.clone();
        let status = AgentStatus {
            crash_epoch,
            ..self.initial_status(now, &name, &serials, AgentPhase::Starting)
        };

        self.hosted
            .insert(name.clone(), HostedAgent::new(spec, status, MigrationStage::None));
        self.start_instance(now, &name, reason, out);
    }

    /// Returns the initial status of an agent, whose epoch the caller still has to set.
    ///
    /// The serial number counts requested restarts and moves, and `serials` spans those since a
    /// user last restarted the agent. Crashes on other nodes within that span are carried over, so
    /// that moving an agent does not reset its restart limit.
    pub(super) fn initial_status(
        &self,
        now: Now,
        name: &Name,
        serials: &RangeInclusive<u64>,
        phase: AgentPhase,
    ) -> AgentStatus {
        let mut status = AgentStatus {
            epoch: Epoch(0),
            serial: *serials.end(),
            phase,
            since: now.wall,
            restarts: 0,
            exit_times: Vec::new(),
            crash_epoch: Epoch(0),
            last_exit: None,
            last_exit_at: None,
            service_fault: None,
            wait: None,
            needs_data_folder: false,
            lease: StackLease::Unlimited,
            probes: Vec::new(),
            memory_mib: 0,
        };

        if let Some(ended) = self.ended_agents.get(name)
            && serials.contains(&ended.serial)
        {
            status.restarts = ended.restarts;
            status.exit_times.clone_from(&ended.exit_times);
            // A stored status, or that of another version, may still have output.
            status.last_exit = ended
                .last_exit
                .clone()
                .map(|exit| AgentExit { tail: Vec::new(), ..exit });
            status.last_exit_at = ended.last_exit_at;
        }

        status
    }

    /// Starts the next instance of a hosted agent.
    pub(super) fn start_instance(
        &mut self,
        now: Now,
        name: &Name,
        reason: PlacementReason,
        out: &mut Outbox,
    ) {
        let token = self.agent_leases.token(name, now.at);
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };

        // An exclusive agent runs only under a lease, and without a token we don't have one.
        if hosted.spec.class == PartitionClass::Exclusive && token.is_none() {
            self.remove_hosted(name, out);
            return;
        }

        hosted.restart_reason = None;
        hosted.status.epoch = out.epoch(now);
        let is_retry = self.start_failures.get(name).is_some_and(FailedStart::is_offered);
        if !is_retry {
            out.event(EventKind::AgentPlaced { name: name.clone(), reason });
        }

        let epoch = hosted.status.epoch;
        self.tcp_ports.close(&hosted.spec, out);
        out.effect(Effect::StartAgent {
            spec: Arc::clone(&hosted.spec),
            epoch,
            token,
            reason: StartReason::Placed(reason),
        });
        set_phase(now, hosted, AgentPhase::Starting, out);

        if hosted.spec.keeps_state() {
            out.internal_event(InternalEvent::AgentAwaitsData(Arc::clone(&hosted.spec), epoch));
        }
    }

    /// Stops an agent, and gives it up.
    pub(super) fn stop(&mut self, now: Now, name: &Name, reason: StopReason, out: &mut Outbox) {
        let Some(hosted) = self.hosted.get(name) else { return };
        let grace = hosted.spec.stop_grace();
        let no_restart = None;
        self.end_instance(now, name, reason, no_restart, grace, out);
    }

    /// Replaces the instance of an agent by one of `spec`, on request of a user.
    pub(super) fn renew(
        &mut self,
        now: Now,
        name: &Name,
        spec: Arc<AgentSpec>,
        serial: u64,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };

        // The old instance stops by its own specification.
        let grace = hosted.spec.stop_grace();
        hosted.spec = spec;
        hosted.status.serial = serial;

        // A restart by a user forgives all earlier crashes.
        hosted.status.restarts = 0;
        hosted.crashes = 0;
        hosted.status.exit_times.clear();

        let restart_reason = Some(PlacementReason::Requested);
        self.end_instance(now, name, StopReason::Outdated, restart_reason, grace, out);
    }

    /// Ends the instance of an agent on this node. With a `restart_reason`, a new instance starts
    /// here afterwards.
    pub(super) fn end_instance(
        &mut self,
        now: Now,
        name: &Name,
        reason: StopReason,
        restart_reason: Option<PlacementReason>,
        grace: Duration,
        out: &mut Outbox,
    ) {
        self.cancel_successor(name, out);
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        hosted.restart_reason = restart_reason;

        let epoch = hosted.status.epoch;
        match hosted.status.phase {
            AgentPhase::Arriving => {
                out.internal_event(InternalEvent::AgentGone(name.clone(), epoch));
                out.effect(Effect::StopAgent { name: name.clone(), epoch, grace, reason });
            }
            AgentPhase::Starting | AgentPhase::Running | AgentPhase::Migrating => {
                let is_move = matches!(
                    reason,
                    StopReason::Outdated
                        | StopReason::NotPermitted
                        | StopReason::Moved
                        | StopReason::Released(_)
                );
                if is_move || restart_reason.is_some() {
                    out.internal_event(InternalEvent::AgentMakesWay(name.clone(), epoch));
                }
                out.internal_event(InternalEvent::AgentGone(name.clone(), epoch));

                // During an update, a stack leaves its containers to the next instance.
                let is_update = restart_reason == Some(PlacementReason::Update);
                if is_update && hosted.spec.outlives_node() {
                    out.effect(Effect::DetachAgent { name: name.clone(), epoch, grace });
                } else {
                    out.effect(Effect::StopAgent { name: name.clone(), epoch, grace, reason });
                }
                set_phase(now, hosted, AgentPhase::Stopping, out);
            }
            AgentPhase::Stopping => {}
            // No program is running, so there is no exit to wait for.
            AgentPhase::BackingOff | AgentPhase::Finished | AgentPhase::Failed => {
                if let Some(reason) = restart_reason {
                    self.start_instance(now, name, reason, out);
                } else {
                    self.remove_hosted(name, out);
                    self.report_all_stopped(out);
                }
            }
        }
    }

    /// Handles the grant or loss of an exclusive agent's lease. `claim` identifies our request.
    pub(crate) fn on_lease_update(
        &mut self,
        now: Now,
        name: &Name,
        claim: Epoch,
        lease_update: LeaseUpdate,
        out: &mut Outbox,
    ) {
        if !self.agent_leases.on_lease_update(name, claim, lease_update) {
            return;
        }

        match lease_update {
            LeaseUpdate::Lost { .. } if self.hosted.contains_key(name) => {
                self.stop_without_lease(now, name, out);
            }
            // The next sweep requests the lease again.
            LeaseUpdate::Lost { .. } => {}
            LeaseUpdate::Granted { .. } if self.leaving && !self.hosted.contains_key(name) => {
                self.release(name, out);
            }
            LeaseUpdate::Granted { .. } => {
                self.dirty.insert(name.clone());
            }
        }
    }

    /// Stops the exclusive agents whose leases are about to expire.
    pub(super) fn stop_expiring_agents(&mut self, now: Now, out: &mut Outbox) {
        let expired: Vec<Name> = self.agent_leases.expired(now.at).cloned().collect();
        for name in expired {
            self.stop_without_lease(now, &name, out);
        }
    }

    /// Stops an exclusive agent that has lost its lease, if it runs or is about to restart.
    fn stop_without_lease(&mut self, now: Now, name: &Name, out: &mut Outbox) {
        let live_phases = [
            AgentPhase::Starting,
            AgentPhase::Running,
            AgentPhase::Migrating,
            AgentPhase::BackingOff,
        ];
        if self
            .hosted
            .get(name)
            .is_some_and(|hosted| live_phases.contains(&hosted.status.phase))
        {
            self.stop(now, name, StopReason::LeaseLost, out);
        }
        self.dirty.insert(name.clone());
    }

    /// Removes an ended agent from this node.
    fn remove_hosted(&mut self, name: &Name, out: &mut Outbox) {
        self.hosted.remove(name);
        self.finishing.remove(name);
        self.dirty.insert(name.clone());
        publish_status(name, None, out);
        self.release(name, out);
    }

    /// Releases the lease of an exclusive agent, so that a different node may run the agent.
    pub(super) fn release(&mut self, name: &Name, out: &mut Outbox) {
        if let Some(claim) = self.agent_leases.release(name) {
            out.effect(Effect::Release { lock: LockKey::agent(name.clone()), claim });
        }
    }

    /// Starts no further agents, and reports when the last agent has stopped.
    pub fn leave(&mut self, out: &mut Outbox) {
        self.leaving = true;
        self.report_all_stopped(out);
    }

    /// Handles a stage of an agent's hand-off to a remote node.
    pub(super) fn on_hand_off(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        step: HandOffStep,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        if hosted.status.epoch != epoch {
            return;
        }

        match (step, hosted.status.phase) {
            (HandOffStep::Begins, AgentPhase::Running) => {
                set_phase(now, hosted, AgentPhase::Migrating, out);
                self.cancel_successor(name, out);
            }
            (HandOffStep::Sent, AgentPhase::Migrating) => hosted.migration = MigrationStage::Sent,
            (HandOffStep::Fails, AgentPhase::Migrating) => {
                hosted.migration = MigrationStage::None;
                set_phase(now, hosted, AgentPhase::Running, out);
            }
            (HandOffStep::Done, _) => self.stop_after_move(now, name, out),
            (HandOffStep::Begins | HandOffStep::Sent | HandOffStep::Fails, _) => {}
        }
    }

    /// Prepares an instance for an agent that moves to this node.
    pub(super) fn on_incoming_agent(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        serial: u64,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let is_here = self.hosted.contains_key(name) || self.spares.contains(name);
        let spec = match desired_state(view.gossip, name) {
            Some(desired) if !is_here => desired.instance_spec(),
            // The agent has been removed, or already has an instance on this node.
            _ => {
                out.internal_event(InternalEvent::AgentGone(name.clone(), epoch));
                return;
            }
        };

        // A hand-off keeps the serial number, so only the crashes of that serial number carry over.
        let serials = serial..=serial;
        let status =
            AgentStatus { epoch, ..self.initial_status(now, name, &serials, AgentPhase::Arriving) };

        self.tcp_ports.close(&spec, out);
        out.effect(Effect::StartAgent {
            spec: Arc::clone(&spec),
            epoch,
            token: None,
            reason: StartReason::HandOff,
        });

        let hosted = HostedAgent::new(spec, status, MigrationStage::Arriving);
        publish_status(name, Some(&hosted.status), out);
        self.hosted.insert(name.clone(), hosted);
    }

    /// Handles the arrival of the state that an instance waits for.
    pub(super) fn on_state_arrived(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        out: &mut Outbox,
    ) {
        let Some(hosted) = self.hosted.get_mut(name) else {
            return;
        };
        if hosted.status.epoch != epoch || hosted.status.phase != AgentPhase::Arriving {
            return;
        }

        set_phase(now, hosted, AgentPhase::Starting, out);

        // An instance without a state to restore is running already. We ignored the runner's report
        // of its start while it was `Arriving`, so we repeat that report now.
        if !hosted.spec.hands_over_state() {
            self.on_host(now, name, epoch, HostReport::Started, out);
        }
    }

    /// Lets the shutdown of this node proceed, if no instance is left to stop.
    pub(super) fn report_all_stopped(&self, out: &mut Outbox) {
        if !self.leaving {
            return;
        }

        // Kept stacks go on running without the node, so the shutdown does not wait for them.
        let has_only_kept_stacks = self.hosted.keys().all(|name| self.stacks.kept.contains(name));
        if has_only_kept_stacks && self.retired.is_empty() {
            out.internal_event(InternalEvent::AllStopped);
        }
    }
}

/// Varies a delay by up to a quarter in either direction, so that agents that failed together do
/// not restart together.
fn with_jitter(wait: Duration, out: &mut Outbox) -> Duration {
    let micros = wait.saturating_micros();
    let jitter = out.random_below(micros / 2 + 1);
    Duration::from_micros((micros - micros / 4).saturating_add(jitter))
}

/// Records the event of an exit, after which the agent enters the phase `next`.
pub(super) fn record_exit(name: &Name, reason: ExitReason, next: AgentPhase, out: &mut Outbox) {
    out.event(EventKind::AgentExited { name: name.clone(), reason, next });
}

/// Changes the phase of an agent, and publishes its status.
pub(super) fn set_phase(now: Now, hosted: &mut HostedAgent, phase: AgentPhase, out: &mut Outbox) {
    hosted.status.phase = phase;
    hosted.status.since = now.wall;
    publish_status(&hosted.spec.name, Some(&hosted.status), out);
}

/// Publishes the status of an agent on this node; `None` withdraws it.
pub(super) fn publish_status(name: &Name, status: Option<&AgentStatus>, out: &mut Outbox) {
    let value = status.map(|status| NodeRecord::Agent(Arc::new(status.clone())));
    out.publish_record(NodeRecordKey::Agent(name.clone()), value);
}
