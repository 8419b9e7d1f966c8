//! Spares: second instances of services, which answer requests while the node of the first instance
//! is suspect (invariant S14 in `supervision`).
//!
//! A node is suspect while it is silent for longer than expected, but not yet declared down. A
//! spare runs on the node that would take the service over. If the suspect is indeed lost, the
//! spare becomes the service's regular instance. If the suspect returns, the spare stops.
//!
//! A spare publishes no status and does not register the service's name, so it cannot displace the
//! first instance. Only the gateways, which forward clients' requests, use it. They learn of it
//! from the *detours*: the members whose heartbeats are overdue, and the routes to the spares.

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
    outbox::{Detours, Effect, HostReport, Outbox, Route, StartReason, StopReason},
    records::{NodeRecord, NodeRecordKey, PeerState},
    supervision::{
        DecisionInputs, DesiredState, HostedAgent, LocalView, MigrationStage, Supervision,
        TargetChoice, decision::with_lost_node, desired_state, placement::PlacementCandidate,
        spec_of,
    },
};

/// Maximum number of spares on a node. A node on weak Wi-Fi becomes suspect many times a day, and
/// that must not flood a small computer with programs each time.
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
    /// The agent's serial number when the spare started. It changes if a user restarts the agent.
    serial: u64,
    /// Node of the original, the instance for which the spare stands in.
    suspect: NodeId,
    original_epoch: Epoch,
    stage: SpareStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SpareStage {
    Starting,
    Serving,
    /// The spare gets no new requests, and has until this time to finish the open ones.
    Finishing(Instant),
    Stopping,
}

impl Supervision {
    /// Returns `true` if any node has a spare.
    pub(crate) fn has_spares(&self) -> bool {
        !self.spares.local.is_empty() || !self.spares.reported.is_empty()
    }

    /// Starts and ends the spares of this node, and publishes the detours. The checks of the
    /// failure detector call this ten times a second while a member is overdue or a spare exists,
    /// so spares need no timer.
    pub(super) fn update_spares(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let now = view.now;

        let unneeded: Vec<Name> = self
            .spares
            .local
            .iter()
            .filter(|(_, spare)| !self.is_spare_needed(spare, view))
            .map(|(name, _)| name.clone())
            .collect();
        for name in unneeded {
            if let Some(spare) = self.spares.local.get_mut(&name) {
                spare.wind_down(now, out);
            }
        }

        self.spares
            .considered
            .retain(|node| view.membership.state(*node) == PeerState::Suspect);
        for node in view.membership.overdue(now) {
            let is_newly_lost = !self.spares.considered.contains(&node)
                && view.membership.is_presumed_lost(now, node);
            if is_newly_lost && !self.leaving && self.may_place(view) {
                self.spares.considered.insert(node);
                self.start_spares(node, view, out);
            }
        }

        self.spares.publish_detours(view, out);
    }

    /// Starts spares for the services of `suspect` that this node would take over.
    fn start_spares(&mut self, suspect: NodeId, view: LocalView<'_>, out: &mut Outbox) {
        // Forecast the placement as if all overdue members were lost.
        let mut candidates = self.candidates(view);
        for node in view.membership.overdue(view.now) {
            candidates = with_lost_node(&candidates, node);
        }

        for (name, status) in view.gossip.agents_of(suspect) {
            if self.spares.local.len() >= MAX_SPARES {
                break;
            }
            if self.hosted.contains_key(name) || self.spares.contains(name) {
                continue;
            }

            let Some(desired) = desired_state(view.gossip, name) else {
                continue;
            };
            if self
                .decision_inputs(view, &candidates)
                .should_start_spare(&desired, suspect, status)
            {
                self.start_spare(view.now, desired.instance_spec(), suspect, status, out);
            }
        }
    }

    /// Starts a spare for the instance that `suspect` reports with the status `original`.
    fn start_spare(
        &mut self,
        now: Now,
        spec: Arc<AgentSpec>,
        suspect: NodeId,
        original: &AgentStatus,
        out: &mut Outbox,
    ) {
        let name = spec.name.clone();
        let epoch = out.epoch(now);
        out.event(EventKind::AgentPlaced { name: name.clone(), reason: PlacementReason::Spare });
        self.tcp_ports.close(&spec, out);
        out.effect(Effect::StartAgent {
            spec: Arc::clone(&spec),
            epoch,
            token: None,
            reason: StartReason::Placed(PlacementReason::Spare),
        });

        let spare = Spare {
            spec,
            epoch,
            serial: original.serial,
            suspect,
            original_epoch: original.epoch,
            stage: SpareStage::Starting,
        };
        self.spares.local.insert(name, spare);
    }

    /// Returns `true` while a spare stands in for its original, or bridges the time of a takeover.
    fn is_spare_needed(&self, spare: &Spare, view: LocalView<'_>) -> bool {
        if !spare.is_active() || self.leaving || !self.is_settled() {
            return false;
        }

        let name = &spare.spec.name;
        let Some(desired) = desired_state(view.gossip, name) else {
            return false;
        };
        let is_up_to_date = desired.intent.serial == spare.serial && *desired.spec == spare.spec;
        if !desired.intent.run || !is_up_to_date {
            return false;
        }

        // While the original still counts as the instance, the spare lasts as long as the
        // suspicion.
        let hosting = self.host_of(name, view);
        if let Some((node, status)) = hosting
            && node == spare.suspect
            && status.epoch == spare.original_epoch
        {
            return view.membership.state(node) == PeerState::Suspect;
        }

        // If we saw the original's node fail, the spare serves until the next instance runs, for a
        // limited time.
        match view.membership.loss(view.now, spare.suspect) {
            Some(Loss::Seen { silent_for }) => {
                silent_for < Membership::RETURN_TIME
                    && hosting.is_none_or(|(_, status)| status.phase == AgentPhase::Starting)
            }
            Some(Loss::Announced | Loss::Unseen) | None => false,
        }
    }

    /// Handles a report of the runner, if it concerns a spare.
    pub(super) fn on_spare_report(
        &mut self,
        name: &Name,
        epoch: Epoch,
        report: &HostReport,
        out: &mut Outbox,
    ) {
        let Some(spare) = self.spares.local.get_mut(name) else {
            return;
        };
        if spare.epoch != epoch {
            return;
        }

        match report {
            HostReport::Started if spare.stage == SpareStage::Starting => {
                spare.enter(SpareStage::Serving, out);
            }
            HostReport::Started => {}
            // The exit is not counted as a crash: a takeover makes and reports its own attempt.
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
        serials: &RangeInclusive<u64>,
        reason: PlacementReason,
        out: &mut Outbox,
    ) {
        let name = &spec.name;
        let Some(spare) = self.spares.local.get_mut(name) else {
            return;
        };
        let is_outdated = spare.serial != *serials.end() || spare.spec != *spec;
        if !spare.is_active() || is_outdated {
            spare.stop(out);
            return;
        }

        let epoch = spare.epoch;
        let is_serving = spare.stage == SpareStage::Serving;
        self.spares.local.remove(name);

        let status =
            AgentStatus { epoch, ..self.initial_status(now, name, serials, AgentPhase::Starting) };

        let mut hosted = HostedAgent::new(Arc::clone(spec), status, MigrationStage::None);
        out.event(EventKind::AgentPlaced { name: name.clone(), reason });
        set_phase(now, &mut hosted, AgentPhase::Starting, out);
        self.hosted.insert(name.clone(), hosted);

        // The runner has reported the start already, and will not report it again.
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
    /// Whether this node is the one to start a spare for a service that runs on `suspect`. The
    /// caller must have marked the overdue members as lost in `self.candidates`.
    fn should_start_spare(
        &self,
        desired: &DesiredState<'_>,
        suspect: NodeId,
        status: &AgentStatus,
    ) -> bool {
        if !desired.spec.may_have_spare() || !desired.intent.run {
            return false;
        }

        // A spare stands in only for an instance that runs, and is not being updated or restarted.
        let is_steady = self.trial_of(desired).is_none()
            && status.phase == AgentPhase::Running
            && status.serial == desired.intent.serial;
        let runs_on_suspect = self.host_of(&desired.name).is_some_and(|(node, _)| node == suspect);
        if !is_steady || !runs_on_suspect {
            return false;
        }

        let has_dependencies = desired
            .spec
            .depends_on
            .iter()
            .all(|dependency| self.runs_on_present_node(dependency));
        if !has_dependencies || !self.hold_reasons(desired).is_empty() {
            return false;
        }

        // Some agents are placed by a single member, the steward. We predict its choice instead of
        // waiting for it. Among equally good nodes, the first one starts the spare.
        let as_steward = true;
        match self.choose_capable(desired, as_steward) {
            TargetChoice::Node(node) => node == self.me,
            TargetChoice::Assign(nodes) => nodes.first() == Some(&self.me),
            TargetChoice::Nowhere(_) => false,
        }
    }

    /// Whether an instance of `dependency` runs on a candidate that is not marked as lost.
    fn runs_on_present_node(&self, dependency: &Dependency) -> bool {
        self.running(&dependency.on)
            .any(|(node, _)| self.candidate(node).is_some_and(PlacementCandidate::present))
    }
}

impl Spares {
    /// Returns `true` if a spare of the agent is on this node, even if it is stopping.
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
            _ => self.reported.remove(&key),
        };
        self.publish_detours(view, out);
    }

    /// Tells the gateways which members are overdue and which spares answer, if that has changed.
    fn publish_detours(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        let overdue: BTreeSet<NodeId> = view.membership.overdue(view.now).collect();

        let mut spares = BTreeMap::new();
        for ((name, node), epoch) in &self.reported {
            let is_reachable = view.membership.is_present(*node) && !overdue.contains(node);
            if is_reachable && spec_of(view.gossip, name).is_some_and(|spec| spec.may_have_spare())
            {
                spares.insert(name.clone(), Route { node: *node, epoch: *epoch, token: None });
            }
        }

        let down = view.membership.down_members().collect();
        let gone = view.membership.gone_members().collect();
        let detours = Detours { overdue, down, gone, spares };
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
        if self.stage == SpareStage::Stopping {
            return;
        }

        self.enter(SpareStage::Stopping, out);
        let name = self.spec.name.clone();
        out.effect(Effect::StopAgent {
            name,
            epoch: self.epoch,
            grace: self.spec.stop_grace(),
            reason: StopReason::SpareUnneeded,
        });
    }

    /// Changes the stage. The record of the spare exists exactly while the spare serves.
    fn enter(&mut self, stage: SpareStage, out: &mut Outbox) {
        let was_serving = self.stage == SpareStage::Serving;
        let is_serving = stage == SpareStage::Serving;
        self.stage = stage;

        if is_serving != was_serving {
            let record = if is_serving {
                Some(NodeRecord::Spare(self.epoch))
            } else {
                None
            };
            out.publish_record(NodeRecordKey::Spare(self.spec.name.clone()), record);
        }
    }
}
