//! Concurrent handling of a program's requests to its node.

use std::sync::Arc;

use bytes::Bytes;
use covey_types::trace::TraceContext;
use tokio::task::JoinSet;

use crate::{
    node_api::{NodeApi, NodeApiError},
    runtime::{
        instance::{Instance, InstanceRuntime},
        message,
    },
};

/// Requests of one instance; dropping the value cancels them.
#[derive(Debug)]
pub(crate) struct NodeRequests {
    agent_api: Arc<dyn NodeApi>,
    pub(crate) instance: Arc<Instance>,
    tasks: JoinSet<()>,
}

impl NodeRequests {
    pub(crate) fn new(agent_api: &Arc<dyn NodeApi>, instance: &Arc<Instance>) -> Self {
        Self {
            agent_api: Arc::clone(agent_api),
            instance: Arc::clone(instance),
            tasks: JoinSet::new(),
        }
    }

    /// Handles a request and sends the response; `id` is JSON as written by the program.
    pub(crate) fn serve(&mut self, id: String, method: String, params: Bytes) {
        // Removes finished tasks, so that `len` counts only the requests in progress.
        while self.tasks.try_join_next().is_some() {}
        let instance = Arc::clone(&self.instance);
        if self.tasks.len() >= NodeApiError::MAX_CONCURRENT {
            send_line(&instance, message::answer(&id, Err(NodeApiError::busy())));
            return;
        }
        let agent_api = Arc::clone(&self.agent_api);
        let trace = trace_of(&instance);
        self.tasks.spawn(async move {
            let result = agent_api.request(instance.identity(), &method, params, trace).await;
            send_line(&instance, message::answer(&id, result));
        });
    }
}

/// Returns the trace context of the call that an agent handles, if it handles one at a time.
fn trace_of(instance: &Instance) -> Option<TraceContext> {
    match &instance.body {
        InstanceRuntime::Process(mailbox) if instance.limits.concurrency == 1 => mailbox.trace(),
        InstanceRuntime::Process(_)
        | InstanceRuntime::Builtin(_)
        | InstanceRuntime::Endpoint(_) => None,
    }
}

fn send_line(instance: &Instance, line: Vec<u8>) {
    if let InstanceRuntime::Process(mailbox) = &instance.body {
        mailbox.send_line(line);
    }
}
