//! Requests from node handles to the event loop.

use std::{fmt, sync::Arc};

use covey_core::{Command, CommandError, CommandOutcome, Node};
use covey_types::NodeId;
use tokio::sync::oneshot;

use crate::Views;

/// Request from a node handle to the event loop.
#[derive(Debug)]
pub(crate) enum DriverRequest {
    /// Executes a command.
    Command {
        /// Node whose user issued the command.
        actor: NodeId,
        command: Command,
        reply: oneshot::Sender<Result<CommandOutcome, CommandError>>,
    },
    /// Reads from the node's state.
    Look(NodeReader),
    /// Refreshes the views immediately.
    View { reply: oneshot::Sender<Arc<Views>> },
    /// Announces a subscriber of the views.
    Watched,
    /// Leaves gracefully, then stops.
    Stop { reason: String },
    /// Stops without a graceful leave, like a crash.
    Kill,
    /// Panics, for tests.
    #[cfg(test)]
    Break,
}

/// Read access to the node's state, between two steps.
pub(crate) struct NodeReader(pub(crate) Box<dyn FnOnce(&Node) + Send>);

impl fmt::Debug for NodeReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Look")
    }
}
