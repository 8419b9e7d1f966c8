//! Burst of tasks on agents that handle one at a time, with tasks that crash their agent, the loss
//! of a node, and an urgent task.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use covey_cluster::{
    Cluster, TIMEOUT,
    api::{NewTaskRequest, NodeId, TaskPhase, TaskPriority},
    clerk, eventually, submit_tasks, task_for,
};
use covey_simulator::rng::SimRng;
use serde_json::json;

use crate::tasks::wait_for_all;

const AGENTS: u32 = 15;
const TASKS: u64 = 100;
/// One in this many tasks is bad, and crashes its agent.
const BAD_TASK_PERIOD: u64 = 10;
/// Shortest and longest task, in milliseconds.
const DURATION_RANGE_MS: (u64, u64) = (100, 8_000);
/// Timeout of a task: above the longest task, but below the time that tasks wait in the queue.
const TIMEOUT_MS: u64 = 15_000;
/// Number of task starts after which a node is killed.
const STARTS_BEFORE_LOSS: usize = 20;
/// Number of task starts after which the urgent task is submitted.
const STARTS_BEFORE_URGENT: usize = 40;

#[test]
fn burst_completes_once_except_for_tasks_that_crash_agents() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let starts_file = cluster.nodes[0].data().join("begun");
    for number in 0..AGENTS {
        let spec = clerk(&format!("clerk-{number}"), &starts_file);
        cluster.start(spec);
    }
    let mut rng = SimRng::new(1, 0xb0);
    let durations_ms = (0..TASKS)
        .map(|_| DURATION_RANGE_MS.0 + rng.below(DURATION_RANGE_MS.1 - DURATION_RANGE_MS.0));
    let burst: Vec<NewTaskRequest> =
        (0..).zip(durations_ms).map(|(number, ms)| task(number, ms)).collect();
    let start = Instant::now();

    let mut tasks = submit(&cluster, &burst);
    await_starts(&starts_file, STARTS_BEFORE_LOSS);
    let lost_id = cluster.nodes[2].id();
    cluster.nodes[2].kill();
    await_starts(&starts_file, STARTS_BEFORE_URGENT);
    let urgent =
        NewTaskRequest { priority: TaskPriority::High, ..task(TASKS, DURATION_RANGE_MS.0) };
    tasks.extend(submit(&cluster, &[urgent]));
    let starts_at_submission = read_starts(&starts_file).len();
    let ended_tasks = wait_for_all(&cluster.nodes[1], &tasks);

    println!("{} tasks took {} ms", tasks.len(), start.elapsed().as_millis());
    let starts = read_starts(&starts_file);
    for (number, task) in (0..).zip(&ended_tasks) {
        if is_bad(number) {
            assert_eq!(task.state, TaskPhase::Failed, "{task:?}");
            let reason = task.reason.as_ref().unwrap();
            assert!(reason.starts_with("5 attempts failed, the last: "), "{reason}");
            continue;
        }
        assert_eq!((task.state, &task.value), (TaskPhase::Done, &Some(json!(number))), "{task:?}");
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
    let urgent_index = starts
        .iter()
        .position(|task_start| task_start.number == TASKS)
        .unwrap();
    let starts_ahead_of_urgent = starts[..urgent_index].iter().skip(starts_at_submission);
    let agents: Vec<&str> = starts_ahead_of_urgent
        .map(|task_start| task_start.agent.as_str())
        .collect();
    assert_eq!(agents.iter().collect::<BTreeSet<_>>().len(), agents.len(), "{agents:?}");
}

/// Start of a task, as its agent logged it.
#[derive(Debug)]
struct TaskStart {
    number: u64,
    agent: String,
    node: NodeId,
}

fn is_bad(number: u64) -> bool {
    number % BAD_TASK_PERIOD == 3
}

fn task(number: u64, ms: u64) -> NewTaskRequest {
    let seconds = Duration::from_millis(ms).as_secs_f64();
    let params = json!({ "number": number, "seconds": seconds, "bad": is_bad(number) });
    NewTaskRequest { timeout_ms: Some(TIMEOUT_MS), ..task_for("burst", params) }
}

/// Submits tasks, and returns their ids. Retrying is safe, because a refused submission accepts no
/// task.
fn submit(cluster: &Cluster, tasks: &[NewTaskRequest]) -> Vec<u64> {
    cluster.nodes[0].await_reply(&submit_tasks(tasks.to_vec())).tasks
}

fn await_starts(starts_file: &Path, count: usize) {
    eventually("some tasks are begun", TIMEOUT, || {
        let length = read_starts(starts_file).len();
        if length >= count {
            Ok(())
        } else {
            Err(length.to_string())
        }
    });
}

fn read_starts(starts_file: &Path) -> Vec<TaskStart> {
    let text = fs::read_to_string(starts_file).unwrap_or_default();
    let parse_start = |line: &str| {
        let mut words = line.split(' ').map(str::to_owned);
        let mut word = || words.next().unwrap();
        TaskStart { number: word().parse().unwrap(), agent: word(), node: word().parse().unwrap() }
    };
    // A concurrent reader may see a partial last line.
    let complete_lines = text.rfind('\n').map_or("", |end| &text[..end]);
    complete_lines.lines().map(parse_start).collect()
}
