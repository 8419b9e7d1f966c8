//! Encryption of sealed-bid openings, from a user's program to the node.
//!
//! The program creates an ephemeral key pair per opening. The shared secret with the node's public
//! key (ECDH on P-256, SP 800-56A section 6.2.2.2), hashed with a label, is the AES-256-GCM key (SP
//! 800-38D) that encrypts the opening, with the commitment as associated data. Browsers provide all
//! of these in `WebCrypto`, and P-256 is the only curve common to all browsers.

use aes_gcm::{
    Aes256Gcm, Key, KeyInit as _,
    aead::{Aead as _, Payload},
};
use covey_os::entropy::{self, EntropyError};
use covey_types::{
    Credits,
    ids::{hex, unhex},
};
use p256::{PublicKey, SecretKey, elliptic_curve::sec1::ToSec1Point as _};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use ts_rs::TS;

/// Encrypted opening of a sealed bid, in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SealedOpening {
    /// Ephemeral public key: an uncompressed P-256 point of 65 bytes.
    pub key: String,
    /// Nonce of the cipher: 12 bytes, used once per key.
    pub iv: String,
    /// Ciphertext with its tag; the plaintext is the opening as JSON.
    pub sealed: String,
}

/// Decrypted opening.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BidOpening {
    pub(super) amount: Credits,
    pub(super) nonce: String,
}

/// Error in sealing or unsealing an opening.
#[derive(Debug, thiserror::Error)]
pub enum SealError {
    /// Invalid public key: request the key of the node again.
    #[error("the key is no public key of P-256")]
    NotAKey,
    /// The opening was sealed for another key or commitment, or was corrupted.
    #[error("the opening is sealed for another key or bid, or damaged")]
    Unreadable,
    /// No random numbers are available for a key.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

/// Maximum length of a ciphertext: about 120 bytes for the opening, and 16 for the tag.
const MAX_SEALED: usize = 512;

/// Encrypts the opening of `commitment` for the node with the public key `key`.
///
/// # Errors
///
/// See [`SealError`].
pub fn seal(
    key: &str,
    commitment: &[u8; 32],
    (amount, nonce): (Credits, &[u8; 32]),
) -> Result<SealedOpening, SealError> {
    let ours = fresh_secret()?;
    let cipher = cipher(&ours, &public(key)?);
    let iv: [u8; 12] = entropy::bytes()?;
    let opening = BidOpening { amount, nonce: hex(nonce) };
    let text = crate::control::to_json(&opening).to_string();
    let payload = Payload { msg: text.as_bytes(), aad: commitment };
    let sealed = cipher.encrypt(&iv.into(), payload);
    let sealed = sealed.ok().ok_or(SealError::Unreadable)?;
    Ok(SealedOpening { key: public_of(&ours), iv: hex(&iv), sealed: hex(&sealed) })
}

/// Decrypts the result of [`seal`].
pub(super) fn unseal(
    secret: &SecretKey,
    commitment: &[u8; 32],
    it: &SealedOpening,
) -> Result<BidOpening, SealError> {
    let iv: [u8; 12] = unhex(&it.iv).ok_or(SealError::Unreadable)?;
    let sealed = bytes(&it.sealed).ok_or(SealError::Unreadable)?;
    let cipher = cipher(secret, &public(&it.key)?);
    let payload = Payload { msg: &sealed, aad: commitment };
    let text = cipher.decrypt(&iv.into(), payload).ok();
    let opening = text.and_then(|text| serde_json::from_slice(&text).ok());
    opening.ok_or(SealError::Unreadable)
}

pub(super) fn public_of(secret: &SecretKey) -> String {
    hex(secret.public_key().to_sec1_point(false).as_bytes())
}

pub(super) fn fresh_secret() -> Result<SecretKey, EntropyError> {
    loop {
        // All but one in 2^32 random 32-byte numbers are valid keys.
        if let Ok(secret) = SecretKey::from_slice(&entropy::bytes::<32>()?) {
            return Ok(secret);
        }
    }
}

fn public(text: &str) -> Result<PublicKey, SealError> {
    let point: [u8; 65] = unhex(text).ok_or(SealError::NotAKey)?;
    PublicKey::from_sec1_bytes(&point).ok().ok_or(SealError::NotAKey)
}

fn cipher(secret: &SecretKey, public: &PublicKey) -> Aes256Gcm {
    let shared = secret.diffie_hellman(public);
    let mut hasher = Sha256::new();
    hasher.update(b"covey sealed opening 1\n");
    hasher.update(shared.raw_secret_bytes());
    let key: [u8; 32] = hasher.finalize().into();
    Aes256Gcm::new(&Key::<Aes256Gcm>::from(key))
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    if text.len() > 2 * MAX_SEALED || !text.len().is_multiple_of(2) {
        return None;
    }
    let digits = text.as_bytes().chunks_exact(2);
    digits.map(|pair| unhex::<1>(std::str::from_utf8(pair).ok()?).map(|[byte]| byte)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opening_is_read_with_the_key_and_commitment_that_it_was_sealed_for() {
        let (ours, others) = (fresh_secret().unwrap(), fresh_secret().unwrap());
        let amount = Credits::new(31_415).unwrap();

        let it = seal(&public_of(&ours), &[7; 32], (amount, &[9; 32])).unwrap();

        let read = unseal(&ours, &[7; 32], &it).unwrap();
        assert_eq!(read, BidOpening { amount, nonce: hex(&[9; 32]) });
        assert!(unseal(&others, &[7; 32], &it).is_err());
        assert!(unseal(&ours, &[8; 32], &it).is_err());
        let written = crate::control::to_json(&it).to_string();
        assert!(!written.contains("31415"), "{written}");
    }
}
