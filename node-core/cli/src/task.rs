//! Implements `covey task` and `covey balancer`.
//!
//! A task is a piece of work for any agent that has the required capabilities. Tasks that need the
//! same capabilities wait in one queue, and the balancer assigns them to agents by a strategy.

use std::time::Duration;

use covey_cluster_logic::tasks::{
    AgentLoadView, BalancerView, JobQueue, PreviewView, QueueView, Stuck, TaskPhase, TaskView,
    TasksWaited,
};
use covey_node::control::{
    CancelTasks, GetBalancer, GetTask, ListTasks, NewTaskRequest, PreviewBalancer, SetBalancer,
    SubmitTasks, WaitForTasks,
};

use super::{
    CliError, CliResult,
    args::{BalancerVerb, SubmitArgs, TaskVerb, parse_key},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Longest time for which one request waits for tasks to end.
pub(super) const MAX_WAIT: Duration = Duration::from_mins(10);

pub(super) async fn run(client: &Client, out: &Out, verb: TaskVerb) -> CliResult<()> {
    match verb {
        TaskVerb::Submit(args) => submit(client, out, args).await?,
        TaskVerb::Show { task } => client.show(out, &GetTask { task }, task_details).await?,
        TaskVerb::Ls { queue, state, limit } => {
            let request = ListTasks { queue, state, before: None, limit: Some(limit) };
            let page = client.request(&request).await?;
            out.result(&page, || format!("{}\n{} open tasks", task_table(&page.tasks), page.open));
        }
        TaskVerb::Wait { tasks, timeout } => wait(client, out, tasks, timeout).await?,
        TaskVerb::Cancel { tasks } => {
            let response = client.request(&CancelTasks { tasks }).await?;
            out.result(&response, || format!("cancelled {} tasks", response.tasks.len()));
        }
    }

    Ok(())
}

async fn submit(client: &Client, out: &Out, args: SubmitArgs) -> CliResult<()> {
    let SubmitArgs {
        method,
        params,
        cap,
        priority,
        expires,
        timeout,
        attempts,
        key: key_text,
        pay,
        times,
        wait: should_wait,
        session,
    } = args;

    // The optional idempotency key makes it safe to submit again. `Some(None)` is an invalid key.
    let key = match key_text.as_deref().map(parse_key) {
        Some(Some(key)) => Some(key),
        Some(None) => return Err(CliError::Failed("a key must be 1 to 64 bytes long".to_owned())),
        None => None,
    };
    let request = NewTaskRequest {
        capabilities: cap,
        method,
        params,
        priority,
        ttl_ms: expires.map(text::millis),
        timeout_ms: timeout.map(text::millis),
        attempts,
        key,
        pay,
    };

    let count = usize::try_from(times).unwrap_or(usize::MAX);
    let tasks = std::iter::repeat_n(request, count).collect();
    let response = client
        .request(&SubmitTasks { tasks, session, traceparent: None })
        .await?;
    if should_wait {
        return wait(client, out, response.tasks, MAX_WAIT).await;
    }

    out.result(&response, || {
        response
            .tasks
            .iter()
            .map(u64::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    });
    Ok(())
}

async fn wait(client: &Client, out: &Out, tasks: Vec<u64>, timeout: Duration) -> CliResult<()> {
    let request = WaitForTasks { tasks, wait_ms: text::millis(timeout) };
    let response = client.request_within(&request, timeout + RESPONSE_TIMEOUT).await?;
    let TasksWaited { tasks, evicted } = &response;

    out.result(&response, || {
        let mut lines = match tasks.as_slice() {
            [] => Vec::new(),
            [task] => vec![task_details(task)],
            several => vec![task_table(several)],
        };
        for id in evicted {
            lines.push(format!("task {id} has ended, and its result is no longer stored"));
        }
        lines.join("\n")
    });

    let phases: Vec<_> = tasks.iter().map(|task| task.state).collect();
    check_done(&phases, evicted.len())
}

/// Returns an error unless all tasks have succeeded: `TimedOut` if some are still queued or
/// running, otherwise `Failed`. *Evicted* tasks have ended, but their results are no longer stored,
/// so they don't count as successes.
fn check_done(phases: &[TaskPhase], evicted_count: usize) -> CliResult<()> {
    let total = phases.len() + evicted_count;
    let done_count = phases.iter().filter(|phase| **phase == TaskPhase::Done).count();
    if done_count == total {
        return Ok(());
    }

    let text = format!("{done_count} of {total} tasks are done");
    if phases
        .iter()
        .any(|phase| matches!(phase, TaskPhase::Queued | TaskPhase::Running))
    {
        Err(CliError::TimedOut(text))
    } else {
        Err(CliError::Failed(text))
    }
}

fn task_details(task: &TaskView) -> String {
    let mut lines = vec![task_table(std::slice::from_ref(task))];
    if task.is_job {
        lines.push(format!("this task is a job: covey job show {}", task.task));
    } else if let Some(value) = &task.value {
        // The answer of an agent is JSON of its own making.
        lines.push(format!("{value:#}"));
    }
    lines.join("\n")
}

fn task_table(tasks: &[TaskView]) -> String {
    let mut rows = Vec::new();
    for task in tasks {
        rows.push(vec![
            task.task.to_string(),
            queue_label(&task.queue),
            task.method.clone(),
            phase(task.state).to_owned(),
            // The agent of a job is a computer, whose name is its id.
            text::or_dash(task.agent.as_ref().filter(|_| !task.is_job)),
            text::or_dash((task.attempt > 1).then_some(task.attempt)),
            text::span(Duration::from_millis(task.elapsed_ms)),
            price_text(task),
            task.reason.clone().unwrap_or_default(),
        ]);
    }

    let titles =
        [">TASK", "QUEUE", "METHOD", "STATE", "AGENT?", ">ATTEMPT?", ">AGE", ">PRICE?", "REASON?"];
    table(&titles, &rows)
}

/// Returns the name of a queue for people. That of a job queue has ids, and keeps only its labels.
fn queue_label(queue: &str) -> String {
    let mut words = queue.split('+');
    if words.next() != Some(JobQueue::WORD) {
        return queue.to_owned();
    }

    let labels = words.filter(|word| word.contains('='));
    Vec::from_iter(["jobs"].into_iter().chain(labels)).join(" ")
}

/// Formats a task's price in credits, beside the most that its submitter is willing to pay.
fn price_text(task: &TaskView) -> String {
    match (task.price, task.pay) {
        (_, None) => "-".to_owned(),
        (None, Some(max_price)) => format!("≤ {max_price}"),
        (Some(price), Some(max_price)) => format!("{price} of {max_price}"),
    }
}

pub(super) fn phase(phase: TaskPhase) -> &'static str {
    match phase {
        TaskPhase::Queued => "queued",
        TaskPhase::Running => "running",
        TaskPhase::Done => "done",
        TaskPhase::Failed => "failed",
        TaskPhase::Expired => "expired",
        TaskPhase::Cancelled => "cancelled",
    }
}

pub(super) async fn balancer(
    client: &Client,
    out: &Out,
    verb: Option<BalancerVerb>,
) -> CliResult<()> {
    match verb {
        None => {
            let view = client.request(&GetBalancer {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&view, || balancer_tables(&view, &names));
        }
        Some(BalancerVerb::Preview { strategy, cap, burst }) => {
            let request = PreviewBalancer { capabilities: cap, strategy, burst };
            client.show(out, &request, |previews| preview_table(previews)).await?;
        }
        Some(BalancerVerb::Set { strategy, queue }) => {
            let queue_name = match &queue {
                Some(queue) => queue.to_string(),
                None => "all queues".to_owned(),
            };
            client
                .request(&SetBalancer { queue, strategy: Some(strategy) })
                .await?;
            out.done(&format!("strategy of {queue_name}: {strategy}"));
        }
        Some(BalancerVerb::Unset { queue }) => {
            let request = SetBalancer { queue: Some(queue), strategy: None };
            client
                .change(out, &request, "the queue uses the default strategy")
                .await?;
        }
    }

    Ok(())
}

/// Formats the queues, the load of each agent, and the strategies with a mark at the default.
fn balancer_tables(view: &BalancerView, names: &NodeNameTable) -> String {
    let queues: Vec<_> = view.queues.iter().map(queue_row).collect();
    let agents: Vec<_> = view.agents.iter().map(|load| load_row(load, names)).collect();

    let mut strategies = Vec::new();
    for entry in &view.strategies {
        let mark = if entry.strategy == view.strategy { "*" } else { " " };
        strategies.push(vec![format!("{mark} {}", entry.strategy), entry.description.clone()]);
    }

    [
        table(&["QUEUE", "STRATEGY", ">QUEUED", ">RUNNING", ">AGENTS", "BLOCKED BY?"], &queues),
        table(
            &[
                "AGENT",
                "COMPUTER",
                "RUNNING",
                ">LATENCY?",
                ">ASK?",
                ">ASSIGNED",
                ">DONE",
                ">FAILED",
            ],
            &agents,
        ),
        table(&["  STRATEGY", ""], &strategies),
    ]
    .join("\n\n")
}

fn queue_row(queue: &QueueView) -> Vec<String> {
    vec![
        queue_label(&queue.queue),
        format!("{}{}", queue.strategy, if queue.own { " (own)" } else { "" }),
        queue.waiting.to_string(),
        queue.running.to_string(),
        queue.agents.to_string(),
        queue.stuck.map_or("", stuck_reason_text).to_owned(),
    ]
}

fn load_row(load: &AgentLoadView, names: &NodeNameTable) -> Vec<String> {
    let latency = load.latency_us.map(Duration::from_micros);
    let runs_jobs = load.node.is_some_and(|node| node.to_string() == load.agent.as_str());

    vec![
        if runs_jobs {
            "jobs".to_owned()
        } else {
            load.agent.to_string()
        },
        text::or_dash(load.node.map(|node| names.of(node))),
        format!("{}{}", load.in_flight, if load.overloaded { " (full)" } else { "" }),
        text::or_dash(latency.map(text::span)),
        text::or_dash(load.ask_thousandths.map(node::thousandths)),
        load.assigned.to_string(),
        load.done.to_string(),
        load.failed.to_string(),
    ]
}

/// Shows how many tasks each agent (a row) would get under each strategy (a column).
fn preview_table(previews: &[PreviewView]) -> String {
    let mut header = vec!["AGENT".to_owned(), ">RUNNING".to_owned()];
    header.extend(previews.iter().map(|preview| format!(">{}", preview.strategy.word())));
    let header: Vec<&str> = header.iter().map(String::as_str).collect();

    // Every preview lists the same agents in the same order.
    let shares = previews
        .first()
        .map(|preview| preview.shares.as_slice())
        .unwrap_or_default();
    let mut rows = Vec::new();
    for (index, share) in shares.iter().enumerate() {
        let mut row = vec![share.agent.to_string(), share.in_flight.to_string()];
        for preview in previews {
            let task_count = preview.shares.get(index).map_or(0, |share| share.tasks);
            row.push(task_count.to_string());
        }
        rows.push(row);
    }

    let summaries: Vec<_> = previews.iter().map(preview_summary).collect();
    format!("{}\n\n{}", table(&header, &rows), summaries.join("\n"))
}

fn preview_summary(preview: &PreviewView) -> String {
    let PreviewView { strategy, spread_percent, unassigned, .. } = preview;
    let summary = format!("{strategy}: the busiest agent gets {spread_percent} % of the mean");
    if *unassigned == 0 {
        return summary;
    }

    let reason = preview.stuck.map_or("", stuck_reason_text);
    format!("{summary}; {unassigned} tasks stay queued: {reason}")
}

fn stuck_reason_text(reason: Stuck) -> &'static str {
    match reason {
        Stuck::NoSuitableAgent => "no agent offers this kind of work",
        Stuck::AllOverloaded => "all agents are at their limits",
        Stuck::NoBids => "no bids: agents are being probed, or their computers accept no work",
        Stuck::TooExpensive => "every ask exceeds the maximum price",
        Stuck::Reserved => "all suitable computers are reserved for others",
    }
}

#[cfg(test)]
mod tests {
    use std::process::ExitCode;

    use super::*;

    #[test]
    fn wait_ends_with_a_timeout_while_tasks_are_open() {
        use TaskPhase::{Done, Failed, Running};

        let code = |phases: &[TaskPhase]| check_done(phases, 0).unwrap_err().exit_code();

        assert!(check_done(&[Done, Done], 0).is_ok());
        assert_eq!(code(&[Done, Running]), ExitCode::from(4));
        assert_eq!(code(&[Done, Failed]), ExitCode::from(1));
        assert!(check_done(&[Done], 1).is_err());
    }
}
