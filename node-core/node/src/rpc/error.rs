//! Errors of agent calls.
//!
//! An `RpcFault` is what the called node sends back in a frame. The calling node turns it into an
//! [`AgentCallError`], which also covers the failures that occur before and between the nodes.

use bytes::Bytes;
use covey_cluster_logic::call_limits;
use covey_types::{Name, NodeId, agent::is_callers_mistake};
use serde::{Deserialize, Serialize};

use super::MAX_BODY_LEN;
use crate::call_limits::Outcome;

/// Error of an agent call; [`AgentCallError::may_have_run`] reports whether the agent may still
/// have executed the call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AgentCallError {
    /// No agent has this name.
    #[error("there is no agent {name}")]
    Unknown { name: Name },
    /// The agent was stopped, or ended permanently: start it.
    #[error("{name} is stopped")]
    Stopped { name: Name },
    /// The agent runs nowhere, or its node is not connected, and did not become reachable in time.
    #[error("{name} cannot be reached")]
    Unreachable {
        name: Name,
        /// Last known node of the agent.
        node: Option<NodeId>,
    },
    /// The connection was lost, or the node was declared down, after the call was sent.
    #[error("the connection to {node:?} was lost before the answer came")]
    Lost { node: NodeId },
    /// The agent ended during the call.
    #[error("{name} ended before it answered")]
    Crashed { name: Name, node: NodeId },
    /// An earlier call under the same key saved a change, but no answer. Retries fail the same way.
    #[error("the call saved a change but never finished, so it is not run again")]
    Unfinished { name: Name, node: NodeId },
    /// The response did not arrive in time.
    #[error("{name} did not answer in time")]
    TimedOut { name: Name, node: NodeId },
    /// Too many calls are pending for the agent or its node: retry later.
    #[error("{name} has too many calls waiting")]
    Busy { name: Name },
    /// A call limit of this node rejected the call, such as a rate limit or a circuit breaker.
    #[error(transparent)]
    Guarded(#[from] Box<call_limits::GuardError>),
    /// The role of this node does not allow calls.
    #[error("the role of this computer does not allow calls")]
    Refused,
    /// The parameters are too long. The call was not executed.
    #[error("the parameters exceed the limit of {MAX_BODY_LEN} bytes")]
    TooBig,
    /// The agent executed the call, but the response is too long.
    #[error("the answer exceeds the limit of {MAX_BODY_LEN} bytes")]
    AnswerTooBig,
    /// The agent answered with an error.
    #[error("{message}")]
    Agent {
        /// JSON-RPC error code.
        code: i64,
        message: String,
        /// Additional data as JSON; empty if absent.
        data: Bytes,
    },
    /// The parameters are not JSON.
    #[error("the parameters are not JSON")]
    NotJson,
    /// Another call to this agent already used the key: choose a new key for each call.
    #[error("the idempotency key belongs to another call of {name}")]
    KeyReused { name: Name },
    /// The key is not 1 to 64 bytes long, or is missing although `handling_timeout` requires one.
    #[error("a key has 1 to {} bytes", super::RpcCall::MAX_KEY_LEN)]
    BadKey,
    /// This node stopped.
    #[error("Covey has stopped on this computer")]
    NodeStopped,
}

impl AgentCallError {
    /// Describes the error for traces and statistics, which every member can read. An agent's own
    /// message may quote a password, and is only for the caller.
    pub(crate) fn public_text(&self) -> String {
        match self {
            Self::Agent { code, .. } => format!("the agent answered with error {code}"),
            _ => self.to_string(),
        }
    }

    /// Returns `true` if the agent may have executed the call, so that a retry may repeat its
    /// effects.
    #[must_use]
    pub fn may_have_run(&self) -> bool {
        match self {
            Self::Lost { .. }
            | Self::Crashed { .. }
            | Self::Unfinished { .. }
            | Self::TimedOut { .. }
            | Self::Agent { .. }
            | Self::AnswerTooBig
            | Self::NodeStopped => true,
            Self::Unknown { .. }
            | Self::Stopped { .. }
            | Self::Unreachable { .. }
            | Self::Busy { .. }
            | Self::Guarded(_)
            | Self::NotJson
            | Self::KeyReused { .. }
            | Self::BadKey
            | Self::Refused
            | Self::TooBig => false,
        }
    }

    /// Returns `true` if the agent or its node was lost during the call, so that another instance
    /// may still answer a retry.
    pub(super) fn is_interruption(&self) -> bool {
        matches!(self, Self::Lost { .. } | Self::Crashed { .. })
    }

    /// Size of the agent's error in bytes; zero for other errors.
    pub(super) fn size(&self) -> usize {
        if let Self::Agent { message, data, .. } = self {
            message.len() + data.len()
        } else {
            0
        }
    }
}

/// Classifies the result of a call for the call limits: success, failure of the agent, or neither.
pub(super) fn outcome<T>(result: &Result<T, AgentCallError>) -> Outcome {
    let Err(error) = result else {
        return Outcome { result: call_limits::CallResult::Succeeded, ran: true };
    };

    let verdict = match error {
        // An agent that rejects a wrong call works as it should.
        AgentCallError::Agent { code, .. } if is_callers_mistake(*code) => {
            call_limits::CallResult::Succeeded
        }
        AgentCallError::Agent { .. }
        | AgentCallError::Unreachable { .. }
        | AgentCallError::Crashed { .. }
        | AgentCallError::TimedOut { .. } => call_limits::CallResult::Failed,
        // These errors do not count against the agent. After `Lost`, for example, the agent's node
        // is gone, and the agent is about to fail over.
        AgentCallError::Lost { .. }
        | AgentCallError::Unfinished { .. }
        | AgentCallError::Unknown { .. }
        | AgentCallError::Stopped { .. }
        | AgentCallError::Busy { .. }
        | AgentCallError::Guarded(_)
        | AgentCallError::Refused
        | AgentCallError::TooBig
        | AgentCallError::AnswerTooBig
        | AgentCallError::NotJson
        | AgentCallError::KeyReused { .. }
        | AgentCallError::BadKey
        | AgentCallError::NodeStopped => call_limits::CallResult::Inconclusive,
    };

    Outcome { result: verdict, ran: error.may_have_run() }
}

/// Failure reported by the called node; part of a frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RpcFault {
    /// The instance does not run on the called node; the call was not executed.
    NotHere,
    /// Too many calls are pending; the call was not executed.
    Busy,
    /// The role of the caller's node does not allow calls; the call was not executed.
    Refused,
    /// The response is too long.
    TooBig,
    /// The parameters are not JSON; the call was not executed.
    NotJson,
    /// The agent ended during the call.
    Crashed,
    /// The agent did not respond in time.
    TimedOut,
    /// The agent answered with an error.
    Agent {
        /// JSON-RPC error code.
        code: i64,
        message: String,
        /// Additional data as JSON; empty if absent.
        #[serde(with = "as_bytes")]
        data: Bytes,
    },
    /// A different call already used the idempotency key; the call was not executed.
    KeyReused,
    /// An earlier call under the same key saved a change, but no answer; the call was not executed
    /// again.
    Unfinished,
}

impl RpcFault {
    /// Size of the agent's error in bytes; zero for faults of the node.
    pub(super) fn size(&self) -> usize {
        if let Self::Agent { message, data, .. } = self {
            message.len() + data.len()
        } else {
            0
        }
    }

    /// Converts a fault of `node` into the error for the caller; `None` if the call was not
    /// executed and should go to another node.
    pub(super) fn into_error(self, name: &Name, node: NodeId) -> Option<AgentCallError> {
        Some(match self {
            Self::NotHere => return None,
            Self::Busy => AgentCallError::Busy { name: name.clone() },
            Self::Refused => AgentCallError::Refused,
            Self::TooBig => AgentCallError::AnswerTooBig,
            Self::Crashed => AgentCallError::Crashed { name: name.clone(), node },
            Self::Unfinished => AgentCallError::Unfinished { name: name.clone(), node },
            Self::TimedOut => AgentCallError::TimedOut { name: name.clone(), node },
            Self::Agent { code, message, data } => AgentCallError::Agent { code, message, data },
            Self::NotJson => AgentCallError::NotJson,
            Self::KeyReused => AgentCallError::KeyReused { name: name.clone() },
        })
    }
}

/// Serializes `Bytes` as a byte string.
pub(super) mod as_bytes {
    use bytes::Bytes;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(in crate::rpc) fn serialize<S: Serializer>(
        bytes: &Bytes,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    pub(in crate::rpc) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Bytes, D::Error> {
        Vec::deserialize(deserializer).map(Bytes::from)
    }
}
