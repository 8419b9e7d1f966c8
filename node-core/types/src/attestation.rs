//! Signed responses of agents.
//!
//! The node that runs an agent signs the agent's response. Another node can then pass the response
//! on, but cannot forge or alter it.

use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};

use crate::{
    certificate::NodeSignature,
    ids::{Epoch, Name, NodeId},
    wire,
};

/// Response of an agent to a call, with the context that the signature covers.
#[derive(Clone, Copy, Debug)]
pub struct Attestation<'a> {
    /// Key that identifies the call, such as `session/1/7/1`.
    pub key: &'a str,
    pub agent: &'a Name,
    /// Epoch of the agent instance.
    pub epoch: Epoch,
    /// Bytes of the response.
    pub value: &'a [u8],
}

impl Attestation<'_> {
    /// Signs the response with the identity of the node that runs the agent.
    #[must_use]
    pub fn sign(&self, identity: &SigningKey) -> NodeSignature {
        NodeSignature(identity.sign(&self.digest()).to_bytes())
    }

    /// Returns `true` if `node` signed the response.
    #[must_use]
    pub fn is_signed_by(&self, node: NodeId, node_signature: &NodeSignature) -> bool {
        // The id of a node is its public key.
        let Ok(key) = VerifyingKey::from_bytes(&node.0) else {
            return false;
        };

        let signature = Signature::from_bytes(&node_signature.0);
        key.verify_strict(&self.digest(), &signature).is_ok()
    }

    fn digest(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_derive_key("covey 1 answer of an agent");
        hasher.update(&wire::encode(&(self.key, self.agent, self.epoch)));
        hasher.update(self.value);
        *hasher.finalize().as_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signature_binds_one_response_and_one_node() {
        let [signer_key, other_key] = [1, 2].map(|seed| SigningKey::from_bytes(&[seed; 32]));
        let node = |key: &SigningKey| NodeId(key.verifying_key().to_bytes());
        let agent = Name::new("planner").unwrap();
        let attestation =
            Attestation { key: "session/1/7/1", agent: &agent, epoch: Epoch(3), value: b"yes" };

        let signature = attestation.sign(&signer_key);

        assert!(attestation.is_signed_by(node(&signer_key), &signature));
        assert!(!attestation.is_signed_by(node(&other_key), &signature));
        let altered_attestations = [
            Attestation { key: "session/1/7/2", ..attestation },
            Attestation { epoch: Epoch(4), ..attestation },
            Attestation { value: b"no", ..attestation },
        ];
        assert!(
            altered_attestations
                .iter()
                .all(|altered| !altered.is_signed_by(node(&signer_key), &signature))
        );
    }
}
