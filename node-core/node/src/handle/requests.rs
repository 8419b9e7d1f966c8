//! Weak reference to the request queue of a node.

use std::sync::Arc;

use covey_core::{Command, CommandError, CommandOutcome, Node};
use covey_types::NodeId;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::{AskError, NodeHandle, Views};
use crate::driver::{DriverRequest, NodeReader};

/// Request queue of a node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub(crate) struct RequestQueue(mpsc::WeakSender<DriverRequest>);

impl RequestQueue {
    pub(crate) fn new(requests: mpsc::WeakSender<DriverRequest>) -> Self {
        Self(requests)
    }

    /// Executes a command; see [`NodeHandle::command`].
    pub(crate) async fn command(
        &self,
        actor: NodeId,
        command: Command,
    ) -> Result<CommandOutcome, AskError> {
        let reply = |reply: oneshot::Sender<Result<CommandOutcome, CommandError>>| {
            DriverRequest::Command { actor, command, reply }
        };
        match timeout(NodeHandle::COMMAND_TIMEOUT, self.request(reply)).await {
            Ok(outcome) => Ok(outcome??),
            Err(_) => Err(AskError::TimedOut),
        }
    }

    /// Returns the current views; see [`NodeHandle::view_now`].
    pub(crate) async fn view_now(&self) -> Result<Arc<Views>, AskError> {
        self.request(|reply| DriverRequest::View { reply }).await
    }

    /// Runs `look` on the node; see [`NodeHandle::read`].
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> Result<T, AskError> {
        // The caller may have given up.
        let look =
            |reply: oneshot::Sender<T>| NodeReader(Box::new(|node| drop(reply.send(look(node)))));
        self.request(|reply| DriverRequest::Look(look(reply))).await
    }

    /// Sends a request, and waits for the answer.
    pub(crate) async fn request<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<T>) -> DriverRequest + Send,
    ) -> Result<T, AskError> {
        let (reply, answer) = oneshot::channel();
        self.send(request(reply)).await.ok_or(AskError::Stopped)?;
        answer.await.ok().ok_or(AskError::Stopped)
    }

    /// Sends a request to the node; `None` if the node has stopped.
    pub(crate) async fn send(&self, request: DriverRequest) -> Option<()> {
        self.0.upgrade()?.send(request).await.ok()
    }
}
