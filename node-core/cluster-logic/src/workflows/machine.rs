//! State machine of all workflows.
//!
//! The cluster state calls [`Workflows::apply`] for commands, and [`Workflows::settle`] after an
//! entry that may have ended tasks. This file finds the affected workflows and keeps their number
//! bounded. The decisions within one workflow are in `progress.rs`.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    event::EventKind,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};

use super::{
    Workflow, WorkflowCommand, WorkflowError, WorkflowPhase,
    progress::{StopMode, TaskWriter},
};
use crate::tasks::{ApplyContext, Task, Tasks};

/// Running workflows, and the latest ended ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workflows {
    workflows: BTreeMap<Name, Workflow>,
    /// Maps the id of each task that a workflow waits for to that workflow's name.
    open: BTreeMap<u64, Name>,
    /// Workflows that could not submit their next tasks because the task table was full.
    stalled: BTreeSet<Name>,
}

impl Workflows {
    /// Maximum number of running workflows: with their plans and values, they take 10 MB of a Raft
    /// snapshot.
    pub const CAPACITY: usize = 50;
    /// Maximum number of running workflows that one node started. It is half of the total, so that
    /// a runaway program leaves room for other nodes.
    pub const OWNER_CAPACITY: usize = Self::CAPACITY / 2;
    /// Maximum number of ended workflows that are kept. They are kept without plans and values.
    pub const MAX_ENDED: usize = 100;

    /// Applies a command. Tasks are submitted to `tasks`, and events appended to `events`.
    ///
    /// # Errors
    ///
    /// See [`WorkflowError`].
    pub fn apply(
        &mut self,
        context: ApplyContext,
        command: WorkflowCommand,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) -> Result<(), WorkflowError> {
        match command {
            WorkflowCommand::Start { name, plan } => {
                self.check_start(&name, context.by)?;
                let steps = plan.check(tasks)?;

                let workflow = Workflow::new(name.clone(), context, *plan, steps);
                self.workflows.insert(name.clone(), workflow);

                // There is nothing to change yet. We call `update` because it also advances the
                // workflow, which begins its first steps.
                self.update(&name, context, tasks, events, |_, _| {});
            }
            WorkflowCommand::Withdraw { name }
                if self.get(&name).is_some_and(|workflow| workflow.owner != context.by) =>
            {
                return Err(WorkflowError::NotStarter { name });
            }
            WorkflowCommand::Cancel { name } | WorkflowCommand::Withdraw { name } => {
                let Some(workflow) = self.get(&name) else {
                    return Err(WorkflowError::Unknown { name });
                };
                if workflow.is_over() {
                    return Err(WorkflowError::Ended { name });
                }

                self.update(&name, context, tasks, events, |workflow, writer| {
                    workflow.stop("cancelled", StopMode::CancelAll, writer);
                });
            }
        }

        Ok(())
    }

    /// Checks that `name` is free, and that there is room for another workflow of `owner`.
    fn check_start(&self, name: &Name, owner: NodeId) -> Result<(), WorkflowError> {
        if self.get(name).is_some_and(|workflow| !workflow.is_over()) {
            return Err(WorkflowError::Running { name: name.clone() });
        }

        let running: Vec<&Workflow> = self.iter().filter(|workflow| !workflow.is_over()).collect();
        if running.len() >= Self::CAPACITY {
            return Err(WorkflowError::Full { capacity: Self::CAPACITY });
        }

        let owned_count = running.iter().filter(|workflow| workflow.owner == owner).count();
        if owned_count >= Self::OWNER_CAPACITY {
            return Err(WorkflowError::OwnerFull { capacity: Self::OWNER_CAPACITY });
        }

        Ok(())
    }

    /// Advances the workflows whose tasks have ended, and retries those that were stalled by a full
    /// task table. `candidates` are the ids of all tasks that this log entry may have ended.
    pub fn settle(
        &mut self,
        context: ApplyContext,
        candidates: &[u64],
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
    ) {
        if self.open.is_empty() && self.stalled.is_empty() {
            return;
        }

        // Any task that ends frees up room in the task table. So we update every stalled workflow,
        // even if none of its own tasks has ended.
        let mut ended_by_workflow: BTreeMap<Name, Vec<u64>> = BTreeMap::new();
        for name in &self.stalled {
            ended_by_workflow.insert(name.clone(), Vec::new());
        }

        for id in candidates {
            // A missing task has been evicted, which happens only after its end.
            let has_ended = tasks.get(*id).is_none_or(Task::is_over);
            if has_ended && let Some(name) = self.open.remove(id) {
                ended_by_workflow.entry(name).or_default().push(*id);
            }
        }

        for (name, ended_tasks) in ended_by_workflow {
            self.update(&name, context, tasks, events, |workflow, writer| {
                for id in ended_tasks {
                    workflow.end_task(id, writer);
                }
            });
        }
    }

    /// Returns a workflow.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<&Workflow> {
        self.workflows.get(name)
    }

    /// Iterates over the workflows by name.
    pub fn iter(&self) -> impl Iterator<Item = &Workflow> {
        self.workflows.values()
    }

    /// Applies `change` to a running workflow, and advances the workflow as far as possible. Then
    /// records the tasks that it has submitted, and emits an event if it has ended.
    fn update(
        &mut self,
        name: &Name,
        context: ApplyContext,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
        change: impl FnOnce(&mut Workflow, &mut TaskWriter<'_>),
    ) {
        let Some(workflow) = self.workflows.get_mut(name) else {
            return;
        };

        // The tasks of a workflow belong to its owner, whichever node proposed this entry.
        let context = ApplyContext { by: workflow.owner, ..context };
        let mut writer = TaskWriter { context, tasks, submitted: Vec::new() };
        change(workflow, &mut writer);

        let has_submitted_all = workflow.advance(&mut writer);
        if has_submitted_all {
            self.stalled.remove(name);
        } else {
            self.stalled.insert(name.clone());
        }

        for id in writer.submitted {
            self.open.insert(id, name.clone());
        }

        if workflow.is_over() {
            events.push(end_event(workflow));
            // Tasks that the workflow cancelled are still listed in `open`.
            self.open.retain(|_, workflow_name| workflow_name != name);
            self.evict_ended();
        }
    }

    /// Removes the ended workflows beyond [`Self::MAX_ENDED`], the oldest first.
    fn evict_ended(&mut self) {
        let mut ended = Vec::new();
        for workflow in self.iter() {
            if let Some(ended_at) = workflow.ended {
                ended.push((ended_at, workflow.name.clone()));
            }
        }
        ended.sort_unstable();

        let excess = ended.len().saturating_sub(Self::MAX_ENDED);
        for (_, name) in ended.into_iter().take(excess) {
            self.workflows.remove(&name);
        }
    }

    /// Returns `true` if a workflow waits for `task`, and a later step or an undo reads its result.
    pub(crate) fn passes_on(&self, task: u64) -> bool {
        let workflow = self.open.get(&task).and_then(|name| self.workflows.get(name));
        let mut steps = workflow.into_iter().flat_map(|workflow| workflow.steps.values());
        steps.any(|run| run.is_used && run.parts.iter().any(|part| part.task == Some(task)))
    }

    /// Redacts the plans of all workflows.
    pub(crate) fn redact(&mut self) {
        self.workflows
            .values_mut()
            .for_each(|workflow| workflow.plan.redact());
    }
}

/// Returns the event that reports the end of a workflow.
fn end_event(workflow: &Workflow) -> EventKind {
    let name = workflow.name.clone();
    match &workflow.reason {
        Some(reason) if workflow.phase == WorkflowPhase::Failed => {
            EventKind::WorkflowFailed { workflow: name, reason: reason.clone() }
        }
        _ => EventKind::WorkflowDone { workflow: name },
    }
}
