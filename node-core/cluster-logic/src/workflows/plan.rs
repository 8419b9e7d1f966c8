//! The plan of a workflow, and its validation.
//!
//! A plan describes what a workflow is to do, and does not change while the workflow runs. A step
//! *needs* the steps that it lists, and also the steps that its condition or its references
//! (`${STEP.field}`) name. Before a workflow starts, these dependencies are collected, and a plan
//! with an unknown step or a cycle is rejected.

use std::{
    collections::{BTreeMap, BTreeSet},
    str::FromStr,
};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};

use super::{
    StepRun, WorkflowError,
    reference::{ITEM, filler_with_references, find, find_in_payload, is_name_char, root_name},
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
    /// Task to run. It may contain references, but no idempotency key and no payment.
    pub task: NewTask,
    /// Task that reverts this step if the workflow fails or is cancelled.
    pub undo: Option<NewTask>,
    /// Steps that must end before this one begins, in addition to those that it refers to.
    pub needs: BTreeSet<String>,
    pub condition: Option<StepCondition>,
    /// List as JSON. If set, the step runs once for each element.
    pub each: Option<String>,
    /// Number of times that the task is submitted again after a failure.
    pub retries: u32,
}

/// Condition under which a step runs. A step without one runs unless a step it needs has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepCondition {
    /// The named step succeeded.
    Succeeded(String),
    /// The named step failed.
    Failed(String),
    /// `(reference, text)`: the referenced value equals the text, as in `build.exit == 0`.
    Equal(String, String),
    /// `(reference, text)`: the referenced value differs from the text.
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
        self.steps
            .values()
            .flat_map(StepPlan::tasks)
            .any(|task| task.queue.is_job())
    }

    /// Prepares all tasks for signing, and labels them with the workflow's name.
    ///
    /// Tasks are signed before the workflow starts, when their references have no values yet. So
    /// each task comes with `JobTerms`, which say what may be filled in later, and how often the
    /// job may start.
    pub(crate) fn templates(&mut self, workflow: &Name) -> Vec<(&mut NewTask, JobTerms)> {
        let names: BTreeSet<String> = self.steps.keys().cloned().collect();

        let mut templates = Vec::new();
        for step in self.steps.values_mut() {
            // A task gets the files of the steps that it needs. An undo gets no files.
            let has_needs = !step.needs.is_empty() || !step.referenced_steps().is_disjoint(&names);
            let task_terms = JobTerms { takes_files: has_needs, ..step.terms(&step.task, &names) };
            let undo_terms = step.undo.as_ref().map(|undo| step.terms(undo, &names));

            if let Some(undo) = &mut step.undo
                && let Some(terms) = undo_terms
            {
                undo.session = Some(workflow.clone());
                templates.push((undo, terms));
            }

            step.task.session = Some(workflow.clone());
            templates.push((&mut step.task, task_terms));
        }

        templates
    }

    /// Redacts the jobs of all steps, except for their references.
    pub(crate) fn redact(&mut self) {
        for step in self.steps.values_mut() {
            for task in std::iter::once(&mut step.task).chain(&mut step.undo) {
                task.redact(filler_with_references);
            }
        }
    }

    /// Checks the plan, and returns the initial state of each step.
    pub(super) fn check(&self, tasks: &Tasks) -> Result<BTreeMap<String, StepRun>, WorkflowError> {
        self.check_size()
            .map_err(|reason| WorkflowError::Invalid { place: "steps".to_owned(), reason })?;

        let mut needs = BTreeMap::new();
        for (name, step) in &self.steps {
            let step_needs = self
                .check_step(name, step, tasks)
                .map_err(|reason| invalid_step(name, reason))?;
            needs.insert(name.as_str(), step_needs);
        }

        let layers = assign_layers(&needs);
        let referenced: BTreeSet<String> =
            self.steps.values().flat_map(StepPlan::referenced_steps).collect();

        let mut runs = BTreeMap::new();
        for (name, step_needs) in needs {
            // Only a cycle leaves a step without a layer.
            let Some(&layer) = layers.get(name) else {
                let reason = "the step would wait for itself through the steps that it needs";
                return Err(invalid_step(name, reason.to_owned()));
            };

            let is_used = referenced.contains(name);
            runs.insert(name.to_owned(), StepRun::new(layer, step_needs, is_used));
        }

        Ok(runs)
    }

    /// Checks the number of steps, and their total size.
    fn check_size(&self) -> Result<(), String> {
        let count = self.steps.len();
        if !(1..=Self::MAX_STEPS).contains(&count) {
            return Err(format!("a workflow has 1 to {} steps, not {count}", Self::MAX_STEPS));
        }

        let bytes: usize = self.steps.values().map(StepPlan::size).sum();
        if bytes > Self::MAX_SIZE {
            return Err(format!("{bytes} bytes, and the limit is {}", Self::MAX_SIZE));
        }

        Ok(())
    }

    /// Checks a step, and returns the steps that it needs.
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

        let needs = self.dependencies(name, step);
        if let Some(missing) = needs.iter().find(|need| !self.steps.contains_key(*need)) {
            return Err(format!("there is no step {missing}"));
        }

        Ok(needs)
    }

    /// Returns the names that the step `name` lists as needs, tests in its condition, or refers to.
    fn dependencies(&self, name: &str, step: &StepPlan) -> BTreeSet<String> {
        let mut needs = step.needs.clone();
        if let Some(condition) = &step.condition {
            needs.insert(condition.step().to_owned());
        }

        // The undo may refer to the result of its own step, which is not a dependency.
        let mut undo_references = step.undo_references();
        undo_references.retain(|reference| root_name(reference) != name);

        for reference in step.references().into_iter().chain(undo_references) {
            let dependency = root_name(&reference);
            if dependency == ITEM && step.each.is_some() {
                continue;
            }

            // `${build.stdout}` always means a step. A plain `${HOME}` may be a shell variable, so
            // it counts only if there is a step with that name.
            if reference.contains('.') || self.steps.contains_key(dependency) {
                needs.insert(dependency.to_owned());
            }
        }

        needs
    }

    /// Returns `true` if another step handles the failure of the step `name`. Such a failure does
    /// not end the workflow.
    pub(super) fn handles_failure(&self, name: &str) -> bool {
        self.steps
            .values()
            .filter_map(|step| step.condition.as_ref())
            .any(|condition| condition.handled_step() == Some(name))
    }
}

fn invalid_step(name: &str, reason: String) -> WorkflowError {
    WorkflowError::Invalid { place: format!("step {name}"), reason }
}

/// Returns the layer of each step: the length of its longest chain of dependencies. Steps that are
/// part of a dependency cycle, or depend on one, are left out.
fn assign_layers<'n>(needs: &BTreeMap<&'n str, BTreeSet<String>>) -> BTreeMap<&'n str, u32> {
    let mut layers: BTreeMap<&'n str, u32> = BTreeMap::new();
    for layer in 0.. {
        // A layer consists of the remaining steps that need only steps of earlier layers.
        let mut ready = Vec::new();
        for (&name, step_needs) in needs {
            if layers.contains_key(name) {
                continue;
            }
            if step_needs.iter().all(|need| layers.contains_key(need.as_str())) {
                ready.push(name);
            }
        }

        if ready.is_empty() {
            break;
        }
        for name in ready {
            layers.insert(name, layer);
        }
    }

    layers
}

impl StepPlan {
    /// Returns the task of the step, and its undo.
    fn tasks(&self) -> impl Iterator<Item = &NewTask> {
        std::iter::once(&self.task).chain(&self.undo)
    }

    /// Returns the terms for the signature of `task`, which is the step's task or its undo.
    fn terms(&self, task: &NewTask, step_names: &BTreeSet<String>) -> JobTerms {
        let has_list = self.each.is_some();

        let mut references = BTreeSet::new();
        for reference in find_in_payload(&task.payload) {
            let name = root_name(&reference);
            if step_names.contains(name) || (has_list && name == ITEM) {
                references.insert(name.to_owned());
            }
        }

        // One signature has to cover every attempt of every retry. The length of a list is not
        // known yet, so the longest possible list is assumed.
        let max_list_len = u32::try_from(Tasks::MAX_SUBMISSION).unwrap_or(u32::MAX);
        let max_parts = if has_list { max_list_len } else { 1 };
        let max_tasks = max_parts.saturating_mul(self.retries.saturating_add(1));
        let max_starts = Some(max_tasks.saturating_mul(task.attempts));

        JobTerms { max_starts, references, ..JobTerms::default() }
    }

    /// Returns the references in the task and in `each`, which are resolved before the step begins.
    fn references(&self) -> Vec<String> {
        let mut references = find_in_payload(&self.task.payload);
        if let Some(each) = &self.each {
            references.extend(find(each));
        }
        references
    }

    /// Returns the references in the undo.
    fn undo_references(&self) -> Vec<String> {
        let Some(undo) = &self.undo else { return Vec::new() };
        find_in_payload(&undo.payload)
    }

    /// Returns the steps whose values the step uses.
    fn referenced_steps(&self) -> BTreeSet<String> {
        let mut steps = BTreeSet::new();
        for reference in self.references().into_iter().chain(self.undo_references()) {
            steps.insert(root_name(&reference).to_owned());
        }
        if let Some(condition) = &self.condition {
            steps.insert(condition.step().to_owned());
        }

        steps
    }

    /// Returns the approximate size in bytes.
    fn size(&self) -> usize {
        let tasks: usize = self.tasks().map(NewTask::size).sum();
        let needs: usize = self.needs.iter().map(String::len).sum();
        let condition = self.condition.as_ref().map_or(0, StepCondition::size);
        let list = self.each.as_ref().map_or(0, String::len);

        tasks + needs + condition + list
    }
}

impl StepCondition {
    /// Returns the name of the step that the condition is about.
    pub(super) fn step(&self) -> &str {
        match self {
            Self::Succeeded(step) | Self::Failed(step) => step,
            Self::Equal(reference, _) | Self::Unequal(reference, _) => root_name(reference),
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
        if let Some((reference, value)) = text.split_once("==") {
            return Ok(Self::Equal(reference.trim().to_owned(), value.trim().to_owned()));
        }
        if let Some((reference, value)) = text.split_once("!=") {
            return Ok(Self::Unequal(reference.trim().to_owned(), value.trim().to_owned()));
        }

        match text.trim().split_once('.') {
            Some((step, "succeeded")) => Ok(Self::Succeeded(step.to_owned())),
            Some((step, "failed")) => Ok(Self::Failed(step.to_owned())),
            _ => Err(StepConditionError),
        }
    }
}
