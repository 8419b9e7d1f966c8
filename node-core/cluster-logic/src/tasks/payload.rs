//! Work of a task, and its outcome.
//!
//! A task is either a call to an agent, or a job: a command that a node runs. Both pass through the
//! same queues and attempts. Payloads and results are part of the replicated state, so each type
//! reports its size, which counts towards the bounds of [`Tasks`].

use covey_types::{
    job::{JobResult, JobSpec, binary},
    json,
};
use serde::{Deserialize, Serialize};

use super::Tasks;

/// Work of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskPayload {
    /// Call to an agent.
    Call {
        method: String,
        /// Parameters as JSON; empty if there are none. Cleared when the task ends, to save space.
        params: String,
    },
    /// Command that a node runs. The timeout is stored in the task instead, so that jobs which
    /// differ only in their timeouts are equal.
    Job(#[serde(with = "binary::spec")] Box<JobSpec>),
}

/// Result of a completed task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskValue {
    /// Response of an agent, as JSON.
    Response(String),
    /// Result of a job whose program has exited, successfully or not.
    Job(#[serde(with = "binary::result")] Box<JobResult>),
}

/// Reason why a task failed and gets no further attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum TaskFailure {
    /// The agent or node reported an error that another attempt would repeat.
    #[error("{reason}")]
    Rejected { reason: String },
    /// The work was done, but its result exceeds [`Tasks::MAX_TEXT`].
    #[error("a result of more than {} bytes", Tasks::MAX_TEXT)]
    ResultTooLong,
    /// All attempts were lost, late or invalid.
    #[error("{failures} attempts failed, the last: {last}")]
    OutOfAttempts {
        failures: u32,
        /// Reason why the last attempt failed.
        last: String,
    },
    /// The job was started while its node had no majority, and the other node gave the same id to
    /// another task meanwhile. See `overlay_tasks.rs`.
    #[error("the other computer gave its number to another job")]
    Renumbered,
}

impl TaskPayload {
    /// Returns the specification of a job; `None` for a call.
    #[must_use]
    pub fn job(&self) -> Option<&JobSpec> {
        match self {
            Self::Call { .. } => None,
            Self::Job(spec) => Some(spec),
        }
    }

    /// Returns the method name to show in task lists, which is `run` for a job.
    #[must_use]
    pub fn method(&self) -> &str {
        match self {
            Self::Call { method, .. } => method,
            Self::Job(_) => "run",
        }
    }

    /// Returns the approximate size of the parameters or the specification, in bytes.
    pub(super) fn params_size(&self) -> usize {
        match self {
            Self::Call { params, .. } => params.len(),
            Self::Job(spec) => spec.size(),
        }
    }
}

impl TaskValue {
    /// Returns the approximate size in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        match self {
            Self::Response(json) => json.len(),
            Self::Job(result) => result.size(),
        }
    }

    /// Returns the value for a view; `None` if a job's result cannot be serialized.
    pub(super) fn to_json(&self) -> Option<serde_json::Value> {
        match self {
            Self::Response(json) => Some(json::for_reply(json)),
            Self::Job(result) => serde_json::to_value(result).ok(),
        }
    }
}

#[cfg(test)]
impl TaskValue {
    /// Returns the result of a job with the given fields, on any node.
    pub(crate) fn of_job(fields: &str) -> Self {
        let mut result: serde_json::Value = serde_json::from_str(fields).unwrap();
        result["node"] = covey_types::ids::NodeId([1; 32]).to_string().into();
        result["took_ms"] = 1.into();
        Self::Job(serde_json::from_value(result).unwrap())
    }
}

impl TaskFailure {
    /// Returns the approximate size in bytes.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Rejected { reason: text } | Self::OutOfAttempts { last: text, .. } => text.len(),
            Self::ResultTooLong | Self::Renumbered => 0,
        }
    }
}
