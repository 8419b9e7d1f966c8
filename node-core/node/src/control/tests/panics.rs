//! Panics in the long-lived tasks of a node.

use std::time::Duration;

use covey_core::problems::ProblemKind;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{TEST_TIMEOUT, builtin, eventually, lone_node, until};
use crate::{Views, control::Control, driver::StopCause};

/// Tasks of a new node that are not restarted.
const CRITICAL: [&str; 1] = ["job runner"];

#[tokio::test]
async fn each_task_restarts_after_a_panic_and_is_listed_as_a_problem() {
    let (_site, control) = lone_node().await;
    let mut tasks = control.node.parts.supervisor.faults.running();
    tasks.retain(|task| !CRITICAL.contains(task));
    assert!(tasks.contains(&"schedule steward") && tasks.len() >= 18, "{tasks:?}");
    assert_eq!(internal_error(&control.view_now().await.unwrap()), None);

    for task in &tasks {
        control.node.parts.supervisor.faults.plant_panic(task);
    }

    for task in &tasks {
        wait_for_restart(&control, task).await;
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
        wait_for_restart(&control, task).await;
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
    let stops = (0..count).map(async |index| {
        let (_site, control) = lone_node().await;

        let tasks = &control.node.parts.critical_tasks()[index];
        tasks.spawn_critical("writer", async { panic!("planted") });

        assert_stops(&control, "writer").await;
    });
    futures::future::join_all(stops).await;
}

async fn assert_stops(control: &Control, task: &str) {
    let cause = timeout(TEST_TIMEOUT, control.node.stopped()).await.unwrap();
    let message = format!("the task \"{task}\" panicked: planted");
    assert_eq!(*cause, StopCause::Broken { message });
}

async fn wait_for_restart(control: &Control, task: &str) {
    let restart = async {
        while !control.node.parts.supervisor.faults.running().contains(&task) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    assert!(timeout(TEST_TIMEOUT, restart).await.is_ok(), "{task} was not restarted");
}

/// Returns the node's problem about panics, as text.
fn internal_error(views: &Views) -> Option<String> {
    let mut problems = views.status.problems.iter();
    let problem = problems.find(|problem| problem.kind == ProblemKind::InternalError)?;
    Some(format!("{problem:?}"))
}
