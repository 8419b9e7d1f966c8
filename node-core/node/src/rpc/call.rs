//! Calls to agents, and their replies.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use covey_types::{
    Epoch, Name, NodeId, agent::TaskPriority, certificate::NodeSignature, trace::TraceContext,
};
use serde::{Deserialize, Serialize};

/// Call to an agent on any node.
#[derive(Clone, Debug)]
pub struct RpcCall {
    pub name: Name,
    pub method: Arc<str>,
    /// Parameters as JSON.
    pub params: Bytes,
    /// Timeout of the caller, fail-overs included. If `handling_timeout` is set, it covers only the
    /// time until the agent begins the call.
    pub timeout: Duration,
    /// Timeout for the agent from the moment it begins the call. Requires a `key`, under which the
    /// call continues even without a waiting caller.
    pub handling_timeout: Option<Duration>,
    /// Priority in the agent's mailbox.
    pub priority: TaskPriority,
    /// Requester, for rate limits that apply per actor.
    pub actor: Option<Name>,
    /// Caller in the call graph; `None` leaves the call out. Unlike `actor`, no client can choose
    /// it.
    pub origin: Option<CallOrigin>,
    /// Idempotency key: a repeated call gets the first response, which the agent's node remembers
    /// for a while. [`RpcCall::MAX_KEY_LEN`] bytes at most.
    pub key: Option<Arc<str>>,
    /// `true` to repeat an interrupted call under its key until the timeout ends. Without a `key`,
    /// the call gets a random one.
    pub retry: bool,
    /// `false` for a notification, which completes with an empty value once the agent's mailbox has
    /// accepted the message.
    pub expects_response: bool,
    /// `true` if a remote node has to sign the response of its agent; requires a `key`.
    pub signed: bool,
    /// Trace context, which is passed to the agent.
    pub trace: Option<TraceContext>,
    /// Highest epoch (the number of an agent's instance) that may get the call; `None` for any. If
    /// a newer instance runs by now, the call fails as if the agent were stopped.
    pub latest: Option<Epoch>,
}

impl RpcCall {
    /// Maximum length of a key, in bytes: a UUID with some room.
    pub const MAX_KEY_LEN: usize = 64;

    /// Creates a call that expects a response, without a key or an actor.
    #[must_use]
    pub fn new(name: Name, method: impl Into<Arc<str>>, params: Bytes, timeout: Duration) -> Self {
        Self {
            name,
            method: method.into(),
            params,
            timeout,
            handling_timeout: None,
            priority: TaskPriority::default(),
            actor: None,
            origin: None,
            key: None,
            retry: false,
            expects_response: true,
            signed: false,
            trace: None,
            latest: None,
        }
    }
}

/// Party for which a call is counted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum CallOrigin {
    /// Agent or replica.
    Agent(Name),
    /// Any job on a node. Jobs are not told apart, because one map may run thousands.
    Jobs(NodeId),
    /// User of a node.
    Client(NodeId),
}

impl CallOrigin {
    /// Returns the name of the agent; `None` for other callers.
    pub(crate) fn agent(&self) -> Option<&Name> {
        match self {
            Self::Agent(name) => Some(name),
            Self::Jobs(_) | Self::Client(_) => None,
        }
    }
}

/// Reply of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallReply {
    /// Result as JSON.
    pub value: Bytes,
    /// Node that ran the agent.
    pub node: NodeId,
    /// Epoch of the instance that answered.
    pub epoch: Epoch,
    /// Latency as measured by the caller.
    pub took: Duration,
    /// Signature of that node, if requested; see
    /// [`Attestation`](covey_types::attestation::Attestation).
    pub signature: Option<NodeSignature>,
}
