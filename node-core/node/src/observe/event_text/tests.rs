//! Wording of events and alerts, and its encoding.

use covey_types::{
    event::{EventKind, EventRecord},
    hlc::Stamp,
};
use serde_json::{Value, json};

use super::*;

const ORIGIN: NodeId = NodeId([1; 32]);

#[test]
fn references_are_objects_between_plain_text() {
    let event = event(&json!({
        "kind": "auction_closed", "auction": 4, "auction_kind": "english", "lot": "GPU hour",
        "seller": format!("owner/{ORIGIN}"), "winner": "agent/trader", "price": 30,
    }));

    let sentence = describe_event(&event);

    let parts = json!([
        "Auction ", { "auction": 4 }, ": ", { "agent": "trader" },
        " bought GPU hour for 30 credits from ", { "person": { "node": ORIGIN, "device": null } },
    ]);
    assert_eq!(json!(sentence), parts);
    assert_eq!(serde_json::from_value::<Sentence>(parts).unwrap(), sentence);
}

#[test]
fn first_start_and_generated_secret_need_no_internal_term() {
    let start = json!({ "kind": "agent_placed", "name": "bell", "reason": "unplaced" });
    let secret = json!({ "kind": "secret_set", "name": "alerts.notify/CREDENTIAL_a51e1393" });

    assert_eq!(text(&start), "bell starts on studio");
    assert_eq!(text(&secret), "studio set a private address for notifications");
}

#[test]
fn renaming_mentions_each_name_once() {
    let renamed = json!({ "kind": "node_renamed", "old": "attic", "new": "studio" });

    assert_eq!(text(&renamed), "attic was renamed to studio");
}

#[test]
fn approval_is_answered_with_yes_or_no() {
    for (answer, shown) in [("true", "yes"), ("false", "no"), ("7", "7")] {
        let answered =
            json!({ "kind": "person_answered", "question": 1, "answer": answer, "in_time": true });

        assert_eq!(text(&answered), format!("Question 1 answered: {shown}"));
    }
}

#[test]
fn answer_on_a_phone_is_not_attributed_to_the_person_at_its_computer() {
    let answered = json!({
        "kind": "person_answered", "question": 1, "answer": "true", "in_time": true,
        "by": ORIGIN, "device": "tablet",
    });

    assert_eq!(text(&answered), "Question 1 answered by someone on tablet: yes");
}

#[test]
fn time_is_left_to_the_client_and_is_utc_in_plain_text() {
    let missed_event =
        json!({ "kind": "schedule_missed", "schedule": "backup", "planned": 1_000, "count": 1 });

    assert_eq!(
        describe_event(&event(&missed_event)).0.last(),
        Some(&SentencePart::Time(Wall(1_000)))
    );
    assert_eq!(
        text(&missed_event),
        "Schedule backup: 1 run missed, the latest at 1970-01-01T00:00:01Z"
    );
}

#[test]
fn exit_names_cause_and_consequence_without_the_remedy() {
    let exit_text = |reason: Value| {
        text(&json!({ "kind": "agent_exited", "name": "web", "reason": reason, "next": "failed" }))
    };

    assert_eq!(
        exit_text(json!({ "kind": "exited", "code": 1 })),
        "web stopped on studio: exited with code 1, restart limit reached"
    );
    assert_eq!(
        exit_text(json!({ "kind": "cannot_run", "error": "port 5432 is in use; end the program" })),
        "web cannot run on studio: port 5432 is in use"
    );
}

#[test]
fn move_names_its_cause_first_and_only_a_measured_downtime() {
    let laptop = NodeId([2; 32]);
    let story = |cause: &str, downtime_ms: Option<u64>| {
        let moved = event(&json!({
            "kind": "agent_moved", "name": "hello", "from": laptop, "to": ORIGIN, "cause": cause,
            "downtime_ms": downtime_ms,
        }));
        let name = |node| {
            if node == laptop {
                "laptop".to_owned()
            } else {
                studio(node)
            }
        };
        describe_event(&moved).to_text(People::new(&[]), name)
    };

    assert_eq!(story("lost", Some(2_440)), "laptop was lost; hello moved to studio in 2.4 s");
    assert_eq!(story("unreachable", None), "laptop was out of reach; hello moved to studio");
    assert_eq!(
        story("requested", Some(0)),
        "On request, hello moved from laptop to studio without a pause"
    );
}

#[test]
fn repeated_event_states_its_count_and_its_agents() {
    let started_event = |times: u64, names: &[&str]| json!({ "kind": "agent_started", "name": "b", "times": times, "since": 52_000, "names": names });
    let repeats = |times, names| describe_repeats(&event(&started_event(times, names))).unwrap();

    assert_eq!(text(&started_event(12, &[])), "b runs on studio");
    assert_eq!(repeats(12, &[]), "12 times in 8 s");
    assert_eq!(repeats(3, &["a", "b"]), "3 times in 8 s, 2 agents");
    assert_eq!(repeats(1, &[]), "8 s earlier");
    assert_eq!(describe_repeats(&event(&json!({ "kind": "agent_started", "name": "b" }))), None);
}

#[test]
fn event_of_a_later_version_is_shown_verbatim() {
    assert_eq!(
        text(&json!({ "kind": "agent_cloned" })),
        r#"studio recorded an event of a later version: {"kind":"agent_cloned"}"#
    );
}

#[test]
fn duration_has_seconds_only_below_ten_minutes() {
    let durations = [4_900, 120_000, 200_000, 3_599_000, 90_000_000].map(duration);

    assert_eq!(durations, ["4 s", "2 min", "3 min 20 s", "59 min", "1 d"]);
}

fn event(kind: &Value) -> EventRecord {
    let event_kind = EventKind::from_json(&kind.to_string()).unwrap();
    let stamp = Stamp { wall: Wall(60_000), counter: 0, node: ORIGIN };
    EventRecord { origin: ORIGIN, seq: 1, stamp, actor: None, payload: event_kind }
}

fn text(kind: &Value) -> String {
    describe_event(&event(kind)).to_text(People::new(&[]), studio)
}

fn studio(_: NodeId) -> String {
    "studio".to_owned()
}
