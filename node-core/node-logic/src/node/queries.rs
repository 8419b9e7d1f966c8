//! Views of a node, computed on request.
//!
//! `covey-node` calls these methods to answer the panel and the command line. None of them changes
//! the node or asks another member: they show the cluster as this node knows it. The types of the
//! views are in `view`.
//!
//! A member is *present* if it is online, that is, alive or only suspected to be down. The
//! *lineage* of an agent's data is the history of its snapshots on all members. The *head* is the
//! newest snapshot overall, and the *tips* of a member are the newest ones that it stores.

use std::{sync::Arc, time::Duration};

use covey_types::{
    DurationExt as _,
    agent::{
        AgentPhase, AgentSpec, DataSetId, DataStart, Intent, Program, Runtime, SnapshotFiles,
        SnapshotId, SpecFile,
    },
    certificate::{Certificate, Role},
    event::EventRecord,
    ids::{Epoch, Name, NodeId},
    node_summary::NodeSummary,
    time::Instant,
};

use crate::{
    data_folders::DataStatus,
    event_store::{EventLag, Retention},
    gossip::shared::SharedValues,
    membership::Peer,
    message::Digest,
    migration::{
        PlanView, RebalancePreview, may_have_state, plan_moves, plan_view, scheduling_view,
    },
    name_registry::{NamespaceView, Registry},
    node::{
        AgentView, CandidateView, DataView, FreezeView, LinkView, Node, NodeState, NodeView,
        PeerOpinionView, People, PlacementView, SlowdownView, StatusView, machine::local_view,
        problems::fold_incidents,
    },
    pairing::PairingView,
    records::{NodeRecord, NodeRecordKey, PeerState, SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, Lineage, LocalView, NodeRating, desired_state, freeze_of,
        intent_of, placement::PlacementCandidate, stopped_services, stored_agent, summary_of,
    },
};

impl Node {
    /// Returns the time to use for deleting data by age. It follows the wall clock at a bounded
    /// rate, so that a wrong clock deletes nothing at once.
    #[must_use]
    pub fn trusted_time(&self) -> covey_types::Wall {
        self.events.trusted_time(self.now)
    }

    /// Returns the registry of names.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Returns every namespace that has a name or an explicit backend.
    #[must_use]
    pub fn namespaces(&self) -> Vec<NamespaceView> {
        self.registry.namespaces(&self.gossip)
    }

    /// Returns the digest of the replicated state; equal on nodes with equal state.
    #[must_use]
    pub fn digest(&self) -> Digest {
        self.gossip.digest(self.events.ranges())
    }

    /// Returns the shared values.
    #[must_use]
    pub fn shared(&self) -> &SharedValues {
        self.gossip.shared()
    }

    /// Returns the hash of the replicated state that nodes compare; equal on nodes with equal
    /// state.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.gossip.hash(self.events.ranges())
    }

    /// Returns the number of members that are alive or suspect, including this node.
    #[must_use]
    pub fn present(&self) -> usize {
        self.roster
            .iter()
            .filter(|(node, _)| self.membership.is_present(*node))
            .count()
    }

    /// Returns every member with its role and liveness, including this node.
    pub fn members(&self) -> impl Iterator<Item = (NodeId, Role, PeerState)> {
        self.roster
            .iter()
            .map(|(node, role)| (node, role, self.membership.state(node)))
    }

    /// Returns `true` if this node founded its cluster.
    #[must_use]
    pub fn is_founder(&self) -> bool {
        self.profile.certificate.issuers().next().is_none()
    }

    /// Returns `true` if this node has synchronized with the members since its start, or has waited
    /// long enough.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.supervision.is_settled()
    }

    /// Returns `false` while this node learns what it missed before its start, before it joined, or
    /// during a sleep. Unlike [`Self::is_settled`], it ignores the short stalls of a busy computer.
    #[must_use]
    pub fn has_caught_up(&self) -> bool {
        self.supervision.has_caught_up() && !self.is_resuming()
    }

    /// Returns the current generation of the cluster's Raft group; zero is the first.
    #[must_use]
    pub fn generation(&self) -> u64 {
        match self.gossip.shared().get(&SharedKey::Generation) {
            Some(SharedValue::Generation(generation)) => *generation,
            _ => 0,
        }
    }

    /// Returns `true` while this node synchronizes after a resume from sleep.
    #[must_use]
    pub fn is_resuming(&self) -> bool {
        self.membership.is_resuming(self.me)
    }

    /// Returns the latest events of all nodes, oldest first.
    pub fn recent_events(&self) -> impl DoubleEndedIterator<Item = &Arc<EventRecord>> {
        self.events.recent()
    }

    /// Returns the time at which this node records the repeated events that it has deferred.
    #[must_use]
    pub fn events_deferred_until(&self) -> Option<Instant> {
        self.events.deferred_until()
    }

    /// Returns the node whose user started an agent; `None` if no such agent exists.
    #[must_use]
    pub fn agent_owner(&self, name: &Name) -> Option<NodeId> {
        desired_state(&self.gossip, name).map(|desired| desired.intent.owner)
    }

    /// Returns the lag of every member behind the events of this node.
    #[must_use]
    pub fn event_lags(&self) -> Vec<EventLag> {
        self.events.lags(self.roster.iter().map(|(node, _)| node))
    }

    /// Returns the retention of events.
    #[must_use]
    pub fn retention(&self) -> Retention {
        self.events.retention()
    }

    /// Returns the state of pairing.
    #[must_use]
    pub fn pairing(&self) -> PairingView {
        let mut view = self.pairing.view();
        view.requests.extend(self.remote_join_requests());
        view
    }

    /// Returns the status of this node and its cluster.
    #[must_use]
    pub fn status(&self) -> StatusView {
        self.status_with(&self.nodes(), &self.agents())
    }

    /// Like [`Self::status`], for a caller that already has [`Self::nodes`] and [`Self::agents`].
    #[must_use]
    pub fn status_with(&self, nodes: &[NodeView], agents: &[AgentView]) -> StatusView {
        let present_nodes: Vec<&NodeView> = nodes
            .iter()
            .filter(|node| {
                matches!(node.state, NodeState::Alive | NodeState::Suspect | NodeState::Resuming)
            })
            .collect();
        let converged_count = present_nodes
            .iter()
            .filter(|node| node.this || self.gossip.is_equal(node.id))
            .count();
        let running_count = agents
            .iter()
            .filter(|agent| agent.phase == Some(AgentPhase::Running))
            .count();
        let mut problems = self.problems_with(nodes);
        People::new(nodes).address(&mut problems);
        let summary = self.status_summary(nodes, agents, &problems);
        let problems = fold_incidents(problems);

        StatusView {
            node: self.me,
            name: self.profile.name.clone(),
            cluster: self.cluster(),
            cluster_name: self.cluster_name(),
            role: self.roster.role(self.me).unwrap_or(Role::Observer),
            version: self.machine.version.clone(),
            nodes_alive: count(present_nodes.len()),
            nodes_known: count(nodes.len()),
            agents_running: count(running_count),
            agents_known: count(agents.len()),
            converged: count(converged_count),
            messages_per_s: present_nodes.iter().map(|node| node.messages_per_s).sum(),
            writable: self.read_only.is_none(),
            witness: self.membership.witness(),
            headline: self.headline(agents, &problems),
            summary,
            verdict: None,
            problems,
            frozen: freeze_of(&self.gossip).map(|(stamp, _)| FreezeView {
                by: stamp.node,
                since: stamp.wall.min(self.now.wall),
            }),
            questions: Vec::new(),
            network: self.network_view(),
            away: self.is_away(),
            former_members: self.former_members(),
        }
    }

    /// Returns the last names of the nodes that left or were removed.
    fn former_members(&self) -> Vec<(NodeId, String)> {
        let mut former_members = Vec::new();
        for entry in self.gossip.shared().without_crdts() {
            if let (SharedKey::NodeName(node), SharedValue::NodeName(name)) = entry
                && self.roster.role(*node).is_none()
            {
                former_members.push((*node, name.clone()));
            }
        }
        former_members
    }

    /// Returns every member, ordered by id.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeView> {
        self.roster
            .iter()
            .map(|(node, role)| self.node_view(node, role))
            .collect()
    }

    fn node_view(&self, id: NodeId, role: Role) -> NodeView {
        let this = id == self.me;
        let peer = self.membership.peer(id);
        let peer_state = self.judged_state(id);
        let resuming = peer_state == PeerState::Alive && self.membership.is_resuming(id);
        let state = if resuming {
            NodeState::Resuming
        } else {
            displayed_state(peer_state)
        };
        let link = peer
            .filter(|peer| peer.connected)
            .map(|peer| self.link_view(id, peer));
        let certificate = self.certificate_of(id);

        // Summaries are not stored on disk, so a member that is offline may have none.
        let published = summary_of(&self.gossip, id);
        let load = published.map(|summary| summary.load).unwrap_or_default();
        let summary = published.cloned().unwrap_or_else(|| self.placeholder_summary(id));

        // The last readings of an absent member are no longer current.
        let sensors = if this || peer_state.is_present() {
            summary.sensors
        } else {
            summary.sensors.hardware()
        };

        NodeView {
            id,
            name: summary.name,
            this,
            role,
            state,
            since: peer.map_or(self.started, |peer| peer.since),
            version: summary.version,
            os: summary.os,
            arch: summary.arch,
            cpus: summary.cpus,
            memory_mib: summary.memory_mib,
            cpu_percent: load.cpu_percent,
            used_mib: load.used_mib,
            messages_per_s: load.messages_per_s,
            agents: self.registry.index().agents_on(id),
            ask: summary.ask,
            disk: summary.disk,
            labels: summary.labels,
            programs: summary.programs,
            scheduling: scheduling_view(id, self.local_view()),
            addresses: summary.addresses,
            started: published.map(|summary| summary.started),
            link,
            seen_by: self.dissenting_views(id, peer_state),
            certified_by: certificate.and_then(|certificate| certificate.issuers().last()),
            certified: certificate.and_then(Certificate::issued),
            portable: summary.portable,
            managed: summary.managed,
            unattended: crate::data_folders::unattended::is_set_for_node(&self.gossip, id),
            away: summary.away_since.is_some(),
            temperature_c: sensors.temperature_c,
            disk_mib: sensors.disk_mib,
            disk_used_mib: sensors.disk_used_mib,
            snapshot_free_mib: sensors.snapshot_free_mib,
            network_bytes_per_s: sensors.network_bytes_per_s,
            gpus: sensors.gpus.into_iter().map(Into::into).collect(),
            person: self.person_name(id, None),
            device_people: self.device_people(id),
            verdict: None,
            drill: self.drill_view(id),
        }
    }

    fn link_view(&self, id: NodeId, peer: &Peer) -> LinkView {
        let silence = peer.phi.silence(self.now.at);

        LinkView {
            rtt_us: round_trip_us(peer, 50),
            silence_ms: u32::try_from(silence.as_millis()).unwrap_or(u32::MAX),
            converged: self.gossip.is_equal(id),
            rtt_p95_us: round_trip_us(peer, 95),
            late_percent: peer.late_percent(),
        }
    }

    /// Returns a substitute for the summary of a member, with the member's last known name.
    fn placeholder_summary(&self, id: NodeId) -> NodeSummary {
        let placeholder = NodeSummary::placeholder(id);
        match self.gossip.shared().get(&SharedKey::NodeName(id)) {
            Some(SharedValue::NodeName(name)) => NodeSummary { name: name.clone(), ..placeholder },
            _ => placeholder,
        }
    }

    pub(super) fn certificate_of(&self, id: NodeId) -> Option<&Certificate> {
        match self.gossip.shared().get(&SharedKey::Member(id)) {
            Some(SharedValue::Member(certificate)) => Some(certificate),
            _ => None,
        }
    }

    /// Returns the liveness to display for a member.
    ///
    /// If this node has never heard from the member since it started, it can only guess that the
    /// member is down. Another member may know better, because it saw the member leave or go to
    /// sleep.
    fn judged_state(&self, id: NodeId) -> PeerState {
        let own_view = self.membership.reported(self.now, id);
        let is_guess = own_view != self.membership.state(id);
        if !is_guess {
            return own_view;
        }

        self.views_of(id)
            .map(|(_, state)| state)
            .find(|state| matches!(state, PeerState::Left | PeerState::Sleeping))
            .unwrap_or(own_view)
    }

    /// Returns the present members whose view of `id` differs from this node's `own_view`.
    fn dissenting_views(&self, id: NodeId, own_view: PeerState) -> Vec<PeerOpinionView> {
        self.views_of(id)
            .filter(|(_, state)| *state != own_view)
            .map(|(node, state)| PeerOpinionView { node, state: displayed_state(state) })
            .collect()
    }

    /// Returns the state of `id` as seen by each reachable member.
    fn views_of(&self, id: NodeId) -> impl Iterator<Item = (NodeId, PeerState)> {
        self.roster
            .iter()
            .map(|(node, _)| node)
            .filter(move |node| {
                *node != self.me && *node != id && self.membership.is_present(*node)
            })
            .map(move |node| (node, self.state_seen_by(node, id)))
    }

    /// Returns the state of `id` that `observer` has published. A member that the observer does not
    /// mention counts as alive.
    fn state_seen_by(&self, observer: NodeId, id: NodeId) -> PeerState {
        match self.gossip.record_of(observer, &NodeRecordKey::Views) {
            Some(NodeRecord::Views(views)) => views.get(&id).copied().unwrap_or(PeerState::Alive),
            _ => PeerState::Alive,
        }
    }

    /// Returns every specified agent, ordered by the names of the specifications, with a row per
    /// replica.
    #[must_use]
    pub fn agents(&self) -> Vec<AgentView> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        self.specs()
            .flat_map(|spec| spec.instances())
            .filter_map(|name| desired_state(&self.gossip, &name))
            .map(|desired| self.agent_view(&desired, inputs))
            .collect()
    }

    /// Returns an agent; `None` if unknown.
    #[must_use]
    pub fn agent(&self, name: &Name) -> Option<AgentView> {
        let desired = desired_state(&self.gossip, name)?;
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        Some(self.agent_view(&desired, inputs))
    }

    /// Returns the specification of an agent, which the replicas of an agent share; `None` if the
    /// agent is unknown.
    #[must_use]
    pub fn spec(&self, name: &Name) -> Option<&Arc<AgentSpec>> {
        match stored_agent(&self.gossip, name) {
            Some((spec, _)) => Some(spec),
            // A replica has no specification under its own name.
            None => desired_state(&self.gossip, name).map(|desired| desired.spec),
        }
    }

    /// Returns the longest stop timeout of the agents on this node.
    #[must_use]
    pub fn longest_stop_grace(&self) -> Duration {
        self.supervision.longest_stop_grace()
    }

    fn agent_view(&self, desired: &DesiredState<'_>, inputs: DecisionInputs<'_>) -> AgentView {
        let DesiredState { name, spec, intent } = desired;
        let hosting = inputs.host_of(name);
        let host = hosting.map(|(node, _)| node);
        let status = hosting.map(|(_, status)| status);
        let is_remote = host.is_some_and(|node| node != self.me);

        // An agent whose start has failed everywhere has no host, and thus no status. The failure
        // then provides the phase and the last exit.
        let failure = if hosting.is_none() {
            inputs.failure(desired)
        } else {
            None
        };
        let failed_at = failure.as_ref().map(|(at, _)| *at);
        let failed_exit = failure.as_ref().map(|(_, exit)| exit);
        let phase = match status {
            Some(status) => Some(status.phase),
            None if failure.is_some() => Some(AgentPhase::Failed),
            None => None,
        };
        let last_exit = match status {
            Some(status) => status.last_exit.clone(),
            None => failed_exit.cloned(),
        };

        let waiting_reasons =
            inputs.waiting_reasons(desired, self.supervision.may_place(self.local_view()));
        let (health, health_note) = self.health(desired, inputs, &waiting_reasons, failed_exit);

        AgentView {
            id: name.clone(),
            kind: spec.kind(),
            traffic: None,
            runtime: without_file_contents(&spec.runtime),
            redacted: spec.redacted,
            ports: super::served_ports::served_ports(spec, self.me, is_remote),
            remote_ports: if is_remote {
                super::served_ports::remote_ports(spec, self.me)
            } else {
                Vec::new()
            },
            address: self.best_address(spec),
            capabilities: spec.capabilities.clone(),
            restart: spec.restart,
            stop_ms: spec.stop_grace().saturating_millis(),
            should_run: intent.run,
            health,
            health_note,
            probes: status
                .iter()
                .flat_map(|status| &status.probes)
                .map(super::health::probe_line)
                .collect(),
            takeover: None,
            tied_to: inputs
                .groups()
                .neighbours_of(name, &self.gossip)
                .into_iter()
                .map(|(other, _)| other.clone())
                .collect(),
            phase,
            since: status.map(|status| status.since).or(failed_at),
            node: host,
            moving_to: self.supervision.migration_target(&spec.name, self.local_view()),
            pin: intent.pin,
            owner: intent.owner,
            restarts: status.map_or(0, |status| status.restarts),
            last_exit,
            last_exit_at: status.and_then(|status| status.last_exit_at).or(failed_at),
            replica_of: if spec.name == *name {
                None
            } else {
                Some(spec.name.clone())
            },
            waiting: waiting_reasons.iter().map(|reason| inputs.sentence(reason)).collect(),
            data: if spec.keeps_state() {
                self.data_view(name, host)
            } else {
                None
            },
            replication: self.sync_replication_view(spec, name),
            unattended: crate::data_folders::unattended::is_set_for_agent(&self.gossip, name),
            unprotected: self.unprotected_places(spec, name),
            backup: self.agent_backup_view(spec, name),
            group: spec.group.clone(),
            depends_on: spec
                .depends_on
                .iter()
                .map(|dependency| dependency.on.clone())
                .collect(),
            updated: self.update_time(&spec.name),
            wait: status.and_then(|status| self.wait_view(name, status)),
        }
    }

    /// Returns the newest snapshot that a node other than `host` stores, or else the newest one.
    pub(super) fn data_view(&self, name: &Name, host: Option<NodeId>) -> Option<DataView> {
        let lineage = Lineage::of(name, self.local_view());
        let head = lineage.head()?;

        // Ignore copies that conflict with the head, and take the one that is least behind it.
        let snapshot = lineage
            .present()
            .filter(|(node, _)| Some(*node) != host)
            .flat_map(|(_, record)| record.intact_tips())
            .filter(|tip| head.version.descends_from(&tip.version))
            .min_by_key(|tip| head.version.work_beyond(&tip.version))
            .unwrap_or(head);
        let nodes = lineage
            .intact_copies(&snapshot.version)
            .filter(|member| Some(*member) != host)
            .collect();

        let SnapshotFiles { content, size, .. } = snapshot.files;
        Some(DataView {
            content,
            nodes,
            taken: snapshot.taken,
            size,
            pause_us: snapshot.pause_us,
            slowdown: self.slowdown_view(name),
        })
    }

    fn slowdown_view(&self, name: &Name) -> Option<SlowdownView> {
        let interval_s = self.data_status(name)?.interval_s?;
        let max_loss = self
            .spec(name)?
            .data
            .as_ref()?
            .max_loss_at(Duration::from_secs(interval_s));
        Some(SlowdownView { interval_s, max_loss_s: max_loss.as_secs() })
    }

    /// Returns the agents of which a member reports data, including removed agents.
    #[must_use]
    pub fn data_names(&self) -> Vec<Name> {
        self.data.names().cloned().collect()
    }

    /// Returns the state of an agent's data; `None` if no member reports any.
    #[must_use]
    pub fn data_status(&self, name: &Name) -> Option<DataStatus> {
        self.data.status(name, self.local_view())
    }

    /// Returns `true` for an earlier snapshot that a member keeps even without room.
    #[must_use]
    pub fn is_in_floor(&self, name: &Name, id: SnapshotId) -> bool {
        Lineage::of(name, self.local_view())
            .floor()
            .any(|snapshot| snapshot.id() == id)
    }

    /// Returns the agents with data that the loss of `node` would destroy.
    #[must_use]
    pub fn data_only_on(&self, node: NodeId) -> Vec<Name> {
        self.data.only_on(node, self.local_view())
    }

    /// Returns the newest snapshot of an agent on a present member, with its sources; `None` for an
    /// agent without a data folder.
    #[must_use]
    pub fn newest_data(&self, name: &Name) -> Option<DataStart> {
        Lineage::of(name, self.local_view()).start()
    }

    /// Returns the services of a stack that a person has stopped.
    #[must_use]
    pub fn stopped_services(&self, name: &Name) -> Vec<String> {
        stopped_services(&self.gossip, name).into_iter().collect()
    }

    /// Returns the revision of an agent's catalog, its list of snapshots on this node.
    #[must_use]
    pub fn catalog_revision(&self, name: &Name) -> u64 {
        self.data.revision(name)
    }

    /// Returns `true` if a member may read the data folder of an agent: as an admin, or to run
    /// the agent.
    #[must_use]
    pub fn may_read_data(&self, agent: &Name, member: NodeId) -> bool {
        self.role_of(member) == Some(Role::Admin)
            || desired_state(&self.gossip, agent)
                .is_some_and(|desired| may_have_state(&desired, member, self.local_view()))
    }

    /// Returns `true` if a member may store snapshots of an agent: as a possible host, or as an
    /// admin if the agent was removed.
    #[must_use]
    pub fn may_keep_data(&self, agent: &Name, member: NodeId) -> bool {
        match desired_state(&self.gossip, agent) {
            Some(desired) => may_have_state(&desired, member, self.local_view()),
            None => self.role_of(member) == Some(Role::Admin),
        }
    }

    /// Explains the placement of an agent; returns `None` if the agent is unknown.
    #[must_use]
    pub fn explain(&self, name: &Name) -> Option<PlacementView> {
        let placement = self.placement_view(&desired_state(&self.gossip, name)?);
        Some(PlacementView { verdict: self.verdict_sentence(name), ..placement })
    }

    /// Explains the placement that an agent would get if this node's user started the agent now.
    #[must_use]
    pub fn preview_agent(&self, spec: AgentSpec, pin: Option<NodeId>) -> PlacementView {
        let previous_intent = intent_of(&self.gossip, &spec.name);
        let previous_spec = self.spec(&spec.name).map(|previous| &**previous);
        let serial = previous_intent.map_or(0, |intent| intent.serial + 1);

        // Unless the user names a node, an agent that needs local files goes where they are.
        let mut pin = pin.or(spec.needed_home(previous_spec).map(|(node, _)| node));
        if pin.is_none() && !spec.pinning_places().is_empty() {
            let previous_pin = previous_intent.and_then(|intent| intent.pin);
            pin = Some(previous_pin.unwrap_or(self.me));
        }

        let intent = Intent {
            run: true,
            serial,
            moves: 0,
            pin,
            owner: self.me,
            data_set: DataSetId::default(),
            has_first_data: false,
            moved_from: None,
        };
        let name = spec.instances().next().unwrap_or_else(|| spec.name.clone());
        let sync_coverage = spec.data.is_some().then(|| spec.sync_coverage());
        let placement = self.placement_view(&DesiredState { name, spec: &Arc::new(spec), intent });
        PlacementView { sync_coverage, ..placement }
    }

    fn placement_view(&self, desired: &DesiredState<'_>) -> PlacementView {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let explanation = inputs.explain(desired, self.supervision.may_place(self.local_view()));
        let host = inputs.host_of(&desired.name).map(|(node, _)| node);

        PlacementView {
            candidates: explanation
                .candidates
                .iter()
                .map(|rating| candidate_view(rating, desired, host, inputs))
                .collect(),
            waiting: explanation
                .hold_reasons
                .iter()
                .map(|hold| inputs.sentence(hold))
                .collect(),
            sync_coverage: None,
            verdict: None,
        }
    }

    /// Plans the moves that would balance the cluster.
    #[must_use]
    pub fn preview_rebalance(&self) -> RebalancePreview {
        plan_moves(crate::migration::MigrationContext {
            view: self.local_view(),
            supervision: &self.supervision,
        })
    }

    /// Returns the planned moves and their progress; `None` if no moves were ever planned.
    #[must_use]
    pub fn rebalance(&self) -> Option<PlanView> {
        plan_view(&self.supervision, self.local_view())
    }

    /// Returns the node that hands an agent over to the local instance with this epoch.
    #[must_use]
    pub fn hand_off_source(&self, name: &Name, epoch: Epoch) -> Option<NodeId> {
        self.migration.hand_off_source(name, epoch)
    }

    /// Returns the node that takes an agent over from this node.
    #[must_use]
    pub fn hand_off_target(&self, name: &Name) -> Option<NodeId> {
        self.migration.hand_off_target(name)
    }

    pub(super) fn admin_count(&self) -> usize {
        self.roster.iter().filter(|(_, role)| *role == Role::Admin).count()
    }

    pub(super) fn local_view(&self) -> LocalView<'_> {
        local_view!(self)
    }
}

/// Explains how well a node suits an agent. `host` is the node that currently hosts the agent.
fn candidate_view(
    rating: &NodeRating,
    desired: &DesiredState<'_>,
    host: Option<NodeId>,
    inputs: DecisionInputs<'_>,
) -> CandidateView {
    let score = if rating.excluded.is_empty() {
        Some(u32::try_from(rating.rating.max(0)).unwrap_or(u32::MAX))
    } else {
        None
    };

    let mut terms = inputs.rating_terms(desired, rating.node);
    if rating.is_last_choice {
        terms.push("portable: last choice".to_owned());
    }

    CandidateView {
        node: rating.node,
        name: inputs
            .candidate(rating.node)
            .map(PlacementCandidate::title)
            .unwrap_or_default(),
        score,
        ask: inputs.auction_ask(desired, rating.node),
        colocated_replicas: rating.replicas,
        excluded: rating.excluded.iter().map(ToString::to_string).collect(),
        hosts: host == Some(rating.node),
        terms,
    }
}

/// Returns a percentile of the round trips to a peer, in microseconds; zero before the first.
fn round_trip_us(peer: &Peer, percentile: usize) -> u32 {
    let span = peer.round_trip(percentile).unwrap_or_default();
    u32::try_from(span.as_micros()).unwrap_or(u32::MAX)
}

fn displayed_state(state: PeerState) -> NodeState {
    match state {
        PeerState::Unseen => NodeState::Unseen,
        PeerState::Alive => NodeState::Alive,
        PeerState::Suspect => NodeState::Suspect,
        PeerState::Down => NodeState::Down,
        PeerState::Left => NodeState::Left,
        PeerState::Sleeping => NodeState::Sleeping,
    }
}

/// Returns a runtime for display, without the contents of its files.
fn without_file_contents(runtime: &Runtime) -> Runtime {
    match runtime {
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } | Runtime::Project(_) => runtime.clone(),
        Runtime::Program(program) => {
            let files = program
                .files
                .iter()
                .map(|file| SpecFile {
                    path: file.path.clone(),
                    contents: Arc::from([]),
                    executable: file.executable,
                })
                .collect();
            Runtime::Program(Program { files, ..program.clone() })
        }
    }
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
