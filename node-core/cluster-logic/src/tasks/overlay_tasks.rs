//! Tasks in an [overlay](crate::cluster_state::Overlay), and how they are later merged into the
//! Raft log.
//!
//! When one of two nodes is lost, the survivor has no majority and cannot commit anything. It goes
//! on running jobs in an *overlay*, its private copy of the cluster state. The other node may be
//! alive and accept tasks too, so the merge has to cope with colliding ids and with another clock.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};

use super::{ApplyContext, Task, TaskEnd, TaskFailure, TaskState, Tasks};

/// Tasks in the state that they have in an overlay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OverlayTasks {
    /// Highest task id in the Raft log when the overlay was created.
    pub base: u64,
    /// Highest id of a task that the overlay accepted, or 0. The log assigns further ids above this
    /// one.
    pub last: u64,
    /// Clock of the overlay in nanoseconds, to which the times of the tasks refer.
    pub clock: u64,
    /// Tasks by id. If they don't fit into one proposal, the lower ids are proposed first.
    pub tasks: BTreeMap<u64, Task>,
}

impl OverlayTasks {
    /// Returns `true` if a task was cancelled. Merging such a task requires the admin role.
    #[must_use]
    pub fn cancels(&self) -> bool {
        self.tasks
            .values()
            .any(|task| matches!(task.state, TaskState::Ended { ending: TaskEnd::Cancelled, .. }))
    }
}

impl Task {
    /// Returns `true` if both tasks stem from one submission.
    #[must_use]
    pub fn is_same_submission(&self, other: &Self) -> bool {
        self.by == other.by && self.at == other.at && self.spec.queue == other.spec.queue
    }

    /// Returns `true` if the task is a job that runs on `node`.
    #[must_use]
    pub fn runs_on(&self, node: NodeId) -> bool {
        let TaskState::Running { agent, .. } = &self.state else {
            return false;
        };
        *agent == Name::from_node_id(node)
    }
}

impl Tasks {
    /// Number of ids that an overlay leaves free for the other node, to avoid collisions. The other
    /// node would have to run several of the largest maps during one partition to use them up.
    const OVERLAY_GAP: u64 = 100_000;

    /// Skips the ids that the other node may assign meanwhile, and returns the last skipped id,
    /// which is a multiple of 1,000.
    pub(crate) fn skip_ids(&mut self) -> u64 {
        self.last = (self.last + Self::OVERLAY_GAP) / 1_000 * 1_000;
        self.last
    }

    /// Skips all ids up to `last`, which a lost generation of the Raft group may have assigned.
    pub(crate) fn skip_ids_through(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// Keeps the overlay from starting an open task, by queueing it with an endless delay.
    pub(crate) fn withhold(&mut self, id: u64, clock: u64) {
        let reason = Some("it waits for the other computer".to_owned());
        self.remove_from_queue(id, clock);
        self.add_to_queue(id, TaskState::Queued { not_before: u64::MAX, last: reason });
    }

    /// Cancels an unpaid task that has had no result yet.
    pub(crate) fn discard(&mut self, id: u64, clock: u64) {
        if let Some(task) = self.open_task(id)
            && task.spec.pay.is_none()
        {
            let agent = None;
            // An unpaid task causes no ledger operations, so this list stays empty.
            let mut bills = Vec::new();
            self.end(id, TaskEnd::Cancelled, agent, clock, &mut bills);
        }
    }

    /// Merges the tasks of an overlay into the state. A task that the log has already is updated,
    /// and a new one is inserted. Paid tasks are skipped.
    pub(super) fn enter(&mut self, context: ApplyContext, overlay_tasks: OverlayTasks) {
        let OverlayTasks { base, last, clock, tasks } = overlay_tasks;

        // New tasks must get ids above the overlay's. We cap `last`, so that an absurd value in a
        // proposal cannot make later ids overflow.
        self.last = self.last.max(last.min(u64::MAX / 2));

        for (id, task) in tasks {
            if task.spec.pay.is_some() {
                continue;
            }

            if self
                .get(id)
                .is_some_and(|existing| existing.is_same_submission(&task))
            {
                self.update_from_overlay(context, id, task);
                continue;
            }

            // Not finding the task does not prove that it is new: it may have been evicted or
            // renumbered, and must not be added twice (invariant A4 in `cluster_state::overlay`).
            // A node merges its tasks in the order of their ids, so we remember how far it got.
            let last_merged_id = self.last_overlay_ids.get(&context.by).copied().unwrap_or(0);
            let is_new = id > base && id > last_merged_id;
            if !is_new || id > self.last {
                continue;
            }
            self.last_overlay_ids.insert(context.by, id);

            if self.tasks.contains_key(&id) {
                // The other node has given the same id to a different task, so this task gets a new
                // id.
                self.last += 1;
                self.insert_from_overlay(context, self.last, fail_if_running(task, clock), clock);
            } else {
                self.insert_from_overlay(context, id, task, clock);
            }
        }
    }

    /// Inserts a task that is new to the log.
    fn insert_from_overlay(
        &mut self,
        context: ApplyContext,
        id: u64,
        task: Task,
        overlay_clock: u64,
    ) {
        // The times are moved to the clock of the log, so that the task keeps its age and lifetime.
        let age = overlay_clock.saturating_sub(task.accepted);
        let accepted = context.clock.saturating_sub(age);
        let lifetime = task.expires.map(|expires| expires.saturating_sub(task.accepted));
        let expires = lifetime.map(|lifetime| accepted.saturating_add(lifetime));

        // The task begins as queued, and then catches up like a task that the log had already.
        let queued_task = Task {
            accepted,
            expires,
            prefers: None,
            held_until: 0,
            state: TaskState::Queued { not_before: 0, last: None },
            ..task.clone()
        };
        self.insert_open(id, queued_task);
        self.update_from_overlay(context, id, task);
    }

    /// Brings an open task in the log up to date with its copy in the overlay, where it may have
    /// started or ended.
    fn update_from_overlay(&mut self, context: ApplyContext, id: u64, overlay_task: Task) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        if task.is_over() || task.spec.pay.is_some() {
            return;
        }

        let is_taken_over = overlay_task.runs_on(context.by) && !task.runs_on(context.by);
        task.attempt = task.attempt.max(overlay_task.attempt);

        if let TaskState::Ended { ending, agent, at } = overlay_task.state {
            let duration = at.saturating_sub(overlay_task.accepted);
            let ended_at = task.accepted.saturating_add(duration);
            // The task is unpaid, so this list stays empty.
            let mut bills = Vec::new();
            self.end(id, ending, agent, ended_at, &mut bills);
        } else if is_taken_over {
            // The proposing node already runs the job, so the log assigns the job to that node.
            // That also ends any wait for another node's lease.
            task.held_until = 0;
            let agent = Name::from_node_id(context.by);
            self.remove_from_queue(id, context.clock);
            self.record_mut(&agent).record_assignment(context.clock);
            self.add_to_queue(id, TaskState::Running { agent, since: context.clock });
        }
    }
}

/// Prepares a task for getting a new id. A running job cannot survive that: its node knows it by
/// the old id, and stops it once that id no longer refers to it. So we record it as failed.
fn fail_if_running(task: Task, at: u64) -> Task {
    let TaskState::Running { agent, .. } = &task.state else {
        return task;
    };

    let ending = TaskEnd::Failed(TaskFailure::Renumbered);
    let state = TaskState::Ended { ending, agent: Some(agent.clone()), at };
    Task { state, ..task }
}
