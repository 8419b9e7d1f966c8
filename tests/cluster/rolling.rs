//! Rolling restart of a cluster while all nodes call its counters.

use std::{
    sync::{
        RwLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{
    AgentViewExt as _, Cluster, ErrorResponse, Node, StopOnDrop, TIMEOUT, agent_call,
    api::{AgentView, Builtin},
    await_eq, await_ok, builtin, from_json, until,
};
use serde_json::{Value, json};

/// Number of counters of each caller, so that a caller that waits for a migrating counter delays only
/// a few calls.
const COUNTERS_PER_CALLER: usize = 5;
/// Interval between two calls of one caller.
const CALL_INTERVAL: Duration = Duration::from_millis(100);

#[test]
fn rolling_restart_loses_and_doubles_no_count() {
    restart_all_under_calls(3, 3);
}

#[test]
fn five_nodes_restart_under_200_calls_a_second() {
    restart_all_under_calls(5, 20);
}

/// No call fails beyond one retry, and no count is lost or duplicated.
///
/// Each counter has one caller, which knows its count. Any response other than the next number
/// reveals a lost or duplicated count. If its connection breaks, a caller reads the count before it
/// retries.
fn restart_all_under_calls(node_count: u8, caller_count: usize) {
    let Some(cluster) = Cluster::new(node_count, 0) else {
        return;
    };
    let counter_count = caller_count * COUNTERS_PER_CALLER;
    let Cluster { nodes, .. } = cluster;
    for n in 0..counter_count {
        let counter =
            builtin(&counter_name(n), Builtin::Counter).with(|spec| spec.handoff.state = true);
        nodes[n % nodes.len()].start_agent(counter);
    }
    for node in &nodes {
        let running = || node.agents().into_iter().filter(AgentView::is_running).count();
        await_eq("all counters run", running, counter_count);
    }
    let nodes: Vec<RwLock<Node>> = nodes.into_iter().map(RwLock::new).collect();
    let should_stop = AtomicBool::new(false);
    let retries = AtomicU64::new(0);

    let counts: Vec<u64> = thread::scope(|scope| {
        let callers: Vec<_> = (0..caller_count)
            .map(|caller| {
                let nodes = &nodes;
                let should_stop = &should_stop;
                let retries = &retries;
                scope.spawn(move || call_until_stopped(nodes, caller, should_stop, retries))
            })
            .collect();
        let stop_guard = StopOnDrop(&should_stop);
        for node in &nodes {
            await_calls(&node.read().unwrap(), counter_count);
            restart(node, &nodes);
        }
        drop(stop_guard);
        callers
            .into_iter()
            .flat_map(|caller| caller.join().unwrap())
            .collect()
    });

    let calls: u64 = counts.iter().sum();
    println!("{calls} calls, {} of them retried", retries.load(Ordering::Relaxed));
    for (n, count) in counts.iter().enumerate() {
        let node = nodes[n % nodes.len()].read().unwrap();
        assert_eq!(call_counter(&node, n, "get"), Ok(*count), "{}", counter_name(n));
    }
}

/// Waits until each counter has been incremented twice more.
fn await_calls(node: &Node, counter_count: usize) {
    let read = |n| await_ok("the counter answers", || call_counter(node, n, "get"));

    let counts: Vec<u64> = (0..counter_count).map(read).collect();
    for (n, count) in counts.into_iter().enumerate() {
        until("the counter is called", || read(n) >= count + 2);
    }
}

fn restart(node: &RwLock<Node>, nodes: &[RwLock<Node>]) {
    node.read().unwrap().cli_ok(&["node", "stop"]);
    let mut node = node.write().unwrap();
    assert_eq!(node.await_exit(TIMEOUT), Some(0));
    node.start();
    node.await_alive(nodes.len());
    drop(node);
    for peer in nodes {
        peer.read().unwrap().await_alive(nodes.len());
    }
}

/// Increments each counter of this caller in turn, through each node in turn, and returns the
/// counts.
fn call_until_stopped(
    nodes: &[RwLock<Node>],
    caller: usize,
    should_stop: &AtomicBool,
    retries: &AtomicU64,
) -> Vec<u64> {
    let mut counts = vec![0; COUNTERS_PER_CALLER];
    let mut turn = caller;
    let mut next_call_at = Instant::now();
    while !should_stop.load(Ordering::Relaxed) {
        let index = turn % COUNTERS_PER_CALLER;
        let n = caller * COUNTERS_PER_CALLER + index;
        turn += 1;
        let mut result = send_via_running_node(nodes, turn, |node| call_counter(node, n, "add"));
        if let Err(first_error) = &result {
            retries.fetch_add(1, Ordering::Relaxed);
            let count = send_via_running_node(nodes, turn + 1, |node| call_counter(node, n, "get"));
            result = match count {
                Ok(count) if count == counts[index] + 1 => Ok(count),
                Ok(_) => {
                    send_via_running_node(nodes, turn + 1, |node| call_counter(node, n, "add"))
                }
                Err(second_error) => Err(format!("{first_error}, then {second_error}")),
            };
        }
        assert_eq!(result, Ok(counts[index] + 1), "{}", counter_name(n));
        counts[index] += 1;
        next_call_at += CALL_INTERVAL;
        thread::sleep(next_call_at.saturating_duration_since(Instant::now()));
    }
    counts
}

/// Sends the request to the node at `start_index`, or to the next node if that one is restarting.
fn send_via_running_node(
    nodes: &[RwLock<Node>],
    start_index: usize,
    send: impl Fn(&Node) -> Result<u64, ErrorResponse>,
) -> Result<u64, String> {
    let candidates = (0..nodes.len()).map(|turn| &nodes[(start_index + turn) % nodes.len()]);
    let running_nodes =
        candidates.filter_map(|node| node.try_read().ok().filter(|node| node.is_running()));
    let mut results = running_nodes.map(|node| send(&node)).take(2);
    let first_result = results.find(|result| !matches!(result, Err(error) if error.code.is_none()));
    first_result
        .expect("one node at a time is restarted")
        .map_err(|error| error.text)
}

/// Calls `method` of counter number `n` through `node`, and returns the count.
fn call_counter(node: &Node, n: usize, method: &str) -> Result<u64, ErrorResponse> {
    let params = if method == "add" {
        json!({ "by": 1 })
    } else {
        Value::Null
    };
    Ok(from_json(&node.try_request(&agent_call(&counter_name(n), method, params))?.value))
}

fn counter_name(n: usize) -> String {
    format!("counter-{n}")
}
