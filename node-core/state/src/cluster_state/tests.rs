//! Deduplication of repeated proposals.

mod change_log;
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
    balancer::TaskCommand,
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse},
    economics::{Party, ledger},
    request_key::{IdempotencyKey, RequestKey},
};

#[test]
fn repeated_request_gets_the_same_response_and_applies_once() {
    let mut log = Log::default();

    let answers = [log.add("one", 5), log.add("one", 5), log.add("two", 5)];

    assert_eq!(answers, [5, 5, 10].map(counted));
}

/// Regression: responses were evicted by count, so a retry after ten thousand other requests was
/// applied again.
#[test]
fn key_is_kept_for_ten_minutes_regardless_of_other_requests() {
    let mut log = Log::default();
    log.add("invoice", 1).unwrap();
    for number in 0..20_000 {
        let id = ProposalId { process: 7, number, oldest: number };
        log.value.apply(ProposalEntry { id: Some(id), ..add(0) }).unwrap();
    }

    log.clock = KeyedResponses::KEY_TTL - 1;
    assert_eq!(log.add("invoice", 1), counted(1));
    log.clock = KeyedResponses::KEY_TTL;
    assert_eq!(log.add("invoice", 1), counted(2));
}

#[test]
fn new_key_is_refused_above_the_key_limit() {
    let mut log = Log::default();
    for number in 0..KeyedResponses::CAPACITY {
        log.add(&number.to_string(), 1).unwrap();
    }
    let full = KeyError::Full { capacity: KeyedResponses::CAPACITY };

    assert_eq!(log.add("late", 1), Err(full.into()));
    assert_eq!(log.add("0", 1), counted(1), "none is forgotten for it");
    log.clock = KeyedResponses::KEY_TTL;
    assert!(log.add("late", 1).is_ok());
}

/// Regression: a key matched any earlier request under it, so two clients both held one lock.
#[test]
fn key_of_another_request_or_caller_is_refused() {
    let mut log = Log::default();
    let reused = Err(KeyError::Reused { key: IdempotencyKey::new("k").unwrap() }.into());
    let by = |caller, command: &CoordinationCommand| entry("k", caller, command.clone());
    let count = CoordinationCommand::Add { counter: name("hits"), by: 1 };
    let planner = name("planner");

    log.value.apply(by((ONE, None), &count)).unwrap();

    let other = CoordinationCommand::Add { counter: name("misses"), by: 1 };
    assert_eq!(log.value.apply(by((ONE, None), &other)), reused);
    assert_eq!(log.value.apply(by((ONE, Some(&planner)), &count)), reused);
    assert_eq!(log.value.apply(by((ONE, None), &acquire("s1"))), reused);
    assert_eq!(log.value.apply(by((TWO, None), &count)), counted(1), "people ask where they can");
}

#[test]
fn lease_is_granted_once_under_a_key() {
    let mut log = Log::default();
    let ask = |log: &mut Log, key: &str, session: &str| {
        log.value.apply(entry(key, (ONE, None), acquire(session)))
    };
    assert_eq!(ask(&mut log, "first", "s1"), held(1));
    let reused = KeyError::Reused { key: IdempotencyKey::new("first").unwrap() };
    assert_eq!(ask(&mut log, "first", "s2"), Err(reused.into()));
    for asked in [3, 4] {
        let waits = CoordinationResponse::Waits { ahead: 0, asked };
        assert_eq!(ask(&mut log, "second", "s2"), Ok(ApplyResponse::Coordination(waits)));
    }

    assert_eq!(ask(&mut log, "first", "s1"), held(1), "it still runs");
    log.value
        .apply(ProposalEntry::new(
            ONE,
            Wall(7),
            CoordinationCommand::Release { lock: door_lock(), token: 1 },
        ))
        .unwrap();

    let over = |token| Err(CoordinationError::Fenced { lock: door_lock(), token }.into());
    assert_eq!(ask(&mut log, "first", "s1"), over(1));
    assert_eq!(ask(&mut log, "second", "s2"), held(6), "it waited for it");
    log.value
        .apply(ProposalEntry::new(
            ONE,
            Wall(7),
            CoordinationCommand::Release { lock: door_lock(), token: 6 },
        ))
        .unwrap();
    assert_eq!(ask(&mut log, "second", "s2"), over(6));
}

#[test]
fn request_that_was_refused_may_be_made_again_under_its_key() {
    let mut log = Log::default();
    let write = |expected| CoordinationCommand::Write {
        variable: name("mode"),
        value: "a".into(),
        expected,
    };
    let late = || entry("k", (ONE, None), write(Some(2)));
    assert!(log.value.apply(late()).is_err());
    log.value.apply(ProposalEntry::new(ONE, Wall(7), write(None))).unwrap();

    assert!(log.value.apply(late()).is_ok());
}

#[test]
fn proposal_is_applied_once_and_never_after_it_was_abandoned() {
    let mut log = Log::default();
    let mut propose = |number, oldest| {
        let id = Some(ProposalId { process: 7, number, oldest });
        log.value.apply(ProposalEntry { id, ..add(1) })
    };

    assert_eq!([propose(1, 0), propose(0, 0), propose(1, 0)], [1, 2, 1].map(counted));
    assert_eq!(propose(3, 3), counted(3));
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
            &Proposal::Economics(command.into()),
        )
    };
    let agent = |epoch| Party::Agent { name: name("planner"), epoch: Epoch(epoch) };

    assert_eq!(key(ONE, agent(1)), key(TWO, agent(2)));
    assert_ne!(key(ONE, Party::Owner), key(TWO, Party::Owner));
}

#[test]
fn value_and_entries_round_trip() {
    let mut log = Log::default();
    log.add("one", -1).unwrap();
    let id = ProposalId { process: 7, number: 0, oldest: 0 };
    let nothing = Vec::new();
    let refused = ProposalEntry::new(ONE, Wall(7), TaskCommand::Submit(nothing));
    log.value.apply(ProposalEntry { id: Some(id), ..refused }).unwrap_err();

    let bytes = wire::to_bytes(&log.value).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.value);
    let bytes = wire::to_bytes(&add(3)).unwrap();
    assert_eq!(wire::from_bytes::<ProposalEntry>(&bytes).unwrap(), add(3));
}

impl ClusterState {
    /// Applies an entry, and checks that it changes only the parts that it declares. Watchers of
    /// other parts would not be woken.
    pub(crate) fn apply_checked(&mut self, entry: ProposalEntry) -> ApplyResult {
        let before = self.clone();
        let parts = entry.proposal.affected_parts();
        let outcome = self.apply(entry);
        for part in StatePart::ALL {
            let is_same = match part {
                StatePart::Names => before.name_leases() == self.name_leases(),
                StatePart::Settings => {
                    before.settings() == self.settings()
                        && before.quotas().last_reset() == self.quotas().last_reset()
                }
                StatePart::Economics => before.economics() == self.economics(),
                StatePart::Sessions => before.sessions() == self.sessions(),
                StatePart::Tasks => before.tasks() == self.tasks(),
                StatePart::Schedules => before.schedules() == self.schedules(),
                StatePart::Questions => before.questions() == self.questions(),
            };
            assert!(is_same || parts.contains(&part), "{part:?} changed, and not only {parts:?}");
        }
        outcome
    }
}

const ONE: NodeId = NodeId([1; 32]);
const TWO: NodeId = NodeId([2; 32]);

/// The value after a log.
#[derive(Default)]
struct Log {
    value: ClusterState,
    clock: u64,
}

impl Log {
    fn add(&mut self, key: &str, by: i64) -> ApplyResult {
        let command = CoordinationCommand::Add { counter: name("hits"), by };
        self.value.apply(ProposalEntry { clock: self.clock, ..entry(key, (ONE, None), command) })
    }
}

fn add(by: i64) -> ProposalEntry {
    ProposalEntry::new(ONE, Wall(7), CoordinationCommand::Add { counter: name("hits"), by })
}

fn entry(
    key: &str,
    caller: (NodeId, Option<&Name>),
    command: CoordinationCommand,
) -> ProposalEntry {
    let entry = ProposalEntry {
        agent: caller.1.cloned(),
        ..ProposalEntry::new(caller.0, Wall(7), command)
    };
    let key =
        RequestKey::new(IdempotencyKey::new(key).unwrap(), caller.0, caller.1, &entry.proposal);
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

#[expect(clippy::unnecessary_wraps, reason = "an outcome to compare with")]
fn counted(value: i64) -> ApplyResult {
    Ok(ApplyResponse::Coordination(CoordinationResponse::Counted { value }))
}

#[expect(clippy::unnecessary_wraps, reason = "an outcome to compare with")]
fn held(token: u64) -> ApplyResult {
    Ok(ApplyResponse::Coordination(CoordinationResponse::Held { token }))
}
