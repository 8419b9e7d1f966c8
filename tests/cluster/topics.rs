//! Topic messages wait for a subscriber that is restarted, updated or moved.

use std::{
    fs,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    thread,
    time::Duration,
};

use covey_cluster::{
    Cluster, Node, StopOnDrop, TestAgent,
    api::{ListMembers, Publish, Published},
    await_eq, hold, move_agent, named, until,
};
use serde_json::json;
use tempfile::NamedTempFile;

const AGENT: &str = "reader";
/// Pause between two messages: far less than the start of a program takes.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(20);

#[test]
fn subscriber_misses_nothing_in_a_restart_and_a_move() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [here, there] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    let record = NamedTempFile::new().unwrap();
    start(&cluster, subscriber(&record).on(here));

    publish_during(there, &record, &[&|| restart(here), &|| move_to(there)]);

    there.cli_ok(&["stop", AGENT]);
    assert_eq!(publish(there, 0), Published { delivered: 0, failed: Vec::new() });
}

mod variants {
    use super::*;

    #[test]
    fn state_has_all_messages_after_a_restart_an_update_and_a_move() {
        let Some(cluster) = Cluster::new(3, 0) else { return };
        let [here, there, publisher] = &cluster.nodes[..] else {
            panic!("three nodes")
        };
        let record = NamedTempFile::new().unwrap();
        let agent = subscriber(&record).env("KEEPS_STATE", "1");
        start(&cluster, agent.with(|spec| spec.handoff.state = true).on(here));

        let update = || set_variable(here, "VERSION", "second");
        let count =
            publish_during(publisher, &record, &[&|| restart(here), &update, &|| move_to(there)]);

        assert_eq!(publisher.await_answer(AGENT, "count").value, count);
    }

    #[test]
    fn subscriber_misses_nothing_when_its_node_stops() {
        let Some(cluster) = Cluster::new(3, 0) else { return };
        let record = NamedTempFile::new().unwrap();
        start(&cluster, subscriber(&record).on(&cluster.nodes[1]));

        let stop = || drop(cluster.nodes[1].cli_ok(&["node", "stop"]));
        publish_during(cluster.first(), &record, &[&stop]);
    }

    #[test]
    fn version_that_does_not_subscribe_gets_no_message() {
        let Some(cluster) = Cluster::new(2, 0) else { return };
        let [here, there] = &cluster.nodes[..] else {
            panic!("two nodes")
        };
        let record = NamedTempFile::new().unwrap();
        start(&cluster, subscriber(&record).on(here));
        let [old] = cluster.await_processes(AGENT);

        thread::scope(|scope| {
            scope.spawn(|| set_variable(here, "TOPIC", "weather"));
            until("the new version runs", || {
                let members = here.request(&ListMembers { group: named("topic/weather") });
                members.iter().any(|member| member.epoch.0 > old.epoch)
            });

            assert_eq!(publish(there, 0), Published { delivered: 0, failed: Vec::new() });
        });

        await_subscribers(&cluster, 0);
    }
}

fn subscriber(record: &NamedTempFile) -> TestAgent {
    TestAgent::program(AGENT, &["python3", "subscriber.py", record.path().to_str().unwrap()])
        .file("subscriber.py", include_bytes!("agents/subscriber.py"))
        .env("TOPIC", "news")
        .json_rpc()
}

fn start(cluster: &Cluster, agent: TestAgent) {
    cluster.start(agent);
    await_subscribers(cluster, 1);
}

fn await_subscribers(cluster: &Cluster, count: usize) {
    for node in &cluster.nodes {
        let query = ListMembers { group: named("topic/news") };
        await_eq("the subscribers are known", || node.request(&query).len(), count);
    }
}

/// Publishes ascending numbers from before the first step until after the last. Checks that the
/// subscriber has handled each of them once, in order, and returns their count.
fn publish_during(publisher: &Node, record: &NamedTempFile, steps: &[&dyn Fn()]) -> u64 {
    let is_done = AtomicBool::new(false);
    let sent = AtomicU64::new(0);

    thread::scope(|scope| {
        let thread = scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let number = sent.load(Ordering::Relaxed);
                let expected = Published { delivered: 1, failed: Vec::new() };
                assert_eq!(publish(publisher, number), expected, "message {number}");
                sent.fetch_add(1, Ordering::Relaxed);
                hold(PUBLISH_INTERVAL);
            }
        });
        let await_messages = || {
            let goal = sent.load(Ordering::Relaxed) + 5;
            until("messages are delivered", || {
                thread.is_finished() || sent.load(Ordering::Relaxed) >= goal
            });
        };

        let _stop = StopOnDrop(&is_done);
        await_messages();
        for step in steps {
            step();
            await_messages();
        }
    });

    let count = sent.into_inner();
    let handled = || -> Vec<u64> {
        let text = fs::read_to_string(record).unwrap();
        text.lines().map(|line| line.parse().unwrap()).collect()
    };
    until("the last message is handled", || handled().contains(&(count - 1)));
    assert_eq!(handled(), Vec::from_iter(0..count));
    count
}

fn publish(node: &Node, number: u64) -> Published {
    node.request(&Publish {
        topic: named("news"),
        body: json!(number),
        timeout_ms: Some(60_000),
        session: None,
        key: None,
    })
}

fn restart(node: &Node) {
    node.cli_ok(&["restart", AGENT]);
}

/// Updates the subscriber to a version with another environment.
fn set_variable(node: &Node, name: &str, value: &str) {
    node.cli_ok(&["agent", "set", AGENT, &format!("runtime.env.{name}={value}")]);
}

fn move_to(node: &Node) {
    node.await_reply(&move_agent(AGENT, Some(node)));
    node.await_running_on(AGENT, node);
}
