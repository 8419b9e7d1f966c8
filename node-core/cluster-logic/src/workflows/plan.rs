//! Steps of a workflow, and their checks.

use std::{
    collections::{BTreeMap, BTreeSet},
    str::FromStr,
};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};

use super::{
    StepRun, WorkflowError,
    reference::{ITEM, find, find_in_payload, is_name_char, split},
};
use crate::tasks::{JobTerms, NewTask, Tasks};

/// Steps of a workflow, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkflowPlan {
    pub steps: BTreeMap<String, StepPlan>,
}

/// Step of a workflow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepPlan {
    /// Task without key and payment, whose parameters may contain references.
    pub task: NewTask,
    /// Task that removes the effect.
    pub undo: Option<NewTask>,
    /// Steps that must end before this one begins, in addition to those that it refers to.
    pub needs: BTreeSet<String>,
    pub condition: Option<StepCondition>,
    /// List as JSON, for each element of which the step runs.
    pub each: Option<String>,
    /// Number of further tasks after a failure.
    pub retries: u32,
}

/// Condition of a step; without one, the steps that it needs must not fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepCondition {
    /// The named step succeeded.
    Succeeded(String),
    /// The named step failed.
    Failed(String),
    /// The value of a reference is this text.
    Equal(String, String),
    /// The value of a reference is another text.
    Unequal(String, String),
}

impl WorkflowPlan {
    /// Maximum number of steps. Larger workflows repeat a step with `each`.
    pub const MAX_STEPS: usize = 200;
    /// Maximum size of a plan in bytes, an eighth of the largest proposal.
    pub const MAX_SIZE: usize = 64 << 10;
    /// Maximum number of retries of a step. With their delays, they take an hour.
    pub const MAX_RETRIES: u32 = 60;
    /// Maximum length of the name of a step in bytes, so that it fits a table column.
    const MAX_NAME_BYTES: usize = 32;

    /// Returns `true` if a step runs a command on a computer.
    #[must_use]
    pub fn has_jobs(&self) -> bool {
        self.steps.values().flat_map(StepPlan::tasks).any(|task| task.queue.is_job())
    }

    /// Gives the tasks of all steps the name of their workflow, and returns each with the use that
    /// the workflow may make of it.
    pub(crate) fn templates(&mut self, workflow: &Name) -> Vec<(&mut NewTask, JobTerms)> {
        let names: BTreeSet<String> = self.steps.keys().cloned().collect();
        let mut templates = Vec::new();
        for step in self.steps.values_mut() {
            let has_list = step.each.is_some();
            let has_needs = !step.needs.is_empty() || !step.referenced_steps().is_disjoint(&names);
            let parts = if has_list { Tasks::MAX_SUBMISSION } else { 1 };
            let parts = u32::try_from(parts).unwrap_or(u32::MAX);
            let max_tasks = parts.saturating_mul(step.retries.saturating_add(1));
            let undo = step.undo.iter_mut().map(|undo| (undo, false));
            for (task, takes_files) in undo.chain([(&mut step.task, has_needs)]) {
                task.session = Some(workflow.clone());
                let references = find_in_payload(&task.payload)
                    .iter()
                    .map(|reference| split(reference).0.to_owned())
                    .filter(|name| names.contains(name) || has_list && name == ITEM)
                    .collect();
                let max_starts = Some(max_tasks.saturating_mul(task.attempts));
                let terms = JobTerms { max_starts, references, takes_files, ..JobTerms::default() };
                templates.push((task, terms));
            }
        }
        templates
    }

    /// Checks the plan, and returns the initial state of each step.
    pub(super) fn check(&self, tasks: &Tasks) -> Result<BTreeMap<String, StepRun>, WorkflowError> {
        let invalid = |place: &str, reason| WorkflowError::Invalid { place: place.into(), reason };
        let invalid_step = |name: &str, reason| invalid(&format!("step {name}"), reason);
        let count = self.steps.len();
        let max = Self::MAX_STEPS;
        if !(1..=max).contains(&count) {
            return Err(invalid("steps", format!("a workflow has 1 to {max} steps, not {count}")));
        }
        let bytes: usize = self.steps.values().map(StepPlan::size).sum();
        if bytes > Self::MAX_SIZE {
            let reason = format!("{bytes} bytes, and the limit is {}", Self::MAX_SIZE);
            return Err(invalid("steps", reason));
        }
        let mut needs = BTreeMap::new();
        for (name, step) in &self.steps {
            let step_needs = self.check_step(name.as_str(), step, tasks);
            needs.insert(name.as_str(), step_needs.map_err(|reason| invalid_step(name, reason))?);
        }
        let layers = assign_layers(&needs);
        if let Some(name) = needs.keys().find(|name| !layers.contains_key(*name)) {
            let reason = "the step would wait for itself through the steps that it needs";
            return Err(invalid_step(name, reason.to_owned()));
        }
        let referenced: BTreeSet<String> =
            self.steps.values().flat_map(StepPlan::referenced_steps).collect();
        let step = |(name, needs): (&str, BTreeSet<String>)| {
            let layer = layers.get(name).copied().unwrap_or_default();
            (name.to_owned(), StepRun::new(layer, needs, referenced.contains(name)))
        };
        Ok(needs.into_iter().map(step).collect())
    }

    /// Checks a step, and returns all steps that end before it begins.
    fn check_step(
        &self,
        name: &str,
        step: &StepPlan,
        tasks: &Tasks,
    ) -> Result<BTreeSet<String>, String> {
        let is_name =
            (1..=Self::MAX_NAME_BYTES).contains(&name.len()) && name.chars().all(is_name_char);
        if !is_name || name == ITEM {
            let max = Self::MAX_NAME_BYTES;
            return Err(format!(
                "a name has 1 to {max} letters, digits, '_' or '-', and is not {ITEM:?}"
            ));
        }
        if step.retries > Self::MAX_RETRIES {
            return Err(format!("`retries` is at most {}", Self::MAX_RETRIES));
        }
        for task in step.tasks() {
            if task.pay.is_some() || task.key.is_some() {
                return Err("tasks of workflows have no payment and no key".to_owned());
            }
            tasks.check_one(task).map_err(|error| error.to_string())?;
        }
        let mut needs = step.needs.clone();
        needs.extend(step.condition.as_ref().map(|condition| condition.step().to_owned()));
        // The undo may refer to the result of its own step, which is no dependency.
        let undo = step.undo.iter().flat_map(|undo| find_in_payload(&undo.payload));
        for reference in step.references().chain(undo.filter(|text| split(text).0 != name)) {
            let (dependency, _) = split(&reference);
            if dependency == ITEM && step.each.is_some() {
                continue;
            }
            // Without a dot, the name may be a shell variable, unless a step has that name.
            if reference.contains('.') || self.steps.contains_key(dependency) {
                needs.insert(dependency.to_owned());
            }
        }
        match needs.iter().find(|dependency| !self.steps.contains_key(*dependency)) {
            Some(missing) => Err(format!("there is no step {missing}")),
            None => Ok(needs),
        }
    }

    /// Returns `true` if another step handles the failure of the step `name`. Such a failure does
    /// not end the workflow.
    pub(super) fn handles_failure(&self, name: &str) -> bool {
        let mut conditions = self.steps.values().filter_map(|step| step.condition.as_ref());
        conditions.any(|condition| condition.handled_step() == Some(name))
    }
}

/// Returns the layer of each step: the length of its longest chain of dependencies. Steps that are
/// part of a dependency cycle, or depend on one, are left out.
fn assign_layers<'n>(needs: &BTreeMap<&'n str, BTreeSet<String>>) -> BTreeMap<&'n str, u32> {
    let mut layers: BTreeMap<&'n str, u32> = BTreeMap::new();
    for layer in 0.. {
        let has_layer = |name: &str| layers.contains_key(name);
        let waiting = needs.iter().filter(|(name, _)| !has_layer(name));
        let next = waiting.filter(|(_, needs)| needs.iter().all(|need| has_layer(need)));
        let next: Vec<&str> = next.map(|(name, _)| *name).collect();
        if next.is_empty() {
            break;
        }
        layers.extend(next.into_iter().map(|name| (name, layer)));
    }
    layers
}

impl StepPlan {
    /// Returns the tasks of the step.
    fn tasks(&self) -> impl Iterator<Item = &NewTask> {
        std::iter::once(&self.task).chain(&self.undo)
    }

    /// Returns the references in the task and in `each`, which are resolved before the step begins.
    fn references(&self) -> impl Iterator<Item = String> {
        let each = self.each.iter().flat_map(|each| find(each));
        find_in_payload(&self.task.payload).into_iter().chain(each)
    }

    /// Returns the steps whose values the step uses.
    fn referenced_steps(&self) -> BTreeSet<String> {
        let undo = self.undo.iter().flat_map(|undo| find_in_payload(&undo.payload));
        let condition = self.condition.iter().map(|condition| condition.step().to_owned());
        let references = self.references().chain(undo);
        references.map(|reference| split(&reference).0.to_owned()).chain(condition).collect()
    }

    /// Returns the approximate size in bytes.
    fn size(&self) -> usize {
        let needs_bytes: usize = self.needs.iter().map(String::len).sum();
        needs_bytes
            + self.condition.as_ref().map_or(0, StepCondition::size)
            + self.tasks().map(NewTask::size).sum::<usize>()
            + self.each.as_ref().map_or(0, String::len)
    }
}

impl StepCondition {
    /// Returns the name of the step that the condition is about.
    pub(super) fn step(&self) -> &str {
        match self {
            Self::Succeeded(step) | Self::Failed(step) => step,
            Self::Equal(reference, _) | Self::Unequal(reference, _) => split(reference).0,
        }
    }

    fn size(&self) -> usize {
        match self {
            Self::Succeeded(step) | Self::Failed(step) => step.len(),
            Self::Equal(reference, value) | Self::Unequal(reference, value) => {
                reference.len() + value.len()
            }
        }
    }

    /// Returns the step whose failure this condition handles. A condition handles a failure if it
    /// tests for `failed`, or compares the exit code.
    pub(super) fn handled_step(&self) -> Option<&str> {
        match self {
            Self::Failed(step) => Some(step),
            Self::Equal(reference, _) | Self::Unequal(reference, _) => {
                reference.strip_suffix(".exit")
            }
            Self::Succeeded(_) => None,
        }
    }
}

/// Error: the text is not a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a condition is `STEP.succeeded`, `STEP.failed`, `STEP.FIELD == VALUE` or `STEP.FIELD != VALUE`"
)]
pub struct StepConditionError;

impl FromStr for StepCondition {
    type Err = StepConditionError;

    fn from_str(text: &str) -> Result<Self, StepConditionError> {
        let trim_both = |(reference, value): (&str, &str)| {
            (reference.trim().to_owned(), value.trim().to_owned())
        };
        if let Some((reference, value)) = text.split_once("==").map(trim_both) {
            return Ok(Self::Equal(reference, value));
        }
        if let Some((reference, value)) = text.split_once("!=").map(trim_both) {
            return Ok(Self::Unequal(reference, value));
        }
        match text.trim().split_once('.') {
            Some((step, "succeeded")) => Ok(Self::Succeeded(step.to_owned())),
            Some((step, "failed")) => Ok(Self::Failed(step.to_owned())),
            Some(_) | None => Err(StepConditionError),
        }
    }
}
