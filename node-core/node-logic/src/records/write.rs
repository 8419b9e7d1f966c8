//! Write of a shared value, as it is sent and stored.
//!
//! Writes are signed in batches: the writer signs the root of a Merkle tree over their hashes. Each
//! write carries its path to that root, so it can be verified without the rest of the batch.

use std::sync::Arc;

use covey_types::{
    certificate::{NodeSignature, WriteId},
    hlc::Stamp,
    wire,
};
use serde::{Deserialize, Serialize};

use crate::records::{SharedKey, SharedValue};

/// Write of a shared value. The `stamp` says which node wrote it, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedWrite {
    pub key: SharedKey,
    pub stamp: Stamp,
    pub value: SharedValue,
    /// `None` on the writer itself, which signs its writes whenever it sends them. No node accepts
    /// a write without a signature.
    pub signature: Option<Arc<WriteSignature>>,
}

/// Signature over a batch of writes, with the proof that one write belongs to the batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteSignature {
    /// Signature over the cluster id and the root of the batch's Merkle tree.
    pub of_root: NodeSignature,
    /// Siblings on the way from the hash of the write to the root.
    pub path: Vec<[u8; 32]>,
}

impl SharedWrite {
    /// Creates a write that is not signed yet.
    #[must_use]
    pub fn new(key: SharedKey, stamp: Stamp, value: SharedValue) -> Self {
        Self { key, stamp, value, signature: None }
    }
}

/// Returns the hash of a write. The leading 0 tells it from the inner nodes of a Merkle tree.
pub(crate) fn write_hash(key: &SharedKey, stamp: Stamp, value: &SharedValue) -> [u8; 32] {
    let mut bytes = wire::encode(&(key, stamp, value));

    // The first byte is the version of the wire format. We overwrite it with the 0, so that
    // signatures stay valid when that version changes.
    if let Some(version) = bytes.first_mut() {
        *version = 0;
    }

    *blake3::hash(&bytes).as_bytes()
}

/// Returns a short id of a write. When a node is revoked or leaves, such ids list the writes of
/// that node that remain valid.
pub(crate) fn write_id(key: &SharedKey, stamp: Stamp, value: &SharedValue) -> WriteId {
    let hash = write_hash(key, stamp, value);

    let mut id = WriteId::default();
    for (id_byte, hash_byte) in id.iter_mut().zip(hash) {
        *id_byte = hash_byte;
    }
    id
}
