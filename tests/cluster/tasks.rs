//! Tasks are completed and paid once, despite the loss of an agent every second, and of a node that
//! is a steward.
//!
//! Agents record each effect in one file under the idempotency key of the task, unless the key is
//! already present.

use std::{
    collections::BTreeMap,
    env, fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, all_processes, eventually, worker};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::consensus::{await_full_voter_set, leader_of};

/// Balance of the submitter, and maximum price of a task.
const FUNDS: u64 = 1_000_000;
const MAX_PRICE: u64 = 20;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for all tasks to end; long enough for a busy machine to retry the lost tasks.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(180);
const AGENTS: usize = 6;
const TASKS_PER_SECOND: u64 = 12;
/// Number of tasks that are submitted at a follower and read back at once.
const READ_BACK_TASKS: usize = 200;

/// Returns the duration of the kill phase, which the environment may extend.
fn kill_phase_duration() -> Duration {
    let configured = env::var("COVEY_TASKS_SECONDS").ok().and_then(|text| text.parse().ok());
    Duration::from_secs(configured.unwrap_or(30))
}

#[test]
fn no_task_is_lost_or_done_twice_while_agents_die_every_second() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    check_reads_at_a_follower(&cluster);
    let effects = cluster.nodes[0].data().join("effects");
    for number in 0..AGENTS {
        let mut spec = worker(&format!("worker-{number}"), &effects, 0.1);
        spec["capabilities"] = json!(["paid", "unpaid"]);
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec })));
    }
    let started_at = Instant::now();
    let mut tasks = Vec::new();
    let mut kills = 0;
    let mut is_node_killed = false;
    let payer = set_up_auction(&cluster);

    while started_at.elapsed() < kill_phase_duration() {
        let round_started_at = Instant::now();
        let entry_node = &cluster.nodes[0];
        let first = u64::try_from(tasks.len()).unwrap();
        let task_request = |number: u64| {
            let mut task_request = json!({
                "capabilities": ["unpaid"], "method": "work", "attempts": 100, "timeout_ms": 20_000,
                "params": number, "key": format!("t-{}", first + number),
            });
            if number.is_multiple_of(2) {
                task_request["capabilities"] = json!(["paid"]);
                task_request["pay"] = json!(MAX_PRICE);
                task_request["check"] = json!({ "required": ["did"] });
            }
            task_request
        };
        let requests: Vec<Value> = (0..TASKS_PER_SECOND).map(task_request).collect();
        let response = entry_node.get("task.submit", &json!({ "tasks": requests }));
        tasks.extend(response["tasks"].as_array().unwrap().iter().map(|id| id.as_u64().unwrap()));
        for node in &cluster.nodes[..2] {
            node.get("task.get", &json!({ "task": tasks.last() }));
        }
        kills += usize::from(kill_busy_agent(&cluster, kills));
        if !is_node_killed && started_at.elapsed() > kill_phase_duration() / 2 {
            cluster.nodes[2].kill();
            cluster.nodes[2].start();
            is_node_killed = true;
        }
        thread::sleep(Duration::from_secs(1).saturating_sub(round_started_at.elapsed()));
    }

    let ended_tasks = wait_for_all(&cluster.nodes[1], &tasks);
    let attempts: u64 = ended_tasks.iter().map(|task| task["attempt"].as_u64().unwrap()).sum();
    println!("{} tasks, {kills} agents killed, {attempts} attempts", tasks.len());
    for task in &ended_tasks {
        assert_eq!(task["state"], "done", "{task}");
    }
    assert!(
        kills > 10 && attempts > ended_tasks.len() as u64,
        "{kills} killed, {attempts} attempts"
    );
    let writes_by_key = count_writes(&effects);
    assert_eq!(writes_by_key.len(), tasks.len(), "as many effects as tasks");
    assert!(writes_by_key.values().all(|times| *times == 1), "{writes_by_key:?}");
    check_ledger(&cluster, &payer, &ended_tasks);
}

/// Submits tasks at a follower, and reads each at once. Regression: a follower reported such a task
/// as unknown.
fn check_reads_at_a_follower(cluster: &Cluster) {
    let leader = cluster.index_of(&leader_of(&cluster.nodes[0]));
    let follower = &cluster.nodes[(leader + 1) % cluster.nodes.len()];
    let submission = json!({ "tasks": [{ "capabilities": ["unknown"], "method": "work" }] });
    let started_at = Instant::now();
    let mut tasks = Vec::new();
    for _ in 0..READ_BACK_TASKS {
        let task = follower.get("task.submit", &submission)["tasks"][0].clone();
        let get_response = follower.get("task.get", &json!({ "task": task }));
        let wait_response = follower.get("task.wait", &json!({ "tasks": [task], "wait_ms": 0 }));
        assert_eq!((&get_response["task"], &wait_response["tasks"][0]["task"]), (&task, &task));
        tasks.push(task);
    }
    println!(
        "{READ_BACK_TASKS} tasks submitted and read in {} ms",
        started_at.elapsed().as_millis()
    );
    let cancel_response = follower.get("task.cancel", &json!({ "tasks": tasks }));
    assert_eq!(cancel_response["tasks"], json!(tasks));
}

/// Kills an agent that has a task, a different one each `turn`. Returns `false` if none had a task
/// within a second.
fn kill_busy_agent(cluster: &Cluster, turn: usize) -> bool {
    let processes = all_processes(&cluster.nodes);
    let started_at = Instant::now();
    while started_at.elapsed() < Duration::from_secs(1) {
        let running = cluster.nodes[0].get("task.list", &json!({ "state": "running" }));
        let running = running["tasks"].as_array().unwrap();
        let agent =
            running.get(turn % running.len().max(1)).and_then(|task| task["agent"].as_str());
        for process in agent.and_then(|agent| processes.get(agent)).into_iter().flatten() {
            let pid = i32::try_from(process.pid).ok().and_then(Pid::from_raw);
            if pid.is_some_and(|pid| kill_process(pid, Signal::KILL).is_ok()) {
                return true;
            }
        }
    }
    false
}

/// Gives the submitter credits, and selects the auction strategy for paid tasks. Returns the
/// submitter's account.
fn set_up_auction(cluster: &Cluster) -> String {
    let entry_node = &cluster.nodes[0];
    let payer = format!("owner/{}", entry_node.id());
    entry_node.get("ledger.issue", &json!({ "to": payer, "amount": FUNDS }));
    entry_node.get("balancer.set", &json!({ "queue": "paid", "strategy": "auction" }));
    payer
}

/// Checks that every paid task was paid exactly its price, once, and that the rest was refunded.
fn check_ledger(cluster: &Cluster, payer: &str, ended_tasks: &[Value]) {
    let entry_node = &cluster.nodes[1];
    let audit = entry_node.get("ledger.audit", &json!({}));
    assert_eq!(audit["faults"], json!([]), "{audit}");
    assert_eq!(audit["held"], 0, "{audit}");
    let mut payments_by_task = BTreeMap::<u64, Vec<u64>>::new();
    let mut paid_to_others = 0;
    let mut after = 0;
    loop {
        let page = entry_node.get("ledger.export", &json!({ "after": after, "limit": 5_000 }));
        let page = page.as_array().unwrap();
        let Some(last) = page.last() else { break };
        after = last["posting"].as_u64().unwrap();
        for posting in page.iter().filter(|posting| posting["reason"].get("captured").is_some()) {
            let amount = posting["amount"].as_u64().unwrap();
            payments_by_task.entry(posting["task"].as_u64().unwrap()).or_default().push(amount);
            paid_to_others += if posting["credit"] == payer { 0 } else { amount };
        }
    }
    let is_paid = |task: &&Value| task["queue"] == "paid";
    assert_eq!(
        (payments_by_task.len(), payments_by_task.len() * 2),
        (ended_tasks.iter().filter(is_paid).count(), ended_tasks.len())
    );
    for task in ended_tasks.iter().filter(is_paid) {
        let price = task["price"].as_u64().unwrap();
        assert!((1..=MAX_PRICE).contains(&price), "{task}");
        assert_eq!(payments_by_task[&task["task"].as_u64().unwrap()], [price], "{task}");
    }
    let balance =
        entry_node.get("ledger.statement", &json!({ "account": payer }))["balance"].clone();
    assert_eq!(balance, FUNDS - paid_to_others, "the balance fell by exactly what others earned");
}

/// Waits until every task has ended, and returns them.
pub(crate) fn wait_for_all(entry_node: &Node, tasks: &[u64]) -> Vec<Value> {
    let mut ended_tasks = Vec::new();
    for batch in tasks.chunks(500) {
        let (views, _) = eventually("all tasks are over", COMPLETION_TIMEOUT, || {
            let wait = json!({ "tasks": batch, "wait_ms": 20_000 });
            let views =
                entry_node.ask_within("task.wait", &wait, TIMEOUT).map_err(|error| error.text)?;
            let views = views["tasks"].as_array().cloned().unwrap_or_default();
            let is_open = |view: &&Value| view["state"] == "queued" || view["state"] == "running";
            match views.iter().find(is_open) {
                Some(view) => Err(view.to_string()),
                None => Ok(views),
            }
        });
        ended_tasks.extend(views);
    }
    ended_tasks
}

/// Returns the number of writes of each key.
fn count_writes(effects: &Path) -> BTreeMap<String, u32> {
    let mut keys = BTreeMap::new();
    for line in fs::read_to_string(effects).unwrap().lines() {
        let (key, _) = line.split_once('\t').unwrap();
        *keys.entry(key.to_owned()).or_insert(0) += 1;
    }
    keys
}
