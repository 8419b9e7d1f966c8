//! Replies without commands, variables and output, for callers that may not read them.
//!
//! An admin's computer has all of these, but shows them neither to a program nor to a device that
//! could not run a program itself. An observer has fillers in place of the texts of jobs, which its
//! replies leave out in the same way.

use covey_cluster_logic::tasks::{JobView, TaskView};
use covey_types::{
    certificate::Role,
    job::{JobOutput, JobSpec},
};

use super::{ApiResult, ScheduleView, caller::Caller};
use crate::{
    https::DeviceRole,
    maps::{MapItemView, MapView},
};

/// Part of a reply about jobs.
pub(super) trait Redact {
    /// Removes what the job is started with, and what it has printed.
    fn redact(&mut self);
}

impl Caller {
    /// Returns `true` for a paired device that may not run programs.
    pub(crate) fn is_restricted_device(&self) -> bool {
        self.device
            .as_ref()
            .is_some_and(|(_, role)| *role < DeviceRole::Admin)
    }

    /// Redacts the parts of a reply, unless the caller may read the texts of jobs.
    pub(super) async fn redact_jobs<T: Redact>(&self, parts: &mut [T]) -> ApiResult<()> {
        let is_observer = self.read(|node| node.role_of(node.id()) < Some(Role::Worker));
        if self.is_restricted_device() || is_observer.await? {
            parts.iter_mut().for_each(Redact::redact);
        }
        Ok(())
    }
}

impl Redact for JobSpec {
    fn redact(&mut self) {
        self.command.clear();
        self.env.clear();
    }
}

impl Redact for JobView {
    fn redact(&mut self) {
        self.spec.redact();
        if let Some(result) = &mut self.result {
            result.stdout = JobOutput::default();
            result.stderr = JobOutput::default();
        }
    }
}

impl Redact for TaskView {
    fn redact(&mut self) {
        if let Some(result) = self
            .value
            .as_mut()
            .and_then(|it| it.as_object_mut())
            .filter(|_| self.is_job)
        {
            result.retain(|field, _| !matches!(field.as_str(), "stdout" | "stderr"));
        }
    }
}

impl Redact for ScheduleView {
    fn redact(&mut self) {
        if let Some(job) = &mut self.job {
            job.redact();
            self.work.clear();
        }
    }
}

impl Redact for MapView {
    fn redact(&mut self) {
        // Without a given name, that of the program stands in.
        if self.command.contains(&self.name) {
            self.name = format!("job {}", self.id);
        }
        self.command.clear();
    }
}

impl Redact for MapItemView {
    fn redact(&mut self) {
        self.label = self.job.map(|job| format!("job {job}")).unwrap_or_default();
    }
}
