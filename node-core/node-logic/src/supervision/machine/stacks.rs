//! Stacks of this node, whose containers keep running without it (invariant S17 in `supervision`).
//!
//! A stack is an agent that consists of containers. If the node crashes, a separate process, the
//! watchdog, stops them when their lease ends; only then may another computer take the stack over.
//! A stack that no other computer could run has an unlimited lease. This file chooses the leases,
//! detaches from stacks at a shutdown, and attaches to them at the next start.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, LeaseTimes, StackLease},
    event::PlacementReason,
    ids::{Epoch, Name, NodeId},
    time::Now,
};

use super::instances::publish_status;
use crate::{
    gossip::GossipState,
    outbox::Outbox,
    supervision::{
        HostedAgent, Lineage, LocalView, MigrationStage, Supervision, TargetChoice, desired_state,
        failover_groups::Importance, stopped_services,
    },
};

/// Reason why the node's process exits while its computer stays on.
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
    /// Stacks that may have running containers, with their lease times; `None` if the lease is
    /// unlimited.
    pub stacks: BTreeMap<Name, Option<LeaseTimes>>,
    /// `false` until the node has heard from the other members after its start, or has waited for
    /// them. Until then, the watchdog keeps the deadlines from before the restart. Otherwise a node
    /// in a crash loop would renew the leases at every start, while the other members take its
    /// stacks over.
    pub is_decided: bool,
}

/// State of supervision about the stacks of this node.
#[derive(Debug, Default)]
pub(super) struct LocalStacks {
    /// Stacks that will keep running after the shutdown that is in progress.
    pub(super) kept: BTreeSet<Name>,
    /// See [`StackLeases::is_decided`].
    is_decided: bool,
    /// `true` during the local hours in which a restart of stacks disturbs nobody.
    is_night: bool,
    /// See [`Restore::is_temporary`](crate::Restore::is_temporary).
    is_temporary: bool,
}

impl Supervision {
    /// Limits the starts on this node to those that a release needs.
    pub(crate) fn set_temporary(&mut self) {
        self.stacks.is_temporary = true;
    }

    /// Returns `false` if this node is temporary, unless the start brings a stack home. Any other
    /// start would run a program for seconds, or leave a stack running on unconfirmed data.
    pub(super) fn may_start(&self, name: &Name, view: LocalView<'_>) -> bool {
        if !self.stacks.is_temporary {
            return true;
        }

        let is_home = desired_state(view.gossip, name)
            .and_then(|desired| desired.spec.compose_project())
            .is_some_and(|project| project.home == Some(self.me));
        is_home && Lineage::of(name, view).primary().is_none_or(|it| it.node != self.me)
    }

    /// Records whether it is night at this computer.
    pub(crate) fn set_night(&mut self, is_night: bool) {
        self.stacks.is_night = is_night;
    }

    /// Returns `true` if the stacks of `home` stay on this node for now, although they could return.
    pub(crate) fn postpones_return(&self, home: NodeId, view: LocalView<'_>) -> bool {
        !self.stacks.is_night && self.returns_at_night(home, view)
    }

    /// Takes over the stacks that the previous process of this node has left running. They need no
    /// placement, because the members have waited for them.
    pub(crate) fn attach(&mut self, names: &[Name], view: LocalView<'_>, out: &mut Outbox) {
        for name in names {
            let Some(desired) = desired_state(view.gossip, name) else {
                continue;
            };
            if !desired.intent.run || !desired.spec.outlives_node() {
                continue;
            }

            // The range says which earlier crashes count toward the restart limit. The stack has
            // not moved, so it contains only the current serial number.
            let serials = desired.intent.serial..=desired.intent.serial;
            let spec = desired.instance_spec();
            self.start(view.now, spec, serials, PlacementReason::Attached, out);

            // Assume that another computer could take over, until `update_leases` knows better.
            self.set_lease(name, StackLease::Limited, out);
        }
    }

    /// Chooses the stacks that keep running after the coming shutdown, and sets their leases.
    pub(crate) fn detach(&mut self, reason: DetachReason, view: LocalView<'_>, out: &mut Outbox) {
        let mut steady_stacks = Vec::new();
        for hosted in self.active_stacks() {
            let is_up = matches!(hosted.status.phase, AgentPhase::Starting | AgentPhase::Running);
            if is_up && hosted.migration == MigrationStage::None {
                steady_stacks.push((hosted.spec.name.clone(), hosted.status.lease));
            }
        }

        for (name, old_lease) in steady_stacks {
            let lease = match reason {
                // Another computer can take this stack, so it leaves like any other agent.
                DetachReason::Stop if self.can_run_elsewhere(&name, view) => continue,
                DetachReason::Stop => StackLease::Unlimited,
                DetachReason::Restart if old_lease == StackLease::Unlimited => old_lease,
                DetachReason::Restart => StackLease::Extended,
            };

            self.set_lease(&name, lease, out);
            self.stacks.kept.insert(name);
        }
    }

    /// Returns the stacks that will keep running after the shutdown that is in progress.
    pub(crate) fn kept_stacks(&self) -> &BTreeSet<Name> {
        &self.stacks.kept
    }

    /// Handles the runner's list of the services that a person has stopped.
    pub(crate) fn on_stopped_services(
        &self,
        name: &Name,
        epoch: Epoch,
        services: BTreeSet<String>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        if let Some(hosted) = self.hosted.get(name)
            && hosted.status.epoch == epoch
        {
            stopped_services::record(hosted, services, gossip, out);
        }
    }

    /// Publishes the working sets of the stacks, so that a standby knows which of them fit.
    pub(crate) fn on_memory(&mut self, usage: &[(Name, Epoch, u32)], out: &mut Outbox) {
        /// Smallest change that is worth a message to all members, in MiB.
        const MIN_CHANGE_MIB: u32 = 32;

        for (name, epoch, mib) in usage {
            let Some(hosted) = self.hosted.get_mut(name) else {
                continue;
            };
            let status = &mut hosted.status;

            let threshold = MIN_CHANGE_MIB.max(status.memory_mib / 4);
            if status.epoch == *epoch
                && hosted.spec.compose_project().is_some()
                && status.memory_mib.abs_diff(*mib) >= threshold
            {
                status.memory_mib = *mib;
                publish_status(name, Some(status), out);
            }
        }
    }

    /// Returns `true` if the takeover of an application waits, because a DNS server, a proxy or a
    /// database of its group has just begun to start here.
    pub(super) fn yields_to_starting_stack(&self, name: &Name, now: Now) -> bool {
        /// Time for which such a stack has the engine to itself, unless it is ready earlier. It is
        /// short, so that a stack that never gets ready holds up nobody.
        const HEAD_START: Duration = Duration::from_secs(4);

        let groups = self.failover_groups();
        let Some(home) = groups.home_of(name) else { return false };
        let is_application = |stack: &Name| groups.importance(stack) == Importance::Application;

        is_application(name)
            && groups.group_of(home).filter(|it| !is_application(it)).any(|other| {
                self.hosted.get(other).is_some_and(|hosted| {
                    let status = &hosted.status;
                    let is_first_start =
                        status.phase == AgentPhase::Starting && status.restarts == 0;
                    is_first_start && now.wall.since(status.since) < HEAD_START
                })
            })
    }

    /// Marks the stacks for evaluation that have to stop while this node is cut off.
    pub(super) fn schedule_fencing(&mut self, view: LocalView<'_>) {
        if view.cut_off_from(self.me).is_some() {
            let groups = &self.relations.failover_groups;
            let names = self.hosted.keys().filter(|name| groups.runs_once(name));
            self.dirty.extend(names.cloned());
        }
    }

    /// Returns [`StackLeases::is_decided`].
    pub(crate) fn has_decided_leases(&self) -> bool {
        self.stacks.is_decided
    }

    /// Returns the instructions for the watchdog.
    pub(crate) fn stack_leases(&self) -> StackLeases {
        let mut stacks = BTreeMap::new();
        for hosted in self.active_stacks() {
            let times = match hosted.status.lease {
                StackLease::Unlimited => None,
                lease => Some(lease.times(&hosted.spec)),
            };
            stacks.insert(hosted.spec.name.clone(), times);
        }

        StackLeases { stacks, is_decided: self.stacks.is_decided }
    }

    /// Begins to renew the leases before this node has settled, which on a slow network takes longer
    /// than they last. They stay limited, because it is not known yet who could take over.
    pub(super) fn renew_leases_early(&mut self) {
        self.stacks.is_decided = true;
    }

    /// Limits the leases of exactly those stacks that another computer could take over.
    pub(super) fn update_leases(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        if self.leaving || !self.is_settled() {
            return;
        }
        self.stacks.is_decided = true;

        let names: Vec<Name> =
            self.active_stacks().map(|hosted| hosted.spec.name.clone()).collect();
        for name in names {
            let can_fail_over = self.is_data_available_elsewhere(&name, view)
                && self.can_run_elsewhere(&name, view);
            let lease = if can_fail_over {
                StackLease::Limited
            } else {
                StackLease::Unlimited
            };
            self.set_lease(&name, lease, out);
        }
    }

    /// Whether another online node has a snapshot of a stack's data, or the stack has no data.
    fn is_data_available_elsewhere(&self, name: &Name, view: LocalView<'_>) -> bool {
        let lineage = Lineage::of(name, view);
        if lineage.head_version().is_none() {
            return true;
        }

        lineage.present().any(|(node, record)| {
            node != self.me && record.tips.iter().any(|tip| lineage.is_current(&tip.version))
        })
    }

    /// Whether another online node may run a stack.
    fn can_run_elsewhere(&self, name: &Name, view: LocalView<'_>) -> bool {
        let Some(desired) = desired_state(view.gossip, name) else {
            return false;
        };

        // A stack with data that is pinned to this laptop stays with it, unless a user intervenes.
        if desired.intent.pin == Some(self.me) && desired.travels(view) {
            return false;
        }

        let mut others = self.candidates(view);
        others.retain(|candidate| candidate.node != self.me);

        // Some agents are placed by a single member, the steward. Predict what it would choose.
        let as_steward = true;
        match self
            .decision_inputs(view, &others)
            .choose_capable(&desired, as_steward)
        {
            TargetChoice::Node(node) => node != self.me,
            TargetChoice::Assign(_) => true,
            TargetChoice::Nowhere(_) => false,
        }
    }

    fn active_stacks(&self) -> impl Iterator<Item = &HostedAgent> {
        self.hosted
            .values()
            .filter(|hosted| hosted.spec.outlives_node() && hosted.status.phase.is_active())
    }

    fn set_lease(&mut self, name: &Name, lease: StackLease, out: &mut Outbox) {
        if let Some(hosted) = self.hosted.get_mut(name)
            && hosted.status.lease != lease
        {
            hosted.status.lease = lease;
            publish_status(name, Some(&hosted.status), out);
        }
    }
}
