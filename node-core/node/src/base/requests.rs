//! Requests to the event loop, and their queue.
//!
//! The event loop, also called the driver, is the only owner of the node's state machine. Every
//! other task reads or changes that state by sending a request through this queue. The loop handles
//! the requests in order, between two steps of the state machine.

use std::{fmt, sync::Arc, time::Duration};

use covey_cluster_logic::settings::Values;
use covey_node_logic::{Command, CommandError, CommandOutcome, Node};
use covey_os::task::{AnyOutput, downcast_output};
use covey_types::NodeId;
use futures::future::BoxFuture;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::views::Views;

/// Timeout of a command. The database normally writes in milliseconds, so a disk that takes this
/// long counts as failed.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

/// Request to the event loop.
#[derive(Debug)]
pub(crate) enum DriverRequest {
    /// Executes a command.
    Command {
        /// Node whose user issued the command.
        actor: NodeId,
        command: Command,
        reply: oneshot::Sender<Result<CommandOutcome, CommandError>>,
    },
    /// Applies settings. They share the queue with commands and reads, so that every later request
    /// sees the new values.
    Settings(Box<Values>),
    /// Reads from the node's state.
    Read(NodeReader),
    /// Refreshes the views immediately.
    View { reply: oneshot::Sender<Arc<Views>> },
    /// Wakes the event loop because the views have a new subscriber.
    Watched,
    /// Tells the other members that this node is going away, then stops.
    #[cfg_attr(target_os = "macos", expect(dead_code, reason = "no shutdown handler on macOS"))]
    Stop { reason: String },
    /// Like [`Self::Stop`], but leaves stacks running.
    Detach { reason: String, kind: covey_node_logic::supervision::DetachReason },
    /// Stops without telling the other members, like a crash.
    Kill,
    /// Panics, for tests.
    #[cfg(test)]
    Break,
}

/// Function that reads the node's state between two steps of the event loop.
pub(crate) struct NodeReader(pub(crate) Box<dyn FnOnce(&Node) + Send>);

impl fmt::Debug for NodeReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NodeReader")
    }
}

/// Error of a request to a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    /// The node refused the command; nothing changed.
    #[error(transparent)]
    Refused(#[from] CommandError),
    /// The request timed out; the outcome is unknown.
    #[error("Covey did not answer in time")]
    TimedOut,
    /// The node has stopped; the outcome is unknown.
    #[error("Covey has stopped")]
    Stopped,
}

/// Request queue of a node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct RequestQueue(mpsc::WeakSender<DriverRequest>);

impl RequestQueue {
    pub(crate) fn new(requests: mpsc::WeakSender<DriverRequest>) -> Self {
        Self(requests)
    }

    /// Executes a command; see [`NodeHandle::command`](crate::NodeHandle::command).
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub fn command(
        &self,
        actor: NodeId,
        command: Command,
    ) -> BoxFuture<'_, Result<CommandOutcome, AskError>> {
        Box::pin(async move {
            let request = self.request(|reply| DriverRequest::Command { actor, command, reply });
            let Ok(response) = timeout(COMMAND_TIMEOUT, request).await else {
                return Err(AskError::TimedOut);
            };

            response?.map_err(AskError::Refused)
        })
    }

    /// Returns the current views; see [`NodeHandle::view_now`](crate::NodeHandle::view_now).
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub fn view_now(&self) -> BoxFuture<'_, Result<Arc<Views>, AskError>> {
        Box::pin(async move { self.request(|reply| DriverRequest::View { reply }).await })
    }

    /// Runs `reader` on the node's state; see [`NodeHandle::read`](crate::NodeHandle::read).
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn read<T: Send + 'static>(
        &self,
        reader: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> Result<T, AskError> {
        let output = self.read_boxed(Box::new(|node| Box::new(reader(node)))).await?;
        Ok(downcast_output(output))
    }

    /// Does the work of [`Self::read`], which is compiled anew for each of its many callers.
    fn read_boxed(
        &self,
        reader: Box<dyn FnOnce(&Node) -> AnyOutput + Send>,
    ) -> BoxFuture<'_, Result<AnyOutput, AskError>> {
        Box::pin(self.request(|reply: oneshot::Sender<AnyOutput>| {
            DriverRequest::Read(NodeReader(Box::new(|node| {
                // Sending the reply fails only if the caller has stopped waiting.
                let _ = reply.send(reader(node));
            })))
        }))
    }

    /// Sends a request, and waits for the response.
    pub(crate) async fn request<T>(
        &self,
        make_request: impl FnOnce(oneshot::Sender<T>) -> DriverRequest + Send,
    ) -> Result<T, AskError> {
        let (reply, response) = oneshot::channel();
        self.send(make_request(reply)).await.ok_or(AskError::Stopped)?;
        response.await.map_err(|_| AskError::Stopped)
    }

    /// Sends a request to the node; `None` if the node has stopped.
    pub(crate) async fn send(&self, request: DriverRequest) -> Option<()> {
        let sender = self.0.upgrade()?;
        sender.send(request).await.ok()
    }
}
