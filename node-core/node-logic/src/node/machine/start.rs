//! Start of a node: its state from the disk, or a new cluster.
//!
//! `covey-node` reads the disk and passes the result to [`Node::new`], which builds the services
//! and lets them act on the restored state. A new node therefore has effects before any input.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_cluster_logic::settings::Values;
use covey_types::{
    certificate::{Certificate, Revocations},
    event::{EventBudget, EventKind},
    hlc::{Clock, Stamp},
    ids::{Name, NodeId},
    node_summary::{DiskState, MachineLoad, SensorReadings},
    time::Now,
};
use ed25519_dalek::SigningKey;

use super::local_view;
use crate::{
    crdt::CrdtState,
    data_folders::DataService,
    event_store::EventStore,
    gossip::{GossipState, signature::WriteVerifier},
    membership::{Membership, Roster},
    migration::Migration,
    name_registry::Registry,
    node::{Node, Restore, address::VirtualAddresses, joining::ImportedAgents},
    outbox::{Outbox, StoreRecord},
    pairing::Pairing,
    problems::{Deliveries, ProblemWatch},
    records::{Profile, SharedKey, SharedValue},
    secrets::Secrets,
    supervision::Supervision,
};

impl Node {
    /// Restores a node from disk; at its first start the node founds a new cluster.
    #[must_use]
    pub fn new(now: Now, restore: Restore) -> Self {
        let me = NodeId(restore.key.verifying_key().to_bytes());
        let stored = restore.stored;
        let mut out = Outbox::new(Clock::new(me, stored.latest_time(now.wall)), restore.seed);

        let first_start = stored.profile.is_none();
        let profile = stored.profile.unwrap_or_else(|| {
            let cluster_key = SigningKey::from_bytes(&out.seed());
            let certificate = Certificate::for_founder(&cluster_key, me, now.wall);
            Profile::for_new_cluster(restore.default_name, certificate, now.wall)
        });

        let gossip = GossipState::new(now, me, stored.incarnation, stored.shared);
        let roster = Roster::new(&profile.certificate, gossip.shared(), now.wall);
        let is_alone = roster.iter().all(|(node, _)| node == me);
        let pairing_seed = out.seed();
        let events =
            EventStore::new(now, me, stored.event_extents, stored.events, restore.retention)
                .with_next_number(now, stored.events_from);

        let mut node = Self {
            me,
            key: restore.key,
            incarnation: stored.incarnation,
            machine: restore.machine,
            profile,
            settings: Values::default(),
            started: now.wall,
            load: MachineLoad::default(),
            sensors: SensorReadings::default(),
            disk: DiskState::Healthy,
            outside_servers: Vec::new(),
            voting_members: BTreeSet::new(),
            load_due: now.at,
            addresses: Vec::new(),
            lobby: Vec::new(),
            lan_addresses: Vec::new(),
            networks: Vec::new(),
            virtual_addresses: VirtualAddresses::default(),
            gossip,
            verifier: WriteVerifier::default(),
            roster,
            membership: Membership::new(now, me, stored.incarnation),
            pairing: Pairing::new(me, &restore.pairing, pairing_seed),
            registry: Registry::new(me),
            supervision: Supervision::new(now, me, is_alone),
            data: DataService::new(now, me, stored.catalogs),
            migration: Migration::new(now, me, stored.snapshots),
            crdt: CrdtState::new(me, stored.writes_since, stored.locals),
            breaches: Vec::new(),
            deliveries: Deliveries::default(),
            secrets: Secrets::new(me),
            spec_review: crate::node::private_specs::SpecReview::new(),
            events,
            out,
            now,
            allowed: BTreeSet::new(),
            reported_addresses: BTreeMap::new(),
            shell_problems: Vec::new(),
            problem_watch: ProblemWatch::default(),
            event_budget: EventBudget::default(),
            imported: ImportedAgents::new(),
            read_only: None,
            replies: Vec::new(),
            replies_awaiting_disk: BTreeMap::new(),
            leaving: None,
            graceful_leave: None,
            hand_over: None,
            published_requests: Vec::new(),
            direct_requests: BTreeMap::new(),
            departure: None,
            deferred_commands: Vec::new(),
        };

        if restore.is_temporary {
            node.supervision.set_temporary();
        }
        node.begin(now, first_start, &stored.running_stacks);
        node
    }

    /// Runs the first step, in which the services catch up with the restored state.
    ///
    /// `running_stacks` are the stacks whose containers the previous process left running.
    fn begin(&mut self, now: Now, first_start: bool, running_stacks: &[Name]) {
        if first_start {
            self.out.record(StoreRecord::Profile(self.profile.clone()));
        }
        self.membership.log = self.log_version();

        // The disk also holds writes that are invalid because their author's rights were revoked.
        // They have to be filtered out again after every start.
        if *self.roster.revoked() != Revocations::default() {
            self.enforce_limits(now);
        }
        self.resume_departure(now);
        if self.gossip.shared().get(&SharedKey::Member(self.me)).is_none() {
            self.share_own_certificate(now);
        }

        self.out
            .event(EventKind::NodeStarted { version: self.machine.version.clone() });
        self.data.begin(local_view!(self), &mut self.out);
        self.supervision.schedule_all_evaluations(&self.gossip);
        self.registry.apply_all_backends(&self.gossip, &mut self.out);
        self.crdt.rebuild_index(&self.gossip);
        self.on_roster(now);

        // Change nothing, but decide again whether this computer is away from home. That applies
        // only to portable computers, and the battery may have been removed since the last run.
        self.relocate(|_, _| {});

        let view = local_view!(self);
        self.migration.begin(now, view, &mut self.out);
        self.supervision.attach(running_stacks, view, &mut self.out);

        self.finish(now);
    }

    /// Shares the certificate of this node. It gets the oldest possible timestamp, so that it never
    /// overwrites what an admin has written, such as a newer certificate.
    pub(in crate::node) fn share_own_certificate(&mut self, now: Now) {
        let certificate = SharedValue::Member(Arc::new(self.profile.certificate.clone()));
        let stamp = Stamp::oldest(self.me);
        self.gossip
            .adopt(now, SharedKey::Member(self.me), stamp, certificate, &mut self.out);
    }
}
