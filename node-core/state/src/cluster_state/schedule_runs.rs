//! Tasks of schedules: submitted and recorded in one entry.

use crate::{
    balancer::ApplyContext,
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    schedules::ScheduleCommand,
};

impl ClusterState {
    /// Applies a command of schedules, and submits the task of a run.
    pub(super) fn apply_schedule_command(
        &mut self,
        mark: ApplyContext,
        act: ScheduleCommand,
    ) -> ApplyResult {
        let mut facts = Vec::new();
        let done = self.schedules.apply(mark, act, &mut self.tasks, &mut facts)?;
        self.change_log.note(mark.by, mark.at, facts);
        Ok(ApplyResponse::Schedules(done))
    }

    /// Records the ends of scheduled tasks, and starts the runs that waited for them.
    pub(super) fn settle_scheduled_runs(&mut self, mark: ApplyContext) {
        let mut facts = Vec::new();
        self.schedules.settle(mark, &mut self.tasks, &mut facts);
        self.change_log.note(mark.by, mark.at, facts);
    }
}
