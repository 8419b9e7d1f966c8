//! Encryption of secrets and of their keys.
//!
//! A value is encrypted with AES-256-GCM (SP 800-38D) under a key that encrypts no other text, so
//! the nonce is constant. This key is sealed for each reader by HPKE (RFC 9180) in its base mode,
//! with X25519, HKDF-SHA256 and AES-256-GCM. The Ed25519 key of a node serves as its X25519 key, so
//! the node id is all that others need: Thormarker, *On using the same key pair for Ed25519 and an
//! X25519 based KEM* (2021), proves that both uses are secure together.

use aes_gcm::{
    Aes256Gcm, Key, KeyInit as _,
    aead::{Aead as _, Payload},
};
use covey_types::{ids::NodeId, secret::SecretName};
use ed25519_dalek::{SigningKey, VerifyingKey};
use hpke::{
    Deserializable as _, Kem, OpModeR, OpModeS, Serializable as _, aead::AesGcm256,
    kdf::HkdfSha256, kem::X25519HkdfSha256,
};
use rand_chacha::{ChaCha20Rng, rand_core::SeedableRng as _};

use crate::records::SealedKey;

const NONCE: [u8; 12] = [0; 12];
/// Context of HPKE, which separates this use of a node's key from any other.
const INFO: &[u8] = b"covey 1 key of a secret";

/// Returns the associated data that binds a ciphertext to the name, the `owner` and the `version`
/// of a secret. If an admin republishes another user's ciphertext as its own, decryption fails,
/// so the readers cannot be tricked into passing it the key.
pub(super) fn label(name: &SecretName, owner: NodeId, version: u64) -> Vec<u8> {
    [name.as_str().as_bytes(), &owner.0, &version.to_be_bytes()].concat()
}

/// Encrypts `text`. AES-GCM refuses only texts of more than 64 GiB; for such a text the result is
/// empty, and no key decrypts it.
pub(super) fn encrypt(key: [u8; 32], label: &[u8], text: &[u8]) -> Vec<u8> {
    cipher(key)
        .encrypt(&NONCE.into(), Payload { msg: text, aad: label })
        .unwrap_or_default()
}

/// Decrypts the result of [`encrypt`]; `None` if the key or the label differs.
pub(super) fn decrypt(key: [u8; 32], label: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    cipher(key)
        .decrypt(&NONCE.into(), Payload { msg: sealed, aad: label })
        .ok()
}

/// Encrypts `key` for `reader`, with an ephemeral key pair from `seed`; `None` if the id of the
/// reader is not a secure public key.
pub(super) fn wrap(
    seed: [u8; 32],
    reader: NodeId,
    label: &[u8],
    key: [u8; 32],
) -> Option<SealedKey> {
    let ed25519_key = VerifyingKey::from_bytes(&reader.0).ok()?;
    if ed25519_key.is_weak() {
        return None;
    }

    let x25519_bytes = ed25519_key.to_montgomery().to_bytes();
    let reader_key = <X25519HkdfSha256 as Kem>::PublicKey::from_bytes(&x25519_bytes).ok()?;
    let (encapsulated, sealed) =
        hpke::single_shot_seal_with_rng::<AesGcm256, HkdfSha256, X25519HkdfSha256>(
            &OpModeS::Base,
            &reader_key,
            INFO,
            &key,
            label,
            &mut ChaCha20Rng::from_seed(seed),
        )
        .ok()?;

    Some(SealedKey { encapsulated: encapsulated.to_bytes().to_vec(), sealed })
}

/// Decrypts the result of [`wrap`] with the identity of the reader.
pub(super) fn unwrap(identity: &SigningKey, label: &[u8], wrapped: &SealedKey) -> Option<[u8; 32]> {
    let scalar = identity.to_scalar_bytes();
    let private_key = <X25519HkdfSha256 as Kem>::PrivateKey::from_bytes(&scalar).ok()?;
    let encapsulated =
        <X25519HkdfSha256 as Kem>::EncappedKey::from_bytes(&wrapped.encapsulated).ok()?;

    let key = hpke::single_shot_open::<AesGcm256, HkdfSha256, X25519HkdfSha256>(
        &OpModeR::Base,
        &private_key,
        &encapsulated,
        INFO,
        &wrapped.sealed,
        label,
    )
    .ok()?;
    key.try_into().ok()
}

fn cipher(key: [u8; 32]) -> Aes256Gcm {
    Aes256Gcm::new(&Key::<Aes256Gcm>::from(key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_unwraps_only_for_its_reader_owner_and_version() {
        let [reader, other] = [[1; 32], [2; 32]].map(|seed| SigningKey::from_bytes(&seed));
        let name = SecretName::new("API_TOKEN").unwrap();
        let id = NodeId(reader.verifying_key().to_bytes());

        let wrapped = wrap([3; 32], id, &label(&name, id, 7), [9; 32]).unwrap();

        assert_eq!(unwrap(&reader, &label(&name, id, 7), &wrapped), Some([9; 32]));
        assert_eq!(unwrap(&other, &label(&name, id, 7), &wrapped), None);
        assert_eq!(unwrap(&reader, &label(&name, id, 8), &wrapped), None);
        assert_eq!(unwrap(&reader, &label(&name, NodeId([5; 32]), 7), &wrapped), None);
    }

    /// With a public key of low order, the X25519 shared secret is predictable.
    #[test]
    fn key_is_not_wrapped_for_an_id_of_low_order() {
        let mut neutral = [0; 32];
        neutral[0] = 1;

        assert_eq!(wrap([3; 32], NodeId(neutral), b"", [9; 32]), None);
    }

    #[test]
    fn value_decrypts_only_with_its_key_and_label() {
        let sealed = encrypt([1; 32], b"a", b"correct horse");

        assert_eq!(decrypt([1; 32], b"a", &sealed).as_deref(), Some(&b"correct horse"[..]));
        assert_eq!(decrypt([2; 32], b"a", &sealed), None);
        assert_eq!(decrypt([1; 32], b"b", &sealed), None);
    }
}
