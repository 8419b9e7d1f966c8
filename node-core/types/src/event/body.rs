//! Body of an application event, kept as JSON text.
//!
//! Covey does not interpret the body. An event is forwarded and stored several times on its way to
//! all members, and keeping the body as text avoids parsing it at each step.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::{
    Map, Value,
    value::{RawValue, to_raw_value},
};

use super::AppEvent;
use crate::json;

/// JSON object as text.
#[derive(Clone)]
pub struct EventBody(Box<RawValue>);

impl EventBody {
    /// Returns the text form.
    #[must_use]
    pub fn as_str(&self) -> &str {
        self.0.get()
    }

    /// Returns the nesting depth of the values.
    pub(super) fn depth(&self) -> usize {
        // The braces of the body itself do not count.
        json::text_depth(self.as_str().as_bytes()).saturating_sub(1)
    }

    /// Deserializes an object verbatim. The deserializer must read directly from JSON text, so this
    /// does not work inside an internally tagged enum, whose values are already parsed.
    pub(super) fn deserialize_verbatim<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Self, D::Error> {
        let body = Self(Box::deserialize(deserializer)?);

        if !body.as_str().starts_with('{') {
            return Err(D::Error::custom("the body of an event is an object"));
        }
        if body.depth() > AppEvent::MAX_DEPTH {
            return Err(D::Error::custom("the body of an event nests too deep"));
        }

        Ok(body)
    }
}

impl Default for EventBody {
    fn default() -> Self {
        Map::new().into()
    }
}

impl From<Map<String, Value>> for EventBody {
    #[expect(clippy::expect_used, reason = "a map from text to JSON is JSON")]
    fn from(fields: Map<String, Value>) -> Self {
        Self(to_raw_value(&fields).expect("JSON is expressible"))
    }
}

impl PartialEq for EventBody {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for EventBody {}

impl fmt::Debug for EventBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Display for EventBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for EventBody {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for EventBody {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Map::deserialize(deserializer).map(Self::from)
    }
}
