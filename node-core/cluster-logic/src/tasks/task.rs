//! Task, from submission to end.
//!
//! A submitter describes its work as a [`NewTask`], which becomes a [`Task`] once the Raft log has
//! accepted it. Each assignment to an agent is an *attempt*; after a lost attempt, the task is
//! queued again. Deadlines and delays use the *Raft clock*, the leader's time in nanoseconds that
//! log entries carry, so that all nodes agree on them.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_types::{
    agent::TaskPriority,
    credits::Credits,
    ids::{Name, NodeId},
    time::Wall,
    trace::TraceContext,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{JobSignature, Pay, Price, Queue, TaskFailure, TaskPayload, TaskValue};
use crate::request_key::RequestKey;

/// Submitted task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewTask {
    /// Agents or nodes that can do the task.
    pub queue: Queue,
    pub payload: TaskPayload,
    pub priority: TaskPriority,
    /// Time to live in milliseconds, from the commit of the submission; `None`: unlimited.
    pub ttl_ms: Option<u64>,
    /// Timeout of one attempt in milliseconds, from its start at the agent.
    pub timeout_ms: u64,
    /// Number of attempts that may be lost or late before the task fails.
    pub attempts: u32,
    /// Idempotency key of the submission; `None` once the task is accepted.
    pub key: Option<RequestKey>,
    /// Name of the client session that submitted the task, as given by its node.
    pub session: Option<Name>,
    /// Payment; `None`: unpaid.
    pub pay: Option<Pay>,
    /// Trace context of the submission.
    pub trace: Option<TraceContext>,
    /// Position of a job in its map; `None` for single jobs, and for tasks of agents.
    #[serde(default)]
    pub map: Option<MapPosition>,
    /// Signature of a job, added when its node proposes the job; `None` for tasks of agents.
    #[serde(default)]
    pub signature: Option<Box<JobSignature>>,
}

/// Position of a job in a map, which runs one command for many inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MapPosition {
    /// Id of the map: its start in milliseconds since 1970, by the clock of the submitter.
    pub id: u64,
    /// Zero-based index of the job. A later job with the same index replaces the earlier job.
    pub index: usize,
    /// Number of all jobs, including those that are not submitted yet.
    pub size: usize,
}

impl NewTask {
    /// Default timeout of an attempt: two minutes. A node stops a hanging agent after one minute
    /// by default, so the next attempt does not overlap with the previous one.
    pub const TIMEOUT_MS: u64 = 120_000;
    /// Maximum timeout of an attempt: 30 days, as long as a job may run.
    pub const MAX_TIMEOUT_MS: u64 = 30 * 24 * 60 * 60 * 1_000;
    /// Maximum time to live: a year.
    pub const MAX_TTL_MS: u64 = 365 * 24 * 60 * 60 * 1_000;
    /// Default number of attempts.
    pub const ATTEMPTS: u32 = 5;
    /// Maximum number of attempts.
    pub const MAX_ATTEMPTS: u32 = 100;
    /// Maximum length of a method, in bytes.
    pub const MAX_METHOD_LEN: usize = 64;

    /// Returns the approximate size in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        let mut size = self.queue.size() + self.payload.method().len() + self.payload.params_size();

        if let Some(signature) = &self.signature
            && let Some(template) = &signature.template
        {
            size += template.params_size();
        }

        size
    }
}

/// Accepted task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// Task as it was submitted.
    pub spec: NewTask,
    /// Submitting node.
    pub by: NodeId,
    /// Time of the submission, by the clock of that node.
    pub at: Wall,
    /// Raft clock at the acceptance, in nanoseconds.
    pub accepted: u64,
    /// Deadline by the Raft clock, in nanoseconds.
    pub expires: Option<u64>,
    /// Number of the latest attempt; 0 before the first.
    pub attempt: u32,
    /// Number of failed attempts.
    pub failures: u32,
    /// Agent that the next attempt should go to, or should avoid.
    pub prefers: Option<Preference>,
    /// Prices by attempt number, for the attempts that may still succeed. After the completion,
    /// only the price of the successful attempt is left.
    pub prices: BTreeMap<u32, Price>,
    pub state: TaskState,
    /// Agents that have reported that they cannot do this task.
    pub unable: BTreeSet<Name>,
    /// Set when the node that runs a scheduled job becomes unreachable. That node may keep running
    /// the job until this Raft clock, so no other node may start it earlier. 0 otherwise.
    pub held_until: u64,
}

/// Agent that the next attempt should go to, or should avoid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Preference {
    /// Same agent as before, as long as it runs. That agent may still be handling the task, and
    /// another agent would repeat the work.
    Same(Name),
    /// Any agent but this one, if another is available.
    Other(Name),
}

/// State of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskState {
    /// Waiting for an agent.
    Queued {
        /// Earliest next attempt, by the Raft clock.
        not_before: u64,
        /// Failure of the last attempt; `None` before the first.
        last: Option<String>,
    },
    /// Assigned to an agent.
    Running {
        agent: Name,
        /// Raft clock at the assignment.
        since: u64,
    },
    /// Ended.
    Ended {
        ending: TaskEnd,
        agent: Option<Name>,
        /// Raft clock at the end.
        at: u64,
    },
}

/// Outcome of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskEnd {
    /// Completed by the agent.
    Done {
        /// Result; `None` once evicted.
        value: Option<TaskValue>,
    },
    /// Failed without a further attempt.
    Failed(TaskFailure),
    /// Expired before completion.
    Expired,
    /// Cancelled by a user or an agent.
    Cancelled,
}

/// Sort key of a waiting task: `(priority, deadline, id)`. The highest priority comes first, then
/// the earliest deadline, then the oldest task.
pub(super) type Urgency = (Reverse<TaskPriority>, u64, u64);

impl Task {
    /// Returns `true` if `agent` handles the task, or is reserved for its next attempt.
    #[must_use]
    pub fn is_assigned_to(&self, agent: &Name) -> bool {
        match &self.state {
            TaskState::Running { agent: assignee, .. } => assignee == agent,
            TaskState::Queued { .. } => {
                matches!(&self.prefers, Some(Preference::Same(preferred)) if preferred == agent)
            }
            TaskState::Ended { .. } => false,
        }
    }

    /// Returns the Raft clock at which `attempt` was assigned to `agent`; `None` unless exactly
    /// that attempt is running.
    pub(super) fn running_since(&self, attempt: u32, agent: &Name) -> Option<u64> {
        let TaskState::Running { agent: assignee, since } = &self.state else {
            return None;
        };
        if self.attempt == attempt && assignee == agent {
            Some(*since)
        } else {
            None
        }
    }

    /// Returns the agent whose lease on the task may still be valid at `clock`. Only that agent may
    /// get the next attempt.
    pub(super) fn lease_holder(&self, clock: u64) -> Option<&Name> {
        match &self.prefers {
            Some(Preference::Same(agent)) if clock < self.held_until => Some(agent),
            _ => None,
        }
    }

    /// Returns `true` if the task waits for an agent or a node.
    #[must_use]
    pub fn is_queued(&self) -> bool {
        matches!(self.state, TaskState::Queued { .. })
    }

    /// Returns `true` if the task has ended.
    #[must_use]
    pub fn is_over(&self) -> bool {
        matches!(self.state, TaskState::Ended { .. })
    }

    /// Returns the idempotency key for calls to agents, which is unique to the task and the same in
    /// each attempt.
    #[must_use]
    pub fn call_key(&self, id: u64) -> String {
        format!("task/{id}/{}", self.at.0)
    }

    /// Returns the approximate size in bytes.
    pub(crate) fn size(&self) -> usize {
        let state_size = match &self.state {
            TaskState::Ended { ending: TaskEnd::Done { value }, .. } => {
                value.as_ref().map_or(0, TaskValue::size)
            }
            TaskState::Ended { ending: TaskEnd::Failed(failure), .. } => failure.size(),
            TaskState::Queued { last, .. } => last.as_ref().map_or(0, String::len),
            TaskState::Running { .. } | TaskState::Ended { .. } => 0,
        };

        self.spec.size() + state_size
    }

    /// Returns the most recently agreed price. A retry with the same agent reuses that price
    /// instead of holding a new auction.
    pub(super) fn last_price(&self) -> Option<Credits> {
        self.prices.values().next_back().map(|price| price.amount)
    }

    /// Returns the agreed or paid price.
    #[must_use]
    pub fn price(&self) -> Option<Credits> {
        let price = match self.state {
            TaskState::Queued { .. } => None,
            TaskState::Running { .. } => self.prices.get(&self.attempt),
            TaskState::Ended { .. } => self.prices.values().next(),
        };

        price.map(|price| price.amount)
    }

    /// Returns the key by which the task is ordered among the waiting tasks of its queue.
    pub(super) fn urgency(&self, id: u64) -> Urgency {
        (Reverse(self.spec.priority), self.expires.unwrap_or(u64::MAX), id)
    }
}
