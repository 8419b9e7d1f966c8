//! Idempotency keys of requests.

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
        (1..=Self::MAX_LEN).contains(&text.len()).then(|| Self(text.to_owned()))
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
    pub(crate) digest: [u8; 16],
}
