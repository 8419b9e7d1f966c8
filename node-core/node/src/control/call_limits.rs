//! Commands about circuit breakers, bulkheads and rate limits.
//!
//! The *guard* is the part of the node that enforces these limits. Besides the commands that show
//! and reset the limits, this module has `admit`, which applies the rate limits to other commands.

use covey_cluster_logic::call_limits::{GuardView, RateReset};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, GetGuard};

/// Closes the circuit breaker of an agent, or all of them, on this node and on reachable nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ResetGuard {
    /// Name of the agent; default: all agents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub name: Option<Name>,
}

/// Circuit breakers that were closed on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GuardReset {
    /// Names of the agents.
    pub closed: Vec<Name>,
}

/// Refills a rate limit on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ResetRate {
    /// Operation of the rate limit, as written in the rule.
    pub operation: String,
    /// Caller whose rate is refilled; default: all callers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub actor: Option<Name>,
}

/// Prefixes of the commands that `admit` does not limit. Otherwise an overly strict rate limit
/// could block the very commands that are needed to inspect and undo it.
const UNLIMITED_PREFIXES: [&str; 4] = ["agent.call", "guard.", "rate.", "setting."];

/// Takes tokens from the rate limits of a command. `agent.call` is skipped here, because the call
/// itself takes tokens by agent and method.
pub(super) async fn admit(control: &Control, command: &str, actor: Option<Name>) -> ApiResult<()> {
    if UNLIMITED_PREFIXES.iter().any(|prefix| command.starts_with(prefix)) {
        return Ok(());
    }

    Ok(control.node.parts.rpc.guard().admit(actor.as_ref(), command).await?)
}

pub(super) async fn get(control: &Control, _: GetGuard) -> ApiResult<GuardView> {
    Ok(control.node.parts.rpc.guard().view())
}

pub(super) async fn reset(control: &Control, request: ResetGuard) -> ApiResult<GuardReset> {
    let closed = control.node.parts.rpc.reset_breakers(request.name.as_ref());
    Ok(GuardReset { closed })
}

pub(super) async fn reset_rate(control: &Control, request: ResetRate) -> ApiResult<()> {
    let ResetRate { operation, actor } = request;
    if !control.node.parts.rpc.guard().has_rate(&operation) {
        return Err(ErrorCode::bad_value("operation", operation).into());
    }

    Ok(control.node.reset_rate(RateReset { operation, actor }).await?)
}
