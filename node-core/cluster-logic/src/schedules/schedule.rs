//! Schedule with its latest runs.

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
    /// Task of each run, without key and payment.
    pub task: NewTask,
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
    /// Latest decided planned time; at first, the time of the addition.
    pub last: Wall,
    /// Latest runs, oldest first.
    pub runs: VecDeque<ScheduledRun>,
}

/// Run of a schedule, or consecutive planned times without a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ScheduledRun {
    /// Planned time, the latest of several; for a run that a user requested, the time of the
    /// request.
    pub planned: Wall,
    /// Number of planned times.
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
    /// Returns `true` if `node` starts runs without a majority, as the survivor of two.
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

    /// Returns the open task.
    #[must_use]
    pub fn open_task(&self) -> Option<u64> {
        self.runs.iter().find(|run| run.state == RunState::Running)?.task
    }

    /// Returns the latest runs as people see them: a run whose task has not begun is queued.
    #[must_use]
    pub fn run_views(&self, tasks: &Tasks) -> Vec<ScheduledRun> {
        let view = |run: &ScheduledRun| {
            let task = run.task.and_then(|task| tasks.get(task));
            let state =
                if task.is_some_and(Task::is_queued) { RunState::Queued } else { run.state };
            ScheduledRun { state, ..run.clone() }
        };
        self.runs.iter().map(view).collect()
    }

    /// Submits the task as the owner, and returns the id.
    pub(super) fn submit(
        &self,
        context: ApplyContext,
        tasks: &mut Tasks,
    ) -> Result<u64, TaskError> {
        let previous = self.runs.iter().rev().find_map(|run| tasks.get(run.task?));
        let held_until = previous.map_or(0, |task| task.held_until);
        let id =
            tasks.submit_one(ApplyContext { by: self.owner, ..context }, self.plan.task.clone())?;
        // The previous run was abandoned, and may continue on a lost node until its lease ends.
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
            Some(_) | None => self.runs.push_back(run),
        }
        self.trim();
    }

    /// Records a run that was decided in an overlay, unless it is recorded already. Returns the
    /// event to publish if the run failed or was missed.
    pub(super) fn enter(
        &mut self,
        name: &Name,
        run: ScheduledRun,
        tasks: &mut Tasks,
        clock: u64,
    ) -> Option<EventKind> {
        if let Some(task) = run.task {
            let belongs_to_schedule = |task: &Task| task.spec.queue == self.plan.task.queue;
            let is_known = self.runs.iter().any(|recorded_run| recorded_run.task == run.task);
            if is_known || !tasks.get(task).is_some_and(belongs_to_schedule) {
                return None;
            }
            // Both nodes may have decided the same planned time. The run whose task has not started
            // is discarded; if both have started, both are kept.
            if let Some(index) =
                self.runs.iter().position(|recorded_run| recorded_run.planned == run.planned)
            {
                let is_unstarted = |task| tasks.get(task).is_some_and(|task| task.attempt == 0);
                let rival_task = self.runs.get(index).and_then(|recorded_run| recorded_run.task);
                if rival_task.is_none_or(is_unstarted) {
                    self.runs.remove(index);
                    rival_task.into_iter().for_each(|rival_task| tasks.discard(rival_task, clock));
                } else if is_unstarted(task) {
                    tasks.discard(task, clock);
                    return None;
                }
            }
        } else if run.planned <= self.last || run.state == RunState::Running {
            return None;
        } else if self
            .runs
            .back()
            .is_some_and(|last| last.task.is_none() && last.state == run.state)
        {
            // The overlay has added further times to the last record, so its version replaces ours.
            self.runs.pop_back();
        }
        let ScheduledRun { planned, count, task, .. } = run;
        let schedule = name.clone();
        let event = match (run.state, run.reason.clone()) {
            (RunState::Missed, _) => Some(EventKind::ScheduleMissed { schedule, planned, count }),
            (_, Some(reason)) => {
                Some(EventKind::ScheduleFailed { schedule, planned, task, reason })
            }
            (_, None) => None,
        };
        let previous_index =
            self.runs.iter().rposition(|recorded_run| recorded_run.planned <= planned);
        self.runs.insert(previous_index.map_or(0, |index| index + 1), run);
        self.trim();
        event
    }

    /// Drops the oldest record beyond [`Self::MAX_RECORDED_RUNS`].
    fn trim(&mut self) {
        if self.runs.len() > Self::MAX_RECORDED_RUNS {
            // The records of running and waiting runs must stay, or a second run would start.
            let is_open =
                |run: &ScheduledRun| matches!(run.state, RunState::Running | RunState::Waiting);
            let oldest = self.runs.iter().position(|run| !is_open(run));
            self.runs.remove(oldest.unwrap_or_default());
        }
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
}
