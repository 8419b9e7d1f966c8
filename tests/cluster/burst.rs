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
/// One in this many tasks is bad, and crashes its agent.
const BAD_TASK_PERIOD: u64 = 10;
/// Shortest and longest task, in milliseconds.
const DURATION_RANGE_MS: (u64, u64) = (100, 8_000);
const TIMEOUT_MS: u64 = 10_000;
/// Number of task starts after which a node is killed.
const STARTS_BEFORE_LOSS: usize = 20;
/// Number of task starts after which the urgent task is submitted.
const STARTS_BEFORE_URGENT: usize = 40;
const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn burst_completes_once_except_for_tasks_that_crash_agents() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    let starts_file = cluster.nodes[0].data().join("begun");
    for number in 0..AGENTS {
        let spec = clerk(&format!("clerk-{number}"), &starts_file);
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec })));
    }
    let mut rng = SimRng::new(1, 0xb0);
    let durations_ms = (0..TASKS)
        .map(|_| DURATION_RANGE_MS.0 + rng.below(DURATION_RANGE_MS.1 - DURATION_RANGE_MS.0));
    let burst: Vec<Value> = (0..).zip(durations_ms).map(|(number, ms)| task(number, ms)).collect();
    let start = Instant::now();

    let mut tasks = submit(&cluster, &burst);
    await_starts(&starts_file, STARTS_BEFORE_LOSS);
    let lost_id = cluster.nodes[2].id().to_owned();
    cluster.nodes[2].kill();
    await_starts(&starts_file, STARTS_BEFORE_URGENT);
    let mut urgent = task(TASKS, DURATION_RANGE_MS.0);
    urgent["priority"] = json!("high");
    tasks.extend(submit(&cluster, &[urgent]));
    let starts_at_submission = read_starts(&starts_file).len();
    let ended_tasks = wait_for_all(&cluster.nodes[1], &tasks);

    println!("{} tasks took {} ms", tasks.len(), start.elapsed().as_millis());
    let starts = read_starts(&starts_file);
    for (number, task) in (0..).zip(&ended_tasks) {
        if is_bad(number) {
            assert_eq!(task["state"], "failed", "{task}");
            let reason = task["reason"].as_str().unwrap();
            assert!(reason.starts_with("5 attempts failed, the last: "), "{reason}");
            continue;
        }
        assert_eq!((&task["state"], &task["value"]), (&json!("done"), &json!(number)), "{task}");
        let task_starts = starts.iter().filter(|task_start| task_start.number == number);
        let (on_lost_node, elsewhere): (Vec<_>, Vec<_>) =
            task_starts.partition(|task_start| task_start.node == lost_id);
        assert!(
            on_lost_node.len() <= 1 && elsewhere.len() <= 1,
            "{number}: {on_lost_node:?}, {elsewhere:?}"
        );
    }
    // Between the submission of the urgent task and its start, each agent may start one task that
    // was assigned already. A second start means that the agent was wrongly given an ordinary task.
    let urgent_index = starts.iter().position(|task_start| task_start.number == TASKS).unwrap();
    let starts_ahead_of_urgent = starts[..urgent_index].iter().skip(starts_at_submission);
    let agents: Vec<&str> =
        starts_ahead_of_urgent.map(|task_start| task_start.agent.as_str()).collect();
    assert_eq!(agents.iter().collect::<BTreeSet<_>>().len(), agents.len(), "{agents:?}");
}

/// Start of a task, as its agent logged it.
#[derive(Debug)]
struct TaskStart {
    number: u64,
    agent: String,
    node: String,
}

fn is_bad(number: u64) -> bool {
    number % BAD_TASK_PERIOD == 3
}

fn task(number: u64, ms: u64) -> Value {
    let seconds = Duration::from_millis(ms).as_secs_f64();
    json!({
        "capabilities": ["burst"], "method": "work", "timeout_ms": TIMEOUT_MS,
        "params": { "number": number, "seconds": seconds, "bad": is_bad(number) },
    })
}

/// Submits tasks, and returns their ids. Retrying is safe, because a refused submission accepts no
/// task.
fn submit(cluster: &Cluster, tasks: &[Value]) -> Vec<u64> {
    let (response, _) = eventually("the tasks are accepted", TIMEOUT, || {
        let result = cluster.nodes[0].ask("task.submit", &json!({ "tasks": tasks }));
        result.map_err(|error| error.text)
    });
    response["tasks"].as_array().unwrap().iter().map(|id| id.as_u64().unwrap()).collect()
}

fn await_starts(starts_file: &Path, count: usize) {
    eventually("some tasks are begun", TIMEOUT, || {
        let length = read_starts(starts_file).len();
        if length >= count { Ok(()) } else { Err(length.to_string()) }
    });
}

fn read_starts(starts_file: &Path) -> Vec<TaskStart> {
    let text = fs::read_to_string(starts_file).unwrap_or_default();
    let parse_start = |line: &str| {
        let mut words = line.split(' ').map(str::to_owned);
        let mut word = || words.next().unwrap();
        TaskStart { number: word().parse().unwrap(), agent: word(), node: word() }
    };
    // A concurrent reader may see a partial last line.
    let complete_lines = text.rfind('\n').map_or("", |end| &text[..end]);
    complete_lines.lines().map(parse_start).collect()
}
