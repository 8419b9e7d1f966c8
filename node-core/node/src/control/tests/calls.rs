//! Attribution of calls and locks to agents, jobs and clients.

use std::sync::Arc;

use covey_runner::{JobIdentity, ProgramIdentity};
use covey_types::job::JobSpec;
use serde_json::{Value, json};

use super::{commands::agent_caller, lone_node, start};
use crate::control::{Caller, Control, command::dispatch_for};

#[tokio::test]
async fn every_kind_of_message_counts_once_for_its_sender() {
    let (_site, control) = lone_node().await;
    start(&control, "shop", "echo").await;
    start_prices(&control).await;
    control
        .call("topic.subscribe", json!({ "topic": "news", "agent": "prices" }))
        .await
        .unwrap();
    let node = control.node.id();
    let job = ProgramIdentity::Job(Arc::new(JobIdentity::new(17, node, &JobSpec::default())));
    let [by_pipe, by_token] = shop_callers(&control);

    let call = json!({ "name": "prices", "method": "echo" });
    for caller in [&by_pipe, &by_token, &control.caller.for_program(job), &control.caller] {
        run(caller, "agent.call", call.clone()).await;
        run(caller, "agent.notify", call.clone()).await;
        run(caller, "agent.broadcast", json!({ "names": ["prices"], "method": "echo" })).await;
        run(caller, "topic.publish", json!({ "topic": "news" })).await;

        let submitted = run(caller, "agent.submit", json!({ "call": call })).await;
        run(caller, "agent.result", json!({ "handle": submitted["handle"], "wait_ms": 60_000 }))
            .await;
        run_task(caller, json!({ "capabilities": ["price"], "method": "echo" })).await;
    }

    let graph = control.call("agent.calls", json!({})).await.unwrap();
    let edges = graph["edges"].as_array().unwrap().iter();
    let counts: Value = edges
        .map(|edge| json!([edge["from"], edge["stats"]["calls"]]))
        .collect();
    let expected = json!([
        [{ "kind": "agent", "name": "shop" }, 12],
        [{ "kind": "jobs", "node": node }, 6],
        [{ "kind": "client", "node": node }, 6],
    ]);
    assert_eq!(counts, expected);
}

#[tokio::test]
async fn task_with_several_attempts_counts_once() {
    let (_site, control) = lone_node().await;
    start_prices(&control).await;
    let task = json!({
        "capabilities": ["price"], "method": "sleep", "params": { "ms": 600_000 },
        "timeout_ms": 100, "attempts": 2,
    });

    run_task(&control.caller, task).await;

    let graph = control.call("agent.calls", json!({})).await.unwrap();
    let stats = &graph["edges"][0]["stats"];
    assert_eq!((&stats["calls"], &stats["timeouts"]), (&json!(1), &json!(1)), "{graph}");
}

#[tokio::test]
async fn sessions_of_one_agent_exclude_each_other_under_its_name() {
    let (_site, control) = lone_node().await;
    start(&control, "shop", "echo").await;
    start(&control, "rival", "echo").await;
    let lock = json!({ "kind": "lock", "name": "seats" });
    let acquire = |session: &str| json!({ "lock": lock, "session": session, "lease_ms": 600_000 });

    for shop in shop_callers(&control) {
        let lease = run(&shop, "lease.acquire", acquire("one")).await;
        assert_eq!(run(&shop, "lease.acquire", acquire("one")).await, lease);
        assert!(dispatch_for(&shop, "lease.acquire", acquire("two")).await.is_err());

        assert_eq!(locks_of(&control, "shop").await[0]["leases"][0]["holder"]["session"], "shop");
        assert_eq!(locks_of(&control, "rival").await, json!([]));
        run(&shop, "lease.release", json!({ "lock": lock, "token": lease["token"] })).await;
    }

    // A session with another agent's name does not share that agent's lease.
    let (shop, rival) = (agent_caller(&control, "shop"), agent_caller(&control, "rival"));
    run(&shop, "lease.acquire", acquire("shop")).await;
    let request = json!({ "lock": lock, "session": "shop", "wait_ms": 60_000 });
    let is_queued = async {
        while locks_of(&control, "rival").await[0]["queue"][0]["session"] != "rival" {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        lease = run(&rival, "lease.acquire", request) => panic!("a second holder got {lease}"),
        () = is_queued => {}
    }
}

/// Returns the agent `shop` as it asks on its standard output, and with its token.
fn shop_callers(control: &Control) -> [Caller; 2] {
    let by_pipe = agent_caller(control, "shop");
    let identity = ProgramIdentity::Agent(by_pipe.agent().unwrap().clone());
    [by_pipe, control.caller.for_program(identity)]
}

async fn start_prices(control: &Control) {
    let runtime = json!({ "kind": "builtin", "agent": "echo" });
    let spec = json!({ "name": "prices", "runtime": runtime, "capabilities": ["price"] });
    control.call("agent.start", json!({ "spec": spec })).await.unwrap();
    control
        .call("name.wait", json!({ "name": "prices", "timeout_ms": 30_000 }))
        .await
        .unwrap();
}

async fn locks_of(control: &Control, agent: &str) -> Value {
    control.call("agent.locks", json!({ "name": agent })).await.unwrap()
}

async fn run_task(caller: &Caller, task: Value) {
    let submitted = run(caller, "task.submit", json!({ "tasks": [task] })).await;
    run(caller, "task.wait", json!({ "tasks": submitted["tasks"], "wait_ms": 60_000 })).await;
}

async fn run(caller: &Caller, command: &str, arguments: Value) -> Value {
    dispatch_for(caller, command, arguments).await.unwrap().unwrap()
}
