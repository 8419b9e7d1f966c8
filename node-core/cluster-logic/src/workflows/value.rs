//! JSON values of workflows.
//!
//! Steps pass their results on as JSON. A reference selects a part of such a result by its path,
//! and inserts it into a later step, either as JSON or as plain text.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;
use serde_json::{Value, value::RawValue};

/// JSON value that keeps numbers exactly as they were written.
///
/// Every node fills results into later steps on its own, and all nodes must end up with the same
/// text. `serde_json::Value` would parse and reprint each number, and nodes built with different
/// versions of that library might print it differently.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(super) enum ExactValue {
    Null,
    /// Number or boolean, as written.
    Literal(Box<RawValue>),
    Text(String),
    List(Vec<Self>),
    Object(BTreeMap<String, Self>),
}

impl ExactValue {
    /// Parses a JSON text.
    pub(super) fn parse(text: &str) -> serde_json::Result<Self> {
        // We discard this result. Parsing it validates the text, and rejects values that are nested
        // deeply enough to overflow the stack in `parse_nested`.
        serde_json::from_str::<Value>(text)?;
        Self::parse_nested(text)
    }

    /// Parses a text that is known to be valid JSON, so that its first byte tells its type.
    fn parse_nested(text: &str) -> serde_json::Result<Self> {
        match text.trim_start().bytes().next() {
            Some(b'n') => Ok(Self::Null),
            Some(b'"') => Ok(Self::Text(serde_json::from_str(text)?)),
            Some(b'[') => {
                let raw_items: Vec<&RawValue> = serde_json::from_str(text)?;

                let mut items = Vec::new();
                for raw in raw_items {
                    items.push(Self::parse_nested(raw.get())?);
                }
                Ok(Self::List(items))
            }
            Some(b'{') => {
                let raw_fields: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;

                let mut fields = BTreeMap::new();
                for (name, raw) in raw_fields {
                    fields.insert(name, Self::parse_nested(raw.get())?);
                }
                Ok(Self::Object(fields))
            }
            _ => Ok(Self::Literal(serde_json::from_str(text)?)),
        }
    }

    /// Returns the value as plain text. A list becomes one line per element, and an object JSON.
    pub(super) fn to_text(&self) -> String {
        match self {
            Self::Null => String::new(),
            Self::Text(text) => text.clone(),
            Self::List(items) => items.iter().map(Self::to_text).collect::<Vec<_>>().join("\n"),
            Self::Literal(_) | Self::Object(_) => self.to_string(),
        }
    }

    /// Returns the part at a path such as `files.0.name`; `None` if there is none.
    pub(super) fn part(&self, path: &str) -> Option<&Self> {
        let mut value = self;
        for segment in path.split('.').filter(|segment| !segment.is_empty()) {
            value = match value {
                Self::List(items) => {
                    let index: usize = segment.parse().ok()?;
                    items.get(index)?
                }
                Self::Object(fields) => fields.get(segment)?,
                Self::Null | Self::Literal(_) | Self::Text(_) => return None,
            };
        }

        Some(value)
    }
}

/// Writes the value as JSON.
impl fmt::Display for ExactValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let json = serde_json::to_string(self).map_err(|_impossible| fmt::Error)?;
        f.write_str(&json)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_their_texts() {
        let text = r#"{ "b": [1.10, 1E2], "a": {"n": 12345678901234567890123} }"#;

        let value = ExactValue::parse(text).unwrap();

        assert_eq!(value.to_string(), r#"{"a":{"n":12345678901234567890123},"b":[1.10,1E2]}"#);
        assert_eq!(value.part("b.0").unwrap().to_text(), "1.10");
        assert!(value.part("b.2").is_none());
        assert!(ExactValue::parse(&"[".repeat(100_000)).is_err());
    }
}
