//! JSON values of workflows.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;
use serde_json::{Value, value::RawValue};

/// JSON value that keeps the texts of its numbers.
///
/// Every node derives the texts of later steps from the log, and another version of `serde_json` may
/// print a number differently.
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
        // Rejects values that are nested too deeply for the recursion below.
        serde_json::from_str::<Value>(text)?;
        Self::parse_nested(text)
    }

    fn parse_nested(text: &str) -> serde_json::Result<Self> {
        Ok(match text.trim_start().bytes().next() {
            Some(b'n') => Self::Null,
            Some(b'"') => Self::Text(serde_json::from_str(text)?),
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                let items = items.into_iter().map(|item| Self::parse_nested(item.get()));
                Self::List(items.collect::<serde_json::Result<_>>()?)
            }
            Some(b'{') => {
                let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;
                let fields = fields.into_iter();
                let fields =
                    fields.map(|(name, field)| Ok((name, Self::parse_nested(field.get())?)));
                Self::Object(fields.collect::<serde_json::Result<_>>()?)
            }
            Some(_) | None => Self::Literal(serde_json::from_str(text)?),
        })
    }

    /// Returns the value as text: a list as its lines, and an object as JSON.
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
        let mut fields = path.split('.').filter(|field| !field.is_empty());
        fields.try_fold(self, |value, field| match value {
            Self::List(items) => items.get(field.parse::<usize>().ok()?),
            Self::Object(fields) => fields.get(field),
            Self::Null | Self::Literal(_) | Self::Text(_) => None,
        })
    }
}

/// Writes the value as JSON.
impl fmt::Display for ExactValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_impossible| fmt::Error)?)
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
