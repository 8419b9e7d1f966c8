//! Burst of tasks on agents that handle one at a time, with tasks that crash their agent, the loss
//! of a node, and an urgent task.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, clerk, eventually};
use covey_sim::rng::SimRng;
use serde_json::{Value, json};

use crate::{consensus::await_full_voter_set, tasks::wait_for_all};

const AGENTS: u32 = 15;
const TASKS: u64 = 100;
/// One in this many tasks is bad.
const BAD: u64 = 10;
/// Shortest and longest task, in milliseconds.
const LENGTHS: (u64, u64) = (100, 8_000);
const TIMEOUT_MS: u64 = 10_000;
/// Tasks that are begun before the node is lost, and before the urgent task comes.
const LOSS: usize = 20;
const URGENT: usize = 40;
const PATIENCE: Duration = Duration::from_secs(60);

#[test]
fn burst_completes_once_except_for_tasks_that_crash_agents() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let begun = cluster.nodes[0].data().join("begun");
    for number in 0..AGENTS {
        let spec = clerk(&format!("clerk-{number}"), &begun);
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec })));
    }
    let mut rng = SimRng::new(1, 0xb0);
    let lengths = (0..TASKS).map(|_| LENGTHS.0 + rng.below(LENGTHS.1 - LENGTHS.0));
    let burst: Vec<Value> = (0..).zip(lengths).map(|(number, ms)| task(number, ms)).collect();
    let start = Instant::now();

    let mut tasks = submit(&cluster, &burst);
    await_begun(&begun, LOSS);
    let lost = cluster.nodes[2].id().to_owned();
    cluster.nodes[2].kill();
    await_begun(&begun, URGENT);
    let mut urgent = task(TASKS, LENGTHS.0);
    urgent["priority"] = json!("high");
    tasks.extend(submit(&cluster, &[urgent]));
    let known = read(&begun).len();
    let ended = wait_for_all(&cluster.nodes[1], &tasks);

    println!("{} tasks took {} ms", tasks.len(), start.elapsed().as_millis());
    let begun = read(&begun);
    for (number, task) in (0..).zip(&ended) {
        if is_bad(number) {
            assert_eq!(task["state"], "failed", "{task}");
            let reason = task["reason"].as_str().unwrap();
            assert!(reason.starts_with("5 attempts failed, the last: "), "{reason}");
            continue;
        }
        assert_eq!((&task["state"], &task["value"]), (&json!("done"), &json!(number)), "{task}");
        let times = begun.iter().filter(|begin| begin.number == number);
        let (there, elsewhere): (Vec<_>, Vec<_>) = times.partition(|begin| begin.node == lost);
        assert!(there.len() <= 1 && elsewhere.len() <= 1, "{number}: {there:?}, {elsewhere:?}");
    }
    // If an agent became free twice before the urgent task began, it was wrongly given another
    // task.
    let urgent = begun.iter().position(|begin| begin.number == TASKS).unwrap();
    let before = begun[..urgent].iter().skip(known);
    let agents: Vec<&str> = before.map(|begin| begin.agent.as_str()).collect();
    assert_eq!(agents.iter().collect::<BTreeSet<_>>().len(), agents.len(), "{agents:?}");
}

/// Beginning of a task, as its agent noted it.
#[derive(Debug)]
struct Begin {
    number: u64,
    agent: String,
    node: String,
}

fn is_bad(number: u64) -> bool {
    number % BAD == 3
}

fn task(number: u64, ms: u64) -> Value {
    let seconds = Duration::from_millis(ms).as_secs_f64();
    json!({
        "capabilities": ["burst"], "method": "work", "timeout_ms": TIMEOUT_MS,
        "params": { "number": number, "seconds": seconds, "bad": is_bad(number) },
    })
}

/// Submits tasks; a refused submission accepted none of them.
fn submit(cluster: &Cluster, tasks: &[Value]) -> Vec<u64> {
    let (accepted, _) = eventually("the tasks are accepted", PATIENCE, || {
        let asked = cluster.nodes[0].ask("task.submit", &json!({ "tasks": tasks }));
        asked.map_err(|refused| refused.text)
    });
    accepted["tasks"].as_array().unwrap().iter().map(|id| id.as_u64().unwrap()).collect()
}

fn await_begun(begun: &Path, count: usize) {
    eventually("some tasks are begun", PATIENCE, || {
        let length = read(begun).len();
        if length >= count { Ok(()) } else { Err(length.to_string()) }
    });
}

fn read(begun: &Path) -> Vec<Begin> {
    let text = fs::read_to_string(begun).unwrap_or_default();
    let begin = |line: &str| {
        let mut words = line.split(' ').map(str::to_owned);
        let mut word = || words.next().unwrap();
        Begin { number: word().parse().unwrap(), agent: word(), node: word() }
    };
    // A concurrent reader may see a partial last line.
    let whole = text.rfind('\n').map_or("", |end| &text[..end]);
    whole.lines().map(begin).collect()
}
