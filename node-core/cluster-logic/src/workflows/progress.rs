//! Progress of a workflow: begins steps, retries failed tasks, and undoes effects after a failure.
//!
//! All of this runs while a log entry is applied, so every node takes the same decisions. A step
//! runs as one *part*, or as one part per element of its list, and each part has one task at a
//! time. A part *has an effect* if its task did its work or may have done it. When the workflow
//! stops, exactly those parts run their step's undo task (invariant E3 in `workflows`).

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
    /// Ids of the tasks submitted through this writer.
    pub(super) submitted: Vec<u64>,
}

/// Treatment of the tasks that have already begun when a workflow stops.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StopMode {
    /// They run to their end, so that we know whether there is anything to undo.
    LetFinish,
    /// They are cancelled, like the tasks that have not begun.
    CancelAll,
}

/// What to do with a waiting step once all its dependencies have ended.
#[derive(Clone, Copy)]
enum StepDecision {
    Run,
    Skip,
}

/// Position of a part in its workflow.
struct PartId {
    step: String,
    /// Index among the parts of that step.
    index: usize,
}

/// Outcome of a part's task.
struct PartEnd {
    failure: Option<Excerpt>,
    /// `true` if the task had its effect, or may have had it.
    has_effect: bool,
    /// `true` if this kind of failure may be retried, provided that the step has retries left.
    may_repeat: bool,
    /// Result as JSON.
    value: Option<String>,
    /// Output files, if the task was a job.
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

    /// Returns `true` if the task has had an attempt.
    fn has_begun(&self, id: u64) -> bool {
        self.tasks.get(id).is_some_and(|task| task.attempt > 0)
    }

    fn cancel(&mut self, tasks: &[u64]) {
        for batch in tasks.chunks(Tasks::MAX_SUBMISSION) {
            // Workflow tasks are unpaid, so there is nothing to refund and this list stays empty.
            let mut bills = Vec::new();
            // Cancelling cannot fail: the tasks exist, and the batch is within the size limit.
            let _ = self
                .tasks
                .apply(self.context, TaskCommand::Cancel(batch.to_vec()), &mut bills);
        }
    }
}

impl PartEnd {
    /// Returns the outcome of a part whose task could not be submitted.
    fn rejected(reason: &str) -> Self {
        Self {
            failure: Some(Excerpt::new(reason)),
            has_effect: false,
            may_repeat: false,
            value: None,
            files: None,
        }
    }

    /// Returns the outcome of a finished task.
    ///
    /// If a program or agent itself reports a failure, we assume that it left nothing to undo. If
    /// it was lost or killed, we cannot know how far it got, so we assume that it had its effect.
    fn from_task(task: &Task) -> Self {
        let has_lost_attempts = task.failures > 0;
        let (has_effect, may_repeat) = match &task.state {
            TaskState::Ended { ending: TaskEnd::Done { .. }, .. } => {
                let reports_failure = matches!(task.exit(), Some(JobExit::Code(code)) if code != 0);
                let may_repeat = true;
                (has_lost_attempts || !reports_failure, may_repeat)
            }
            TaskState::Ended { ending: TaskEnd::Failed(failure), .. } => {
                // If only the result was too long, the work was done and must not be repeated.
                let is_done = *failure == TaskFailure::ResultTooLong;
                (has_lost_attempts || is_done, !is_done)
            }
            TaskState::Ended { ending: TaskEnd::Expired | TaskEnd::Cancelled, .. }
            | TaskState::Queued { .. }
            | TaskState::Running { .. } => {
                let has_begun = task.attempt > 0;
                let may_repeat = false;
                (has_begun, may_repeat)
            }
        };

        Self {
            failure: task.failure(),
            has_effect,
            may_repeat,
            value: task_result(task),
            files: task.job_result().and_then(|result| result.fetched),
        }
    }
}

/// Returns the result of a completed task as JSON. For a job, this is the object behind references
/// such as `${build.exit}` and `${build.stdout}`.
fn task_result(task: &Task) -> Option<String> {
    let TaskState::Ended { ending: TaskEnd::Done { value: Some(value) }, .. } = &task.state else {
        return None;
    };
    let result = match value {
        TaskValue::Response(json) => return Some(json.clone()),
        TaskValue::Job(result) => result,
    };

    let exit = result.exit.status();
    let fields = match &result.stdout {
        JobOutput::Text(stdout) if result.out.is_none() => {
            json!({ "exit": exit, "stdout": stdout.trim() })
        }
        // Output that is stored outside the log, or is binary, cannot be referenced.
        JobOutput::Text(_) | JobOutput::Binary { .. } => json!({ "exit": exit }),
    };

    Some(fields.to_string())
}

impl Workflow {
    /// Maximum number of parts in all steps together, which equals the limit for one submission.
    pub const MAX_PARTS: usize = Tasks::MAX_SUBMISSION;

    /// Advances the workflow until it has to wait for a task. Returns `false` if a task could not
    /// be submitted because the task table is full.
    pub(super) fn advance(&mut self, tasks: &mut TaskWriter<'_>) -> bool {
        // A task that is rejected ends its part at once, which may begin further steps or the undo.
        // The loop therefore repeats until a pass changes nothing.
        loop {
            let phase = self.phase;
            match phase {
                WorkflowPhase::Running => self.begin_steps(tasks),
                WorkflowPhase::Undoing => self.begin_undo(tasks.context.clock),
                WorkflowPhase::Done | WorkflowPhase::Failed => return true,
            }

            let ready = self.ready_parts();
            if ready.is_empty() && self.phase == phase {
                return true;
            }

            for part in ready {
                if !self.submit(&part.step, part.index, tasks) {
                    return false;
                }
            }
        }
    }

    /// Records the end of a task.
    pub(super) fn end_task(&mut self, id: u64, tasks: &mut TaskWriter<'_>) {
        // If the workflow cancelled the task itself, `stop` has already ended its part.
        let Some(part) = self.part_running(id) else { return };

        let end = match tasks.tasks.get(id) {
            Some(task) => PartEnd::from_task(task),
            // The outcome of an evicted task is unknown, so it may have had its effect.
            None => {
                PartEnd { has_effect: true, ..PartEnd::rejected("the result is no longer stored") }
            }
        };
        self.end_part(&part.step, part.index, end, tasks);
    }

    /// Stops the workflow: no further step begins, and effects are undone next. Tasks that have not
    /// begun are cancelled in either `mode`.
    pub(super) fn stop(&mut self, reason: &str, mode: StopMode, tasks: &mut TaskWriter<'_>) {
        self.phase = WorkflowPhase::Undoing;
        self.reason.get_or_insert_with(|| Excerpt::new(reason));

        let mut tasks_to_cancel = Vec::new();
        for step in self.steps.values_mut() {
            if step.state == StepState::Waiting {
                step.state = StepState::Skipped;
            }
            if step.state != StepState::Running {
                continue;
            }

            for part in step.parts.iter_mut().filter(|part| !part.has_ended()) {
                let open_task = if part.phase == PartPhase::Running {
                    part.task
                } else {
                    None
                };
                let has_begun = open_task.is_some_and(|id| tasks.has_begun(id));
                if has_begun && mode == StopMode::LetFinish {
                    continue;
                }

                // An interrupted task may have had its effect. We delay the undo, so that it does
                // not run while the cancelled program is still shutting down.
                if has_begun {
                    part.has_effect = true;
                    self.undo_not_before = tasks.context.clock.saturating_add(UNDO_DELAY_NANOS);
                }

                if let Some(id) = open_task {
                    tasks_to_cancel.push(id);
                }
                part.phase = PartPhase::Failed;
                step.reason.get_or_insert_with(|| Excerpt::new("stopped"));
            }
        }

        if !tasks_to_cancel.is_empty() {
            tasks.cancel(&tasks_to_cancel);
        }
        self.end_completed_steps();
    }

    /// Returns the parts whose next task is to be submitted.
    fn ready_parts(&self) -> Vec<PartId> {
        let mut ready = Vec::new();
        for (name, step) in &self.steps {
            for (index, part) in step.parts.iter().enumerate() {
                if part.phase == PartPhase::Ready {
                    ready.push(PartId { step: name.clone(), index });
                }
            }
        }

        ready
    }

    /// Returns the part that waits for the end of `task`.
    fn part_running(&self, task: u64) -> Option<PartId> {
        for (name, step) in &self.steps {
            for (index, part) in step.parts.iter().enumerate() {
                if part.phase == PartPhase::Running && part.task == Some(task) {
                    return Some(PartId { step: name.clone(), index });
                }
            }
        }

        None
    }

    /// Begins or skips each step whose dependencies have ended. If that leaves no step waiting or
    /// running, ends the workflow.
    fn begin_steps(&mut self, tasks: &mut TaskWriter<'_>) {
        while let Some((name, decision)) = self.next_step() {
            match decision {
                StepDecision::Run => self.begin_step(&name, tasks),
                StepDecision::Skip => {
                    self.set_step(&name, StepState::Skipped, Vec::new());
                    self.end_completed_steps();
                }
            }
        }

        if self.steps.values().all(StepRun::has_ended) && self.phase == WorkflowPhase::Running {
            self.end(WorkflowPhase::Done, tasks.context.clock);
        }
    }

    /// Creates the parts of a step. Their tasks are submitted later, by `advance`.
    fn begin_step(&mut self, name: &str, tasks: &mut TaskWriter<'_>) {
        match self.new_parts(name) {
            Ok(parts) => {
                for part in &parts {
                    self.bytes += part.item.as_ref().map_or(0, String::len);
                }
                self.set_step(name, StepState::Running, parts);

                // A step whose list is empty has no parts, and thus ends at once.
                self.end_completed_steps();
            }
            Err(reason) => {
                // The list is invalid. A single failed part lets the step fail like any other.
                self.set_step(name, StepState::Running, vec![StepPart::default()]);
                let part_index = 0;
                self.end_part(name, part_index, PartEnd::rejected(&reason), tasks);
            }
        }
    }

    fn set_step(&mut self, name: &str, state: StepState, parts: Vec<StepPart>) {
        if let Some(step) = self.steps.get_mut(name) {
            step.state = state;
            step.parts = parts;
        }
    }

    /// Finds a waiting step whose dependencies have ended, and decides whether it runs.
    fn next_step(&self) -> Option<(String, StepDecision)> {
        for (name, step) in &self.steps {
            if step.state == StepState::Waiting
                && let Some(decision) = self.decide_step(name, step)
            {
                return Some((name.clone(), decision));
            }
        }

        None
    }

    /// Decides whether a step runs or is skipped; `None` while any dependency has not ended.
    fn decide_step(&self, name: &str, step: &StepRun) -> Option<StepDecision> {
        let condition = self.plan.steps.get(name).and_then(|plan| plan.condition.as_ref());
        let handled_step = condition.and_then(StepCondition::handled_step);

        let mut has_skipped_need = false;
        let mut has_executed_need = false;
        let mut has_unhandled_failure = false;
        for need in &step.needs {
            let Some(dependency) = self.steps.get(need) else {
                continue;
            };
            if !dependency.has_ended() {
                return None;
            }

            if dependency.state == StepState::Skipped {
                has_skipped_need = true;
            } else {
                has_executed_need = true;
            }
            if dependency.state == StepState::Failed && handled_step != Some(need.as_str()) {
                has_unhandled_failure = true;
            }
        }

        // A step may follow two alternative branches, one of which is always skipped. So skipped
        // dependencies cause us to skip this step only if no dependency ran at all.
        let were_all_skipped = has_skipped_need && !has_executed_need;
        if has_unhandled_failure || were_all_skipped {
            return Some(StepDecision::Skip);
        }

        match condition {
            Some(condition) if !self.is_condition_met(condition) => Some(StepDecision::Skip),
            _ => Some(StepDecision::Run),
        }
    }

    fn is_condition_met(&self, condition: &StepCondition) -> bool {
        let state = self.steps.get(condition.step()).map(|step| step.state);
        match condition {
            StepCondition::Succeeded(_) => state == Some(StepState::Done),
            StepCondition::Failed(_) => state == Some(StepState::Failed),
            StepCondition::Equal(reference, value) => self.text_of(reference) == *value,
            StepCondition::Unequal(reference, value) => self.text_of(reference) != *value,
        }
    }

    /// Returns the text that a condition compares. A reference without a value counts as empty.
    fn text_of(&self, reference: &str) -> String {
        // A condition applies to the step as a whole, so it has no `${item}`.
        let current_part = None;
        let values = ReferencedValues::new(self, current_part, Self::MAX_VALUES_BYTES);
        match values.find(reference) {
            Ok(Some(value)) => value.to_text(),
            Ok(None) | Err(_) => String::new(),
        }
    }

    /// Returns the parts of a step that begins.
    fn new_parts(&self, name: &str) -> Result<Vec<StepPart>, String> {
        let Some(items) = self.items(name)? else {
            return Ok(vec![StepPart::default()]);
        };

        let part_count: usize = self.steps.values().map(|step| step.parts.len()).sum();
        if part_count + items.len() > Self::MAX_PARTS {
            return Err(format!("all lists have at most {} elements in total", Self::MAX_PARTS));
        }

        let bytes: usize = items.iter().map(String::len).sum();
        if self.bytes + bytes > Self::MAX_VALUES_BYTES {
            return Err(values_too_large_message());
        }

        Ok(items
            .into_iter()
            .map(|item| StepPart { item: Some(item), ..StepPart::default() })
            .collect())
    }

    /// Submits a part's next task. Returns `false` only if the task table is full, and the caller
    /// has to try again later. Any other error is recorded as a failure of the part.
    fn submit(&mut self, name: &str, index: usize, tasks: &mut TaskWriter<'_>) -> bool {
        let Some(step) = self.steps.get(name) else { return true };
        let Some(part) = step.parts.get(index) else { return true };

        // The failure of an earlier part may have stopped this part.
        if part.phase != PartPhase::Ready {
            return true;
        }

        let delay = retry_delay_nanos(part.tries);
        let not_before = tasks.context.clock.saturating_add(delay).max(self.undo_not_before);
        let task = match self.task(name, part) {
            Ok(task) => task,
            Err(reason) => {
                self.end_part(name, index, PartEnd::rejected(&reason), tasks);
                return true;
            }
        };

        match tasks.submit(task, not_before) {
            Ok(id) => {
                if let Some(step) = self.steps.get_mut(name)
                    && let Some(part) = step.parts.get_mut(index)
                {
                    part.phase = PartPhase::Running;
                    part.task = Some(id);
                    part.tries += 1;
                }
            }
            // The part stays ready, and is submitted again once other tasks have ended.
            Err(TaskError::Full { .. } | TaskError::OutOfSpace { .. }) => return false,
            Err(error) => self.end_part(name, index, PartEnd::rejected(&error.to_string()), tasks),
        }

        true
    }

    /// Records that a part's task or its undo task has ended. After a failure the part is retried
    /// if it has retries left; otherwise the workflow stops, unless a step handles the failure.
    fn end_part(&mut self, name: &str, index: usize, end: PartEnd, tasks: &mut TaskWriter<'_>) {
        let retries = self.plan.steps.get(name).map_or(0, |step| step.retries);
        let Some(step) = self.steps.get_mut(name) else { return };
        let Some(part) = step.parts.get_mut(index) else { return };
        let PartEnd { mut failure, has_effect, may_repeat, value, files } = end;

        let is_undo = step.state == StepState::Undoing;
        if is_undo {
            // The effect remains after a failed undo.
            part.has_effect = failure.is_some();
        } else if has_effect {
            part.has_effect = true;
        }

        // Once the workflow has stopped, only undos are retried.
        let continues = is_undo || self.phase == WorkflowPhase::Running;
        let may_retry = may_repeat && continues && part.tries <= retries;
        if failure.is_some() && may_retry {
            part.phase = PartPhase::Ready;
            step.reason = failure;
            return;
        }

        // The task table drops old results, so the workflow keeps its own copy of any result that
        // it needs later. If the copy does not fit, the part fails.
        if !is_undo {
            part.files = files;
            part.value = if step.is_used { value } else { None };

            let bytes = self.bytes + part.value.as_ref().map_or(0, String::len);
            if bytes <= Self::MAX_VALUES_BYTES {
                self.bytes = bytes;
            } else {
                part.value = None;
                failure.get_or_insert_with(|| Excerpt::new(&values_too_large_message()));
            }
        }

        let Some(failure) = failure else {
            part.phase = PartPhase::Done;
            self.end_completed_steps();
            return;
        };

        let reason = format!("step {name}: {}", failure.as_str());
        part.phase = PartPhase::Failed;
        step.reason = Some(failure);
        self.end_completed_steps();

        if self.phase == WorkflowPhase::Running && !self.plan.handles_failure(name) {
            self.stop(&reason, StopMode::LetFinish, tasks);
        }
    }

    /// Ends the steps whose parts have ended.
    fn end_completed_steps(&mut self) {
        let mut order = self.steps.values().map(|step| step.order).max().unwrap_or_default();

        for step in self.steps.values_mut().filter(|step| step.is_complete()) {
            if step.state == StepState::Undoing {
                let has_effect_left = step.parts.iter().any(|part| part.has_effect);
                step.state = if has_effect_left {
                    StepState::UndoFailed
                } else {
                    StepState::Undone
                };
            } else {
                let has_failed = step.parts.iter().any(|part| part.phase == PartPhase::Failed);
                step.state = if has_failed { StepState::Failed } else { StepState::Done };

                // Steps are numbered as they end, so that they can be undone in reverse order.
                order += 1;
                step.order = order;
            }
        }
    }

    /// Begins to undo the next step, once nothing is running. Steps are undone one at a time,
    /// starting with the step that ended last. Ends the workflow if nothing is left to undo.
    fn begin_undo(&mut self, clock: u64) {
        if self.steps.values().any(StepRun::is_in_progress) {
            return;
        }

        let latest_step = self
            .steps
            .iter_mut()
            .filter(|(name, step)| needs_undo(&self.plan, name, step))
            .max_by_key(|(_, step)| step.order);
        let Some((_, step)) = latest_step else {
            self.end(WorkflowPhase::Failed, clock);
            return;
        };

        step.state = StepState::Undoing;
        for part in step.parts.iter_mut().filter(|part| part.has_effect) {
            part.phase = PartPhase::Ready;
            // The undo gets its own full set of retries.
            part.tries = 0;
        }
    }

    /// Ends the workflow as done or failed.
    fn end(&mut self, phase: WorkflowPhase, clock: u64) {
        self.phase = phase;
        self.ended = Some(clock);

        // If an undo has failed, a person has to clean up. Tell them which steps are affected.
        let not_undone: Vec<&str> = self
            .steps
            .iter()
            .filter(|(_, step)| step.state == StepState::UndoFailed)
            .map(|(name, _)| name.as_str())
            .collect();
        if !not_undone.is_empty()
            && let Some(reason) = &mut self.reason
        {
            let text = format!("not undone: {}; {}", not_undone.join(", "), reason.as_str());
            *reason = Excerpt::new(&text);
        }

        // Free the plan and the values, which views do not need.
        self.plan = WorkflowPlan::default();
        for part in self.steps.values_mut().flat_map(|step| &mut step.parts) {
            part.item = None;
            part.value = None;
        }
    }
}

/// Returns `true` if a step has ended with an effect, and has an undo that has not run yet.
fn needs_undo(plan: &WorkflowPlan, name: &str, step: &StepRun) -> bool {
    let has_ended = matches!(step.state, StepState::Done | StepState::Failed);
    let has_undo = plan.steps.get(name).is_some_and(|planned| planned.undo.is_some());
    has_ended && has_undo && step.parts.iter().any(|part| part.has_effect)
}

/// Returns how long a part waits before its next try, after `tries` earlier ones.
fn retry_delay_nanos(tries: u32) -> u64 {
    if tries == 0 {
        return 0;
    }

    // The exponent is capped so that the shift cannot overflow.
    let doublings = (tries - 1).min(32);
    RETRY_DELAY_NANOS
        .saturating_mul(1 << doublings)
        .min(MAX_RETRY_DELAY_NANOS)
}

fn values_too_large_message() -> String {
    let max = Workflow::MAX_VALUES_BYTES;
    format!("the values that later steps use take more than {max} bytes: pass them on as files")
}
