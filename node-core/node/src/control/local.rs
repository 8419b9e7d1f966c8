//! In-process endpoint of the control interface.
//!
//! The desktop window runs in the same process as its node. Through this endpoint it gets the same
//! commands and frames as a browser does, without a socket.

use covey_os::task::{Task, TaskSet};
use serde_json::Value;
use tokio::{runtime::Handle, sync::oneshot};

use super::{ApiResult, Control, ErrorCode, Frame, Viewport};

/// Control interface for code in the same process; cheap to clone.
#[derive(Clone, Debug)]
pub struct Local {
    control: Control,
    runtime: Handle,
    /// Running commands. Each has its own task, so that it finishes even if its caller stops
    /// waiting.
    commands: TaskSet,
}

/// Subscription that ends on drop.
#[derive(Debug)]
#[must_use = "dropping it ends the subscription"]
pub struct Watching {
    /// Task that passes the frames on. Dropping it aborts it.
    _reader: Task,
    viewport: Viewport,
}

impl Local {
    /// Creates an endpoint for `control`. Commands run on `runtime`; callers may use another
    /// runtime.
    #[must_use]
    pub fn new(control: Control, runtime: Handle) -> Self {
        Self { control, runtime, commands: TaskSet::default() }
    }

    /// Executes a command; see [`Control::call`].
    ///
    /// # Errors
    ///
    /// See [`Control::call`]; [`ErrorCode::Stopping`] if the runtime has stopped.
    pub async fn call(&self, command: String, arguments: Value) -> ApiResult<Value> {
        let control = self.control.clone();
        let (reply, response) = oneshot::channel();
        let call = async move {
            let result = control.call(&command, arguments).await;
            // Sending the reply fails only if the caller has stopped waiting.
            let _ = reply.send(result);
        };
        self.commands.spawn_on(call, &self.runtime);

        response
            .await
            .unwrap_or_else(|_stopped| Err(ErrorCode::Stopping.into()))
    }

    /// Passes every frame of a topic to `sink`, until `sink` returns `false` or the subscription is
    /// dropped.
    ///
    /// # Errors
    ///
    /// See [`Control::subscribe`].
    pub fn subscribe(
        &self,
        id: u64,
        topic: &str,
        params: Value,
        mut sink: impl FnMut(Frame) -> bool + Send + 'static,
    ) -> ApiResult<Watching> {
        // The reader must be spawned on the node's runtime, whichever thread calls this method.
        let _on_runtime = self.runtime.enter();
        let mut subscription = self.control.subscribe(id, topic, params)?;
        let viewport = subscription.viewport();

        let reader = Task::spawn(async move {
            while let Some(frame) = subscription.next().await {
                if !sink(frame) {
                    break;
                }
            }
        });

        Ok(Watching { _reader: reader, viewport })
    }

    /// Waits for a request to stop the node; see [`Control::stop_requested`].
    pub async fn stop_requested(&self) {
        self.control.stop_requested().await;
    }
}

impl Watching {
    /// Returns the handle with which the subscriber tells the node which rows are on screen.
    #[must_use]
    pub fn viewport(&self) -> &Viewport {
        &self.viewport
    }
}
