//! Checks that several parsers share.
//!
//! A round trip compares encodings and not values, because a float may differ from itself.

use std::{
    fmt::{Debug, Display},
    hint::black_box,
    str::FromStr,
};

use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

/// Checks that a value that decodes from the wire format can be forwarded unchanged.
///
/// # Panics
///
/// If the value does not encode, or its encoding decodes to another value.
pub fn wire_round_trip<T: Serialize + DeserializeOwned>(bytes: &[u8]) {
    let Ok(value) = wire::from_bytes::<T>(bytes) else {
        return;
    };
    let encoded = must(wire::to_bytes(&value));
    let decoded: T = must(wire::from_bytes(&encoded));
    assert_eq!(must(wire::to_bytes(&decoded)), encoded);
}

/// Checks a value that decodes from JSON like [`wire_round_trip`].
///
/// # Panics
///
/// If the value does not encode, or its encoding decodes to another value.
pub fn json_round_trip<T: Serialize + DeserializeOwned>(bytes: &[u8]) {
    let Ok(value) = serde_json::from_slice::<T>(bytes) else {
        return;
    };
    let encoded = must(serde_json::to_string(&value));
    let decoded: T = must(serde_json::from_str(&encoded));
    assert_eq!(must(serde_json::to_string(&decoded)), encoded);
}

/// Checks a value that parses from text like [`wire_round_trip`].
///
/// # Panics
///
/// If the text of the value parses to another value, or to none.
pub fn text_round_trip<T: FromStr<Err: Debug> + Display>(bytes: &[u8]) {
    let Ok(value) = String::from_utf8_lossy(bytes).parse::<T>() else {
        return;
    };
    let text = value.to_string();
    assert_eq!(must(text.parse::<T>()).to_string(), text);
}

/// Returns the value of a step that no input may cause to fail.
///
/// # Panics
///
/// If the step failed.
#[track_caller]
pub fn must<T, E: Debug>(result: Result<T, E>) -> T {
    result.expect("the step succeeds for every input")
}

/// Accepts any result, and keeps the optimizer from removing its computation.
pub fn consume<T>(result: T) {
    drop(black_box(result));
}
