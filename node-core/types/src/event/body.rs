//! Body of an application event, kept as JSON text.
//!
//! Covey does not interpret the body. On the way to the disks of all members the event is passed
//! on, sent and stored several times: text is copied, without parsing.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::{
    Map, Value,
    value::{RawValue, to_raw_value},
};

use super::AppEvent;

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
        let mut depth = 0_usize;
        let mut deepest = 0;
        let mut quoted = false;
        let mut escaped = false;
        for byte in self.as_str().bytes() {
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = true,
                b'"' => quoted = !quoted,
                b'{' | b'[' if !quoted => {
                    depth += 1;
                    deepest = deepest.max(depth);
                }
                b'}' | b']' if !quoted => depth = depth.saturating_sub(1),
                _ => {}
            }
        }
        deepest.saturating_sub(1)
    }

    /// Reads an object verbatim from a complete text: values inside an internally tagged enum are
    /// already parsed.
    pub(super) fn as_written<'de, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let body = Self(Box::deserialize(from)?);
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
