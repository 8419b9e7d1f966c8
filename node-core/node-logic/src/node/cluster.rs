//! Changes of the cluster: members discovered, admitted and removed.
//!
//! The *roster* lists the members and their roles. Each node derives it from the certificates in
//! the shared values, and passes changes on to its services. New nodes join through `pairing` over
//! the *lobby*, a network that is open to non-members; this file applies the results. It also
//! publishes the *summary*, the record in which a node describes itself to the other members.

use std::{collections::BTreeSet, sync::Arc};

use covey_cluster_logic::tasks::NodeLoad;
use covey_types::{
    agent::ProgramPolicy,
    certificate::{Certificate, Role},
    event::EventKind,
    hlc::Stamp,
    ids::{NodeId, Ticket},
    node_summary::{NodeSummary, RequestView},
    time::Now,
    wire::OpenEnum as _,
};

use super::{bidder, joining::OwnAgents};
use crate::{
    gossip::{mix, words},
    message::{GossipDelta, Referral, ShardDelta},
    node::{Command, Node},
    outbox::{CommandError, Effect, InternalEvent, StoreRecord},
    pairing::{LocalIdentity, PairingOutput},
    records::{NodeRecord, NodeRecordKey, PeerState, SharedKey, SharedValue},
    supervision::summary_of,
};

impl Node {
    /// Number of *witnesses*: members that record an event when another member comes or goes. With
    /// this many, at least one is likely to survive the fault that hit that member.
    const WITNESS_COUNT: usize = 8;

    /// Derives the roster again after a possible change, and updates all services.
    pub(super) fn on_roster(&mut self, now: Now) {
        self.renew_certificate(now);
        let old_roster = self.roster.clone();
        self.roster = self
            .roster
            .next(&self.profile.certificate, self.gossip.shared(), now.wall);
        self.on_limits(now, &old_roster);
        self.membership.on_roster(now, &self.roster, &mut self.out);

        let members = self.roster.members();
        for node in old_roster.members().difference(&members) {
            self.record_departure(now, *node);
            self.gossip.forget(*node, &mut self.out);
            self.reported_addresses.remove(node);
            self.direct_requests.remove(node);
        }
        self.events.on_members(|node| members.contains(&node));

        // The network layer admits only members.
        let allowed: BTreeSet<NodeId> =
            members.iter().copied().filter(|node| *node != self.me).collect();
        if allowed != self.allowed {
            self.allowed.clone_from(&allowed);
            self.out.effect(Effect::Allow(allowed));
        }

        self.distribute_certificates(now);
        self.update_pairing(now);
        if !old_roster.iter().eq(self.roster.iter()) {
            self.out.internal_event(InternalEvent::MembersChanged);
        }
    }

    /// Completes join requests that this node received but another admin accepted. The certificate
    /// that the other admin issued has arrived by gossip, and pairing passes it on to the joiner.
    fn distribute_certificates(&mut self, now: Now) {
        for RequestView { node, .. } in self.pairing.requests() {
            if self.roster.role(node).is_some()
                && let Some(SharedValue::Member(certificate)) =
                    self.gossip.shared().get(&SharedKey::Member(node))
            {
                self.pairing
                    .store_remote_certificate(now, node, Certificate::clone(certificate));
            }
        }
    }

    /// Returns the join requests received by other admins; empty if this node is not an admin.
    pub(super) fn remote_join_requests(&self) -> Vec<RequestView> {
        if self.roster.role(self.me) != Some(Role::Admin) {
            return Vec::new();
        }

        let mut requests = Vec::new();
        for (host, role) in self.roster.iter() {
            if host == self.me || role != Role::Admin || !self.membership.is_present(host) {
                continue;
            }
            let Some(summary) = summary_of(&self.gossip, host) else {
                continue;
            };
            let Some(direct_requests) = self.direct_requests.get(&host) else {
                continue;
            };

            for request in &summary.requests {
                // A forwarded summary is not signed and could be forged, so a request counts only
                // if the admin has also sent it directly.
                let is_authentic = direct_requests.contains(request);
                let is_pending = self.roster.role(request.node).is_none();
                if is_authentic && is_pending {
                    requests.push(RequestView { host: Some(host), ..request.clone() });
                }
            }
        }
        requests
    }

    /// Switches to the certificate that the shared values hold for this node, for example after a
    /// change of role. It must be newer than the one in use, unless that one is no longer valid.
    fn renew_certificate(&mut self, now: Now) {
        let shared_value = self.gossip.shared().get(&SharedKey::Member(self.me));
        let Some(SharedValue::Member(shared_certificate)) = shared_value else {
            return;
        };
        let own_certificate = &self.profile.certificate;

        let is_newer = shared_certificate.issued() > own_certificate.issued();
        if !is_newer {
            let revoked = self.roster.revoked();
            let is_own_valid = revoked.role(own_certificate).is_some();
            if is_own_valid || revoked.role(shared_certificate).is_none() {
                return;
            }
        }

        if let Ok((node, _)) = shared_certificate.verify(own_certificate.cluster, now.wall)
            && node == self.me
        {
            self.profile.certificate = Certificate::clone(shared_certificate);
            self.out.record(StoreRecord::Profile(self.profile.clone()));
        }
    }

    /// Returns `true` if this node should record the event `kind`. Every member observes arrivals
    /// and departures, but only a few witnesses record them.
    ///
    /// If each of a thousand members recorded the loss of one, the cluster would store a million
    /// copies. So the members are ranked by a hash of their own id and the affected node's id
    /// (rendezvous hashing; Thaler and Ravishankar, 1998). The first `WITNESS_COUNT` members that
    /// are not gone are the witnesses.
    pub(super) fn is_witness_of(&self, kind: &EventKind) -> bool {
        let node = match kind {
            EventKind::MemberUp { node }
            | EventKind::MemberSuspected { node }
            | EventKind::MemberDown { node, .. }
            | EventKind::MemberLeft { node } => *node,
            _ => return true,
        };

        let own_rank = witness_rank(node, self.me);
        let mut witnesses_ahead = 0;
        for (member, _) in self.roster.iter() {
            if member == node || witness_rank(node, member) >= own_rank {
                continue;
            }
            if matches!(self.membership.state(member), PeerState::Down | PeerState::Left) {
                continue;
            }

            witnesses_ahead += 1;
            if witnesses_ahead == Self::WITNESS_COUNT {
                return false;
            }
        }
        true
    }

    /// Passes the current identity and roster of this node to pairing.
    pub(super) fn update_pairing(&mut self, now: Now) {
        let identity = LocalIdentity {
            name: self.profile.name.clone(),
            cluster_name: self.cluster_name(),
            founded: self.profile.founded,
            version: self.machine.version.clone(),
            os: self.machine.os.clone(),
            log: self.log_version(),
            certificate: self.profile.certificate.clone(),
            key: self.key.clone(),
            addresses: self.addresses.clone(),
            members: self.roster.members(),
            revoked: self.roster.revoked().clone(),
        };
        self.pairing.set_identity(now, identity);
        self.update_invites(now);
    }

    /// Publishes the summary of this node, and updates its name and LAN addresses in the shared
    /// values.
    pub(super) fn publish_summary(&mut self) {
        let summary = self.build_summary();

        let name = SharedValue::NodeName(summary.name.clone());
        self.share_if_changed(SharedKey::NodeName(self.me), name);

        // Right after a start, the addresses are not known yet. Keep sharing those of the last run.
        if !self.lan_addresses.is_empty() {
            let addresses = SharedValue::LanAddresses(self.lan_addresses.clone());
            self.share_if_changed(SharedKey::LanAddresses(self.me), addresses);
        }

        if summary.portable != self.local_view().is_portable(self.me) {
            let mark = if summary.portable {
                SharedValue::Portable
            } else {
                SharedValue::Deleted
            };
            self.out.write_shared(SharedKey::Portable(self.me), mark);
        }

        let record = NodeRecord::Summary(Arc::new(summary));
        self.out.publish_record(NodeRecordKey::Summary, Some(record));
    }

    fn share_if_changed(&mut self, key: SharedKey, value: SharedValue) {
        if self.gossip.shared().get(&key) != Some(&value) {
            self.out.write_shared(key, value);
        }
    }

    fn build_summary(&self) -> NodeSummary {
        let node_load =
            NodeLoad::from_machine_load(self.load, self.machine.cpus, self.machine.memory_mib);

        // A computer with a GPU gets the label `gpu`, unless its user has set that label.
        let mut labels = self.profile.labels.clone();
        if self.machine.gpu || !self.sensors.gpus.is_empty() {
            labels.entry("gpu".to_owned()).or_insert_with(|| "yes".to_owned());
        }

        NodeSummary {
            name: self.profile.name.clone(),
            version: self.machine.version.clone(),
            os: self.machine.os.clone(),
            arch: self.machine.arch.clone(),
            cpus: self.machine.cpus,
            memory_mib: self.machine.memory_mib,
            labels,
            programs: self.profile.programs.unwrap_or(ProgramPolicy::Cluster),
            weight: self.machine.weight,
            max_agents: self.machine.max_agents,
            addresses: self.addresses.clone(),
            lobby: self.lobby.clone(),
            started: self.started,
            load: self.load,
            disk: self.disk,
            ask: bidder::ask(self.machine.ask, node_load),
            requests: self.published_requests.clone(),
            portable: self.is_portable(),
            away_since: self.profile.whereabouts.away_since,
            networks: self.networks.clone(),
            sensors: self.sensors.clone(),
            can_confine: self.machine.can_confine,
            outside_servers: self.outside_servers.clone(),
            managed: self.profile.managed,
            commits_state: true,
        }
    }

    /// Returns some other admins that are up, with their lobby addresses, for nodes that request to
    /// join here.
    pub(super) fn other_admins(&self) -> Vec<Referral> {
        let mut referrals = Vec::new();
        for (node, role) in self.roster.iter() {
            if referrals.len() == Referral::MAX {
                break;
            }

            let is_other_admin = node != self.me && role == Role::Admin;
            if is_other_admin
                && self.membership.state(node) == PeerState::Alive
                && let Some(summary) = summary_of(&self.gossip, node)
                && let Some(referral) = Referral::new(node, &summary.lobby)
            {
                referrals.push(referral);
            }
        }
        referrals
    }

    /// Returns the known addresses of a member.
    pub(super) fn addresses_of(&self, node: NodeId) -> Vec<String> {
        let mut addresses: BTreeSet<String> = BTreeSet::new();
        if let Some(summary) = summary_of(&self.gossip, node) {
            addresses.extend(summary.addresses.iter().cloned());
        }
        if let Some(reported) = self.reported_addresses.get(&node) {
            addresses.extend(reported.iter().cloned());
        }

        addresses.into_iter().collect()
    }

    /// Applies changes that `from` pushed or sent.
    pub(super) fn on_delta(&mut self, now: Now, from: NodeId, delta: GossipDelta) {
        if let GossipDelta::Shared(writes) = delta {
            self.on_writes(now, from, writes);
            return;
        }

        if let GossipDelta::Shard(delta) = &delta
            && delta.origin == from
        {
            self.record_direct_requests(now, delta);
        }

        let roster = &self.roster;
        let is_member = |node: NodeId| roster.role(node).is_some();
        self.gossip.on_delta(now, from, delta, &is_member, &mut self.out);
    }

    /// Remembers the join requests in a delta that came straight from the admin that wrote it. Only
    /// these requests are known to be authentic; see `remote_join_requests`.
    fn record_direct_requests(&mut self, now: Now, delta: &ShardDelta) {
        for record in delta.changes.iter().filter_map(|(_, _, record)| record.as_ref()) {
            if let NodeRecord::Summary(summary) = record.known()
                && !summary.requests.is_empty()
                && self.roster.role(delta.origin) == Some(Role::Admin)
            {
                // Earlier requests stay, because changes may arrive out of order.
                let requests = self.direct_requests.entry(delta.origin).or_default();
                requests
                    .retain(|known| known.expires > now.wall && !summary.requests.contains(known));
                requests.extend_from_slice(&summary.requests);
            }
        }
    }

    /// Updates the roster at once if the shared values have changed the set of members.
    fn refresh_members(&mut self, now: Now) {
        let next_roster =
            self.roster
                .next(&self.profile.certificate, self.gossip.shared(), now.wall);
        if next_roster.members() != self.roster.members() {
            self.on_roster(now);
        }
    }

    /// Forwards a command to pairing, which replies.
    pub(super) fn pair(
        &mut self,
        now: Now,
        ticket: Ticket,
        command: Command,
    ) -> Result<(), CommandError> {
        match command {
            Command::Ask { peer } => self.pairing.request_to_join(now, ticket, peer),
            Command::Withdraw => self.pairing.withdraw(now, ticket),
            Command::Confirm => self.pairing.confirm(now, ticket),
            Command::Accept { node, role } => self.accept_join_request(now, ticket, node, role),
            Command::Refuse { node } => self.pairing.refuse(now, ticket, node),
            Command::Invite { role, ttl, reusable } => {
                if ttl.is_zero() || ttl > self.settings.max_invite_age {
                    let value = format!("{} s", ttl.as_secs());
                    return Err(CommandError::Invalid { field: "ttl", value });
                }
                self.pairing.invite(now, ticket, role, ttl, reusable);
            }
            Command::Uninvite { id } => self.pairing.uninvite(now, ticket, &id),
            Command::UseInvite { host, key } => self.pairing.use_invite(now, ticket, host, key),
            _ => {}
        }

        Ok(())
    }

    /// Admits `node`, which has asked either this node or another admin to let it join.
    fn accept_join_request(&mut self, now: Now, ticket: Ticket, node: NodeId, role: Role) {
        let has_asked_here = self.pairing.requests().iter().any(|request| request.node == node);

        if !has_asked_here && let Some(request) = self.remote_join_request_of(node) {
            self.pairing.admit_forwarded(now, ticket, &request, role);
        } else {
            self.pairing.accept(now, ticket, node, role);
        }
    }

    fn remote_join_request_of(&self, node: NodeId) -> Option<RequestView> {
        self.remote_join_requests()
            .into_iter()
            .find(|request| request.node == node)
    }

    /// Carries out everything that pairing has queued.
    pub(super) fn take_pairing_outputs(&mut self, now: Now) {
        while let Some(output) = self.pairing.take_output() {
            match output {
                PairingOutput::Request { ticket, to, request } => {
                    self.out.effect(Effect::LobbyRequest { ticket, to, request });
                }
                PairingOutput::Located { node, addresses } => {
                    self.out.effect(Effect::LobbyLocated { node, addresses });
                }
                PairingOutput::Answer { ticket, answer } => {
                    self.out.effect(Effect::LobbyAnswer { ticket, answer });
                }
                PairingOutput::SetHello(hello) => self.out.effect(Effect::SetHello(hello)),
                PairingOutput::Joined {
                    certificate,
                    host,
                    host_id,
                    cluster_name,
                    founded,
                    addresses,
                } => {
                    self.join_cluster(
                        now,
                        certificate,
                        cluster_name,
                        founded,
                        OwnAgents::Transferred,
                    );
                    self.reset_homes();
                    self.add_member(now, host_id, &host, addresses);
                }
                PairingOutput::Admitted { node, name, certificate } => {
                    // Pairing marks the current network as a trusted home network, but only if the
                    // joiner contacted this node. Another admin may have met it somewhere else.
                    if self.remote_join_request_of(node).is_none() {
                        self.add_homes();
                    }

                    let role = certificate.role().unwrap_or(Role::Observer);
                    self.limit_readmitted(now, node, role);
                    let value = SharedValue::Member(Arc::new(certificate));
                    self.gossip.share(now, SharedKey::Member(node), value, &mut self.out);

                    let kind = EventKind::MemberAdmitted { node, name, role };
                    self.out.event_by(self.me, kind);
                }
                PairingOutput::MemberMet { node, certificate, addresses } => {
                    self.add_member(now, node, &certificate, addresses);
                }
                PairingOutput::ShareInvite { id, invite } => self.share_invite(now, id, invite),
                PairingOutput::Event(kind) => {
                    let actor = None;
                    self.out.internal_event(InternalEvent::Event(actor, kind));
                }
                PairingOutput::Reply { ticket, result } => self.replies.push((ticket, result)),
            }
        }

        // The summary lists the open join requests, so that other admins can accept them too.
        let requests = self.pairing.requests();
        if requests != self.published_requests {
            self.published_requests = requests;
            self.publish_summary();
        }
    }

    /// Stores the certificate of an authenticated member, and dials the member unless it dials
    /// first.
    fn add_member(
        &mut self,
        now: Now,
        node: NodeId,
        certificate: &Certificate,
        addresses: Vec<String>,
    ) {
        let key = SharedKey::Member(node);
        if self.gossip.shared().stamp(&key).is_none()
            && let Some(certificate) = self.roster.revoked().valid_part(certificate)
        {
            // This copy only bridges the time until gossip delivers the real entry. It gets the
            // oldest possible timestamp, so that any other write replaces it.
            let value = SharedValue::Member(Arc::new(certificate));
            self.gossip
                .adopt(now, key, Stamp::oldest(self.me), value, &mut self.out);
            self.refresh_members(now);
        }

        self.reported_addresses.insert(node, addresses);
        self.membership.on_discovered(now, node);
    }
}

/// Ranks `witness` among the possible witnesses of `node`: by rendezvous hash, then by id.
fn witness_rank(node: NodeId, witness: NodeId) -> (u64, NodeId) {
    let hash = mix(words(&node.0).chain(words(&witness.0)));
    (hash, witness)
}
