//! Commands of tasks and their responses.
//!
//! These commands are the entries of the Raft log that change [`Tasks`]. Users and agents submit
//! and cancel tasks. The *steward* of a queue, the node that currently dispatches it, proposes
//! assignments and expiries, and reports the end of each attempt as a [`Settlement`].

use covey_types::{
    credits::Credits,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{NewTask, OverlayTasks, Queue, StrategyKind, TaskValue, Tasks};

/// Command that changes tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskCommand {
    /// Submits tasks: either all are accepted, or none.
    Submit(Vec<NewTask>),
    /// Assigns tasks to agents. Assignments that no longer fit the state are skipped, so the
    /// steward looks at the state afterwards to see which attempts have started.
    Assign {
        choices: Vec<TaskAssignment>,
        /// Maximum number of tasks in flight at one agent, over all queues.
        max_in_flight: u32,
    },
    /// Reports the ends of attempts; repeated and outdated reports have no effect.
    Settle(Vec<Settlement>),
    /// Cancels tasks of any submitter.
    Cancel(Vec<u64>),
    /// Cancels tasks that the proposing node submitted.
    Withdraw {
        /// Task ids: either all are cancelled, or none.
        tasks: Vec<u64>,
        /// Client session that submitted the tasks; `None` for any client of the node.
        session: Option<Name>,
    },
    /// Expires the tasks whose deadline has passed.
    Expire(Vec<u64>),
    /// Sets the selection strategy.
    SetStrategy {
        /// Affected queue; `None`: default of all queues.
        queue: Option<Queue>,
        /// New strategy; `None` restores the default.
        strategy: Option<StrategyKind>,
    },
    /// Adds the tasks that the proposing node accepted or ran while it had no majority. The node
    /// kept them in its *overlay*, a private copy of the state. Repeating this has no effect.
    MergeOverlay(OverlayTasks),
}

impl TaskCommand {
    /// Returns `true` if the command may end tasks.
    #[must_use]
    pub const fn ends_tasks(&self) -> bool {
        matches!(
            self,
            Self::Settle(_)
                | Self::Cancel(_)
                | Self::Withdraw { .. }
                | Self::Expire(_)
                | Self::MergeOverlay(_)
        )
    }

    /// Returns the tasks that the command may end.
    pub(crate) fn ending_tasks(&self) -> Vec<u64> {
        match self {
            Self::Settle(ends) => ends.iter().map(|end| end.task).collect(),
            Self::Cancel(tasks) | Self::Withdraw { tasks, .. } | Self::Expire(tasks) => {
                tasks.clone()
            }
            Self::MergeOverlay(overlay_tasks) => overlay_tasks.tasks.keys().copied().collect(),
            Self::Submit(_) | Self::Assign { .. } | Self::SetStrategy { .. } => Vec::new(),
        }
    }
}

/// Assignment of a task to an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskAssignment {
    pub task: u64,
    /// Attempt number: the previous number plus one.
    pub attempt: u32,
    pub agent: Name,
    /// Price of the attempt; `None` for an unpaid task.
    pub price: Option<Price>,
}

/// Price of a successful attempt, and its payee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    /// Node on which the agent ran when it got the task. That node's owner is paid.
    pub to: NodeId,
    /// Amount in credits.
    pub amount: Credits,
}

/// Report that an attempt has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settlement {
    pub task: u64,
    pub attempt: u32,
    pub agent: Name,
    pub end: AttemptEnd,
}

/// Outcome of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttemptEnd {
    /// The agent completed the task.
    Done {
        value: TaskValue,
        /// Duration in microseconds.
        took_us: u64,
    },
    /// The agent rejected the task: no other agent is asked.
    Failed { reason: String },
    /// The agent stopped before it responded: another agent is asked next.
    Lost { reason: String },
    /// No response arrived, but the agent may still be working on the task. The same agent is asked
    /// again, as long as it is running.
    Late { reason: String },
    /// The agent did not start the task: no attempt is counted.
    NotStarted { reason: String },
    /// The agent cannot do the task, such as a node without the program of a job: no attempt is
    /// counted, and the agent is asked again only after all others.
    Unable { reason: String },
    /// The agent completed the task, with a result above [`Tasks::MAX_TEXT`].
    TooLong,
}

impl AttemptEnd {
    /// Replaces a result above [`Tasks::MAX_TEXT`] by a failure, and shortens a long reason. The
    /// state machine would do the same, so the oversized text need not go into the log.
    #[must_use]
    pub fn bounded(self) -> Self {
        match self {
            Self::Done { value, .. } if value.size() > Tasks::MAX_TEXT => Self::TooLong,
            end @ (Self::Done { .. } | Self::TooLong) => end,
            Self::Failed { reason } => Self::Failed { reason: shorten(reason) },
            Self::Lost { reason } => Self::Lost { reason: shorten(reason) },
            Self::Late { reason } => Self::Late { reason: shorten(reason) },
            Self::NotStarted { reason } => Self::NotStarted { reason: shorten(reason) },
            Self::Unable { reason } => Self::Unable { reason: shorten(reason) },
        }
    }
}

/// Maximum length of a reason, in bytes: a few lines.
const MAX_REASON_LEN: usize = 512;

/// Cuts a reason down to `MAX_REASON_LEN` bytes, without splitting a character.
pub(super) fn shorten(mut reason: String) -> String {
    reason.truncate(reason.floor_char_boundary(MAX_REASON_LEN));
    reason
}

/// Response to a task command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskResponse {
    /// Ids of the accepted tasks in the order of submission, as `(first id, count)` ranges. A task
    /// that was submitted before under the same idempotency key has its earlier id.
    Submitted(Vec<(u64, u32)>),
    /// Number of attempts that started or ended.
    AttemptsChanged(u32),
    /// Ids of the cancelled tasks.
    Cancelled(Vec<u64>),
    /// The strategy was set.
    StrategySet,
}

impl TaskResponse {
    /// Returns the response to a submission with these task ids.
    #[must_use]
    pub fn submitted(ids: &[u64]) -> Self {
        let mut id_ranges: Vec<(u64, u32)> = Vec::new();
        for id in ids {
            match id_ranges.last_mut() {
                // An id that directly follows the last range extends it.
                Some((first, count)) if first.saturating_add(u64::from(*count)) == *id => {
                    *count += 1;
                }
                _ => id_ranges.push((*id, 1)),
            }
        }

        Self::Submitted(id_ranges)
    }

    /// Returns the ids of submitted or cancelled tasks.
    #[must_use]
    pub fn ids(&self) -> Vec<u64> {
        match self {
            Self::Submitted(id_ranges) => id_ranges
                .iter()
                .flat_map(|(first, count)| *first..first.saturating_add(u64::from(*count)))
                .collect(),
            Self::Cancelled(ids) => ids.clone(),
            Self::AttemptsChanged(_) | Self::StrategySet => Vec::new(),
        }
    }
}

/// Describes the values that a field of [`NewTask`] may have.
fn valid_range(field: &str) -> String {
    match field {
        "method" => format!("1 to {} bytes long", NewTask::MAX_METHOD_LEN),
        "params" => format!("at most {} bytes long", Tasks::MAX_TEXT),
        "timeout_ms" => format!("from 1 to {}", NewTask::MAX_TIMEOUT_MS),
        "attempts" => format!("from 1 to {}", NewTask::MAX_ATTEMPTS),
        "ttl_ms" => format!("from 1 to {}", NewTask::MAX_TTL_MS),
        "pay" => "more than 0".to_owned(),
        _ => "valid for its kind and its submitter".to_owned(),
    }
}

/// Error of a task command; nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum TaskError {
    /// Too few or too many tasks in one submission.
    #[error("a request submits 1 to {capacity} tasks, not {count}")]
    Count {
        count: usize,
        /// Maximum number.
        capacity: usize,
    },
    /// The submission is too large: store large data elsewhere, and submit a reference.
    #[error("the request has {bytes} bytes, and the limit is {capacity}")]
    TooLarge {
        bytes: usize,
        /// Maximum size.
        capacity: usize,
    },
    /// Too many tasks are open: wait until some end.
    #[error("the limit of {capacity} open tasks is reached")]
    Full {
        /// Maximum number of open tasks.
        capacity: usize,
    },
    /// The open tasks take too much space: wait until some end.
    #[error("open tasks already use all of their {capacity} bytes")]
    OutOfSpace {
        /// Maximum size of all open tasks.
        capacity: usize,
    },
    /// A field of a task is out of range.
    #[error("the field {field} of a task must be {}", valid_range(field))]
    InvalidField { field: String },
    /// No task with this id was ever accepted.
    #[error("there is no task {task}")]
    UnknownTask { task: u64 },
    /// The result was evicted: each queue retains only its latest results.
    #[error("task {task} has ended, and its result is no longer stored")]
    Evicted { task: u64 },
    /// Another session submitted the task: only that session or an admin may cancel the task.
    #[error("task {task} belongs to another session")]
    NotSubmitter { task: u64 },
    /// Only queues with the auction strategy accept paid tasks.
    #[error("the queue {queue} uses the strategy {strategy}, and only auctions pay for tasks")]
    NotByAuction {
        #[ts(type = "string")]
        queue: Queue,
        strategy: StrategyKind,
    },
    /// The queue has open paid tasks, which require the auction strategy: wait for their end,
    /// or cancel them.
    #[error("{tasks} open tasks of {queue} pay, which requires the strategy auction")]
    PaysByAuction {
        #[ts(type = "string")]
        queue: Queue,
        tasks: u32,
    },
    /// Too many queues have their own strategy: restore the default of some.
    #[error("the limit of {capacity} queues with their own strategy is reached")]
    TooManyQueues {
        /// Maximum number of such queues.
        capacity: usize,
    },
}
