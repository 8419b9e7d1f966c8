//! Texts of limited length, for events and statuses.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Value, or the beginning of a long value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(type = "string")]
pub struct Excerpt(String);

impl Excerpt {
    /// Maximum length in bytes. The limit is a line or two, because every node retains each event
    /// for a month.
    pub const MAX_LEN: usize = 256;

    /// Returns the value, or its beginning with an ellipsis, without terminal control sequences.
    #[must_use]
    pub fn new(value: &str) -> Self {
        let value = crate::ansi::strip(value);
        if value.len() <= Self::MAX_LEN {
            return Self(value.into_owned());
        }

        let ellipsis = '…';
        let end = value.floor_char_boundary(Self::MAX_LEN - ellipsis.len_utf8());
        let mut text = value.get(..end).unwrap_or_default().to_owned();
        text.push(ellipsis);
        Self(text)
    }

    /// Returns the text form.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<Excerpt> for String {
    fn from(excerpt: Excerpt) -> Self {
        excerpt.0
    }
}
