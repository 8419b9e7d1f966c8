//! Workflow with the state of its steps, and the values that steps pass on.
//!
//! A [`Workflow`] has a `StepRun` for each step of its plan. A step runs as one *part*, or as one
//! part per element of its list. This file defines that state, and builds the task of a part by
//! replacing references such as `${build.stdout}` with earlier results. `progress.rs` decides when
//! each part runs.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use covey_types::{
    ContentId,
    event::Excerpt,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use super::{
    WorkflowPlan,
    reference::{ITEM, fill, fill_payload, split},
    value::ExactValue,
};
use crate::tasks::{ApplyContext, NewTask, TaskPayload, Tasks};

/// Running or ended workflow, with the progress of its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workflow {
    pub(super) name: Name,
    /// Node whose user started the workflow, and submits its tasks.
    pub(super) owner: NodeId,
    /// Time of the start, by the clock of that node.
    pub(super) at: Wall,
    /// Raft clock at the start.
    pub(super) began: u64,
    /// Raft clock at the end.
    pub(super) ended: Option<u64>,
    pub(super) phase: WorkflowPhase,
    /// Reason why the workflow was stopped: a step's failure, or a cancellation.
    pub(super) reason: Option<Excerpt>,
    /// Plan; empty after the end.
    pub(super) plan: WorkflowPlan,
    pub(super) steps: BTreeMap<String, StepRun>,
    /// Size in bytes of the results and list elements that are stored in `steps`.
    pub(super) bytes: usize,
    /// Raft clock before which no effect is undone, because stopped programs may still be running.
    pub(super) undo_not_before: u64,
}

/// State of a workflow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum WorkflowPhase {
    /// Steps run, or wait for others.
    Running,
    /// After a failure or a cancellation: once the running steps have ended, effects are undone.
    Undoing,
    /// All steps have ended, and any failure was handled by another step.
    Done,
    /// Failed or cancelled.
    Failed,
}

/// State of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum StepState {
    /// Waiting for other steps.
    Waiting,
    Running,
    Done,
    Failed,
    /// Not run: the condition does not hold, a needed step failed, or the workflow ended before.
    Skipped,
    /// The effect is being undone.
    Undoing,
    Undone,
    /// The undo failed, so the effect remains.
    UndoFailed,
    /// The tasks wait for a free computer or agent. Only views have this state: the cluster state
    /// records such a step as running.
    Queued,
}

/// Progress of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StepRun {
    pub(super) state: StepState,
    /// Length of the longest chain of dependencies before the step.
    pub(super) layer: u32,
    /// Steps that end before this one begins.
    pub(super) needs: BTreeSet<String>,
    /// `true` if another step or an undo refers to this step's result, which must then be kept.
    pub(super) is_used: bool,
    /// Position of the step in the order in which steps ended, from 1; zero before its end.
    pub(super) order: usize,
    /// Latest failure.
    pub(super) reason: Option<Excerpt>,
    /// One part, or one for each element of the step's list.
    pub(super) parts: Vec<StepPart>,
}

/// Run of a step for one element of its list, or the only run of a step without a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StepPart {
    pub(super) phase: PartPhase,
    /// Latest task.
    pub(super) task: Option<u64>,
    /// Number of tasks submitted so far. The count restarts for the undo.
    pub(super) tries: u32,
    /// `true` if a task has done its work or may have done it, so that there is something to undo.
    pub(super) has_effect: bool,
    /// Element of the list as JSON.
    pub(super) item: Option<String>,
    /// Result as JSON; kept only if something refers to it.
    pub(super) value: Option<String>,
    /// Output files, if the task was a job.
    pub(super) files: Option<ContentId>,
}

/// State of a [`StepPart`], or of its undo.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum PartPhase {
    /// The next task is to be submitted.
    #[default]
    Ready,
    Running,
    Done,
    Failed,
}

/// Looks up the values of references such as `${build.stdout}`.
///
/// This runs on every node while it applies a log entry, so a plan that refers to a large value a
/// thousand times must not stall the cluster. We parse each value only once, and limit the total
/// size of what we return.
#[derive(Debug)]
pub(super) struct ReferencedValues<'w> {
    workflow: &'w Workflow,
    /// Part whose task is being filled in, with the name of its step; `None` for the condition and
    /// the list of a step.
    current_part: Option<(&'w str, &'w StepPart)>,
    /// Parsed values by step.
    parsed: RefCell<BTreeMap<String, StepValue>>,
    /// Bytes that further values may take.
    remaining_bytes: Cell<usize>,
}

/// Parsed result of a step. A `None` inside means that a part has no result, or invalid JSON.
#[derive(Debug)]
enum StepValue {
    /// The step did not run, so every reference to it yields `null`.
    Skipped,
    /// Result of the only part.
    Single(Option<ExactValue>),
    /// Result of each part, for a step with a list.
    List(Vec<Option<ExactValue>>),
}

impl StepRun {
    pub(super) fn new(layer: u32, needs: BTreeSet<String>, is_used: bool) -> Self {
        Self {
            state: StepState::Waiting,
            layer,
            needs,
            is_used,
            order: 0,
            reason: None,
            parts: Vec::new(),
        }
    }

    /// Returns `true` unless the step runs, or may still run.
    pub(super) fn has_ended(&self) -> bool {
        !matches!(self.state, StepState::Waiting | StepState::Running)
    }

    /// Returns `true` while the step or its undo runs.
    pub(super) fn is_in_progress(&self) -> bool {
        matches!(self.state, StepState::Running | StepState::Undoing)
    }

    /// Returns `true` if all parts have ended, but the step's own state has not been updated yet.
    pub(super) fn is_complete(&self) -> bool {
        self.is_in_progress() && self.parts.iter().all(StepPart::has_ended)
    }

    /// Iterates over the latest task of each part.
    pub(super) fn task_ids(&self) -> impl Iterator<Item = u64> {
        self.parts.iter().filter_map(|part| part.task)
    }

    /// Iterates over the files that the parts have produced.
    fn files(&self) -> impl Iterator<Item = ContentId> {
        self.parts.iter().filter_map(|part| part.files)
    }
}

impl StepPart {
    pub(super) fn has_ended(&self) -> bool {
        matches!(self.phase, PartPhase::Done | PartPhase::Failed)
    }
}

impl StepValue {
    /// Returns the value at `path`. For a step with a list, returns a list with one such value per
    /// part. Returns `None` if any part has nothing at that path.
    fn select(&self, path: &str) -> Option<ExactValue> {
        match self {
            Self::Skipped => Some(ExactValue::Null),
            Self::Single(value) => value.as_ref()?.part(path).cloned(),
            Self::List(values) => {
                let mut selected = Vec::new();
                for value in values {
                    selected.push(value.as_ref()?.part(path)?.clone());
                }
                Some(ExactValue::List(selected))
            }
        }
    }
}

impl Workflow {
    /// Returns the tasks of all steps, including those that undo a step.
    pub fn planned_tasks(&self) -> impl Iterator<Item = &NewTask> {
        self.plan
            .steps
            .values()
            .flat_map(|step| std::iter::once(&step.task).chain(&step.undo))
    }

    /// Maximum total size in bytes of the values that a workflow keeps for its later steps. With
    /// the maximum of fifty workflows, these take about as much of a Raft snapshot as open tasks
    /// may.
    pub const MAX_VALUES_BYTES: usize = 128 << 10;

    pub(super) fn new(
        name: Name,
        context: ApplyContext,
        plan: WorkflowPlan,
        steps: BTreeMap<String, StepRun>,
    ) -> Self {
        Self {
            name,
            owner: context.by,
            at: context.at,
            began: context.clock,
            ended: None,
            phase: WorkflowPhase::Running,
            reason: None,
            plan,
            steps,
            bytes: 0,
            undo_not_before: 0,
        }
    }

    /// Returns the files that the steps have produced so far, which later steps may need. Returns
    /// none unless the workflow is running and `node` owns it.
    pub(crate) fn files(&self, node: NodeId) -> impl Iterator<Item = ContentId> {
        let mut files: Vec<ContentId> = Vec::new();
        if self.owner == node && !self.is_over() {
            files.extend(self.steps.values().flat_map(StepRun::files));
        }
        files.into_iter()
    }

    /// Returns the elements for which a step runs, each as JSON; `None` for a step without a list.
    /// Fails with a message for the user if `each` does not evaluate to a list.
    pub(super) fn items(&self, name: &str) -> Result<Option<Vec<String>>, String> {
        let Some(step) = self.plan.steps.get(name) else {
            return Ok(None);
        };
        let Some(each) = &step.each else { return Ok(None) };

        let template = ExactValue::parse(each).map_err(|error| error.to_string())?;
        // The parts don't exist yet: they are created from this list.
        let current_part = None;
        let values = ReferencedValues::new(self, current_part, Self::MAX_VALUES_BYTES);
        let list = fill(&template, &|reference: &str| values.find(reference))?;

        let items = match list {
            ExactValue::List(items) => items.iter().map(ExactValue::to_string).collect(),
            // A text, such as the output of a job, has one element per line.
            ExactValue::Text(text) => text
                .lines()
                .filter(|line| !line.trim().is_empty())
                .map(|line| Value::from(line).to_string())
                .collect(),
            ExactValue::Null => Vec::new(),
            other @ (ExactValue::Literal(_) | ExactValue::Object(_)) => {
                return Err(format!("`each` is a list or lines of text, not {other}"));
            }
        };

        Ok(Some(items))
    }

    /// Builds the next task of a part, with its references replaced by values. A job also gets the
    /// files of the steps that it needs.
    pub(super) fn task(&self, name: &str, part: &StepPart) -> Result<NewTask, String> {
        let plan = self.plan.steps.get(name).ok_or("no step")?;
        let run = self.steps.get(name).ok_or("no step")?;

        let is_undo = run.state == StepState::Undoing;
        let template = match &plan.undo {
            Some(undo) if is_undo => undo,
            _ => &plan.task,
        };
        let mut task = NewTask { session: Some(self.name.clone()), ..template.clone() };

        // The values together must fit the size limit for the parameters of a task.
        let values = ReferencedValues::new(self, Some((name, part)), Tasks::MAX_TEXT);
        fill_payload(&mut task.payload, &|reference: &str| values.find(reference))?;

        if let TaskPayload::Job(spec) = &mut task.payload
            && !is_undo
        {
            let files: Vec<ContentId> = run
                .needs
                .iter()
                .filter_map(|need| self.steps.get(need))
                .flat_map(StepRun::files)
                .collect();
            if !files.is_empty() {
                spec.inputs = files;
            }
        }

        // The submitter signed the task before its references were filled in. We attach that
        // original, so that the node that runs the job can still verify the signature.
        if let Some(signature) = &mut task.signature
            && task.payload != template.payload
        {
            signature.template = Some(template.payload.clone());
        }

        Ok(task)
    }
}

impl<'w> ReferencedValues<'w> {
    /// Creates the lookup for the task of `current_part`, or for a whole step. All values that the
    /// lookup returns take at most `max_bytes` together.
    pub(super) fn new(
        workflow: &'w Workflow,
        current_part: Option<(&'w str, &'w StepPart)>,
        max_bytes: usize,
    ) -> Self {
        Self {
            workflow,
            current_part,
            parsed: RefCell::default(),
            remaining_bytes: Cell::new(max_bytes),
        }
    }

    /// Returns the value of a reference.
    ///
    /// Returns `Ok(None)` if the reference names no step, and so may be a shell variable. Fails
    /// with a message for the user if the step has no such value, or if the size limit is reached.
    pub(super) fn find(&self, reference: &str) -> Result<Option<ExactValue>, String> {
        let (name, path) = split(reference);

        // The value of a step is parsed only once, however many references use it.
        let mut parsed = self.parsed.borrow_mut();
        if !parsed.contains_key(name) {
            let Some(value) = self.parse(name) else { return Ok(None) };
            parsed.insert(name.to_owned(), value);
        }

        let Some(value) = parsed.get(name).and_then(|value| value.select(path)) else {
            return Err(format!("${{{reference}}} has no value"));
        };

        // Every use counts, so that repeating a reference cannot produce a text of unbounded size.
        let bytes = value.to_text().len();
        let Some(remaining_bytes) = self.remaining_bytes.get().checked_sub(bytes) else {
            return Err(format!(
                "${{{reference}}} makes a text too long: pass large values on as files"
            ));
        };
        self.remaining_bytes.set(remaining_bytes);

        Ok(Some(value))
    }

    /// Parses the value of the step `name`, or the current item; `None` if the name is neither.
    fn parse(&self, name: &str) -> Option<StepValue> {
        if let Some((current_step, part)) = self.current_part {
            if name == ITEM && part.item.is_some() {
                return Some(StepValue::Single(parse_json(part.item.as_deref())));
            }

            // An undo that refers to its own step means the result of the part that it undoes.
            if name == current_step {
                return Some(StepValue::Single(parse_json(part.value.as_deref())));
            }
        }

        let run = self.workflow.steps.get(name)?;
        if run.state == StepState::Skipped {
            return Some(StepValue::Skipped);
        }

        let has_list = self
            .workflow
            .plan
            .steps
            .get(name)
            .is_some_and(|step| step.each.is_some());
        if has_list {
            let values = run
                .parts
                .iter()
                .map(|part| parse_json(part.value.as_deref()))
                .collect();
            return Some(StepValue::List(values));
        }

        let value = run.parts.first().and_then(|part| parse_json(part.value.as_deref()));
        Some(StepValue::Single(value))
    }
}

/// Parses a stored item or result; `None` if there is none, or if it is not JSON.
fn parse_json(json: Option<&str>) -> Option<ExactValue> {
    ExactValue::parse(json?).ok()
}
