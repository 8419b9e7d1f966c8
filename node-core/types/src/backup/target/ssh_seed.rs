//! Ed25519 keys for SSH in a form that is short enough to type from paper.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::secret::SecretValue;

/// New key for an SFTP server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SshKeyPair {
    /// Value for the target's field `ssh_key`.
    pub private_key: SecretValue,
    /// Line for the server's file `authorized_keys`.
    pub public_key: String,
}

/// The 32 bytes from which an Ed25519 key is derived.
pub struct SshSeed(SigningKey);

impl SshSeed {
    /// Creates the key of a seed.
    #[must_use]
    pub fn new(seed: &[u8; 32]) -> Self {
        Self(SigningKey::from_bytes(seed))
    }

    /// Parses the short form, ignoring case, hyphens and spaces.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let digits = text.replace(|c: char| c == '-' || c.is_whitespace(), "");
        let mut seed = [0; 32];
        hex::decode_to_slice(digits, &mut seed).ok()?;
        Some(Self::new(&seed))
    }

    /// Returns the short form: eight groups of eight hexadecimal digits.
    #[must_use]
    pub fn short_form(&self) -> String {
        self.0
            .as_bytes()
            .chunks(4)
            .map(hex::encode)
            .collect::<Vec<_>>()
            .join("-")
    }

    /// Returns the line for `authorized_keys`.
    #[must_use]
    pub fn public_key(&self) -> String {
        format!("ssh-ed25519 {} covey-backup", STANDARD.encode(self.public_part()))
    }

    /// Returns an unencrypted key file, as OpenSSH's `PROTOCOL.key` defines it.
    pub(super) fn private_key_file(&self) -> String {
        // Two equal check numbers, the key, an empty comment, and padding to a multiple of 8 bytes.
        let mut private_part = vec![1_u8; 8];
        private_part.extend(self.public_part());
        private_part.extend(with_lengths(&[&self.0.to_keypair_bytes(), b""]));
        private_part.extend(1..=5_u8);

        // No cipher, no key derivation, no options for it, and one key.
        let mut file = b"openssh-key-v1\0".to_vec();
        file.extend(with_lengths(&[b"none", b"none", b""]));
        file.extend(1_u32.to_be_bytes());
        file.extend(with_lengths(&[&self.public_part(), &private_part]));

        let base64 = STANDARD.encode(file);
        let lines: Vec<_> = base64.as_bytes().chunks(70).map(String::from_utf8_lossy).collect();
        let label = "OPENSSH PRIVATE KEY";
        format!("-----BEGIN {label}-----\n{}\n-----END {label}-----", lines.join("\n"))
    }

    fn public_part(&self) -> Vec<u8> {
        with_lengths(&[b"ssh-ed25519", self.0.verifying_key().as_bytes()])
    }
}

impl fmt::Debug for SshSeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SshSeed(***)")
    }
}

/// Encodes strings as SSH does: each follows its length.
fn with_lengths(strings: &[&[u8]]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for string in strings {
        bytes.extend(u32::try_from(string.len()).unwrap_or(u32::MAX).to_be_bytes());
        bytes.extend_from_slice(string);
    }
    bytes
}
