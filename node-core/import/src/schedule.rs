//! Schedules, in the form in which they are written in a file.
//!
//! At the times of its cron line, a schedule either runs a command (a *job*) or calls a method of
//! an agent (a *task*). The same types serve for the import and for the export.

use covey_cluster_logic::{
    schedules::{AloneRule, MissedRule, OverlapRule},
    tasks::NewTask,
};
use covey_types::{Name, agent::TaskPriority, job::JobSpec};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

/// Schedule of a file. Its work is either a job or a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ImportedSchedule {
    pub name: Name,
    /// Cron line: minute, hour, day of the month, month, day of the week; optionally seconds first.
    pub cron: String,
    /// Name of the time zone. With `None`, an existing schedule keeps its zone, and a new schedule
    /// gets the zone of the computer that applies the file.
    pub zone: Option<String>,
    #[serde(default)]
    pub missed: MissedRule,
    #[serde(default)]
    pub overlap: OverlapRule,
    #[serde(default)]
    pub alone: AloneRule,
    /// Name of the computer that runs the job; `None`: the least busy one.
    pub on: Option<String>,
    /// The command to run. Its `node` must be unset, because a file names the computer with `on`.
    pub job: Option<JobSpec>,
    pub task: Option<ImportedTask>,
}

/// Task that a schedule submits to an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct ImportedTask {
    /// Capabilities that the agent must have, sorted.
    pub capabilities: Vec<String>,
    pub method: String,
    #[ts(type = "unknown")]
    pub params: Value,
    pub priority: TaskPriority,
    /// Time until an unfinished task expires, in milliseconds; `None`: never.
    pub ttl_ms: Option<u64>,
    /// Timeout of one attempt, in milliseconds.
    pub timeout_ms: u64,
    pub attempts: u32,
}

impl Default for ImportedTask {
    fn default() -> Self {
        Self {
            capabilities: Vec::new(),
            method: String::new(),
            params: Value::Null,
            priority: TaskPriority::default(),
            ttl_ms: None,
            timeout_ms: NewTask::TIMEOUT_MS,
            attempts: NewTask::ATTEMPTS,
        }
    }
}

impl ImportedSchedule {
    /// Checks that the schedule has one kind of work.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        match (&self.job, &self.task) {
            (Some(job), None) if job.command.is_empty() => Err("the job needs a `command`"),
            (Some(job), None) if job.node.is_some() => Err("name the computer with `on`"),
            (None, Some(_)) if self.on.is_some() => Err("`on` needs a `job`"),
            (Some(_), None) | (None, Some(_)) => Ok(()),
            (Some(_), Some(_)) | (None, None) => Err("expected either `job` or `task`"),
        }
    }
}
