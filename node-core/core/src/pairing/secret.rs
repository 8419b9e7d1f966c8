//! Secrets shared by two nodes, proven to each other and never sent.

use covey_types::ids::NodeId;

use crate::message::{Nonce, Proof, SecretId};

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
    pub(super) fn prove(&self, side: ProofSide, context: &ProofContext) -> Proof {
        Proof { secret: self.id, mac: *self.mac(side, context).as_bytes() }
    }

    /// Returns `true` if `side` created `proof` with this secret for `context`.
    pub(super) fn confirms(&self, side: ProofSide, context: &ProofContext, proof: &Proof) -> bool {
        // `blake3::Hash` compares in constant time.
        proof.secret == self.id && self.mac(side, context) == blake3::Hash::from(proof.mac)
    }

    fn mac(&self, side: ProofSide, context: &ProofContext) -> blake3::Hash {
        let tag: &[u8] = match side {
            ProofSide::Joiner => b"joiner",
            ProofSide::Host => b"host",
        };
        blake3::keyed_hash(&self.key, &[tag, &context.bytes()].concat())
    }
}

impl std::fmt::Debug for PairingSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("PairingSecret").field(&self.id).finish()
    }
}
