//! Tasks that other parts of the cluster state (such as schedules and workflows) submit, and their
//! outcomes.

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
        // Without a payment, no ledger operation follows.
        self.apply(context, TaskCommand::Submit(vec![task]), &mut Vec::new())?;
        Ok(id)
    }

    /// Delays the first attempt of a new task until `not_before`, by the Raft clock.
    pub(crate) fn postpone(&mut self, id: u64, not_before: u64) {
        self.add_to_queue(id, TaskState::Queued { not_before, last: None });
    }
}

impl Task {
    /// Returns the exit of the program of a completed job.
    pub(crate) fn exit(&self) -> Option<JobExit> {
        self.job_result().map(|result| result.exit)
    }

    /// Returns the reason why an ended task failed, which includes a job with an unsuccessful exit;
    /// `None` if the task succeeded or is still open.
    #[must_use]
    pub fn failure(&self) -> Option<Excerpt> {
        let TaskState::Ended { ending, .. } = &self.state else { return None };
        match ending {
            TaskEnd::Done { .. } => match self.exit()? {
                JobExit::Code(0) => None,
                JobExit::Code(code) => Some(Excerpt::new(&format!("exit code {code}"))),
                JobExit::Signal(signal) => Some(Excerpt::new(&format!("signal {signal}"))),
                JobExit::OverMemory(mib) => {
                    Some(Excerpt::new(&format!("more than {mib} MiB of memory")))
                }
                JobExit::Timeout(ms) => {
                    Some(Excerpt::new(&format!("timeout of {:?}", Duration::from_millis(ms))))
                }
            },
            TaskEnd::Failed(failure) => Some(Excerpt::new(&failure.to_string())),
            TaskEnd::Expired => Some(Excerpt::new("expired")),
            TaskEnd::Cancelled => Some(Excerpt::new("cancelled")),
        }
    }
}
