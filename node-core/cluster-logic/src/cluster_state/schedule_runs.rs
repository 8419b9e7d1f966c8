//! Connects schedules to the tasks that they submit.
//!
//! The same log entry records a schedule's run and submits its task, so that no failure can leave
//! one without the other.

use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    schedules::ScheduleCommand,
    tasks::ApplyContext,
};

impl ClusterState {
    /// Applies a schedule command. If it starts a run, the run's task is submitted too.
    pub(super) fn apply_schedule_command(
        &mut self,
        context: ApplyContext,
        command: ScheduleCommand,
    ) -> ApplyResult {
        let mut events = Vec::new();
        let response = self.schedules.apply(context, command, &mut self.tasks, &mut events)?;
        self.change_log.record(context.by, context.at, events);
        Ok(ApplyResponse::Schedules(response))
    }

    /// Records the results of scheduled tasks that have ended, and starts the runs that waited for
    /// them.
    pub(super) fn settle_scheduled_runs(&mut self, context: ApplyContext) {
        let mut events = Vec::new();
        self.schedules.settle(context, &mut self.tasks, &mut events);
        self.change_log.record(context.by, context.at, events);
    }
}
