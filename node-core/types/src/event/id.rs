//! Identifiers of events and event types.

use std::{fmt, str::FromStr, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use crate::ids::{NodeId, checked_text};

/// Type of an application event: words separated by dots, the most general first, as in
/// `shop.order.paid`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct EventType(Arc<str>);

/// Identifies an event in the cluster by origin and number; written `origin/seq`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventId {
    pub origin: NodeId,
    /// Number among the events of that node.
    pub seq: u64,
}

/// Error: the text is no event type, or no event id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EventNameError {
    /// An event type consists of at least two words of `a-z 0-9 _ -`, separated by dots, with at
    /// most 64 bytes.
    #[error("expected words of a-z, 0-9, '_' or '-' with dots between them, as in shop.order")]
    NotAType,
    /// An event id consists of 64 hexadecimal digits, a slash and a number.
    #[error("expected a node's id, a slash and a number")]
    NotAnEvent,
}

impl EventType {
    /// Maximum length in bytes.
    pub const MAX_LEN: usize = 64;

    /// Parses an event type. The kinds of Covey's own events contain no dot, so the two never
    /// collide.
    ///
    /// # Errors
    ///
    /// [`EventNameError::NotAType`] if `text` is invalid.
    pub fn new(text: &str) -> Result<Self, EventNameError> {
        let is_valid =
            text.len() <= Self::MAX_LEN && text.contains('.') && text.split('.').all(is_word);
        if is_valid {
            Ok(Self(text.into()))
        } else {
            Err(EventNameError::NotAType)
        }
    }
}

fn is_word(word: &str) -> bool {
    !word.is_empty()
        && word
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "_-".contains(c))
}

checked_text!(EventType, EventNameError);

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.origin, self.seq)
    }
}

impl fmt::Debug for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}/{}", self.origin, self.seq)
    }
}

impl FromStr for EventId {
    type Err = EventNameError;

    fn from_str(text: &str) -> Result<Self, EventNameError> {
        let (origin, seq) = text.split_once('/').ok_or(EventNameError::NotAnEvent)?;

        match (origin.parse(), seq.parse()) {
            (Ok(origin), Ok(seq)) => Ok(Self { origin, seq }),
            _ => Err(EventNameError::NotAnEvent),
        }
    }
}

crate::serde_text!(EventId);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_words_with_dots_between_them() {
        for good in ["a.b", "shop.order_2.paid-late"] {
            assert!(EventType::new(good).is_ok(), "{good}");
        }
        for bad in ["", "agent_started", "a..b", ".a", "a.", "A.b", "a b.c", &"a.".repeat(40)] {
            assert!(EventType::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn event_id_round_trips() {
        let id = EventId { origin: NodeId([9; 32]), seq: 12 };

        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!("12".parse::<EventId>(), Err(EventNameError::NotAnEvent));
    }
}
