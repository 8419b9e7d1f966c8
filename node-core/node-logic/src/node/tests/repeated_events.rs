//! Rate limits for frequent events.

use covey_types::{
    event::{BreakerTransition, EventBudget, EventKind, Excerpt},
    ids::Name,
    scope::ReplicationScope,
};

use super::TestNode;
use crate::{
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    node::Command,
    outbox::StoreRecord,
};

#[test]
fn events_of_a_flapping_breaker_are_limited_per_minute() {
    let mut node = TestNode::start();
    let breaker_opened =
        EventKind::BreakerChanged { name: name("adder"), to: BreakerTransition::Opened };

    for _ in 0..EventBudget::MAX_PER_NAME + 5 {
        node.command(Command::NoteGuard { events: vec![(name("adder"), breaker_opened.clone())] });
    }
    let first_minute_events = node.stored_events();
    node.run_for_ms(61_000);

    assert_eq!(
        first_minute_events
            .iter()
            .filter(|kind| **kind == breaker_opened)
            .count(),
        60
    );
    let omitted = |count| EventKind::EventsOmitted { name: Some(name("adder")), count };
    assert_eq!(first_minute_events.last(), Some(&omitted(None)));
    assert_eq!(node.stored_events().last(), Some(&omitted(Some(5))));
}

/// The events of a local variable contain no values, because those must stay on this node.
#[test]
fn changes_without_consensus_are_recorded_where_they_are_made() {
    let mut node = TestNode::start();
    node.command(Command::Crdt(CrdtCommand::Count { counter: name("hits"), by: -3 }));
    let write = |variable, reach, command| {
        Command::Crdt(CrdtCommand::Variable { variable: name(variable), reach, command })
    };
    let value = |text: &str| VariableCommand::Write { value: text.to_owned(), expected: None };
    let erase = || VariableCommand::Erase { expected: None };

    node.command(write("mode", CrdtScope::Global, value("a")));
    node.command(write("mode", CrdtScope::Global, value("b")));
    node.command(write("note", CrdtScope::Local, value("secret")));
    node.command(write("note", CrdtScope::Local, erase()));
    node.command(write("mode", CrdtScope::Global, erase()));
    node.command(write("mode", CrdtScope::Global, erase()));

    let events: Vec<EventKind> = node.stored_events();
    let hits = EventKind::CounterChanged { counter: name("hits"), by: -3, value: "-3".to_owned() };
    let written_event = |variable, scope, (old, new): (Option<&str>, Option<&str>), removed| {
        let old = old.map(Excerpt::new);
        let new = new.map(Excerpt::new);
        EventKind::VariableWritten { variable: name(variable), scope, old, new, removed }
    };
    assert_eq!(
        events[events.len() - 6..],
        [
            hits,
            written_event("mode", ReplicationScope::Global, (None, Some("a")), false),
            written_event("mode", ReplicationScope::Global, (Some("a"), Some("b")), false),
            written_event("note", ReplicationScope::Local, (None, None), false),
            written_event("note", ReplicationScope::Local, (None, None), true),
            written_event("mode", ReplicationScope::Global, (Some("b"), None), true),
        ]
    );
}

impl TestNode {
    /// Returns all events on disk.
    fn stored_events(&mut self) -> Vec<EventKind> {
        self.sync();
        let kind = |record: &StoreRecord| {
            if let StoreRecord::Event(event) = record {
                Some(event.payload.clone())
            } else {
                None
            }
        };
        self.disk.iter().filter_map(kind).collect()
    }
}

fn name(name: &str) -> Name {
    Name::new(name).unwrap()
}
