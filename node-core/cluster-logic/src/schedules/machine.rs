//! State machine of all schedules.
//!
//! This machine reads neither a clock nor a cron line. One member, the *steward*, proposes each
//! planned time when it is due. The machine accepts each time only once, after which it is
//! *decided*. It submits the task in the same log entry, and later records how the task ended.
//!
//! Without a majority, the survivor of two nodes runs schedules in an *overlay*, its own copy of
//! the cluster state. Those runs are merged here when the majority is back.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

use super::{
    RunState, Schedule, ScheduleCommand, ScheduleError, SchedulePlan, ScheduleResponse,
    ScheduledRun,
};
use crate::tasks::{ApplyContext, Task, Tasks};

/// Schedules of the cluster, with their latest runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedules {
    schedules: BTreeMap<Name, Schedule>,
    /// Name of the schedule for each submitted task that has not ended yet, by task id.
    open: BTreeMap<u64, Name>,
    /// Counter that grows with every change, so that the steward can tell when to look again.
    changes: u64,
}

impl Schedules {
    /// Maximum number of schedules.
    pub const CAPACITY: usize = 500;
    /// Maximum size of a schedule in bytes: all schedules take at most 8 MB of a Raft snapshot.
    pub const MAX_SIZE: usize = 16 << 10;
    /// Key that determines the steward.
    pub const STEWARD_KEY: &str = "schedules";

    /// Applies a command. Runs are submitted to `tasks`, and events appended to `events`.
    ///
    /// # Errors
    ///
    /// See [`ScheduleError`].
    pub fn apply(
        &mut self,
        context: ApplyContext,
        command: ScheduleCommand,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) -> Result<ScheduleResponse, ScheduleError> {
        let mut response = ScheduleResponse::Done;
        match command {
            ScheduleCommand::Add { name, plan, after } => {
                self.check_new(&name, &plan, tasks)?;
                let schedule =
                    Schedule { plan: *plan, owner: context.by, last: after, runs: VecDeque::new() };
                self.schedules.insert(name, schedule);
            }
            ScheduleCommand::Remove { name } => {
                if self.schedules.remove(&name).is_none() {
                    return Err(ScheduleError::Unknown { name });
                }
                self.open.retain(|_, schedule| *schedule != name);
            }
            ScheduleCommand::Start { name } => {
                let task = self.start_now(name, context, tasks)?;
                response = ScheduleResponse::Started { task };
            }
            ScheduleCommand::Run { name, after, planned } => {
                let schedule = self.mark_decided(&name, after, planned)?;
                if schedule.open_task().is_none() {
                    self.start_run(name, planned, context, tasks, events);
                } else {
                    schedule.record_overlap(planned);
                }
            }
            ScheduleCommand::Miss { name, after, planned, count } => {
                let schedule = self.mark_decided(&name, after, planned)?;
                schedule
                    .record(ScheduledRun { count, ..ScheduledRun::new(planned, RunState::Missed) });
                events.push(EventKind::ScheduleMissed { schedule: name, planned, count });
            }
            ScheduleCommand::MergeOverlay { name, added, last, runs } => {
                if let Some(plan) = added {
                    self.replace(context, &name, *plan, tasks)?;
                }
                self.merge_runs(&name, runs, last, context.clock, tasks, events)?;

                // The task of a merged run may have ended already.
                self.settle(context, tasks, events);
            }
            ScheduleCommand::Realign { name, after, last } => self.realign(name, after, last)?,
            ScheduleCommand::Change { name, plan, after } => {
                self.change(&name, *plan, context.by, after, tasks)?;
            }
        }

        self.changes += 1;
        Ok(response)
    }

    /// Records the results of tasks that have ended, and starts the runs that waited for them.
    pub fn settle(
        &mut self,
        context: ApplyContext,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) {
        let ended_tasks: Vec<u64> = self
            .open
            .keys()
            .copied()
            .filter(|task| tasks.get(*task).is_none_or(Task::is_over))
            .collect();

        for task in ended_tasks {
            let Some(name) = self.open.remove(&task) else { continue };
            let Some(schedule) = self.schedules.get_mut(&name) else {
                continue;
            };

            let reason = tasks.get(task).and_then(Task::failure);
            if let Some(run) = schedule.runs.iter_mut().find(|run| run.task == Some(task)) {
                run.state = if reason.is_some() {
                    RunState::Failed
                } else {
                    RunState::Done
                };
                run.reason.clone_from(&reason);
                if let Some(reason) = reason {
                    events.push(EventKind::ScheduleFailed {
                        schedule: name.clone(),
                        planned: run.planned,
                        task: Some(task),
                        reason,
                    });
                }
            }
            self.changes += 1;

            if schedule.open_task().is_none()
                && let Some(planned) = schedule.take_waiting()
            {
                self.start_run(name, planned, context, tasks, events);
            }
        }
    }

    /// Returns a schedule.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<&Schedule> {
        self.schedules.get(name)
    }

    /// Returns the schedule whose run is the open task `task`.
    pub(crate) fn schedule_of_task(&self, task: u64) -> Option<&Schedule> {
        self.get(self.open.get(&task)?)
    }

    /// Iterates over the schedules by name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Name, &Schedule)> {
        self.schedules.iter()
    }

    /// Returns the number of changes so far, which serves as the version of the schedules.
    #[must_use]
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Starts a run at the request of a user, and returns its task. Unlike for a planned run, a
    /// rejection is returned to the user instead of being recorded.
    fn start_now(
        &mut self,
        name: Name,
        context: ApplyContext,
        tasks: &mut Tasks,
    ) -> Result<u64, ScheduleError> {
        let schedule = self.get_mut(&name)?;
        if let Some(task) = schedule.open_task() {
            return Err(ScheduleError::Running { name, task });
        }

        let task = schedule
            .submit(context, tasks)
            .map_err(|error| ScheduleError::Rejected { reason: error.to_string() })?;

        let run = ScheduledRun::new(context.at, RunState::Running);
        schedule.record(ScheduledRun { task: Some(task), ..run });
        self.open.insert(task, name);
        Ok(task)
    }

    /// Records the runs that an overlay has decided up to the time `last`.
    fn merge_runs(
        &mut self,
        name: &Name,
        runs: Vec<ScheduledRun>,
        last: Wall,
        clock: u64,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) -> Result<(), ScheduleError> {
        let Some(schedule) = self.schedules.get_mut(name) else {
            return Err(ScheduleError::Unknown { name: name.clone() });
        };

        for run in runs {
            events.extend(schedule.enter(name, run, tasks, clock));
        }
        schedule.last = schedule.last.max(last);

        // Track the tasks of the merged runs, so that `settle` notices when they end.
        for run in &schedule.runs {
            if run.state == RunState::Running
                && let Some(task) = run.task
            {
                self.open.insert(task, name.clone());
            }
        }
        Ok(())
    }

    /// Corrects the latest decided time, if that time is still `after`.
    fn realign(&mut self, name: Name, after: Wall, last: Wall) -> Result<(), ScheduleError> {
        let schedule = self.get_mut(&name)?;
        if after != schedule.last {
            return Err(ScheduleError::Decided { name });
        }

        schedule.last = last;
        // Planned times after the corrected time lie in the future, so they were not missed.
        schedule
            .runs
            .retain(|run| run.state != RunState::Missed || run.planned <= last);
        Ok(())
    }

    /// Replaces the plan and the owner of a schedule.
    fn change(
        &mut self,
        name: &Name,
        plan: SchedulePlan,
        owner: NodeId,
        after: Wall,
        tasks: &Tasks,
    ) -> Result<(), ScheduleError> {
        Self::check_plan(&plan, tasks)?;

        let schedule = self.get_mut(name)?;
        schedule.plan = plan;
        schedule.owner = owner;
        schedule.last = schedule.last.max(after);
        Ok(())
    }

    /// Adds the schedule, and replaces a schedule of the same name if its plan differs.
    fn replace(
        &mut self,
        context: ApplyContext,
        name: &Name,
        plan: SchedulePlan,
        tasks: &Tasks,
    ) -> Result<(), ScheduleError> {
        if self.get(name).is_some_and(|schedule| schedule.plan == plan) {
            return Ok(());
        }

        // The old schedule must not count as a duplicate or against the capacity. It is put back if
        // the new plan is rejected, because an error leaves the state unchanged.
        let old_entry = self.schedules.remove_entry(name);
        if let Err(error) = self.check_new(name, &plan, tasks) {
            self.schedules.extend(old_entry);
            return Err(error);
        }

        self.open.retain(|_, schedule| schedule != name);
        // `last` starts at zero, so that `merge_runs` takes none of the overlay's runs as decided
        // already.
        let schedule = Schedule { plan, owner: context.by, last: Wall(0), runs: VecDeque::new() };
        self.schedules.insert(name.clone(), schedule);
        Ok(())
    }

    /// Checks a new schedule.
    fn check_new(
        &self,
        name: &Name,
        plan: &SchedulePlan,
        tasks: &Tasks,
    ) -> Result<(), ScheduleError> {
        if self.schedules.contains_key(name) {
            return Err(ScheduleError::Exists { name: name.clone() });
        }
        if self.schedules.len() >= Self::CAPACITY {
            return Err(ScheduleError::Full { capacity: Self::CAPACITY });
        }

        Self::check_plan(plan, tasks)
    }

    fn check_plan(plan: &SchedulePlan, tasks: &Tasks) -> Result<(), ScheduleError> {
        let bytes = plan.size();
        if bytes > Self::MAX_SIZE {
            return Err(ScheduleError::TooLarge { bytes, capacity: Self::MAX_SIZE });
        }
        if plan.task.pay.is_some() || plan.task.key.is_some() {
            let reason = "tasks of schedules have no payment and no key".to_owned();
            return Err(ScheduleError::Rejected { reason });
        }

        tasks
            .check_one(&plan.task)
            .map_err(|error| ScheduleError::Rejected { reason: error.to_string() })
    }

    fn get_mut(&mut self, name: &Name) -> Result<&mut Schedule, ScheduleError> {
        self.schedules
            .get_mut(name)
            .ok_or_else(|| ScheduleError::Unknown { name: name.clone() })
    }

    /// Marks the planned times after `after` and up to `planned` as decided.
    fn mark_decided(
        &mut self,
        name: &Name,
        after: Wall,
        planned: Wall,
    ) -> Result<&mut Schedule, ScheduleError> {
        let schedule = self.get_mut(name)?;
        // `after` is the latest decided time as the steward saw it. If ours differs, another
        // proposal came first, and accepting this one could start the same run twice.
        if after != schedule.last || planned <= after {
            return Err(ScheduleError::Decided { name: name.clone() });
        }

        schedule.last = planned;
        Ok(schedule)
    }

    /// Submits the task of a planned run; a rejection is recorded as a failed run.
    fn start_run(
        &mut self,
        name: Name,
        planned: Wall,
        context: ApplyContext,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) {
        let Some(schedule) = self.schedules.get_mut(&name) else {
            return;
        };

        match schedule.submit(context, tasks) {
            Ok(task) => {
                let run = ScheduledRun::new(planned, RunState::Running);
                schedule.record(ScheduledRun { task: Some(task), ..run });
                self.open.insert(task, name);
            }
            Err(error) => {
                let reason = Excerpt::new(&error.to_string());
                let run = ScheduledRun::new(planned, RunState::Failed);
                schedule.record(ScheduledRun { reason: Some(reason.clone()), ..run });
                events.push(EventKind::ScheduleFailed {
                    schedule: name,
                    planned,
                    task: None,
                    reason,
                });
            }
        }
    }

    /// Redacts the jobs of all schedules.
    pub(crate) fn redact(&mut self) {
        for schedule in self.schedules.values_mut() {
            schedule.plan.task.redact(crate::tasks::filler);
        }
    }
}
