//! Client for the tasks of the cluster.
//!
//! A task is work for any agent with the required capabilities. Tasks that need the same
//! capabilities form a *queue*, whose *strategy* distributes them over the *candidates*, the agents
//! that can take them. Changes are proposed to the Raft group, and reads use this node's copy of
//! the cluster state.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse},
    tasks::{
        BalancerView, LoadLimits, NewTask, PreviewView, Queue, StrategyKind, Stuck, TaskCandidate,
        TaskCommand, TaskError, TaskFilter, TaskPage, TaskResponse, TaskView, Tasks, TasksWaited,
    },
};
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT, ProposeError};
use covey_types::Name;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::NodeHandle;
use crate::{messages::Messages, reservations::active_reservations, settings::NodeSettings};

/// Submits and reads tasks through this node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct TaskClient {
    pub(super) consensus: ConsensusHandle,
    messages: Messages,
    settings: NodeSettings,
}

/// Minimum interval at which a waiting caller rechecks its tasks. Without it, the caller would wake
/// for each of the thousands of log entries that may be applied per second.
pub(super) const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(5);

impl NodeHandle {
    /// Returns the interface for tasks.
    #[must_use]
    pub fn task_client(&self) -> TaskClient {
        TaskClient {
            consensus: self.parts.consensus.clone(),
            messages: self.messages.clone(),
            settings: self.settings.clone(),
        }
    }
}

impl TaskClient {
    /// Submits all tasks or none, and returns their numbers. On return the tasks are on the disks
    /// of a majority, and this node lists them.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]. After [`ProposeError::Unknown`] the tasks may have been accepted, so
    /// retry only if each of them has an idempotency key.
    pub async fn submit(&self, tasks: Vec<NewTask>) -> Result<Vec<u64>, ProposeError> {
        let ids = self.propose(TaskCommand::Submit(tasks)).await?.ids();
        // The tasks are accepted even if this node does not apply them in time.
        let _ = self.wait_until_known(&ids).await;
        Ok(ids)
    }

    /// Cancels tasks, and returns those that had not ended yet. Tasks that another node submitted
    /// can be cancelled only if this node's role permits it.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn cancel(&self, tasks: Vec<u64>) -> Result<Vec<u64>, ProposeError> {
        // `Withdraw` covers only the tasks that this node submitted. `Cancel` covers all, but needs
        // a higher role.
        let withdraw = TaskCommand::Withdraw { tasks: tasks.clone(), session: None };
        let error = match self.propose(withdraw).await {
            Ok(response) => return Ok(response.ids()),
            Err(error) => error,
        };
        let ProposeError::Refused(ApplyError::Tasks(TaskError::NotSubmitter { .. })) = &error
        else {
            return Err(error);
        };

        match self.propose(TaskCommand::Cancel(tasks)).await {
            Ok(response) => Ok(response.ids()),
            // Report the first refusal, "not the submitter", which says more than "forbidden".
            Err(ProposeError::Forbidden) => Err(error),
            Err(other) => Err(other),
        }
    }

    /// Like `cancel`, but only for tasks that one client of this node submitted. `session` is the
    /// name under which that client submitted them.
    ///
    /// # Errors
    ///
    /// [`TaskError::NotSubmitter`]; see [`ProposeError`].
    pub async fn cancel_own(
        &self,
        session: &Name,
        tasks: Vec<u64>,
    ) -> Result<Vec<u64>, ProposeError> {
        let withdraw = TaskCommand::Withdraw { tasks, session: Some(session.clone()) };
        Ok(self.propose(withdraw).await?.ids())
    }

    /// Sets the strategy of a queue, or the default strategy if `queue` is `None`.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn set_strategy(
        &self,
        queue: Option<Queue>,
        strategy: Option<StrategyKind>,
    ) -> Result<(), ProposeError> {
        self.propose(TaskCommand::SetStrategy { queue, strategy })
            .await
            .map(drop)
    }

    /// Returns a task. If it was just submitted through another node, waits for this node to catch
    /// up.
    ///
    /// # Errors
    ///
    /// [`TaskError::UnknownTask`], [`TaskError::Evicted`], and errors of [`ProposeError`] if this
    /// node cannot read linearizably.
    pub async fn task(&self, id: u64) -> Result<TaskView, ProposeError> {
        self.wait_until_known(&[id]).await?;
        self.read_tasks(|tasks, clock| tasks.view(id, clock))?
            .map_err(to_propose_error)
    }

    /// Lists tasks from the local state, newest first.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn list(&self, filter: &TaskFilter) -> Result<TaskPage, ProposeError> {
        self.read_tasks(|tasks, clock| tasks.page(filter, clock))
    }

    /// Waits at most `wait` until all tasks have ended, and returns their state.
    ///
    /// # Errors
    ///
    /// See [`Self::task`], except [`TaskError::Evicted`].
    pub async fn wait(&self, ids: Vec<u64>, wait: Duration) -> Result<TasksWaited, ProposeError> {
        let deadline = Instant::now() + wait;
        self.wait_until_known(&ids).await?;

        let group = self.consensus.wait_for_group().await?;
        let mut revision = group.revision();
        loop {
            // Marked before the check, so that no change between check and wait is missed.
            revision.mark_unchanged();
            let have_all_ended = group.read_tasks(|state| {
                ids.iter()
                    .all(|id| state.tasks().get(*id).is_none_or(|task| task.is_over()))
            });
            if have_all_ended {
                break;
            }

            // Stop waiting at the deadline, or if the Raft group has closed.
            let Ok(Ok(())) = timeout_at(deadline, revision.changed()).await else {
                break;
            };
            sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        }

        let views = self.read_tasks(|tasks, clock| tasks.views(&ids, clock))?;
        group.wait_for_copy().await?;
        views.map_err(to_propose_error)
    }

    /// Returns the distribution of tasks over agents, from the local state.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]; if the node has stopped, the result lists no candidates.
    pub async fn balancer_view(&self) -> Result<BalancerView, ProposeError> {
        let queues = self.read_tasks(|tasks, _| tasks.queues())?;
        let mut candidates = self.messages.task_candidates(queues).await.unwrap_or_default();
        let blocked_queues = self.apply_reservations(&mut candidates)?;
        let blocked_names: BTreeSet<String> = blocked_queues.iter().map(Queue::to_string).collect();

        let mut view =
            self.read_tasks(|tasks, clock| tasks.balancer_view(clock, &candidates, self.limits()))?;

        // We removed the reserved candidates before building the view, so it cannot know that a
        // reservation is why these queues are stuck. Correct the reason.
        for queue in &mut view.queues {
            if queue.stuck.is_some() && blocked_names.contains(&queue.queue) {
                queue.stuck = Some(Stuck::Reserved);
            }
        }

        Ok(view)
    }

    /// Removes the computers that are reserved for others from the candidates, and returns the
    /// queues that thereby lost their last candidate.
    pub(crate) fn apply_reservations(
        &self,
        candidates: &mut BTreeMap<Queue, Vec<TaskCandidate>>,
    ) -> Result<BTreeSet<Queue>, ProposeError> {
        let reservations = active_reservations(&self.consensus);
        self.read_tasks(|tasks, _| tasks.apply_reservations(&reservations, candidates))
    }

    /// Simulates the distribution of a burst of tasks by each strategy. `None` stands for the
    /// current strategy of the queue.
    ///
    /// # Errors
    ///
    /// See [`Self::balancer_view`].
    pub async fn preview(
        &self,
        queue: Queue,
        strategies: Vec<Option<StrategyKind>>,
        burst: u32,
    ) -> Result<Vec<PreviewView>, ProposeError> {
        let by_queue = self
            .messages
            .task_candidates(vec![queue.clone()])
            .await
            .unwrap_or_default();
        let candidates = by_queue.get(&queue).cloned().unwrap_or_default();
        let limits = self.limits().for_queue(&queue);

        self.read_tasks(|tasks, clock| {
            let mut previews = Vec::new();
            for strategy in strategies {
                let kind = strategy.unwrap_or_else(|| tasks.strategy(&queue));
                previews.push(tasks.preview(clock, &candidates, kind, limits, burst));
            }
            previews
        })
    }

    fn limits(&self) -> LoadLimits {
        LoadLimits::from(&*self.settings.values())
    }

    async fn propose(&self, command: TaskCommand) -> Result<TaskResponse, ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        let idempotency_key = None;
        match group.propose(command, idempotency_key, PROPOSE_TIMEOUT).await? {
            ApplyResponse::Tasks(response) => Ok(response),
            // Only a reused idempotency key could yield another response, and none is used here.
            _ => Err(ProposeError::Unknown),
        }
    }

    /// Waits until this node has applied the submissions of those tasks in `ids` that exist.
    pub(super) async fn wait_until_known(&self, ids: &[u64]) -> Result<(), ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        group.follow_tasks(ids).await
    }

    /// Calls `read` with this node's copy of the tasks, and the current time in nanoseconds on the
    /// clock that the tasks' timestamps use.
    pub(super) fn read_tasks<T>(
        &self,
        read: impl FnOnce(&Tasks, u64) -> T,
    ) -> Result<T, ProposeError> {
        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        let clock = group.task_clock();
        Ok(group.read_tasks(|state| read(state.tasks(), clock)))
    }
}

fn to_propose_error(reason: TaskError) -> ProposeError {
    ProposeError::Refused(reason.into())
}
