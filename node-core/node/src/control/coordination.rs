//! Commands for consensus primitives, and for counters and variables that need no quorum.
//!
//! Locks, barriers, counters and variables each have a submodule. This file has the helpers that
//! they share, and the commands about *decisions*: questions that get a single, final answer.

mod barrier;
mod counter;
mod lock;
mod recovery;
mod scope;
mod variable;

use std::time::Duration;

use covey_cluster_logic::coordination::{CoordinationCommand, CoordinationResponse, DecisionView};
use covey_types::{Name, lease::LockKey};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use barrier::*;
pub use counter::*;
pub use lock::*;
pub use recovery::*;
pub use variable::*;

use super::{
    ApiResult, Control, ErrorCode, GetCoordination,
    caller::Caller,
    dispatch::{freshness, key, unexpected, wait_time},
};
use covey_os::entropy;
use covey_raft::CoordinationView;

/// Lease that must still be held for a change to apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Fence {
    /// Lock, semaphore or election of the lease.
    pub lock: LockKey,
    /// Fencing token with which the lease was granted.
    pub token: u64,
}

/// Proposes an answer to a question; the first committed answer is final.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ProposeDecision {
    pub question: Name,
    /// Proposed answer, at most 64 KiB.
    pub value: String,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Outcome of a proposed answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Settled {
    /// `true` if this proposal decided the question.
    pub first: bool,
    /// Final answer; `None` if the question was reopened in the meantime.
    pub decision: Option<DecisionView>,
}

/// Reads the answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReadDecision {
    pub question: Name,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Result of reading the answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DecisionRead {
    /// Final answer; `None` if the question is open.
    pub found: Option<DecisionView>,
    /// Log index of the read.
    pub index: u64,
}

/// Reopens a question: deletes its answer, so that a new proposal can decide.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReopenDecision {
    pub question: Name,
}

/// Maximum value of `wait_ms` in a command.
const MAX_WAIT: Duration = Duration::from_hours(1);

/// Passed to `propose` by the commands that don't accept an idempotency key.
const NO_IDEMPOTENCY_KEY: Option<String> = None;

pub(super) async fn coordination(
    control: &Control,
    _: GetCoordination,
) -> ApiResult<CoordinationView> {
    Ok(control.caller.primitives.view_all_scopes().await?)
}

pub(super) async fn decide(caller: &Caller, request: ProposeDecision) -> ApiResult<Settled> {
    let ProposeDecision { question, value, key } = request;
    let command = CoordinationCommand::Decide { question: question.clone(), value };
    let response = propose(caller, command, key).await?;
    let CoordinationResponse::Decided { first, .. } = response else {
        return Err(unexpected(&response));
    };

    // Another proposal may have won, so the final answer has to be read back.
    let read = decision(caller, ReadDecision { question, stale: false }).await?;
    Ok(Settled { first, decision: read.found })
}

pub(super) async fn decision(caller: &Caller, request: ReadDecision) -> ApiResult<DecisionRead> {
    let ReadDecision { question, stale } = request;
    let consensus = &caller.primitives.consensus;
    let (decision, index) = consensus.decision(&question, freshness(stale)).await?;

    let found = decision.map(|decision| DecisionView::new(&question, &decision));
    Ok(DecisionRead { found, index })
}

pub(super) async fn reopen(control: &Control, request: ReopenDecision) -> ApiResult<()> {
    let command = CoordinationCommand::Reopen { question: request.question };
    propose(&control.caller, command, NO_IDEMPOTENCY_KEY).await?;
    Ok(())
}

/// Commits `command` through the Raft log, under the idempotency key `key_text` if there is one.
async fn propose(
    caller: &Caller,
    command: CoordinationCommand,
    key_text: Option<String>,
) -> ApiResult<CoordinationResponse> {
    let idempotency_key = key(key_text)?;
    Ok(caller.primitives.consensus.propose(command, idempotency_key).await?)
}

/// Wraps `command` so that it applies only while the lease of `fence` is held.
fn fenced(fence: Option<Fence>, command: CoordinationCommand) -> CoordinationCommand {
    match fence {
        Some(Fence { lock, token }) => {
            CoordinationCommand::Fenced { lock, token, command: Box::new(command) }
        }
        None => command,
    }
}

/// Returns the `requested` session, or a newly generated one. A *session* here is just a name that
/// tells apart the lock holders or barrier parties on one node.
///
/// An idempotency key requires a named session, because a retry would otherwise get a different
/// session.
fn session(requested: Option<Name>, key: Option<&String>) -> ApiResult<Name> {
    if let Some(session) = requested {
        return Ok(session);
    }
    if key.is_some() {
        let reason = "an idempotency key requires a session, so that a retry can use the same one";
        return Err(ErrorCode::BadArguments { reason: reason.to_owned() }.into());
    }

    let random_bytes =
        entropy::bytes().map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    let name = format!("session-{:016x}", u64::from_be_bytes(random_bytes));
    Name::new(&name).map_err(|error| ErrorCode::BadArguments { reason: error.to_string() }.into())
}

/// Validates the argument `wait_ms`. A request without it does not wait.
fn check_wait(ms: Option<u64>) -> ApiResult<Duration> {
    wait_time("wait_ms", ms.unwrap_or(0), MAX_WAIT)
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::{
        cluster_state::{ApplyError, KeyError},
        request_key::IdempotencyKey,
    };
    use covey_raft::ProposeError;

    use super::*;
    use crate::control::ApiError;

    /// Regression test: two shells on one machine counted as one holder, so both acquired the lock.
    #[test]
    fn caller_without_a_session_gets_a_distinct_one() {
        let session_name = Name::new("night").unwrap();

        assert_ne!(session(None, None).unwrap(), session(None, None).unwrap());
        assert_eq!(session(Some(session_name.clone()), None).unwrap(), session_name);
        let key = "k".to_owned();
        let error = session(None, Some(&key)).unwrap_err();
        assert!(
            matches!(error.cause, ErrorCode::BadArguments { .. }),
            "a key without a session cannot be retried"
        );
    }

    #[test]
    fn reused_idempotency_key_is_refused_with_an_explanation() {
        let key = IdempotencyKey::new("job-1").unwrap();
        let error =
            ApiError::from(ProposeError::Refused(ApplyError::Key(KeyError::Reused { key })));

        assert_eq!(serde_json::to_value(&error).unwrap()["code"], "key_reused");
        let text = "The idempotency key \"job-1\" belongs to another request or caller.";
        assert_eq!(&*error.why, text);
    }
}
