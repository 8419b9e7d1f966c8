//! Plaintext of a secret: its value, and the value before the last change.

use covey_types::secret::SecretValue;

/// Separator of the two values; no value contains it.
const SEPARATOR: u8 = 0;

/// Current and previous value of a secret. Keeping the previous value allows undoing a change, for
/// example if a database still expects the old password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretValues {
    /// Current value, which programs get.
    pub present: SecretValue,
    /// Value before the last change, if it was kept.
    pub previous: Option<SecretValue>,
}

impl SecretValues {
    /// Returns the values after a change from `old` to `present`. The previous value is dropped if
    /// both together exceed [`SecretValue::MAX_LEN`], because they must fit into one gossip
    /// message.
    #[must_use]
    pub fn after(old: Option<Self>, present: SecretValue) -> Self {
        let previous = match old {
            // Setting the same value again is no change, so the older value is kept.
            Some(old) if old.present == present => old.previous,
            Some(old) => Some(old.present),
            None => None,
        };

        let room = SecretValue::MAX_LEN - present.reveal().len();
        Self { present, previous: previous.filter(|value| value.reveal().len() <= room) }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let present = self.present.reveal().as_bytes();
        match &self.previous {
            Some(previous) => [present, previous.reveal().as_bytes()].join(&SEPARATOR),
            None => present.to_vec(),
        }
    }

    pub(super) fn decode(mut bytes: Vec<u8>) -> Option<Self> {
        let mut previous = None;
        if let Some(end) = bytes.iter().position(|byte| *byte == SEPARATOR) {
            previous = decode_value(bytes.split_off(end + 1));
            bytes.truncate(end);
        }

        Some(Self { present: decode_value(bytes)?, previous })
    }
}

fn decode_value(bytes: Vec<u8>) -> Option<SecretValue> {
    let text = String::from_utf8(bytes).ok()?;
    SecretValue::new(text).ok()
}
