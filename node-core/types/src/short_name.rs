//! Short names that implement `Copy`, used as keys of reported metrics and of alert rules.

use std::{fmt, str::FromStr};

/// Maximum length in bytes, as for the names of ports.
const MAX_LEN: usize = 32;

/// Name of 1 to 32 lower-case letters, digits and hyphens, stored inline.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShortName([u8; MAX_LEN]);

/// Error: the text is no short name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected 1 to {} of a-z, 0-9 and '-'", MAX_LEN)]
pub struct ShortNameError;

impl ShortName {
    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        let end = self.0.iter().position(|byte| *byte == 0).unwrap_or(MAX_LEN);
        self.0.get(..end).and_then(|text| str::from_utf8(text).ok()).unwrap_or_default()
    }
}

impl FromStr for ShortName {
    type Err = ShortNameError;

    fn from_str(text: &str) -> Result<Self, ShortNameError> {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
        if !(1..=MAX_LEN).contains(&text.len()) || !text.bytes().all(is_allowed) {
            return Err(ShortNameError);
        }
        let mut bytes = [0; MAX_LEN];
        bytes.iter_mut().zip(text.bytes()).for_each(|(to, from)| *to = from);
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
