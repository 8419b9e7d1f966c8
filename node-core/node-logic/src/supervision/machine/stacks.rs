//! Stacks of this node, whose containers keep running without it (S17).

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentPhase, LeaseTimes, StackLease},
    event::PlacementReason,
    ids::{Epoch, Name},
};

use super::instances::publish_status;
use crate::{
    gossip::GossipState,
    outbox::Outbox,
    supervision::{
        HostedAgent, Lineage, LocalView, MigrationStage, Supervision, TargetChoice, desired_state,
        stopped_services,
    },
};

/// Reason for the end of a node whose computer stays on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetachReason {
    /// The node starts again at once. All stacks keep running.
    Restart,
    /// The node may stay off. The stacks that no other computer can take keep running.
    Stop,
}

/// Instructions of a node for the watchdog of its stacks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StackLeases {
    /// Stacks that may have running containers, with the times of those that can fail over.
    pub stacks: BTreeMap<Name, Option<LeaseTimes>>,
    /// `false` until the node has heard from the members after its start. The leases of its
    /// predecessor count until then, so that a node that keeps crashing renews none.
    pub is_decided: bool,
}

/// State of supervision about the stacks of this node.
#[derive(Debug, Default)]
pub(super) struct LocalStacks {
    /// Stacks that keep running after the graceful leave that is in progress.
    pub(super) kept: BTreeSet<Name>,
    /// See [`StackLeases::is_decided`].
    is_decided: bool,
}

impl Supervision {
    /// Takes over the stacks that the previous process of this node has left running. They need no
    /// placement, because the members have waited for them.
    pub(crate) fn attach(&mut self, names: &[Name], view: LocalView<'_>, out: &mut Outbox) {
        for desired in names.iter().filter_map(|name| desired_state(view.gossip, name)) {
            if desired.intent.run && desired.spec.outlives_node() {
                let generations = desired.intent.generation..=desired.intent.generation;
                let spec = desired.instance_spec();
                self.start(view.now, spec, generations, PlacementReason::Attached, out);
                self.set_lease(&desired.name, StackLease::Limited, out);
            }
        }
    }

    /// Exempts stacks from the graceful leave that follows.
    pub(crate) fn detach(&mut self, reason: DetachReason, view: LocalView<'_>, out: &mut Outbox) {
        let is_steady = |hosted: &&HostedAgent| {
            matches!(hosted.status.phase, AgentPhase::Starting | AgentPhase::Running)
                && hosted.migration == MigrationStage::None
        };
        let stacks = self.active_stacks().filter(is_steady);
        let stacks: Vec<_> = stacks.map(|it| (it.spec.name.clone(), it.status.lease)).collect();

        for (name, lease) in stacks {
            let lease = match (reason, lease) {
                (DetachReason::Stop, _) if self.has_successor(&name, view) => continue,
                (DetachReason::Stop, _) | (_, StackLease::Unlimited) => StackLease::Unlimited,
                (DetachReason::Restart, _) => StackLease::Extended,
            };
            self.set_lease(&name, lease, out);
            self.stacks.kept.insert(name);
        }
    }

    /// Returns the stacks that keep running after the graceful leave that is in progress.
    pub(crate) fn kept_stacks(&self) -> &BTreeSet<Name> {
        &self.stacks.kept
    }

    /// Handles the host's list of the services that a person has stopped.
    pub(crate) fn on_stopped_services(
        &self,
        name: &Name,
        epoch: Epoch,
        services: BTreeSet<String>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        if let Some(hosted) = self.hosted.get(name).filter(|it| it.status.epoch == epoch) {
            stopped_services::record(hosted, services, gossip, out);
        }
    }

    /// Returns the instructions for the watchdog.
    pub(crate) fn stack_leases(&self) -> StackLeases {
        let entry = |hosted: &HostedAgent| {
            let lease = Some(hosted.status.lease).filter(|lease| *lease != StackLease::Unlimited);
            (hosted.spec.name.clone(), lease.map(|lease| lease.times(&hosted.spec)))
        };
        let stacks = self.active_stacks().map(entry).collect();
        StackLeases { stacks, is_decided: self.stacks.is_decided }
    }

    /// Limits the leases of exactly those stacks that another computer could take over.
    pub(super) fn update_leases(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        if self.leaving || !self.is_settled() {
            return;
        }
        self.stacks.is_decided = true;

        let names: Vec<Name> = self.active_stacks().map(|it| it.spec.name.clone()).collect();
        for name in names {
            let lineage = Lineage::of(&name, view);
            let mut others = lineage.present().filter(|(node, _)| *node != self.me);
            let has_copy = lineage.head_version().is_none()
                || others.any(|(_, it)| it.tips.iter().any(|tip| lineage.is_current(&tip.version)));

            let can_fail_over = has_copy && self.has_successor(&name, view);
            let lease = if can_fail_over { StackLease::Limited } else { StackLease::Unlimited };
            self.set_lease(&name, lease, out);
        }
    }

    /// Returns `true` if another present node may run a stack.
    fn has_successor(&self, name: &Name, view: LocalView<'_>) -> bool {
        let Some(desired) = desired_state(view.gossip, name) else { return false };
        if desired.intent.pin == Some(self.me) && desired.travels(view) {
            return false;
        }

        let mut others = self.candidates(view);
        others.retain(|candidate| candidate.node != self.me);
        let choice = self.decision_inputs(view, &others).choose_capable(&desired, true);
        !matches!(choice, TargetChoice::Nowhere(_)) && choice != TargetChoice::Node(self.me)
    }

    fn active_stacks(&self) -> impl Iterator<Item = &HostedAgent> {
        self.hosted.values().filter(|it| it.spec.outlives_node() && it.status.phase.is_active())
    }

    fn set_lease(&mut self, name: &Name, lease: StackLease, out: &mut Outbox) {
        if let Some(hosted) = self.hosted.get_mut(name).filter(|it| it.status.lease != lease) {
            hosted.status.lease = lease;
            publish_status(name, Some(&hosted.status), out);
        }
    }
}
