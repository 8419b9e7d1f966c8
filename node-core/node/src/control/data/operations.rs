//! Operations on data that outlive their requests: an agent must not stay stopped because a client left.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::Name;
use parking_lot::Mutex;
use tokio::{sync::oneshot, task::JoinSet};

use super::BackupError;
use crate::control::{ApiResult, ErrorCode};

/// Running operations, at most one for each agent; cheap to clone. They end with the last clone.
#[derive(Clone, Debug, Default)]
pub(in crate::control) struct DataOperations {
    tasks: Arc<Mutex<JoinSet<()>>>,
    names: Arc<Mutex<BTreeSet<Name>>>,
}

/// Names on which an operation works, until it ends.
struct ClaimedNames {
    all: Arc<Mutex<BTreeSet<Name>>>,
    own: BTreeSet<Name>,
}

impl Drop for ClaimedNames {
    fn drop(&mut self) {
        self.all.lock().retain(|name| !self.own.contains(name));
    }
}

impl DataOperations {
    /// Runs `work` on the data of the agents `names` to its end, also if this future is dropped.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        names: impl IntoIterator<Item = Name>,
        work: impl Future<Output = ApiResult<T>> + Send + 'static,
    ) -> ApiResult<T> {
        let claimed = self.claim(names.into_iter().collect())?;
        let (reply, result) = oneshot::channel();
        self.spawn(async move {
            let done = work.await;
            let agents = claimed.own.clone();
            drop(claimed);
            if let Err(Err(error)) = reply.send(done) {
                tracing::warn!(?agents, %error, "command about data failed after its client left");
            }
        });
        result.await.unwrap_or_else(|_| Err(ErrorCode::Stopping.into()))
    }

    fn claim(&self, own: BTreeSet<Name>) -> Result<ClaimedNames, BackupError> {
        let mut all = self.names.lock();
        if let Some(name) = all.intersection(&own).next() {
            return Err(BackupError::InProgress { name: name.clone() });
        }
        all.extend(own.iter().cloned());
        Ok(ClaimedNames { all: Arc::clone(&self.names), own })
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

    #[tokio::test]
    async fn operation_ends_without_its_client_and_excludes_another() {
        let operations = DataOperations::default();
        let name = Name::new("notes").unwrap();
        let (go, may_go) = oneshot::channel();
        let (ended, has_ended) = oneshot::channel();
        let work = async move {
            may_go.await.unwrap_or(());
            Ok(ended.send(()).is_ok())
        };

        assert!(operations.run([name.clone()], work).now_or_never().is_none());

        let second = operations.run([name.clone()], async { Ok(()) }).await;
        assert_eq!(second, Err(BackupError::InProgress { name }.into()));
        go.send(()).unwrap();
        has_ended.await.unwrap();
    }
}
