//! Calls to agents on this node, and their errors.
//!
//! A [`LocalCall`] is the last step of a request, after the node has found that the agent runs
//! here. It waits in the agent's *mailbox*, a bounded queue, until the agent begins it. Each
//! [`LocalCallError`] states whether the call may have been executed, so that the caller can decide
//! whether a retry is safe.

use std::sync::Arc;

use bytes::Bytes;
use covey_types::{agent::TaskPriority, trace::TraceContext};
use tokio::{sync::watch, time::Instant};

/// Call to an agent on this node.
#[derive(Clone, Debug)]
pub struct LocalCall {
    /// JSON-RPC method.
    pub method: Arc<str>,
    /// Parameters as JSON text; empty if absent.
    pub params: Bytes,
    /// Deadline of the caller. A message that the agent has not begun by then is withdrawn; a
    /// message in progress may still complete.
    pub deadline: Instant,
    /// Channel that is set to `true` when the agent begins the message. With such a channel,
    /// `deadline` limits only the wait for that moment, and the response has no deadline.
    pub start_signal: Option<watch::Sender<bool>>,
    /// Priority in the agent's mailbox.
    pub priority: TaskPriority,
    /// Idempotency key, which is passed to the agent.
    pub key: Option<Arc<str>>,
    /// `true` if the caller expects a response. `false` for a notification, which completes with an
    /// empty result once the agent's mailbox has accepted the message.
    pub expects_response: bool,
    /// Trace context, which is passed to the agent.
    pub trace: Option<TraceContext>,
}

impl LocalCall {
    /// Maximum size of the parameters and of the response, in bytes; the same as for an agent's
    /// files.
    pub const MAX_SIZE: usize = 1 << 20;

    /// Creates a call that expects a response and has no key.
    #[must_use]
    pub fn new(method: impl Into<Arc<str>>, params: Bytes, deadline: Instant) -> Self {
        Self {
            method: method.into(),
            params,
            deadline,
            start_signal: None,
            priority: TaskPriority::default(),
            key: None,
            expects_response: true,
            trace: None,
        }
    }

    /// Marks the message as begun. Returns the deadline of the response; `None` if unlimited.
    pub(super) fn begin(&self) -> Option<Instant> {
        match &self.start_signal {
            Some(begun) => {
                begun.send_replace(true);
                None
            }
            None => Some(self.deadline),
        }
    }
}

/// Error of a call to an agent on this node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LocalCallError {
    /// The agent is not on this node: look up its route, and call there.
    #[error("no such agent on this computer")]
    Unknown,
    /// The node runs another instance of the agent: look up the current one. The call was not
    /// executed.
    #[error("another instance of the agent runs on this computer")]
    StaleEpoch,
    /// The mailbox is full, or the agent did not begin the message in time: retry later. The call
    /// was not executed.
    #[error("the agent is busy with other messages")]
    Busy,
    /// The agent is stopping, or ended before the message was begun. The call was not executed.
    #[error("the agent is stopping")]
    Stopping,
    /// The agent ended before it answered; the call may have been executed.
    #[error("the agent ended before it answered")]
    Crashed,
    /// A different call has used the idempotency key. The call was not executed.
    #[error("the key belongs to a different call")]
    KeyReused,
    /// An earlier call under the same idempotency key saved a change, but no answer. The call was
    /// not executed again, and no retry will be.
    #[error("the call saved a change but never finished, so it is not run again")]
    Unfinished,
    /// No response came before the deadline; the call may have been executed, or may yet be.
    #[error("no answer before the deadline")]
    TimedOut,
    /// Parameters or response exceed the size limit. Oversized parameters were not delivered.
    #[error("the message has {size} bytes, and the limit is {max}")]
    TooBig {
        /// Actual size in bytes.
        size: usize,
        /// Maximum size in bytes.
        max: usize,
    },
    /// The parameters are not JSON. The call was not executed.
    #[error("the parameters are not JSON")]
    NotJson,
    /// The agent answered with an error.
    #[error("the agent answered with error {code}: {message}")]
    Agent {
        /// Error code as defined by JSON-RPC 2.0, section 5.1.
        code: i64,
        message: String,
        /// Additional data as JSON text; empty if absent.
        data: Bytes,
    },
}

impl LocalCallError {
    /// JSON-RPC 2.0, section 5.1.
    pub(super) const METHOD_NOT_FOUND: i64 = -32_601;
    /// JSON-RPC 2.0, section 5.1.
    pub(super) const INVALID_PARAMS: i64 = -32_602;
    /// JSON-RPC 2.0, section 5.1: the response of the agent is unusable.
    pub(super) const INTERNAL_ERROR: i64 = -32_603;

    /// Size of the agent's error in bytes; zero for errors of the node.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Agent { message, data, .. } => message.len() + data.len(),
            _ => 0,
        }
    }

    /// Creates an error of the agent without additional data.
    pub(super) fn agent(code: i64, message: String) -> Self {
        Self::Agent { code, message, data: Bytes::new() }
    }
}
