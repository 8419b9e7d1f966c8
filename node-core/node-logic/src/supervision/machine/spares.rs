//! Spares: second instances of services, which answer requests while the node of the first instance
//! is suspect (S14).
//!
//! A spare runs on the node that would take the service over. It has no status and no claim, so
//! only gateways know it. A takeover makes the spare the instance of the service; after a return of
//! the suspect, the spare stops.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
};

use covey_types::{
    agent::{AgentPhase, AgentSpec, AgentStatus, Dependency},
    event::{EventKind, PlacementReason},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Now},
};

use super::instances::set_phase;
use crate::{
    membership::{Loss, Membership},
    outbox::{Detours, Effect, HostReport, Outbox, Route},
    records::{NodeRecord, NodeRecordKey, PeerState},
    supervision::{
        DecisionInputs, DesiredState, HostedAgent, LocalView, MigrationStage, Supervision,
        TargetChoice, decision::with_lost_node, desired_state, placement::PlacementCandidate,
        spec_of,
    },
};

/// Maximum number of spares on a node. A weak wireless link makes its node suspect many times a
/// day, and each time must not start more programs than a small computer can bear.
const MAX_SPARES: usize = 16;

/// Spares of this node, and those that the members report.
#[derive(Debug, Default)]
pub(super) struct Spares {
    local: BTreeMap<Name, Spare>,
    /// Suspects whose services were considered: each suspicion starts a spare at most once.
    considered: BTreeSet<NodeId>,
    /// Epochs of the spares that accept requests, on any node.
    reported: BTreeMap<(Name, NodeId), Epoch>,
    /// Detours, as last published.
    detours: Detours,
}

/// Spare on this node.
#[derive(Debug)]
struct Spare {
    spec: Arc<AgentSpec>,
    epoch: Epoch,
    /// Generation of the intent at the start.
    generation: u64,
    /// Node and epoch of the instance for which the spare stands in.
    original: (NodeId, Epoch),
    stage: SpareStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SpareStage {
    Starting,
    Serving,
    /// The spare gets no further requests, and finishes the others until this time.
    Finishing(Instant),
    Stopping,
}

impl Supervision {
    /// Starts and ends the spares of this node, and publishes the detours. The checks of the
    /// failure detector call this ten times a second, so spares need no timer.
    pub(super) fn update_spares(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let now = view.now;
        let unneeded = self.spares.local.iter().filter(|(_, spare)| !self.needs(spare, view));
        for name in unneeded.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            if let Some(spare) = self.spares.local.get_mut(&name) {
                spare.wind_down(now, out);
            }
        }
        self.spares.considered.retain(|node| view.membership.state(*node) == PeerState::Suspect);
        for node in view.membership.overdue(now) {
            let is_due = !self.spares.considered.contains(&node)
                && view.membership.is_presumed_lost(now, node)
                && !self.leaving
                && self.may_place(view);
            if is_due {
                self.spares.considered.insert(node);
                self.start_spares(node, view, out);
            }
        }
        self.spares.publish_detours(view, out);
    }

    /// Starts the spares for those services of `suspect` that this node would take over.
    fn start_spares(&mut self, suspect: NodeId, view: LocalView<'_>, out: &mut Outbox) {
        let overdue = view.membership.overdue(view.now);
        let candidates =
            overdue.fold(self.candidates(view), |all, node| with_lost_node(&all, node));
        let inputs = self.decision_inputs(view, &candidates);
        let is_vacant =
            |name: &Name| !self.hosted.contains_key(name) && !self.spares.contains(name);
        let services: Vec<(Arc<AgentSpec>, u64, Epoch)> = view
            .gossip
            .agents_of(suspect)
            .filter(|(name, _)| is_vacant(name))
            .filter_map(|(name, status)| {
                let desired = inputs.desired_state(name)?;
                let service = || (desired.instance_spec(), status.generation, status.epoch);
                inputs.starts_spare(&desired, suspect, status).then(service)
            })
            .take(MAX_SPARES.saturating_sub(self.spares.local.len()))
            .collect();
        for (spec, generation, original_epoch) in services {
            let name = spec.name.clone();
            let epoch = out.epoch(view.now);
            out.event(EventKind::AgentPlaced {
                name: name.clone(),
                reason: PlacementReason::Spare,
            });
            self.tcp_ports.close(&spec, out);
            out.effect(Effect::StartAgent { spec: Arc::clone(&spec), epoch, token: None });
            let original = (suspect, original_epoch);
            let spare = Spare { spec, epoch, generation, original, stage: SpareStage::Starting };
            self.spares.local.insert(name, spare);
        }
    }

    /// Returns `true` while a spare stands in for its original, or bridges the time of a takeover.
    fn needs(&self, spare: &Spare, view: LocalView<'_>) -> bool {
        let name = &spare.spec.name;
        let is_wanted = desired_state(view.gossip, name).is_some_and(|desired| {
            desired.intent.run
                && desired.intent.generation == spare.generation
                && *desired.spec == spare.spec
        });
        let (suspect, _) = spare.original;
        let is_missed = match (self.holder(name, view), view.membership.loss(view.now, suspect)) {
            (Some((node, status)), _) if (node, status.epoch) == spare.original => {
                view.membership.state(node) == PeerState::Suspect
            }
            (holder, Some(Loss::Seen { silent_for })) => {
                silent_for < Membership::RETURN_TIME
                    && holder.is_none_or(|(_, status)| status.phase == AgentPhase::Starting)
            }
            (_, Some(Loss::Announced | Loss::Unseen) | None) => false,
        };
        spare.is_active() && is_wanted && is_missed && !self.leaving && self.is_settled()
    }

    /// Handles a report of the host, if it concerns a spare.
    pub(super) fn on_spare_report(
        &mut self,
        name: &Name,
        epoch: Epoch,
        report: &HostReport,
        out: &mut Outbox,
    ) {
        let spare = self.spares.local.get_mut(name).filter(|spare| spare.epoch == epoch);
        let Some(spare) = spare else { return };
        match report {
            HostReport::Started if spare.stage == SpareStage::Starting => {
                spare.enter(SpareStage::Serving, out);
            }
            HostReport::Started => {}
            // The exit counts for nothing: a takeover makes its own attempt, and reports that one.
            HostReport::Exited(_) => {
                spare.enter(SpareStage::Stopping, out);
                self.spares.local.remove(name);
                self.dirty.insert(name.clone());
            }
        }
    }

    /// Starts an agent that has a spare on this node: the spare becomes its instance. An outdated
    /// spare stops instead, and the agent is evaluated again after the exit.
    pub(super) fn take_over_by_spare(
        &mut self,
        now: Now,
        spec: &Arc<AgentSpec>,
        generations: &RangeInclusive<u64>,
        reason: PlacementReason,
        out: &mut Outbox,
    ) {
        let name = &spec.name;
        let Some(spare) = self.spares.local.get_mut(name) else { return };
        if !spare.is_active() || spare.generation != *generations.end() || spare.spec != *spec {
            return spare.stop(out);
        }
        let (epoch, is_serving) = (spare.epoch, spare.stage == SpareStage::Serving);
        self.spares.local.remove(name);
        let status = AgentStatus {
            epoch,
            ..self.initial_status(now, name, generations, AgentPhase::Starting)
        };
        let mut hosted = HostedAgent::new(Arc::clone(spec), status, MigrationStage::None);
        out.event(EventKind::AgentPlaced { name: name.clone(), reason });
        set_phase(now, &mut hosted, AgentPhase::Starting, out);
        self.hosted.insert(name.clone(), hosted);
        if is_serving {
            self.on_host(now, name, epoch, HostReport::Started, out);
            out.publish_record(NodeRecordKey::Spare(name.clone()), None);
        }
    }

    /// Returns the node on which a spare of the service accepts requests.
    pub(crate) fn spare_host(&self, name: &Name) -> Option<NodeId> {
        self.spares.detours.spares.get(name).map(|route| route.node)
    }

    /// Returns `true` if a spare of the service accepts requests.
    pub(crate) fn has_spare(&self, name: &Name) -> bool {
        self.spares.detours.spares.contains_key(name)
    }
}

impl DecisionInputs<'_> {
    /// Returns `true` if this node starts the spare of a service that runs on `suspect` with
    /// `status`. The overdue members are marked as lost among the candidates.
    fn starts_spare(
        &self,
        desired: &DesiredState<'_>,
        suspect: NodeId,
        status: &AgentStatus,
    ) -> bool {
        let is_met = |dependency: &Dependency| {
            let mut hosts = self.running(&dependency.on);
            hosts.any(|(node, _)| self.candidate(node).is_some_and(PlacementCandidate::present))
        };
        let is_target = || match self.choose_capable(desired, true) {
            TargetChoice::Node(node) => node == self.me,
            TargetChoice::Assign(nodes) => nodes.first() == Some(&self.me),
            TargetChoice::Nowhere(_) => false,
        };
        desired.spec.may_have_spare()
            && desired.intent.run
            && self.trial_of(desired).is_none()
            && status.phase == AgentPhase::Running
            && status.generation == desired.intent.generation
            && self.holder(&desired.name).is_some_and(|(node, _)| node == suspect)
            && desired.spec.depends_on.iter().all(is_met)
            && self.hold_reasons(desired).is_empty()
            && is_target()
    }
}

impl Spares {
    /// Returns `true` if a spare of the agent is on this node, also one that stops.
    pub(super) fn contains(&self, name: &Name) -> bool {
        self.local.contains_key(name)
    }

    /// Handles a new or withdrawn record of a spare.
    pub(super) fn on_record(
        &mut self,
        origin: NodeId,
        name: &Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let key = (name.clone(), origin);
        match view.gossip.record_of(origin, &NodeRecordKey::Spare(name.clone())) {
            Some(NodeRecord::Spare(epoch)) => self.reported.insert(key, *epoch),
            Some(_) | None => self.reported.remove(&key),
        };
        self.publish_detours(view, out);
    }

    fn publish_detours(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let overdue: BTreeSet<NodeId> = view.membership.overdue(view.now).collect();
        let mut spares = BTreeMap::new();
        for ((name, node), epoch) in &self.reported {
            if view.membership.is_present(*node)
                && !overdue.contains(node)
                && spec_of(view.gossip, name).is_some_and(|spec| spec.may_have_spare())
            {
                spares.insert(name.clone(), Route { node: *node, epoch: *epoch, token: None });
            }
        }
        let detours = Detours { overdue, spares };
        if detours != self.detours {
            self.detours.clone_from(&detours);
            out.effect(Effect::Detours(detours));
        }
    }
}

impl Spare {
    fn is_active(&self) -> bool {
        matches!(self.stage, SpareStage::Starting | SpareStage::Serving)
    }

    /// Takes the next step towards the end of a spare that is no longer needed.
    fn wind_down(&mut self, now: Now, out: &mut Outbox) {
        match self.stage {
            SpareStage::Serving => {
                self.enter(SpareStage::Finishing(now.at + Supervision::FINISH_TIME), out);
            }
            SpareStage::Finishing(until) if now.at < until => {}
            SpareStage::Starting | SpareStage::Finishing(_) | SpareStage::Stopping => {
                self.stop(out);
            }
        }
    }

    fn stop(&mut self, out: &mut Outbox) {
        if self.stage != SpareStage::Stopping {
            self.enter(SpareStage::Stopping, out);
            let name = self.spec.name.clone();
            out.effect(Effect::StopAgent {
                name,
                epoch: self.epoch,
                grace: self.spec.stop_grace(),
            });
        }
    }

    /// Changes the stage. The record of the spare exists exactly while the spare serves.
    fn enter(&mut self, stage: SpareStage, out: &mut Outbox) {
        let is_serving = stage == SpareStage::Serving;
        if is_serving != (self.stage == SpareStage::Serving) {
            let record = is_serving.then_some(NodeRecord::Spare(self.epoch));
            out.publish_record(NodeRecordKey::Spare(self.spec.name.clone()), record);
        }
        self.stage = stage;
    }
}
