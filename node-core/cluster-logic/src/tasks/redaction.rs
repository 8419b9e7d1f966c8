//! Jobs without their commands, the values of their variables, and their output.
//!
//! Each private byte is replaced by a filler, so that the sizes stay the same, and with them every
//! decision of the state machine. See `cluster_state::redaction`.

use covey_types::{certificate::NodeSignature, job::JobOutput};

use super::{JobClass, NewTask, Task, TaskEnd, TaskPayload, TaskState, TaskValue, Tasks};

/// Returns a text of the same size as `text`.
pub(crate) fn filler(text: &str) -> String {
    "*".repeat(text.len())
}

impl NewTask {
    /// Replaces each private text of a job by the result of `mask`, which has to keep its size.
    pub(crate) fn redact(&mut self, mask: fn(&str) -> String) {
        self.payload.redact(mask);

        // A password could be guessed against the signature.
        if let Some(signed) = &mut self.signature {
            signed.signature = NodeSignature([0; 64]);
            if let Some(template) = &mut signed.template {
                template.redact(mask);
            }
        }
    }
}

impl TaskPayload {
    fn redact(&mut self, mask: fn(&str) -> String) {
        if let Self::Job(spec) = self {
            for text in spec.command.iter_mut().chain(spec.env.values_mut()) {
                *text = mask(text);
            }
        }
    }
}

impl TaskValue {
    /// Redacts the output of a job. The standard output stays if a workflow may pass it on.
    pub(crate) fn redact(&mut self, may_be_passed_on: bool) {
        if let Self::Job(result) = self {
            let outputs =
                [Some(&mut result.stderr), (!may_be_passed_on).then_some(&mut result.stdout)];
            for output in outputs.into_iter().flatten() {
                *output = JobOutput::Text("*".repeat(output.as_bytes().len()));
            }
        }
    }
}

impl Task {
    /// Redacts a task that an overlay has run. A workflow names its jobs, and uses no other class.
    pub(crate) fn redact_merged(&mut self) {
        let is_plain = self
            .spec
            .queue
            .job()
            .is_some_and(|job| matches!(job.class, JobClass::Level(_)));
        self.redact(is_plain && self.spec.session.is_some());
    }

    fn redact(&mut self, may_be_passed_on: bool) {
        self.spec.redact(filler);
        if let TaskState::Ended { ending: TaskEnd::Done { value: Some(value) }, .. } =
            &mut self.state
        {
            value.redact(may_be_passed_on);
        }
    }
}

impl Tasks {
    /// Redacts all jobs. A workflow has its own copy of the output that it passes on.
    pub(crate) fn redact(&mut self) {
        let may_be_passed_on = false;
        for task in self.tasks.values_mut() {
            task.redact(may_be_passed_on);
        }
    }
}
