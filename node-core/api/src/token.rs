//! Access token of the control interface.
//!
//! A client presents the token to use the node's commands. In the other direction, the node can
//! prove that it knows the token, so that a client does not hand it to another program that
//! listens on the port.

use std::fmt;

use covey_types::ids::{hex, unhex};
use hmac::{Hmac, KeyInit as _, Mac as _, digest::Key};
use sha2::Sha256;

/// Access token of the control interface; each data folder has a persistent token.
#[derive(Clone, Copy)]
pub struct Token([u8; 32]);

impl Token {
    /// Creates a token from `random` bytes of the operating system.
    #[must_use]
    pub fn new(random: [u8; 32]) -> Self {
        Self(random)
    }

    /// Returns the token as 64 hexadecimal digits.
    #[must_use]
    pub fn reveal(&self) -> String {
        hex(&self.0)
    }

    /// Derives a token that may only read `/metrics`, and from which this token cannot be computed.
    #[must_use]
    pub fn for_metrics(&self) -> Self {
        Self(blake3::derive_key("covey 1 token for metrics", &self.0))
    }

    /// Parses the output of [`Self::reveal`].
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        unhex(text).map(Self)
    }

    /// Answers a client's challenge `nonce`, proving that the node at `port` knows the token
    /// without revealing it. The proof consists of the port and an HMAC-SHA-256 over the nonce and
    /// the port; browsers can verify that algorithm.
    #[must_use]
    pub fn proof(&self, nonce: &[u8; 32], port: u16) -> String {
        // The HMAC key is the token's 64 hexadecimal digits, which fill one SHA-256 block exactly.
        let mut key = Key::<Hmac<Sha256>>::default();
        for (byte, digit) in key.iter_mut().zip(self.reveal().bytes()) {
            *byte = digit;
        }

        let mut mac = Hmac::<Sha256>::new(&key);
        mac.update(format!("{} {port}", hex(nonce)).as_bytes());
        format!("{port} {}", hex(&mac.finalize().into_bytes()))
    }

    /// Returns `true` if `text` is the token in hexadecimal; compares in constant time.
    #[must_use]
    pub fn is(&self, text: &str) -> bool {
        let Some(bytes) = unhex::<32>(text) else { return false };

        // `blake3::Hash` compares in constant time.
        blake3::Hash::from(bytes) == blake3::Hash::from(self.0)
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}
