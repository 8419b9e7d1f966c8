//! Events with fields that this version does not know: stored and forwarded verbatim.
//!
//! Nodes of different versions share their events. If an older node parsed an event and encoded it
//! again, the new fields would be lost, so it keeps the original JSON text. The same mechanism
//! adds [`Repeats`] to an event of any kind.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use ts_rs::TS;

use super::{EventBody, EventKind};
use crate::{ids::Name, time::Wall};

/// Event of a later version, or with [`Repeats`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtendedPayload {
    /// Whole payload, as it was received.
    text: EventBody,
    /// Part that this version understands; `None` if it cannot parse the payload.
    known: Option<Box<EventKind>>,
}

/// Repeat count of an event that stands for several occurrences, which differ only in their agent
/// and measurements.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Repeats {
    /// Number of occurrences; a crash of the node may lose some.
    pub times: u64,
    /// Time of the first occurrence.
    pub since: Wall,
    /// Affected agents, if several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<Name>,
}

/// Payload with its repeats, as one JSON object.
#[derive(Serialize)]
struct Repeated<'a> {
    #[serde(flatten)]
    payload: &'a EventKind,
    #[serde(flatten)]
    repeats: &'a Repeats,
}

impl ExtendedPayload {
    /// Parses the text of a payload; `known` is the part that this version understands.
    pub(super) fn read(text: &str, known: Option<EventKind>) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Kind {
            #[serde(rename = "kind")]
            _kind: String,
        }

        // Only validates that the text has a `kind`.
        let Kind { .. } = serde_json::from_str(text)?;

        let text = EventBody::deserialize_verbatim(&mut serde_json::Deserializer::from_str(text))?;
        Ok(Self { text, known: known.map(Box::new) })
    }

    /// Returns the JSON text.
    #[must_use]
    pub fn text(&self) -> &str {
        self.text.as_str()
    }
}

impl EventKind {
    /// Returns the part of the payload that this version understands: the plain variant inside an
    /// extended event if there is one, and otherwise `self`.
    #[must_use]
    pub fn base_kind(&self) -> &Self {
        match self {
            Self::Extended(ExtendedPayload { known: Some(known), .. }) => known,
            _ => self,
        }
    }

    /// Returns the number of occurrences, if the event stands for several.
    #[must_use]
    pub fn repeats(&self) -> Option<Repeats> {
        serde_json::from_str(self.extended()?.text()).ok()
    }

    /// Returns the payload with these repeats.
    #[must_use]
    pub fn repeated(self, repeats: &Repeats) -> Self {
        // The variants have no fields for repeats, so we add them to the JSON text and keep that
        // text, just as for the unknown fields of a later version.
        let text = serde_json::to_string(&Repeated { payload: &self, repeats }).unwrap_or_default();
        match ExtendedPayload::read(&text, Some(self.clone())) {
            Ok(extended) => Self::Extended(extended),
            Err(_) => self,
        }
    }

    fn extended(&self) -> Option<&ExtendedPayload> {
        if let Self::Extended(extended) = self {
            Some(extended)
        } else {
            None
        }
    }

    /// Returns `true` if `text`, the JSON from which this payload was parsed, has no field that the
    /// parsing dropped.
    pub(super) fn is_all_of(&self, text: &str) -> bool {
        let reencoded_text = serde_json::to_string(self).unwrap_or_default();
        if reencoded_text == text {
            return true;
        }

        // The texts may also differ in the order of fields, or in fields with default values.
        let original: Value = serde_json::from_str(text).unwrap_or_default();
        let reencoded: Value = serde_json::from_str(&reencoded_text).unwrap_or_default();
        !has_additional_field(&original, &reencoded)
    }
}

/// Returns `true` if `original` has a field that `reencoded` lacks.
fn has_additional_field(original: &Value, reencoded: &Value) -> bool {
    match (original, reencoded) {
        (Value::Object(fields), Value::Object(kept_fields)) => {
            fields.iter().any(|(name, value)| match kept_fields.get(name) {
                Some(kept) => has_additional_field(value, kept),
                None => !value.is_null(),
            })
        }
        (Value::Array(items), Value::Array(kept_items)) => items
            .iter()
            .zip(kept_items)
            .any(|(item, kept)| has_additional_field(item, kept)),
        _ => false,
    }
}

impl Serialize for EventKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some(extended) = self.extended() {
            return extended.text.serialize(serializer);
        }

        // This is no recursion: `#[serde(remote = "Self")]` derives an inherent function.
        Self::serialize(self, serializer)
    }
}

/// Reads only payloads of this version; [`EventKind::from_json`] reads those of all versions.
impl<'de> Deserialize<'de> for EventKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // As above, this calls the derived inherent function.
        Self::deserialize(deserializer)
    }
}
