//! Events with fields that this version does not know: stored and forwarded verbatim.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use ts_rs::TS;

use super::{EventBody, EventKind};
use crate::{ids::Name, time::Wall};

/// Event of a later version, or with [`Repeats`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtendedFact {
    text: EventBody,
    known: Option<Box<EventKind>>,
}

/// Number of occurrences behind one event: they differ only in agent and measurements.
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
    fact: &'a EventKind,
    #[serde(flatten)]
    repeats: &'a Repeats,
}

impl ExtendedFact {
    /// Parses the text of a payload; `known` is the part that this version understands.
    pub(super) fn read(text: &str, known: Option<EventKind>) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Kind {
            #[serde(rename = "kind")]
            _kind: String,
        }
        let Kind { .. } = serde_json::from_str(text)?;
        let text = EventBody::as_written(&mut serde_json::Deserializer::from_str(text))?;
        Ok(Self { text, known: known.map(Box::new) })
    }

    /// Returns the JSON text.
    #[must_use]
    pub fn text(&self) -> &str {
        self.text.as_str()
    }
}

impl EventKind {
    /// Returns the payload as far as this version knows its kind.
    #[must_use]
    pub fn known(&self) -> &Self {
        self.extended().and_then(|kind| kind.known.as_deref()).unwrap_or(self)
    }

    /// Returns the number of occurrences, if the event stands for several.
    #[must_use]
    pub fn repeats(&self) -> Option<Repeats> {
        serde_json::from_str(self.extended()?.text()).ok()
    }

    /// Returns the payload with these repeats.
    #[must_use]
    pub fn repeated(self, repeats: &Repeats) -> Self {
        let text = serde_json::to_string(&Repeated { fact: &self, repeats }).unwrap_or_default();
        ExtendedFact::read(&text, Some(self.clone())).map_or(self, Self::Extended)
    }

    fn extended(&self) -> Option<&ExtendedFact> {
        if let Self::Extended(kind) = self { Some(kind) } else { None }
    }

    /// Returns `true` if `text`, the JSON source of this payload, has no further fields.
    pub(super) fn is_all_of(&self, text: &str) -> bool {
        let ours = serde_json::to_string(self).unwrap_or_default();
        let value = |text| serde_json::from_str::<Value>(text).unwrap_or_default();
        ours == text || !has_additional_field(&value(text), &value(&ours))
    }
}

/// Returns `true` if `there` has a field that `here` lacks.
fn has_additional_field(there: &Value, here: &Value) -> bool {
    match (there, here) {
        (Value::Object(there), Value::Object(here)) => there.iter().any(|(name, value)| {
            here.get(name).map_or(!value.is_null(), |here| has_additional_field(value, here))
        }),
        (Value::Array(there), Value::Array(here)) => {
            there.iter().zip(here).any(|(there, here)| has_additional_field(there, here))
        }
        (_, _) => false,
    }
}

impl Serialize for EventKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some(kind) = self.extended() {
            return kind.text.serialize(serializer);
        }
        Self::serialize(self, serializer)
    }
}

/// Reads only payloads of this version; [`EventKind::from_json`] reads those of all versions.
impl<'de> Deserialize<'de> for EventKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize(deserializer)
    }
}
