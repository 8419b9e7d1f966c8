//! Snapshots and patches.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{
    name_registry::{ChangeKind, ChangeView},
    node::NodeState,
};
use covey_types::{
    NodeId, Wall,
    agent::{LogLine, LogStream},
};
use serde_json::json;
use tokio::time::{Instant, timeout};

use super::{
    lone_node, start,
    views::{FakeViews, agent, event, node},
};
use crate::{
    Views,
    control::{
        ErrorCode, Frame, FrameRows, Subscription, Topic, TopicView, Viewport,
        rows::{self, RowChanges},
        subscription::{LogTail, TableFeed, name_rows},
        viewport::DeferredChanges,
    },
};

/// State of a reader: the rows by id, built from the frames.
#[derive(Debug, Default, PartialEq)]
struct Reader {
    view: TopicView,
    seq: u64,
}

impl Reader {
    fn apply(&mut self, frame: Frame) {
        let (Frame::Snapshot(rows) | Frame::Patch(rows)) = &frame else {
            panic!("{frame:?}")
        };
        assert_eq!(rows.seq, self.seq + 1, "a gap");
        self.seq = rows.seq;
        let is_unknown = |id: &&String| !self.view.0.contains_key(*id);
        assert_eq!(rows.removed.iter().find(is_unknown), None, "removed twice");
        self.view.apply(frame).unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_and_patches_converge_under_random_changes() {
    for seed in 1..=20_u64 {
        for topic in ["status", "nodes", "agents", "pairing"] {
            let views = FakeViews::new();
            let (mut subscription, viewport) = subscribe(&views, topic);
            let mut reader = Reader::default();
            let mut rng_state = seed;

            for _ in 0..60 {
                let draw = next_random(&mut rng_state);
                viewport.set_visible((!draw.is_multiple_of(5)).then(|| vec!["agent-1".to_owned()]));
                views.change(|views| scramble(views, draw));
                // Some changes pass unseen, as they do for a slow reader.
                if draw.is_multiple_of(3) {
                    while let Ok(frame) = timeout(DRAIN_TIMEOUT, subscription.next()).await {
                        reader.apply(frame.unwrap());
                    }
                }
            }
            viewport.set_visible(None);
            while let Ok(frame) = timeout(DRAIN_TIMEOUT, subscription.next()).await {
                reader.apply(frame.unwrap());
            }

            let mut fresh_reader = Reader::default();
            let (mut fresh_subscription, _) = subscribe(&views, topic);
            fresh_reader.apply(fresh_subscription.next().await.unwrap());
            assert_eq!(reader.view, fresh_reader.view, "seed {seed}, {topic}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn patch_after_a_pause_is_immediate_and_the_next_is_throttled() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "status").await;
    tokio::time::sleep(Duration::from_secs(1)).await;

    let start = Instant::now();
    views.change(|views| views.status.nodes_alive = 2);
    next_patch(&mut subscription).await;
    let first_delay = start.elapsed();
    views.change(|views| views.status.nodes_alive = 3);
    next_patch(&mut subscription).await;
    let second_delay = start.elapsed();

    assert!(first_delay <= Duration::from_millis(20), "{first_delay:?}");
    assert!(second_delay >= Subscription::FRAME_INTERVAL, "{second_delay:?}");
}

#[tokio::test(start_paused = true)]
async fn slow_reader_gets_one_coalesced_patch_for_a_thousand_changes() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "agents").await;

    for i in 0..1_000 {
        views.change(|views| views.agents[0].restarts = i);
    }
    let rows = next_patch(&mut subscription).await;

    assert_eq!(rows.rows.len(), 1);
    assert_eq!(rows.rows[0]["restarts"], 999);
    let extra_frame = timeout(Duration::from_secs(1), subscription.next()).await;
    assert!(extra_frame.is_err(), "{extra_frame:?}");
}

/// With a thousand agents that change each second, a reader receives only the changed fields.
#[tokio::test(start_paused = true)]
async fn changed_row_is_a_delta_unless_a_field_was_removed() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "agents").await;
    views.change(|views| views.agents[0].restarts = 7);

    let delta = next_patch(&mut subscription).await;
    views.change(|views| views.agents[0].moving_to = Some(NodeId([9; 32])));
    let field_added = next_patch(&mut subscription).await;
    views.change(|views| views.agents[0].moving_to = None);
    let field_removed = next_patch(&mut subscription).await;

    let id = views.0.borrow().agents[0].id.to_string();
    assert_eq!(delta.rows, [json!({ "id": id, "restarts": 7 })]);
    assert_eq!(field_added.rows, [json!({ "id": id, "moving_to": NodeId([9; 32]) })]);
    assert_eq!((field_removed.removed, field_removed.rows.len()), (vec![id], 1));
    assert_eq!(field_removed.rows[0]["restarts"], 7);
}

#[tokio::test(start_paused = true)]
async fn hidden_rows_send_numbers_within_five_seconds_and_texts_at_once() {
    let views = FakeViews::new();
    views.change(|views| views.agents = (0..100).map(|i| agent(&format!("agent-{i}"))).collect());
    let (mut subscription, viewport) = subscribe_after_snapshot(&views, "agents").await;
    viewport.set_visible(Some(vec!["agent-7".to_owned()]));
    let restart_all = |times| {
        views.change(|views| views.agents.iter_mut().for_each(|agent| agent.restarts = times));
    };
    let mut last_report_second = BTreeMap::new();

    for second in 1..=5 {
        restart_all(second);
        let rows = next_patch(&mut subscription).await.rows;
        assert!(rows.len() < 50, "{} rows in second {second}", rows.len());
        assert!(rows.contains(&json!({ "id": "agent-7", "restarts": second })), "{rows:?}");
        last_report_second.extend(rows.iter().map(|row| (row["id"].to_string(), second)));
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    assert_eq!(last_report_second.len(), 100, "each row was reported");

    let stale_index = (0..100)
        .find(|i| last_report_second[&format!("\"agent-{i}\"")] < 5)
        .unwrap();
    views.change(|views| views.agents[stale_index].should_run = false);
    let rows = next_patch(&mut subscription).await.rows;
    let expected_row =
        json!({ "id": format!("agent-{stale_index}"), "restarts": 5, "should_run": false });
    assert!(rows.contains(&expected_row), "{rows:?}");
    viewport.set_visible(None);
    for row in next_patch(&mut subscription).await.rows {
        assert_eq!(row["restarts"], 5);
    }
    let extra_frame = timeout(Duration::from_secs(4), subscription.next()).await;
    assert!(extra_frame.is_err(), "no further frame is expected: {extra_frame:?}");
}

#[tokio::test(start_paused = true)]
async fn change_of_another_topic_is_not_sent() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "nodes").await;

    views.change(|views| views.agents.clear());

    let frame = timeout(Duration::from_secs(1), subscription.next()).await;
    assert!(frame.is_err(), "{frame:?}");
}

#[tokio::test(start_paused = true)]
async fn idle_subscription_gets_an_empty_patch() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "nodes").await;
    let start = Instant::now();

    let rows = next_patch(&mut subscription).await;

    assert_eq!(start.elapsed(), Subscription::SILENCE_TIMEOUT);
    assert!(rows.rows.is_empty() && rows.removed.is_empty());
}

#[tokio::test(start_paused = true)]
async fn events_are_append_only() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "events").await;

    views.change(|views| views.events = vec![event(2), event(3)]);

    let rows = next_patch(&mut subscription).await;
    assert_eq!(rows.rows.len(), 1);
    assert_eq!(rows.rows[0]["seq"], 3);
    assert!(rows.removed.is_empty());
}

#[tokio::test(start_paused = true)]
async fn possibly_missed_events_cause_a_snapshot() {
    let views = FakeViews::new();
    let (mut subscription, _) = subscribe_after_snapshot(&views, "events").await;

    views.change(|views| views.events = vec![event(700), event(701)]);

    assert!(matches!(subscription.next().await, Some(Frame::Snapshot(_))));
}

#[test]
fn log_resumes_after_its_last_line() {
    let mut tail = LogTail::default();
    let first = tail.advance(&[line(1), line(2)]);
    assert_eq!((first.rows.len(), first.is_snapshot), (2, true));

    let changes = tail.advance(&[line(1), line(2), line(3)]);

    assert_eq!((changes.rows, changes.is_snapshot), (vec![rows::row(&line(3))], false));
}

#[test]
fn changed_last_line_of_a_log_is_sent_again() {
    let mut tail = LogTail::default();
    tail.advance(&[line(1), line(2)]);
    let repeated_line = LogLine { times: 2, ..line(2) };

    let changes = tail.advance(&[line(1), repeated_line.clone()]);

    assert_eq!((changes.rows, changes.is_snapshot), (vec![rows::row(&repeated_line)], false));
    assert_eq!(tail.advance(&[line(1), repeated_line]), RowChanges::default());
}

#[test]
fn log_continues_with_the_lines_of_another_node() {
    let mut tail = LogTail::default();
    tail.advance(&[line(1), line(2)]);
    let foreign_line = LogLine { node: Some(NodeId([9; 32])), ..line(1) };

    // The lost node wrote one more line, and the clock of the agent's new node is behind.
    let changes = tail.advance(&[foreign_line.clone(), line(1), line(2), line(3)]);

    assert_eq!(changes.rows, [rows::row(&foreign_line), rows::row(&line(3))]);
    assert!(!changes.is_snapshot);
    assert_eq!(tail.advance(&[foreign_line]), RowChanges::default());
}

#[tokio::test]
async fn log_subscription_follows_its_agent_and_reports_errors() {
    let (_site, control) = lone_node().await;
    start(&control, "adder", "counter").await;

    let mut log = control.subscribe(1, "logs", json!({ "name": "adder" })).unwrap();
    let mut unknown_log = control.subscribe(2, "logs", json!({ "name": "nobody" })).unwrap();

    assert!(matches!(log.next().await, Some(Frame::Snapshot(_))));
    let Some(Frame::Error { id: 2, error }) = unknown_log.next().await else {
        panic!("no error")
    };
    assert_eq!(error.cause, ErrorCode::UnknownAgent { name: "nobody".parse().unwrap() });
}

/// A name watcher receives every change after its snapshot.
#[tokio::test]
async fn name_watcher_gets_every_matching_change() {
    let (_site, control) = lone_node().await;
    let register = async |name: &str| {
        let names = json!({ "names": [{ "name": name }] });
        control.call("name.register", names).await.unwrap();
    };
    register("queue-0").await;
    let mut names = control.subscribe(1, "names", json!({ "prefix": "queue-" })).unwrap();
    let Some(Frame::Snapshot(first)) = names.next().await else {
        panic!("no snapshot")
    };
    assert_eq!(first.rows.len(), 0);

    register("other").await;
    register("queue-1").await;

    let Some(Frame::Patch(patch_rows)) = names.next().await else {
        panic!("no patch")
    };
    assert_eq!((patch_rows.rows.len(), &patch_rows.rows[0]["name"]), (1, &json!("queue-1")));
    assert_eq!(patch_rows.rows[0]["change"]["kind"], "registered");
    assert_eq!(patch_rows.rows[0]["id"], patch_rows.rows[0]["seq"].to_string());
}

/// A gap is reported by a new snapshot.
#[test]
fn name_watcher_is_notified_of_a_gap() {
    let gap = ChangeView { seq: 8, name: None, change: ChangeKind::Gap { missed: 5 } };

    let changes = name_rows(&[gap]);

    let row =
        json!({ "id": "8", "seq": 8, "name": null, "change": { "kind": "gap", "missed": 5 } });
    assert_eq!(changes, RowChanges { rows: vec![row], is_snapshot: true, ..RowChanges::default() });
}

/// Every version arrives once and in order, also after a reconnect.
#[tokio::test]
async fn watcher_of_settings_misses_no_version() {
    let (_site, control) = lone_node().await;
    let set = async |value: &str| {
        let changes = json!([{ "key": "locks.lease", "value": value }]);
        let reply = control
            .call("setting.change", json!({ "changes": changes }))
            .await
            .unwrap();
        reply["version"].as_u64().unwrap()
    };
    let versions = |rows: &FrameRows| -> Vec<u64> {
        rows.rows.iter().map(|row| row["version"].as_u64().unwrap()).collect()
    };
    set("1m").await;
    let mut settings = control.subscribe(1, "settings", json!({})).unwrap();
    let Some(Frame::Snapshot(first)) = settings.next().await else {
        panic!("no snapshot")
    };
    assert_eq!(first.rows.len(), 0);

    let second = set("2m").await;
    let third = set("3m").await;

    let Some(Frame::Patch(patch_rows)) = settings.next().await else {
        panic!("no patch")
    };
    assert_eq!(versions(&patch_rows), [second, third]);
    drop(settings);
    let fourth = set("4m").await;
    let mut resumed_subscription =
        control.subscribe(2, "settings", json!({ "after": third })).unwrap();
    let Some(Frame::Snapshot(snapshot_rows)) = resumed_subscription.next().await else {
        panic!("no snapshot")
    };
    assert_eq!(versions(&snapshot_rows), [fourth]);
}

#[tokio::test]
async fn subscription_ends_with_its_node() {
    let (_site, control) = lone_node().await;
    let mut agents = control.subscribe(1, "agents", json!({})).unwrap();
    agents.next().await.unwrap();

    control.node.stop("test").await;

    assert_eq!(agents.next().await, None);
}

#[test]
fn unknown_topic_is_refused() {
    for (topic, params) in [
        ("weather", json!({})),
        ("nodes", json!({ "name": "x" })),
        ("logs", json!({})),
        ("logs", json!({ "name": "No Name" })),
        ("names", json!({ "prefixes": "x" })),
        ("settings", json!({ "before": 3 })),
    ] {
        assert!(Topic::read(topic, params).is_err(), "{topic}");
    }
}

/// Time without a frame after which a subscription counts as drained.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(250);

fn subscribe(views: &FakeViews, topic: &str) -> (TableFeed, Viewport) {
    let topic = Topic::read(topic, json!({})).unwrap();
    let deferred = DeferredChanges::new();
    let viewport = deferred.viewport();
    (TableFeed::new(1, topic, views.0.subscribe(), deferred), viewport)
}

/// Subscribes to `topic`, and consumes the snapshot.
async fn subscribe_after_snapshot(views: &FakeViews, topic: &str) -> (TableFeed, Viewport) {
    let (mut subscription, viewport) = subscribe(views, topic);
    let first = subscription.next().await;
    assert!(matches!(first, Some(Frame::Snapshot(_))), "{first:?}");
    (subscription, viewport)
}

fn line(seq: u64) -> LogLine {
    let text = format!("line {seq}");
    let node = Some(NodeId([1; 32]));
    LogLine { seq, at: Wall(seq), stream: LogStream::Stderr, text, times: 1, node }
}

async fn next_patch(subscription: &mut TableFeed) -> FrameRows {
    match subscription.next().await {
        Some(Frame::Patch(rows)) => rows,
        other => panic!("expected a patch, got {other:?}"),
    }
}

/// A xorshift generator (Marsaglia, *Xorshift RNGs*, 2003).
fn next_random(state: &mut u64) -> u64 {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    *state
}

/// Makes a change to `views` that the random number `draw` selects.
fn scramble(views: &mut Views, draw: u64) {
    let pick = draw / 8 % 5;
    let id = NodeId([u8::try_from(pick).unwrap() + 10; 32]);
    match draw % 8 {
        0 => views.agents.push(agent(&format!("agent-{draw}"))),
        1 if !views.agents.is_empty() => {
            views
                .agents
                .remove(usize::try_from(pick).unwrap() % views.agents.len());
        }
        2 => views.agents.iter_mut().for_each(|agent| agent.restarts += 1),
        3 if views.nodes.iter().all(|node| node.id != id) => views.nodes.push(node(id, "x")),
        4 => views.nodes.retain(|node| node.id != id),
        5 => views
            .nodes
            .iter_mut()
            .for_each(|node| node.state = NodeState::Suspect),
        6 if pick > 2 => views.agents.iter_mut().for_each(|agent| {
            // Toggles an optional field.
            agent.moving_to = if agent.moving_to.is_some() { None } else { Some(id) };
        }),
        6 => views.status.messages_per_s += 1,
        _ => views.pairing.nearby.clear(),
    }
}
