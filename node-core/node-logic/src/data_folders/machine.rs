//! State machine of the data service, which reconciles this node's catalogs with the members'.
//!
//! The *host* is the part of the node that owns the files. It reports a *catalog* of each agent's
//! folder and snapshots, and this service publishes a summary of it as a *record*. Inputs mark
//! agents as dirty, and `advance` then decides what the host has to fetch, snapshot or delete.
//!
//! # Terms
//!
//! - The *lineage* combines the records of all members. Its *gate* says who may start the agent.
//! - The *primary* is the node that used the folder last. The folder is *open* while it may have
//!   changes that are in no snapshot, and *closed* after its final snapshot.
//! - A *tip* is a snapshot without a descendant. The *head* is the tip that the agent continues
//!   from, and tips that have diverged from it are *conflicts*.
//! - The *keepers* of a tip are the two nodes that are meant to store it.
//! - A *trial* is the first run of a new version after an update. If it fails, its changes to the
//!   data are undone.
//! - A member is *present* while it is online, and *absent* otherwise.

mod copies;
mod loss;
mod originals;
mod synchronous;
mod unattended;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    ContentId,
    agent::{
        AgentPhase, AgentSpec, AgentState, Catalog, DataLoss, DataOperation, DataOutcome,
        DataReport, DataStart, PrimaryState, Version,
    },
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    limits::TIMER_SLACK,
    time::{Instant, Now},
};

use crate::{
    data_folders::{
        DataRisk, DataStatus, DataWait, ReplicationStatus,
        local::LocalData,
        replacement, rollback,
        standby::{deletable_folder, keepers, obsolete_snapshots},
        status::is_only_on,
        takeover::{LossEvidence, refutation, verdict, with_state},
    },
    membership::Loss,
    outbox::{
        Effect, HandOffStep, InternalEvent, Liveness, LogEntry, Outbox, StopReason, TakeoverDelay,
    },
    records::{NodeRecord, NodeRecordKey, SharedKey},
    supervision::{
        DataGate, DesiredState, Lineage, LocalView, Supervision, Update, data_record,
        desired_state, is_data_final, lease_hold, needs_restart, open_order,
        placement::PlacementCandidate, primary_loss, status_of, step_down, stored_agent,
        versions_of,
    },
};

/// Data of all agents that this node stores or knows of.
#[derive(Debug)]
pub struct DataService {
    me: NodeId,
    agents: BTreeMap<Name, LocalData>,
    /// Agents to evaluate.
    dirty: BTreeSet<Name>,
    /// Members whose records this node has synchronized since they last came online, and since this
    /// node last woke from sleep.
    synced: BTreeSet<NodeId>,
    /// `true` from a sweep until its evaluations are done.
    is_sweeping: bool,
    /// Time at which the next sweep is due.
    sweep_at: Instant,
    /// Time from which a sweep measures the lag of the copies on this node.
    measure_at: Instant,
}

/// Inputs of the evaluation of one agent.
struct Evaluation<'a> {
    me: NodeId,
    name: &'a Name,
    /// Desired state; `None` for an agent that was removed, or has no data.
    desired: Option<DesiredState<'a>>,
    lineage: Lineage<'a>,
    /// Whether this node has synchronized its records with the primary; see
    /// [`LossEvidence::is_informed`].
    is_informed: bool,
    candidates: &'a [PlacementCandidate<'a>],
    view: LocalView<'a>,
}

impl DataService {
    /// Interval of a sweep, which evaluates all agents. Waits and ages thus have a precision of one
    /// second.
    const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
    /// Time that the last snapshot of a stopped agent gets to reach a second node, before the
    /// missing copy is reported as a risk.
    const COPY_GRACE: Duration = Duration::from_secs(30);
    /// Time that an automatic takeover gets to begin once it is permitted. After this time, the
    /// status reports that the agent waits.
    const TAKEOVER_GRACE: Duration = Duration::from_secs(5);

    /// Creates the service with the catalogs on the disk.
    #[must_use]
    pub fn new(now: Now, me: NodeId, catalogs: Vec<(Name, Arc<Catalog>)>) -> Self {
        let agents: BTreeMap<Name, LocalData> = catalogs
            .into_iter()
            .map(|(name, catalog)| (name, LocalData::new(now.at, catalog)))
            .collect();
        let dirty = agents.keys().cloned().collect();

        Self {
            me,
            agents,
            dirty,
            synced: BTreeSet::new(),
            is_sweeping: false,
            sweep_at: now.at,
            measure_at: now.at,
        }
    }

    /// Publishes the catalogs on the disk, before any agent is placed.
    pub fn begin(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        // Agents without a catalog may need tracking too: their files may be about to be replaced,
        // or they may have been created with files that no member has reported yet.
        for (key, _) in view.gossip.shared().iter() {
            if let SharedKey::Replacement(name) = key {
                self.mark_dirty(view.now, name);
            } else if let SharedKey::Spec(name) = key {
                self.expect_first_data(name, view);
            }
        }

        for (name, local) in &self.agents {
            publish(name, local, out);
        }
    }

    /// Handles a report of the host.
    pub fn on_report(&mut self, now: Now, name: &Name, report: DataReport, out: &mut Outbox) {
        if let DataOutcome::HistoryShed(count) = report.outcome {
            out.event(EventKind::DataHistoryShed { name: name.clone(), count });
        }

        if report.outcome == DataOutcome::Committed
            && let Some(local) = self.agents.get_mut(name)
        {
            local.on_commit(report.catalog);
            return;
        }

        let local = self.mark_dirty(now, name);
        if let DataOutcome::Scanned { began } = report.outcome
            && let Some(folder) = &report.catalog.folder
        {
            local.meter.on_scanned(now, began, &folder.version);
        }

        local.apply_commits(now.at);
        local.on_report(now.at, report);
        publish(name, local, out);
    }

    /// Records the damaged trees of the blob store. The next sweep publishes any damage to a tip,
    /// that is, to a snapshot without a descendant.
    pub fn on_damage(&mut self, damaged: &[ContentId]) {
        for local in self.agents.values_mut() {
            damaged.clone_into(&mut local.damaged);
        }
    }

    /// Marks an agent for evaluation and returns its data, which is created if the agent is new.
    pub(super) fn mark_dirty(&mut self, now: Now, name: &Name) -> &mut LocalData {
        self.dirty.insert(name.clone());
        self.agents
            .entry(name.clone())
            .or_insert_with(|| LocalData::new(now.at, Arc::default()))
    }

    /// Starts to track the instances of an agent that was created with files, so that a wait for
    /// these files is reported.
    fn expect_first_data(&mut self, name: &Name, view: LocalView<'_>) {
        if let Some((spec, intent)) = stored_agent(view.gossip, name)
            && intent.has_first_data
        {
            for instance in spec.instances() {
                self.mark_dirty(view.now, &instance);
            }
        }
    }

    /// Handles an event of another service.
    pub fn on_internal_event(
        &mut self,
        event: &InternalEvent,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        match event {
            InternalEvent::RecordChanged(node, NodeRecordKey::Data(name))
                if *node != self.me || self.agents.contains_key(name) =>
            {
                self.mark_dirty(view.now, name);
            }
            InternalEvent::RecordChanged(_, NodeRecordKey::Agent(name))
            | InternalEvent::SharedChanged(
                SharedKey::Intent(name) | SharedKey::Amendment(name) | SharedKey::Discarded(name),
            ) if self.agents.contains_key(name) => {
                self.dirty.insert(name.clone());
            }
            InternalEvent::SharedChanged(SharedKey::Replacement(name))
            | InternalEvent::ConversionWaits(name) => {
                self.mark_dirty(view.now, name);
            }
            InternalEvent::SharedChanged(SharedKey::Spec(name) | SharedKey::Intent(name)) => {
                self.expect_first_data(name, view);
            }

            InternalEvent::AgentAwaitsData(spec, epoch) => {
                self.provide_data(spec, *epoch, view, out);
            }

            InternalEvent::HandOff(name, _, HandOffStep::Sent) if has_state(name, view) => {
                self.mark_dirty(view.now, name).replicator.on_handed_off();
            }

            InternalEvent::Synced(node) => {
                self.synced.insert(*node);
            }
            InternalEvent::LivenessChanged(node, liveness) => {
                // The records of a member that returns may have changed during its absence.
                if *liveness == Liveness::Present {
                    self.synced.remove(node);
                }

                self.dirty.extend(self.agents.keys().cloned());
            }
            InternalEvent::Resumed => {
                // This node has slept: its records may be old, and sleep does not count as waiting.
                self.synced.clear();
                for local in self.agents.values_mut() {
                    local.on_resumed();
                }
            }
            _ => {}
        }
    }

    /// Passes the agent's data to an instance that starts here.
    ///
    /// An instance that restarts does not go through placement again. By now, this node may no
    /// longer be allowed to start the agent, or the agent's specification may have changed. In that
    /// case the instance gets no data, and supervision is told to give it up.
    fn provide_data(
        &mut self,
        spec: &AgentSpec,
        epoch: Epoch,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let name = &spec.name;
        let lineage = Lineage::of(name, view);
        let Some(start) = self.plan_start(spec, &lineage, view, out) else {
            out.internal_event(InternalEvent::AgentReleased(
                name.clone(),
                StopReason::DataWithheld,
            ));
            return;
        };

        self.record_failover(name, &start, &lineage, view, out);

        let state = Some(AgentState::from(&start));
        out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state });
    }

    /// Returns the data with which an instance starts here; `None` if it must not start.
    ///
    /// If the state of the data makes an update impossible, the failure of the update is published.
    fn plan_start(
        &self,
        spec: &AgentSpec,
        lineage: &Lineage<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Option<DataStart> {
        let name = &spec.name;
        let desired = desired_state(view.gossip, name)?;
        if needs_restart(spec, desired.spec) {
            return None;
        }

        // A stack's containers may still be running, after a restart of this node or during an
        // update. The new instance then continues in the open folder that they use.
        let is_continued = spec.outlives_node() && lineage.gate() == DataGate::Closing(self.me);
        let mut start = if is_continued {
            lineage.continuation_on(self.me)?
        } else {
            lineage.start_on(self.me)?
        };

        if let Some(update) = Update::of(view.gossip, &desired.spec.name) {
            update.prepare_data(view.now.wall, name, &mut start);
            if spec.handoff.state {
                update.keep_state(lineage, &mut start);
            }
            update.label_late_data(view.now.wall, lineage, &mut start);
            if rollback::cancel_if_lost(name, &start, lineage, view, out) {
                return None;
            }

            // A trial could not be undone if the folder has changes that are in no snapshot.
            let has_unsaved_changes = lineage.gate() != DataGate::Open;
            if start.trial.is_some() && has_unsaved_changes && !is_continued {
                update
                    .verdict(name, "not started, because snapshots of its data fail")
                    .publish(out);
                return None;
            }

            // A failed trial has to be undone, but its changes are in no snapshot, so the undo
            // would destroy them. Asking for an undo without a snapshot makes the host refuse the
            // start.
            if has_unsaved_changes
                && let Some(local) = self.agents.get(name)
                && let Some(trial) = local.catalog.trial
                && update.undoes(name, trial.update)
            {
                start.snapshot = None;
                start.undoes_trial = true;
            }

            // An undo needs a final snapshot, and all containers have to stop for that. So the
            // instance cannot continue with the running ones.
            if is_continued && start.undoes_trial {
                return None;
            }
        }

        adopt_written_files(&mut start, &desired, view);
        Some(start)
    }

    /// Marks all agents for evaluation when a sweep is due.
    pub fn on_timeout(&mut self, now: Now) {
        if self.sweep_at <= now.at {
            self.sweep_at = now.at + Self::SWEEP_INTERVAL;
            self.is_sweeping = true;
            for local in self.agents.values_mut() {
                local.apply_commits(now.at);
            }
            self.dirty.extend(self.agents.keys().cloned());
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        if self.agents.is_empty() {
            None
        } else {
            Some(self.sweep_at + TIMER_SLACK)
        }
    }

    /// Evaluates the agents whose data may have changed.
    pub fn advance(&mut self, supervision: &Supervision, view: LocalView<'_>, out: &mut Outbox) {
        self.return_leases(supervision, view, out);

        let is_sweeping = std::mem::take(&mut self.is_sweeping);
        if self.dirty.is_empty() {
            return;
        }

        let me = self.me;
        let candidates = supervision.candidates(view);
        let dirty = std::mem::take(&mut self.dirty);
        let mut unsynced_primaries = BTreeSet::new();
        let is_measuring = is_sweeping && self.measure_at <= view.now.at;
        let mut lag_requests = loss::LagRequests::new();

        for name in &dirty {
            let Some(local) = self.agents.get_mut(name) else {
                continue;
            };
            let desired =
                desired_state(view.gossip, name).filter(|desired| desired.spec.keeps_state());
            let lineage = Lineage::of(name, view);

            let primary = lineage.primary().map(|primary| primary.node);
            let is_informed = primary.is_some_and(|node| self.synced.contains(&node));
            if is_sweeping
                && !is_informed
                && let Some(node) = primary
                && node != me
            {
                unsynced_primaries.insert(node);
            }

            let evaluation = Evaluation {
                me,
                name,
                desired,
                lineage,
                is_informed,
                candidates: &candidates,
                view,
            };
            evaluation.update_local(local);
            evaluation.replicate(local, supervision, out);
            evaluation.account_for_loss(local, out);
            if is_measuring {
                evaluation.measure_lag(local, &mut lag_requests);
            }

            // Just after a start or a sleep, this node may have outdated records. It makes no
            // decisions until it has settled, that is, has had the chance to catch up.
            if supervision.is_settled() && !supervision.is_leaving() {
                evaluation.decide_primary(local, is_sweeping, out);
                evaluation.continue_unattended(local, out);
            }
            evaluation.request_operations(local, supervision, out);
            if supervision.is_settled() {
                replacement::advance(me, name, local, &evaluation.lineage, view, out);
                rollback::cancel_if_overdue(name, local, supervision, view, out);
            }

            let record = local.record();
            if record.as_ref() != data_record(view.gossip, me, name) {
                publish(name, local, out);
            } else if record.is_none() && evaluation.has_nothing_to_track(local) {
                self.agents.remove(name);
            }
        }

        self.request_lags(view.now, lag_requests, out);

        // If a primary fails, this node can declare it lost only if it had up-to-date records of
        // it. So it asks for a synchronization now, while the primary is still online.
        for node in unsynced_primaries {
            if view.membership.is_present(node) {
                out.internal_event(InternalEvent::Outdated(node));
            }
        }
    }

    /// Returns `true` if this node can leave without stranding data.
    ///
    /// This concerns the agents for which this node is the primary, or has the only copy of the
    /// head. For each, another keeper must store the head and know the current primary. If there is
    /// no other keeper, waiting would not help, so the agent does not count.
    #[must_use]
    pub fn is_handed_over(&self, supervision: &Supervision, view: LocalView<'_>) -> bool {
        let candidates = supervision.candidates(view);

        for (name, local) in &self.agents {
            let lineage = Lineage::of(name, view);
            let Some(desired) = desired_state(view.gossip, name) else {
                continue;
            };
            let Some(head) = lineage.head() else { continue };

            let is_primary = local.primary.as_ref().is_some_and(|primary| primary.node == self.me);
            let is_only_source = lineage.sources(&head.version) == [self.me];
            if !is_primary && !is_only_source {
                continue;
            }

            let mut other_keepers = keepers(head, &desired, &lineage, &candidates, view);
            other_keepers.retain(|node| *node != self.me);
            let is_copied =
                other_keepers
                    .iter()
                    .filter_map(|node| lineage.record(*node))
                    .any(|record| {
                        record.primary == local.primary
                            && record.tips.iter().any(|tip| tip.includes(head))
                    });
            if !other_keepers.is_empty() && !is_copied {
                return false;
            }
        }

        true
    }

    /// Returns the agents whose head is stored only here, and is due to be fetched by another node.
    /// Cordoned nodes are not counted as receivers, because they are being emptied themselves.
    #[must_use]
    pub fn outgoing_copies(&self, supervision: &Supervision, view: LocalView<'_>) -> Vec<Name> {
        let mut candidates = supervision.candidates(view);
        candidates.retain(|candidate| candidate.node != self.me && !candidate.cordoned);

        let mut outgoing = Vec::new();
        for name in self.agents.keys() {
            let lineage = Lineage::of(name, view);
            if let Some(desired) = desired_state(view.gossip, name)
                && let Some(head) = lineage.head()
                && lineage.sources(&head.version) == [self.me]
                && !keepers(head, &desired, &lineage, &candidates, view).is_empty()
            {
                outgoing.push(name.clone());
            }
        }

        outgoing
    }

    /// Returns the version from which another member could take an agent over from this node now.
    /// Returns `None` if no member has a copy within the limit of loss.
    #[must_use]
    pub(crate) fn continuable_version(&self, name: &Name, view: LocalView<'_>) -> Option<Version> {
        let local = self.agents.get(name)?;
        let lineage = Lineage::of(name, view);
        let (_, copy) = lineage.copy_beside(self.me)?;

        let is_in_sync = matches!(local.replicator.status(), ReplicationStatus::InSync { .. });
        local
            .recent_version()
            .filter(|recent| copy.version.descends_from(recent))
            .filter(|_| is_in_sync || !lineage.is_synchronous())
            .cloned()
    }

    /// Returns the revision of an agent's catalog on this node.
    #[must_use]
    pub fn revision(&self, name: &Name) -> u64 {
        self.agents.get(name).map_or(0, |local| local.catalog.revision)
    }

    /// Returns the member that would take an agent's data over from this node.
    #[must_use]
    pub fn standby(&self, name: &Name) -> Option<NodeId> {
        self.agents.get(name)?.catalog.copies.standby
    }

    /// Returns the agents of which any member reports data.
    pub fn names(&self) -> impl Iterator<Item = &Name> {
        self.agents.keys()
    }

    /// Returns the state of an agent's data; `None` if no member reports any.
    #[must_use]
    pub fn status(&self, name: &Name, view: LocalView<'_>) -> Option<DataStatus> {
        let local = self.agents.get(name)?;
        let lineage = Lineage::of(name, view);
        let mut status = DataStatus::from_lineage(&lineage);
        status.wait = Self::overdue_wait(self.me, name, local, &lineage, view);
        status.way_out = super::command::way_out(name, &lineage, view);

        // The last snapshot of an agent that has just stopped needs time to reach a second node.
        let is_running = lineage
            .primary()
            .is_some_and(|primary| primary.state == PrimaryState::Open);
        let is_in_copy_grace =
            !is_running && local.risk_from.is_none_or(|risk_from| view.now.at < risk_from);
        if is_in_copy_grace && matches!(status.risk, Some(DataRisk::NoSecondCopy { .. })) {
            status.risk = None;
        }

        Some(status)
    }

    /// Returns the wait of an agent for its absent primary, once the wait has outlasted the time in
    /// which a takeover normally begins.
    fn overdue_wait(
        me: NodeId,
        name: &Name,
        local: &LocalData,
        lineage: &Lineage<'_>,
        view: LocalView<'_>,
    ) -> Option<DataWait> {
        let primary = lineage.awaited_member()?;
        let desired = desired_state(view.gossip, name).filter(|desired| desired.intent.run)?;
        let folder = desired.spec.stored_data()?;

        let waited = local
            .waiting_since
            .map_or(Duration::ZERO, |since| view.now.at.since(since));
        let is_overdue = match primary_loss(view, &desired, primary) {
            Some(Loss::Announced) => waited >= Self::TAKEOVER_GRACE,
            Some(Loss::Seen { silent_for }) => {
                // Without a takeover wait, seeing the loss takes longer than the grace period.
                let is_due = !folder.synchronous || waited >= Self::TAKEOVER_GRACE;
                is_due && silent_for >= folder.takeover_wait() + Self::TAKEOVER_GRACE
            }
            Some(Loss::Unseen) | None => waited >= Self::COPY_GRACE,
        };
        if !is_overdue {
            return None;
        }

        Some(DataWait {
            primary,
            offer: lineage.written_head().cloned(),
            copy_on: lineage.copy_beside(primary).map(|(node, _)| node),
            // The awaited member may be a successor, against which no lag was measured.
            loss: match lineage.written_head().zip(lineage.primary()) {
                Some((head, known)) if known.node == primary && !lineage.may_have_successor() => {
                    lineage.lag_of(head).loss
                }
                _ => DataLoss::Unknown,
            },
            needs_primary: lineage.needs_originals(),
            ends_in: super::unattended::time_left(me, &desired, lineage, waited, view),
        })
    }

    /// Returns the agents that would lose data if `node` failed for good. The most recent changes,
    /// which any takeover is allowed to lose, do not count.
    #[must_use]
    pub fn only_on(&self, node: NodeId, view: LocalView<'_>) -> Vec<Name> {
        self.names()
            .filter(|name| Self::is_only_on(name, node, view))
            .cloned()
            .collect()
    }

    /// Returns `true` if [`Self::only_on`] lists the agent.
    #[must_use]
    pub fn is_only_on(name: &Name, node: NodeId, view: LocalView<'_>) -> bool {
        is_only_on(&Lineage::of(name, view), node)
    }
}

impl Evaluation<'_> {
    /// Adopts the latest primary that any member knows. Also tracks since when the agent has waited
    /// for an absent primary, and from when a missing second copy is reported as a risk.
    fn update_local(&self, local: &mut LocalData) {
        let now = self.view.now.at;
        let lineage = &self.lineage;
        let folder = self.desired.as_ref().and_then(|desired| desired.spec.stored_data());
        local.expire(now, folder);
        local.evaluated_at = self.view.now.wall;

        if let Some(latest) = lineage.primary()
            && local
                .primary
                .as_ref()
                .is_none_or(|primary| primary.set != latest.set || latest.supersedes(primary))
        {
            local.primary = Some(latest.clone());
        }

        // A refutation, an accepted loss or a second successor makes the verdict obsolete.
        if let Some(primary) = &local.primary {
            local.leased_verdict.take_if(|verdict| {
                let is_successor = primary.set == verdict.set && primary.term == verdict.term + 1;
                *verdict != *primary && !is_successor
            });
        }

        if lineage.awaited_member().is_some() {
            local.waiting_since.get_or_insert(now);
        } else {
            local.waiting_since = None;
            local.logged_delay = None;
        }

        let lacks_second_copy = lineage.present().any(|(node, _)| is_only_on(lineage, node));
        if !lacks_second_copy {
            local.risk_from = None;
            return;
        }

        // A stopped agent gets a grace period, and a running one does not. Keep the earlier time,
        // or stopping the agent would hide a risk that is already being reported.
        let is_running = lineage
            .primary()
            .is_some_and(|primary| primary.state == PrimaryState::Open);
        let due = if is_running { now } else { now + DataService::COPY_GRACE };
        local.risk_from = Some(local.risk_from.unwrap_or(due).min(due));
    }

    /// Decides whether other nodes may continue without the primary, by marking it as released or
    /// lost. If others have wrongly marked this node in that way, corrects them instead.
    ///
    /// Marking a primary as lost names the snapshot to continue from. Members that can reach
    /// different snapshots would overwrite each other's choice in a tight loop, so an existing
    /// choice is reconsidered only once per sweep.
    fn decide_primary(&self, local: &mut LocalData, is_sweeping: bool, out: &mut Outbox) {
        let Some(desired) = &self.desired else { return };
        let Some(primary) = self.lineage.primary() else { return };
        if local.primary.as_ref() != Some(primary) {
            return;
        }

        // The others may believe that this node has given up the data, although the agent is still
        // running here.
        if self.phase() == Some(AgentPhase::Running)
            && let Some(folder) = &local.catalog.folder
            && let Some(refuting_primary) =
                refutation(self.me, folder, primary, self.view.membership)
        {
            local.primary = Some(refuting_primary);
            return;
        }

        // Only a user can start a stopped agent again, so the primary will not reopen the folder on
        // its own. It is therefore safe to let any node continue from the final snapshot.
        if !desired.intent.run
            && let PrimaryState::Closed(last) = &primary.state
            && self.may_release_stopped(local, primary)
        {
            local.primary = Some(with_state(primary, PrimaryState::Released(last.clone())));
            local.verdict.clone_from(&local.primary);
            return;
        }

        // An agent may stay stopped for months, so its guarantors must be able to take turns.
        if !desired.intent.run
            && matches!(primary.state, PrimaryState::Released(_))
            && local.verdict != local.primary
            && self.rules_out_successor(local)
        {
            local.verdict.clone_from(&local.primary);
        }

        // The remaining case is an agent that waits for an absent primary.
        let Some(since) = local.waiting_since else { return };
        let may_judge = is_sweeping || !matches!(primary.state, PrimaryState::Lost(_));
        // `lease_hold` delays the takeover of a stack whose containers may still be running.
        if !may_judge || lease_hold(self.view, desired, primary.node).is_some() {
            return;
        }
        let Some(loss) = primary_loss(self.view, desired, primary.node) else {
            return;
        };

        let waited = self.view.now.at.since(since);
        let evidence = LossEvidence { loss, waited, is_informed: self.is_informed };
        let (state, reason) = match verdict(&self.lineage, desired, evidence, self.view) {
            Ok(verdict) => verdict,
            Err(delay) => return self.log_delay(primary.node, delay, local, out),
        };
        if state == primary.state {
            return;
        }
        let is_accepted = step_down(self.view.gossip, primary.node, self.name)
            .is_some_and(|step_down| step_down.is_accepted);
        if !is_accepted && !self.may_state(local, primary, &state) {
            return self.log_delay(primary.node, TakeoverDelay::NotInSync, local, out);
        }

        // Members may correct each other's choice of the snapshot at every sweep.
        if !matches!(primary.state, PrimaryState::Lost(_)) {
            out.log(LogEntry::TakeoverAllowed {
                name: self.name.clone(),
                from: primary.node,
                reason,
            });
        }
        local.primary = Some(with_state(primary, state));
        local.verdict.clone_from(&local.primary);
        local.leased_verdict = local.primary.clone().filter(|verdict| {
            let is_leased = self.lineage.is_synchronous() && !is_accepted;
            is_leased && matches!(verdict.state, PrimaryState::Lost(_))
        });
    }

    /// Logs why an agent that should run is not taken over, if that reason has changed.
    fn log_delay(
        &self,
        from: NodeId,
        reason: TakeoverDelay,
        local: &mut LocalData,
        out: &mut Outbox,
    ) {
        let should_run = self.desired.as_ref().is_some_and(|desired| desired.intent.run);
        if should_run && local.logged_delay != Some(reason) {
            local.logged_delay = Some(reason);
            out.log(LogEntry::TakeoverDelayed { name: self.name.clone(), from, reason });
        }
    }

    /// Requests the operations that the host has to perform.
    fn request_operations(
        &self,
        local: &mut LocalData,
        supervision: &Supervision,
        out: &mut Outbox,
    ) {
        let catalog = Arc::clone(&local.catalog);
        let mut operations = Vec::new();

        if local.primary != catalog.primary
            && let Some(primary) = &local.primary
        {
            operations.push(DataOperation::RecordPrimary(primary.clone()));
        }

        // An open folder that no instance uses still needs its last snapshot.
        if let Some(folder) = &catalog.folder
            && folder.is_open()
            && !self.is_in_use()
            && !self.awaits_successor(&catalog, supervision)
        {
            operations.push(DataOperation::Close(folder.primary.clone()));
        }

        operations.extend(self.end_of_trial(&catalog));
        operations.extend(self.record_copies(&catalog));
        operations.extend(self.confirm_folder(local));
        let keeps_head = self.fetch_as_keeper(local, out);

        if supervision.is_settled() {
            operations.extend(self.settle_edits(&catalog, out));
            self.plan_deletions(local, keeps_head, &mut operations);
            self.update_standby(local, keeps_head, out);
        }

        for operation in operations {
            self.request(operation, local, out);
        }
    }

    /// Adds the operations that delete the folder and the snapshots that this node no longer needs.
    fn plan_deletions(
        &self,
        local: &mut LocalData,
        keeps_head: bool,
        operations: &mut Vec<DataOperation>,
    ) {
        let catalog = &local.catalog;
        if !self.is_in_use()
            && let Some(version) = deletable_folder(self.me, catalog, &self.lineage)
        {
            operations.push(DataOperation::Retire(version.clone()));
        }

        // A keeper of the head retains the history too. Other nodes let old snapshots expire.
        let expire_history_at = if keeps_head { None } else { Some(self.view.now.wall) };
        let obsolete_ids = obsolete_snapshots(self.me, catalog, &self.lineage, expire_history_at);
        let is_empty = catalog.snapshots.is_empty() && catalog.folder.is_none();

        if !obsolete_ids.is_empty() {
            operations.push(DataOperation::Forget(obsolete_ids));
        } else if is_empty && self.desired.is_none() && local.primary.is_some() {
            // Nothing is left of a removed agent. An empty `Forget` lets the host forget the
            // primary too, and replaces any request to record that primary.
            local.primary = None;
            *operations = vec![DataOperation::Forget(Vec::new())];
        }
    }

    /// Lets the host delete the files that it keeps ready for a takeover, once they are of no use.
    fn update_standby(&self, local: &mut LocalData, keeps_head: bool, out: &mut Outbox) {
        // Retiring a folder turns it into standby files, and a failed move leaves some behind too.
        // Set the flag now, so that they are cleaned up below once the folder or instance is gone.
        if local.catalog.folder.is_some() || self.is_in_use() {
            local.is_standby = true;
            return;
        }

        if local.is_standby && !keeps_head && !local.is_fetching() {
            local.is_standby = false;
            let operation = DataOperation::EndStandby;
            out.effect(Effect::Data { name: self.name.clone(), operation });
        }
    }

    /// Passes an operation to the host, unless it was requested recently.
    fn request(&self, operation: DataOperation, local: &mut LocalData, out: &mut Outbox) {
        if !local.begin_operation(self.view.now.at, &operation) {
            return;
        }

        // The changes of this folder survive only as a conflict, which people need to know. After a
        // failover, the verdict has told them.
        let has_verdict = local.failover.as_ref().zip(local.last_closed.as_ref()).is_some_and(
            |(failover, (term, _))| failover.from == self.me && failover.term == *term,
        );
        if let DataOperation::Retire(version) = &operation
            && !has_verdict
            && let Some(conflict) = self.lineage.conflicts().find(|tip| tip.version == *version)
        {
            out.event(EventKind::DataConflicted {
                name: self.name.clone(),
                snapshot: conflict.id(),
            });
        }

        out.effect(Effect::Data { name: self.name.clone(), operation });
    }

    /// Fetches the next missing snapshot of which this node is a keeper: the head or a conflict.
    ///
    /// Returns `true` if this node is a keeper of the head, whether or not it fetches anything.
    fn fetch_as_keeper(&self, local: &mut LocalData, out: &mut Outbox) -> bool {
        let Some(desired) = &self.desired else { return false };
        let lineage = &self.lineage;
        let head = self.lineage.head();

        let mut keeps_head = false;
        for tip in head.into_iter().chain(lineage.conflicts()) {
            if !keepers(tip, desired, lineage, self.candidates, self.view).contains(&self.me) {
                continue;
            }

            let is_head = Some(tip) == head;
            if is_head {
                keeps_head = true;
                self.fetch_way_back(local, out);
            }

            let is_stored = local.latest_catalog().tips().any(|own_tip| own_tip.includes(tip));
            if !is_stored && local.begin_fetch(self.view.now.at) {
                // A takeover starts from the head, so only the head is unpacked in advance.
                local.is_standby |= is_head;
                let operation = DataOperation::Fetch {
                    snapshot: Box::new(tip.clone()),
                    sources: lineage.sources(&tip.version),
                    is_standby: is_head,
                };
                out.effect(Effect::Data { name: self.name.clone(), operation });
            }
        }

        keeps_head
    }

    /// Returns the operation that ends a trial once it has passed. The host then no longer has to
    /// keep the files from before the trial for an undo.
    fn end_of_trial(&self, catalog: &Catalog) -> Option<DataOperation> {
        let trial = catalog.trial?;
        let has_passed = is_data_final(self.view.gossip, self.name, trial.update);

        // With synchronous replication, responses wait for this end, so it must not be missed when
        // another edit has replaced the update without a restart.
        let is_replaced = self.lineage.is_synchronous()
            && self.phase() == Some(AgentPhase::Running)
            && self.desired.as_ref().is_some_and(|desired| {
                Update::of(self.view.gossip, &desired.spec.name).is_none_or(|update| {
                    !update.is_on_trial(self.name) && !update.undoes(self.name, trial.update)
                })
            });

        if has_passed || is_replaced {
            Some(DataOperation::EndTrial(trial.update))
        } else {
            None
        }
    }

    /// Whether no work on the agent's data is under way, and no present member reports any data.
    fn has_nothing_to_track(&self, local: &LocalData) -> bool {
        !local.is_fetching()
            && !local.is_replacing
            && local.waiting_since.is_none()
            && open_order(self.view.gossip, self.name).is_none()
            && self.lineage.present().next().is_none()
    }

    /// Whether an instance on this node uses the folder, or is moving here.
    fn is_in_use(&self) -> bool {
        self.phase()
            .is_some_and(|phase| phase.is_active() || phase == AgentPhase::Arriving)
    }

    /// Returns the phase of the agent's instance on this node.
    fn phase(&self) -> Option<AgentPhase> {
        status_of(self.view.gossip, self.me, self.name).map(|status| status.phase)
    }
}

/// Handles a program that gets a data folder after it has run without one. The new folder then
/// starts with the files that the program left in its temporary folder, instead of being empty.
fn adopt_written_files(start: &mut DataStart, desired: &DesiredState<'_>, view: LocalView<'_>) {
    if desired.spec.data.is_none() || !start.version().is_empty() {
        return;
    }

    let versions = versions_of(view.gossip, &desired.spec.name);
    if versions.iter().any(|version| version.spec.has_temporary_folder()) {
        // Any older files belong to a removed agent with the same name.
        start.adopts_since = versions.first().map(|first| first.written.wall);
        // No earlier version has used the folder, so a failed trial has nothing to undo.
        start.trial = None;
    }
}

/// Returns `true` if the data of an agent is a state.
fn has_state(name: &Name, view: LocalView<'_>) -> bool {
    desired_state(view.gossip, name).is_some_and(|desired| desired.spec.handoff.state)
}

/// Publishes this node's record about an agent's data, or withdraws it if nothing is left.
fn publish(name: &Name, local: &LocalData, out: &mut Outbox) {
    let record = local.record().map(|record| NodeRecord::Data(Arc::new(record)));
    out.publish_record(NodeRecordKey::Data(name.clone()), record);
}
