//! Commands about variables.
//!
//! A variable with scope `cluster` lives in the Raft state machine. In the scopes `global` and
//! `local` it is a CRDT, which stays writable without a quorum, but supports no fences, idempotency
//! keys or watching. Each command first finds out which kind it has.

use std::collections::BTreeSet;

use covey_cluster_logic::coordination::{
    CoordinationCommand, CoordinationResponse, MergeStrategy, ValueRule, VariableTerms,
    VariableView, WrittenView,
};
use covey_node_logic::{
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    outbox::CrdtOutcome,
    records::MergeTerms,
};
use covey_types::{Name, NodeId, scope::ReplicationScope};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    Fence, check_wait, fenced, freshness, propose,
    scope::{self, AccessPath},
};
use crate::{
    control::{ApiResult, ErrorCode, caller::Caller, dispatch::unexpected},
    handle::ScopedValueKind,
};

/// Creates a variable with optional rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RegisterVariable {
    /// Name of the variable, which must not exist.
    pub variable: Name,
    /// Initial value, at most 64 KiB.
    pub value: String,
    /// Scope of the variable; default `cluster`, which commits every write by consensus. `global`
    /// replicates to all nodes without a quorum and merges concurrent writes; `local` stores the
    /// variable on this node only.
    pub scope: Option<ReplicationScope>,
    /// Strategy for concurrent writes: in scope `global` the default is `last_write_wins`; scope
    /// `cluster` permits only `consensus`.
    pub strategy: Option<MergeStrategy>,
    /// Rule for valid values; default: any text.
    #[serde(default)]
    #[ts(optional, as = "Option<ValueRule>")]
    pub rule: ValueRule,
    /// Nodes whose users may write the variable; default: all nodes.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<String>>")]
    pub writers: BTreeSet<NodeId>,
    /// Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
    pub key: Option<String>,
}

/// Writes a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetVariable {
    pub variable: Name,
    /// Scope of the variable; default: the scope in which the variable exists, or `cluster`.
    pub scope: Option<ReplicationScope>,
    /// New value, at most 64 KiB.
    pub value: String,
    /// Expected version for compare-and-set; 0: the variable must not exist; default: any version.
    pub expected: Option<u64>,
    /// Lease that must still be held for the write to apply; requires scope `cluster`.
    pub fence: Option<Fence>,
    /// Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
    pub key: Option<String>,
}

/// Written variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableSet {
    pub version: u64,
}

/// Reads a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReadVariable {
    pub variable: Name,
    /// Scope of the variable; default: the scope in which the variable exists, or `cluster`.
    #[ts(optional)]
    pub scope: Option<ReplicationScope>,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Result of reading a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableRead {
    /// State of the variable; `None` if the variable does not exist.
    pub found: Option<VariableView>,
    /// Log index of the read; `null` for the scopes `global` and `local`, where the value comes
    /// from this node's replica.
    pub index: Option<u64>,
}

/// Waits for writes of a variable with scope `cluster`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WatchVariable {
    pub variable: Name,
    /// Scope of the variable; default: the scope in which the variable exists, or `cluster`.
    #[ts(optional)]
    pub scope: Option<ReplicationScope>,
    /// The last version that the client has seen; default 0, for none.
    #[serde(default)]
    #[ts(optional, as = "Option<u32>")]
    pub known: u64,
    /// Time to wait for a write, in milliseconds, at most 3,600,000.
    pub wait_ms: u64,
}

/// Writes of a watched variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableChanges {
    /// Writes after the known version, oldest first; empty after a timeout.
    pub writes: Vec<WrittenView>,
    /// `false` if writes are missing, because old ones were dropped, or because the variable was
    /// removed and created again.
    pub complete: bool,
}

/// Removes a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RemoveVariable {
    pub variable: Name,
    /// Scope of the variable; default: the scope in which the variable exists, or `cluster`.
    pub scope: Option<ReplicationScope>,
    /// Expected version for compare-and-set; default: any version.
    pub expected: Option<u64>,
    /// Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
    pub key: Option<String>,
}

pub(crate) async fn register(caller: &Caller, request: RegisterVariable) -> ApiResult<VariableSet> {
    let RegisterVariable { variable, value, scope, strategy, rule, writers, key } = request;
    let terms = VariableTerms { rule, writers };

    match scope::resolve_path(caller, ScopedValueKind::Variable, &variable, scope).await? {
        AccessPath::Consensus => {
            check_strategy(strategy, &[MergeStrategy::Consensus])?;

            let command = CoordinationCommand::Register { variable, value, terms };
            let response = propose(caller, command, key).await?;
            to_variable_set(&response)
        }
        AccessPath::Crdt(crdt_scope) => {
            let no_fence = None;
            scope::reject_consensus_options(crdt_scope, no_fence, key.as_ref())?;
            match crdt_scope {
                // Only this node writes a local variable, so there is nothing to merge.
                CrdtScope::Local => check_strategy(strategy, &[])?,
                CrdtScope::Global => check_strategy(strategy, &MergeStrategy::MERGING)?,
            }

            let merge = MergeTerms { terms, strategy: strategy.unwrap_or_default() };
            let command = VariableCommand::Register { value, merge };
            write_crdt(caller, variable, crdt_scope, command).await
        }
    }
}

pub(crate) async fn set(caller: &Caller, request: SetVariable) -> ApiResult<VariableSet> {
    let SetVariable { variable, scope, value, expected, fence, key } = request;

    match scope::resolve_path(caller, ScopedValueKind::Variable, &variable, scope).await? {
        AccessPath::Consensus => {
            let command = fenced(fence, CoordinationCommand::Write { variable, value, expected });
            let response = propose(caller, command, key).await?;
            to_variable_set(&response)
        }
        AccessPath::Crdt(crdt_scope) => {
            scope::reject_consensus_options(crdt_scope, fence.as_ref(), key.as_ref())?;

            let command = VariableCommand::Write { value, expected };
            write_crdt(caller, variable, crdt_scope, command).await
        }
    }
}

pub(crate) async fn variable(caller: &Caller, request: ReadVariable) -> ApiResult<VariableRead> {
    let ReadVariable { variable, scope, stale } = request;

    match scope::resolve_path(caller, ScopedValueKind::Variable, &variable, scope).await? {
        AccessPath::Consensus => {
            let consensus = &caller.primitives.consensus;
            let (state, index) = consensus.variable(&variable, freshness(stale)).await?;
            let view = state.map(|state| VariableView::new(&variable, &state));
            Ok(VariableRead { found: view, index: Some(index) })
        }
        AccessPath::Crdt(crdt_scope) => {
            let view = caller.primitives.crdt_variable(variable, crdt_scope).await?;
            Ok(VariableRead { found: view, index: None })
        }
    }
}

pub(crate) async fn watch_variable(
    caller: &Caller,
    request: WatchVariable,
) -> ApiResult<VariableChanges> {
    let WatchVariable { variable, scope, known: known_version, wait_ms } = request;
    let wait = check_wait(Some(wait_ms))?;

    // Watching needs consensus, because CRDT writes have no total order.
    let path = scope::resolve_path(caller, ScopedValueKind::Variable, &variable, scope).await?;
    if let AccessPath::Crdt(crdt_scope) = path {
        return Err(scope::needs_consensus(crdt_scope, "an order of writes"));
    }

    let consensus = &caller.primitives.consensus;
    let Some(changes) = consensus.watch_variable(&variable, known_version, wait).await? else {
        // The wait timed out without a new write.
        return Ok(VariableChanges { writes: Vec::new(), complete: true });
    };

    Ok(VariableChanges {
        writes: changes.writes.iter().map(WrittenView::new).collect(),
        complete: changes.is_complete,
    })
}

pub(crate) async fn remove(caller: &Caller, request: RemoveVariable) -> ApiResult<()> {
    let RemoveVariable { variable, scope, expected, key } = request;

    match scope::resolve_path(caller, ScopedValueKind::Variable, &variable, scope).await? {
        AccessPath::Consensus => {
            propose(caller, CoordinationCommand::Erase { variable, expected }, key).await?;
            Ok(())
        }
        AccessPath::Crdt(crdt_scope) => {
            let no_fence = None;
            scope::reject_consensus_options(crdt_scope, no_fence, key.as_ref())?;

            let erase = VariableCommand::Erase { expected };
            let command = CrdtCommand::Variable { variable, reach: crdt_scope, command: erase };
            caller.primitives.change(command).await?;
            Ok(())
        }
    }
}

/// Applies a write to this node's replica of a CRDT variable, and returns the new version.
async fn write_crdt(
    caller: &Caller,
    variable: Name,
    scope: CrdtScope,
    command: VariableCommand,
) -> ApiResult<VariableSet> {
    let change = CrdtCommand::Variable { variable, reach: scope, command };
    let outcome = caller.primitives.change(change).await?;

    let CrdtOutcome::Wrote { version } = outcome else {
        return Err(unexpected(&outcome));
    };
    Ok(VariableSet { version })
}

/// Rejects a strategy that the scope does not support.
fn check_strategy(
    strategy: Option<MergeStrategy>,
    supported_strategies: &[MergeStrategy],
) -> ApiResult<()> {
    match strategy {
        Some(strategy) if !supported_strategies.contains(&strategy) => {
            Err(ErrorCode::bad_value("strategy", strategy.to_string()).into())
        }
        _ => Ok(()),
    }
}

fn to_variable_set(response: &CoordinationResponse) -> ApiResult<VariableSet> {
    let CoordinationResponse::Wrote { version } = response else {
        return Err(unexpected(response));
    };
    Ok(VariableSet { version: *version })
}
