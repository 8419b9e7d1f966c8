//! State machine of a node: inputs in, services in their order, effects out.
//!
//! [`Node`] owns all services, and this module hands each input or timeout to the service that it
//! concerns. One such call is a *step*. The `step` module ends it, by letting the services react to
//! each other and by writing their records. The other modules of `node` add the commands and
//! queries of one topic each.

mod start;
mod step;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_cluster_logic::settings::Values;
use covey_types::{
    agent::ExitReason,
    certificate::{Certificate, Role},
    event::EventBudget,
    ids::{ClusterId, Incarnation, NodeId, Ticket},
    network::NetworkId,
    node_summary::{DiskState, LanAddress, MachineLoad, RequestView, SensorReadings},
    time::{Instant, Now, Wall},
};
use ed25519_dalek::SigningKey;

use super::default_names;
use crate::{
    crdt::CrdtState,
    data_folders::DataService,
    event_store::EventStore,
    gossip::{GossipState, signature::WriteVerifier},
    membership::{Membership, Roster},
    message::{GossipDelta, Message, Publication, SyncMessage},
    migration::Migration,
    name_registry::Registry,
    node::{
        Command, Input, Machine,
        address::VirtualAddresses,
        drain::PendingHandOver,
        graceful_leave::GracefulLeave,
        joining::{ImportedAgents, PendingDeparture},
    },
    outbox::{CommandError, CommandOutcome, Effect, HostReport, Outbox},
    pairing::Pairing,
    problems::{Deliveries, ProblemView, ProblemWatch},
    records::{Breach, Profile, Whereabouts},
    secrets::Secrets,
    supervision::{Supervision, summary_of},
};

/// Average time between two load reports in the whole cluster, which allows fifty per second.
///
/// Each node waits this long times the number of members. With a hundred members, each one reports
/// every two seconds, which is as often as the load is sampled.
const LOAD_INTERVAL: Duration = Duration::from_millis(20);

/// Builds a `LocalView` of a node. This is a macro because a method would borrow the whole node,
/// and callers need to borrow other fields mutably at the same time.
macro_rules! local_view {
    ($node:expr) => {
        crate::supervision::LocalView {
            now: $node.now,
            gossip: &$node.gossip,
            roster: &$node.roster,
            membership: &$node.membership,
        }
    };
}
pub(super) use local_view;

/// Builds a `MigrationContext`; a macro for the same reason as `local_view!`.
macro_rules! migration_context {
    ($node:expr) => {
        crate::migration::MigrationContext {
            view: local_view!($node),
            supervision: &$node.supervision,
        }
    };
}
use migration_context;

/// Result of the command with the given ticket.
type Reply = (Ticket, Result<CommandOutcome, CommandError>);

/// State machine of one Covey node, without I/O, clock or source of randomness.
pub struct Node {
    pub(super) me: NodeId,
    pub(super) key: SigningKey,
    pub(super) incarnation: Incarnation,
    pub(super) machine: Machine,
    pub(super) profile: Profile,
    pub(super) settings: Values,
    pub(super) started: Wall,

    /// Load that was published last.
    pub(super) load: MachineLoad,
    /// Latest sensor readings, which may be newer than the published ones.
    pub(super) sensors: SensorReadings,
    pub(super) disk: DiskState,
    /// Servers outside of Covey on this computer.
    pub(super) outside_servers: Vec<String>,
    /// Members that vote in the Raft group; empty before the first report.
    pub(super) voting_members: BTreeSet<NodeId>,
    /// Earliest time of the next published load.
    load_due: Instant,

    /// Listening addresses of the *fabric*, the network that only members may use.
    pub(super) addresses: Vec<String>,
    /// Listening addresses of the *lobby*, the open network through which new nodes join.
    pub(super) lobby: Vec<String>,
    /// LAN addresses; empty before the first report.
    pub(super) lan_addresses: Vec<LanAddress>,
    /// Current local networks; empty before the first report, and from a sleep until the next
    /// report.
    pub(super) networks: Vec<NetworkId>,
    pub(super) virtual_addresses: VirtualAddresses,

    pub(super) gossip: GossipState,
    pub(super) verifier: WriteVerifier,
    pub(super) roster: Roster,
    pub(super) membership: Membership,
    pub(super) pairing: Pairing,
    pub(super) registry: Registry,
    pub(super) supervision: Supervision,
    pub(super) data: DataService,
    pub(super) migration: Migration,
    pub(super) crdt: CrdtState,

    /// Values of this node and its agents that are beyond their thresholds.
    pub(super) breaches: Vec<Breach>,
    pub(super) deliveries: Deliveries,
    /// Problems that the *shell*, the I/O code around this state machine, has detected.
    pub(super) shell_problems: Vec<ProblemView>,
    pub(super) problem_watch: ProblemWatch,
    secrets: Secrets,
    pub(super) spec_review: super::private_specs::SpecReview,
    pub(super) events: EventStore,

    /// Effects, records and internal events that the services have emitted.
    pub(super) out: Outbox,
    /// Time of the current or latest step.
    pub(super) now: Now,

    /// Peers admitted to the fabric.
    pub(super) allowed: BTreeSet<NodeId>,
    /// Addresses that members reported in the lobby.
    pub(super) reported_addresses: BTreeMap<NodeId, Vec<String>>,
    /// Rate limit of frequent events.
    pub(super) event_budget: EventBudget,
    /// Agents transferred from the previous cluster.
    pub(super) imported: ImportedAgents,

    /// Error of the store while it accepts no writes.
    pub(super) read_only: Option<String>,
    /// Replies to the commands that were completed in the current step.
    pub(super) replies: Vec<Reply>,
    /// Replies held back until their records are durable, by the ticket of the append.
    replies_awaiting_disk: BTreeMap<Ticket, Vec<Reply>>,

    /// Command that requested the graceful leave.
    pub(super) leaving: Option<Ticket>,
    pub(super) graceful_leave: Option<GracefulLeave>,
    pub(super) hand_over: Option<PendingHandOver>,
    /// Join requests last published to the other admins.
    pub(super) published_requests: Vec<RequestView>,
    /// Join requests that each admin has sent directly to this node. Only these are trusted: a
    /// forwarded record is not signed, so the forwarder could replace the joiner's key with its
    /// own.
    pub(super) direct_requests: BTreeMap<NodeId, Vec<RequestView>>,
    /// Set while this node is about to leave its cluster.
    pub(super) departure: Option<PendingDeparture>,
    /// Name registrations that wait until this node has caught up after a sleep, each with the
    /// member that issued it.
    pub(super) deferred_commands: Vec<(Ticket, NodeId, Command)>,
}

impl Node {
    /// Maximum number of internal events per step. A command with 100,000 names causes about four
    /// per name.
    const MAX_EVENTS_PER_STEP: u32 = 1 << 22;
    /// Minimum change of the CPU load that is published.
    const MIN_CPU_CHANGE_PERCENT: u32 = 10;
    /// Minimum change of the used memory that is published.
    const MIN_MEMORY_CHANGE_MIB: u32 = 64;

    /// Returns the id of this node.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.me
    }

    /// Returns the cluster of this node.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.roster.cluster()
    }

    /// Returns the incarnation of this node.
    #[must_use]
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Returns the role of a member.
    #[must_use]
    pub fn role_of(&self, node: NodeId) -> Option<Role> {
        self.roster.role(node)
    }

    /// Handles an input.
    pub fn handle(&mut self, now: Now, input: Input) {
        self.now = now;
        self.membership.begin_step(now, &mut self.out);
        self.registry.check_lease(now, &self.gossip, &mut self.out);

        match input {
            Input::Command { ticket, actor, command } => {
                self.on_command(now, ticket, actor, command);
            }
            Input::Settings(values) => self.on_settings(now, *values),
            Input::Committed(events) => self.events.on_log_events(now, events, &mut self.out),
            Input::Message { from, message } => self.on_message(now, from, message),
            Input::Published { from, publication } => self.on_published(now, from, publication),
            Input::Connected { peer } => self.on_connected(now, peer),
            Input::Renewed { peer } => self.membership.on_reconnected(now, peer, &mut self.out),
            Input::Disconnected { peer } => self.on_disconnected(now, peer),
            Input::DialFailed { peer, failure } => {
                self.membership.on_dial_failed(now, peer, failure, &mut self.out);
            }
            Input::Found(discovered_node) => self.pairing.on_found(now, discovered_node),
            Input::LobbyAsked { from, source, ticket, request } => {
                let admins = self.other_admins();
                self.pairing
                    .on_lobby_request(now, from, source, ticket, request, admins);
            }
            Input::LobbyAnswered { ticket, result } => {
                self.pairing.on_answered(now, ticket, result);
            }
            Input::Appended { ticket } => self.on_appended(now, ticket),
            Input::AppendFailed { ticket, reason } => self.on_append_failed(ticket, reason),
            Input::StoreRecovered => self.read_only = None,
            Input::EventsLoaded { ticket, events } => {
                self.events.on_loaded(ticket, events, &mut self.out);
            }
            Input::EventsDropped { firsts, more } => self.events.on_dropped(now, &firsts, more),
            Input::EventsGrown => self.events.on_store_growth(now),
            Input::AgentStarted { name, epoch } => {
                self.supervision
                    .on_host(now, &name, epoch, HostReport::Started, &mut self.out);
                // An instance that needs no state is ready for its hand-off once it has started.
                self.migration.on_ready(now, &name, epoch, &mut self.out);
            }
            Input::AgentWarm { name, epoch } => {
                self.migration.on_ready(now, &name, epoch, &mut self.out);
            }
            Input::AgentSuspended { name, epoch, result } => {
                self.migration.on_suspended(now, &name, epoch, result, &mut self.out);
            }
            Input::Data { name, report } => self.data.on_report(now, &name, report, &mut self.out),
            Input::AgentExited { name, epoch, exit } => {
                let reason = exit.reason.clone();
                let report = HostReport::Exited(exit);
                self.supervision.on_host(now, &name, epoch, report, &mut self.out);

                if let ExitReason::CannotRun { error } = reason {
                    self.on_failed_start(&name, &error);
                }
            }
            Input::Lease { lock, claim, lease_update } => {
                self.on_lease_update(now, &lock, claim, lease_update);
            }
            Input::NamesHeld { index, whole, names } => self.on_grants(now, index, whole, names),
            Input::NameLeaseResponse { ticket, result } => {
                self.on_name_response(now, ticket, result);
            }
            Input::Voters(voters) => self.on_voters(now, voters),
            Input::Uplink(uplink) => self.on_uplink(now, uplink),
            Input::Suspending => self.on_suspending(now),
            Input::Resumed => {
                self.membership.on_resumed(now, &mut self.out);
                self.end_sleep();
            }
            Input::Networks(networks) => self.on_networks(networks),
            Input::Sampled(load) => self.on_sample(load),
            Input::Sensors(sensors) => self.sensors = sensors,
            Input::Measured(breaches) => self.on_measured(now, breaches),
            Input::Notified(outcome) => self.on_notified(*outcome),
            Input::Problems(problems) => self.shell_problems = problems,
            Input::DamagedContent(damaged) => self.data.on_damage(&damaged),
            Input::Disk(disk) => self.on_disk(disk),
            Input::DiskFaults(faults) => self.on_disk_faults(faults),
            Input::Addresses(report) => self.virtual_addresses.report = Some(*report),
            Input::Paths(report) => self.on_paths(*report),
            Input::RouteWorked(path) => self.on_route_worked(&path),
            Input::DomainRecord(finding) => self.virtual_addresses.dns_record = Some(*finding),
            Input::Unmet(unmet) => self.on_unmet(unmet),
            Input::Images { name, finding } => self.on_images(name, finding),
            Input::Probes { name, epoch, probes } => {
                self.supervision.on_trial_probes(&name, epoch, &probes);
                self.supervision.on_probes(&name, epoch, probes, &mut self.out);
            }
            Input::ProjectHealth { name, epoch, health } => {
                self.supervision
                    .on_project_health(now, &name, epoch, health, &mut self.out);
            }
            Input::AgentMemory(usage) => self.supervision.on_memory(&usage, &mut self.out),
            Input::Night(is_night) => self.supervision.set_night(is_night),
            Input::OutsideServers(servers) => {
                self.outside_servers = servers;
                self.publish_summary();
            }
            Input::VotingMembers(members) => self.voting_members = members,
            Input::StartProgress { name, epoch, progress } => {
                self.supervision.on_start_progress(&name, epoch, progress);
            }
            Input::StoppedServices { name, epoch, services } => {
                self.supervision.on_stopped_services(
                    &name,
                    epoch,
                    services,
                    &self.gossip,
                    &mut self.out,
                );
            }
            Input::Listening { addresses } => {
                self.addresses = addresses;
                self.update_pairing(now);
                self.publish_summary();
            }
            Input::LobbyListening { addresses } => {
                self.lobby = addresses;
                self.publish_summary();
            }
            Input::LanAddresses(addresses) => {
                self.lan_addresses = addresses;
                self.publish_summary();
            }
        }

        self.finish(now);
    }

    fn on_connected(&mut self, now: Now, peer: NodeId) {
        if self.roster.role(peer).is_some() {
            self.membership.on_connected(now, peer, &mut self.out);
            self.events.on_connected(peer);
            self.gossip
                .on_connected(now, peer, self.events.ranges(), &mut self.out);
        }
    }

    /// Runs the timers that are due.
    pub fn handle_timeout(&mut self, now: Now) {
        self.now = now;
        self.membership.begin_step(now, &mut self.out);
        self.registry.check_lease(now, &self.gossip, &mut self.out);
        self.membership.on_timeout(now, &mut self.out);

        // The connection to a computer that lost power stays open for minutes. A sync session with
        // it would block the sessions with all other members until its timeout.
        let mut peers = self.membership.connected();
        peers.retain(|peer| self.membership.is_present(*peer));
        self.gossip
            .on_timeout(now, &peers, self.events.ranges(), &mut self.out);

        self.review_specs(now);
        self.events.on_timeout(now, &mut self.out);
        self.pairing.on_timeout(now);
        self.record_omitted(now);
        self.registry.on_timeout(now, &mut self.out);
        self.registry.review_paused(now, &self.gossip, &mut self.out);
        self.process_events(now);

        let view = local_view!(self);
        self.supervision.on_timeout(now, view, &mut self.out);
        self.data.on_timeout(now);
        let context = migration_context!(self);
        self.migration.on_timeout(now, context, &mut self.out);

        self.finish_leave_if_synced(now);
        self.expire_hand_over(now);
        self.advance_drills();
        self.leave_cluster_if_due(now);
        self.finish(now);
    }

    /// Returns the next effect.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        loop {
            let mut effect = self.out.poll_effect()?;

            // Services leave addresses and signatures to the node, which fills them in here.
            if let Effect::Dial { peer, addresses } = &mut effect {
                *addresses = self.addresses_of(*peer);
            }

            self.sign_writes(&mut effect);
            if let Some(effect) = self.withhold_private_parts(effect) {
                return Some(effect);
            }
        }
    }

    /// Returns the due time of [`Self::handle_timeout`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        let deadlines = [
            Some(self.membership.next_timeout()),
            Some(self.gossip.next_timeout()),
            Some(self.supervision.next_timeout(self.now)),
            Some(self.migration.next_timeout(self.local_view())),
            self.registry.next_timeout(),
            self.graceful_leave.as_ref().map(GracefulLeave::until),
            self.data.next_timeout(),
            self.omitted_timeout(),
            self.departure.as_ref().map(|departure| departure.due),
            self.hand_over.map(|pending| pending.until),
            self.events.next_timeout(),
            self.pairing.next_timeout(),
        ];

        deadlines.into_iter().flatten().min()
    }

    fn on_disconnected(&mut self, now: Now, peer: NodeId) {
        self.membership.on_disconnected(now, peer, &mut self.out);
        self.gossip
            .on_disconnected(now, peer, self.events.ranges(), &mut self.out);
    }

    /// Passes a message to its service, unless the sender is not a member.
    fn on_message(&mut self, now: Now, from: NodeId, message: Message) {
        if self.roster.role(from).is_none() {
            return;
        }

        match message {
            Message::Detector(detector_message) => {
                // If the message shows that a node has restarted, its earlier records are obsolete.
                if let Some((node, incarnation)) = detector_message.incarnation(from) {
                    self.gossip.fence_incarnation(node, incarnation, &mut self.out);
                }
                self.membership.on_detect(now, from, detector_message, &mut self.out);
                self.adopt_log_version(now, from);
            }
            Message::Migration(message) => {
                let context = migration_context!(self);
                self.migration.on_move(now, from, message, context, &mut self.out);
            }
            Message::TakeoverLease(name, message) => {
                let view = local_view!(self);
                self.data.on_lease_message(from, &name, *message, view, &mut self.out);
            }
            Message::CopyLag(message) => {
                self.data.on_lag_message(now, from, message, &mut self.out);
            }
            Message::Repair(SyncMessage::Changes(delta)) => self.on_delta(now, from, delta),
            Message::Events(sync) => self.events.on_event_sync(now, from, &sync, &mut self.out),
            Message::Repair(SyncMessage::Events(batch)) => {
                self.events.on_chunk(now, from, batch, &mut self.out);
            }
            Message::Repair(SyncMessage::WantEvents { origin, from: first }) => {
                self.events.on_event_request(from, origin, first, &mut self.out);
            }
            Message::Repair(repair) => {
                // A digest also tells which events the peer has, so the event store reads it too.
                if let SyncMessage::Compare { digest, .. } | SyncMessage::Lack(digest) = &repair {
                    self.events.on_digest(now, from, digest, &mut self.out);
                }

                let ranges = self.events.ranges();
                self.gossip.on_sync_message(now, from, repair, ranges, &mut self.out);
            }
        }
    }

    fn on_published(&mut self, now: Now, from: NodeId, publication: Publication) {
        if self.roster.role(from).is_none() {
            return;
        }

        // The transport authenticates only the publisher, so records and events that claim another
        // origin are dropped.
        match publication {
            Publication::Delta(GossipDelta::Shard(delta)) if delta.origin != from => {}
            Publication::Events(events) if events.iter().any(|event| event.origin != from) => {}
            Publication::Delta(delta) => self.on_delta(now, from, delta),
            Publication::Events(events) => self.events.on_events(now, from, events, &mut self.out),
            Publication::EventNews(last) => self.events.on_head(now, from, last, &mut self.out),
        }
    }

    /// Publishes a load sample if the load or the sensor readings differ enough from the published
    /// ones, and a publication is due. Also checks that the name of this node is unique.
    fn on_sample(&mut self, load: MachineLoad) {
        self.resolve_name_conflict();

        let published = summary_of(&self.gossip, self.me);
        let has_changed = load.cpu_percent.abs_diff(self.load.cpu_percent)
            >= Self::MIN_CPU_CHANGE_PERCENT
            || load.used_mib.abs_diff(self.load.used_mib) >= Self::MIN_MEMORY_CHANGE_MIB
            || load.messages_per_s != self.load.messages_per_s
            || published.is_some_and(|summary| self.sensors.differs_from(&summary.sensors));
        if !has_changed || self.now.at < self.load_due {
            return;
        }

        let member_count = u32::try_from(self.roster.iter().count()).unwrap_or(u32::MAX);
        self.load_due = self.now.at + LOAD_INTERVAL * member_count;
        self.load = load;
        self.publish_summary();
    }

    fn on_disk(&mut self, disk: DiskState) {
        self.disk = disk;
        self.publish_summary();
    }

    /// Releases everything that waited for the records of this append to be durable.
    fn on_appended(&mut self, now: Now, ticket: Ticket) {
        self.events.on_appended(now, ticket);
        for (key, stamp, value) in self.crdt.on_appended(ticket) {
            self.gossip.publish_stored(now, key, stamp, value, &mut self.out);
        }

        for (command, result) in self.replies_awaiting_disk.remove(&ticket).unwrap_or_default() {
            self.out.effect(Effect::Reply { ticket: command, result });
        }
    }

    /// Fails the commands that waited for this append, and makes the node read-only.
    fn on_append_failed(&mut self, ticket: Ticket, reason: String) {
        for (command, result) in self.replies_awaiting_disk.remove(&ticket).unwrap_or_default() {
            // A command that had failed already keeps its own error.
            let error = match result {
                Ok(_) => CommandError::ReadOnly { reason: reason.clone() },
                Err(error) => error,
            };
            self.out.effect(Effect::Reply { ticket: command, result: Err(error) });
        }

        self.events.on_append_failed(&reason, &mut self.out);
        self.read_only = Some(reason);
    }
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node")
            .field("me", &self.me)
            .field("incarnation", &self.incarnation)
            .field("cluster", &self.roster.cluster())
            .finish_non_exhaustive()
    }
}

impl Profile {
    fn for_new_cluster(name: String, certificate: Certificate, founded: Wall) -> Self {
        Self {
            cluster_name: default_names::cluster_name(&name),
            name,
            labels: BTreeMap::new(),
            programs: None,
            certificate,
            founded,
            whereabouts: Whereabouts::default(),
            managed: false,
            log_received: 0,
        }
    }
}
