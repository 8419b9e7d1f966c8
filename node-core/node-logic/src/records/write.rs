//! Write of a shared value, as it is sent and stored.
//!
//! Writes are signed in batches: the writer signs the root of a Merkle tree over their hashes. Each
//! write carries its path to that root, so it can be verified without the rest of the batch.

use std::sync::Arc;

use covey_types::{
    agent::AgentSpec,
    certificate::{NodeSignature, WriteId},
    hlc::Stamp,
    wire::{self, OpenEnum as _},
};
use serde::{Deserialize, Serialize};

use crate::records::{SharedKey, SharedValue, SpecVersion};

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

    /// Returns `true` for a specification with private parts.
    pub(crate) fn is_private(&self) -> bool {
        self.value.spec().is_some_and(AgentSpec::has_private_parts)
    }

    /// Returns `true` for a specification whose private parts are left out.
    pub(crate) fn is_redacted(&self) -> bool {
        self.value.is_redacted()
    }

    /// Returns the write without the private parts of its specification. In place of a signature,
    /// which could not be verified, it has the hash by which a limit lists the whole write.
    pub(crate) fn to_redacted(&self) -> Self {
        let value = match self.value.known() {
            SharedValue::Spec(spec) => SharedValue::Spec(Arc::new(spec.to_redacted())),
            SharedValue::SpecVersion(version) => {
                let spec = Arc::new(version.spec.to_redacted());
                SharedValue::SpecVersion(Arc::new(SpecVersion { spec, ..**version }))
            }
            _ => return self.clone(),
        };

        let path = vec![write_hash(&self.key, self.stamp, &self.value)];
        let signature = Arc::new(WriteSignature { of_root: NodeSignature([0; 64]), path });
        Self { key: self.key.clone(), stamp: self.stamp, value, signature: Some(signature) }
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
    shorten(&write_hash(key, stamp, value))
}

/// Returns the [`write_id`] of a write, or that of the whole write if it is redacted.
pub(crate) fn original_id(
    key: &SharedKey,
    stamp: Stamp,
    value: &SharedValue,
    signature: Option<&WriteSignature>,
) -> WriteId {
    match signature.and_then(|signature| signature.path.first()) {
        Some(hash) if value.is_redacted() => shorten(hash),
        _ => write_id(key, stamp, value),
    }
}

fn shorten(hash: &[u8; 32]) -> WriteId {
    // The default is never used, because the hash is twice as long as an id.
    hash.first_chunk().copied().unwrap_or_default()
}
