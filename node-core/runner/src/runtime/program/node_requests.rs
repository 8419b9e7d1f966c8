//! Concurrent handling of a program's requests to its node.
//!
//! A program may write JSON-RPC requests to its standard output, for example to call another agent.
//! Each request runs in a task of its own, so that a slow request does not hold up the reading of
//! that output. The response returns through the program's mailbox.

use std::sync::Arc;

use bytes::Bytes;
use tokio::task::JoinSet;

use crate::{
    node_api::{NodeApi, NodeApiError},
    runtime::{instance::Instance, json_rpc, mailbox::Mailbox, resources::RunContext},
};

/// Requests of one instance; dropping the value cancels them.
#[derive(Debug)]
pub(crate) struct NodeRequests {
    agent_api: Arc<dyn NodeApi>,
    pub(crate) instance: Arc<Instance>,
    pub(crate) mailbox: Mailbox,
    tasks: JoinSet<()>,
}

impl NodeRequests {
    pub(crate) fn new(agent_api: &Arc<dyn NodeApi>, context: RunContext<'_>) -> Self {
        Self {
            agent_api: Arc::clone(agent_api),
            instance: Arc::clone(context.instance),
            mailbox: context.mailbox.clone(),
            tasks: JoinSet::new(),
        }
    }

    /// Handles a request and sends the response; `id` is JSON as written by the program.
    pub(crate) fn serve(&mut self, id: String, method: String, params: Bytes) {
        // Removes finished tasks, so that `len` counts only the requests in progress.
        while self.tasks.try_join_next().is_some() {}

        let mailbox = self.mailbox.clone();
        if self.tasks.len() >= NodeApiError::MAX_CONCURRENT {
            mailbox.send_line(json_rpc::answer(&id, Err(NodeApiError::busy())));
            return;
        }

        let instance = Arc::clone(&self.instance);
        let agent_api = Arc::clone(&self.agent_api);
        let trace = mailbox.trace();

        self.tasks.spawn(async move {
            let result = agent_api.request(instance.identity(), &method, params, trace).await;
            mailbox.send_line(json_rpc::answer(&id, result));
        });
    }
}
