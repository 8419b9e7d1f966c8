//! Workflows of the cluster.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse, ClusterState, StatePart},
    request_key::IdempotencyKey,
    workflows::{WorkflowCommand, WorkflowError, WorkflowRow, WorkflowView},
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use covey_types::Name;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{TaskClient, tasks::MIN_CHECK_INTERVAL};

impl TaskClient {
    /// Starts or cancels a workflow, and waits until this node has applied the change.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn change_workflow(
        &self,
        command: WorkflowCommand,
        key: Option<IdempotencyKey>,
    ) -> Result<(), ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        let ApplyResponse::Workflows = group.propose(command, key, PROPOSE_TIMEOUT).await? else {
            return Err(ProposeError::Unknown);
        };
        // The change is committed, even if this node does not apply it in time.
        drop(group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await);
        Ok(())
    }

    /// Cancels a workflow; only operators may cancel workflows that other nodes started.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn cancel_workflow(&self, name: Name) -> Result<(), ProposeError> {
        // `Withdraw` covers only a workflow that this node started. `Cancel` covers all, but needs
        // an operator.
        let withdraw = WorkflowCommand::Withdraw { name: name.clone() };
        match self.change_workflow(withdraw, None).await {
            Err(
                not_starter @ ProposeError::Refused(ApplyError::Workflows(
                    WorkflowError::NotStarter { .. },
                )),
            ) => match self.change_workflow(WorkflowCommand::Cancel { name }, None).await {
                Err(ProposeError::Forbidden) => Err(not_starter),
                result => result,
            },
            result => result,
        }
    }

    /// Returns a workflow once it has ended or `wait` elapses; `None` if there is none.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub async fn workflow(
        &self,
        name: &Name,
        wait: Duration,
    ) -> Result<Option<WorkflowView>, ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        let deadline = Instant::now() + wait;
        let mut changes = group.follow(StatePart::Tasks);
        loop {
            // Marked before the check, so that no change between check and wait is missed.
            changes.mark_unchanged();
            let is_open = |state: &ClusterState| {
                state.workflows().get(name).is_some_and(|workflow| !workflow.is_over())
            };
            if !group.read_local(is_open).0
                || !matches!(timeout_at(deadline, changes.changed()).await, Ok(Ok(())))
            {
                let clock = group.raft_clock();
                let view = |state: &ClusterState| {
                    Some(state.workflows().get(name)?.view(clock, state.tasks()))
                };
                return Ok(group.read_local(view).0);
            }
            sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        }
    }

    /// Lists the running workflows and the latest ended ones, from the local state.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn workflows(&self) -> Result<Vec<WorkflowRow>, ProposeError> {
        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        let clock = group.raft_clock();
        let rows = |state: &ClusterState| {
            state.workflows().iter().map(|workflow| workflow.row(clock, state.tasks())).collect()
        };
        Ok(group.read_local(rows).0)
    }
}
