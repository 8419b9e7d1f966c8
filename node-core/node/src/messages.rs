//! Messages to agents.
//!
//! `Messages` calls agents by name, wherever they run, and records traced calls as spans. It also
//! selects the targets of a message to many agents, by capability or by group. A caller that does
//! not want to wait can *submit* a call and fetch its result later.

pub(crate) mod event_feeds;
pub(crate) mod topics;

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::tasks::{Queue, TaskCandidate};
use covey_node_logic::{
    Command, Node,
    name_registry::{NameCommand, NameQuery, NameTerm},
    outbox::NameError,
};
use covey_os::{entropy, task::TaskSet};
use covey_runner::Host;
use covey_types::{Name, NodeId, agent::AgentSpec};
use futures::future::join_all;

use crate::{
    base::{
        Base,
        requests::{AskError, RequestQueue},
    },
    messages::event_feeds::EventFeeds,
    observe::traces::{OpenSpan, Traces},
    rpc::{AgentCallError, AsyncCalls, AsyncHandle, AsyncResult, CallReply, NodeRpc, RpcCall},
};

/// Sends messages to agents from this node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct Messages {
    pub(crate) me: NodeId,
    pub(crate) rpc: NodeRpc,
    pub(crate) requests: RequestQueue,
    async_calls: AsyncCalls,
    traces: Traces,
    event_feeds: EventFeeds,
    /// Runs the submitted calls in the background.
    tasks: TaskSet,
}

/// Call in progress that is recorded as a span once it ends.
struct TracedCall {
    span: OpenSpan,
    /// Name of the span.
    name: String,
    agent: Name,
}

/// Error of selecting targets or of submitting a call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendMessageError {
    /// The node could not resolve the targets.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The capabilities are not a valid query.
    #[error(transparent)]
    Query(#[from] NameError),
    /// More than [`Messages::MAX_TARGETS`] targets.
    #[error("a message goes to at most {} agents", Messages::MAX_TARGETS)]
    TooMany,
    /// Too many submitted calls are pending; retry after some have ended.
    #[error("too many calls are running")]
    Busy,
}

impl Messages {
    /// Maximum number of targets of one message, as the response lists every target.
    pub const MAX_TARGETS: usize = 10_000;

    pub(crate) fn new(base: &Base, rpc: NodeRpc, traces: Traces) -> Self {
        Self {
            me: base.id,
            rpc,
            requests: base.requests.clone(),
            async_calls: AsyncCalls::default(),
            traces,
            event_feeds: EventFeeds::new(base.supervisor.clone()),
            tasks: base.tasks.clone(),
        }
    }

    /// Returns the id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.me
    }

    /// Returns the host, which runs the agents on this node.
    pub(crate) fn host(&self) -> &Host {
        &self.rpc.agents().host
    }

    /// Returns the event feeds of the agents on this node.
    pub(crate) fn event_feeds(&self) -> &EventFeeds {
        &self.event_feeds
    }

    /// Returns the request queue of the node.
    pub(crate) fn request_queue(&self) -> &RequestQueue {
        &self.requests
    }

    /// Calls an agent; see [`NodeHandle::call`](crate::NodeHandle::call).
    ///
    /// A call with a trace context is recorded as a span.
    ///
    /// # Errors
    ///
    /// See [`AgentCallError`].
    pub fn call(
        &self,
        call: RpcCall,
    ) -> impl Future<Output = Result<CallReply, AgentCallError>> + Send {
        self.call_named(call, |call| {
            let verb = if call.expects_response {
                "agent.call"
            } else {
                "agent.notify"
            };
            format!("{verb} {}", call.method)
        })
    }

    /// Calls an agent like [`Self::call`]; `name` returns the name of the span.
    pub(crate) async fn call_named(
        &self,
        mut call: RpcCall,
        name: impl FnOnce(&RpcCall) -> String + Send,
    ) -> Result<CallReply, AgentCallError> {
        // The name of the span and the agent are kept here, because the call is consumed below.
        let mut traced = None;
        if let Some(span) = call.trace.and_then(OpenSpan::child_of) {
            call.trace = Some(span.context);
            traced = Some(TracedCall { span, name: name(&call), agent: call.name.clone() });
        }

        let result = self.rpc.call(call).await;

        if let Some(TracedCall { span, name, agent }) = traced {
            let node = match &result {
                Ok(reply) => reply.node,
                // Without a reply, the span is attributed to the node that should have answered.
                Err(_) => self.rpc.routes().get(&agent).map_or(self.me, |route| route.node),
            };
            let error = result.as_ref().err().map(AgentCallError::public_text);
            self.traces.end(span, name, agent, node, error);
        }

        result
    }

    /// Executes all calls concurrently and returns their results in the same order. A slow agent
    /// delays no other call.
    pub async fn call_all(&self, calls: Vec<RpcCall>) -> Vec<Result<CallReply, AgentCallError>> {
        join_all(calls.into_iter().map(|call| self.call(call))).await
    }

    /// Submits a call whose result is available through [`Self::wait_for_result`] for ten minutes
    /// after the response.
    ///
    /// # Errors
    ///
    /// [`SendMessageError::Busy`], also if no random handle can be generated.
    pub fn submit(&self, call: RpcCall) -> Result<AsyncHandle, SendMessageError> {
        let handle = AsyncHandle(entropy::bytes().map_err(|_| SendMessageError::Busy)?);
        let result_slot = self.async_calls.begin(handle).ok_or(SendMessageError::Busy)?;

        let messages = self.clone();
        self.tasks
            .spawn(async move { result_slot.store(messages.call(call).await) });
        Ok(handle)
    }

    /// Waits at most `wait` for the result of a submitted call; `None` if this node does not know
    /// the handle.
    pub async fn wait_for_result(
        &self,
        handle: AsyncHandle,
        wait: Duration,
    ) -> Option<AsyncResult> {
        self.async_calls.wait_for_result(handle, wait).await
    }

    /// Returns the agents that have all of these capabilities, leaving out any whose specification
    /// `is_suitable` rejects.
    ///
    /// # Errors
    ///
    /// See [`SendMessageError`].
    pub async fn agents_with_capabilities(
        &self,
        capabilities: Vec<String>,
        is_suitable: fn(&AgentSpec) -> bool,
    ) -> Result<Vec<Name>, SendMessageError> {
        let terms = vec![NameTerm::Capabilities { all: capabilities }];
        let mut query = NameQuery { terms, after: None, limit: Some(NameQuery::MAX_LIMIT) };

        let mut names = Vec::new();
        loop {
            let page_query = query.clone();
            let search = move |node: &Node| {
                node.registry().index().search(&page_query).map(|mut page| {
                    page.names
                        .retain(|name| node.spec(&name.id).is_none_or(|spec| is_suitable(spec)));
                    page
                })
            };
            let page = self.requests.read(search).await?.map_err(NameError::from)?;

            names.extend(page.names.into_iter().map(|name| name.id));
            if names.len() > Self::MAX_TARGETS {
                return Err(SendMessageError::TooMany);
            }

            match page.next {
                Some(next) => query.after = Some(next),
                None => return Ok(names),
            }
        }
    }

    /// Adds an agent of this node to a name group, or removes it.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn change_group(&self, command: NameCommand) -> Result<(), AskError> {
        self.requests.command(self.me, Command::Name(command)).await.map(drop)
    }

    /// Returns the candidates for the tasks of each queue.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub(crate) async fn task_candidates(
        &self,
        queues: Vec<Queue>,
    ) -> Result<BTreeMap<Queue, Vec<TaskCandidate>>, AskError> {
        self.requests
            .read(move |node| {
                let mut by_queue = BTreeMap::new();
                for queue in queues {
                    let candidates = node.task_candidates(&queue);
                    by_queue.insert(queue, candidates);
                }
                by_queue
            })
            .await
    }
}
