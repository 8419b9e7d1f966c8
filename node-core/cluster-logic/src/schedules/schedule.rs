//! Schedule with its latest runs.
//!
//! The list of runs is the history that users see, and also the record of whether a run is in
//! progress. Most runs are appended in order. The exceptions are runs from an *overlay*, the
//! copy of the cluster state in which the survivor of two nodes works without a majority: they
//! arrive late, and may duplicate a run of the other node.

use std::collections::VecDeque;

use covey_types::{
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::tasks::{AloneRule, ApplyContext, NewTask, Task, TaskError, Tasks};

/// Times and task of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SchedulePlan {
    /// Cron line: minute, hour, day of the month, month, day of the week; optionally seconds first.
    pub cron: String,
    /// Name of the time zone in the IANA database.
    pub zone: String,
    pub missed: MissedRule,
    pub overlap: OverlapRule,
    /// Task that each run submits. It may have neither an idempotency key nor a payment.
    pub task: NewTask,
    /// Whether the surviving node of a two-node cluster starts runs without a majority.
    pub alone: AloneRule,
}

/// Rule for planned times that passed without a run, since no node could start one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MissedRule {
    /// The latest missed run starts as soon as a node can start it.
    #[default]
    Run,
    /// Missed runs are recorded, and do not start.
    Skip,
}

/// Rule for planned times at which the previous run has not ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum OverlapRule {
    /// The run is skipped.
    #[default]
    Skip,
    /// The run starts after the previous one; at most one run waits.
    Wait,
}

/// Schedule with its latest runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    pub plan: SchedulePlan,
    /// Node whose user added the schedule, and submits its tasks.
    pub owner: NodeId,
    /// Latest planned time that is *decided*: recorded as run, skipped or missed. For a new
    /// schedule, the time at which it was added.
    pub last: Wall,
    /// Latest runs, oldest first.
    pub runs: VecDeque<ScheduledRun>,
}

/// Run of a schedule, or consecutive planned times without a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ScheduledRun {
    /// Planned time of the run, or the latest one if this record covers several. For a run that a
    /// user started by hand, the time of the request.
    pub planned: Wall,
    /// Number of planned times that this record covers; more than 1 only if missed or skipped.
    pub count: u32,
    pub state: RunState,
    /// Submitted task.
    pub task: Option<u64>,
    /// Reason of a failure.
    pub reason: Option<Excerpt>,
}

/// State of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RunState {
    /// Waiting for the end of the previous run.
    Waiting,
    /// The task is open.
    Running,
    /// Completed.
    Done,
    /// The task failed or was cancelled, or its program reported an error.
    Failed,
    /// The planned time passed, and no node could start the run.
    Missed,
    /// The previous run had not ended at the planned time.
    Skipped,
    /// The task waits for a free computer or agent. Only views have this state: the cluster state
    /// records such a run as running.
    Queued,
}

impl SchedulePlan {
    /// Returns `true` if `node` may start runs while it is the only survivor of a two-node cluster.
    #[must_use]
    pub fn runs_alone_on(&self, node: NodeId) -> bool {
        self.alone == AloneRule::Run && self.task.queue.job().is_none_or(|job| job.permits(node))
    }

    /// Returns the approximate size in bytes.
    pub(super) fn size(&self) -> usize {
        self.cron.len() + self.zone.len() + self.task.size()
    }
}

impl Schedule {
    /// Maximum number of recorded runs, enough for a month of nightly runs.
    pub const MAX_RECORDED_RUNS: usize = 30;

    /// Returns the task of the run that is in progress, if any.
    #[must_use]
    pub fn open_task(&self) -> Option<u64> {
        self.runs.iter().find(|run| run.state == RunState::Running)?.task
    }

    /// Returns the latest runs as people see them: a run whose task has not begun is queued.
    #[must_use]
    pub fn run_views(&self, tasks: &Tasks) -> Vec<ScheduledRun> {
        let mut views = Vec::new();
        for run in &self.runs {
            let task = run.task.and_then(|task| tasks.get(task));
            let is_queued = task.is_some_and(Task::is_queued);
            let state = if is_queued { RunState::Queued } else { run.state };
            views.push(ScheduledRun { state, ..run.clone() });
        }
        views
    }

    /// Submits the schedule's task in the name of its owner, and returns the task's id.
    pub(super) fn submit(
        &self,
        context: ApplyContext,
        tasks: &mut Tasks,
    ) -> Result<u64, TaskError> {
        let previous = self.runs.iter().rev().find_map(|run| tasks.get(run.task?));
        let held_until = previous.map_or(0, |task| task.held_until);

        let as_owner = ApplyContext { by: self.owner, ..context };
        let id = tasks.submit_one(as_owner, self.plan.task.clone())?;

        // If the previous run's node was lost, that run may still be going until its lease ends at
        // `held_until`. Runs must not overlap, so the new one waits until then.
        if held_until > context.clock {
            tasks.postpone(id, held_until);
        }
        Ok(id)
    }

    /// Records a run. Consecutive missed or skipped times are merged into one entry, so that they
    /// do not push real runs out of the history.
    pub(super) fn record(&mut self, run: ScheduledRun) {
        let did_not_run = matches!(run.state, RunState::Missed | RunState::Skipped);
        match self.runs.back_mut() {
            Some(last) if did_not_run && last.state == run.state => {
                last.planned = run.planned;
                last.count = last.count.saturating_add(run.count);
            }
            _ => self.runs.push_back(run),
        }

        self.trim();
    }

    /// Records a planned time at which the previous run has not ended. At most one run waits, and
    /// only if the plan says so; all others are skipped.
    pub(super) fn record_overlap(&mut self, planned: Wall) {
        let none_waiting = self.runs.iter().all(|run| run.state != RunState::Waiting);
        let should_wait = none_waiting && self.plan.overlap == OverlapRule::Wait;

        let state = if should_wait {
            RunState::Waiting
        } else {
            RunState::Skipped
        };
        self.record(ScheduledRun::new(planned, state));
    }

    /// Merges a run that was decided in an overlay, unless it is recorded already. Returns the
    /// event to publish if the run failed or was missed.
    pub(super) fn enter(
        &mut self,
        name: &Name,
        run: ScheduledRun,
        tasks: &mut Tasks,
        clock: u64,
    ) -> Option<EventKind> {
        let is_admitted = match run.task {
            Some(task) => self.admit_with_task(task, run.planned, tasks, clock),
            None => self.admit_without_task(&run),
        };
        if !is_admitted {
            return None;
        }

        let event = run.event(name);

        // The run may be older than recorded runs, so it is inserted by its planned time.
        let previous = self.runs.iter().rposition(|recorded| recorded.planned <= run.planned);
        self.runs.insert(previous.map_or(0, |index| index + 1), run);
        self.trim();

        event
    }

    /// Returns whether to record an overlay's run that has submitted `task`, and removes any record
    /// that this run replaces.
    ///
    /// Both nodes may have decided the same planned time. The run whose task has not started is
    /// then discarded; if both have started, both are kept.
    fn admit_with_task(&mut self, task: u64, planned: Wall, tasks: &mut Tasks, clock: u64) -> bool {
        let is_known = self.runs.iter().any(|recorded| recorded.task == Some(task));
        let belongs_to_schedule = tasks
            .get(task)
            .is_some_and(|task| task.spec.queue == self.plan.task.queue);
        if is_known || !belongs_to_schedule {
            return false;
        }

        let Some(rival) = self.runs.iter().position(|recorded| recorded.planned == planned) else {
            return true;
        };
        let Some(rival_task) = self.runs.get(rival).and_then(|recorded| recorded.task) else {
            // The other node started nothing at this time, so the real run replaces its record.
            self.runs.remove(rival);
            return true;
        };

        if is_unstarted(tasks, rival_task) {
            self.runs.remove(rival);
            tasks.discard(rival_task, clock);
        } else if is_unstarted(tasks, task) {
            tasks.discard(task, clock);
            return false;
        }
        true
    }

    /// Like `admit_with_task`, for an overlay's record that has no task, such as a missed run.
    fn admit_without_task(&mut self, run: &ScheduledRun) -> bool {
        let is_decided = run.planned <= self.last;
        if is_decided || run.state == RunState::Running {
            return false;
        }

        if let Some(last) = self.runs.back()
            && last.task.is_none()
            && last.state == run.state
        {
            // The overlay has added further times to the last record, so its version replaces ours.
            self.runs.pop_back();
        }
        true
    }

    /// Drops the oldest record beyond [`Self::MAX_RECORDED_RUNS`].
    fn trim(&mut self) {
        if self.runs.len() <= Self::MAX_RECORDED_RUNS {
            return;
        }

        // The records of running and waiting runs must stay, or a second run would start.
        let oldest_ended = self
            .runs
            .iter()
            .position(|run| !matches!(run.state, RunState::Running | RunState::Waiting));
        self.runs.remove(oldest_ended.unwrap_or_default());
    }

    /// Removes the waiting run, and returns its planned time.
    pub(super) fn take_waiting(&mut self) -> Option<Wall> {
        let index = self.runs.iter().position(|run| run.state == RunState::Waiting)?;
        self.runs.remove(index).map(|run| run.planned)
    }
}

impl ScheduledRun {
    pub(super) fn new(planned: Wall, state: RunState) -> Self {
        Self { planned, count: 1, state, task: None, reason: None }
    }

    /// Returns the event for a run of the schedule `name` that was missed or has failed.
    fn event(&self, name: &Name) -> Option<EventKind> {
        let Self { planned, count, task, .. } = *self;
        if self.state == RunState::Missed {
            return Some(EventKind::ScheduleMissed { schedule: name.clone(), planned, count });
        }

        let reason = self.reason.clone()?;
        Some(EventKind::ScheduleFailed { schedule: name.clone(), planned, task, reason })
    }
}

/// Whether the task exists, and has never been attempted.
fn is_unstarted(tasks: &Tasks, id: u64) -> bool {
    tasks.get(id).is_some_and(|task| task.attempt == 0)
}
