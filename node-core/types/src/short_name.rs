//! Short names that implement `Copy`, used as keys of reported metrics and of alert rules.

use std::{fmt, str::FromStr};

/// Maximum length in bytes, as for the names of ports.
const MAX_LEN: usize = 32;

/// Name of 1 to 32 lower-case letters, digits and hyphens, stored inline.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShortName([u8; MAX_LEN]);

/// Error: the text is not a valid short name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected 1 to {} characters from a-z, 0-9 and '-'", MAX_LEN)]
pub struct ShortNameError;

impl ShortName {
    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        // A shorter name is padded with zeros. Parsing admits only ASCII, so nothing here can fail.
        let len = self.0.iter().position(|byte| *byte == 0).unwrap_or(MAX_LEN);
        let bytes = self.0.get(..len).unwrap_or_default();
        str::from_utf8(bytes).unwrap_or_default()
    }
}

impl FromStr for ShortName {
    type Err = ShortNameError;

    fn from_str(text: &str) -> Result<Self, ShortNameError> {
        if text.is_empty() || text.len() > MAX_LEN {
            return Err(ShortNameError);
        }
        if !text
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        {
            return Err(ShortNameError);
        }

        let mut bytes = [0; MAX_LEN];
        for (slot, byte) in bytes.iter_mut().zip(text.bytes()) {
            *slot = byte;
        }
        Ok(Self(bytes))
    }
}

impl fmt::Display for ShortName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for ShortName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

crate::serde_text!(ShortName);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_round_trips_and_sorts_like_its_text() {
        let longest = "x".repeat(MAX_LEN);
        let names = ["queue", "queue-2", "queues", &longest];

        let parsed_names = names.map(|text| text.parse::<ShortName>().unwrap());

        assert_eq!(parsed_names.map(|name| name.to_string()), names);
        assert!(parsed_names.is_sorted());
        for invalid_text in ["", "Queue", "a b", "a_b", &format!("{longest}x")] {
            assert_eq!(invalid_text.parse::<ShortName>(), Err(ShortNameError), "{invalid_text}");
        }
    }
}
