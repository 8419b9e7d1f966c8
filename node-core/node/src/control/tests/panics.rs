//! Panics in the long-lived tasks of a node.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::problems::ProblemKind;
use covey_types::Name;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{TEST_TIMEOUT, builtin, eventually, lone_node, open, start, until};
use crate::{
    Views,
    control::Control,
    driver::StopCause,
    gateway::{PortClients, TcpListeners},
};

/// Tasks of a new node that are not restarted.
const CRITICAL: [&str; 1] = ["job runner"];
/// Task that returns soon after the start, perhaps before a panic is planted.
const SHORT_LIVED: &str = "content announcements";

#[tokio::test]
async fn each_task_restarts_after_a_panic_and_is_listed_as_a_problem() {
    let (_site, control) = lone_node().await;
    let mut tasks = control.node.parts.supervisor.faults.running();
    tasks.retain(|task| !CRITICAL.contains(task) && *task != SHORT_LIVED);
    assert!(tasks.contains(&"schedule steward") && tasks.len() >= 18, "{tasks:?}");
    assert_eq!(internal_error(&control.view_now().await.unwrap()), None);

    for task in &tasks {
        control.node.parts.supervisor.faults.plant_panic(task);
    }

    for task in &tasks {
        wait_until_running(&control, task).await;
    }
    let lists_all_tasks = |text: String| tasks.iter().all(|task| text.contains(task));
    until(&control, |views| internal_error(views).is_some_and(lists_all_tasks)).await;
    assert_eq!(*control.node.kill().await, StopCause::Killed);
}

#[tokio::test]
async fn schedules_run_again_after_a_panic_of_their_steward() {
    let (_site, control) = lone_node().await;
    let mut adder = builtin("adder", "counter");
    adder["spec"]["capabilities"] = json!(["add"]);
    control.call("agent.start", adder).await.unwrap();
    let faults = &control.node.parts.supervisor.faults;

    for task in ["schedule steward", "task steward"] {
        faults.plant_panic(task);
        wait_until_running(&control, task).await;
    }

    let task = json!({ "capabilities": ["add"], "method": "add", "params": { "by": 1 } });
    let schedule = json!({ "name": "ticks", "cron": "* * * * * *", "work": { "task": task } });
    control.call("schedule.add", schedule).await.unwrap();
    let has_run = async || {
        let schedules = control.call("schedule.list", json!({})).await.unwrap();
        let runs = schedules[0]["runs"].as_array()?;
        runs.iter().any(|run| run["state"] == "done").then_some(())
    };
    eventually(&control, has_run).await;
}

#[tokio::test]
async fn event_feed_restarts_after_a_panic() {
    let (_site, control) = lone_node().await;
    start(&control, "listener", "echo").await;

    let subscription = json!({ "kinds": ["shop."], "agent": "listener" });
    control.call("event.subscribe", subscription).await.unwrap();

    assert_restarts(&control, "event feed").await;
}

#[tokio::test]
async fn tcp_listener_restarts_after_a_panic() {
    let (_site, control) = lone_node().await;
    let gateway = control.node.parts.gateway.clone();
    let mut listeners = TcpListeners::new(gateway, PortClients::Programs);

    // Port 0 selects a free port.
    listeners.set(BTreeMap::from([(0, Name::new("db").unwrap())])).await;

    assert_restarts(&control, "TCP listener").await;
}

#[tokio::test]
async fn panic_of_a_lease_stops_the_node() {
    let (_site, control) = lone_node().await;
    let mut exclusive = builtin("writer", "echo");
    exclusive["spec"]["class"] = json!("exclusive");
    // The start is refused until the node has counted its voters.
    eventually(&control, async || control.call("agent.start", exclusive.clone()).await.ok()).await;
    control
        .call("name.wait", json!({ "name": "writer", "timeout_ms": 30_000 }))
        .await
        .unwrap();

    control.node.parts.supervisor.faults.plant_panic("lease");

    assert_stops(&control, "lease").await;
}

#[tokio::test]
async fn panic_of_the_http_endpoint_stops_the_node() {
    let (_site, control) = lone_node().await;
    let _endpoint = open(&control).await;

    control.node.parts.supervisor.faults.plant_panic("HTTP endpoint");

    assert_stops(&control, "HTTP endpoint").await;
}

#[tokio::test]
async fn panic_of_a_task_without_a_restart_stops_the_node() {
    for task in CRITICAL {
        let (_site, control) = lone_node().await;

        control.node.parts.supervisor.faults.plant_panic(task);

        assert_stops(&control, task).await;
    }
}

#[tokio::test]
async fn panic_in_a_lower_crate_stops_the_node() {
    let (_site, sample) = lone_node().await;
    let count = sample.node.parts.critical_tasks().len();
    let stops = (0..count).map(|index| async move {
        let (_site, control) = lone_node().await;

        let tasks = &control.node.parts.critical_tasks()[index];
        tasks.spawn_critical("writer", async { panic!("planted") });

        assert_stops(&control, "writer").await;
    });
    futures::future::join_all(stops).await;
}

/// Plants a panic in `task`, and asserts that the task runs again and is listed as a problem.
async fn assert_restarts(control: &Control, task: &str) {
    wait_until_running(control, task).await;
    control.node.parts.supervisor.faults.plant_panic(task);
    wait_until_running(control, task).await;
    until(control, |views| internal_error(views).is_some_and(|text| text.contains(task))).await;
}

async fn assert_stops(control: &Control, task: &str) {
    let cause = timeout(TEST_TIMEOUT, control.node.stopped()).await.unwrap();
    let message = format!("the task \"{task}\" panicked: planted");
    assert_eq!(*cause, StopCause::Broken { message });
}

async fn wait_until_running(control: &Control, task: &str) {
    let wait = async {
        while !control.node.parts.supervisor.faults.running().contains(&task) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    assert!(timeout(TEST_TIMEOUT, wait).await.is_ok(), "{task} does not run");
}

/// Returns the node's problem about panics, as text.
fn internal_error(views: &Views) -> Option<String> {
    let mut problems = views.status.problems.iter();
    let problem = problems.find(|problem| problem.kind == ProblemKind::InternalError)?;
    Some(format!("{problem:?}"))
}
