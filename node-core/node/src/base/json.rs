//! Converts the node's own types to JSON.

use serde::Serialize;
use serde_json::Value;

/// Converts a value to JSON.
///
/// # Panics
///
/// Panics if the value cannot be serialized. That is a bug in this crate, because no view has map
/// keys that JSON cannot represent.
#[expect(clippy::expect_used, reason = "a view that cannot be serialised as JSON is a bug")]
pub fn to_json<T: Serialize>(value: &T) -> Value {
    serde_json::to_value(value).expect("every view is expressible in JSON")
}
