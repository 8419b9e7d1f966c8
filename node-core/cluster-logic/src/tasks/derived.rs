//! Helpers for schedules and workflows, which submit tasks from inside the state machine and then
//! need to know how those tasks ended.

use std::time::Duration;

use covey_types::{event::Excerpt, job::JobExit};

use super::{ApplyContext, NewTask, Task, TaskCommand, TaskEnd, TaskError, TaskState, Tasks};

impl Tasks {
    /// Accepts an unpaid task, and returns its id.
    pub(crate) fn submit_one(
        &mut self,
        context: ApplyContext,
        task: NewTask,
    ) -> Result<u64, TaskError> {
        let id = self.next_id();
        // An unpaid task causes no ledger operations, so this list stays empty.
        let mut bills = Vec::new();
        self.apply(context, TaskCommand::Submit(vec![task]), &mut bills)?;
        Ok(id)
    }

    /// Delays the first attempt of a new task until `not_before`, by the Raft clock.
    pub(crate) fn postpone(&mut self, id: u64, not_before: u64) {
        self.add_to_queue(id, TaskState::Queued { not_before, last: None });
    }
}

impl Task {
    /// Returns how the program exited, if this is a completed job.
    pub(crate) fn exit(&self) -> Option<JobExit> {
        self.job_result().map(|result| result.exit)
    }

    /// Returns the reason why an ended task failed, which includes a job with an unsuccessful exit;
    /// `None` if the task succeeded or is still open.
    #[must_use]
    pub fn failure(&self) -> Option<Excerpt> {
        let TaskState::Ended { ending, .. } = &self.state else {
            return None;
        };

        let reason = match ending {
            // A job counts as `Done` even if its program failed, so we look at how it exited. A
            // call to an agent has no exit status; if it is done, it has succeeded.
            TaskEnd::Done { .. } => match self.exit()? {
                JobExit::Code(0) => return None,
                JobExit::Code(code) => format!("exit code {code}"),
                JobExit::Signal(signal) => format!("signal {signal}"),
                JobExit::OverMemory(mib) => format!("more than {mib} MiB of memory"),
                JobExit::Timeout(ms) => format!("timeout of {:?}", Duration::from_millis(ms)),
            },
            TaskEnd::Failed(failure) => failure.to_string(),
            TaskEnd::Expired => "expired".to_owned(),
            TaskEnd::Cancelled => "cancelled".to_owned(),
        };

        Some(Excerpt::new(&reason))
    }
}
