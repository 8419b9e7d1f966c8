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

use covey_cluster::{
    Cluster, Node, TIMEOUT, all_processes,
    api::{
        Account, AuditLedger, CancelTasks, Credits, ExportLedger, GetStatement, GetTask,
        IdempotencyKey, IssueCredits, ListTasks, NewTaskRequest, PostingReason, SetBalancer,
        StrategyKind, TaskPhase, TaskView, WaitForTasks,
    },
    eventually, submit_tasks, task_for, worker,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

/// Balance of the submitter, and maximum price of a task.
const FUNDS: u64 = 1_000_000;
const MAX_PRICE: u64 = 20;

/// Timeout for all tasks to end; long enough for a busy machine to retry the lost tasks.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(180);
const AGENTS: usize = 6;
const TASKS_PER_SECOND: u64 = 12;
/// Least number of killed agents. The kill phase lasts longer on a machine that is too busy for these.
const MIN_KILLS: usize = 11;
/// Number of tasks that are submitted at a follower and read back at once.
const READ_BACK_TASKS: usize = 200;

/// Returns the duration of the kill phase, which the environment may extend.
fn kill_phase_duration() -> Duration {
    let configured = env::var("COVEY_TASKS_SECONDS")
        .ok()
        .and_then(|text| text.parse().ok());
    Duration::from_secs(configured.unwrap_or(30))
}

#[test]
fn no_task_is_lost_or_done_twice_while_agents_die_every_second() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    check_reads_at_a_follower(&cluster);
    let effects = cluster.nodes[0].data().join("effects");
    for number in 0..AGENTS {
        let agent = worker(&format!("worker-{number}"), &effects, 0.1);
        cluster.start(agent.capabilities(&["paid", "unpaid"]));
    }
    let started_at = Instant::now();
    let mut tasks = Vec::new();
    let mut kills = 0;
    let mut is_node_killed = false;
    let payer = set_up_auction(&cluster);

    while started_at.elapsed() < kill_phase_duration() || kills < MIN_KILLS {
        assert!(started_at.elapsed() < kill_phase_duration() + TIMEOUT, "only {kills} kills");
        let round_started_at = Instant::now();
        let entry_node = &cluster.nodes[0];
        let first = u64::try_from(tasks.len()).unwrap();
        let requests = (first..first + TASKS_PER_SECOND).map(numbered_task).collect();
        tasks.extend(entry_node.await_reply(&submit_tasks(requests)).tasks);
        for node in &cluster.nodes[..2] {
            node.request(&GetTask { task: *tasks.last().unwrap() });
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
    let attempts: usize = ended_tasks.iter().map(|task| task.attempt as usize).sum();
    println!("{} tasks, {kills} agents killed, {attempts} attempts", tasks.len());
    for task in &ended_tasks {
        assert_eq!(task.state, TaskPhase::Done, "{task:?}");
    }
    assert!(attempts > ended_tasks.len(), "{kills} killed, {attempts} attempts");
    let writes_by_key = count_writes(&effects);
    assert_eq!(writes_by_key.len(), tasks.len(), "as many effects as tasks");
    assert!(writes_by_key.values().all(|times| *times == 1), "{writes_by_key:?}");
    check_ledger(&cluster, &payer, &ended_tasks);
}

/// Returns a task with an idempotency key. Every second task is paid.
fn numbered_task(number: u64) -> NewTaskRequest {
    let is_paid = number.is_multiple_of(2);
    NewTaskRequest {
        attempts: Some(100),
        timeout_ms: Some(20_000),
        key: IdempotencyKey::new(&format!("t-{number}")),
        pay: is_paid.then(|| Credits::new(MAX_PRICE).unwrap()),
        ..task_for(if is_paid { "paid" } else { "unpaid" }, json!(number))
    }
}

/// Submits tasks at a follower, and reads each at once. Regression: a follower reported such a task
/// as unknown.
fn check_reads_at_a_follower(cluster: &Cluster) {
    let leader = cluster.leader_index();
    let follower = &cluster.nodes[(leader + 1) % cluster.nodes.len()];
    let submission = submit_tasks(vec![task_for("unknown", Value::Null)]);

    let mut tasks = Vec::new();
    for _ in 0..READ_BACK_TASKS {
        let task = follower.request(&submission).tasks[0];
        assert_eq!(follower.request(&GetTask { task }).task, task);
        let waited = follower.request(&WaitForTasks { tasks: vec![task], wait_ms: 0 });
        assert_eq!(waited.tasks[0].task, task);
        tasks.push(task);
    }

    assert_eq!(follower.request(&CancelTasks { tasks: tasks.clone() }).tasks, tasks);
}

/// Kills an agent that has a task, a different one each `turn`. Returns `false` if none had a task
/// within a second.
fn kill_busy_agent(cluster: &Cluster, turn: usize) -> bool {
    let processes = all_processes(&cluster.nodes);
    let started_at = Instant::now();
    while started_at.elapsed() < Duration::from_secs(1) {
        let query = ListTasks { state: Some(TaskPhase::Running), ..ListTasks::default() };
        let running = cluster.nodes[0].await_reply(&query).tasks;
        let agent = running
            .get(turn % running.len().max(1))
            .and_then(|task| task.agent.as_ref());
        for process in agent
            .and_then(|agent| processes.get(agent.as_str()))
            .into_iter()
            .flatten()
        {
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
fn set_up_auction(cluster: &Cluster) -> Account {
    let entry_node = &cluster.nodes[0];
    let payer = Account::Owner(entry_node.id());
    let amount = Credits::new(FUNDS).unwrap();
    entry_node.request(&IssueCredits { to: payer.clone(), amount, key: None });
    entry_node.request(&SetBalancer {
        queue: Some("paid".parse().unwrap()),
        strategy: Some(StrategyKind::Auction),
    });
    payer
}

/// Checks that every paid task was paid exactly its price, once, and that the rest was refunded.
fn check_ledger(cluster: &Cluster, payer: &Account, ended_tasks: &[TaskView]) {
    let entry_node = &cluster.nodes[1];
    let audit = entry_node.request(&AuditLedger {});
    assert!(audit.faults.is_empty() && audit.held.is_zero(), "{audit:?}");

    let mut payments_by_task = BTreeMap::<u64, Vec<u64>>::new();
    let mut paid_to_others = 0;
    let mut after = 0;
    loop {
        let page = entry_node.request(&ExportLedger { after, limit: Some(5_000) });
        let Some(last) = page.last() else { break };
        after = last.posting;
        for posting in page
            .iter()
            .filter(|posting| matches!(posting.reason, PostingReason::Captured(_)))
        {
            let amount = posting.amount.get();
            payments_by_task
                .entry(posting.task.unwrap())
                .or_default()
                .push(amount);
            paid_to_others += if posting.credit == *payer { 0 } else { amount };
        }
    }

    let is_paid = |task: &&TaskView| task.queue == "paid";
    assert_eq!(
        (payments_by_task.len(), payments_by_task.len() * 2),
        (ended_tasks.iter().filter(is_paid).count(), ended_tasks.len())
    );
    for task in ended_tasks.iter().filter(is_paid) {
        let price = task.price.unwrap().get();
        assert!((1..=MAX_PRICE).contains(&price), "{task:?}");
        assert_eq!(payments_by_task[&task.task], [price], "{task:?}");
    }

    let query = GetStatement { account: payer.clone(), limit: None, stale: false };
    let balance = u64::try_from(entry_node.request(&query).balance).unwrap();
    assert_eq!(balance, FUNDS - paid_to_others, "the balance fell by exactly what others earned");
}

/// Waits until every task has ended, and returns them.
pub(crate) fn wait_for_all(entry_node: &Node, tasks: &[u64]) -> Vec<TaskView> {
    let mut ended_tasks = Vec::new();
    for batch in tasks.chunks(500) {
        let (views, _) = eventually("all tasks are over", COMPLETION_TIMEOUT, || {
            let wait = WaitForTasks { tasks: batch.to_vec(), wait_ms: 20_000 };
            let views = entry_node.try_request(&wait)?.tasks;
            let is_open =
                |view: &&TaskView| matches!(view.state, TaskPhase::Queued | TaskPhase::Running);
            match views.iter().find(is_open) {
                Some(view) => Err(format!("{view:?}")),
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
