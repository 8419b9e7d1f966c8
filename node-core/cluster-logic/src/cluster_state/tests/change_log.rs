//! Change events of primitives.

use std::time::Duration;

use covey_types::{
    event::{
        BarrierBreak, BarrierOutcome, EventBudget, EventKind, EventRecord, Excerpt, ReleaseReason,
    },
    ids::{ClusterId, Name, NodeId},
    lease::{LeaseHolder, LockKey},
    wire,
};

use super::{ClusterState, ProposalEntry, Wall};
use crate::{
    cluster_state::{ApplyResult, ChangeLog},
    coordination::CoordinationCommand,
    request_key::{IdempotencyKey, RequestKey},
};

const ONE: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);
const SECOND: u64 = 1_000_000_000;

#[test]
fn lock_events_report_acquisition_and_each_kind_of_release() {
    let mut log = Log::default();
    for session in ["a", "b", "c"] {
        log.execute(acquire(session)).unwrap();
    }
    log.execute(CoordinationCommand::Release { lock: lock(), token: 1 })
        .unwrap();
    log.execute(CoordinationCommand::Renew { lock: lock(), token: 4 })
        .unwrap();
    log.execute(CoordinationCommand::Expire { lock: lock(), token: 4, renewed: 4 })
        .unwrap();
    log.execute(CoordinationCommand::Expire { lock: lock(), token: 4, renewed: 5 })
        .unwrap();
    log.execute_as(OTHER, CoordinationCommand::Revoke { lock: lock(), token: 7 })
        .unwrap();
    log.execute(CoordinationCommand::Revoke { lock: lock(), token: 7 })
        .unwrap_err();

    let granted_event =
        |session, token| EventKind::LeaseGranted { lock: lock(), holder: holder(session), token };
    let ended_event = |session, token, reason| EventKind::LeaseEnded {
        lock: lock(),
        holder: holder(session),
        token,
        reason,
    };
    let expected = [
        granted_event("a", 1),
        ended_event("a", 1, ReleaseReason::Released),
        granted_event("b", 4),
        ended_event("b", 4, ReleaseReason::Expired),
        granted_event("c", 7),
        ended_event("c", 7, ReleaseReason::Revoked),
    ];
    assert_eq!(log.event_kinds(), expected);
    let last_event = log.change_events().pop().unwrap();
    assert_eq!(
        (last_event.actor, last_event.correlation().as_deref()),
        (Some(OTHER), Some("lock"))
    );
}

#[test]
fn variable_events_report_bounded_old_and_new_values() {
    let mut log = Log::default();
    let write = |value: &str, expected| {
        let variable = name("mode");
        CoordinationCommand::Write { variable, value: value.to_owned(), expected }
    };
    let long_value = "ä".repeat(4_000);
    log.execute(write("fast", None)).unwrap();
    log.execute(write("slow", Some(9))).unwrap_err();
    let command = Box::new(write(&long_value, Some(1)));
    log.execute(acquire("a")).unwrap();
    log.execute(CoordinationCommand::Fenced { lock: lock(), token: 3, command })
        .unwrap();
    log.execute(CoordinationCommand::Erase { variable: name("mode"), expected: None })
        .unwrap();

    let changed_event = |old: Option<&str>, new: Option<&str>, old_version, version| {
        let old = old.map(Excerpt::new);
        let new = new.map(Excerpt::new);
        EventKind::VariableChanged { variable: name("mode"), old, new, old_version, version }
    };
    let events = log.event_kinds();
    assert_eq!(events[0], changed_event(None, Some("fast"), 0, 1));
    assert_eq!(events[2], changed_event(Some("fast"), Some(&long_value), 1, 4));
    assert_eq!(events[3], changed_event(Some(&long_value), None, 4, 5));
    let excerpt = Excerpt::new(&long_value);
    assert!(excerpt.as_str().len() <= Excerpt::MAX_LEN && excerpt.as_str().ends_with('…'));
}

#[test]
fn counters_questions_and_barriers_report_their_start_and_end() {
    let mut log = Log::default();
    let add = || CoordinationCommand::Add { counter: name("hits"), by: 2 };
    log.execute(add()).unwrap();
    log.execute(add()).unwrap();
    log.execute(CoordinationCommand::Discard { counter: name("hits") })
        .unwrap();
    let decide = |value: &str| CoordinationCommand::Decide {
        question: name("who"),
        value: value.to_owned(),
    };
    log.execute(decide("me")).unwrap();
    log.execute(decide("you")).unwrap();
    log.execute(CoordinationCommand::Reopen { question: name("who") })
        .unwrap();
    let arrive = |session, parties| CoordinationCommand::Arrive {
        barrier: name("gate"),
        party: holder(session),
        parties,
    };
    log.execute(arrive("a", 2)).unwrap();
    log.execute(arrive("b", 2)).unwrap();
    log.execute(arrive("a", 2)).unwrap();
    log.execute(CoordinationCommand::Depart { node: ONE, before: 9 })
        .unwrap();

    let ended_event = |round, outcome| {
        let barrier = name("gate");
        EventKind::BarrierEnded { barrier, round, parties: 2, outcome }
    };
    let node_lost = BarrierOutcome::Broken { by: holder("a"), cause: BarrierBreak::NodeLost };
    let expected = [
        EventKind::CounterCreated { counter: name("hits") },
        EventKind::CounterRemoved { counter: name("hits"), value: "4".to_owned() },
        EventKind::QuestionSettled { question: name("who"), answer: Excerpt::new("me") },
        EventKind::QuestionReopened { question: name("who"), answer: Excerpt::new("me") },
        ended_event(7, BarrierOutcome::Opened),
        ended_event(9, node_lost),
    ];
    assert_eq!(log.event_kinds(), expected);
}

#[test]
fn repeated_proposal_publishes_one_event() {
    let mut log = Log::default();
    let write_command = || CoordinationCommand::Write {
        variable: name("mode"),
        value: "a".to_owned(),
        expected: None,
    };

    let responses = [
        log.execute_with_key("key", write_command()),
        log.execute_with_key("key", write_command()),
    ];

    assert_eq!(responses[0], responses[1]);
    assert_eq!(log.event_kinds().len(), 1);
}

#[test]
fn flood_of_one_name_is_cut_and_counted_and_hides_no_other() {
    let mut log = Log::default();
    let limit = u64::from(EventBudget::MAX_PER_NAME);
    for number in 0..limit + 40 {
        log.write("busy", number);
    }
    log.write("calm", 1);
    let events = log.event_kinds();
    assert_eq!(events.len() as u64, limit + 2);
    assert_eq!(events[events.len() - 2], omitted(Some("busy"), None));
    assert!(
        matches!(&events[events.len() - 1], EventKind::VariableChanged { variable, .. } if *variable == name("calm"))
    );

    log.clock += 60 * SECOND;
    log.write("busy", 1_000);

    let events = log.event_kinds();
    assert_eq!(events[events.len() - 2], omitted(Some("busy"), Some(40)));
    assert!(
        matches!(events[events.len() - 1], EventKind::VariableChanged { .. }),
        "a minute later"
    );
}

#[test]
fn flood_of_many_names_is_cut_and_counted() {
    let mut log = Log::default();
    let limit = u64::from(EventBudget::MAX_EVENTS);
    for number in 0..limit + 7 {
        log.write(&format!("v{number}"), number);
    }
    log.clock += 60 * SECOND;
    log.execute(CoordinationCommand::Renew { lock: lock(), token: 1 })
        .unwrap_err();

    let events = log.event_kinds();
    assert_eq!(events.len(), ChangeLog::MAX_CHANGES, "the oldest are forgotten");
    assert_eq!(events[events.len() - 2..], [omitted(None, None), omitted(None, Some(7))]);
    assert_eq!(log.change_events().pop().unwrap().seq, limit + 2);
}

#[test]
fn changes_resume_at_the_reader_position_with_rising_stamps() {
    let mut log = Log::default();
    for number in 0..5 {
        log.write("mode", number);
        log.at = if number == 2 { 1 } else { log.at + 3 };
    }
    let all_events = log.change_events();

    let later_events = log.state.change_log().after(3, ONE);

    assert_eq!(later_events, all_events[3..]);
    assert!(log.state.change_log().after(5, ONE).is_empty());
    assert!(log.state.change_log().after(9, ONE).is_empty());
    assert!(all_events.windows(2).all(|pair| pair[0].stamp < pair[1].stamp));
    assert_eq!(all_events.iter().map(|event| event.seq).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
}

#[test]
fn changes_survive_encoding_and_each_generation_has_its_own() {
    let mut log = Log::default();
    log.write("mode", 1);
    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.state);

    log.state.begin_generation(Wall(0));
    log.write("mode", 2);

    assert_eq!(log.change_events().iter().map(|event| event.seq).collect::<Vec<_>>(), [1]);
    let origins = [(1, 0), (1, 1), (2, 0)]
        .map(|(cluster, generation)| ChangeLog::origin(ClusterId([cluster; 32]), generation));
    assert!(origins[0] != origins[1] && origins[0] != origins[2]);
}

/// State after a log with one entry per millisecond.
struct Log {
    state: ClusterState,
    clock: u64,
    at: u64,
}

impl Default for Log {
    fn default() -> Self {
        Self { state: ClusterState::default(), clock: SECOND, at: 1_000 }
    }
}

impl Log {
    fn execute(&mut self, command: CoordinationCommand) -> ApplyResult {
        self.execute_as(ONE, command)
    }

    fn execute_as(&mut self, actor: NodeId, command: CoordinationCommand) -> ApplyResult {
        let entry = ProposalEntry::new(actor, Wall(self.at), command);
        self.state.apply_checked(ProposalEntry { clock: self.clock, ..entry })
    }

    fn execute_with_key(&mut self, key: &str, command: CoordinationCommand) -> ApplyResult {
        let entry = ProposalEntry::new(ONE, Wall(self.at), command);
        let key =
            IdempotencyKey::new(key).map(|key| RequestKey::new(key, ONE, None, &entry.proposal));
        self.state
            .apply_checked(ProposalEntry { clock: self.clock, key, ..entry })
    }

    fn write(&mut self, variable: &str, value: u64) {
        let variable = name(variable);
        let value = value.to_string();
        self.execute(CoordinationCommand::Write { variable, value, expected: None })
            .unwrap();
    }

    fn change_events(&self) -> Vec<EventRecord> {
        self.state.change_log().after(0, ONE)
    }

    fn event_kinds(&self) -> Vec<EventKind> {
        self.change_events().into_iter().map(|event| event.payload).collect()
    }
}

fn omitted(variable: Option<&str>, count: Option<u64>) -> EventKind {
    EventKind::ChangesOmitted { name: variable.map(name), count }
}

fn acquire(session: &str) -> CoordinationCommand {
    let lease = Duration::from_secs(10);
    CoordinationCommand::Acquire {
        lock: lock(),
        holder: holder(session),
        permits: 1,
        lease,
        wait: true,
    }
}

fn lock() -> LockKey {
    LockKey::lock(name("lock"))
}

fn holder(session: &str) -> LeaseHolder {
    LeaseHolder::session(ONE, name(session))
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
