//! Progress of a workflow: begins steps, retries failed tasks, and undoes effects after a failure.

use covey_types::{
    ContentId,
    event::Excerpt,
    job::{JobExit, JobOutput},
};
use serde_json::json;

use super::{
    PartPhase, ReferencedValues, StepCondition, StepPart, StepRun, StepState, Workflow,
    WorkflowPhase, WorkflowPlan,
};
use crate::tasks::{
    ApplyContext, NewTask, Task, TaskCommand, TaskEnd, TaskError, TaskFailure, TaskState,
    TaskValue, Tasks,
};

/// Access to the tasks of the cluster, for one workflow during one log entry.
pub(super) struct TaskWriter<'t> {
    /// Context of the entry, with the owner of the workflow as the proposer.
    pub(super) context: ApplyContext,
    pub(super) tasks: &'t mut Tasks,
    /// Tasks that were submitted.
    pub(super) submitted: Vec<u64>,
}

/// Outcome of the task of a part.
struct PartEnd {
    failure: Option<Excerpt>,
    /// `true` if the task had its effect, or may have had it.
    has_effect: bool,
    /// `true` if another task may follow a failure.
    may_repeat: bool,
    /// Result as JSON.
    value: Option<String>,
    files: Option<ContentId>,
}

/// Delay before the first retry in nanoseconds, which gives a failed service time to recover. It
/// doubles with each retry.
const RETRY_DELAY_NANOS: u64 = 1_000_000_000;
/// Maximum delay before a retry, in nanoseconds.
const MAX_RETRY_DELAY_NANOS: u64 = 60_000_000_000;
/// Delay before the first undo after tasks were stopped, in nanoseconds. A node kills the processes
/// of a cancelled job within two seconds.
const UNDO_DELAY_NANOS: u64 = 3_000_000_000;

impl TaskWriter<'_> {
    /// Submits a task that begins at `not_before` or later.
    fn submit(&mut self, task: NewTask, not_before: u64) -> Result<u64, TaskError> {
        let id = self.tasks.submit_one(self.context, task)?;
        if not_before > self.context.clock {
            self.tasks.postpone(id, not_before);
        }
        self.submitted.push(id);
        Ok(id)
    }

    fn cancel(&mut self, tasks: Vec<u64>) {
        // Cancelling cannot fail: the tasks exist, and their number is within the limit of a
        // submission.
        drop(self.tasks.apply(self.context, TaskCommand::Cancel(tasks), &mut Vec::new()));
    }
}

impl PartEnd {
    /// Returns the outcome of a part whose task could not be submitted.
    fn rejected(reason: &str) -> Self {
        let value = None;
        let files = None;
        let failure = Some(Excerpt::new(reason));
        Self { failure, has_effect: false, may_repeat: false, value, files }
    }

    /// Returns the outcome of a finished task. A program or agent that reports a failure has had no
    /// effect. One that was lost or killed may have had one.
    fn from_task(task: &Task) -> Self {
        let (value, files) = task_result(task);
        let has_lost_attempts = task.failures > 0;
        let (has_effect, may_repeat) = match &task.state {
            TaskState::Ended { ending: TaskEnd::Done { .. }, .. } => {
                let reports_failure = matches!(task.exit(), Some(JobExit::Code(code)) if code != 0);
                (has_lost_attempts || !reports_failure, true)
            }
            TaskState::Ended { ending: TaskEnd::Failed(failure), .. } => {
                // A result that is too long means that the work itself was done.
                let is_done = *failure == TaskFailure::ResultTooLong;
                (has_lost_attempts || is_done, !is_done)
            }
            TaskState::Ended { ending: TaskEnd::Expired | TaskEnd::Cancelled, .. }
            | TaskState::Queued { .. }
            | TaskState::Running { .. } => (task.attempt > 0, false),
        };
        Self { failure: task.failure(), has_effect, may_repeat, value, files }
    }
}

/// Returns the result of an ended task as JSON, and the files of a job.
fn task_result(task: &Task) -> (Option<String>, Option<ContentId>) {
    let TaskState::Ended { ending: TaskEnd::Done { value: Some(value) }, .. } = &task.state else {
        return (None, None);
    };
    let result = match value {
        TaskValue::Response(json) => return (Some(json.clone()), None),
        TaskValue::Job(result) => result,
    };
    let exit = result.exit.status();
    let value = match &result.stdout {
        JobOutput::Text(stdout) if result.out.is_none() => {
            json!({ "exit": exit, "stdout": stdout.trim() })
        }
        // Output that is stored outside the log, or is binary, cannot be referenced.
        JobOutput::Text(_) | JobOutput::Binary { .. } => json!({ "exit": exit }),
    };
    (Some(value.to_string()), result.fetched)
}

impl Workflow {
    /// Maximum number of parts of all steps: as many tasks as a submission contains.
    pub const MAX_PARTS: usize = Tasks::MAX_SUBMISSION;

    /// Advances the workflow until it has to wait for a task. Returns `false` if a task could not
    /// be submitted because the task table is full.
    pub(super) fn advance(&mut self, tasks: &mut TaskWriter<'_>) -> bool {
        loop {
            let phase = self.phase;
            match phase {
                WorkflowPhase::Running => self.begin_steps(tasks),
                WorkflowPhase::Undoing => self.begin_undo(tasks.context.clock),
                WorkflowPhase::Done | WorkflowPhase::Failed => return true,
            }
            let is_ready = |(.., part): &(&str, usize, &StepPart)| part.phase == PartPhase::Ready;
            let ready =
                self.parts().filter(is_ready).map(|(name, index, _)| (name.to_owned(), index));
            let ready: Vec<(String, usize)> = ready.collect();
            if ready.is_empty() && self.phase == phase {
                return true;
            }
            for (name, index) in ready {
                if !self.submit(&name, index, tasks) {
                    return false;
                }
            }
        }
    }

    /// Records the end of a task.
    pub(super) fn end_task(&mut self, id: u64, tasks: &mut TaskWriter<'_>) {
        let runs_task = |(.., part): &(&str, usize, &StepPart)| {
            part.phase == PartPhase::Running && part.task == Some(id)
        };
        let position =
            self.parts().find(runs_task).map(|(name, index, _)| (name.to_owned(), index));
        let Some((name, index)) = position else { return };
        let evicted_outcome =
            || PartEnd { has_effect: true, ..PartEnd::rejected("the result is no longer stored") };
        let end = tasks.tasks.get(id).map_or_else(evicted_outcome, PartEnd::from_task);
        self.end_part(&name, index, end, tasks);
    }

    /// Stops the workflow: no further step begins, and effects are undone next. Cancels all open
    /// tasks if `is_forced`, and otherwise only those that have not begun.
    pub(super) fn stop(&mut self, reason: &str, is_forced: bool, tasks: &mut TaskWriter<'_>) {
        self.phase = WorkflowPhase::Undoing;
        self.reason.get_or_insert_with(|| Excerpt::new(reason));
        let mut tasks_to_cancel = Vec::new();
        for step in self.steps.values_mut() {
            if step.state == StepState::Waiting {
                step.state = StepState::Skipped;
            }
            let is_running = step.state == StepState::Running;
            for part in step.parts.iter_mut().filter(|_| is_running) {
                if part.phase == PartPhase::Running {
                    let task = part.task.and_then(|id| tasks.tasks.get(id));
                    let has_begun = task.is_some_and(|task| task.attempt > 0);
                    if has_begun && !is_forced {
                        continue;
                    }
                    if has_begun {
                        part.has_effect = true;
                        self.undo_not_before = tasks.context.clock.saturating_add(UNDO_DELAY_NANOS);
                    }
                    tasks_to_cancel.extend(part.task);
                } else if part.phase != PartPhase::Ready {
                    continue;
                }
                part.phase = PartPhase::Failed;
                step.reason.get_or_insert_with(|| Excerpt::new("stopped"));
            }
        }
        if !tasks_to_cancel.is_empty() {
            tasks.cancel(tasks_to_cancel);
        }
        self.end_steps();
    }

    /// Iterates over the parts of all steps, each with the name of its step and its index in that
    /// step.
    fn parts(&self) -> impl Iterator<Item = (&str, usize, &StepPart)> {
        self.steps.iter().flat_map(|(name, step)| {
            step.parts.iter().enumerate().map(move |(index, part)| (name.as_str(), index, part))
        })
    }

    /// Begins or skips the steps whose needs have ended, and ends the workflow after the last one.
    fn begin_steps(&mut self, tasks: &mut TaskWriter<'_>) {
        while let Some((name, should_run)) = self.next_step() {
            let (parts, rejection) = match should_run.then(|| self.new_parts(&name)) {
                None => (Vec::new(), None),
                Some(Ok(parts)) => (parts, None),
                Some(Err(reason)) => (vec![StepPart::default()], Some(PartEnd::rejected(&reason))),
            };
            self.bytes += parts.iter().flat_map(|part| &part.item).map(String::len).sum::<usize>();
            if let Some(step) = self.steps.get_mut(&name) {
                step.state = if should_run { StepState::Running } else { StepState::Skipped };
                step.parts = parts;
            }
            match rejection {
                Some(end) => self.end_part(&name, 0, end, tasks),
                // A step whose list is empty has no parts, and thus ends at once.
                None => self.end_steps(),
            }
        }
        if self.steps.values().all(StepRun::has_ended) && self.phase == WorkflowPhase::Running {
            self.end(WorkflowPhase::Done, tasks.context.clock);
        }
    }

    /// Returns a waiting step whose needs have ended, and `true` if the step runs.
    fn next_step(&self) -> Option<(String, bool)> {
        let mut waiting = self.steps.iter().filter(|(_, step)| step.state == StepState::Waiting);
        waiting.find_map(|(name, step)| Some((name.clone(), self.decide_step(name, step)?)))
    }

    /// Returns `true` if a step runs, and `false` if it is skipped; `None` before all steps that it
    /// needs have ended.
    fn decide_step(&self, name: &str, step: &StepRun) -> Option<bool> {
        let needs = step.needs.iter();
        let dependencies = needs.filter_map(|need| Some((need.as_str(), self.steps.get(need)?)));
        let dependencies: Vec<(&str, &StepRun)> = dependencies.collect();
        if dependencies.iter().any(|(_, step)| !step.has_ended()) {
            return None;
        }
        let condition = self.plan.steps.get(name).and_then(|plan| plan.condition.as_ref());
        let handled_step = condition.and_then(StepCondition::handled_step);
        let is_unhandled = |(name, step): &(&str, &StepRun)| {
            step.state == StepState::Failed && handled_step != Some(*name)
        };
        let is_skipped = |(_, step): &(&str, &StepRun)| step.state == StepState::Skipped;
        // A step is skipped after an unhandled failure of a dependency, or if all its dependencies
        // were skipped.
        let dependencies_allow = !dependencies.iter().any(is_unhandled)
            && (dependencies.is_empty() || !dependencies.iter().all(is_skipped));
        Some(
            dependencies_allow
                && condition.is_none_or(|condition| self.is_condition_met(condition)),
        )
    }

    fn is_condition_met(&self, condition: &StepCondition) -> bool {
        let state = |step: &String| self.steps.get(step).map(|step| step.state);
        let values = ReferencedValues::new(self, None, Self::MAX_VALUES_BYTES);
        let text = |reference: &str| {
            let value = values.find(reference).ok().flatten();
            value.map(|value| value.to_text()).unwrap_or_default()
        };
        match condition {
            StepCondition::Succeeded(step) => state(step) == Some(StepState::Done),
            StepCondition::Failed(step) => state(step) == Some(StepState::Failed),
            StepCondition::Equal(reference, value) => text(reference) == *value,
            StepCondition::Unequal(reference, value) => text(reference) != *value,
        }
    }

    /// Returns the parts of a step that begins.
    fn new_parts(&self, name: &str) -> Result<Vec<StepPart>, String> {
        let Some(items) = self.items(name)? else { return Ok(vec![StepPart::default()]) };
        let bytes: usize = items.iter().map(String::len).sum();
        if self.parts().count() + items.len() > Self::MAX_PARTS {
            return Err(format!("all lists have at most {} elements in total", Self::MAX_PARTS));
        }
        if self.bytes + bytes > Self::MAX_VALUES_BYTES {
            return Err(values_too_large_message());
        }
        let part = |item| StepPart { item: Some(item), ..StepPart::default() };
        Ok(items.into_iter().map(part).collect())
    }

    /// Submits the next task of a part. Returns `false` if the task table is full.
    fn submit(&mut self, name: &str, index: usize, tasks: &mut TaskWriter<'_>) -> bool {
        let part = self.steps.get(name).and_then(|step| step.parts.get(index));
        // The failure of an earlier part may have stopped this one.
        let Some(part) = part.filter(|part| part.phase == PartPhase::Ready) else { return true };
        let delay = match part.tries {
            0 => 0,
            tries => RETRY_DELAY_NANOS
                .saturating_mul(1 << (tries - 1).min(32))
                .min(MAX_RETRY_DELAY_NANOS),
        };
        let not_before = tasks.context.clock.saturating_add(delay).max(self.undo_not_before);
        let result = self.task(name, part).map(|task| tasks.submit(task, not_before));
        let reason = match result {
            Ok(Ok(id)) => {
                if let Some(part) =
                    self.steps.get_mut(name).and_then(|step| step.parts.get_mut(index))
                {
                    (part.phase, part.task) = (PartPhase::Running, Some(id));
                    part.tries += 1;
                }
                return true;
            }
            Ok(Err(TaskError::Full { .. } | TaskError::OutOfSpace { .. })) => return false,
            Ok(Err(error)) => error.to_string(),
            Err(reason) => reason,
        };
        self.end_part(name, index, PartEnd::rejected(&reason), tasks);
        true
    }

    /// Records the end of the task of a part, or of its undo. After a failure the part is retried
    /// if it has retries left; otherwise the workflow stops, unless a step handles the failure.
    fn end_part(&mut self, name: &str, index: usize, end: PartEnd, tasks: &mut TaskWriter<'_>) {
        let retries = self.plan.steps.get(name).map_or(0, |step| step.retries);
        let Some(step) = self.steps.get_mut(name) else { return };
        let Some(part) = step.parts.get_mut(index) else { return };
        let PartEnd { mut failure, has_effect, may_repeat, value, files } = end;
        let is_undo = step.state == StepState::Undoing;
        // The effect remains after a failed undo.
        part.has_effect = if is_undo { failure.is_some() } else { part.has_effect || has_effect };
        let continues = is_undo || self.phase == WorkflowPhase::Running;
        if failure.is_some() && may_repeat && continues && part.tries <= retries {
            (part.phase, step.reason) = (PartPhase::Ready, failure);
            return;
        }
        if !is_undo {
            part.files = files;
            part.value = value.filter(|_| step.is_used);
            let bytes = self.bytes + part.value.as_ref().map_or(0, String::len);
            if bytes <= Self::MAX_VALUES_BYTES {
                self.bytes = bytes;
            } else {
                part.value = None;
                failure.get_or_insert_with(|| Excerpt::new(&values_too_large_message()));
            }
        }
        part.phase = if failure.is_some() { PartPhase::Failed } else { PartPhase::Done };
        let reason = failure.as_ref().map(|reason| format!("step {name}: {}", reason.as_str()));
        step.reason = failure.or(step.reason.take());
        self.end_steps();
        if let Some(reason) = reason
            && self.phase == WorkflowPhase::Running
            && !self.plan.handles_failure(name)
        {
            self.stop(&reason, false, tasks);
        }
    }

    /// Ends the steps whose parts have ended.
    fn end_steps(&mut self) {
        let mut order = self.steps.values().map(|step| step.order).max().unwrap_or_default();
        for step in self.steps.values_mut().filter(|step| step.is_complete()) {
            if step.state == StepState::Undoing {
                let has_effect_left = step.parts.iter().any(|part| part.has_effect);
                step.state =
                    if has_effect_left { StepState::UndoFailed } else { StepState::Undone };
            } else {
                let has_failed = step.parts.iter().any(|part| part.phase == PartPhase::Failed);
                step.state = if has_failed { StepState::Failed } else { StepState::Done };
                order += 1;
                step.order = order;
            }
        }
    }

    /// Once nothing runs, begins the undo of the step with an effect that ended last. Ends the
    /// workflow if no such step is left.
    fn begin_undo(&mut self, clock: u64) {
        let is_busy =
            |step: &StepRun| matches!(step.state, StepState::Running | StepState::Undoing);
        if self.steps.values().any(is_busy) {
            return;
        }
        let plan = &self.plan;
        let can_undo = |name: &str| plan.steps.get(name).is_some_and(|step| step.undo.is_some());
        let undoable_steps = self.steps.iter_mut().filter(|(name, step)| {
            let has_ended = matches!(step.state, StepState::Done | StepState::Failed);
            has_ended && can_undo(name) && step.parts.iter().any(|part| part.has_effect)
        });
        let Some((_, step)) = undoable_steps.max_by_key(|(_, step)| step.order) else {
            self.end(WorkflowPhase::Failed, clock);
            return;
        };
        step.state = StepState::Undoing;
        for part in step.parts.iter_mut().filter(|part| part.has_effect) {
            (part.phase, part.tries) = (PartPhase::Ready, 0);
        }
    }

    fn end(&mut self, phase: WorkflowPhase, clock: u64) {
        (self.phase, self.ended) = (phase, Some(clock));
        let not_undone = self.steps.iter().filter(|(_, step)| step.state == StepState::UndoFailed);
        let not_undone: Vec<&str> = not_undone.map(|(name, _)| name.as_str()).collect();
        if let Some(reason) = self.reason.as_mut().filter(|_| !not_undone.is_empty()) {
            let text = format!("not undone: {}; {}", not_undone.join(", "), reason.as_str());
            *reason = Excerpt::new(&text);
        }
        // Free the plan and the values, which views do not need.
        self.plan = WorkflowPlan::default();
        for part in self.steps.values_mut().flat_map(|step| &mut step.parts) {
            (part.item, part.value) = (None, None);
        }
    }
}

fn values_too_large_message() -> String {
    let max = Workflow::MAX_VALUES_BYTES;
    format!("the values that later steps use take more than {max} bytes: pass them on as files")
}
