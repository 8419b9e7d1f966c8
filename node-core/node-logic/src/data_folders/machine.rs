//! State machine of the data service: reconciles the catalogs of this node with those of the members.

mod copies;
mod originals;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    ContentId,
    agent::{
        AgentPhase, AgentSpec, AgentState, Catalog, DataFolder, DataOperation, DataOutcome,
        DataReport, DataStart, Holder, HolderState,
    },
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    limits::TIMER_SLACK,
    time::{Instant, Now},
};

use crate::{
    data_folders::{
        DataRisk, DataStatus, DataWait,
        local::LocalData,
        replacement, rollback,
        standby::{keepers, obsolete_snapshots, spare_folder},
        status::is_only_on,
        takeover::{LossEvidence, refutation, restate, takeover_wait, verdict},
    },
    membership::Loss,
    outbox::{Effect, InternalEvent, Liveness, Outbox},
    records::{NodeRecord, NodeRecordKey, SharedKey},
    supervision::{
        DataGate, DesiredState, Lineage, LocalView, Supervision, Update, data_record,
        desired_state, holder_loss, is_data_final, lease_hold, needs_restart, open_order,
        placement::PlacementCandidate, status_of, stored_agent, versions_of,
    },
};

/// Data of all agents that this node stores or knows of.
#[derive(Debug)]
pub struct DataService {
    me: NodeId,
    agents: BTreeMap<Name, LocalData>,
    /// Agents to evaluate.
    dirty: BTreeSet<Name>,
    /// Members with which this node has synchronized its records since they became present, and
    /// since this node last resumed.
    synced: BTreeSet<NodeId>,
    /// `true` from a sweep until its evaluations are done.
    is_sweeping: bool,
    sweep_at: Instant,
}

/// Inputs of the evaluation of one agent.
struct Evaluation<'a> {
    me: NodeId,
    name: &'a Name,
    /// Desired state; `None` for an agent that was removed, or has no data folder.
    desired: Option<DesiredState<'a>>,
    lineage: Lineage<'a>,
    /// See [`LossEvidence::is_informed`].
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
        let local = |(name, catalog)| (name, LocalData::new(now.at, catalog));
        let agents: BTreeMap<Name, LocalData> = catalogs.into_iter().map(local).collect();
        let dirty = agents.keys().cloned().collect();
        Self { me, agents, dirty, synced: BTreeSet::new(), is_sweeping: false, sweep_at: now.at }
    }

    /// Publishes the catalogs on the disk, before any agent is placed.
    pub fn begin(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        // An order may concern an agent of which no member has data yet.
        for (key, _) in view.gossip.shared().iter() {
            if let SharedKey::Replacement(name) = key {
                self.touch(view.now, name);
            } else if let SharedKey::Spec(name) = key {
                self.expect_first_data(name, view);
            }
        }
        self.agents.iter().for_each(|(name, local)| publish(name, local, out));
    }

    /// Handles a report of the host.
    pub fn on_report(&mut self, now: Now, name: &Name, report: DataReport, out: &mut Outbox) {
        if let DataOutcome::HistoryShed(count) = report.outcome {
            out.event(EventKind::DataHistoryShed { name: name.clone(), count });
        }
        let local = self.touch(now, name);
        local.on_report(now.at, report);
        publish(name, local, out);
    }

    /// Records the damaged trees of the content store; the next sweep publishes those of tips.
    pub fn on_damage(&mut self, damaged: &[ContentId]) {
        self.agents.values_mut().for_each(|local| damaged.clone_into(&mut local.damaged));
    }

    /// Returns the data of an agent, and marks it for evaluation.
    pub(super) fn touch(&mut self, now: Now, name: &Name) -> &mut LocalData {
        self.dirty.insert(name.clone());
        self.agents.entry(name.clone()).or_insert_with(|| LocalData::new(now.at, Arc::default()))
    }

    /// Follows the instances of an agent that began with files, so that a wait for them is reported.
    fn expect_first_data(&mut self, name: &Name, view: LocalView<'_>) {
        let agent = stored_agent(view.gossip, name).filter(|(_, intent)| intent.has_first_data);
        for instance in agent.iter().flat_map(|(spec, _)| spec.instances()) {
            self.touch(view.now, &instance);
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
                self.touch(view.now, name);
            }
            InternalEvent::RecordChanged(_, NodeRecordKey::Agent(name))
            | InternalEvent::SharedChanged(
                SharedKey::Intent(name) | SharedKey::Amendment(name) | SharedKey::Discarded(name),
            ) if self.agents.contains_key(name) => {
                self.dirty.insert(name.clone());
            }
            InternalEvent::SharedChanged(SharedKey::Replacement(name)) => {
                self.touch(view.now, name);
            }
            InternalEvent::SharedChanged(SharedKey::Spec(name) | SharedKey::Intent(name)) => {
                self.expect_first_data(name, view);
            }
            InternalEvent::AgentAwaitsData(spec, epoch) => {
                self.provide_data(spec, *epoch, view, out);
            }
            InternalEvent::Synced(node) => drop(self.synced.insert(*node)),
            InternalEvent::LivenessChanged(node, liveness) => {
                if *liveness == Liveness::Present {
                    self.synced.remove(node);
                }
                self.dirty.extend(self.agents.keys().cloned());
            }
            InternalEvent::Resumed => {
                self.synced.clear();
                for local in self.agents.values_mut() {
                    (local.waiting_since, local.provisional_since) = (None, None);
                }
            }
            _ => {}
        }
    }

    /// Passes the agent's data to an instance that starts here.
    ///
    /// A restart does not go through placement again, so this node may no longer be allowed to
    /// start the agent, or another version may be in effect. In that case the instance is released.
    fn provide_data(&self, spec: &AgentSpec, epoch: Epoch, view: LocalView<'_>, out: &mut Outbox) {
        let name = &spec.name;
        let released = InternalEvent::AgentReleased(name.clone());
        let lineage = Lineage::of(name, view);
        let desired =
            desired_state(view.gossip, name).filter(|desired| !needs_restart(spec, desired.spec));
        // The containers of a stack may still run, after a restart of this node or in an update.
        let is_continued = spec.outlives_node() && lineage.gate() == DataGate::Closing(self.me);
        let start =
            if is_continued { lineage.continuation_on(self.me) } else { lineage.start_on(self.me) };
        let Some((mut start, desired)) = start.zip(desired) else {
            return out.internal_event(released);
        };
        if let Some(update) = Update::of(view.gossip, &desired.spec.name) {
            update.prepare_data(view.now.wall, name, &mut start);
            update.label_late_data(view.now.wall, &lineage, &mut start);
            if rollback::cancel_if_lost(name, &start, &lineage, view, out) {
                return out.internal_event(released);
            }
            // The folder has changes that are in no snapshot, so a trial could not be undone.
            if start.trial.is_some() && lineage.gate() != DataGate::Open && !is_continued {
                update
                    .verdict(name, "not started, because snapshots of its data fail")
                    .publish(out);
                return out.internal_event(released);
            }
            // The changes of a failed trial are in no snapshot, so they cannot be set aside yet.
            // The host refuses an undo without a snapshot.
            let own_trial = self.agents.get(name).and_then(|local| local.catalog.trial);
            if lineage.gate() != DataGate::Open
                && own_trial.is_some_and(|trial| update.undoes(name, trial.update))
            {
                start.snapshot = None;
                start.undoes_trial = true;
            }
            // An undo needs the last snapshot, for which all services stop.
            if is_continued && start.undoes_trial {
                return out.internal_event(released);
            }
        }
        adopt_written_files(&mut start, &desired, view);
        let is_lost = |holder: &Holder| {
            matches!(holder.state, HolderState::Open | HolderState::Lost(_))
                && !view.membership.is_present(holder.node)
        };
        if let Some(snapshot) = &start.snapshot
            && lineage.holder().is_some_and(is_lost)
        {
            let age_ms = view.now.wall.0.saturating_sub(snapshot.taken.0);
            out.event(EventKind::DataRestored { name: name.clone(), node: snapshot.node, age_ms });
        }
        let state = Some(AgentState::from(&start));
        out.effect(Effect::RestoreAgent { name: name.clone(), epoch, state });
    }

    /// Marks all agents for evaluation when a sweep is due.
    pub fn on_timeout(&mut self, now: Now) {
        if self.sweep_at <= now.at {
            self.sweep_at = now.at + Self::SWEEP_INTERVAL;
            self.is_sweeping = true;
            self.dirty.extend(self.agents.keys().cloned());
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        (!self.agents.is_empty()).then_some(self.sweep_at + TIMER_SLACK)
    }

    /// Evaluates the agents whose data may have changed.
    pub fn advance(&mut self, supervision: &Supervision, view: LocalView<'_>, out: &mut Outbox) {
        let is_sweeping = std::mem::take(&mut self.is_sweeping);
        if self.dirty.is_empty() {
            return;
        }
        let candidates = supervision.candidates(view);
        let mut unsynced = BTreeSet::new();
        for name in std::mem::take(&mut self.dirty) {
            let Some(local) = self.agents.get_mut(&name) else { continue };
            let desired =
                desired_state(view.gossip, &name).filter(|desired| desired.spec.data.is_some());
            let lineage = Lineage::of(&name, view);
            let me = self.me;
            let name = &name;
            let candidates = &candidates[..];
            let holder = lineage.holder().map(|holder| holder.node);
            let is_informed = holder.is_some_and(|node| self.synced.contains(&node));
            if is_sweeping
                && !is_informed
                && let Some(node) = holder
                && node != me
            {
                unsynced.insert(node);
            }
            let evaluation =
                Evaluation { me, name, desired, lineage, is_informed, candidates, view };
            evaluation.update_local(local);
            if supervision.is_settled() && !supervision.is_leaving() {
                evaluation.decide_holder(local, is_sweeping);
            }
            evaluation.request_operations(local, supervision, out);
            if supervision.is_settled() {
                replacement::advance(me, name, local, &evaluation.lineage, view, out);
            }
            let record = local.record();
            if record.as_ref() != data_record(view.gossip, me, name) {
                publish(name, local, out);
            } else if record.is_none()
                && !local.is_fetching()
                && !local.is_replacing
                && local.waiting_since.is_none()
                && open_order(view.gossip, name).is_none()
                && evaluation.lineage.present().next().is_none()
            {
                self.agents.remove(name);
            }
        }
        for node in unsynced.into_iter().filter(|node| view.membership.is_present(*node)) {
            out.internal_event(InternalEvent::Outdated(node));
        }
    }

    /// Returns `true` if this node can leave without stranding data.
    ///
    /// For each agent whose holder or only source is this node, another keeper must store the head
    /// and know the current holder, unless there is no other keeper.
    #[must_use]
    pub fn is_handed_over(&self, supervision: &Supervision, view: LocalView<'_>) -> bool {
        let candidates = supervision.candidates(view);
        self.agents.iter().all(|(name, local)| {
            let lineage = Lineage::of(name, view);
            let Some((desired, head)) = desired_state(view.gossip, name).zip(lineage.head()) else {
                return true;
            };
            let other_keepers = keepers(head, &desired, &lineage, &candidates, view);
            let mut other_keepers =
                other_keepers.into_iter().filter(|node| *node != self.me).peekable();
            let sources = lineage.sources(&head.version);
            let is_up_to_date = |node: NodeId| {
                lineage.record(node).is_some_and(|record| {
                    record.holder == local.holder
                        && record.tips.iter().any(|tip| tip.includes(head))
                })
            };
            let is_holder = local.holder.as_ref().is_some_and(|holder| holder.node == self.me);
            let depends_on_me = is_holder || sources == [self.me];
            let has_other_keepers = other_keepers.peek().is_some();
            if depends_on_me && has_other_keepers { other_keepers.any(is_up_to_date) } else { true }
        })
    }

    /// Returns the agents whose head only this node stores, while a keeper that stays is fetching it.
    #[must_use]
    pub fn outgoing_copies(&self, supervision: &Supervision, view: LocalView<'_>) -> Vec<Name> {
        let mut candidates = supervision.candidates(view);
        candidates.retain(|candidate| candidate.node != self.me && !candidate.cordoned);
        let is_outgoing = |name: &&Name| {
            let lineage = Lineage::of(name, view);
            desired_state(view.gossip, name).zip(lineage.head()).is_some_and(|(desired, head)| {
                lineage.sources(&head.version) == [self.me]
                    && !keepers(head, &desired, &lineage, &candidates, view).is_empty()
            })
        };
        self.agents.keys().filter(is_outgoing).cloned().collect()
    }

    /// Returns the revision of an agent's catalog on this node.
    #[must_use]
    pub fn revision(&self, name: &Name) -> u64 {
        self.agents.get(name).map_or(0, |local| local.catalog.revision)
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
        let has_lasted = |since: Option<Instant>, time| {
            since.is_some_and(|start| view.now.at.since(start) >= time)
        };
        let is_running = lineage.holder().is_some_and(|holder| holder.state == HolderState::Open);
        let is_in_copy_grace =
            !is_running && local.risk_from.is_none_or(|risk_from| view.now.at < risk_from);
        if is_in_copy_grace && matches!(status.risk, Some(DataRisk::NoSecondCopy { .. })) {
            status.risk = None;
        }
        let desired = desired_state(view.gossip, name).filter(|desired| desired.intent.run);
        let folder = desired.as_ref().and_then(|desired| desired.spec.data.as_ref());
        if let (DataGate::Awaits(holder), Some(folder)) = (lineage.gate(), folder) {
            let loss = desired.as_ref().and_then(|desired| holder_loss(view, desired, holder));
            let is_wait_overdue = match loss {
                Some(Loss::Announced) => has_lasted(local.waiting_since, Self::TAKEOVER_GRACE),
                Some(Loss::Seen { silent_for }) => {
                    silent_for >= takeover_wait(folder) + Self::TAKEOVER_GRACE
                }
                Some(Loss::Unseen) | None => has_lasted(local.waiting_since, Self::COPY_GRACE),
            };
            status.wait = is_wait_overdue.then(|| DataWait {
                holder,
                offer: lineage.written_head().cloned(),
                needs_holder: lineage.needs_originals(),
            });
        }
        Some(status)
    }

    /// Returns the agents whose data the loss of `node` would destroy, or set back by more than the
    /// changes that a takeover may lose.
    #[must_use]
    pub fn only_on(&self, node: NodeId, view: LocalView<'_>) -> Vec<Name> {
        self.names().filter(|name| Self::is_only_on(name, node, view)).cloned().collect()
    }

    /// Returns `true` if [`Self::only_on`] lists the agent.
    #[must_use]
    pub fn is_only_on(name: &Name, node: NodeId, view: LocalView<'_>) -> bool {
        is_only_on(&Lineage::of(name, view), node)
    }
}

impl Evaluation<'_> {
    /// Adopts the latest holder that any member knows, and updates the start of the wait and of the
    /// risk.
    fn update_local(&self, local: &mut LocalData) {
        let now = self.view.now.at;
        let lineage = &self.lineage;
        let folder = self.desired.as_ref().and_then(|desired| desired.spec.data.as_ref());
        local.expire(now, folder.map(DataFolder::max_loss).unwrap_or_default());
        if let Some(latest) = lineage.holder()
            && local
                .holder
                .as_ref()
                .is_none_or(|holder| holder.set != latest.set || latest.supersedes(holder))
        {
            local.holder = Some(latest.clone());
        }
        let is_waiting = matches!(lineage.gate(), DataGate::Awaits(_));
        local.waiting_since = is_waiting.then(|| local.waiting_since.unwrap_or(now));
        let is_uncopied = lineage.present().any(|(node, _)| is_only_on(lineage, node));
        let is_running = lineage.holder().is_some_and(|holder| holder.state == HolderState::Open);
        let due = if is_running { now } else { now + DataService::COPY_GRACE };
        // The earlier time is kept, so that stopping the agent does not hide a risk that is already
        // reported behind a new grace time.
        local.risk_from =
            is_uncopied.then(|| local.risk_from.map_or(due, |risk_from| risk_from.min(due)));
    }

    /// Changes the state of the holder: releases it, declares it lost, or refutes such a statement
    /// about this node.
    ///
    /// A holder that is lost already is judged again only during a sweep. Otherwise members that
    /// reach different snapshots would contradict each other endlessly.
    fn decide_holder(&self, local: &mut LocalData, is_sweeping: bool) {
        let holder = self.lineage.holder().filter(|holder| Some(*holder) == local.holder.as_ref());
        let Some((desired, holder)) = self.desired.as_ref().zip(holder) else { return };
        let LocalView { now, membership, .. } = self.view;
        let own_folder =
            local.catalog.folder.as_ref().filter(|_| self.phase() == Some(AgentPhase::Running));
        if let Some(refuting_holder) =
            own_folder.and_then(|folder| refutation(self.me, folder, holder, membership))
        {
            local.holder = Some(refuting_holder);
        } else if let (HolderState::Closed(last), false) = (&holder.state, desired.intent.run) {
            // The agent was stopped, and only a user can start it again, so the closed folder stays
            // unchanged and can be released.
            local.holder = Some(restate(holder, HolderState::Released(last.clone())));
        } else if let Some(since) = local.waiting_since
            && (is_sweeping || !matches!(holder.state, HolderState::Lost(_)))
            && lease_hold(self.view, desired, holder.node).is_none()
            && let Some(loss) = holder_loss(self.view, desired, holder.node)
        {
            let evidence =
                LossEvidence { loss, waited: now.at.since(since), is_informed: self.is_informed };
            let state = verdict(&self.lineage, desired, evidence, self.view);
            if let Some(state) = state.filter(|state| *state != holder.state) {
                local.holder = Some(restate(holder, state));
            }
        }
    }

    /// Requests the operations that the host has to perform.
    fn request_operations(
        &self,
        local: &mut LocalData,
        supervision: &Supervision,
        out: &mut Outbox,
    ) {
        let now = self.view.now;
        let catalog = Arc::clone(&local.catalog);
        let is_in_use =
            self.phase().is_some_and(|phase| phase.is_active() || phase == AgentPhase::Arriving);
        let mut operations = Vec::new();
        if let Some(holder) =
            local.holder.as_ref().filter(|holder| Some(*holder) != catalog.holder.as_ref())
        {
            operations.push(DataOperation::RecordHolder(holder.clone()));
        }
        if let Some(folder) =
            catalog.folder.as_ref().filter(|folder| !is_in_use && folder.is_open())
            && !self.awaits_successor(&catalog, supervision)
        {
            operations.push(DataOperation::Close(folder.holder.clone()));
        }
        operations.extend(self.end_of_trial(&catalog));
        operations.extend(self.record_copies(&catalog));
        operations.extend(self.confirm_folder(local));
        let keeps_head = self.fetch_as_keeper(local, out);
        if supervision.is_settled() {
            operations.extend(self.settle_edits(&catalog, out));
            let spare = spare_folder(self.me, &catalog, &self.lineage).filter(|_| !is_in_use);
            operations.extend(spare.cloned().map(DataOperation::Retire));
            let obsolete_ids = obsolete_snapshots(
                self.me,
                &catalog,
                &self.lineage,
                (!keeps_head).then_some(now.wall),
            );
            let is_empty = catalog.snapshots.is_empty() && catalog.folder.is_none();
            if !obsolete_ids.is_empty() {
                operations.push(DataOperation::Forget(obsolete_ids));
            } else if is_empty && self.desired.is_none() && local.holder.is_some() {
                // Nothing is left of a removed agent. An empty `Forget` lets the host forget the
                // holder too, and replaces any request to record that holder.
                local.holder = None;
                operations = vec![DataOperation::Forget(Vec::new())];
            }
            // A folder leaves standby files behind when it is retired, and so does an instance
            // whose move fails. The flag is set in advance, so that `EndStandby` cleans them up.
            local.is_standby |= catalog.folder.is_some() || is_in_use;
            let has_folder = catalog.folder.is_some() || local.is_fetching();
            if local.is_standby && !keeps_head && !is_in_use && !has_folder {
                local.is_standby = false;
                let name = self.name.clone();
                let operation = DataOperation::EndStandby;
                out.effect(Effect::Data { name, operation });
            }
        }
        for operation in
            operations.into_iter().filter(|operation| local.begin_operation(now.at, operation))
        {
            if let DataOperation::Retire(version) = &operation
                && let Some(conflict) = self.lineage.conflicts().find(|tip| tip.version == *version)
            {
                let name = self.name.clone();
                let snapshot = conflict.id();
                out.event(EventKind::DataConflicted { name, snapshot });
            }
            out.effect(Effect::Data { name: self.name.clone(), operation });
        }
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
            keeps_head |= is_head;
            if is_head {
                self.fetch_way_back(local, out);
            }
            let is_stored = local.catalog.tips().any(|own_tip| own_tip.includes(tip));
            if !is_stored && local.begin_fetch(self.view.now.at) {
                // Only the head is also kept as standby files.
                local.is_standby |= is_head;
                let snapshot = tip.clone();
                let sources = lineage.sources(&tip.version);
                let snapshot = Box::new(snapshot);
                let operation = DataOperation::Fetch { snapshot, sources, is_standby: is_head };
                out.effect(Effect::Data { name: self.name.clone(), operation });
            }
        }
        keeps_head
    }

    /// Returns the operation that ends a passed trial, after which its first files may be deleted.
    fn end_of_trial(&self, catalog: &Catalog) -> Option<DataOperation> {
        let trial = catalog.trial?;
        is_data_final(self.view.gossip, self.name, trial.update)
            .then_some(DataOperation::EndTrial(trial.update))
    }

    fn phase(&self) -> Option<AgentPhase> {
        status_of(self.view.gossip, self.me, self.name).map(|status| status.phase)
    }
}

/// Lets the first data folder of a program begin with the files that it wrote without one.
fn adopt_written_files(start: &mut DataStart, desired: &DesiredState<'_>, view: LocalView<'_>) {
    if !start.version().is_empty() {
        return;
    }

    let versions = versions_of(view.gossip, &desired.spec.name);
    if versions.iter().any(|version| version.spec.has_temporary_folder()) {
        // Older files are those of a removed agent with the same name.
        start.adopts_since = versions.first().map(|first| first.written.wall);
        // No earlier version has used the folder, so a failed trial has nothing to undo.
        start.trial = None;
    }
}

fn publish(name: &Name, local: &LocalData, out: &mut Outbox) {
    let record = local.record().map(|record| NodeRecord::Data(Arc::new(record)));
    out.publish_record(NodeRecordKey::Data(name.clone()), record);
}
