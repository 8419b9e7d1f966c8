//! Resets the counts of a rate limit on calls. The reset goes through the Raft log, so that it
//! reaches every node.

use covey_cluster_logic::{call_limits::RateReset, cluster_state::ApplyResponse};
use covey_node_logic::Command;
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use covey_types::event::EventKind;
use tokio::time::timeout;

use super::NodeHandle;

impl NodeHandle {
    /// Resets a rate limit on every node, whether nodes count separately or together. This node has
    /// applied the reset on return; other nodes reset when they apply the log entry.
    ///
    /// If the future is dropped, the reset may still happen.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn reset_rate(&self, reset: RateReset) -> Result<(), ProposeError> {
        let RateReset { operation, actor } = reset.clone();

        let group = self.primitives().wait_for_group().await?;
        let idempotency_key = None;
        let response = group.propose(reset, idempotency_key, PROPOSE_TIMEOUT).await?;
        let ApplyResponse::RateReset(number) = response else {
            return Err(ProposeError::Unknown);
        };

        // Wait until this node has applied the reset. A timeout is ignored, because the reset is
        // committed and will be applied here eventually.
        let local_reset = self.parts.rpc.guard().wait_for_reset(number);
        let _ = timeout(PROPOSE_TIMEOUT, local_reset).await;

        // The reset stands even if its event cannot be recorded.
        let events = vec![EventKind::RateReset { operation, actor }];
        if let Err(error) = self.command(self.id, Command::NoteSettings { events }).await {
            tracing::debug!(%error, "reset of a rate limit was not recorded");
        }

        Ok(())
    }
}
