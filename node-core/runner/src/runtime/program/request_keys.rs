//! Idempotency keys that the host adds to the messages that a program sends.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::value::{RawValue, to_raw_value};

/// Returns `true` for a request that sends a message to other agents.
pub(super) fn sends_message(method: &str) -> bool {
    matches!(method, "agent.call" | "agent.broadcast") || sends_notice(method)
}

/// Returns `true` for a request whose receivers give no answer, so that a successor can repeat it.
pub(super) fn sends_notice(method: &str) -> bool {
    matches!(method, "agent.notify" | "topic.publish")
}

/// Returns a new key; `None` if the system has no randomness.
pub(super) fn random_key() -> Option<String> {
    let bytes = covey_os::entropy::bytes().ok()?;
    Some(format!("{:032x}", u128::from_le_bytes(bytes)))
}

/// Returns `params` with `key`. `None` if they have a key already, or are no object.
pub(super) fn with_key(params: &[u8], key: &str) -> Option<Bytes> {
    let mut members: BTreeMap<String, Box<RawValue>> = serde_json::from_slice(params).ok()?;
    if members.get("key").is_some_and(|own| own.get() != "null") {
        return None;
    }

    members.insert("key".to_owned(), to_raw_value(key).ok()?);
    serde_json::to_vec(&members).ok().map(Bytes::from)
}
