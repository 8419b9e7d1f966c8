//! Secrets shared by two nodes, proven to each other and never sent.

use super::Transcript;
use crate::message::{Proof, SecretId};

/// Key derived from the secret of an invite or from a join key.
#[derive(Clone)]
pub(super) struct PairingSecret {
    id: SecretId,
    key: [u8; 32],
}

/// Side that creates a proof. The side is part of the hash, so that a proof that is sent back to
/// its author is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProofSide {
    /// Joining node.
    Joiner,
    /// Host that receives the join request.
    Host,
}

impl PairingSecret {
    /// Derives the key from the secret of an invite.
    pub(super) fn from_invite(secret: [u8; 16]) -> Self {
        Self::from_key(blake3::derive_key("covey pairing 1 invite", &secret))
    }

    /// Derives the key from a join key; ignores surrounding white space, such as the line end of a
    /// file.
    pub(super) fn from_join_key(text: &str) -> Self {
        Self::from_key(blake3::derive_key("covey pairing 1 join key", text.trim().as_bytes()))
    }

    fn from_key(key: [u8; 32]) -> Self {
        let mut id = [0; 16];
        let hash = blake3::derive_key("covey pairing 1 secret id", &key);
        id.iter_mut().zip(hash).for_each(|(to, from)| *to = from);
        Self { id: SecretId(id), key }
    }

    /// Returns the identifier of the secret, which does not reveal it.
    pub(super) const fn id(&self) -> SecretId {
        self.id
    }

    /// Creates a proof by `side` that it knows the secret, valid for this pairing only.
    pub(super) fn prove(&self, side: ProofSide, transcript: &Transcript) -> Proof {
        Proof { secret: self.id, mac: *self.mac(side, transcript).as_bytes() }
    }

    /// Returns `true` if `side` created `proof` with this secret over `transcript`.
    pub(super) fn confirms(&self, side: ProofSide, transcript: &Transcript, proof: &Proof) -> bool {
        // `blake3::Hash` compares in constant time.
        proof.secret == self.id && self.mac(side, transcript) == blake3::Hash::from(proof.mac)
    }

    fn mac(&self, side: ProofSide, transcript: &Transcript) -> blake3::Hash {
        let tag: &[u8] = match side {
            ProofSide::Joiner => b"joiner",
            ProofSide::Host => b"host",
        };
        blake3::keyed_hash(&self.key, &[tag, &transcript.bytes()].concat())
    }
}

impl std::fmt::Debug for PairingSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("PairingSecret").field(&self.id).finish()
    }
}
