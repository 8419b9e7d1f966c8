//! API views of workflows.

use covey_types::{
    event::Excerpt,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{PartPhase, StepRun, StepState, Workflow, WorkflowPhase};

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
}

/// Workflow with its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WorkflowView {
    pub workflow: WorkflowRow,
    /// Steps, each after those that it needs.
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
    /// Latest task of each run: one, or one for each element of a list.
    pub tasks: Vec<u64>,
    /// Number of ended runs.
    pub ended: usize,
    /// Number of runs; 0 before the step begins.
    pub total: usize,
}

impl Workflow {
    /// Returns the workflow without its steps, at `clock`.
    #[must_use]
    pub fn row(&self, clock: u64) -> WorkflowRow {
        WorkflowRow {
            name: self.name.clone(),
            state: self.phase,
            reason: self.reason.clone(),
            owner: self.owner,
            at: self.at,
            elapsed_ms: self.ended.unwrap_or(clock).saturating_sub(self.began) / 1_000_000,
            ended: self.steps.values().filter(|step| step.has_ended()).count(),
            total: self.steps.len(),
        }
    }

    /// Returns the workflow with its steps, at `clock`.
    #[must_use]
    pub fn view(&self, clock: u64) -> WorkflowView {
        let mut steps: Vec<StepView> =
            self.steps.iter().map(|(name, step)| step_view(name, step)).collect();
        // The sort is stable, so steps of one layer stay in the order of their names.
        steps.sort_by_key(|step| step.layer);
        WorkflowView { workflow: self.row(clock), steps }
    }

    /// Returns `true` if the workflow has ended.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.ended.is_some()
    }
}

fn step_view(name: &str, step: &StepRun) -> StepView {
    let has_ended = |phase: PartPhase| matches!(phase, PartPhase::Done | PartPhase::Failed);
    StepView {
        name: name.to_owned(),
        state: step.state,
        layer: step.layer,
        needs: step.needs.iter().cloned().collect(),
        reason: step.reason.clone().filter(|_| step.state != StepState::Done),
        tasks: step.parts.iter().filter_map(|part| part.task).collect(),
        ended: step.parts.iter().filter(|part| has_ended(part.phase)).count(),
        total: step.parts.len(),
    }
}
