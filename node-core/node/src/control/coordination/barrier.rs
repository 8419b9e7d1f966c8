//! Commands about barriers.
//!
//! A barrier holds back its parties until all of them have arrived. It can be used repeatedly, and
//! each use is called a *round*.

use covey_cluster_logic::coordination::CoordinationCommand;
use covey_raft::Arrive;
use covey_types::{Name, event::BarrierOutcome, lease::LeaseHolder};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{NO_IDEMPOTENCY_KEY, check_wait, key, propose, session};
use crate::control::{ApiResult, Control, ErrorCode, caller::Caller};

/// Waits at a barrier until all parties have arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct WaitAtBarrier {
    pub barrier: Name,
    /// Session that identifies the party on this node; default: a new session. Requests of one
    /// session count as one party.
    pub session: Option<Name>,
    /// Number of parties that open the barrier, this party included; equal for all parties.
    pub parties: u32,
    /// Time after which the barrier breaks for all parties, in milliseconds, at most 3,600,000.
    pub wait_ms: u64,
    /// Idempotency key: a repeated request returns the first response. Requires `session`.
    pub key: Option<String>,
}

/// Outcome of a wait at a barrier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BarrierPassed {
    /// Round of the barrier; rounds increase.
    pub round: u64,
    /// `opened`, or the reason of the break.
    pub outcome: BarrierOutcome,
}

/// Breaks a round of a barrier for all waiting parties.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct BreakBarrier {
    pub barrier: Name,
    /// Round to break; later rounds are unaffected.
    pub round: u64,
}

pub(crate) async fn wait_at_barrier(
    caller: &Caller,
    request: WaitAtBarrier,
) -> ApiResult<BarrierPassed> {
    let WaitAtBarrier { barrier, parties, .. } = request;
    let session = session(caller.holder_name(request.session), request.key.as_ref())?;
    let wait = check_wait(Some(request.wait_ms))?;
    let key = key(request.key)?;

    let arrive = Arrive { barrier, session, parties, wait, key };
    let _waiting = caller.begin_wait();
    let (round, outcome) = caller.primitives.consensus.arrive(arrive).await?;
    Ok(BarrierPassed { round, outcome })
}

pub(crate) async fn break_barrier(control: &Control, request: BreakBarrier) -> ApiResult<()> {
    let BreakBarrier { barrier, round } = request;

    // The command must say who broke the barrier. The user has no session, so use a fixed name.
    let operator = Name::new("operator")
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    let by = LeaseHolder::session(control.node.id(), operator);

    let command = CoordinationCommand::Break { barrier, round, by };
    propose(&control.caller, command, NO_IDEMPOTENCY_KEY).await?;
    Ok(())
}
