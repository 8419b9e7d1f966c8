//! Selects the scope of a counter or variable.
//!
//! The scope says how a value is replicated: by consensus (`cluster`), as a CRDT on all nodes
//! (`global`), or not at all (`local`). A request may omit the scope unless the name exists in
//! several scopes.

use covey_cluster_logic::coordination::CoordinationError;
use covey_node_logic::crdt::CrdtScope;
use covey_types::{Name, scope::ReplicationScope};

use super::Fence;
use crate::{
    control::{ApiError, ApiResult, ErrorCode, caller::Caller},
    handle::ScopedValueKind,
};

/// Path by which a counter or variable is read or changed.
pub(super) enum AccessPath {
    /// Through the Raft group.
    Consensus,
    /// Through the CRDT replica of this node, without a quorum.
    Crdt(CrdtScope),
}

/// Decides whether `name` is accessed through Raft or as a CRDT. That follows from its scope: the
/// requested one, else the one in which the name exists, else `cluster`.
pub(super) async fn resolve_path(
    caller: &Caller,
    kind: ScopedValueKind,
    name: &Name,
    requested_scope: Option<ReplicationScope>,
) -> ApiResult<AccessPath> {
    // Only variables can be local.
    if kind == ScopedValueKind::Counter && requested_scope == Some(ReplicationScope::Local) {
        return Err(ErrorCode::bad_value("scope", ReplicationScope::Local.to_string()).into());
    }

    let existing_scopes = caller.primitives.scopes(kind, name.clone()).await?;
    let scope = match (requested_scope, existing_scopes.as_slice()) {
        (Some(requested), []) => requested,
        (Some(requested), existing) if existing.contains(&requested) => requested,
        // The request must not create a second value of the same name in another scope.
        (Some(_), [scope, ..]) => {
            return Err(CoordinationError::OtherScope { name: name.clone(), scope: *scope }.into());
        }
        (None, []) => ReplicationScope::Cluster,
        (None, [scope]) => *scope,
        (None, _) => return Err(CoordinationError::Ambiguous { name: name.clone() }.into()),
    };

    Ok(match scope {
        ReplicationScope::Cluster => AccessPath::Consensus,
        ReplicationScope::Global => AccessPath::Crdt(CrdtScope::Global),
        ReplicationScope::Local => AccessPath::Crdt(CrdtScope::Local),
    })
}

/// Rejects options that require consensus.
pub(super) fn reject_consensus_options(
    scope: CrdtScope,
    fence: Option<&Fence>,
    key: Option<&String>,
) -> ApiResult<()> {
    if fence.is_some() {
        return Err(needs_consensus(scope, "a fence"));
    }
    if key.is_some() {
        return Err(needs_consensus(scope, "a key"));
    }

    Ok(())
}

/// Returns the error for a request that requires consensus in a scope without consensus.
pub(super) fn needs_consensus(scope: CrdtScope, feature: &str) -> ApiError {
    let scope = match scope {
        CrdtScope::Local => ReplicationScope::Local,
        CrdtScope::Global => ReplicationScope::Global,
    };
    CoordinationError::RequiresConsensus { what: feature.to_owned(), scope }.into()
}
