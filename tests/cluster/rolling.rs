//! Rolling restart of a cluster while all nodes call its counters.

use std::{
    sync::{
        RwLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, Refused, builtin, eventually, is_sampled};
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(120);
const NODES: u8 = 5;
/// Restarted nodes of a sample; otherwise all.
const SAMPLE: usize = 2;
const COUNTERS: usize = 100;
/// Enough callers that one which waits for a migrating counter delays few calls.
const CALLERS: usize = 20;
/// Pause of each caller. Together they make two hundred calls per second.
const PAUSE: Duration = Duration::from_millis(100);
/// Timeout of a call, including a hand-off.
const CALL_MS: u64 = 10_000;

/// No call fails beyond one retry, and no count is lost or duplicated.
///
/// Each counter has one caller, which knows its count. Any response other than the next number
/// reveals a lost or duplicated count. If its connection breaks, a caller reads the count before it
/// retries.
#[test]
fn rolling_restart_loses_and_doubles_no_count() {
    let Some(cluster) = Cluster::new(NODES, 0) else { return };
    let Cluster { nodes, .. } = cluster;
    for n in 0..COUNTERS {
        let mut spec = builtin(&counter(n), "counter");
        spec["handoff"] = json!({ "state": true });
        drop(nodes[n % nodes.len()].get("agent.start", &json!({ "spec": spec })));
    }
    eventually("all counters run", PATIENCE, || all_run(&nodes[0]));
    let nodes: Vec<RwLock<Node>> = nodes.into_iter().map(RwLock::new).collect();
    let restarts = if is_sampled() { SAMPLE } else { nodes.len() };
    let over = AtomicBool::new(false);
    let retries = AtomicU64::new(0);

    let counts: Vec<u64> = thread::scope(|scope| {
        let callers: Vec<_> = (0..CALLERS)
            .map(|caller| {
                let nodes = &nodes;
                let over = &over;
                let retries = &retries;
                scope.spawn(move || call_until(nodes, caller, over, retries))
            })
            .collect();
        let ended = Ended(&over);
        for node in nodes.iter().take(restarts) {
            restart(node, &nodes);
        }
        drop(ended);
        let counts = callers.into_iter().map(|caller| caller.join().unwrap());
        counts.fold(vec![0; COUNTERS], |mut all, counts| {
            all.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
            all
        })
    });

    let calls: u64 = counts.iter().sum();
    println!("{calls} calls, {} of them asked twice", retries.load(Ordering::Relaxed));
    assert!(calls > 200 * restarts as u64, "{calls} calls");
    for (n, count) in counts.iter().enumerate() {
        let node = nodes[n % nodes.len()].read().unwrap();
        assert_eq!(ask(&node, n, "get"), Ok(*count), "{}", counter(n));
    }
}

/// Stops the callers on drop, also when the test fails.
struct Ended<'a>(&'a AtomicBool);

impl Drop for Ended<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn restart(node: &RwLock<Node>, nodes: &[RwLock<Node>]) {
    node.read().unwrap().does(&["node", "stop"]);
    let mut node = node.write().unwrap();
    assert_eq!(node.ended(PATIENCE), Some(0));
    node.launch();
    node.await_endpoint();
    let count = nodes.len();
    let ((), _) = eventually("the node sees every other", PATIENCE, || {
        let status = node.get("status.get", &json!({}));
        if status["nodes_alive"] == count { Ok(()) } else { Err(status.to_string()) }
    });
    drop(node);
    for other in nodes {
        let other = other.read().unwrap();
        let ((), _) = eventually("every node sees every other", PATIENCE, || {
            let status = other.get("status.get", &json!({}));
            if status["nodes_alive"] == count { Ok(()) } else { Err(status.to_string()) }
        });
    }
}

/// Increments each counter of this caller in turn, through each node in turn, and returns the
/// counts.
fn call_until(
    nodes: &[RwLock<Node>],
    caller: usize,
    over: &AtomicBool,
    retries: &AtomicU64,
) -> Vec<u64> {
    let mut counts = vec![0; COUNTERS];
    let mine: Vec<usize> = (0..COUNTERS).filter(|n| n % CALLERS == caller).collect();
    let mut at = caller;
    let mut next = Instant::now();
    while !over.load(Ordering::Relaxed) {
        let n = mine[at % mine.len()];
        at += 1;
        let mut answer = from_some_node(nodes, at, |node| ask(node, n, "add"));
        if let Err(first) = &answer {
            retries.fetch_add(1, Ordering::Relaxed);
            let count = from_some_node(nodes, at + 1, |node| ask(node, n, "get"));
            answer = match count {
                Ok(count) if count == counts[n] + 1 => Ok(count),
                Ok(_) => from_some_node(nodes, at + 1, |node| ask(node, n, "add")),
                Err(second) => Err(format!("{first}, then {second}")),
            };
        }
        assert_eq!(answer, Ok(counts[n] + 1), "{}", counter(n));
        counts[n] += 1;
        next += PAUSE;
        thread::sleep(next.saturating_duration_since(Instant::now()));
    }
    counts
}

/// Sends the request to the node at `at`, or to the next node if that one is stopping.
fn from_some_node(
    nodes: &[RwLock<Node>],
    at: usize,
    ask: impl Fn(&Node) -> Result<u64, Refused>,
) -> Result<u64, String> {
    let turns = (0..nodes.len()).map(|turn| &nodes[(at + turn) % nodes.len()]);
    let free = turns.filter_map(|node| node.try_read().ok().filter(|node| node.runs()));
    let mut answers = free.map(|node| ask(&node)).take(2);
    let taken = answers.find(|answer| !matches!(answer, Err(no) if no.code == "unreachable_node"));
    taken.expect("one node at a time is restarted").map_err(|refused| refused.text)
}

fn ask(node: &Node, n: usize, method: &str) -> Result<u64, Refused> {
    let params = if method == "add" { json!({ "by": 1 }) } else { Value::Null };
    let call = json!({
        "name": counter(n), "method": method, "params": params, "timeout_ms": CALL_MS,
    });
    let answer = node.ask("agent.call", &call)?;
    Ok(answer["value"].as_u64().unwrap_or_else(|| panic!("{answer}")))
}

fn counter(n: usize) -> String {
    format!("counter-{n}")
}

fn all_run(node: &Node) -> Result<(), String> {
    let agents = node.get("agent.list", &json!({}));
    let rows = agents.as_array().map_or(&[][..], Vec::as_slice);
    let running = rows.iter().filter(|row| row["phase"] == "running").count();
    if running == COUNTERS { Ok(()) } else { Err(format!("{running} run")) }
}
