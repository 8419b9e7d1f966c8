//! Changes of the replicated state: agents to evaluate again.

use std::sync::Arc;

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{PartitionClass, replica::base_of},
    ids::{Name, NodeId},
    limits::{MAX_SETTLE_TIME, SETTLE_TIMEOUT},
    secret::SecretName,
    time::Now,
};

use super::{reachability, summary_of};
use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{NodeRecord, NodeRecordKey, PeerState, SharedKey},
    supervision::{
        HostedAgent, LocalView, PartitionSide, Relations, Supervision, desired_state, spec_of,
    },
};

impl Supervision {
    /// Marks every agent for evaluation, after the replicated state was replaced.
    pub fn schedule_all_evaluations(&mut self, gossip: &GossipState) {
        self.relations = Relations::default();
        self.dirty.append(&mut self.tcp_ports.specs);
        for (key, _) in gossip.shared().iter() {
            if let SharedKey::Spec(name) = key
                && let Some(spec) = spec_of(gossip, name)
            {
                self.relations.record_spec(name, Some(spec));
                self.tcp_ports.record_spec(name, Some(spec));
                self.dirty.extend(spec.instances());
            }
            if let SharedKey::Assignment(name) = key {
                self.dirty.insert(name.clone());
            }
        }
        self.dirty.extend(self.hosted.keys().cloned());
    }

    /// Suspends placements until the members have reported, or had time to report (S3).
    pub fn suspend_placements(&mut self, now: Now) {
        self.settles_at = Some(now.at + SETTLE_TIMEOUT);
        self.waiting_since = now.at;
        self.synced.clear();
    }

    /// Ends the wait of S3 once the compared digests cover all members.
    pub(super) fn settle_if_synced(&mut self, view: LocalView<'_>) {
        // The record of a member counts only once the member is considered up.
        let is_seen = |node: &NodeId| view.membership.state(*node) != PeerState::Unseen;
        if view.membership.covers_all_members(&self.synced) && self.synced.iter().all(is_seen) {
            self.settles_at = None;
            self.synced.clear();
            self.schedule_all_evaluations(view.gossip);
        }
    }

    /// Handles the timeout of the wait of S3. The wait ends, unless a present member has not been
    /// synchronized yet; then it is extended, up to a limit.
    pub(super) fn on_settle_timeout(&mut self, view: LocalView<'_>) {
        let now = view.now.at;
        let is_unsynced = |node: NodeId| {
            node != self.me && view.membership.is_present(node) && !self.synced.contains(&node)
        };
        let has_unsynced_member = view.roster.iter().any(|(node, _)| is_unsynced(node));
        if has_unsynced_member && now.since(self.waiting_since) < MAX_SETTLE_TIME {
            self.settles_at = Some(now + Self::SWEEP_INTERVAL);
            return;
        }
        self.settles_at = None;
        self.synced.clear();
        self.schedule_all_evaluations(view.gossip);
    }

    pub(super) fn on_record(
        &mut self,
        origin: NodeId,
        key: &NodeRecordKey,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        match key {
            NodeRecordKey::Agent(name) => self.on_status(origin, name, view, out),
            NodeRecordKey::Forwarding(name) => self.holders.record_target(origin, name, view),
            NodeRecordKey::Summary => {
                self.assignments.record_sample(origin);
                self.dirty.append(&mut self.waiting);
                if origin == self.me && self.tcp_ports.is_outdated(self.me, view) {
                    let specs = self.tcp_ports.specs.iter();
                    let specs = specs.filter_map(|name| spec_of(view.gossip, name));
                    for spec in specs {
                        self.dirty.extend(spec.instances());
                    }
                }
            }
            NodeRecordKey::StartFailure(name) | NodeRecordKey::Data(name) => {
                self.dirty.insert(name.clone());
            }
            NodeRecordKey::Unmet => self.dirty.append(&mut self.waiting),
            NodeRecordKey::Spare(name) => self.spares.on_record(origin, name, view, out),
            NodeRecordKey::Claim(_)
            | NodeRecordKey::Snapshot(_)
            | NodeRecordKey::Migration
            | NodeRecordKey::Joined(_)
            | NodeRecordKey::Views
            | NodeRecordKey::Images(_)
            | NodeRecordKey::Later(_) => {}
        }
    }

    /// Handles a new or withdrawn status of an agent.
    fn on_status(&mut self, origin: NodeId, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let record = view.gossip.record_of(origin, &NodeRecordKey::Agent(name.clone()));
        let is_hosted = record.is_some();
        if let Some(NodeRecord::Agent(status)) = record
            && status.last_exit.is_some()
            && self
                .ended_agents
                .get(name)
                .is_none_or(|ended_status| ended_status.epoch <= status.epoch)
        {
            self.ended_agents.insert(name.clone(), Arc::clone(status));
        }
        let (before, after) = self.holders.record_hosting(origin, name, is_hosted);
        if origin == self.me {
            self.moves.on_own_status(origin, name, after > before, view, out);
        } else if after < before {
            self.holders.record_withdrawal(origin, name, view);
        }
        self.moves.observe(name, &self.holders, view);
        if is_hosted {
            self.assignments.remove(name);
        }
        let max_agents = summary_of(view.gossip, origin).map_or(0, |summary| summary.max_agents);
        // The node became full or has room again, which changes the targets of waiting agents.
        if (before >= max_agents) != (after >= max_agents) {
            self.dirty.append(&mut self.waiting);
        }
        self.schedule_related_evaluations(name, view.gossip);
        self.dirty.insert(name.clone());
    }

    /// Handles a value that may have put another specification into effect under `name`.
    pub(super) fn on_spec(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let spec = spec_of(view.gossip, name);
        self.relations.record_spec(name, spec.map(|spec| &**spec));
        self.tcp_ports.record_spec(name, spec.map(|spec| &**spec));
        self.reset_history(name, out);
        self.schedule_evaluation(name, view.gossip);
        self.record_majority(view.now, view, true);
    }

    /// Handles a passed trial, which lets the next replica take its turn, and may void a failure.
    pub(super) fn on_pass(&mut self, instance: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let has_spec = spec_of(view.gossip, instance).is_some();
        let name = base_of(instance).filter(|_| !has_spec).unwrap_or_else(|| instance.clone());
        if view.gossip.shared().get(&SharedKey::UpdateFailure(name.clone())).is_some() {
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
        let uses_secret = |name: &Name| {
            desired_state(gossip, name).is_some_and(|desired| {
                desired.spec.secrets.contains(secret) || desired.spec.runtime.pulls_with(secret)
            })
        };
        self.clear_start_failures(|agent, _| uses_secret(agent), out);
    }

    /// Marks an agent and its replicas for evaluation, after a change of the desired state.
    pub(super) fn schedule_evaluation(&mut self, name: &Name, gossip: &GossipState) {
        if let Some(spec) = spec_of(gossip, name) {
            self.dirty.extend(spec.instances());
        }
        // Local replicas beyond a reduced count must be evaluated too. Their names all start with
        // the agent's name and a dot.
        if let Ok(prefix) = Name::new(&format!("{name}.")) {
            let replicas = self.hosted.range(prefix.clone()..).map(|(name, _)| name);
            let replicas = replicas.take_while(|name| name.as_str().starts_with(prefix.as_str()));
            self.dirty.extend(replicas.cloned());
        }
        self.schedule_related_evaluations(name, gossip);
        self.dirty.insert(name.clone());
    }

    /// Marks the agents related to `name` for evaluation.
    pub(super) fn schedule_related_evaluations(&mut self, name: &Name, gossip: &GossipState) {
        if self.relations.is_empty() {
            return;
        }
        for changed_name in [Some(name.clone()), base_of(name)].into_iter().flatten() {
            for spec in self.relations.affected_by(&changed_name) {
                if let Some(spec) = spec_of(gossip, &spec) {
                    self.dirty.extend(spec.instances());
                }
            }
        }
    }

    /// Handles a change of the reachable members: waiting agents may be placed, and agents that
    /// require a majority may have to stop.
    pub(super) fn on_partition_change(&mut self, now: Now, view: LocalView<'_>) {
        self.dirty.append(&mut self.waiting);
        self.record_majority(now, view, false);
        if self.relations.any_requires_majority() {
            let requires_majority =
                |hosted: &&HostedAgent| hosted.spec.class == PartitionClass::MajorityOnly;
            let instances = self.hosted.values().filter(requires_majority);
            self.dirty.extend(instances.map(|hosted| hosted.spec.name.clone()));
        }
    }

    pub(super) fn record_majority(&mut self, now: Now, view: LocalView<'_>, is_spec_change: bool) {
        if self.relations.any_requires_majority() {
            let members = view.roster.iter().map(|(node, _)| (node, reachability(view, node)));
            self.partition.record_majority(now, PartitionSide::of(members, view), is_spec_change);
        }
    }

    /// Handles a change of the reachable voters: waiting agents may be placed.
    pub(crate) fn on_voters(&mut self, voters: Voters) {
        self.agent_leases.set_voters(voters);
        self.dirty.append(&mut self.waiting);
    }
}
