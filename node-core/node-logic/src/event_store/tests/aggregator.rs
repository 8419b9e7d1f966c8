//! Aggregation of repeated events: few are stored, and no occurrence is lost.

use std::{collections::BTreeSet, time::Duration};

use covey_types::{
    agent::{AgentPhase, ExitReason},
    event::PlacementReason,
    ids::Name,
    metadata::Metadata,
    name_claim::Precedence,
};

use super::{EventClass, EventKind, ME, OTHER, Store, report};

#[test]
fn thousand_crashes_are_aggregated_into_few_events() {
    let mut store = Store::new();
    for _ in 0..1_000 {
        for kind in [exited("a", AgentPhase::BackingOff), placed("a"), started("a")] {
            store.append(kind);
        }
        store.tick(Duration::from_secs(1));
    }

    store.tick(Duration::from_mins(10));

    let events = store.events();
    assert!(events.len() < 50, "{} events", events.len());
    for expected_kind in [exited("a", AgentPhase::BackingOff), placed("a"), started("a")] {
        let matching_events = events.iter().filter(|kind| *kind.base_kind() == expected_kind);
        assert_eq!(matching_events.map(times).sum::<u64>(), 1_000, "{expected_kind:?}");
    }
    assert_eq!(
        events.last().map(EventKind::base_kind),
        Some(&started("a")),
        "the last event is not aggregated"
    );
}

#[test]
fn agents_with_the_same_outcome_share_one_event() {
    let mut store = Store::new();
    let names: Vec<String> = (0..400).map(|number| format!("agent-{number}")).collect();

    for name in &names {
        store.append(lost(name));
    }
    store.tick(Duration::from_secs(1));

    let events = store.events();
    assert_eq!(events.len(), 21);
    let repeats = events[20].repeats().unwrap();
    assert_eq!((repeats.times, repeats.names.len()), (380, 380));
    let single_names = events[..20]
        .iter()
        .map(|kind| kind.subject().unwrap().agent().cloned().unwrap());
    let recorded_names: BTreeSet<Name> = single_names.chain(repeats.names).collect();
    assert_eq!(recorded_names, names.iter().map(|text| name(text)).collect());
}

#[test]
fn agent_event_is_not_delayed_and_keeps_its_order() {
    let mut store = Store::new();
    for _ in 0..3 {
        store.append(exited("a", AgentPhase::BackingOff));
    }

    store.append(started("b"));
    assert_eq!(store.events(), [exited("a", AgentPhase::BackingOff), started("b")]);
    store.append(exited("a", AgentPhase::Failed));

    let events = store.events();
    assert_eq!(events.iter().map(times).collect::<Vec<_>>(), [2, 1]);
    assert_eq!(events[1], exited("a", AgentPhase::Failed));
}

#[test]
fn requested_actions_are_never_aggregated() {
    let mut store = Store::new();
    let removal = EventKind::AgentRemoved { name: name("a") };

    for _ in 0..100 {
        store
            .events
            .append(store.now, Some(ME), removal.clone(), &mut store.out);
        store.report(vec![report()], EventClass::Local).unwrap();
    }

    assert_eq!(store.events().len(), 200);
}

impl Store {
    /// Advances the clock, and fires the timers that are due.
    fn tick(&mut self, span: Duration) {
        self.advance(span);
        self.events.on_timeout(self.now, &mut self.out);
    }

    /// Returns the events recorded since the last call.
    fn events(&mut self) -> Vec<EventKind> {
        self.sync().iter().map(|event| event.payload.clone()).collect()
    }
}

fn times(kind: &EventKind) -> u64 {
    kind.repeats().map_or(1, |repeats| repeats.times)
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn started(agent: &str) -> EventKind {
    EventKind::AgentStarted { name: name(agent) }
}

fn placed(agent: &str) -> EventKind {
    EventKind::AgentPlaced { name: name(agent), reason: PlacementReason::Restart }
}

fn exited(agent: &str, next: AgentPhase) -> EventKind {
    EventKind::AgentExited { name: name(agent), reason: ExitReason::Exited { code: 1 }, next }
}

fn lost(agent: &str) -> EventKind {
    let lost = Metadata::new();
    let won = Metadata::new();
    EventKind::ClaimLost {
        name: name(agent),
        winner: OTHER,
        reason: Precedence::default(),
        lost,
        won,
    }
}
