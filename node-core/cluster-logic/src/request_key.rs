//! Idempotency keys of requests.
//!
//! A client that gets no response cannot know whether its request was applied. If the request has a
//! key, the client can safely send it again, even to another node.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Name of a request, chosen by the caller. A request that repeats the key, on any node, is not
/// applied again. A UUID is suitable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IdempotencyKey(String);

impl IdempotencyKey {
    /// Maximum length in bytes, enough for a UUID and a prefix.
    pub const MAX_LEN: usize = 64;

    /// Returns the text form.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns a key of 1 to [`Self::MAX_LEN`] bytes; `None` if the length of `text` is out of
    /// range.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        if text.is_empty() || text.len() > Self::MAX_LEN {
            return None;
        }

        Some(Self(text.to_owned()))
    }
}

impl fmt::Display for IdempotencyKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

/// Idempotency key with a digest of the request and the caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestKey {
    pub(crate) key: IdempotencyKey,
    /// Tells a retry apart from a different request that reuses the key.
    pub(crate) digest: [u8; 16],
}
