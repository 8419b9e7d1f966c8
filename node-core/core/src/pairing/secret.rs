//! Secrets of invites, and the proofs of both sides.
//!
//! The secret yields an Ed25519 key pair. The joiner signs with the private key, and the members
//! store the public key, the verifier. The host proves in turn that it knows the verifier, which is
//! never sent in the lobby: an admin that was removed before the invite existed cannot pose as a host.

use covey_types::ids::NodeId;
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};

use crate::{
    message::{HostProof, JoinerProof, Nonce},
    records::{InviteId, InviteKey},
};

/// Public key of an invite.
pub(super) struct Verifier(pub(super) [u8; 32]);

/// Pairing that a proof is valid for. The transport authenticates both keys, so a relayed proof is
/// invalid.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProofContext {
    pub(super) joiner: NodeId,
    pub(super) host: NodeId,
    /// Nonce of the joiner.
    pub(super) nonce: Nonce,
}

impl ProofContext {
    /// Returns the concatenated fields; their fixed lengths make the encoding unambiguous.
    fn bytes(&self) -> Vec<u8> {
        [self.joiner.0, self.host.0, self.nonce.0].concat()
    }
}

impl InviteKey {
    /// Returns the identifier of the invite, which reveals neither the secret nor the verifier.
    #[must_use]
    pub fn id(&self) -> InviteId {
        self.verifier().id()
    }

    pub(super) fn verifier(&self) -> Verifier {
        Verifier(self.signing_key().verifying_key().to_bytes())
    }

    pub(super) fn prove(&self, context: &ProofContext) -> JoinerProof {
        let signature = self.signing_key().sign(&context.bytes());
        JoinerProof { invite: self.id(), signature: [*signature.r_bytes(), *signature.s_bytes()] }
    }

    fn signing_key(&self) -> SigningKey {
        let material = [self.cluster.0.as_slice(), self.secret.as_slice()].concat();
        SigningKey::from_bytes(&blake3::derive_key("covey pairing 1 invite", &material))
    }
}

impl Verifier {
    fn id(&self) -> InviteId {
        let mut id = [0; 16];
        let hash = blake3::derive_key("covey pairing 1 invite id", &self.0);
        id.iter_mut().zip(hash).for_each(|(to, from)| *to = from);
        InviteId(id)
    }

    /// Returns `true` if a holder of the secret created `proof` for `context`.
    pub(super) fn confirms_joiner(&self, context: &ProofContext, proof: &JoinerProof) -> bool {
        let [r, s] = proof.signature;
        let signature = Signature::from_components(r, s);
        VerifyingKey::from_bytes(&self.0)
            .is_ok_and(|key| key.verify_strict(&context.bytes(), &signature).is_ok())
    }

    pub(super) fn prove(&self, context: &ProofContext) -> HostProof {
        HostProof(*self.mac(context).as_bytes())
    }

    /// Returns `true` if a holder of this verifier created `proof` for `context`.
    pub(super) fn confirms_host(&self, context: &ProofContext, proof: HostProof) -> bool {
        // `blake3::Hash` compares in constant time.
        self.mac(context) == blake3::Hash::from(proof.0)
    }

    fn mac(&self, context: &ProofContext) -> blake3::Hash {
        let key = blake3::derive_key("covey pairing 1 host proof", &self.0);
        blake3::keyed_hash(&key, &context.bytes())
    }
}
