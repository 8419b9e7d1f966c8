//! Starts, cancels and reads workflows.
//!
//! A workflow consists of tasks that depend on each other, and are undone after a failure. Changes
//! are proposed to the Raft group, and reads use this node's copy of the cluster state.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse, StatePart},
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

        // A linearizable read waits until this node has applied the change. Its failure is ignored,
        // because the change is committed anyway.
        let _ = group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await;
        Ok(())
    }

    /// Cancels a workflow; only admins may cancel workflows that other nodes started.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn cancel_workflow(&self, name: Name) -> Result<(), ProposeError> {
        // `Withdraw` covers only a workflow that this node started. `Cancel` covers all, but needs
        // an admin.
        let withdraw = WorkflowCommand::Withdraw { name: name.clone() };
        let Err(error) = self.change_workflow(withdraw, None).await else {
            return Ok(());
        };
        let ProposeError::Refused(ApplyError::Workflows(WorkflowError::NotStarter { .. })) = &error
        else {
            return Err(error);
        };

        match self.change_workflow(WorkflowCommand::Cancel { name }, None).await {
            // Report the first refusal, "not the starter", which says more than "forbidden".
            Err(ProposeError::Forbidden) => Err(error),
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
            let (is_open, _revision) = group.read_local(|state| {
                state
                    .workflows()
                    .get(name)
                    .is_some_and(|workflow| !workflow.is_over())
            });
            if !is_open {
                break;
            }

            // Stop waiting at the deadline, or if the Raft group has closed.
            let Ok(Ok(())) = timeout_at(deadline, changes.changed()).await else {
                break;
            };
            sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        }

        let clock = group.raft_clock();
        let (view, _revision) = group.read_local(|state| {
            state
                .workflows()
                .get(name)
                .map(|workflow| workflow.view(clock, state.tasks()))
        });
        Ok(view)
    }

    /// Lists the running workflows and the latest ended ones, from the local state.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn workflows(&self) -> Result<Vec<WorkflowRow>, ProposeError> {
        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        let clock = group.raft_clock();

        let (rows, _revision) = group.read_local(|state| {
            state
                .workflows()
                .iter()
                .map(|workflow| workflow.row(clock, state.tasks()))
                .collect()
        });
        Ok(rows)
    }
}
