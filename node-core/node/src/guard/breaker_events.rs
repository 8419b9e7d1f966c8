//! Task that stores state changes of circuit breakers as events.

use covey_core::Command;
use covey_types::NodeId;
use tokio::sync::{mpsc, oneshot};

use super::Guard;
use crate::base::requests::DriverRequest;

/// Runs until the node ends.
pub(crate) async fn publish_changes(
    guard: Guard,
    me: NodeId,
    requests: mpsc::WeakSender<DriverRequest>,
) {
    loop {
        let facts = guard.pending_events().await;
        let Some(requests) = requests.upgrade() else { return };
        let (reply, answer) = oneshot::channel();
        let command = Command::NoteGuard { facts };
        if requests.send(DriverRequest::Command { actor: me, command, reply }).await.is_err() {
            return;
        }
        drop(requests);
        // If the disk rejects writes, the node keeps the events until it recovers.
        drop(answer.await);
    }
}
