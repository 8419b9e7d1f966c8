//! Test fixture: a registry with its gossip state, and two other nodes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{AgentSpec, Builtin, Runtime},
    event::EventKind,
    hlc::Clock,
    ids::{Epoch, Incarnation, Name, NodeId, Ticket},
    metadata::Metadata,
    name_claim::NameClaimRecord,
    time::{Instant, Now, Wall},
};

use super::name_leases::Group;
use crate::{
    gossip::GossipState,
    message::{GossipDelta, ShardDelta},
    name_registry::{ChangeView, NameQuery, Registry},
    node::Input,
    outbox::{
        CommandError, CommandOutcome, InternalEvent, Liveness, NameOutcome, NameOwner, Outbox,
    },
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue},
};

pub(super) const ME: NodeId = NodeId([5; 32]);
/// Peer whose id is smaller than `ME`.
pub(super) const SMALL: NodeId = NodeId([1; 32]);
/// Peer whose id is larger than `ME`.
pub(super) const LARGE: NodeId = NodeId([9; 32]);
pub(super) const NOW: Now = Now { at: Instant(1_000_000), wall: Wall(1_000) };

pub(super) struct World {
    pub(super) registry: Registry,
    pub(super) gossip: GossipState,
    pub(super) out: Outbox,
    pub(super) internal_events: Vec<InternalEvent>,
    pub(super) events: Vec<EventKind>,
    pub(super) now: Now,
    pub(super) group: Group,
    last_ticket: u64,
    answers: Vec<(Ticket, Result<CommandOutcome, CommandError>)>,
    /// Last shard version delivered for each node and incarnation.
    versions: BTreeMap<(NodeId, u64), u64>,
}

impl World {
    pub(super) fn new() -> Self {
        let mut world = Self {
            registry: Registry::new(ME),
            gossip: GossipState::new(NOW, ME, Incarnation(1), Vec::new()),
            out: Outbox::new(Clock::new(ME, Wall(0)), [1; 32]),
            internal_events: Vec::new(),
            events: Vec::new(),
            now: NOW,
            group: Group::default(),
            // Starts far above the tickets that tests pass to `wait`.
            last_ticket: 1_000_000,
            answers: Vec::new(),
            versions: BTreeMap::new(),
        };
        world.deliver(Input::Voters(Voters { have: 1, need: 1 }));
        world.set_liveness(SMALL, Liveness::Present);
        world.set_liveness(LARGE, Liveness::Present);
        world
    }

    /// Delivers a claim of `node` on `name()`. `epoch_and_time` holds the epoch of the claim and
    /// its wall time in milliseconds.
    pub(super) fn claim(&mut self, node: NodeId, version: u64, epoch_and_time: (u64, u64)) {
        self.claim_with(node, version, epoch_and_time, &[]);
    }

    pub(super) fn claim_with(
        &mut self,
        node: NodeId,
        version: u64,
        (epoch, since): (u64, u64),
        fields: &[(&str, &str)],
    ) {
        let since = (Wall(since), 0);
        let claim = NameClaimRecord {
            epoch: Epoch(epoch),
            metadata: metadata(fields),
            ..NameClaimRecord::without_metadata(since)
        };
        assert_eq!(version, self.versions.get(&(node, 1)).copied().unwrap_or(0) + 1);
        self.receive_record(node, 1, key(), Some(claim));
    }

    /// Delivers a record from one incarnation of another node.
    pub(super) fn receive_record(
        &mut self,
        node: NodeId,
        incarnation: u64,
        key: NodeRecordKey,
        claim: Option<NameClaimRecord>,
    ) {
        let version = self.versions.entry((node, incarnation)).or_default();
        *version += 1;
        let value = claim.map(|claim| NodeRecord::Claim(Arc::new(claim)));
        let delta = GossipDelta::Shard(ShardDelta {
            origin: node,
            incarnation: Incarnation(incarnation),
            kind: key.kind(),
            from: *version - 1,
            to: *version,
            whole: false,
            changes: vec![(*version, key, value)],
        });
        self.gossip.on_delta(self.now, node, delta, &|_| true, &mut self.out);
        self.settle();
    }

    pub(super) fn set_liveness(&mut self, node: NodeId, liveness: Liveness) {
        self.out
            .internal_event(InternalEvent::LivenessChanged(node, liveness));
        self.settle();
    }

    pub(super) fn share(&mut self, key: SharedKey, value: SharedValue) {
        self.out.write_shared(key, value);
        self.settle();
    }

    pub(super) fn register(&mut self) -> Result<(), CommandError> {
        self.register_with(&[])
    }

    pub(super) fn register_with(&mut self, fields: &[(&str, &str)]) -> Result<(), CommandError> {
        self.register_name(None, &name(), metadata(fields))
    }

    pub(super) fn register_for(&mut self, agent: &Name, name: &Name) -> Result<(), CommandError> {
        self.register_name(Some(agent), name, Metadata::new())
    }

    pub(super) fn register_name(
        &mut self,
        holder: Option<&Name>,
        name: &Name,
        metadata: Metadata,
    ) -> Result<(), CommandError> {
        self.register_all(holder, vec![(name.clone(), metadata)])
            .pop()
            .unwrap()
    }

    pub(super) fn register_all(
        &mut self,
        holder: Option<&Name>,
        names: Vec<(Name, Metadata)>,
    ) -> Vec<Result<(), CommandError>> {
        let (now, ticket) = self.next_request();
        let outcome = self.registry.register(now, ticket, holder, names, &mut self.out);
        match self.outcome(ticket, outcome) {
            Ok(CommandOutcome::Names(outcomes)) => outcomes,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn deregister(&mut self) -> Result<(), CommandError> {
        self.deregister_name(&name())
    }

    pub(super) fn deregister_name(&mut self, name: &Name) -> Result<(), CommandError> {
        let (now, ticket) = self.next_request();
        let outcome = self
            .registry
            .deregister(now, ticket, vec![name.clone()], &mut self.out);
        match self.outcome(ticket, outcome) {
            Ok(CommandOutcome::Names(mut outcomes)) => outcomes.pop().unwrap(),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the number of released names.
    pub(super) fn deregister_matching(&mut self, query: &NameQuery) -> Result<u32, CommandError> {
        let (now, ticket) = self.next_request();
        let outcome = self.registry.deregister_matching(now, ticket, query, &mut self.out);
        self.outcome(ticket, outcome).map(|outcome| {
            let CommandOutcome::Name(NameOutcome::Count(count)) = outcome else {
                panic!("{outcome:?}")
            };
            count
        })
    }

    pub(super) fn set_metadata(
        &mut self,
        expected: Option<u64>,
        fields: &[(&str, &str)],
    ) -> Result<u64, CommandError> {
        let (now, ticket) = self.next_request();
        let outcome = self.registry.set_metadata(
            now,
            ticket,
            name(),
            expected,
            metadata(fields),
            &mut self.out,
        );
        self.outcome(ticket, outcome).map(|outcome| {
            let CommandOutcome::Name(NameOutcome::Revision(revision)) = outcome else {
                panic!("{outcome:?}")
            };
            revision
        })
    }

    fn next_request(&mut self) -> (Now, Ticket) {
        self.last_ticket += 1;
        (self.now, Ticket(self.last_ticket))
    }

    /// Returns the outcome of a command, after the Raft group's response if it needs one.
    fn outcome(
        &mut self,
        ticket: Ticket,
        outcome: Result<Option<CommandOutcome>, CommandError>,
    ) -> Result<CommandOutcome, CommandError> {
        self.settle();
        match outcome {
            Ok(Some(outcome)) => Ok(outcome),
            Ok(None) => {
                let mut answers = self.answers();
                let position =
                    answers.iter().position(|(answer_ticket, _)| *answer_ticket == ticket);
                let (_, outcome) = answers.remove(position.expect("the Raft group responded"));
                self.answers = answers;
                outcome
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the outcomes of the waits.
    pub(super) fn answers(&mut self) -> Vec<(Ticket, Result<CommandOutcome, CommandError>)> {
        let mut answers = std::mem::take(&mut self.answers);
        answers.append(&mut self.registry.take_answers());
        answers
    }

    pub(super) fn revision(&self) -> u64 {
        let owner = self.registry.owner(&name()).unwrap();
        self.registry.claim(&name(), owner.node).unwrap().revision
    }

    pub(super) fn start_agent(&mut self, agent: &Name, epoch: u64) {
        self.start_agent_with(spec(agent), epoch);
    }

    pub(super) fn start_agent_with(&mut self, spec: AgentSpec, epoch: u64) {
        self.out
            .internal_event(InternalEvent::AgentRunning(Arc::new(spec), Epoch(epoch)));
        self.settle();
    }

    pub(super) fn end_agent(&mut self, agent: &Name, epoch: u64) {
        self.out
            .internal_event(InternalEvent::AgentGone(agent.clone(), Epoch(epoch)));
        self.settle();
    }

    pub(super) fn wait(
        &mut self,
        name: &Name,
        ticket: u64,
        timeout: Duration,
    ) -> Option<CommandOutcome> {
        self.registry
            .wait_for(self.now, Ticket(ticket), name.clone(), timeout)
            .unwrap()
    }

    /// Processes internal events and effects until none are left.
    pub(super) fn settle(&mut self) {
        loop {
            self.process_internal_events();
            self.registry.send_lease_requests(&mut self.out);
            let Some(effect) = self.out.poll_effect() else { return };
            let inputs = self.group.execute(self.now, effect);
            for input in inputs {
                self.deliver(input);
            }
        }
    }

    /// Delivers an input from the Raft group.
    pub(super) fn deliver(&mut self, input: Input) {
        let now = self.now;
        let gossip = &self.gossip;
        let out = &mut self.out;
        let registry = &mut self.registry;
        match input {
            Input::Lease { claim, lease_update, .. } => {
                registry.on_lease_update(now, claim, lease_update, gossip, out);
            }
            Input::NamesHeld { index, whole, names } => {
                registry.on_grants(now, index, whole, names, gossip, out);
            }
            Input::NameLeaseResponse { ticket, result } => {
                registry.on_name_response(now, ticket, result, gossip, out);
            }
            Input::Voters(voters) => registry.on_voters(now, voters, out),
            other => panic!("{other:?}"),
        }
        self.process_internal_events();
    }

    fn process_internal_events(&mut self) {
        while let Some(event) = self.out.poll_internal_event() {
            if let InternalEvent::PublishRecord(key, value) = event {
                self.gossip.write_record(self.now, key, value, &mut self.out);
            } else if let InternalEvent::WriteShared(key, value) = event {
                self.gossip.share(self.now, key, value, &mut self.out);
            } else if let InternalEvent::Event(_, kind) = event {
                self.events.push(kind);
            } else {
                self.registry
                    .on_internal_event(self.now, &event, &self.gossip, &mut self.out);
                self.internal_events.push(event);
            }
        }
    }

    pub(super) fn owner(&self) -> Option<NameOwner> {
        self.registry.owner(&name())
    }

    /// Returns the changes after `seq`.
    pub(super) fn changes(&self, seq: u64) -> Vec<ChangeView> {
        self.registry.changes().after(seq, "").0
    }
}

pub(super) fn metadata(fields: &[(&str, &str)]) -> Metadata {
    let mut metadata = Metadata::new();
    for (field, value) in fields {
        metadata
            .entry((*field).to_owned())
            .or_default()
            .0
            .push((*value).to_owned());
    }
    metadata
}

pub(super) fn spec(agent: &Name) -> AgentSpec {
    AgentSpec::new(agent.clone(), Runtime::Builtin { agent: Builtin::Echo })
}

pub(super) fn named(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub(super) fn name() -> Name {
    named("planner")
}

pub(super) fn key() -> NodeRecordKey {
    NodeRecordKey::Claim(name())
}
