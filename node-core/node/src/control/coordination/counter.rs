//! Commands about counters.
//!
//! A counter with scope `cluster` lives in the Raft state machine. One with scope `global` is a
//! CRDT, which stays writable without a quorum. Each command first finds out which kind it has.

use covey_cluster_logic::coordination::{CoordinationCommand, CoordinationResponse, CounterView};
use covey_node_logic::{crdt::CrdtCommand, outbox::CrdtOutcome, records::CounterTotal};
use covey_types::{Name, scope::ReplicationScope};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    Fence, NO_IDEMPOTENCY_KEY, fenced, freshness, propose,
    scope::{self, AccessPath},
};
use crate::{
    control::{ApiResult, Control, caller::Caller, dispatch::unexpected},
    handle::ScopedValueKind,
};

/// Adds to a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AddToCounter {
    pub counter: Name,
    /// Amount to add; may be negative.
    pub by: i64,
    /// Scope of a new counter; default `cluster`, which commits every change by consensus. `global`
    /// needs no quorum, and merges the changes of all sides after a partition.
    pub scope: Option<ReplicationScope>,
    /// Lease that must still be held for the change to apply; requires scope `cluster`.
    pub fence: Option<Fence>,
    /// Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
    pub key: Option<String>,
}

/// Reads a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReadCounter {
    pub counter: Name,
    /// Scope of the counter; default: the scope in which the counter exists, or `cluster`.
    #[ts(optional)]
    pub scope: Option<ReplicationScope>,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// New value of a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Counted {
    /// Value in decimal digits, because JavaScript numbers cannot represent every value.
    pub value: String,
}

/// Result of reading a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CounterRead {
    pub found: CounterView,
    /// Log index of the read; `null` for scope `global`, where the value comes from this node's
    /// replica.
    pub index: Option<u64>,
}

/// Removes a counter with scope `cluster`, whose value is then zero.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RemoveCounter {
    pub counter: Name,
}

pub(crate) async fn add(caller: &Caller, request: AddToCounter) -> ApiResult<Counted> {
    let AddToCounter { counter, by, scope, fence, key } = request;
    let path = scope::resolve_path(caller, ScopedValueKind::Counter, &counter, scope).await?;

    let value = match path {
        AccessPath::Consensus => {
            let command = fenced(fence, CoordinationCommand::Add { counter, by });
            let response = propose(caller, command, key).await?;
            let CoordinationResponse::Counted { value } = response else {
                return Err(unexpected(&response));
            };
            value.into()
        }
        AccessPath::Crdt(crdt_scope) => {
            scope::reject_consensus_options(crdt_scope, fence.as_ref(), key.as_ref())?;

            let response = caller.primitives.change(CrdtCommand::Count { counter, by }).await?;
            let CrdtOutcome::Counted { value } = response else {
                return Err(unexpected(&response));
            };
            value
        }
    };

    Ok(Counted { value: value.to_string() })
}

pub(crate) async fn counter(caller: &Caller, request: ReadCounter) -> ApiResult<CounterRead> {
    let ReadCounter { counter, scope, stale } = request;

    match scope::resolve_path(caller, ScopedValueKind::Counter, &counter, scope).await? {
        AccessPath::Consensus => {
            let consensus = &caller.primitives.consensus;
            let (value, index) = consensus.counter(&counter, freshness(stale)).await?;
            Ok(CounterRead { found: CounterView::new(&counter, value), index: Some(index) })
        }
        AccessPath::Crdt(_) => {
            // A counter that was never changed reads as zero.
            let existing = caller.primitives.crdt_counter(counter.clone()).await?;
            let found = existing.unwrap_or_else(|| CounterTotal::default().view(&counter));
            Ok(CounterRead { found, index: None })
        }
    }
}

pub(crate) async fn discard(control: &Control, request: RemoveCounter) -> ApiResult<()> {
    let caller = &control.caller;
    let RemoveCounter { counter } = request;

    let any_scope = None;
    match scope::resolve_path(caller, ScopedValueKind::Counter, &counter, any_scope).await? {
        AccessPath::Consensus => {
            propose(caller, CoordinationCommand::Discard { counter }, NO_IDEMPOTENCY_KEY).await?;
            Ok(())
        }
        // A CRDT counter cannot be removed. When another node's count arrived later, we could not
        // tell which part of it was added before the removal and which after.
        AccessPath::Crdt(crdt_scope) => {
            Err(scope::needs_consensus(crdt_scope, "to remove a counter"))
        }
    }
}
