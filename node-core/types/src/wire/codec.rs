//! Encoding and decoding of versioned values.

use serde::{Serialize, de::DeserializeOwned};

use super::{extend, format::INITIAL_CAPACITY, take};

/// Version of the wire format; it never changes, because the ids of snapshots and signatures
/// contain it. Every change must follow the rules of `wire/format.rs`.
pub const VERSION: u8 = 2;

/// Error of decoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The sender uses a different version: update the older of the two.
    #[error("version {0} is not understood")]
    Version(u8),
    /// Empty input.
    #[error("no bytes")]
    Empty,
    /// The bytes encode no value, or more than one.
    #[error("the bytes encode no valid value")]
    Malformed,
    /// The value has a variant of a later version: ignore the message.
    #[error("unknown variant of a later version")]
    Unknown,
}

/// Encodes `value`.
///
/// # Panics
///
/// If `value` cannot be serialised, which is impossible for the types of this crate.
#[must_use]
#[expect(
    clippy::expect_used,
    reason = "serialising to memory fails only for types that serde cannot express"
)]
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY);
    bytes.push(VERSION);
    extend(bytes, value).expect("every wire type serialises")
}

/// Decodes a value.
///
/// # Errors
///
/// See [`DecodeError`]; the sender is at fault.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    let (version, body) = bytes.split_first().ok_or(DecodeError::Empty)?;
    if *version != VERSION {
        return Err(DecodeError::Version(*version));
    }

    let (value, trailing_bytes) = take(body)?;
    if !trailing_bytes.is_empty() {
        return Err(DecodeError::Malformed);
    }
    Ok(value)
}
