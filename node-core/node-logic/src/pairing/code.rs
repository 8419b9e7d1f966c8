//! Pairing code, and the transcript that it is derived from.
//!
//! The joining node and its host each derive the code from what they have exchanged, and their
//! users compare the two screens. A man in the middle changes a key or a nonce, and with it the
//! code.

use covey_types::ids::{ClusterId, NodeId};

use super::words::WORDS;
use crate::message::{Commitment, Nonce};

/// Values exchanged before the code is shown; equal on both sides, or the codes differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transcript {
    pub joiner: NodeId,
    /// Host that receives the join request.
    pub host: NodeId,
    pub cluster: ClusterId,
    pub joiner_nonce: Nonce,
    pub host_nonce: Nonce,
}

/// Pairing code of six digits and four words: 52 bits, of which the digits provide 20.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PairingCode {
    /// Six decimal digits.
    pub digits: String,
    /// Four words of a list of 256.
    pub words: Vec<String>,
}

impl Transcript {
    /// Returns the code of this transcript.
    #[must_use]
    pub fn code(&self) -> PairingCode {
        let hash = blake3::derive_key("covey pairing 1", &self.bytes());
        let (number_bytes, word_bytes) = hash.split_at(8);

        // The modulo bias of 2^64 values over 10^6 codes is below 1 in 10^13.
        let number = number_bytes
            .iter()
            .fold(0_u64, |sum, byte| (sum << 8) | u64::from(*byte));
        let words = word_bytes
            .iter()
            .take(4)
            .filter_map(|byte| WORDS.get(usize::from(*byte)));

        PairingCode {
            digits: format!("{:06}", number % 1_000_000),
            words: words.map(|word| String::from(*word)).collect(),
        }
    }

    /// Returns the concatenated fields; their fixed lengths make the encoding unambiguous.
    fn bytes(&self) -> Vec<u8> {
        [self.joiner.0, self.host.0, self.cluster.0, self.joiner_nonce.0, self.host_nonce.0]
            .concat()
    }
}

impl Commitment {
    /// Returns the commitment of `joiner` to `nonce`.
    #[must_use]
    pub fn seal(joiner: NodeId, nonce: Nonce) -> Self {
        Self(blake3::derive_key("covey pairing 1 commitment", &[joiner.0, nonce.0].concat()))
    }
}
