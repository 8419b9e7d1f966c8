//! Strict reading of JSON: a missing field fails the test.

use std::any::type_name;

use serde::de::DeserializeOwned;
use serde_json::Value;

/// Reads a document as a `T`.
///
/// # Panics
///
/// If the document has a different shape.
#[must_use]
#[track_caller]
pub fn from_json<T: DeserializeOwned>(document: &Value) -> T {
    match serde_json::from_value(document.clone()) {
        Ok(value) => value,
        Err(error) => panic!("not a {}: {error}: {document}", type_name::<T>()),
    }
}

/// Reads the field at a JSON pointer, for documents without a public type.
///
/// # Panics
///
/// If the field is missing, or has a different shape.
#[must_use]
#[track_caller]
pub fn field<T: DeserializeOwned>(document: &Value, pointer: &str) -> T {
    let Some(value) = document.pointer(pointer) else {
        panic!("no {pointer} in {document}")
    };
    from_json(value)
}
