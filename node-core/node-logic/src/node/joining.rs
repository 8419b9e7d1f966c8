//! Moving this node to another cluster: what it takes along, and what is archived.
//!
//! A node is always in exactly one cluster, so leaving a cluster means founding a new one and
//! joining that. The state of the previous cluster is archived. Only the agents and secrets of the
//! node's own user are copied over, and they never replace anything that the new cluster has.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentSpec, Intent},
    certificate::{Certificate, Role},
    event::EventKind,
    hlc::Stamp,
    ids::{Name, Ticket},
    time::{Instant, Now, Wall},
};
use ed25519_dalek::SigningKey;

use super::default_names;
use crate::{
    crdt::CrdtScope,
    node::Node,
    outbox::{CommandOutcome, Effect, ExportedState, InternalEvent, StopReason, StoreRecord},
    records::{SharedKey, SharedValue},
    supervision::{intent_of, owner_of, spec_of},
};

/// Agents transferred from the previous cluster; kept until this node has synchronized with the new
/// cluster.
pub(super) type ImportedAgents = BTreeMap<Name, ImportedAgent>;

/// Agent that this node takes along into another cluster.
pub(super) struct ImportedAgent {
    intent: Arc<Intent>,
    spec: Arc<AgentSpec>,
}

/// Departure that this node has announced to its cluster, but not carried out yet.
pub(super) struct PendingDeparture {
    /// Commands that requested the departure, and are answered after it.
    tickets: Vec<Ticket>,
    /// Time at which this node founds its new cluster.
    pub(super) due: Instant,
    own_agents: OwnAgents,
}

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
            agents: agents.into_values().map(|agent| agent.spec).collect(),
            foreign_agents,
            counters: self.crdt_counters().collect(),
            variables: self.crdt_variables(CrdtScope::Global, usize::MAX),
            locals: self.crdt.locals().map(|(name, _)| name.clone()).collect(),
            events: self.events.ranges().get(&self.me).map_or(0, |range| range.count()),
            secrets: self.own_secrets().into_iter().map(|secret| secret.name).collect(),
        }
    }

    /// Time for the end of a membership to reach the members. Gossip takes a few milliseconds, and
    /// members that miss the message receive it from others.
    const DEPARTURE_DELAY: Duration = Duration::from_millis(500);

    /// Ends the membership of this node, which founds a new cluster after `DEPARTURE_DELAY`.
    ///
    /// Returns `None` if the command is answered later, once the node has left.
    pub(super) fn begin_leaving_cluster(
        &mut self,
        now: Now,
        ticket: Ticket,
        own_agents: OwnAgents,
    ) -> Option<CommandOutcome> {
        if let Some(departure) = &mut self.departure {
            departure.tickets.push(ticket);
            return None;
        }

        // A node without other members has nothing to leave. Counting the members would not do,
        // because a node that has learned of its revocation is not in its own roster.
        if self.roster.iter().all(|(node, _)| node == self.me) {
            if self.profile.managed {
                self.set_managed(now, false);
            }
            return Some(CommandOutcome::Done);
        }

        self.write_departure(now, own_agents);
        let due = now.at + Self::DEPARTURE_DELAY;
        self.departure = Some(PendingDeparture { tickets: vec![ticket], due, own_agents });
        None
    }

    /// Continues a departure that this node had announced, but not carried out, before it
    /// restarted.
    pub(super) fn resume_departure(&mut self, now: Now) {
        let key = self.departure_key();
        let Some(SharedValue::Left(departure)) = self.gossip.shared().get(&key) else {
            return;
        };

        let own_agents = if departure.is_retirement {
            OwnAgents::LeftBehind
        } else {
            OwnAgents::Transferred
        };
        let due = now.at + Self::DEPARTURE_DELAY;
        self.departure = Some(PendingDeparture { tickets: Vec::new(), due, own_agents });
    }

    /// Founds a new cluster once the announced departure has had time to spread.
    pub(super) fn leave_cluster_if_due(&mut self, now: Now) {
        let Some(departure) = self.departure.take_if(|departure| departure.due <= now.at) else {
            return;
        };

        // The consent was meant for the admins of the cluster that this node leaves.
        self.profile.managed = false;

        let cluster_key = SigningKey::from_bytes(&self.out.seed());
        let name = default_names::cluster_name(&self.profile.name);
        let certificate = Certificate::for_founder(&cluster_key, self.me, now.wall);
        self.join_cluster(now, certificate, name, now.wall, departure.own_agents);

        for ticket in departure.tickets {
            self.replies.push((ticket, Ok(CommandOutcome::Done)));
        }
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
        // Whatever this node keeps must be read before the old state is reset.
        let state = self.exported_state();
        let addresses = self.export_addresses();
        let domain = self.export_domain();
        let may_start_agents = own_agents == OwnAgents::Transferred
            && certificate.role().is_some_and(|role| role == Role::Admin);
        let secrets = if may_start_agents {
            let (agents, _) = self.split_agents();
            self.imported = agents;
            self.own_secrets()
        } else {
            self.imported.clear();
            Vec::new()
        };
        let backup = match own_agents {
            OwnAgents::Transferred => self.export_backup(certificate.role()),
            OwnAgents::LeftBehind => Vec::new(),
        };

        if own_agents == OwnAgents::LeftBehind {
            self.out.event(EventKind::MemberRevoked { node: self.me });
        } else if !state.is_empty() {
            // A newly started node has no previous cluster to report.
            let agents = u32::try_from(self.imported.len()).unwrap_or(u32::MAX);
            self.out
                .event(EventKind::ClusterEntered { from: state.cluster_name.clone(), agents });
        }
        self.out.effect(Effect::Archive(Box::new(state)));

        // Switch to the new cluster, with an empty state.
        self.profile.certificate = certificate;
        self.profile.cluster_name = cluster_name;
        self.profile.founded = founded;
        self.profile.log_received = 0;
        self.membership.log = self.log_version();
        self.reported_addresses.clear();
        self.migration.reset_for_new_cluster(&mut self.out);
        self.crdt.reset_for_new_cluster();
        self.gossip.reset_for_new_cluster(&mut self.out);
        self.out.record(StoreRecord::Profile(self.profile.clone()));

        // Fill in what this node brings along.
        self.share_own_certificate(now);
        self.import_agents(now);
        self.import_secrets(now, &secrets);
        self.import_addresses(now, addresses);
        self.import_domain(domain);
        self.import_backup(now, backup);

        self.on_roster(now);
        // Do not place agents until the new members have reported what they already run.
        self.supervision.suspend_placements(now);
        self.supervision.schedule_all_evaluations(&self.gossip);
        self.registry.apply_all_backends(&self.gossip, &mut self.out);
    }

    /// Writes the transferred agents to the new cluster.
    ///
    /// They must not overwrite anything there. So they get a special timestamp that loses against
    /// every existing agent of the same name, even one that this node brought along at an earlier
    /// join.
    fn import_agents(&mut self, now: Now) {
        let stamp = Stamp::yielding(self.me, now.wall);
        for (name, agent) in &self.imported {
            for (key, value) in shared_entries(name, agent) {
                self.gossip.adopt(now, key, stamp, value, &mut self.out);
            }
        }
    }

    /// Handles a change of the specification or intent of a transferred agent.
    ///
    /// If the new cluster has a different agent of the same name, that agent wins and a conflict is
    /// reported. If such an agent existed but was deleted, its tombstone has just erased the
    /// transferred agent, so the transferred agent is written again with a current timestamp.
    pub(super) fn on_imported_agent(&mut self, now: Now, key: &SharedKey) {
        let (SharedKey::Spec(name) | SharedKey::Intent(name)) = key else {
            return;
        };
        let Some(agent) = self.imported.get(name) else { return };

        let shared = self.gossip.shared();
        let cluster_spec = shared.get(&SharedKey::Spec(name.clone()));
        let cluster_intent = shared.get(&SharedKey::Intent(name.clone()));

        match (cluster_spec, cluster_intent) {
            // The transferred agent is still in effect.
            (Some(SharedValue::Spec(spec)), Some(_)) if *spec == agent.spec => {}
            (Some(_), Some(_)) => {
                // The local instances would otherwise compete with the cluster's agent.
                for instance in agent.spec.instances() {
                    self.out.internal_event(InternalEvent::AgentReleased(
                        instance,
                        StopReason::NameTaken,
                    ));
                }

                self.imported.remove(name);
                self.out.event(EventKind::AgentConflicted { name: name.clone() });
            }
            (None, _) | (_, None) => {
                for (key, value) in shared_entries(name, agent) {
                    self.gossip.share(now, key, value, &mut self.out);
                }
            }
        }
    }

    /// Returns the agents of this node's user, and the names of the remaining agents.
    fn split_agents(&self) -> (ImportedAgents, Vec<Name>) {
        let mut own_agents = ImportedAgents::new();
        let mut foreign_agents = Vec::new();

        for (key, _) in self.gossip.shared().iter() {
            let SharedKey::Intent(name) = key else { continue };
            let Some(intent) = intent_of(&self.gossip, name) else {
                continue;
            };

            match spec_of(&self.gossip, name) {
                Some(spec) if owner_of(&self.gossip, name) == Some(self.me) => {
                    let agent = ImportedAgent { intent: Arc::new(intent), spec: Arc::clone(spec) };
                    own_agents.insert(name.clone(), agent);
                }
                _ => foreign_agents.push(name.clone()),
            }
        }

        (own_agents, foreign_agents)
    }
}

/// Returns the shared values that make up an agent.
fn shared_entries(name: &Name, agent: &ImportedAgent) -> [(SharedKey, SharedValue); 2] {
    [
        (SharedKey::Spec(name.clone()), SharedValue::Spec(Arc::clone(&agent.spec))),
        (SharedKey::Intent(name.clone()), SharedValue::Intent(Arc::clone(&agent.intent))),
    ]
}
