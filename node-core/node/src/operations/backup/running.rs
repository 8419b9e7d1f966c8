//! Operations on data that outlive their requests, so that an agent does not stay stopped because a
//! client disconnected.

use std::{collections::BTreeSet, fmt::Display, sync::Arc};

use covey_types::Name;
use parking_lot::Mutex;
use tokio::{sync::oneshot, task::JoinSet};

use super::BackupError;
use crate::base::requests::AskError;

/// Running operations, at most one for each agent; cheap to clone. Dropping the last clone aborts
/// the operations.
#[derive(Clone, Debug, Default)]
pub(crate) struct DataOperations {
    tasks: Arc<Mutex<JoinSet<()>>>,
    names: Arc<Mutex<BTreeSet<Name>>>,
}

/// Claim of one operation on agent names; released on drop.
struct ClaimedNames {
    /// Names that any operation has claimed.
    all_names: Arc<Mutex<BTreeSet<Name>>>,
    own_names: BTreeSet<Name>,
}

impl Drop for ClaimedNames {
    fn drop(&mut self) {
        self.all_names.lock().retain(|name| !self.own_names.contains(name));
    }
}

impl DataOperations {
    /// Runs `work` on the data of the agents `names` to its end, also if this future is dropped.
    pub(crate) async fn run<T, E>(
        &self,
        names: impl IntoIterator<Item = Name>,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<BackupError> + From<AskError> + Display + Send + 'static,
    {
        let claim = self.claim(names.into_iter().collect())?;
        let (reply, result) = oneshot::channel();
        self.spawn(async move {
            let outcome = work.await;
            let agents = claim.own_names.clone();
            drop(claim);
            if let Err(Err(error)) = reply.send(outcome) {
                tracing::warn!(
                    ?agents,
                    %error,
                    "data command failed after its client disconnected"
                );
            }
        });
        result.await.unwrap_or_else(|_| Err(AskError::Stopped.into()))
    }

    fn claim(&self, own_names: BTreeSet<Name>) -> Result<ClaimedNames, BackupError> {
        let mut all_names = self.names.lock();
        if let Some(name) = all_names.intersection(&own_names).next() {
            return Err(BackupError::InProgress { name: name.clone() });
        }
        all_names.extend(own_names.iter().cloned());
        Ok(ClaimedNames { all_names: Arc::clone(&self.names), own_names })
    }

    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(task);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use crate::operations::backup::DataOperationError;

    #[tokio::test]
    async fn operation_ends_without_its_client_and_excludes_another() {
        let operations = DataOperations::default();
        let name = Name::new("notes").unwrap();
        let (start_sender, start_receiver) = oneshot::channel();
        let (end_sender, end_receiver) = oneshot::channel();
        let work = async move {
            start_receiver.await.unwrap_or(());
            Ok::<_, DataOperationError>(end_sender.send(()).is_ok())
        };

        assert!(operations.run([name.clone()], work).now_or_never().is_none());

        let second = operations.run([name.clone()], async { Ok(()) }).await;
        let Err(DataOperationError::Refused(reason)) = second else { panic!("{second:?}") };
        assert_eq!(reason, BackupError::InProgress { name });
        start_sender.send(()).unwrap();
        end_receiver.await.unwrap();
    }
}
