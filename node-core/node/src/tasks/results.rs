//! Batched proposals of attempt results.
//!
//! The result of an attempt at a task, a `Settlement`, counts only once it is in the Raft log.
//! Results that arrive together share one log entry. The leader refuses a batch if another node has
//! become the steward of a queue, the member in charge of its tasks; such a batch is retried queue
//! by queue in the background.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::tasks::{AttemptEnd, Queue, Settlement, TaskCommand, TaskState, Tasks};
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT, ProposeError};
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};

/// Pause before a retry without a majority, or after a change of leader.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum pause between two proposals of a former steward.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Proposes the results from the channel in batches, at most one batch per `interval`, until the
/// channel is closed.
pub(crate) async fn propose_results(
    consensus: ConsensusHandle,
    mut settlements: mpsc::Receiver<Settlement>,
    interval: Duration,
) {
    // A result that did not fit into the previous batch begins the next one.
    let mut carry_over = None;
    // Background retries for queues that may have another steward by now. They are aborted when the
    // node stops.
    let mut former_steward_tasks = JoinSet::new();

    loop {
        let first = match carry_over.take() {
            Some(first) => first,
            None => match settlements.recv().await {
                Some(first) => first,
                None => return,
            },
        };
        let next_at = Instant::now() + interval;

        // Add the results that are already waiting, as far as they fit into one log entry.
        let mut bytes = estimated_size(&first);
        let mut batch = vec![first];
        while batch.len() < Tasks::MAX_SUBMISSION {
            let Ok(settlement) = settlements.try_recv() else { break };
            bytes += estimated_size(&settlement);
            if bytes > Tasks::MAX_ENTRY {
                carry_over = Some(settlement);
                break;
            }
            batch.push(settlement);
        }

        // Forget the background tasks that have finished.
        while former_steward_tasks.try_join_next().is_some() {}

        let outcome = propose_batch(&consensus, &batch, &settlements).await;
        if let Err(ProposeError::Forbidden) = outcome {
            tracing::debug!(
                results = batch.len(),
                "steward has changed; retrying results by queue"
            );
            for queue_results in group_by_queue(batch, |task| queue_of(&consensus, task)) {
                former_steward_tasks
                    .spawn(propose_as_former_steward(consensus.clone(), queue_results));
            }
        }

        // Skips the timer if no pause is needed, because even a sleep of zero takes a millisecond.
        if Instant::now() < next_at {
            sleep_until(next_at).await;
        }
    }
}

/// Proposes a batch until it is committed or rejected; duplicates have no effect.
///
/// # Errors
///
/// [`ProposeError::Forbidden`] if the leader considers another node the steward of a queue.
async fn propose_batch(
    consensus: &ConsensusHandle,
    batch: &[Settlement],
    receiver: &mpsc::Receiver<Settlement>,
) -> Result<(), ProposeError> {
    // The channel closes when this node stops. We can give up then, because the next steward
    // repeats the calls and gets the results again.
    while !receiver.is_closed() {
        match propose(consensus, batch).await {
            Ok(()) => return Ok(()),
            Err(ProposeError::Forbidden) => return Err(ProposeError::Forbidden),
            Err(error) => tracing::debug!(%error, "proposing task results again"),
        }
        sleep(RETRY_INTERVAL).await;
    }

    Ok(())
}

/// Proposes the results of one queue until they are committed, or none of them is needed any more.
///
/// Normally the new steward repeats the calls and reports these results itself. But if it fails
/// first, this node may become the steward again. It would not repeat calls that it has already
/// completed, so the results must not be dropped here.
async fn propose_as_former_steward(consensus: ConsensusHandle, settlements: Vec<Settlement>) {
    let start = Instant::now();
    while propose(&consensus, &settlements).await.is_err() {
        if let Some(group) = consensus.group() {
            let is_any_pending = group.read_tasks(|state| {
                settlements
                    .iter()
                    .any(|settlement| is_pending(state.tasks(), settlement))
            });
            if !is_any_pending {
                return;
            }
        }

        // Back off: the pause grows with the time spent so far.
        sleep((start.elapsed() / 10).clamp(RETRY_INTERVAL, MAX_RETRY_INTERVAL)).await;
    }
}

/// Returns `true` if the cluster state would accept `settlement`: any end of the running attempt,
/// or a successful result of an earlier attempt.
fn is_pending(tasks: &Tasks, settlement: &Settlement) -> bool {
    let Some(task) = tasks.get(settlement.task) else {
        return false;
    };

    let is_running = matches!(task.state, TaskState::Running { .. });
    if is_running && task.attempt == settlement.attempt {
        return true;
    }

    let is_success = matches!(settlement.end, AttemptEnd::Done { .. });
    is_success && !task.is_over()
}

/// Proposes a batch once. A rejection by the cluster state counts as `Ok`, because trying again
/// would not help.
async fn propose(consensus: &ConsensusHandle, batch: &[Settlement]) -> Result<(), ProposeError> {
    let group = consensus.group().ok_or(ProposeError::NoLeader)?;
    let idempotency_key = None;
    match group
        .propose(TaskCommand::Settle(batch.to_vec()), idempotency_key, PROPOSE_TIMEOUT)
        .await
    {
        Err(error @ (ProposeError::Refused(_) | ProposeError::TooLarge { .. })) => {
            tracing::warn!(%error, "task results were rejected");
            Ok(())
        }
        result => result.map(drop),
    }
}

/// Groups settlements by queue, so that a queue with another steward delays no other queue.
fn group_by_queue(
    batch: Vec<Settlement>,
    queue_of: impl Fn(u64) -> Option<Queue>,
) -> impl Iterator<Item = Vec<Settlement>> {
    let mut queues: BTreeMap<Option<Queue>, Vec<Settlement>> = BTreeMap::new();
    for settlement in batch {
        queues.entry(queue_of(settlement.task)).or_default().push(settlement);
    }

    queues.into_values()
}

fn queue_of(consensus: &ConsensusHandle, task: u64) -> Option<Queue> {
    consensus
        .group()?
        .read_tasks(|state| Some(state.tasks().get(task)?.spec.queue.clone()))
}

/// Returns the approximate size in the log, in bytes.
fn estimated_size(settlement: &Settlement) -> usize {
    /// Size of the numbers and the agent name.
    const OVERHEAD_BYTES: usize = 96;

    let text_len = match &settlement.end {
        AttemptEnd::Done { value, .. } => value.size(),
        AttemptEnd::TooLong => 0,
        AttemptEnd::Failed { reason: text }
        | AttemptEnd::Lost { reason: text }
        | AttemptEnd::Late { reason: text }
        | AttemptEnd::NotStarted { reason: text }
        | AttemptEnd::Unable { reason: text } => text.len(),
    };

    text_len + OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::tasks::{ApplyContext, NewTask, TaskAssignment, TaskValue};
    use covey_types::{Name, NodeId, Wall, job::JobSpec};

    use super::*;

    #[test]
    fn end_of_an_attempt_is_pending_until_another_steward_reports_it() {
        let context = ApplyContext { clock: 1, by: NodeId([1; 32]), at: Wall(1) };
        let job = NewTask::job(&JobSpec::default(), context.by).unwrap();
        let end = |end| Settlement { task: 1, attempt: 1, agent: Name::new("a").unwrap(), end };
        let done = end(AttemptEnd::Done { value: TaskValue::Response("1".to_owned()), took_us: 1 });
        let lost = end(AttemptEnd::Lost { reason: String::new() });
        let choice = TaskAssignment { task: 1, attempt: 1, agent: done.agent.clone(), price: None };
        let mut tasks = Tasks::default();

        let pending = [
            TaskCommand::Submit(vec![NewTask { attempts: 2, ..job }]),
            TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 },
            TaskCommand::Settle(vec![lost.clone()]),
            TaskCommand::Settle(vec![done.clone()]),
        ]
        .map(|command| {
            tasks.apply(context, command, &mut Vec::new()).unwrap();
            (is_pending(&tasks, &done), is_pending(&tasks, &lost))
        });

        assert_eq!(pending, [(true, false), (true, true), (true, false), (false, false)]);
    }

    #[test]
    fn ends_are_grouped_by_queue() {
        let end = |task| Settlement {
            task,
            attempt: 1,
            agent: Name::new("a").unwrap(),
            end: AttemptEnd::Done { value: TaskValue::Response("1".to_owned()), took_us: 1 },
        };
        let queue =
            |task: u64| Queue::from_words(&[if task.is_multiple_of(2) { "even" } else { "odd" }]);

        let groups = group_by_queue((1..=4).map(end).collect(), |task| queue(task).ok());

        let tasks: Vec<Vec<u64>> =
            groups.map(|ends| ends.iter().map(|end| end.task).collect()).collect();
        assert_eq!(tasks, [[2, 4], [1, 3]]);
    }
}
