//! State machine of all workflows.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{event::EventKind, ids::Name};
use serde::{Deserialize, Serialize};

use super::{Workflow, WorkflowCommand, WorkflowError, WorkflowPhase, progress::TaskWriter};
use crate::tasks::{ApplyContext, Task, Tasks};

/// Running workflows, and the latest ended ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workflows {
    workflows: BTreeMap<Name, Workflow>,
    /// Open tasks, with their workflows.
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
                if self.get(&name).is_some_and(|workflow| !workflow.is_over()) {
                    return Err(WorkflowError::Running { name });
                }
                let running = || self.iter().filter(|workflow| !workflow.is_over());
                if running().count() >= Self::CAPACITY {
                    return Err(WorkflowError::Full { capacity: Self::CAPACITY });
                }
                let of_proposer = running().filter(|workflow| workflow.owner == context.by);
                if of_proposer.count() >= Self::OWNER_CAPACITY {
                    return Err(WorkflowError::OwnerFull { capacity: Self::OWNER_CAPACITY });
                }
                let steps = plan.check(tasks)?;
                let workflow = Workflow::new(name.clone(), context, *plan, steps);
                self.workflows.insert(name.clone(), workflow);
                self.update(&name, context, tasks, events, |_, _| {});
            }
            WorkflowCommand::Withdraw { name }
                if self.get(&name).is_some_and(|workflow| workflow.owner != context.by) =>
            {
                return Err(WorkflowError::NotStarter { name });
            }
            WorkflowCommand::Cancel { name } | WorkflowCommand::Withdraw { name } => {
                match self.get(&name) {
                    None => return Err(WorkflowError::Unknown { name }),
                    Some(workflow) if workflow.is_over() => {
                        return Err(WorkflowError::Ended { name });
                    }
                    Some(_) => {}
                }
                let stop = |workflow: &mut Workflow, tasks: &mut TaskWriter<'_>| {
                    workflow.stop("cancelled", true, tasks);
                };
                self.update(&name, context, tasks, events, stop);
            }
        }
        Ok(())
    }

    /// Advances the workflows whose tasks have ended, and retries the stalled ones. `candidates`
    /// contains all tasks that may have ended.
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
        let stalled = self.stalled.iter().map(|name| (name.clone(), Vec::new()));
        let mut ended_by_workflow: BTreeMap<Name, Vec<u64>> = stalled.collect();
        for id in candidates.iter().filter(|id| tasks.get(**id).is_none_or(Task::is_over)) {
            if let Some(name) = self.open.remove(id) {
                ended_by_workflow.entry(name).or_default().push(*id);
            }
        }
        for (name, ended_tasks) in ended_by_workflow {
            let end_tasks = |workflow: &mut Workflow, tasks: &mut TaskWriter<'_>| {
                ended_tasks.iter().for_each(|id| workflow.end_task(*id, tasks));
            };
            self.update(&name, context, tasks, events, end_tasks);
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

    /// Applies `change` to a running workflow, advances the workflow, and records its new tasks and
    /// its end.
    fn update(
        &mut self,
        name: &Name,
        context: ApplyContext,
        tasks: &mut Tasks,
        events: &mut Vec<EventKind>,
        change: impl FnOnce(&mut Workflow, &mut TaskWriter<'_>),
    ) {
        let Some(workflow) = self.workflows.get_mut(name) else { return };
        let context = ApplyContext { by: workflow.owner, ..context };
        let mut tasks = TaskWriter { context, tasks, submitted: Vec::new() };
        change(workflow, &mut tasks);
        if workflow.advance(&mut tasks) {
            self.stalled.remove(name);
        } else {
            self.stalled.insert(name.clone());
        }
        self.open.extend(tasks.submitted.into_iter().map(|id| (id, name.clone())));
        if workflow.is_over() {
            events.push(end_event(workflow));
            // Tasks that the workflow cancelled are still listed in `open`.
            self.open.retain(|_, workflow_name| workflow_name != name);
            self.evict_ended();
        }
    }

    /// Removes the ended workflows beyond [`Self::MAX_ENDED`], the oldest first.
    fn evict_ended(&mut self) {
        let mut ended: Vec<(u64, Name)> = self
            .iter()
            .filter_map(|workflow| Some((workflow.ended?, workflow.name.clone())))
            .collect();
        ended.sort_unstable();
        let excess = ended.len().saturating_sub(Self::MAX_ENDED);
        for (_, name) in ended.into_iter().take(excess) {
            self.workflows.remove(&name);
        }
    }
}

fn end_event(workflow: &Workflow) -> EventKind {
    let name = workflow.name.clone();
    match &workflow.reason {
        Some(reason) if workflow.phase == WorkflowPhase::Failed => {
            EventKind::WorkflowFailed { workflow: name, reason: reason.clone() }
        }
        Some(_) | None => EventKind::WorkflowDone { workflow: name },
    }
}
