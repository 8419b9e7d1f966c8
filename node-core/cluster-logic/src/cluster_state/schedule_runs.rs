//! Runs of schedules. One log entry both submits the task of a run and records the run.

use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    schedules::ScheduleCommand,
    tasks::ApplyContext,
};

impl ClusterState {
    /// Applies a command of schedules, and submits the task of a run.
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

    /// Records the ends of scheduled tasks, and starts the runs that waited for them.
    pub(super) fn settle_scheduled_runs(&mut self, context: ApplyContext) {
        let mut events = Vec::new();
        self.schedules.settle(context, &mut self.tasks, &mut events);
        self.change_log.record(context.by, context.at, events);
    }
}
