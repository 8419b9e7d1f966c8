//! Bytes that are encrypted for a single node.

use covey_types::ids::NodeId;
use ed25519_dalek::SigningKey;

use super::cipher;
use crate::records::Envelope;

impl Envelope {
    /// Encrypts `text` for `reader`, who needs the same `context` to open it. `entropy` must be
    /// fresh randomness.
    ///
    /// Returns `None` if the id of the reader is not a secure public key.
    #[must_use]
    pub fn seal(
        entropy: [[u8; 32]; 2],
        reader: NodeId,
        context: &[u8],
        text: &[u8],
    ) -> Option<Self> {
        let [key, seed] = entropy;
        let label = label(context);
        let ciphertext = cipher::encrypt(key, &label, text);
        Some(Self { key: cipher::wrap(seed, reader, &label, key)?, ciphertext })
    }

    /// Decrypts the bytes; `None` if they were sealed for another reader or another `context`.
    pub(crate) fn open(&self, identity: &SigningKey, context: &[u8]) -> Option<Vec<u8>> {
        let label = label(context);
        let key = cipher::unwrap(identity, &label, &self.key)?;
        cipher::decrypt(key, &label, &self.ciphertext)
    }
}

/// Returns the associated data. No name of a secret begins with a null byte, so a stored secret
/// cannot be opened as an envelope.
fn label(context: &[u8]) -> Vec<u8> {
    [&[0], context].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn envelope_opens_only_for_its_reader_and_context() {
        let [reader, other] = [[1; 32], [2; 32]].map(|seed| SigningKey::from_bytes(&seed));
        let id = NodeId(reader.verifying_key().to_bytes());

        let envelope = Envelope::seal([[3; 32], [4; 32]], id, b"a", b"horse").unwrap();

        assert_eq!(envelope.open(&reader, b"a").unwrap(), b"horse");
        assert_eq!(envelope.open(&reader, b"b"), None);
        assert_eq!(envelope.open(&other, b"a"), None);
    }
}
