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
const MOST: u64 = 20;

const PATIENCE: Duration = Duration::from_secs(60);
/// Long enough for a busy machine to repeat the lost tasks.
const ALL_DONE: Duration = Duration::from_secs(180);
const AGENTS: usize = 6;
const A_SECOND: u64 = 12;
/// Tasks that a follower submits, and reads at once.
const READ: usize = 200;

/// Returns the duration of the kill phase, which the environment may extend.
fn span() -> Duration {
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
    let begun = Instant::now();
    let mut tasks = Vec::new();
    let mut killed = 0;
    let mut lost = false;
    let payer = by_auction(&cluster);

    while begun.elapsed() < span() {
        let second = Instant::now();
        let entry_node = &cluster.nodes[0];
        let first = u64::try_from(tasks.len()).unwrap();
        let task_request = |number: u64| {
            let mut task_request = json!({
                "capabilities": ["unpaid"], "method": "work", "attempts": 100, "timeout_ms": 20_000,
                "params": number, "key": format!("t-{}", first + number),
            });
            if number.is_multiple_of(2) {
                task_request["capabilities"] = json!(["paid"]);
                task_request["pay"] = json!(MOST);
                task_request["check"] = json!({ "required": ["did"] });
            }
            task_request
        };
        let requests: Vec<Value> = (0..A_SECOND).map(task_request).collect();
        let accepted = entry_node.get("task.submit", &json!({ "tasks": requests }));
        tasks.extend(accepted["tasks"].as_array().unwrap().iter().map(|id| id.as_u64().unwrap()));
        for node in &cluster.nodes[..2] {
            node.get("task.get", &json!({ "task": tasks.last() }));
        }
        killed += usize::from(kill_one_at_work(&cluster, killed));
        if !lost && begun.elapsed() > span() / 2 {
            cluster.nodes[2].kill();
            cluster.nodes[2].start();
            lost = true;
        }
        thread::sleep(Duration::from_secs(1).saturating_sub(second.elapsed()));
    }

    let ended = wait_for_all(&cluster.nodes[1], &tasks);
    let attempts: u64 = ended.iter().map(|task| task["attempt"].as_u64().unwrap()).sum();
    println!("{} tasks, {killed} agents killed, {attempts} attempts", tasks.len());
    for task in &ended {
        assert_eq!(task["state"], "done", "{task}");
    }
    assert!(killed > 10 && attempts > ended.len() as u64, "{killed} killed, {attempts} attempts");
    let written = keys(&effects);
    assert_eq!(written.len(), tasks.len(), "as many effects as tasks");
    assert!(written.values().all(|times| *times == 1), "{written:?}");
    check_ledger(&cluster, &payer, &ended);
}

/// Submits tasks at a follower, and reads each at once. Regression: a follower reported such a task
/// as unknown.
fn check_reads_at_a_follower(cluster: &Cluster) {
    let leader = cluster.place_of(&leader_of(&cluster.nodes[0]));
    let follower = &cluster.nodes[(leader + 1) % cluster.nodes.len()];
    let submission = json!({ "tasks": [{ "capabilities": ["unknown"], "method": "work" }] });
    let begun = Instant::now();
    let mut tasks = Vec::new();
    for _ in 0..READ {
        let task = follower.get("task.submit", &submission)["tasks"][0].clone();
        let read = follower.get("task.get", &json!({ "task": task }));
        let waited = follower.get("task.wait", &json!({ "tasks": [task], "wait_ms": 0 }));
        assert_eq!((&read["task"], &waited["tasks"][0]["task"]), (&task, &task));
        tasks.push(task);
    }
    println!("{READ} tasks submitted and read in {} ms", begun.elapsed().as_millis());
    let cancelled = follower.get("task.cancel", &json!({ "tasks": tasks }));
    assert_eq!(cancelled["tasks"], json!(tasks));
}

/// Kills an agent that has a task, a different one each `turn`. Returns `false` if none had a task
/// within a second.
fn kill_one_at_work(cluster: &Cluster, turn: usize) -> bool {
    let processes = all_processes(&cluster.nodes);
    let begun = Instant::now();
    while begun.elapsed() < Duration::from_secs(1) {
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
fn by_auction(cluster: &Cluster) -> String {
    let entry_node = &cluster.nodes[0];
    let payer = format!("owner/{}", entry_node.id());
    entry_node.get("ledger.issue", &json!({ "to": payer, "amount": FUNDS }));
    entry_node.get("balancer.set", &json!({ "queue": "paid", "strategy": "auction" }));
    payer
}

/// Checks that every paid task was paid exactly its price, once, and that the rest was refunded.
fn check_ledger(cluster: &Cluster, payer: &str, ended: &[Value]) {
    let entry_node = &cluster.nodes[1];
    let audit = entry_node.get("ledger.audit", &json!({}));
    assert_eq!(audit["faults"], json!([]), "{audit}");
    assert_eq!(audit["held"], 0, "{audit}");
    let mut paid = BTreeMap::<u64, Vec<u64>>::new();
    let mut to_others = 0;
    let mut after = 0;
    loop {
        let page = entry_node.get("ledger.export", &json!({ "after": after, "limit": 5_000 }));
        let page = page.as_array().unwrap();
        let Some(last) = page.last() else { break };
        after = last["posting"].as_u64().unwrap();
        for posting in page.iter().filter(|it| it["reason"].get("captured").is_some()) {
            let amount = posting["amount"].as_u64().unwrap();
            paid.entry(posting["task"].as_u64().unwrap()).or_default().push(amount);
            to_others += if posting["credit"] == payer { 0 } else { amount };
        }
    }
    let pays = |task: &&Value| task["queue"] == "paid";
    assert_eq!((paid.len(), paid.len() * 2), (ended.iter().filter(pays).count(), ended.len()));
    for task in ended.iter().filter(pays) {
        let price = task["price"].as_u64().unwrap();
        assert!((1..=MOST).contains(&price), "{task}");
        assert_eq!(paid[&task["task"].as_u64().unwrap()], [price], "{task}");
    }
    let left = entry_node.get("ledger.statement", &json!({ "account": payer }))["balance"].clone();
    assert_eq!(left, FUNDS - to_others, "what others earned is gone, and no more");
}

/// Waits until every task has ended, and returns them.
pub(crate) fn wait_for_all(entry_node: &Node, tasks: &[u64]) -> Vec<Value> {
    let mut ended = Vec::new();
    for some in tasks.chunks(500) {
        let (views, _) = eventually("all tasks are over", ALL_DONE, || {
            let wait = json!({ "tasks": some, "wait_ms": 20_000 });
            let views =
                entry_node.ask_within("task.wait", &wait, PATIENCE).map_err(|error| error.text)?;
            let views = views["tasks"].as_array().cloned().unwrap_or_default();
            let open = |view: &&Value| view["state"] == "queued" || view["state"] == "running";
            match views.iter().find(open) {
                Some(view) => Err(view.to_string()),
                None => Ok(views),
            }
        });
        ended.extend(views);
    }
    ended
}

/// Returns the number of writes of each key.
fn keys(effects: &Path) -> BTreeMap<String, u32> {
    let mut keys = BTreeMap::new();
    for line in fs::read_to_string(effects).unwrap().lines() {
        let (key, _) = line.split_once('\t').unwrap();
        *keys.entry(key.to_owned()).or_insert(0) += 1;
    }
    keys
}
