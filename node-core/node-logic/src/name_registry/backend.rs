//! Backends: storage and replication of the claims of a namespace.
//!
//! A *claim* is a node's assertion that it owns a name. Each namespace keeps its claims in one of
//! three backends: `local`, `replicated` (by gossip) or `consensus` (through Raft). All of them
//! meet this contract, which `tests/backends.rs` verifies:
//!
//! - **B1 Kept.** At the end of the step in which a claim was written, the registry of this node
//!   holds exactly the last claim written, or none. In `consensus` a claim is written when this
//!   node applies the log entry; the client gets its reply then.
//! - **B2 Alike.** Search, watch, wait and compare-and-set behave alike in all backends, and in all
//!   of them a name is removed together with its holder.
//! - **B3 Reach.** `local` informs no other node; `replicated` replicates every claim to all nodes;
//!   `consensus` replicates committed claims only.
//!
//! Names of supervised agents are always replicated: both sides of a partition need to find the
//! agents, and exclusive agents have their own leases. Group memberships are always replicated as
//! well, as a group may have many members.
//!
//! A claim in `consensus` ends with the lease of its node, even if the node is up; the node itself
//! stops using the claim slightly earlier.
//!
//! When a namespace switches to `consensus`, existing claims stay in effect at first, as replicated
//! claims without a fencing token. Consensus then grants each name to the first request in the log,
//! and any other claimant loses it. When a namespace switches away from `consensus`, each name
//! stays with its holder, but no longer has a token.

use std::sync::Arc;

use covey_types::{ids::Name, name_claim::NameClaimRecord};

use crate::{
    outbox::{InternalEvent, Outbox},
    records::{NodeRecord, NodeRecordKey},
};

/// Storage for the claims of this node that needs no consensus.
pub(super) trait ClaimStorage {
    /// Writes the claim of this node on `name`; `None` removes it.
    fn write(&self, name: &Name, claim: Option<Arc<NameClaimRecord>>, out: &mut Outbox);
}

/// Storage in this process.
pub(super) struct LocalClaims;

/// Storage in the shard of this node, which is replicated to all nodes.
pub(super) struct ReplicatedClaims;

impl ClaimStorage for LocalClaims {
    fn write(&self, name: &Name, claim: Option<Arc<NameClaimRecord>>, out: &mut Outbox) {
        out.internal_event(InternalEvent::WriteLocalClaim(name.clone(), claim));
    }
}

impl ClaimStorage for ReplicatedClaims {
    fn write(&self, name: &Name, claim: Option<Arc<NameClaimRecord>>, out: &mut Outbox) {
        let key = NodeRecordKey::Claim(name.clone());
        out.publish_record(key, claim.map(NodeRecord::Claim));
    }
}
