//! Cancellation of whole batches.
//!
//! The cluster state shows only cancelled jobs, after which their batch continues. The cancellation
//! of a batch is therefore sent to the node that submits its jobs.

use std::{io, time::Duration};

use covey_types::certificate::Role;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{BatchError, Batches, MAX_RECORDS};
use crate::base::{
    Base,
    tunnel::{self, TunnelRequest},
};

/// Timeout for a [`BatchCancellation`], which takes one write to a disk.
const CANCELLATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Request to submit no further job of a batch. The response is `true`; a refusal closes the
/// tunnel.
#[derive(Debug, Serialize, Deserialize)]
struct BatchCancellation {
    id: u64,
}

impl TunnelRequest for BatchCancellation {
    const NAME: &'static str = "batch_cancellation";
    const ROLE: Role = Role::Operator;
}

/// Serves the cancellations of other members.
pub(super) fn serve(base: &Base, batches: Batches) {
    base.tunnels.register(move |_, request: BatchCancellation, mut tunnel| {
        let batches = batches.clone();
        async move {
            batches.halt_local(request.id).await;
            drop(tunnel::write(&mut tunnel, &true).await);
        }
    });
}

impl Batches {
    /// Stops the submission of further jobs of a batch. The caller cancels the open jobs.
    pub(crate) async fn halt(&self, id: u64) -> Result<(), BatchError> {
        let submitter = self.read(|batches| Some(batches.get(&id)?.pending_submitter()))?;
        let submitter = submitter.ok_or(BatchError::Unknown)?;
        let Some(submitter) = submitter.filter(|node| *node != self.node) else {
            self.halt_local(id).await;
            return Ok(());
        };
        let exchange = async {
            let mut tunnel = tunnel::open(&self.net, submitter, &BatchCancellation { id }).await?;
            tunnel::read::<bool>(&mut tunnel).await
        };
        let response = timeout(CANCELLATION_TIMEOUT, exchange).await;
        let is_confirmed = response.ok().and_then(io::Result::ok) == Some(true);
        is_confirmed.then_some(()).ok_or(BatchError::Unconfirmed)
    }

    /// Returns `true` if a batch that a client of this node drives was cancelled.
    pub(crate) fn is_cancelled(&self, id: u64) -> bool {
        self.cancelled.lock().contains(&id)
    }

    async fn halt_local(&self, id: u64) {
        if self.update(id, |record| record.is_cancelled = true).is_some() {
            self.save_or_warn(id).await;
        } else {
            let mut cancelled = self.cancelled.lock();
            if cancelled.len() >= MAX_RECORDS {
                cancelled.pop_first();
            }
            cancelled.insert(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::BatchCancellation>();
    }
}
