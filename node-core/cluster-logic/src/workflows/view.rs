//! API views of workflows.
//!
//! The panel and the command line show workflows in these forms. A workflow records only the ids of
//! its tasks, so the views look into the task table to tell a queued step from a running step.

use covey_types::{
    event::Excerpt,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{StepRun, StepState, Workflow, WorkflowPhase};
use crate::tasks::{Task, Tasks};

/// Workflow without its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WorkflowRow {
    pub name: Name,
    pub state: WorkflowPhase,
    /// Reason of the failure.
    pub reason: Option<Excerpt>,
    /// Node whose user started the workflow.
    pub owner: NodeId,
    /// Time of the start, by the clock of that node.
    pub at: Wall,
    /// Time from the start to the end, or until now, in milliseconds.
    pub elapsed_ms: u64,
    /// Number of ended steps.
    pub ended: usize,
    /// Number of steps.
    pub total: usize,
    /// `true` if the workflow is running, but only waits for a free computer or agent.
    pub is_queued: bool,
}

/// Workflow with its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WorkflowView {
    pub workflow: WorkflowRow,
    /// Steps, ordered so that each comes after its dependencies.
    pub steps: Vec<StepView>,
}

/// Step of a workflow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StepView {
    pub name: String,
    pub state: StepState,
    /// Length of the longest chain of dependencies before the step.
    pub layer: u32,
    /// Steps that end before this one begins.
    pub needs: Vec<String>,
    /// Latest failure, unless the step is done.
    pub reason: Option<Excerpt>,
    /// Latest task of each part. A step has one part, or one for each element of its list.
    pub tasks: Vec<u64>,
    /// Number of parts that have ended.
    pub ended: usize,
    /// Number of parts; 0 before the step begins.
    pub total: usize,
    /// Job whose output to show for this step: the first that failed, or else the first that began.
    pub job: Option<u64>,
}

impl Workflow {
    /// Returns the workflow without its steps, at `clock`.
    #[must_use]
    pub fn row(&self, clock: u64, tasks: &Tasks) -> WorkflowRow {
        WorkflowRow {
            name: self.name.clone(),
            state: self.phase,
            reason: self.reason.clone(),
            owner: self.owner,
            at: self.at,
            elapsed_ms: self.ended.unwrap_or(clock).saturating_sub(self.began) / 1_000_000,
            ended: self.steps.values().filter(|step| step.has_ended()).count(),
            total: self.steps.len(),
            is_queued: self.is_queued(tasks),
        }
    }

    /// Returns `true` if steps wait for a free computer or agent, and no step is being worked on.
    fn is_queued(&self, tasks: &Tasks) -> bool {
        if self.phase != WorkflowPhase::Running {
            return false;
        }

        let states: Vec<StepState> =
            self.steps.values().map(|step| step_state(step, tasks)).collect();
        states.contains(&StepState::Queued) && !states.contains(&StepState::Running)
    }

    /// Returns the workflow with its steps, at `clock`.
    #[must_use]
    pub fn view(&self, clock: u64, tasks: &Tasks) -> WorkflowView {
        let mut steps: Vec<StepView> = self
            .steps
            .iter()
            .map(|(name, step)| step_view(name, step, tasks))
            .collect();

        // The sort is stable, so steps of one layer stay in the order of their names.
        steps.sort_by_key(|step| step.layer);

        WorkflowView { workflow: self.row(clock, tasks), steps }
    }

    /// Returns `true` if the workflow has ended.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.ended.is_some()
    }
}

/// Returns the state to show for a step. A running step is shown as queued while all its
/// unfinished tasks still wait for a computer or agent.
fn step_state(step: &StepRun, tasks: &Tasks) -> StepState {
    if step.state != StepState::Running {
        return step.state;
    }

    let is_queued = step
        .task_ids()
        .filter_map(|id| tasks.get(id))
        .filter(|task| !task.is_over())
        .all(Task::is_queued);
    if is_queued {
        StepState::Queued
    } else {
        StepState::Running
    }
}

fn step_view(name: &str, step: &StepRun, tasks: &Tasks) -> StepView {
    // A step that succeeded after a retry still has the reason of its earlier failure.
    let reason = if step.state == StepState::Done {
        None
    } else {
        step.reason.clone()
    };

    StepView {
        name: name.to_owned(),
        state: step_state(step, tasks),
        layer: step.layer,
        needs: step.needs.iter().cloned().collect(),
        reason,
        tasks: step.task_ids().collect(),
        ended: step.parts.iter().filter(|part| part.has_ended()).count(),
        total: step.parts.len(),
        job: representative_job(step, tasks),
    }
}

/// Returns the first job of a step that failed, or else the first job that began.
fn representative_job(step: &StepRun, tasks: &Tasks) -> Option<u64> {
    let mut first_begun = None;
    for id in step.task_ids() {
        let Some(task) = tasks.get(id) else { continue };
        if !task.spec.queue.is_job() || task.attempt == 0 {
            continue;
        }

        if task.failure().is_some() {
            return Some(id);
        }
        if first_begun.is_none() {
            first_begun = Some(id);
        }
    }

    first_begun
}
