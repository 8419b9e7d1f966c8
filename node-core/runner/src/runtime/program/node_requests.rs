//! Concurrent handling of a program's requests to its node.
//!
//! A program may write JSON-RPC requests to its standard output, for example to call another agent.
//! Each request runs in a task of its own, so that a slow request does not hold up the reading of
//! that output. Responses bypass the program's mailbox, which may be full or closed.

use std::sync::Arc;

use bytes::Bytes;
use covey_types::trace::TraceContext;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    task::JoinSet,
};

use crate::{
    node_api::{NodeApi, NodeApiError},
    runtime::{instance::Instance, json_rpc, mailbox::Mailbox, resources::RunContext},
};

/// Maximum number of unwritten responses. All but those of the open requests are short rejections.
/// At the limit, the program's output is not read until the program reads its input.
const RESPONSE_CAPACITY: usize = 65_536;

/// Response on its way to the program.
#[derive(Debug)]
pub(crate) struct ResponseLine {
    pub(crate) bytes: Vec<u8>,
    /// Keeps the request open while its response waits; `None` for a rejection.
    pub(crate) permit: Option<OwnedSemaphorePermit>,
}

/// Requests of one instance; dropping the value cancels them.
#[derive(Debug)]
pub(crate) struct NodeRequests {
    agent_api: Arc<dyn NodeApi>,
    pub(crate) instance: Arc<Instance>,
    pub(crate) mailbox: Mailbox,
    responses: mpsc::Sender<ResponseLine>,
    /// One permit for each request that may be open.
    permits: Arc<Semaphore>,
    tasks: JoinSet<()>,
}

impl NodeRequests {
    /// Creates the handler, and the receiver of its responses.
    pub(crate) fn new(
        agent_api: &Arc<dyn NodeApi>,
        context: RunContext<'_>,
    ) -> (Self, mpsc::Receiver<ResponseLine>) {
        let (responses, receiver) = mpsc::channel(RESPONSE_CAPACITY);
        let requests = Self {
            agent_api: Arc::clone(agent_api),
            instance: Arc::clone(context.instance),
            mailbox: context.mailbox.clone(),
            responses,
            permits: Arc::new(Semaphore::new(NodeApiError::MAX_CONCURRENT)),
            tasks: JoinSet::new(),
        };

        (requests, receiver)
    }

    /// Begins a request, and later sends its response; `id` is JSON as written by the program.
    pub(crate) async fn serve(
        &mut self,
        id: String,
        method: String,
        params: Bytes,
        trace: Option<TraceContext>,
    ) {
        // The set keeps finished tasks until they are joined.
        while self.tasks.try_join_next().is_some() {}

        let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() else {
            return self.reject(&id, NodeApiError::busy()).await;
        };

        let identity = self.instance.identity();
        let agent_api = Arc::clone(&self.agent_api);
        let responses = self.responses.clone();
        let trace = trace.or_else(|| self.mailbox.trace());

        self.tasks.spawn(async move {
            let result = agent_api.request(identity, &method, params, trace).await;
            let line = ResponseLine { bytes: json_rpc::answer(&id, result), permit: Some(permit) };
            let _input_closed = responses.send(line).await;
        });
    }

    /// Answers a request with an error.
    pub(crate) async fn reject(&self, id: &str, error: NodeApiError) {
        let line = ResponseLine { bytes: json_rpc::answer(id, Err(error)), permit: None };
        let _input_closed = self.responses.send(line).await;
    }
}
