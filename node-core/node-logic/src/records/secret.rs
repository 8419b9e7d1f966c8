//! Secrets as replicated data: encrypted values, and their keys for each reader.

use covey_types::{ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

/// Encrypted value of a secret; every reader has a [`WrappedKey`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecret {
    /// Node whose user chooses the readers.
    pub owner: NodeId,
    /// Time of the change.
    pub at: Wall,
    /// Random number that identifies this value. A counter would not be unique, because two users
    /// may change a secret at the same time.
    pub version: u64,
    /// Ciphertext and tag.
    pub sealed: Vec<u8>,
    /// `true` if Covey made the secret for something, and removes it after its last user.
    // The last field can be left out on the wire, so stored secrets keep their bytes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_automatic: bool,
}

/// Key that decrypts the value of a secret, encrypted for one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrappedKey {
    /// [`SealedSecret::version`] of the value.
    pub version: u64,
    /// Encrypted key; `None` after the member lost the right to read the secret.
    pub sealed: Option<SealedKey>,
}

/// Key that is encrypted so that only one node can decrypt it, with its private key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedKey {
    /// Encapsulated key of HPKE: the public key of the ephemeral key pair.
    pub encapsulated: Vec<u8>,
    /// Ciphertext and tag.
    pub sealed: Vec<u8>,
}

/// Bytes that only one node can decrypt. They are encrypted in the same way as a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    pub(crate) key: SealedKey,
    pub(crate) ciphertext: Vec<u8>,
}
