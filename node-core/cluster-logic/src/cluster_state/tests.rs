//! Deduplication of repeated proposals.

mod change_log;
mod generation;
mod overlay;
mod submission;
mod trust;

use std::time::Duration;

use covey_types::{
    account::Account,
    credits::Credits,
    ids::{Epoch, Name, NodeId},
    lease::{LeaseHolder, LockKey},
    time::Wall,
    wire,
};

use super::{
    ApplyError, ApplyResponse, ApplyResult, ClusterState, KeyError, Proposal, ProposalEntry,
    ProposalId, StatePart, keys::KeyedResponses,
};
use crate::{
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse},
    market::{Party, ledger},
    request_key::{IdempotencyKey, RequestKey},
    tasks::TaskCommand,
};

#[test]
fn repeated_request_gets_the_same_response_and_applies_once() {
    let mut log = Log::default();

    let responses = [log.add("one", 5), log.add("one", 5), log.add("two", 5)];

    assert_eq!(responses, [5, 5, 10].map(counter_response));
}

/// Regression: responses were evicted by count, so a retry after ten thousand other requests was
/// applied again.
#[test]
fn key_is_kept_for_ten_minutes_regardless_of_other_requests() {
    let mut log = Log::default();
    log.add("invoice", 1).unwrap();
    for number in 0..20_000 {
        let id = ProposalId { process: 7, number, oldest: number };
        log.state.apply(ProposalEntry { id: Some(id), ..add(0) }).unwrap();
    }

    log.clock = KeyedResponses::KEY_TTL - 1;
    assert_eq!(log.add("invoice", 1), counter_response(1));
    log.clock = KeyedResponses::KEY_TTL;
    assert_eq!(log.add("invoice", 1), counter_response(2));
}

#[test]
fn new_key_is_refused_above_the_key_limit() {
    let mut log = Log::default();
    for number in 0..KeyedResponses::CAPACITY {
        log.add(&number.to_string(), 1).unwrap();
    }
    let full_error = KeyError::Full { capacity: KeyedResponses::CAPACITY };

    assert_eq!(log.add("late", 1), Err(full_error.into()));
    assert_eq!(log.add("0", 1), counter_response(1), "no key is evicted for the new one");
    log.clock = KeyedResponses::KEY_TTL;
    assert!(log.add("late", 1).is_ok());
}

/// Regression: a key matched any earlier request under it, so two clients both held one lock.
#[test]
fn key_of_another_request_or_caller_is_refused() {
    let mut log = Log::default();
    let reused_error = Err(KeyError::Reused { key: IdempotencyKey::new("k").unwrap() }.into());
    let entry_of =
        |node, agent, command: &CoordinationCommand| entry("k", node, agent, command.clone());
    let add_hit = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let planner = name("planner");

    log.state.apply(entry_of(ONE, None, &add_hit)).unwrap();

    let add_miss = CoordinationCommand::Add { counter: name("misses"), by: 1 };
    assert_eq!(log.state.apply(entry_of(ONE, None, &add_miss)), reused_error);
    assert_eq!(log.state.apply(entry_of(ONE, Some(&planner), &add_hit)), reused_error);
    assert_eq!(log.state.apply(entry_of(ONE, None, &acquire("s1"))), reused_error);
    assert_eq!(
        log.state.apply(entry_of(TWO, None, &add_hit)),
        counter_response(1),
        "a retry through another node gets the same response"
    );
}

#[test]
fn lease_is_granted_once_under_a_key() {
    let mut log = Log::default();
    let request_lease = |log: &mut Log, key: &str, session: &str| {
        log.state.apply(entry(key, ONE, None, acquire(session)))
    };
    assert_eq!(request_lease(&mut log, "first", "s1"), held_response(1));
    let reused_error = KeyError::Reused { key: IdempotencyKey::new("first").unwrap() };
    assert_eq!(request_lease(&mut log, "first", "s2"), Err(reused_error.into()));
    for request_revision in [3, 4] {
        let waiting_response = CoordinationResponse::Queued { ahead: 0, request_revision };
        assert_eq!(
            request_lease(&mut log, "second", "s2"),
            Ok(ApplyResponse::Coordination(waiting_response))
        );
    }

    assert_eq!(request_lease(&mut log, "first", "s1"), held_response(1), "it still runs");
    log.state
        .apply(ProposalEntry::new(
            ONE,
            Wall(7),
            CoordinationCommand::Release { lock: door_lock(), token: 1 },
        ))
        .unwrap();

    let fenced_error = |token| Err(CoordinationError::Fenced { lock: door_lock(), token }.into());
    assert_eq!(request_lease(&mut log, "first", "s1"), fenced_error(1));
    assert_eq!(
        request_lease(&mut log, "second", "s2"),
        held_response(6),
        "the queued request was granted"
    );
    log.state
        .apply(ProposalEntry::new(
            ONE,
            Wall(7),
            CoordinationCommand::Release { lock: door_lock(), token: 6 },
        ))
        .unwrap();
    assert_eq!(request_lease(&mut log, "second", "s2"), fenced_error(6));
}

#[test]
fn request_that_was_refused_may_be_made_again_under_its_key() {
    let mut log = Log::default();
    let write = |expected| CoordinationCommand::Write {
        variable: name("mode"),
        value: "a".into(),
        expected,
    };
    let conditional_write = || entry("k", ONE, None, write(Some(2)));
    assert!(log.state.apply(conditional_write()).is_err());
    log.state
        .apply(ProposalEntry::new(ONE, Wall(7), write(None)))
        .unwrap();

    assert!(log.state.apply(conditional_write()).is_ok());
}

#[test]
fn proposal_is_applied_once_and_never_after_it_was_abandoned() {
    let mut log = Log::default();
    let mut propose = |number, oldest| {
        let id = Some(ProposalId { process: 7, number, oldest });
        log.state.apply(ProposalEntry { id, ..add(1) })
    };

    assert_eq!([propose(1, 0), propose(0, 0), propose(1, 0)], [1, 2, 1].map(counter_response));
    assert_eq!(propose(3, 3), counter_response(3));
    assert_eq!(
        [propose(1, 0), propose(2, 0)],
        [Err(ApplyError::Abandoned), Err(ApplyError::Abandoned)]
    );
}

/// A key stays valid when its agent moves or restarts, and when a person uses another node.
/// Requests for credits are scoped to their owner.
#[test]
fn key_belongs_to_an_agent_wherever_it_runs_and_credits_to_their_owner() {
    let key = |node, party: Party| {
        let to = Account::Fees;
        let amount = Credits::new(5).unwrap();
        let command = ledger::LedgerCommand::Transfer { from: party, to, amount };
        RequestKey::new(
            IdempotencyKey::new("k").unwrap(),
            node,
            None,
            &Proposal::Market(command.into()),
        )
    };
    let agent = |epoch| Party::Agent { name: name("planner"), epoch: Epoch(epoch) };

    assert_eq!(key(ONE, agent(1)), key(TWO, agent(2)));
    assert_ne!(key(ONE, Party::Owner), key(TWO, Party::Owner));
}

#[test]
fn state_and_entries_round_trip() {
    let mut log = Log::default();
    log.add("one", -1).unwrap();
    let id = ProposalId { process: 7, number: 0, oldest: 0 };
    let no_tasks = Vec::new();
    let rejected_entry = ProposalEntry::new(ONE, Wall(7), TaskCommand::Submit(no_tasks));
    log.state
        .apply(ProposalEntry { id: Some(id), ..rejected_entry })
        .unwrap_err();

    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.state);
    let bytes = wire::to_bytes(&add(3)).unwrap();
    assert_eq!(wire::from_bytes::<ProposalEntry>(&bytes).unwrap(), add(3));
}

impl ClusterState {
    /// Applies an entry, and checks that it changes only the parts that it declares. Subscribers of
    /// an undeclared part would miss the change.
    pub(crate) fn apply_checked(&mut self, entry: ProposalEntry) -> ApplyResult {
        let previous_state = self.clone();
        let parts = entry.proposal.affected_parts();
        let outcome = self.apply(entry);
        for part in StatePart::ALL {
            let is_same = match part {
                StatePart::Names => previous_state.name_leases() == self.name_leases(),
                StatePart::Settings => {
                    previous_state.settings() == self.settings()
                        && previous_state.quotas().last_reset() == self.quotas().last_reset()
                }
                StatePart::Market => previous_state.market_state() == self.market_state(),
                StatePart::Sessions => previous_state.sessions() == self.sessions(),
                StatePart::Tasks => previous_state.tasks() == self.tasks(),
                StatePart::Schedules => previous_state.schedules() == self.schedules(),
                StatePart::Questions => previous_state.questions() == self.questions(),
            };
            assert!(is_same || parts.contains(&part), "{part:?} changed, and not only {parts:?}");
        }
        outcome
    }
}

const ONE: NodeId = NodeId([1; 32]);
const TWO: NodeId = NodeId([2; 32]);

/// Cluster state with the Raft clock for the next entry.
#[derive(Default)]
struct Log {
    state: ClusterState,
    clock: u64,
}

impl Log {
    fn add(&mut self, key: &str, by: i64) -> ApplyResult {
        let command = CoordinationCommand::Add { counter: name("hits"), by };
        self.state
            .apply(ProposalEntry { clock: self.clock, ..entry(key, ONE, None, command) })
    }
}

fn add(by: i64) -> ProposalEntry {
    ProposalEntry::new(ONE, Wall(7), CoordinationCommand::Add { counter: name("hits"), by })
}

fn entry(
    key: &str,
    node: NodeId,
    agent: Option<&Name>,
    command: CoordinationCommand,
) -> ProposalEntry {
    let entry =
        ProposalEntry { agent: agent.cloned(), ..ProposalEntry::new(node, Wall(7), command) };
    let key = RequestKey::new(IdempotencyKey::new(key).unwrap(), node, agent, &entry.proposal);
    ProposalEntry { key: Some(key), ..entry }
}

fn acquire(session: &str) -> CoordinationCommand {
    let holder = LeaseHolder::session(ONE, name(session));
    let lease = Duration::from_secs(10);
    CoordinationCommand::Acquire { lock: door_lock(), holder, permits: 1, lease, wait: true }
}

fn door_lock() -> LockKey {
    LockKey::lock(name("door"))
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

#[expect(clippy::unnecessary_wraps, reason = "tests compare the value with an `ApplyResult`")]
fn counter_response(value: i64) -> ApplyResult {
    Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value }))
}

#[expect(clippy::unnecessary_wraps, reason = "tests compare the value with an `ApplyResult`")]
fn held_response(token: u64) -> ApplyResult {
    Ok(ApplyResponse::Coordination(CoordinationResponse::Held { token }))
}
