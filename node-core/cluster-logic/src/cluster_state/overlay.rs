//! Keeps jobs and schedules running while a two-node cluster has no Raft majority.
//!
//! The surviving node copies its cluster state into an *overlay*, and applies proposals to that
//! copy by the usual rules. Once a majority is back, [`Overlay::seal`] returns the proposals that
//! merge the overlay's tasks and scheduled runs into the real state, here called "the log". Merging
//! twice is harmless, because the log recognises the tasks and runs that it already has.
//!
//! The other node may only be cut off, and still be working. This has two consequences:
//!
//! - It may accept new tasks too. The overlay therefore skips a large range of task ids.
//! - It may run the tasks that were open when the overlay began, the *inherited* tasks. If such a
//!   task must not run twice, the overlay *withholds* it: it does not start the task.
//!
//! # Invariants
//!
//! - **A4 Entered once.** Every task and run of an overlay is in the log once, however often its
//!   proposals are repeated, and wherever they were interrupted.
//! - **A5 One owner.** An overlay starts no task that the log may start too, unless the task allows
//!   several attempts and does not wait for a majority.
//!
//! Checked by `cluster_state/tests/overlay.rs`.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};

use super::{ApplyResult, ClusterState, Proposal, ProposalEntry};
use crate::{
    schedules::{AloneRule, ScheduleCommand, Schedules},
    tasks::{OverlayTasks, Task, TaskAssignment, TaskCommand, TaskEnd, TaskState, Tasks},
    workflows::Workflows,
};

/// Cluster state with the jobs and runs of one node that are not in the log yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overlay {
    /// The surviving node, which owns this overlay.
    node: NodeId,
    state: ClusterState,
    /// Highest task id at the time of the copy. Tasks with higher ids were submitted to the
    /// overlay.
    base: u64,
    /// Highest task id that the overlay skipped. Tasks with higher ids were never proposed to the
    /// log.
    skipped: u64,
    /// Tasks that were open in the log.
    inherited: BTreeSet<u64>,
    /// Open tasks that must not start here, because the other node may start them.
    withheld: BTreeSet<u64>,
    /// Schedules as they were in the log.
    schedules: Schedules,
    /// Names of the schedules that were added or removed here.
    edited: BTreeSet<Name>,
}

impl Overlay {
    /// Creates the overlay of `node` over the latest state that the node knows.
    #[must_use]
    pub fn new(node: NodeId, mut state: ClusterState) -> Self {
        // Workflows pause in the overlay. They continue in the log, once the results of their
        // current steps have been merged.
        state.workflows = Workflows::default();

        let base = state.tasks.next_id() - 1;
        let skipped = state.tasks.skip_ids();
        let inherited = open_tasks(&state.tasks);
        let schedules = state.schedules.clone();

        let mut overlay = Self {
            node,
            state,
            base,
            skipped,
            inherited,
            withheld: BTreeSet::new(),
            schedules,
            edited: BTreeSet::new(),
        };
        overlay.withhold_open_tasks();
        overlay
    }

    /// Returns the state; only its tasks and schedules are current.
    #[must_use]
    pub fn state(&self) -> &ClusterState {
        &self.state
    }

    /// Returns `true` if a task's program must not start until the cluster has a majority again.
    #[must_use]
    pub fn withholds(&self, task: u64) -> bool {
        self.withheld.contains(&task)
    }

    /// Returns `true` if the overlay applies the proposal; all others need a majority.
    #[must_use]
    pub fn admits(&self, proposal: &Proposal) -> bool {
        match proposal {
            Proposal::Schedules(command) => self.admits_schedule_command(command),
            Proposal::Tasks(command) => self.admits_task_command(command),
            _ => false,
        }
    }

    fn admits_schedule_command(&self, command: &ScheduleCommand) -> bool {
        match command {
            ScheduleCommand::Add { .. }
            | ScheduleCommand::Change { .. }
            | ScheduleCommand::Remove { .. } => true,
            ScheduleCommand::Start { name }
            | ScheduleCommand::Run { name, .. }
            | ScheduleCommand::Miss { name, .. }
            | ScheduleCommand::Realign { name, .. } => {
                let schedule = self.state.schedules.get(name);
                schedule.is_none_or(|schedule| schedule.plan.runs_alone_on(self.node))
            }
            ScheduleCommand::MergeOverlay { .. } => false,
        }
    }

    fn admits_task_command(&self, command: &TaskCommand) -> bool {
        match command {
            // Only tasks and schedules are merged into the log, so a payment or an idempotency key
            // would be lost.
            TaskCommand::Submit(new_tasks) => new_tasks
                .iter()
                .all(|task| task.queue.is_job() && task.pay.is_none() && task.key.is_none()),
            TaskCommand::Assign { choices, .. } => {
                choices.iter().all(|choice| self.admits_assignment(choice))
            }
            TaskCommand::Cancel(ids) | TaskCommand::Withdraw { tasks: ids, .. } => ids
                .iter()
                .filter_map(|id| self.state.tasks.get(*id))
                .all(|task| task.spec.pay.is_none()),
            TaskCommand::Settle(_) | TaskCommand::Expire(_) => true,
            TaskCommand::SetStrategy { .. } | TaskCommand::MergeOverlay(_) => false,
        }
    }

    /// Returns `false` if the assignment gives a job to another node.
    fn admits_assignment(&self, choice: &TaskAssignment) -> bool {
        let is_job = self
            .state
            .tasks
            .get(choice.task)
            .is_some_and(|task| task.spec.queue.is_job());
        !is_job || choice.agent == Name::from_node_id(self.node)
    }

    /// Applies a proposal that the overlay [admits](Self::admits).
    ///
    /// # Errors
    ///
    /// See [`ClusterState::apply`].
    pub fn apply(&mut self, entry: ProposalEntry) -> ApplyResult {
        let ending_tasks = match &entry.proposal {
            Proposal::Tasks(command) => command.ending_tasks(),
            _ => Vec::new(),
        };
        let edited_schedule = match &entry.proposal {
            Proposal::Schedules(
                ScheduleCommand::Add { name, .. }
                | ScheduleCommand::Change { name, .. }
                | ScheduleCommand::Remove { name },
            ) => Some(name.clone()),
            _ => None,
        };

        let response = self.state.apply(entry)?;
        if let Some(name) = edited_schedule {
            self.edited.insert(name);
        }

        // A failed attempt puts its task back into the queue. A withheld task must not be retried
        // here.
        for id in ending_tasks {
            self.block_if_withheld(id);
        }

        Ok(response)
    }

    /// Returns the proposals that merge the overlay into the log. They must be submitted in order.
    ///
    /// The majority may be lost again halfway through, and we would not know which of them were
    /// applied. So the overlay takes the same precautions as when it was created: it withholds open
    /// tasks that must not run twice, and skips task ids that the log may now hand out.
    pub fn seal(&mut self) -> Vec<Proposal> {
        let tasks = &self.state.tasks;
        let new_tasks = tasks.iter().filter(|(id, _)| *id > self.base);
        let mut proposals = self.batches(new_tasks.collect());

        // Schedules are merged before the inherited tasks. A schedule's next run may be waiting for
        // such a task. If the log saw the task end first, it would start that run, which has
        // already run here.
        proposals.extend(self.schedule_commands().into_iter().map(Proposal::from));

        let mut handled_tasks = Vec::new();
        let mut evicted_ids = Vec::new();
        for &id in &self.inherited {
            match tasks.get(id) {
                Some(task) if self.has_handled(task) => handled_tasks.push((id, task)),
                Some(_) => {}
                None => evicted_ids.push(id),
            }
        }
        proposals.extend(self.batches(handled_tasks));

        // These inherited tasks have ended here, and were evicted. They are cancelled in the log,
        // because their jobs would otherwise run again.
        for ids in evicted_ids.chunks(Tasks::MAX_SUBMISSION) {
            proposals.push(Proposal::from(TaskCommand::Cancel(ids.to_vec())));
        }

        // More ids need to be skipped only if a task was submitted since the last skip.
        if tasks.next_id() > self.skipped + 1 {
            self.skipped = self.state.tasks.skip_ids();
        }
        self.withhold_open_tasks();

        proposals
    }

    /// Returns `true` if we have to report an inherited task, because this node runs it or has
    /// ended it. Attempts on the other node are left for that node to report: one that looks lost
    /// from here may well have succeeded.
    fn has_handled(&self, task: &Task) -> bool {
        let TaskState::Ended { ending, agent, .. } = &task.state else {
            return task.runs_on(self.node);
        };

        match ending {
            TaskEnd::Done { .. } | TaskEnd::Cancelled => true,
            TaskEnd::Failed(_) => {
                !task.spec.queue.is_job() || *agent == Some(Name::from_node_id(self.node))
            }
            TaskEnd::Expired => false,
        }
    }

    /// Splits tasks into proposals of about [`Tasks::MAX_ENTRY`] bytes.
    fn batches(&self, tasks: Vec<(u64, &Task)>) -> Vec<Proposal> {
        /// Size of the numbers and names of a task, in bytes.
        const OVERHEAD_BYTES: usize = 256;

        let mut proposals = Vec::new();
        let mut batch = BTreeMap::new();
        let mut batch_bytes = 0;
        for (id, task) in tasks {
            batch.insert(id, task.clone());
            batch_bytes += task.size() + OVERHEAD_BYTES;

            if batch_bytes > Tasks::MAX_ENTRY {
                proposals.push(self.merge_proposal(batch));
                batch = BTreeMap::new();
                batch_bytes = 0;
            }
        }

        if !batch.is_empty() {
            proposals.push(self.merge_proposal(batch));
        }
        proposals
    }

    /// Returns the proposal that merges one batch of tasks into the log.
    fn merge_proposal(&self, tasks: BTreeMap<u64, Task>) -> Proposal {
        let last_new_id = match self.state.tasks.iter().next_back() {
            Some((id, _)) if id > self.base => id,
            // The overlay has no tasks of its own.
            _ => 0,
        };

        let batch =
            OverlayTasks { base: self.base, last: last_new_id, clock: self.state.clock(), tasks };
        TaskCommand::MergeOverlay(batch).into()
    }

    /// Returns the commands that bring the schedules of the log up to date with this overlay.
    fn schedule_commands(&self) -> Vec<ScheduleCommand> {
        let mut commands = Vec::new();
        for name in &self.edited {
            if self.state.schedules.get(name).is_none() {
                commands.push(ScheduleCommand::Remove { name: name.clone() });
            }
        }

        for (name, schedule) in self.state.schedules.iter() {
            let is_unchanged = self.schedules.get(name) == Some(schedule);
            if is_unchanged {
                continue;
            }

            let added = if self.edited.contains(name) {
                Some(Box::new(schedule.plan.clone()))
            } else {
                None
            };
            // The log already has the runs whose tasks it submitted itself.
            let runs = schedule
                .runs
                .iter()
                .filter(|run| run.task.is_none_or(|id| id > self.base));
            commands.push(ScheduleCommand::MergeOverlay {
                name: name.clone(),
                added,
                last: schedule.last,
                runs: runs.cloned().collect(),
            });
        }

        commands
    }

    /// Withholds every open task that must not run twice (invariant A5 above).
    fn withhold_open_tasks(&mut self) {
        for id in open_tasks(&self.state.tasks) {
            if !self.may_repeat(id) {
                self.withheld.insert(id);
                self.block_if_withheld(id);
            }
        }
    }

    /// Blocks the next attempt of a withheld task. A job that is already running continues.
    fn block_if_withheld(&mut self, id: u64) {
        if !self.withholds(id) {
            return;
        }
        let Some(task) = self.state.tasks.get(id) else { return };

        let needs_blocking = match task.state {
            TaskState::Queued { .. } => true,
            TaskState::Running { .. } => !task.spec.queue.is_job(),
            TaskState::Ended { .. } => false,
        };
        if needs_blocking {
            let clock = self.state.clock();
            self.state.tasks.withhold(id, clock);
        }
    }

    /// Returns `true` if a task may run here although the other node may run it, too.
    fn may_repeat(&self, id: u64) -> bool {
        let Some(Task { spec, .. }) = self.state.tasks.get(id) else {
            return false;
        };
        if spec.attempts <= 1 {
            return false;
        }

        match self.state.schedules.schedule_of_task(id) {
            Some(schedule) => schedule.plan.runs_alone_on(self.node),
            None => spec.queue.is_job() && spec.queue.alone_rule() != Some(AloneRule::Wait),
        }
    }
}

impl ClusterState {
    /// Returns `true` if `node` may merge this task from its overlay.
    ///
    /// A node must not use a merge to submit work in another node's name. An open task from another
    /// submitter is accepted only if we already know it, or if it matches a schedule of that
    /// submitter.
    pub(super) fn may_enter(&self, node: NodeId, id: u64, task: &Task) -> bool {
        let is_own = task.by == node && task.spec.queue.job().is_none_or(|job| job.is_from(node));
        let is_known = self
            .tasks
            .get(id)
            .is_some_and(|existing| existing.is_same_submission(task));
        if is_own || is_known || task.is_over() {
            return true;
        }

        self.schedules
            .iter()
            .any(|(_, schedule)| schedule.owner == task.by && schedule.plan.task == task.spec)
    }
}

/// Returns the ids of the tasks that wait or run.
fn open_tasks(tasks: &Tasks) -> BTreeSet<u64> {
    tasks
        .open_queues()
        .flat_map(|(_, queue_tasks)| queue_tasks.waiting().chain(queue_tasks.running()))
        .collect()
}
