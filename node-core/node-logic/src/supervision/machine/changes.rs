//! Works out which agents must be evaluated again after a change of the replicated state.
//!
//! The handlers here update the indexes of supervision, and add agents to the `dirty` set for the
//! next `reconcile`. Appending `waiting` to `dirty` gives every agent that could not start another
//! chance.
//!
//! This file also implements *settling* (invariant S3 in `supervision`). After a start or a stall,
//! a node places no agents until it has synchronized with the members, or has waited long enough.

use std::sync::Arc;

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{AgentStatus, PartitionClass, replica::base_of},
    ids::{Name, NodeId},
    limits::{MAX_SETTLE_TIME, SETTLE_TIMEOUT},
    secret::SecretName,
    time::Now,
};

use super::{reachability, summary_of};
use crate::{
    gossip::GossipState,
    outbox::{Entrance, Outbox},
    records::{NodeRecord, NodeRecordKey, PeerState, SharedKey},
    supervision::{LocalView, PartitionSide, Relations, Supervision, desired_state, spec_of},
};

impl Supervision {
    /// Marks every agent for evaluation, after the replicated state was replaced.
    pub fn schedule_all_evaluations(&mut self, gossip: &GossipState) {
        // Empty both indexes, which the loop below rebuilds. The agents that had ports are marked,
        // so that their ports get closed even if they no longer exist.
        self.relations = Relations::default();
        self.dirty.append(&mut self.tcp_ports.specs);

        for (key, _) in gossip.shared().iter() {
            match key {
                SharedKey::Spec(name) => {
                    let Some(spec) = spec_of(gossip, name) else { continue };
                    self.relations.record_spec(name, Some(spec));
                    self.tcp_ports.record_spec(name, Some(spec));
                    self.dirty.extend(spec.instances());
                }
                // The agent may have been removed, in which case its assignment must be deleted.
                SharedKey::Assignment(name) => {
                    self.dirty.insert(name.clone());
                }
                _ => {}
            }
        }

        self.dirty.extend(self.hosted.keys().cloned());
    }

    /// Suspends placements until the members have reported, or had time to report.
    pub fn suspend_placements(&mut self, now: Now) {
        self.settles_at = Some(now.at + SETTLE_TIMEOUT);
        self.is_only_stalled = false;
        self.waiting_since = now.at;
        self.synced.clear();
    }

    /// Suspends placements after a pause of this process, without changing [`Self::has_caught_up`].
    pub(super) fn on_stall(&mut self, now: Now) {
        let has_caught_up = self.has_caught_up();
        self.suspend_placements(now);
        self.is_only_stalled = has_caught_up;
    }

    /// Settles if this node has synchronized with every member that is not known to be offline.
    pub(super) fn settle_if_synced(&mut self, view: LocalView<'_>) {
        if !view.membership.covers_all_members(&self.synced) {
            return;
        }

        // A member's agents don't count until we have also received its heartbeats. If we settled
        // before that, we would start those agents a second time.
        if self
            .synced
            .iter()
            .all(|node| view.membership.state(*node) != PeerState::Unseen)
        {
            self.settle(view.gossip);
        }
    }

    /// Settles after the timeout. If a member is online but not synchronized yet, the wait is
    /// extended instead, up to a limit.
    pub(super) fn on_settle_timeout(&mut self, view: LocalView<'_>) {
        let now = view.now.at;
        let has_unsynced_member = view.roster.iter().any(|(node, _)| {
            node != self.me && view.membership.is_present(node) && !self.synced.contains(&node)
        });

        if has_unsynced_member && now.since(self.waiting_since) < MAX_SETTLE_TIME {
            self.settles_at = Some(now + Self::SWEEP_INTERVAL);
            self.renew_leases_early();
        } else {
            self.settle(view.gossip);
        }
    }

    /// Ends the wait for the members, and marks every agent for evaluation.
    fn settle(&mut self, gossip: &GossipState) {
        self.settles_at = None;
        self.synced.clear();
        self.schedule_all_evaluations(gossip);
    }

    /// Handles a record that the node `origin` has published or withdrawn.
    pub(super) fn on_record(
        &mut self,
        origin: NodeId,
        key: &NodeRecordKey,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        match key {
            NodeRecordKey::Agent(name) => self.on_status(origin, name, view, out),
            NodeRecordKey::Forwarding(name) => self.reporters.record_target(origin, name, view),
            NodeRecordKey::Summary => self.on_summary(origin, view),
            NodeRecordKey::StartFailure(name) | NodeRecordKey::Data(name) => {
                self.dirty.insert(name.clone());
                let groups = &self.relations.failover_groups;
                self.dirty.extend(groups.dependents_of(name).cloned());
                self.dirty.extend(groups.data_partners(name).cloned());
            }
            NodeRecordKey::Unmet => self.dirty.append(&mut self.waiting),
            NodeRecordKey::Spare(name) => self.spares.on_record(origin, name, view, out),
            NodeRecordKey::Claim(_)
            | NodeRecordKey::Snapshot(_)
            | NodeRecordKey::Migration
            | NodeRecordKey::Joined(_)
            | NodeRecordKey::Views
            | NodeRecordKey::Images(_)
            | NodeRecordKey::Addresses
            | NodeRecordKey::Paths
            | NodeRecordKey::DiskFaults
            | NodeRecordKey::Later(_) => {}
        }
    }

    /// Handles a new summary of a node, whose load or settings may now suit a waiting agent.
    fn on_summary(&mut self, origin: NodeId, view: LocalView<'_>) {
        self.assignments.record_sample(origin);
        self.dirty.append(&mut self.waiting);

        // Our own summary also has the settings that decide which ports we open for agents.
        if origin == self.me && self.tcp_ports.is_outdated(self.me, view) {
            self.schedule_port_update(view.gossip);
        }
    }

    /// Returns the names and ports at which this node serves agents.
    pub(crate) fn entrance(&self) -> &Entrance {
        &self.tcp_ports.entrance
    }

    /// Marks the agents with ports for evaluation, which also updates the entrance.
    pub(super) fn schedule_port_update(&mut self, gossip: &GossipState) {
        for name in &self.tcp_ports.specs {
            if let Some(spec) = spec_of(gossip, name) {
                self.dirty.extend(spec.instances());
            }
        }
    }

    /// Handles a new or withdrawn status of an agent.
    fn on_status(&mut self, origin: NodeId, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let record = view.gossip.record_of(origin, &NodeRecordKey::Agent(name.clone()));
        let is_hosted = record.is_some();
        if let Some(NodeRecord::Agent(status)) = record {
            self.remember_exit(name, status);
        }

        let (count_before, count_after) = self.reporters.record_hosting(origin, name, is_hosted);
        if origin == self.me {
            let is_new = count_after > count_before;
            self.moves.on_own_status(origin, name, is_new, view, out);
        } else if count_after < count_before {
            self.reporters.record_withdrawal(origin, name, view);
        }
        self.moves.observe(name, &self.reporters, view);

        if is_hosted {
            self.assignments.remove(name);
        }

        // If the node became full or has room again, the targets of waiting agents change.
        let max_agents = summary_of(view.gossip, origin).map_or(0, |summary| summary.max_agents);
        let was_full = count_before >= max_agents;
        let is_full = count_after >= max_agents;
        if was_full != is_full {
            self.dirty.append(&mut self.waiting);
        }

        self.schedule_related_evaluations(name, view.gossip);
        self.dirty.insert(name.clone());
    }

    /// Keeps the newest status that records an exit, so that the agent's restart history follows it
    /// to its next node.
    fn remember_exit(&mut self, name: &Name, status: &Arc<AgentStatus>) {
        if status.last_exit.is_none() {
            return;
        }

        let is_newest = self
            .ended_agents
            .get(name)
            .is_none_or(|known| known.epoch <= status.epoch);
        if is_newest {
            self.ended_agents.insert(name.clone(), Arc::clone(status));
        }
    }

    /// Handles a value that may have put another specification into effect under `name`.
    pub(super) fn on_spec(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let spec = spec_of(view.gossip, name).map(|spec| &**spec);
        self.relations.record_spec(name, spec);
        self.tcp_ports.record_spec(name, spec);

        self.reset_history(name, out);
        self.schedule_evaluation(name, view.gossip);

        let is_spec_change = true;
        self.record_majority(view.now, view, is_spec_change);
    }

    /// Handles the news that an instance was updated successfully, so the next replica may follow.
    pub(super) fn on_pass(&mut self, instance: &Name, view: LocalView<'_>, out: &mut Outbox) {
        // The update of a replica is stored under the name of the replicated agent.
        let name = match base_of(instance) {
            Some(base) if spec_of(view.gossip, instance).is_none() => base,
            _ => instance.clone(),
        };

        // A success can cancel a recorded failure, which puts the new version back into effect.
        if view
            .gossip
            .shared()
            .get(&SharedKey::UpdateFailure(name.clone()))
            .is_some()
        {
            self.on_spec(&name, view, out);
        } else {
            self.schedule_evaluation(&name, view.gossip);
        }
    }

    /// Discards the history of earlier agents under a name whose specification was written or
    /// removed.
    fn reset_history(&mut self, name: &Name, out: &mut Outbox) {
        let is_affected = |agent: &Name| agent == name || base_of(agent).as_ref() == Some(name);
        self.ended_agents.retain(|agent, _| !is_affected(agent));
        self.clear_start_failures(|agent, _| is_affected(agent), out);
    }

    /// Clears the start failures of agents that use a secret, which this node can read now.
    pub(crate) fn retry_agents_with(
        &mut self,
        secret: &SecretName,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        self.clear_start_failures(|agent, _| uses_secret(agent, secret, gossip), out);
    }

    /// Marks an agent and its replicas for evaluation, after a change of the desired state.
    pub(super) fn schedule_evaluation(&mut self, name: &Name, gossip: &GossipState) {
        if let Some(spec) = spec_of(gossip, name) {
            self.dirty.extend(spec.instances());
        }

        // Local replicas beyond a reduced count must be evaluated too. Their names all start with
        // the agent's name and a dot.
        if let Ok(prefix) = Name::new(&format!("{name}.")) {
            for (replica, _) in self.hosted.range(prefix.clone()..) {
                if !replica.as_str().starts_with(prefix.as_str()) {
                    break;
                }
                self.dirty.insert(replica.clone());
            }
        }

        self.schedule_related_evaluations(name, gossip);
        self.dirty.insert(name.clone());
    }

    /// Marks the agents related to `name` for evaluation.
    pub(super) fn schedule_related_evaluations(&mut self, name: &Name, gossip: &GossipState) {
        if self.relations.is_empty() {
            return;
        }

        // A relation may name a replica, or the replicated agent as a whole.
        for changed_name in std::iter::once(name.clone()).chain(base_of(name)) {
            for related_name in self.relations.affected_by(&changed_name) {
                if let Some(spec) = spec_of(gossip, &related_name) {
                    self.dirty.extend(spec.instances());
                }
            }
        }
    }

    /// Handles a change of the reachable members: waiting agents may be placed, and agents that
    /// require a majority may have to stop.
    pub(super) fn on_partition_change(&mut self, now: Now, view: LocalView<'_>) {
        self.dirty.append(&mut self.waiting);
        let is_spec_change = false;
        self.record_majority(now, view, is_spec_change);

        if self.relations.any_requires_majority() {
            for hosted in self.hosted.values() {
                if hosted.spec.class == PartitionClass::MajorityOnly {
                    self.dirty.insert(hosted.spec.name.clone());
                }
            }
        }
    }

    /// Records whether this node's partition has a majority, if any agent depends on that.
    pub(super) fn record_majority(&mut self, now: Now, view: LocalView<'_>, is_spec_change: bool) {
        if self.relations.any_requires_majority() {
            let members = view.roster.iter().map(|(node, _)| (node, reachability(view, node)));
            self.partition
                .record_majority(now, PartitionSide::of(members, view), is_spec_change);
        }
    }

    /// Handles a change of the reachable voters: waiting agents may be placed.
    pub(crate) fn on_voters(&mut self, voters: Voters) {
        self.agent_leases.set_voters(voters);
        self.dirty.append(&mut self.waiting);
    }
}

/// Whether an agent needs `secret`, for its program or to pull its images.
fn uses_secret(agent: &Name, secret: &SecretName, gossip: &GossipState) -> bool {
    let Some(desired) = desired_state(gossip, agent) else {
        return false;
    };
    desired.spec.secrets.contains(secret) || desired.spec.runtime.pulls_with(secret)
}
