//! Secrets of invites, and the proofs of both sides.
//!
//! An invite lets a new node, the joiner, enter a cluster through one of its admins, the host. An
//! Ed25519 key pair is derived from the invite's secret. The joiner signs with the private key, and
//! the members store the public key, which we call the verifier.
//!
//! The host proves in turn that it knows the verifier. Only members ever receive the verifier, so
//! an admin that was removed before the invite was created cannot pose as a host.

use covey_types::{certificate::Certificate, ids::NodeId};
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};

use crate::{
    message::{HostProof, JoinerProof, Nonce},
    records::{InviteId, InviteKey},
};

/// Public key of an invite.
pub(super) struct Verifier(pub(super) [u8; 32]);

/// The one exchange for which a proof is valid. The transport authenticates both node ids, so an
/// attacker cannot relay a proof over a connection of its own.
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

    /// Ties the key to the latest succession in `certificate`, if there is one.
    ///
    /// A succession is the certificate link by which a member makes itself an admin after all
    /// admins were lost. Any member can sign such a link, and also knows the verifier, so it could
    /// pose as a host. To prevent that, the invite's creator replaces the last four bytes of the
    /// secret with a hash that covers its own succession. The joiner repeats this with the host's
    /// certificate, and accepts the host only if the key comes out unchanged.
    pub(super) fn bound_to(mut self, certificate: &Certificate) -> Self {
        let Some(link) = certificate.links.iter().rfind(|link| link.is_succession()) else {
            return self;
        };

        let (random, tag) = self.secret.split_at_mut(12);
        let material = [&*random, link.node.0.as_slice(), link.signature.0.as_slice()].concat();
        let hash = blake3::derive_key("covey pairing 1 succession", &material);
        for (tag_byte, hash_byte) in tag.iter_mut().zip(hash) {
            *tag_byte = hash_byte;
        }

        self
    }

    pub(super) fn verifier(&self) -> Verifier {
        Verifier(self.signing_key().verifying_key().to_bytes())
    }

    /// Creates the joiner's proof that it knows the secret.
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
        let hash = blake3::derive_key("covey pairing 1 invite id", &self.0);

        let mut id = [0; 16];
        for (id_byte, hash_byte) in id.iter_mut().zip(hash) {
            *id_byte = hash_byte;
        }
        InviteId(id)
    }

    /// Returns `true` if a node with the secret created `proof` for `context`.
    pub(super) fn confirms_joiner(&self, context: &ProofContext, proof: &JoinerProof) -> bool {
        let Ok(key) = VerifyingKey::from_bytes(&self.0) else {
            return false;
        };

        let [r, s] = proof.signature;
        let signature = Signature::from_components(r, s);
        key.verify_strict(&context.bytes(), &signature).is_ok()
    }

    /// Creates the host's proof that it knows the verifier.
    pub(super) fn prove(&self, context: &ProofContext) -> HostProof {
        HostProof(*self.mac(context).as_bytes())
    }

    /// Returns `true` if a node with this verifier created `proof` for `context`.
    pub(super) fn confirms_host(&self, context: &ProofContext, proof: HostProof) -> bool {
        // `blake3::Hash` compares in constant time.
        self.mac(context) == blake3::Hash::from(proof.0)
    }

    fn mac(&self, context: &ProofContext) -> blake3::Hash {
        let key = blake3::derive_key("covey pairing 1 host proof", &self.0);
        blake3::keyed_hash(&key, &context.bytes())
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{certificate::Role, time::Wall};

    use super::*;

    #[test]
    fn key_fits_only_the_succession_of_its_creator() {
        let signing_key = |seed: u8| SigningKey::from_bytes(&[seed; 32]);
        let node = |seed| NodeId(signing_key(seed).verifying_key().to_bytes());
        let founder = Certificate::for_founder(&signing_key(1), node(2), Wall(1));
        let [heir, thief] = [3, 4].map(|seed| {
            let worker = founder.issue(&signing_key(2), node(seed), Role::Worker, 7, Wall(1), None);
            worker.with_succession(&signing_key(seed), 0)
        });
        let later_admin = heir.issue(&signing_key(3), node(5), Role::Admin, 8, Wall(2), None);

        let of_founder = InviteKey { cluster: founder.cluster, secret: [9; 16] }.bound_to(&founder);
        let of_heir = of_founder.bound_to(&heir);

        assert_eq!(of_heir.bound_to(&later_admin), of_heir);
        assert_ne!(of_heir.bound_to(&thief), of_heir);
        assert_ne!(of_founder.bound_to(&thief), of_founder);
    }
}
