//! Conversion of checkpoints into data sets, while a cluster is upgraded.
//!
//! An *old* member has database format 13. It keeps the state of an agent as a *checkpoint* in its
//! database, and knows nothing of the data set. It may go on running an agent, until that agent
//! needs a new host and an upgraded member can run it. One upgraded member, the *importer*, then:
//!
//! 1. Claims the conversion, and writes a *fence* for each old member. A fence is a step-down,
//!    which an old member obeys: it stops the agent with a last checkpoint, and never starts it.
//! 2. Waits until all online members have these values, and no instance is left.
//! 3. Fetches the newest checkpoint, and has its host import it.
//!
//! Each member deletes its checkpoint once the data set has a snapshot. Until then,
//! `supervision::lineage::conversion` keeps upgraded members from starting the agent.

mod checkpoints;
mod import;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    agent::AgentPhase,
    certificate::Role,
    ids::{Name, NodeId},
    limits::TIMER_SLACK,
    time::{Instant, Now},
};

use self::{
    checkpoints::Checkpoints,
    import::{Import, LastHost},
};
use crate::{
    message::TransferId,
    migration::{MigrationContext, senders::may_have_state, transfer::Chunk},
    outbox::{InternalEvent, Outbox},
    records::{Conversion, ConversionStage, SharedKey, SharedValue, Snapshot, StepDown},
    supervision::{
        DataGate, DesiredState, Lineage, LocalView, agent_specs,
        conversion::{
            checkpoint_of, conversion_of, is_converted, may_be_old, newest_checkpoint,
            unconverted_keepers,
        },
        desired_state, exclusions_of, is_leaving, status_of,
    },
};

/// Part of this node in the conversion of all agents.
#[derive(Debug)]
pub(super) struct Conversions {
    me: NodeId,
    pub(super) checkpoints: Checkpoints,
    /// Conversions of which this node is the importer.
    imports: BTreeMap<Name, Import>,
    /// Latest instance of each agent that this node has seen running on an old member.
    last_hosts: BTreeMap<Name, LastHost>,
    /// Agents that old members have offered to this node since the last sweep.
    offered: BTreeSet<Name>,
    sweep_at: Instant,
}

impl Conversions {
    /// Interval of the search for agents to convert, which adds to the pause of a converted agent.
    const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

    /// Creates the service with the checkpoints in the database.
    pub(super) fn new(now: Now, me: NodeId, checkpoints: Vec<(Name, Snapshot)>) -> Self {
        Self {
            me,
            checkpoints: Checkpoints::new(me, checkpoints),
            imports: BTreeMap::new(),
            last_hosts: BTreeMap::new(),
            offered: BTreeSet::new(),
            sweep_at: now.at,
        }
    }

    /// Publishes the checkpoints, before any agent is placed.
    pub(super) fn begin(&self, view: LocalView<'_>, out: &mut Outbox) {
        self.checkpoints.publish(out);
        self.checkpoints.update_mark(view, out);
    }

    /// Forgets everything about the former cluster.
    pub(super) fn clear(&mut self, out: &mut Outbox) {
        self.checkpoints.clear(out);
        self.imports.clear();
        self.last_hosts.clear();
        // The members of the next cluster need the mark of this node at once.
        self.sweep_at = Instant(0);
    }

    /// Notes that an old member wants to hand an agent over to this node.
    pub(super) fn on_offer(&mut self, now: Now, name: &Name) {
        self.offered.insert(name.clone());
        self.sweep_at = now.at;
    }

    /// Handles a change of the status of an agent on another member.
    pub(super) fn on_status(&mut self, node: NodeId, name: &Name, view: LocalView<'_>) {
        let has_state = || desired_state(view.gossip, name).is_some_and(|it| it.spec.handoff.state);
        if !may_be_old(view.gossip, node) || !has_state() {
            return;
        }

        let running = status_of(view.gossip, node, name)
            .filter(|status| matches!(status.phase, AgentPhase::Running | AgentPhase::Migrating));
        let known_epoch = self.last_hosts.get(name).map(|host| host.epoch);
        if let Some(status) = running
            && Some(status.epoch) > known_epoch
        {
            let host = LastHost { node, epoch: status.epoch, changed_at: view.now.at };
            self.last_hosts.insert(name.clone(), host);
        } else if let Some(host) = self.last_hosts.get_mut(name)
            && host.node == node
        {
            host.changed_at = view.now.at;
        }
    }

    /// Handles the end of a comparison of digests with `node`.
    pub(super) fn on_synced(&mut self, node: NodeId) {
        for import in self.imports.values_mut() {
            import.on_synced(node);
        }
    }

    /// Handles a member that has gone offline. It may return as another process.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        self.checkpoints.on_node_down(node);
        for import in self.imports.values_mut() {
            import.distrust(node);
        }
    }

    /// Handles a chunk of a requested checkpoint.
    pub(super) fn on_chunk(
        &mut self,
        now: Now,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        out: &mut Outbox,
    ) {
        if let Some(import) = self.imports.values_mut().find(|it| it.is_fetching(from, id)) {
            import.on_chunk(now, chunk, out);
        }
    }

    /// Handles the answer that a member has no checkpoint. The published versions decide from now.
    pub(super) fn on_failed(&mut self, from: NodeId, id: TransferId) {
        if let Some((name, _)) = self.imports.iter().find(|(_, it)| it.is_fetching(from, id)) {
            self.last_hosts.remove(name);
        }
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(&self) -> Instant {
        self.sweep_at + TIMER_SLACK
    }

    /// Continues the imports of this node, and looks for further work once per interval.
    pub(super) fn advance(&mut self, context: MigrationContext<'_>, out: &mut Outbox) {
        let view = context.view;
        self.imports.retain(|name, import| {
            let Some(desired) = desired_state(view.gossip, name) else {
                return false;
            };
            let last_host = self.last_hosts.get(name);
            import.advance(self.me, &desired, last_host, self.checkpoints.state(name), view, out)
        });

        if view.now.at < self.sweep_at {
            return;
        }
        self.sweep_at = view.now.at + Self::SWEEP_INTERVAL;
        self.checkpoints.update_mark(view, out);

        // Just after a start, this node may lack newer agents, checkpoints and claims.
        let offered = std::mem::take(&mut self.offered);
        if !context.supervision.is_settled() || context.supervision.is_leaving() {
            return;
        }

        self.checkpoints.delete_obsolete(view, out);
        for name in agents_to_check(view) {
            if let Some(desired) = desired_state(view.gossip, &name)
                && desired.spec.handoff.state
            {
                self.check(&desired, offered.contains(&name), context, out);
            }
        }
    }

    /// Keeps old members off a converted agent, or begins its conversion if that falls to this node.
    fn check(
        &mut self,
        desired: &DesiredState<'_>,
        is_offered: bool,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;
        let name = &desired.name;
        let lineage = Lineage::of(name, view);
        let conversion = conversion_of(desired, view);

        let gate = lineage.conversion_gate();
        let is_waiting = matches!(gate, Some(DataGate::Awaits(_)));
        if is_waiting {
            out.internal_event(InternalEvent::ConversionWaits(name.clone()));
        }

        if gate.is_none() || conversion.importer.is_some() {
            // An old member may join later, and a person may delete a fence there.
            write_fences(self.me, desired, view, out);
            if gate.is_some() && conversion.importer == Some(self.me) {
                self.imports.entry(name.clone()).or_default();
            }
            return;
        }

        if !may_fence(self.me, desired, view) {
            // Old members would otherwise wait for this node to start the agent.
            write_fence(self.me, desired, view, out);
            return;
        }

        let is_chosen = if is_offered {
            // The fences would stop a running agent, only to wait for an absent member.
            let is_absent = |node: &NodeId| !view.membership.is_present(*node);
            let keepers = unconverted_keepers(desired, view);
            !keepers.iter().any(|node| is_absent(node) && !view.is_portable(*node))
                && may_have_state(desired, self.me, view)
                && can_continue_upgraded(desired, context)
        } else {
            is_due(desired, context) && choose_importer(desired, view) == Some(self.me)
        };
        if is_chosen && !is_waiting {
            let stage = ConversionStage::Claimed;
            write(name, Conversion { importer: Some(self.me), stage, ..conversion }, out);
            write_fences(self.me, desired, view, out);
            self.imports.insert(name.clone(), Import::default());
        }
    }
}

/// Returns the agents that may need a conversion or a fence.
fn agents_to_check(view: LocalView<'_>) -> Vec<Name> {
    let is_finished = view.roster.iter().all(|(node, _)| {
        view.roster.role(node) == Some(Role::Observer) || is_converted(view.gossip, node)
    });
    if !is_finished {
        let specs = agent_specs(view.gossip).filter(|spec| spec.handoff.state);
        return specs.flat_map(|spec| spec.instances()).collect();
    }

    // The keys of conversions follow the marks of the members.
    let values = view
        .gossip
        .shared()
        .range(SharedKey::Converted(NodeId([u8::MAX; 32]))..);
    values
        .filter_map(|(key, _)| match key {
            SharedKey::Conversion(name) => Some(name.clone()),
            _ => None,
        })
        .collect()
}

/// Returns `true` if an agent has no instance, and upgraded members need its state.
fn is_due(desired: &DesiredState<'_>, context: MigrationContext<'_>) -> bool {
    let view = context.view;
    let is_needed = if desired.intent.run {
        context.supervision.host_of(&desired.name, view).is_none()
    } else {
        newest_checkpoint(desired, view).is_some_and(|(_, node)| !may_be_old(view.gossip, node))
    };

    is_needed && can_continue_upgraded(desired, context)
}

/// Returns `false` if the fences would leave an agent without any node that can run it.
fn can_continue_upgraded(desired: &DesiredState<'_>, context: MigrationContext<'_>) -> bool {
    let view = context.view;
    let has_old_keeper = old_keepers(desired, view).next().is_some();

    !has_old_keeper
        || context.candidates().iter().any(|candidate| {
            let is_allowed =
                !desired.spec.is_pinned() || desired.intent.pin == Some(candidate.node);
            is_allowed && exclusions_of(view, desired, candidate).is_empty()
        })
}

/// Returns the online member with the newest checkpoint among those that can import it.
fn choose_importer(desired: &DesiredState<'_>, view: LocalView<'_>) -> Option<NodeId> {
    view.roster
        .iter()
        .map(|(node, _)| node)
        .filter(|node| view.membership.is_present(*node) && !is_leaving(view, *node))
        .filter(|node| may_have_state(desired, *node, view) && may_fence(*node, desired, view))
        .max_by_key(|node| (checkpoint_of(*node, desired, view.gossip), *node))
}

fn old_keepers(desired: &DesiredState<'_>, view: LocalView<'_>) -> impl Iterator<Item = NodeId> {
    unconverted_keepers(desired, view)
        .into_iter()
        .filter(move |node| may_be_old(view.gossip, *node))
}

/// Returns `true` if `node` has the right to write the fences that an agent lacks.
fn may_fence(node: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
    view.roster.role(node) == Some(Role::Admin) || unfenced(desired, view).is_empty()
}

/// Returns the old members that could still start an agent.
fn unfenced(desired: &DesiredState<'_>, view: LocalView<'_>) -> Vec<NodeId> {
    old_keepers(desired, view)
        .filter(|node| !is_fenced(*node, desired, view))
        .collect()
}

fn is_fenced(node: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
    let value = view
        .gossip
        .shared()
        .get(&SharedKey::StepDown(node, desired.name.clone()));
    matches!(value, Some(SharedValue::StepDown(it)) if it.set == desired.intent.data_set)
}

fn write_fences(me: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>, out: &mut Outbox) {
    let unfenced = unfenced(desired, view);
    if unfenced.is_empty() || view.roster.role(me) < Some(Role::Admin) {
        return;
    }

    for node in unfenced {
        write_fence(node, desired, view, out);
    }

    // To an old member, the data set belongs to no agent. Without this mark, it would report a
    // conflict, and offer to discard the state.
    out.write_shared(SharedKey::RemovedData(desired.intent.data_set), SharedValue::RemovedData);
}

fn write_fence(node: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>, out: &mut Outbox) {
    if is_fenced(node, desired, view) || view.roster.role(node) < Some(Role::Worker) {
        return;
    }

    let set = desired.intent.data_set;
    let fence = StepDown { set, disk: None, current: None, is_accepted: false, is_fence: true };
    let key = SharedKey::StepDown(node, desired.name.clone());
    out.write_shared(key, SharedValue::StepDown(Arc::new(fence)));
}

fn write(name: &Name, conversion: Conversion, out: &mut Outbox) {
    let value = SharedValue::Conversion(Arc::new(conversion));
    out.write_shared(SharedKey::Conversion(name.clone()), value);
}
