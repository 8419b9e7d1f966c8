//! State transitions of the registry.
//!
//! [`Registry`] mirrors the claims and agent statuses that nodes publish by gossip, and determines
//! the owner of a name again whenever one of them changes. Even the claims of this node arrive that
//! way, as internal events.
//!
//! A *claim* is a node's assertion that it owns a name. If the Raft group has approved the claim,
//! it is a *grant*, and lasts as long as the node's lease. All other claims are called *unleased*.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    agent::{AgentSpec, AgentStatus},
    ids::{Epoch, Name, NodeId},
    name_claim::{NameBackend, NameClaimRecord, NodeOffer},
    time::{Instant, Now, Wall},
};

use crate::{
    gossip::GossipState,
    name_registry::{
        Groups, MemberView, NameIndex, RecentChanges,
        entry::Claims,
        grants::NameGrants,
        group::GroupMember,
        lease_requests::LeaseRequests,
        paused::PausedSubscriptions,
        waiting::{WaitReply, WaitingCommands},
    },
    outbox::{HandOffStep, InternalEvent, Liveness, NameOwner, Outbox},
    records::{GroupMembership, NodeRecord, NodeRecordKey, SharedKey},
};

/// Claims on names, their owners, and the search index.
#[derive(Debug)]
pub struct Registry {
    pub(super) me: NodeId,
    /// Claims on each name, including those of nodes that are not live.
    pub(super) claims: BTreeMap<Name, Claims>,
    /// Agent statuses reported by nodes, live or not.
    pub(super) statuses: BTreeMap<Name, BTreeMap<NodeId, Arc<AgentStatus>>>,
    pub(super) index: NameIndex,
    pub(super) groups: Groups,
    pub(super) paused: PausedSubscriptions,
    pub(super) changes: RecentChanges,
    pub(super) waiting_commands: WaitingCommands,
    /// Nodes with a losing claim on each name. Watchers already know of these conflicts.
    pub(super) conflicts: BTreeMap<Name, BTreeSet<NodeId>>,
    /// Live nodes. Only their claims can win.
    pub(super) live_nodes: BTreeSet<NodeId>,
    /// Agents that this node has handed off to another node. The new node is expected to win the
    /// agent's name, but this node keeps its claim until the old instance ends.
    pub(super) handed_off: BTreeSet<Name>,
    /// For each local agent, the names that were registered for it and are released when it ends.
    pub(super) names_by_agent: BTreeMap<Name, BTreeSet<Name>>,
    /// Backends of namespaces that are not `replicated`.
    pub(super) backends: BTreeMap<String, NameBackend>,
    pub(super) grants: NameGrants,
    /// Pending requests to consensus.
    pub(super) lease_requests: LeaseRequests,
    /// Names of this node that consensus has yet to grant. Their claims are replicated until then.
    pub(super) ungranted: BTreeSet<Name>,
    /// Number of names that this node claims or was granted.
    pub(super) own_count: usize,
    /// Highest metadata revision that this node has issued or seen.
    pub(super) revision: u64,
}

impl Registry {
    /// Safety margin before the end of its lease, at which a node stops using its granted names.
    pub const LEASE_MARGIN: Duration = NameGrants::MARGIN;
    /// Maximum number of names that one node may claim; a hundred names take a tenth of a mebibyte.
    pub const CAPACITY: usize = 200_000;

    /// Creates an empty registry.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self {
            me,
            claims: BTreeMap::new(),
            statuses: BTreeMap::new(),
            index: NameIndex::default(),
            groups: Groups::default(),
            paused: PausedSubscriptions::default(),
            changes: RecentChanges::default(),
            waiting_commands: WaitingCommands::default(),
            conflicts: BTreeMap::new(),
            live_nodes: BTreeSet::from([me]),
            handed_off: BTreeSet::new(),
            names_by_agent: BTreeMap::new(),
            backends: BTreeMap::new(),
            grants: NameGrants::new(me),
            lease_requests: LeaseRequests::default(),
            ungranted: BTreeSet::new(),
            own_count: 0,
            revision: 0,
        }
    }

    /// Returns the owner of `name`.
    #[must_use]
    pub fn owner(&self, name: &Name) -> Option<NameOwner> {
        self.index.row(name)?.owner()
    }

    /// Returns every owned name, sorted.
    pub fn owners(&self) -> impl Iterator<Item = (&Name, NameOwner)> {
        self.index
            .rows()
            .iter()
            .filter_map(|(name, row)| Some((name, row.owner()?)))
    }

    /// Returns the claim of `node` on `name`.
    #[must_use]
    pub fn claim(&self, name: &Name, node: NodeId) -> Option<&NameClaimRecord> {
        if let Some(claims) = self.claims.get(name)
            && let Some(claim) = claims.of(node)
        {
            return Some(claim.as_ref());
        }

        let grant = self.grants.get(name).filter(|grant| grant.node == node)?;
        Some(grant.claim.as_ref())
    }

    /// Returns the claim of this node on `name` in a backend other than `consensus`.
    pub(super) fn unleased_claim(&self, name: &Name) -> Option<&Arc<NameClaimRecord>> {
        self.claims.get(name)?.of(self.me)
    }

    /// Whether this node has an unleased claim on `name` that a client registered, as opposed to
    /// the claim of an agent on its own name.
    pub(super) fn has_unleased_registration(&self, name: &Name) -> bool {
        self.unleased_claim(name).is_some_and(|claim| claim.epoch == Epoch(0))
    }

    /// Whether `name` is in a namespace with the backend `consensus`.
    pub(super) fn uses_consensus(&self, name: &Name) -> bool {
        self.backend(name.namespace()) == NameBackend::Consensus
    }

    /// Returns the backend of a namespace.
    #[must_use]
    pub fn backend(&self, namespace: &str) -> NameBackend {
        self.backends.get(namespace).copied().unwrap_or_default()
    }

    /// Returns the search index.
    #[must_use]
    pub fn index(&self) -> &NameIndex {
        &self.index
    }

    /// Returns the change log for watchers.
    #[must_use]
    pub fn changes(&self) -> &RecentChanges {
        &self.changes
    }

    /// Returns the live members of a group, sorted by node and agent.
    #[must_use]
    pub fn members(&self, group: &Name) -> Vec<MemberView> {
        self.groups.members(group, |node| self.live_nodes.contains(&node))
    }

    /// Returns every group with a live member, and the number of live members.
    #[must_use]
    pub fn groups(&self) -> Vec<(Name, u32)> {
        self.groups.sizes(|node| self.live_nodes.contains(&node))
    }

    /// Returns the replies to commands that waited.
    pub(crate) fn take_answers(&mut self) -> Vec<WaitReply> {
        let mut answers = self.waiting_commands.take_answers();
        answers.append(&mut self.lease_requests.take_answers());
        answers
    }

    /// Ends expired waits, and retries background requests to consensus.
    pub fn on_timeout(&mut self, now: Now, out: &mut Outbox) {
        self.waiting_commands.on_timeout(now);
        self.send_background_requests(now, out);
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        let due = [
            self.waiting_commands.next_timeout(),
            self.grants.until(),
            self.next_background_retry(),
            self.paused.next_timeout(),
        ];
        due.into_iter().flatten().min()
    }

    /// Handles an event of another service.
    pub fn on_internal_event(
        &mut self,
        now: Now,
        event: &InternalEvent,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        match event {
            InternalEvent::RecordChanged(origin, key) => {
                self.on_record(*origin, key, gossip, out);
            }
            InternalEvent::WriteLocalClaim(name, claim) => {
                self.put_claim(self.me, name, claim.clone(), gossip, out);
            }
            InternalEvent::LivenessChanged(node, liveness) => {
                self.on_liveness(*node, *liveness, gossip, out);
            }

            InternalEvent::SharedChanged(
                SharedKey::Spec(name) | SharedKey::Update(name) | SharedKey::UpdateFailure(name),
            ) => self.on_spec(name, gossip, out),
            InternalEvent::SharedChanged(SharedKey::Namespace(namespace)) => {
                self.follow_backend(namespace, gossip, out);
                self.send_background_requests(now, out);
            }
            InternalEvent::SharedChanged(SharedKey::Cleanup(namespace)) => {
                self.follow_cleanup(namespace, gossip, out);
            }

            InternalEvent::AgentRunning(spec, epoch) => {
                self.handed_off.remove(&spec.name);
                self.on_agent_started(now, spec, *epoch, out);
            }
            InternalEvent::HandOff(name, _, HandOffStep::Sent) => {
                self.handed_off.insert(name.clone());
            }
            InternalEvent::HandOff(name, _, HandOffStep::Fails) => {
                self.handed_off.remove(name);
            }
            InternalEvent::AgentMakesWay(name, epoch) => {
                self.pause_subscriptions(now, name, *epoch);
            }
            InternalEvent::AgentGone(name, epoch) => {
                self.on_agent_gone(name, *epoch, gossip, out);
            }

            // The lease may have expired while the computer slept.
            InternalEvent::Resumed => self.invalidate_grants(gossip, out),
            _ => {}
        }
    }

    /// Mirrors a record that the node `origin` has published or removed.
    fn on_record(
        &mut self,
        origin: NodeId,
        key: &NodeRecordKey,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let value = gossip.record_of(origin, key);
        let claim = match value {
            Some(NodeRecord::Claim(claim)) => Some(Arc::clone(claim)),
            _ => None,
        };

        match key {
            NodeRecordKey::Summary
            | NodeRecordKey::Views
            | NodeRecordKey::Later(_)
            | NodeRecordKey::StartFailure(_)
            | NodeRecordKey::Unmet
            | NodeRecordKey::Addresses
            | NodeRecordKey::Paths
            | NodeRecordKey::DiskFaults
            | NodeRecordKey::Images(_)
            | NodeRecordKey::Spare(_)
            | NodeRecordKey::Forwarding(_)
            | NodeRecordKey::Snapshot(_)
            | NodeRecordKey::Data(_)
            | NodeRecordKey::Migration => {}
            // When a namespace switches to the backend `local`, this node stops publishing its
            // claims there. It still holds those names, so the missing record is ignored.
            NodeRecordKey::Claim(name)
                if origin == self.me && claim.is_none() && self.is_local_claim(name) => {}
            NodeRecordKey::Claim(name) => self.put_claim(origin, name, claim, gossip, out),
            NodeRecordKey::Agent(name) => {
                if let Some(NodeRecord::Agent(status)) = value {
                    let statuses = self.statuses.entry(name.clone()).or_default();
                    statuses.insert(origin, Arc::clone(status));
                } else {
                    self.remove_status(origin, name);
                }
                self.resolve_owner(name, gossip, out);
            }
            NodeRecordKey::Joined(membership) => {
                let is_live = self.live_nodes.contains(&origin);
                let member = GroupMember { node: origin, agent: membership.agent.clone() };
                self.groups
                    .put(&membership.group, member, claim, is_live, &mut self.changes);
            }
        }
    }

    fn remove_status(&mut self, origin: NodeId, name: &Name) {
        let Some(statuses) = self.statuses.get_mut(name) else {
            return;
        };
        statuses.remove(&origin);
        if statuses.is_empty() {
            self.statuses.remove(name);
        }
    }

    /// Updates the index entries of an agent and its replicas after a change of the specification.
    fn on_spec(&mut self, name: &Name, gossip: &GossipState, out: &mut Outbox) {
        // Replicas are called `NAME.1`, `NAME.2` and so on, so a search by prefix finds them all.
        let names: Vec<Name> = self
            .statuses
            .range(name.clone()..)
            .take_while(|(agent, _)| agent.as_str().starts_with(name.as_str()))
            .map(|(agent, _)| agent.clone())
            .collect();

        for agent in names {
            self.resolve_owner(&agent, gossip, out);
        }
    }

    /// Updates the names and group memberships of a node whose liveness has changed, because they
    /// count only while the node is live.
    fn on_liveness(
        &mut self,
        node: NodeId,
        liveness: Liveness,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let is_live = liveness == Liveness::Present;
        let has_changed = if is_live {
            self.live_nodes.insert(node)
        } else {
            self.live_nodes.remove(&node)
        };
        if has_changed {
            self.groups.on_liveness_change(node, is_live, &mut self.changes);
        }

        for (key, _) in gossip.records_of(node) {
            if let NodeRecordKey::Claim(name) | NodeRecordKey::Agent(name) = key {
                self.resolve_owner(name, gossip, out);
            }
        }

        let granted_names: Vec<Name> = self
            .grants
            .iter()
            .filter(|(_, grant)| grant.node == node)
            .map(|(name, _)| name.clone())
            .collect();
        for name in granted_names {
            self.resolve_owner(&name, gossip, out);
        }
    }

    /// Claims the name of an agent that has begun to run on this node.
    fn on_agent_started(&mut self, now: Now, spec: &AgentSpec, epoch: Epoch, out: &mut Outbox) {
        let since = claim_time(now, out);
        let claim = NameClaimRecord {
            epoch,
            revision: self.next_revision(since.0),
            metadata: spec.metadata.clone(),
            offer: Some(offer(spec)),
            ..NameClaimRecord::without_metadata(since)
        };
        self.write(&spec.name, claim, out);
    }

    /// Cleans up after an agent that has ended: releases its own name and the names that were
    /// registered for it, and leaves its groups, except for paused subscriptions.
    fn on_agent_gone(
        &mut self,
        agent: &Name,
        epoch: Epoch,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        // The name may already belong to a later instance of the agent, which has another epoch.
        if self.claim(agent, self.me).is_none_or(|claim| claim.epoch != epoch) {
            return;
        }

        let mut names = vec![agent.clone()];
        if let Some(held_names) = self.names_by_agent.get(agent) {
            names.extend(held_names.iter().cloned());
        }
        for name in names {
            self.release_everywhere(&name, gossip, out);
        }

        for (group, member) in self.groups.of(self.me) {
            if member.as_ref() == Some(agent) && !self.is_paused(agent, group) {
                publish_membership(group, Some(agent), None, out);
            }
        }
    }

    /// Replaces or removes the unleased claim of `origin`, and determines the owner again.
    fn put_claim(
        &mut self,
        origin: NodeId,
        name: &Name,
        claim: Option<Arc<NameClaimRecord>>,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        if origin == self.me && claim.is_none() {
            self.handed_off.remove(name);
        }

        // Revisions are derived from the wall clock, and another node's clock may be far ahead.
        // Remember the highest revision, so that this node's next one is higher still.
        if let Some(claim) = &claim {
            self.revision = self.revision.max(claim.revision);
        }

        if origin == self.me {
            self.change_own_claim(name, |registry| registry.store_claim(origin, name, claim));
            self.track_ungranted(name);
        } else {
            self.store_claim(origin, name, claim);
        }

        self.resolve_owner(name, gossip, out);
    }

    fn store_claim(&mut self, origin: NodeId, name: &Name, claim: Option<Arc<NameClaimRecord>>) {
        let claims = self.claims.entry(name.clone()).or_default();
        claims.put(origin, claim);
        if claims.as_slice().is_empty() {
            self.claims.remove(name);
        }
    }

    /// Returns `true` if this node holds `name` without replicating it.
    fn is_local_claim(&self, name: &Name) -> bool {
        self.backend(name.namespace()) == NameBackend::Local && self.has_unleased_registration(name)
    }

    /// Runs `change`, which may alter the claim of this node on `name`, and updates `own_count` and
    /// `names_by_agent` accordingly.
    pub(super) fn change_own_claim(&mut self, name: &Name, change: impl FnOnce(&mut Self)) {
        let before = self.own_claim(name).cloned();
        change(self);
        let after = self.own_claim(name).cloned();

        match (&before, &after) {
            (None, Some(_)) => self.own_count += 1,
            (Some(_), None) => self.own_count -= 1,
            _ => {}
        }

        let old_holder = before.and_then(|claim| claim.holder.clone());
        let new_holder = after.and_then(|claim| claim.holder.clone());
        if old_holder == new_holder {
            return;
        }

        if let Some(holder) = old_holder
            && let Some(names) = self.names_by_agent.get_mut(&holder)
        {
            names.remove(name);
            if names.is_empty() {
                self.names_by_agent.remove(&holder);
            }
        }
        if let Some(holder) = new_holder {
            self.names_by_agent.entry(holder).or_default().insert(name.clone());
        }
    }

    /// Returns the claim of this node on a name, or its applied grant.
    fn own_claim(&self, name: &Name) -> Option<&Arc<NameClaimRecord>> {
        self.unleased_claim(name)
            .or_else(|| self.grants.grant_of(name).map(|grant| &grant.claim))
    }

    /// Returns a revision that is higher than every revision seen so far. If a name is released and
    /// registered again, a compare-and-set with its old revision must not succeed by accident.
    pub(super) fn next_revision(&mut self, now: Wall) -> u64 {
        self.revision = (self.revision + 1).max(now.0);
        self.revision
    }
}

/// Returns the runtime and the capabilities by which a search finds an agent.
pub(super) fn offer(spec: &AgentSpec) -> Arc<NodeOffer> {
    let kind = spec.runtime.kind();
    let capabilities = spec.capabilities.clone();
    Arc::new(NodeOffer { kind, capabilities })
}

/// Publishes that this node or its `agent` is in `group`. Without a `claim`, the member leaves.
pub(super) fn publish_membership(
    group: &Name,
    agent: Option<&Name>,
    claim: Option<NameClaimRecord>,
    out: &mut Outbox,
) {
    let membership = GroupMembership { group: group.clone(), agent: agent.cloned() };
    let key = NodeRecordKey::Joined(Arc::new(membership));
    let value = claim.map(|claim| NodeRecord::Claim(Arc::new(claim)));
    out.publish_record(key, value);
}

/// Returns a new hybrid-clock timestamp: the wall time, and the counter that breaks ties.
pub(super) fn claim_time(now: Now, out: &mut Outbox) -> (Wall, u32) {
    let stamp = out.stamp(now);
    (stamp.wall, stamp.counter)
}
