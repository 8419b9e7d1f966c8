//! Invites, with which a new node (the joiner) enters a cluster without a user having to accept it.
//!
//! The joiner has the invite's secret. The members store only a public key derived from it, the
//! verifier.

use std::fmt;

use covey_types::{
    certificate::Role,
    ids::{ClusterId, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Identifier of an invite: the first 16 bytes of the hash of its verifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InviteId(pub [u8; 16]);

/// Invite without its secret: enough to verify a joiner, and not enough to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InviteRecord {
    /// Ed25519 public key that is derived from the secret.
    pub verifier: [u8; 32],
    /// Role of every node that the invite admits.
    pub role: Role,
    pub expires: Wall,
    /// `true` for a join key, by which any admin admits any number of nodes. Otherwise only the
    /// creator admits a node, once.
    pub reusable: bool,
    /// Admin that created the invite. The invite is void while this node is not an admin.
    pub creator: NodeId,
}

/// Credential of a joiner: the cluster of an invite, and its generated secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct InviteKey {
    pub cluster: ClusterId,
    pub secret: [u8; 16],
}

// Written by hand, so that the secret never appears in a log.
impl fmt::Debug for InviteKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InviteKey")
            .field("cluster", &self.cluster)
            .finish_non_exhaustive()
    }
}
