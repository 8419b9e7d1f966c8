//! Plaintext of a secret: its value, and the value before the last change.

use covey_types::secret::SecretValue;

/// Separator of the two values; no value contains it.
const SEPARATOR: u8 = 0;

/// Value of a secret, with the way back. A database may still expect the previous password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretValues {
    /// Value that programs get.
    pub present: SecretValue,
    /// Value before the last change, if it was kept.
    pub previous: Option<SecretValue>,
}

impl SecretValues {
    /// Returns the values after a change from `old` to `present`. The previous value is dropped if
    /// both together exceed [`SecretValue::MAX_LEN`], because a secret must fit into one push.
    #[must_use]
    pub fn after(old: Option<Self>, present: SecretValue) -> Self {
        let room = SecretValue::MAX_LEN - present.reveal().len();
        let previous = old
            .and_then(|old| if old.present == present { old.previous } else { Some(old.present) });
        Self { present, previous: previous.filter(|value| value.reveal().len() <= room) }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let values = std::iter::once(&self.present).chain(&self.previous);
        values.map(|value| value.reveal().as_bytes()).collect::<Vec<_>>().join(&SEPARATOR)
    }

    pub(super) fn decode(mut bytes: Vec<u8>) -> Option<Self> {
        let value = |bytes| SecretValue::new(String::from_utf8(bytes).ok()?).ok();
        let mut previous = None;
        if let Some(end) = bytes.iter().position(|byte| *byte == SEPARATOR) {
            previous = value(bytes.split_off(end + 1));
            bytes.truncate(end);
        }
        Some(Self { present: value(bytes)?, previous })
    }
}
