//! Signatures of shared values: one for each batch of writes, over the root of a Merkle tree.
//!
//! Merkle, *A Digital Signature Based on a Conventional Encryption Function*, CRYPTO 1987. Each
//! write carries its path to the root, so it can be stored and forwarded without its batch. Leaves
//! and inner nodes have different prefixes, as in RFC 6962, section 2.1.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{certificate::NodeSignature, ids::ClusterId};
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};

use crate::records::{SharedWrite, WriteSignature, write_hash};

/// Maximum number of hashes in a path, which allows 16 writes to share one signature check. Each
/// further level would add 32 bytes to every write on every disk.
const MAX_PATH_LEN: usize = 4;
/// Maximum size of an encoded [`WriteSignature`] in bytes.
pub(super) const MAX_SIGNATURE_SIZE: usize = 64 + 32 * MAX_PATH_LEN + 8;

/// Verifies the signatures of writes, each batch only once.
#[derive(Debug, Default)]
pub struct WriteVerifier {
    /// Batches that were verified, each as a hash over signed bytes, signer and signature.
    verified: BTreeSet<[u8; 32]>,
}

impl WriteVerifier {
    /// Maximum number of remembered batches. Anti-entropy scatters the writes of a batch over many
    /// messages; this number covers the specifications and intents of 30,000 agents.
    const CAPACITY: usize = 4_096;

    /// Returns `true` if the node in the stamp signed the write for `cluster`.
    pub fn is_authentic(&mut self, cluster: ClusterId, write: &SharedWrite) -> bool {
        let Some(signature) = &write.signature else {
            return false;
        };
        if signature.path.len() > MAX_PATH_LEN {
            return false;
        }

        let root = signature
            .path
            .iter()
            .fold(leaf(write), |hash, sibling| parent(&hash, sibling));
        let bytes = signed_bytes(cluster, &root);
        let signer = write.stamp.node.0;
        let of_root = signature.of_root.0;

        // All writes of a batch lead to the same root, so one verification covers them all.
        let batch = blake3::Hasher::new()
            .update(&bytes)
            .update(&signer)
            .update(&of_root)
            .finalize();
        if self.verified.contains(batch.as_bytes()) {
            return true;
        }

        let Ok(key) = VerifyingKey::from_bytes(&signer) else {
            return false;
        };
        if key.verify_strict(&bytes, &Signature::from_bytes(&of_root)).is_err() {
            return false;
        }

        if self.verified.len() >= Self::CAPACITY {
            self.verified.clear();
        }
        self.verified.insert(*batch.as_bytes());
        true
    }
}

/// Signs the writes that have no signature yet.
pub fn sign(key: &SigningKey, cluster: ClusterId, writes: &mut [SharedWrite]) {
    let mut unsigned: Vec<&mut SharedWrite> =
        writes.iter_mut().filter(|write| write.signature.is_none()).collect();

    for batch in unsigned.chunks_mut(1 << MAX_PATH_LEN) {
        let mut level: Vec<[u8; 32]> = batch.iter().map(|write| leaf(write)).collect();
        let mut paths: Vec<Vec<[u8; 32]>> = vec![Vec::new(); batch.len()];
        let mut height = 0;

        // The tree is built from the leaves up. On each level, the path of a write gains the
        // sibling of that write's ancestor.
        while level.len() > 1 {
            for (index, path) in paths.iter_mut().enumerate() {
                let ancestor = index >> height;
                if let Some(sibling) = level.get(ancestor ^ 1) {
                    path.push(*sibling);
                }
            }
            level = next_level(&level);
            height += 1;
        }

        let Some(root) = level.first() else { continue };
        let of_root = NodeSignature(key.sign(&signed_bytes(cluster, root)).to_bytes());
        for (write, path) in batch.iter_mut().zip(paths) {
            write.signature = Some(Arc::new(WriteSignature { of_root, path }));
        }
    }
}

/// Joins the hashes of a level in pairs. A hash without a sibling moves up unchanged.
fn next_level(level: &[[u8; 32]]) -> Vec<[u8; 32]> {
    let (pairs, unpaired) = level.as_chunks::<2>();
    let mut parents: Vec<[u8; 32]> =
        pairs.iter().map(|[left, right]| parent(left, right)).collect();
    parents.extend_from_slice(unpaired);
    parents
}

fn leaf(write: &SharedWrite) -> [u8; 32] {
    write_hash(&write.key, write.stamp, &write.value)
}

/// Returns the hash of an inner node. The children are sorted, so a path needs no directions.
fn parent(first: &[u8; 32], second: &[u8; 32]) -> [u8; 32] {
    let (low, high) = if first <= second {
        (first, second)
    } else {
        (second, first)
    };
    let inner_node_prefix = [1];
    *blake3::Hasher::new()
        .update(&inner_node_prefix)
        .update(low)
        .update(high)
        .finalize()
        .as_bytes()
}

/// Returns the bytes to sign, which bind a root to this purpose and to one cluster.
fn signed_bytes(cluster: ClusterId, root: &[u8; 32]) -> Vec<u8> {
    [b"covey shared values 1".as_slice(), cluster.0.as_slice(), root.as_slice()].concat()
}

#[cfg(test)]
mod tests {
    use covey_types::{hlc::Stamp, ids::NodeId, time::Wall, wire};

    use super::*;
    use crate::records::{SharedKey, SharedValue};

    const CLUSTER: ClusterId = ClusterId([1; 32]);

    #[test]
    fn each_write_of_a_batch_of_any_size_is_verified_alone() {
        for count in 1..=18 {
            for write in signed_writes(count) {
                assert!(WriteVerifier::default().is_authentic(CLUSTER, &write), "{count}");
                assert!(wire::encode(&write.signature).len() <= MAX_SIGNATURE_SIZE);
            }
        }
    }

    #[test]
    fn signature_binds_cluster_key_stamp_and_value() {
        let writes = signed_writes(2);
        let write = &writes[0];
        let mut verifier = WriteVerifier::default();
        assert!(verifier.is_authentic(CLUSTER, write));
        let path = write.signature.as_ref().unwrap().path.clone();
        let garbage = WriteSignature { of_root: NodeSignature([7; 64]), path };

        let altered_writes = [
            SharedWrite { key: SharedKey::Freeze, ..write.clone() },
            SharedWrite { stamp: Stamp { counter: 9, ..write.stamp }, ..write.clone() },
            SharedWrite { stamp: Stamp { node: node(3), ..write.stamp }, ..write.clone() },
            SharedWrite { value: SharedValue::Deleted, ..write.clone() },
            SharedWrite { signature: writes[1].signature.clone(), ..write.clone() },
            SharedWrite { signature: Some(Arc::new(garbage)), ..write.clone() },
            SharedWrite { signature: None, ..write.clone() },
        ];

        assert!(!verifier.is_authentic(ClusterId([2; 32]), write));
        for altered_write in altered_writes {
            assert!(!verifier.is_authentic(CLUSTER, &altered_write), "{altered_write:?}");
        }
    }

    fn signed_writes(count: u64) -> Vec<SharedWrite> {
        let stamp = Stamp { wall: Wall(5), counter: 0, node: node(2) };
        let write = |number| {
            SharedWrite::new(SharedKey::Generation, stamp, SharedValue::Generation(number))
        };
        let mut writes: Vec<SharedWrite> = (0..count).map(write).collect();
        sign(&SigningKey::from_bytes(&[2; 32]), CLUSTER, &mut writes);
        writes
    }

    fn node(seed: u8) -> NodeId {
        NodeId(SigningKey::from_bytes(&[seed; 32]).verifying_key().to_bytes())
    }
}
