//! Change of the cluster: transfer and archiving of this node's state.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentSpec, Intent},
    certificate::{Certificate, Role},
    event::EventKind,
    hlc::Stamp,
    ids::{Name, Ticket},
    time::{Now, Wall},
};
use ed25519_dalek::SigningKey;

use super::default_names;
use crate::{
    crdt::CrdtScope,
    node::Node,
    outbox::{CommandOutcome, Effect, ExportedState, InternalEvent, StoreRecord},
    records::{SharedKey, SharedValue},
    supervision::{intent_of, owner_of, spec_of},
};

/// Agents transferred from the previous cluster, with intent and specification; kept until this
/// node has synchronized with the new cluster.
pub(super) type ImportedAgents = BTreeMap<Name, (Arc<Intent>, Arc<AgentSpec>)>;

/// Fate of the agents and secrets of this node's user, when the node changes its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnAgents {
    /// Copied to the new cluster.
    Transferred,
    /// Kept by the former cluster alone.
    LeftBehind,
}

impl Node {
    /// Returns the state of this node in its cluster, divided into transferred and remaining parts.
    #[must_use]
    pub fn exported_state(&self) -> ExportedState {
        let (agents, foreign_agents) = self.split_agents();
        let other_members = self.roster.iter().filter(|(node, _)| *node != self.me).count();
        ExportedState {
            cluster: self.cluster(),
            cluster_name: self.cluster_name(),
            founded: self.profile.founded,
            others: u32::try_from(other_members).unwrap_or(u32::MAX),
            agents: agents.into_values().map(|(_, spec)| spec).collect(),
            foreign_agents,
            counters: self.crdt_counters().collect(),
            variables: self.crdt_variables(CrdtScope::Global, usize::MAX),
            locals: self.crdt.locals().map(|(name, _)| name.clone()).collect(),
            events: self.events.ranges().get(&self.me).map_or(0, |range| range.count()),
            secrets: self.own_secrets().into_iter().map(|(name, ..)| name).collect(),
        }
    }

    /// Time for the end of a membership to reach the members. Gossip takes a few milliseconds, and
    /// members that miss the message receive it from others.
    const DEPARTURE_DELAY: Duration = Duration::from_millis(500);

    /// Ends the membership of this node, which founds a new cluster after [`Self::DEPARTURE_DELAY`].
    pub(super) fn begin_leaving_cluster(
        &mut self,
        now: Now,
        ticket: Ticket,
        own_agents: OwnAgents,
    ) -> Option<CommandOutcome> {
        if let Some((tickets, ..)) = &mut self.departure {
            tickets.push(ticket);
            return None;
        }
        // A node that has learned of its revocation is not in its own roster.
        if self.roster.iter().all(|(node, _)| node == self.me) {
            return Some(CommandOutcome::Done);
        }
        self.write_departure(now, own_agents);
        self.departure = Some((vec![ticket], now.at + Self::DEPARTURE_DELAY, own_agents));
        None
    }

    /// Completes a departure that the end of the last process interrupted.
    pub(super) fn resume_departure(&mut self, now: Now) {
        if let Some(SharedValue::Left(departure)) = self.gossip.shared().get(&self.departure_key())
        {
            let own_agents = if departure.is_retirement {
                OwnAgents::LeftBehind
            } else {
                OwnAgents::Transferred
            };
            self.departure = Some((Vec::new(), now.at + Self::DEPARTURE_DELAY, own_agents));
        }
    }

    pub(super) fn leave_cluster_if_due(&mut self, now: Now) {
        let Some((tickets, _, own_agents)) = self.departure.take_if(|(_, at, _)| *at <= now.at)
        else {
            return;
        };
        let key = SigningKey::from_bytes(&self.out.seed());
        let name = default_names::cluster_name(&self.profile.name);
        let certificate = Certificate::for_founder(&key, self.me, now.wall);
        self.join_cluster(now, certificate, name, now.wall, own_agents);
        self.replies.extend(tickets.into_iter().map(|ticket| (ticket, Ok(CommandOutcome::Done))));
    }

    /// Joins a different cluster: archives the state of the previous cluster, and transfers the
    /// agents and secrets of this node's user if the new role permits starting agents.
    pub(super) fn join_cluster(
        &mut self,
        now: Now,
        certificate: Certificate,
        cluster_name: String,
        founded: Wall,
        own_agents: OwnAgents,
    ) {
        let state = self.exported_state();
        let may_start_agents = own_agents == OwnAgents::Transferred
            && certificate.role().is_some_and(|role| role >= Role::Operator);
        self.imported =
            if may_start_agents { self.split_agents().0 } else { ImportedAgents::new() };
        let secrets = if may_start_agents { self.own_secrets() } else { Vec::new() };
        let agents = u32::try_from(self.imported.len()).unwrap_or(u32::MAX);
        let from = state.cluster_name.clone();
        if own_agents == OwnAgents::LeftBehind {
            self.out.event(EventKind::MemberRevoked { node: self.me });
        } else if !state.is_empty() {
            // A newly started node has no previous cluster to report.
            self.out.event(EventKind::ClusterEntered { from, agents });
        }
        self.out.effect(Effect::Archive(Box::new(state)));
        self.profile.certificate = certificate;
        self.profile.cluster_name = cluster_name;
        self.profile.founded = founded;
        self.reported_addresses.clear();
        self.migration.reset_for_new_cluster(&mut self.out);
        self.crdt.reset_for_new_cluster();
        self.gossip.reset_for_new_cluster(&mut self.out);
        self.out.record(StoreRecord::Profile(self.profile.clone()));
        self.share_own_certificate(now);
        self.import_agents(now);
        self.import_secrets(now, &secrets);
        self.on_roster(now);
        self.supervision.suspend_placements(now);
        self.supervision.schedule_all_evaluations(&self.gossip);
        self.registry.apply_all_backends(&self.gossip, &mut self.out);
    }

    /// Writes the transferred agents to the new cluster with a stamp by which existing agents of
    /// the same name win, also those that this node transferred when it joined before.
    fn import_agents(&mut self, now: Now) {
        let stamp = Stamp::yielding(self.me, now.wall);
        for (key, value) in
            self.imported.iter().flat_map(|(name, agent)| shared_entries(name, agent))
        {
            self.gossip.adopt(now, key, stamp, value, &mut self.out);
        }
    }

    /// Handles a change of the specification or intent of a transferred agent.
    ///
    /// If the new cluster has a different agent of the same name, that agent wins and a conflict is
    /// reported. If it has only a tombstone, the transferred agent is written again with a new
    /// stamp.
    pub(super) fn on_imported_agent(&mut self, now: Now, key: &SharedKey) {
        let (SharedKey::Spec(name) | SharedKey::Intent(name)) = key else { return };
        let Some((intent, spec)) = self.imported.get(name) else { return };
        let shared = self.gossip.shared();
        let cluster_spec = shared.get(&SharedKey::Spec(name.clone()));
        let cluster_intent = shared.get(&SharedKey::Intent(name.clone()));
        match (cluster_spec, cluster_intent) {
            (Some(SharedValue::Spec(cluster_spec)), Some(_)) if cluster_spec == spec => return,
            (Some(_), Some(_)) => {
                // The instances here would otherwise compete with those of the cluster's agent.
                for instance in spec.instances() {
                    self.out.internal_event(InternalEvent::AgentReleased(instance));
                }
                let name = name.clone();
                self.imported.remove(&name);
                self.out.event(EventKind::AgentConflicted { name });
                return;
            }
            (None, _) | (_, None) => {}
        }
        for (key, value) in shared_entries(name, &(Arc::clone(intent), Arc::clone(spec))) {
            self.gossip.share(now, key, value, &mut self.out);
        }
    }

    /// Returns the agents of this node's user, and the names of the remaining agents.
    fn split_agents(&self) -> (ImportedAgents, Vec<Name>) {
        let mut own_agents = ImportedAgents::new();
        let mut foreign_agents = Vec::new();
        for (key, _) in self.gossip.shared().iter() {
            let SharedKey::Intent(name) = key else { continue };
            let Some(intent) = intent_of(&self.gossip, name) else { continue };
            match spec_of(&self.gossip, name) {
                Some(spec) if owner_of(&self.gossip, name) == Some(self.me) => {
                    own_agents.insert(name.clone(), (Arc::new(intent), Arc::clone(spec)));
                }
                Some(_) | None => foreign_agents.push(name.clone()),
            }
        }
        (own_agents, foreign_agents)
    }
}

fn shared_entries(
    name: &Name,
    (intent, spec): &(Arc<Intent>, Arc<AgentSpec>),
) -> [(SharedKey, SharedValue); 2] {
    [
        (SharedKey::Spec(name.clone()), SharedValue::Spec(Arc::clone(spec))),
        (SharedKey::Intent(name.clone()), SharedValue::Intent(Arc::clone(intent))),
    ]
}
