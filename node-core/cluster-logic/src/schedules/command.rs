//! Commands of schedules, and their responses.
//!
//! Users add, change, start and remove schedules. One member, the *steward*, watches the clock and
//! *decides* each planned time as a run or a miss. Its commands name the latest decided time that
//! it knows, and fail if that is out of date. So two stewards cannot decide the same time twice.
//!
//! An *overlay* is the copy of the cluster state in which the survivor of two nodes runs schedules
//! while there is no majority.

use covey_types::{ids::Name, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{SchedulePlan, ScheduledRun};

/// Command that changes schedules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScheduleCommand {
    /// Adds a schedule.
    Add {
        name: Name,
        plan: Box<SchedulePlan>,
        /// Time of the request; planned times up to it do not run.
        after: Wall,
    },
    /// Removes a schedule; its open task continues.
    Remove { name: Name },
    /// Submits the task at once, in addition to the planned times.
    Start { name: Name },
    /// Submits the task for a planned time.
    Run {
        name: Name,
        /// Latest decided time, as known to the steward.
        after: Wall,
        planned: Wall,
    },
    /// Records planned times that passed without a run.
    Miss {
        name: Name,
        /// Latest decided time, as known to the steward.
        after: Wall,
        /// Latest of the passed times.
        planned: Wall,
        /// Number of the passed times.
        count: u32,
    },
    /// Records the runs that the proposing node decided in its overlay, without a majority. Their
    /// tasks must have been merged first. A repetition has no effect.
    MergeOverlay {
        name: Name,
        /// Plan of the schedule, if it was added in the overlay. This plan replaces a different
        /// plan under the same name.
        added: Option<Box<SchedulePlan>>,
        /// Latest decided time in the overlay.
        last: Wall,
        runs: Vec<ScheduledRun>,
    },
    /// Corrects the latest decided time after a wrong clock.
    Realign {
        name: Name,
        /// Latest decided time, as known to the steward.
        after: Wall,
        /// Time up to which planned times count as decided from now on.
        last: Wall,
    },
    /// Replaces the plan of a schedule, and keeps its runs. The proposing node becomes the owner.
    Change {
        name: Name,
        plan: Box<SchedulePlan>,
        /// Time of the request; planned times up to it do not run.
        after: Wall,
    },
}

impl ScheduleCommand {
    /// Returns `true` for the commands by which the steward decides planned times.
    #[must_use]
    pub const fn is_planned(&self) -> bool {
        matches!(self, Self::Run { .. } | Self::Miss { .. } | Self::Realign { .. })
    }
}

/// Response to a schedule command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScheduleResponse {
    /// The schedule was changed.
    Done,
    /// The requested run has started.
    Started { task: u64 },
}

/// Error of a schedule command; nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum ScheduleError {
    /// A schedule has the name: remove that schedule first, or choose another name.
    #[error("a schedule named {name} already exists")]
    Exists { name: Name },
    /// No schedule has the name.
    #[error("there is no schedule {name}")]
    Unknown { name: Name },
    /// The schedule changed in the meantime: read the latest decided time again.
    #[error("the latest run of {name} changed in the meantime")]
    Decided { name: Name },
    /// The previous run has not ended: wait for the task, or cancel the task.
    #[error("the previous run of {name} has not ended: task {task}")]
    Running { name: Name, task: u64 },
    /// The task is invalid, or too many tasks are open.
    #[error("the task was rejected: {reason}")]
    Rejected { reason: String },
    /// The schedule is too large: store large data elsewhere.
    #[error("the schedule has {bytes} bytes, and the limit is {capacity}")]
    TooLarge {
        bytes: usize,
        /// Maximum size.
        capacity: usize,
    },
    /// Too many schedules exist: remove some.
    #[error("the limit of {capacity} schedules is reached")]
    Full {
        /// Maximum number of schedules.
        capacity: usize,
    },
}
