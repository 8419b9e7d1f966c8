//! Selects the scope of a counter or variable.

use covey_core::crdt::CrdtScope;
use covey_state::coordination::CoordinationError;
use covey_types::{Name, scope::ReplicationScope};

use super::Fence;
use crate::{
    control::{ApiError, ApiResult, ErrorCode, caller::Caller},
    handle::Named,
};

/// Execution of a read or change: by consensus or on this node.
pub(super) enum AccessPath {
    /// By consensus.
    Agree,
    /// On this node, without a quorum.
    Alone(CrdtScope),
}

/// Resolves the scope of `name`: the requested scope, the scope in which the name exists, or
/// `cluster` for a new name.
pub(super) async fn resolve_path(
    caller: &Caller,
    named: Named,
    name: &Name,
    requested: Option<ReplicationScope>,
) -> ApiResult<AccessPath> {
    if named == Named::Counter && requested == Some(ReplicationScope::Local) {
        return Err(ErrorCode::bad_value("scope", ReplicationScope::Local.to_string()).into());
    }
    let there = caller.primitives.scopes(named, name.clone()).await?;
    let scope = match (requested, there.as_slice()) {
        (Some(requested), []) => requested,
        (Some(requested), there) if there.contains(&requested) => requested,
        (Some(_), [scope, ..]) => {
            return Err(CoordinationError::OtherScope { name: name.clone(), scope: *scope }.into());
        }
        (None, []) => ReplicationScope::Cluster,
        (None, [scope]) => *scope,
        (None, _) => return Err(CoordinationError::Ambiguous { name: name.clone() }.into()),
    };
    Ok(match scope {
        ReplicationScope::Cluster => AccessPath::Agree,
        ReplicationScope::Global => AccessPath::Alone(CrdtScope::Global),
        ReplicationScope::Local => AccessPath::Alone(CrdtScope::Local),
    })
}

/// Rejects options that require consensus.
pub(super) fn reject_consensus_options(
    scope: CrdtScope,
    fence: Option<&Fence>,
    key: Option<&String>,
) -> ApiResult<()> {
    match (fence, key) {
        (Some(_), _) => Err(needs_consensus(scope, "a fence")),
        (None, Some(_)) => Err(needs_consensus(scope, "a key")),
        (None, None) => Ok(()),
    }
}

/// Returns the error for a request that requires consensus in a scope without consensus.
pub(super) fn needs_consensus(scope: CrdtScope, what: &str) -> ApiError {
    let scope = match scope {
        CrdtScope::Local => ReplicationScope::Local,
        CrdtScope::Global => ReplicationScope::Global,
    };
    CoordinationError::RequiresConsensus { what: what.to_owned(), scope }.into()
}
