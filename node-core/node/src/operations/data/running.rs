//! Operations on data that outlive their requests.
//!
//! A restore or an upload must not stop halfway because its client has disconnected, so each runs
//! in a task of its own. If nobody waits for the result any more, a failure is reported to the
//! cluster as a problem of the agent.

use std::{collections::BTreeSet, fmt::Display, sync::Arc};

use covey_node_logic::Command;
use covey_types::Name;
use parking_lot::Mutex;
use tokio::{sync::oneshot, task::JoinSet};

use super::SnapshotError;
use crate::{NodeHandle, base::requests::AskError};

/// Running operations, at most one for each agent; cheap to clone. Dropping the last clone aborts
/// the operations.
#[derive(Clone, Debug, Default)]
pub struct DataOperations {
    tasks: Arc<Mutex<JoinSet<()>>>,
    /// Agents that an operation is working on.
    names: Arc<Mutex<BTreeSet<Name>>>,
}

/// Exclusive claim on the agents that one operation works on; released on drop.
struct ClaimedNames {
    /// Names that any operation has claimed.
    all_names: Arc<Mutex<BTreeSet<Name>>>,
    /// Names that this operation has claimed.
    own_names: BTreeSet<Name>,
}

impl Drop for ClaimedNames {
    fn drop(&mut self) {
        self.all_names.lock().retain(|name| !self.own_names.contains(name));
    }
}

impl DataOperations {
    /// Runs `work` on the data of the agents `names` to its end, even if this future is dropped.
    /// In that case, a failure becomes a problem of each agent.
    ///
    /// # Errors
    ///
    /// The error of `work`, or a refusal while another operation uses the same data.
    pub async fn run<T, E>(
        &self,
        node: &NodeHandle,
        names: impl IntoIterator<Item = Name>,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<SnapshotError> + From<AskError> + Display + Send + 'static,
    {
        let node = node.clone();
        let names = names.into_iter().collect();
        self.run_or_report(names, Box::pin(work), move |names, reason| {
            report_failure(node, names, reason)
        })
        .await
    }

    /// Runs `work` to its end, and passes an error to `report` if this future is gone by then.
    async fn run_or_report<T, E, F>(
        &self,
        names: BTreeSet<Name>,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
        report: impl FnOnce(BTreeSet<Name>, String) -> F + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<SnapshotError> + From<AskError> + Display + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let claim = self.claim(names)?;
        let (reply, result) = oneshot::channel();

        self.spawn(async move {
            let outcome = work.await;
            let agents = claim.own_names.clone();
            if let Err(error) = &outcome {
                log_failure(&agents, error);
            }

            // The names are released first, so that the caller can start its next operation at
            // once.
            drop(claim);

            // Sending fails if the caller is gone. Nobody would see an error then, so report it.
            if let Err(undelivered) = reply.send(outcome)
                && let Err(error) = undelivered
            {
                report(agents, error.to_string()).await;
            }
        });

        result.await.unwrap_or_else(|_| Err(AskError::Stopped.into()))
    }

    /// Claims all of `own_names`, or none if another operation has one of them.
    fn claim(&self, own_names: BTreeSet<Name>) -> Result<ClaimedNames, SnapshotError> {
        let mut all_names = self.names.lock();
        if let Some(name) = all_names.intersection(&own_names).next() {
            return Err(SnapshotError::InProgress { name: name.clone() });
        }

        all_names.extend(own_names.iter().cloned());
        Ok(ClaimedNames { all_names: Arc::clone(&self.names), own_names })
    }

    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.tasks.lock();
        // A `JoinSet` keeps finished tasks until they are joined.
        while tasks.try_join_next().is_some() {}
        tasks.spawn(task);
    }
}

fn log_failure(names: &BTreeSet<Name>, error: &dyn Display) {
    for name in names {
        let _entered = covey_runner::agent_span(name).entered();
        tracing::warn!(%error, "command on the data has failed");
    }
}

/// Opens a problem for each agent of an operation that has failed.
async fn report_failure(node: NodeHandle, names: BTreeSet<Name>, reason: String) {
    for name in names {
        let command = Command::ReportDataFailure { name, reason: reason.clone() };
        if let Err(error) = node.execute(command).await {
            tracing::warn!(%reason, %error, "failure of a data command is not reported");
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use crate::operations::data::DataOperationError;

    #[tokio::test]
    async fn operation_without_client_excludes_another_and_reports_failure() {
        let operations = DataOperations::default();
        let name = Name::new("notes").unwrap();
        let (start_sender, start_receiver) = oneshot::channel();
        let (end_sender, end_receiver) = oneshot::channel();
        let work = async move {
            start_receiver.await.unwrap_or(());
            Err::<(), DataOperationError>(AskError::TimedOut.into())
        };
        let names = BTreeSet::from([name.clone()]);
        let report = |names, _| async move { end_sender.send(names).unwrap() };

        assert!(
            operations
                .run_or_report(names.clone(), work, report)
                .now_or_never()
                .is_none()
        );

        let second = operations
            .run_or_report(names.clone(), async { Ok(()) }, |_, _| async {})
            .await;
        let Err(DataOperationError::Refused(reason)) = second else {
            panic!("{second:?}")
        };
        assert_eq!(reason, SnapshotError::InProgress { name });
        start_sender.send(()).unwrap();
        assert_eq!(end_receiver.await.unwrap(), names);
    }
}
