//! Commands that send messages to agents.
//!
//! A *call* waits for the agent's reply, whereas a *notification* only waits until it is in the
//! agent's mailbox. Either can be broadcast to many agents. A client that doesn't want to wait can
//! *submit* a call instead: it gets a handle at once, and uses it to fetch the reply later.

mod topic;

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use covey_api::RemoteError;
use covey_types::{
    DurationExt as _, Name, NodeId,
    agent::{AgentSpec, is_reserved},
    trace::TraceContext,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, ErrorCode, caller::Caller, dispatch::wait_time};
use crate::{
    messages::{Messages, SendMessageError},
    rpc::{AgentCallError, AsyncHandle, CallReply, RpcCall},
};

pub use topic::*;

/// Calls an agent and waits for the reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct CallAgent {
    pub name: Name,
    pub method: String,
    /// Parameters of the method.
    #[serde(default)]
    #[ts(type = "unknown")]
    pub params: serde_json::Value,
    /// Timeout in milliseconds: default `calls.timeout`, at most 600,000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// Name under which the call is counted for rate limits; default `operator`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Name>,
    /// Idempotency key, at most 64 bytes: the node of the agent remembers the reply for ten
    /// minutes, so that a retry does not repeat the call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Repeats the call under the same key, until its timeout, if the agent exits or its computer
    /// is lost. Without `key`, the node makes one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub retry: bool,
    /// W3C trace context. By default, an agent continues the trace of the call that it is handling.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traceparent: Option<TraceContext>,
}

impl CallAgent {
    /// Maximum timeout, which is as long as a person would wait.
    pub const MAX_TIMEOUT: Duration = Duration::from_mins(10);

    /// Validates the request, and converts it to a call on behalf of `caller`.
    pub(super) fn into_rpc_call(self, caller: &Caller) -> ApiResult<RpcCall> {
        let Self { name, method, params, timeout_ms, session, key, retry, traceparent } = self;
        let actor = caller.acting_name(session)?;
        let timeout = call_timeout(timeout_ms, caller)?;
        let method = check_method(method)?;

        let call = RpcCall::new(name, method, encode_params(&params), timeout);
        let trace = traceparent.or(caller.trace);
        Ok(RpcCall {
            actor,
            origin: Some(caller.origin()),
            key: key.map(Into::into),
            retry,
            trace,
            ..call
        })
    }
}

/// Reply of an agent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct CallAnswer {
    /// Result of the method.
    #[ts(type = "unknown")]
    pub value: serde_json::Value,
    pub node: NodeId,
    /// Round-trip time in microseconds.
    pub duration_us: u64,
}

/// Sends an agent a notification, which has no reply: the timeout is for the delivery to the
/// agent's mailbox.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct NotifyAgent(pub CallAgent);

/// Delivery of a notification to an agent's mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Notified {
    pub node: NodeId,
    /// Time until delivery, in microseconds.
    pub duration_us: u64,
}

/// Sends a message to many agents at once: either to `names` or by `capabilities`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct Broadcast {
    /// Names of the agents, at most 10,000.
    pub names: Option<Vec<Name>>,
    /// Capabilities: selects the agents that have all of them.
    pub capabilities: Option<Vec<String>>,
    pub method: String,
    /// Parameters of the method.
    #[serde(default)]
    #[ts(type = "unknown")]
    pub params: serde_json::Value,
    /// Timeout for all replies, in milliseconds: default `calls.timeout`, at most 600,000.
    pub timeout_ms: Option<u64>,
    /// Name under which the calls are counted for rate limits; default `operator`.
    pub session: Option<Name>,
    /// Sends notifications, which have no reply; default `false`.
    pub notice: Option<bool>,
    /// Idempotency key of the message to each agent, as in `agent.call`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// Outcome for one of many agents: either `answer` or `error`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct TargetOutcome {
    pub name: Name,
    /// Reply of the agent; a notification has the value `null`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<CallAnswer>,
    /// Reason for the missing reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<ApiError>,
}

/// Calls an agent without waiting for the reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SubmitCall {
    pub call: CallAgent,
}

/// Handle of a submitted call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CallHandle {
    /// Handle for `agent.result`: valid on this node only, until ten minutes after the call ended.
    #[ts(type = "string")]
    pub handle: AsyncHandle,
}

/// Reads the result of a submitted call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetResult {
    #[ts(type = "string")]
    pub handle: AsyncHandle,
    /// Time to wait for the reply, in milliseconds: default 0, at most 600,000.
    pub wait_ms: Option<u64>,
}

/// State of a submitted call: `answer` or `error` is set once the call has ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct CallState {
    /// `true` until the call has ended.
    pub pending: bool,
    /// Reply of the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<CallAnswer>,
    /// Reason for the missing reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<ApiError>,
}

pub(super) async fn call(caller: &Caller, request: CallAgent) -> ApiResult<CallAnswer> {
    let call = request.into_rpc_call(caller)?;
    let _waiting = caller.begin_wait();
    let reply = caller.messages().call(call).await?;
    to_call_answer(&reply)
}

pub(super) async fn notify(caller: &Caller, request: NotifyAgent) -> ApiResult<Notified> {
    let NotifyAgent(message) = request;
    let call = message.into_rpc_call(caller)?;

    let reply = caller
        .messages()
        .call(RpcCall { expects_response: false, ..call })
        .await?;
    Ok(Notified { node: reply.node, duration_us: reply.took.saturating_micros() })
}

pub(super) async fn broadcast(
    caller: &Caller,
    request: Broadcast,
) -> ApiResult<Vec<TargetOutcome>> {
    let Broadcast { names, capabilities, method, params, timeout_ms, session, notice, key } =
        request;
    let actor = caller.acting_name(session)?;
    let timeout = call_timeout(timeout_ms, caller)?;

    let messages = caller.messages();
    let names = match (names, capabilities) {
        (Some(names), None) => names,
        (None, Some(required)) => {
            messages
                .agents_with_capabilities(required, AgentSpec::accepts_calls)
                .await?
        }
        (Some(_), Some(_)) | (None, None) => {
            let reason = "either names or capabilities".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }
    };

    let method: Arc<str> = check_method(method)?.into();
    let params = encode_params(&params);
    let expects_response = !notice.unwrap_or(false);
    let key: Option<Arc<str>> = key.map(Into::into);

    let _waiting = caller.begin_wait();
    send_to_all(caller, names, |name| {
        let call = RpcCall::new(name, Arc::clone(&method), params.clone(), timeout);
        RpcCall {
            actor: actor.clone(),
            key: key.clone(),
            expects_response,
            trace: caller.trace,
            ..call
        }
    })
    .await
}

pub(super) async fn submit(caller: &Caller, request: SubmitCall) -> ApiResult<CallHandle> {
    let call = request.call.into_rpc_call(caller)?;
    let handle = caller.messages().submit(call)?;
    Ok(CallHandle { handle })
}

pub(super) async fn result(caller: &Caller, request: GetResult) -> ApiResult<CallState> {
    let wait = wait_time("wait_ms", request.wait_ms.unwrap_or(0), CallAgent::MAX_TIMEOUT)?;
    let handle = request.handle;

    let _waiting = caller.begin_wait();
    let Some(progress) = caller.messages().wait_for_result(handle, wait).await else {
        return Err(ErrorCode::UnknownCall { handle: handle.to_string() }.into());
    };
    let Some(result) = progress else {
        return Ok(CallState { pending: true, answer: None, error: None });
    };

    let (answer, error) = split_result(result);
    Ok(CallState { pending: false, answer, error })
}

/// Sends a call to each agent in `names` concurrently, and returns the outcomes sorted by name.
async fn send_to_all(
    caller: &Caller,
    mut names: Vec<Name>,
    make_call: impl Fn(Name) -> RpcCall,
) -> ApiResult<Vec<TargetOutcome>> {
    names.sort();
    names.dedup();
    if names.len() > Messages::MAX_TARGETS {
        return Err(SendMessageError::TooMany.into());
    }

    let calls = names
        .iter()
        .map(|name| RpcCall { origin: Some(caller.origin()), ..make_call(name.clone()) })
        .collect();
    let results = caller.messages().call_all(calls).await;

    let mut outcomes = Vec::with_capacity(names.len());
    for (name, result) in names.into_iter().zip(results) {
        let (answer, error) = split_result(result);
        outcomes.push(TargetOutcome { name, answer, error });
    }
    Ok(outcomes)
}

/// Returns the response or the error of a call that has ended.
fn split_result(
    result: Result<CallReply, AgentCallError>,
) -> (Option<CallAnswer>, Option<ApiError>) {
    match result
        .map_err(ApiError::from)
        .and_then(|reply| to_call_answer(&reply))
    {
        Ok(answer) => (Some(answer), None),
        Err(error) => (None, Some(error)),
    }
}

/// Converts a reply; the value of a notification is `null`.
fn to_call_answer(reply: &CallReply) -> ApiResult<CallAnswer> {
    /// Error code of JSON-RPC 2.0 for invalid JSON.
    const PARSE_ERROR: i64 = -32_700;

    let text: &[u8] = if reply.value.is_empty() { b"null" } else { &reply.value };

    let value = covey_types::json::parse(text).map_err(|error| {
        let message = format!("the answer cannot be read: {error}");
        ErrorCode::AgentError { remote: RemoteError { code: PARSE_ERROR, message, data: None } }
    })?;

    Ok(CallAnswer { value, node: reply.node, duration_us: reply.took.saturating_micros() })
}

/// Returns the timeout of a call; rejects values out of range.
fn call_timeout(timeout_ms: Option<u64>, caller: &Caller) -> ApiResult<Duration> {
    let default = caller.settings.values().call_timeout;
    let timeout = timeout_ms.map_or(default, Duration::from_millis);
    if timeout.is_zero() || timeout > CallAgent::MAX_TIMEOUT {
        let max_ms = CallAgent::MAX_TIMEOUT.as_millis();
        return Err(ErrorCode::out_of_range("timeout_ms", timeout.as_millis(), 1, max_ms).into());
    }

    Ok(timeout)
}

/// Rejects methods that are too long, or reserved for nodes.
pub(super) fn check_method(method: String) -> ApiResult<String> {
    /// Maximum length in bytes: twice that of the name of an MCP tool. Counters, traces and rate
    /// limits all keep copies of a method's name.
    const MAX_LEN: usize = 256;

    if method.len() > MAX_LEN {
        let reason = format!("the method has {} bytes, and the limit is {MAX_LEN}", method.len());
        return Err(ErrorCode::BadArguments { reason }.into());
    }
    if is_reserved(&method) {
        let reason = format!("only nodes send {method:?}");
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    Ok(method)
}

/// Serialises parameters as JSON; `null` becomes empty, as JSON-RPC has no `null` parameters.
fn encode_params(params: &serde_json::Value) -> Bytes {
    if params.is_null() { Bytes::new() } else { json(params) }
}

fn json(value: &serde_json::Value) -> Bytes {
    value.to_string().into_bytes().into()
}
