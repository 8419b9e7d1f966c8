//! Task that stores state changes of circuit breakers as events.

use covey_node_logic::Command;

use super::Guard;
use crate::base::{Base, requests::DriverRequest};

/// Starts the task that writes circuit breaker changes to the event log.
pub(crate) fn start(base: &Base, guard: Guard) {
    base.supervise_with("breaker events", guard, publish_changes);
}

/// Hands the pending events to the event loop, until the node stops.
async fn publish_changes(base: Base, guard: Guard) {
    loop {
        let command = Command::NoteGuard { events: guard.pending_events().await };
        let response = base
            .requests
            .request(|reply| DriverRequest::Command { actor: base.id, command, reply })
            .await;

        // An error means that the node has stopped. The outcome of the command does not matter: if
        // the disk rejects writes, the node keeps the events until it recovers.
        if response.is_err() {
            return;
        }
    }
}
