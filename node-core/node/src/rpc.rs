//! Remote procedure calls to agents by name. Calls bypass the node's event loop, which only
//! publishes the *routes*: the node and instance at which each agent currently runs.
//!
//! A call looks up its route in [`Routes`], then calls the agent here or sends a frame to the
//! agent's node, and waits for the response. If that node does not run the instance, or is not
//! connected, the call was not executed: the caller requests a better route (`RouteRequest`) within
//! the deadline, and tries again. Callers therefore experience a fail-over as a pause.
//!
//! Queries to a member itself (`PeerQuery`) share the links and the limits of calls.
//!
//! # Invariants
//!
//! - **C1 Once.** A call is delivered to an agent at most once; it is sent again only if no agent
//!   received it. The exception is a call that asks for retries, which is repeated under its key.
//! - **C2 Bounded.** A peer has at most [`MAX_SERVED_CALLS`] calls and [`MAX_SERVED_LEN`] bytes in
//!   progress here, and this node at most [`MAX_AWAITED_CALLS`] there; further calls are rejected
//!   as busy.
//! - **C3 Ends.** Every call ends by its deadline, for the caller and on the node that executes it,
//!   and no caller waits for the response of a node that has been declared down.
//!   The exception is a call with an idempotency key, which the executing node continues until the
//!   agent answers or ends, so that a retry can get its result.
//! - **C4 Once by key.** A call that is repeated under its key is not executed again: it gets the
//!   first answer, as long as the agent's node remembers the key. In a planned move of the agent,
//!   the keys move with it.
//! - **C5 Ordered.** Calls of one caller to one agent over a live link, with one priority, are
//!   delivered in the order in which they were sent.
//! - **C6 Authorised.** A frame or a query is served only if the role of its authenticated sender
//!   permits it.
//!
//! # Not here
//!
//! Ownership of names: `name_registry` in `covey_node_logic`. Transport of frames: `covey_net`.
//! Mailboxes of agents: `covey_runner`.

mod async_calls;
mod call;
pub(crate) mod counts;
mod error;
mod frame;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzz;
pub(crate) mod handoff;
mod link;
mod logs;
mod machine;
mod ports;
mod queries;
mod routes;
mod serve;
#[cfg(test)]
mod tests;
mod window;

#[cfg(test)]
pub(crate) use crate::corpus::check_query as check_corpus;
pub(crate) use async_calls::AsyncCalls;
pub use async_calls::{AsyncHandle, AsyncHandleError, AsyncResult, MAX_ASYNC_CALLS, RESULT_TTL};
pub use call::{CallOrigin, CallReply, RpcCall};
pub use error::{AgentCallError, RpcFault};
pub use link::{MAX_AWAITED_CALLS, MAX_SERVED_CALLS, MAX_SERVED_LEN};
pub(crate) use machine::MessageCounts;
pub use machine::Rpc;
pub use ports::{AgentMessage, Agents, FrameTransport, HostedAgents, UnsentReason};
pub(crate) use ports::{PreviousAttempt, RouteError, RouteRequest};
pub use queries::{PeerQuery, RoundTrip};
pub use routes::Routes;

/// Maximum length of parameters and of a result, in bytes; the same within and across nodes.
pub const MAX_BODY_LEN: usize = covey_api::MAX_CALL_BODY_LEN;

/// Maximum number of log lines per request.
pub const MAX_LOG_LINES: u32 = 1_000;

/// The RPC layer of a real node, with its hosted agents and its network.
pub type NodeRpc = Rpc<HostedAgents, covey_net::Net>;
