//! Metadata of names: fields with one or several values.
//!
//! A node that registers a name can attach metadata to it, and the name registry indexes the fields
//! so that names can be found by them. Metadata is gossiped to every node, so its size is limited.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Fields by name.
pub type Metadata = BTreeMap<String, MetadataValues>;

/// Maximum number of fields of one name; each is an index entry.
const MAX_FIELDS: usize = 32;
/// Maximum length of a field name in bytes.
const MAX_FIELD_LEN: usize = 64;
/// Maximum size of all fields and values of one name in bytes; far below the size of a gossip
/// message.
const MAX_SIZE: usize = 4_096;

/// Validates `metadata` against the limits, which exist because every node stores the metadata.
///
/// # Errors
///
/// The first limit that `metadata` exceeds.
pub fn check(metadata: &Metadata) -> Result<(), MetadataError> {
    if metadata.len() > MAX_FIELDS {
        return Err(MetadataError::TooManyFields { count: metadata.len(), max: MAX_FIELDS });
    }

    for field in metadata.keys() {
        if field.is_empty() || field.len() > MAX_FIELD_LEN || field.chars().any(char::is_control) {
            return Err(MetadataError::Field { field: field.clone() });
        }
    }

    let size = size_of(metadata);
    if size > MAX_SIZE {
        return Err(MetadataError::TooBig { size, max: MAX_SIZE });
    }

    Ok(())
}

/// Returns the size of all fields and values in bytes.
#[must_use]
pub fn size_of(metadata: &Metadata) -> usize {
    let mut size = 0;
    for (field, MetadataValues(values)) in metadata {
        size += field.len();
        size += values.iter().map(String::len).sum::<usize>();
    }
    size
}

/// Values of a field; in JSON a single value is a string, any other number of values a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MetadataValues(pub Vec<String>);

impl From<&str> for MetadataValues {
    fn from(value: &str) -> Self {
        Self(vec![value.to_owned()])
    }
}

impl From<String> for MetadataValues {
    fn from(value: String) -> Self {
        Self(vec![value])
    }
}

impl Serialize for MetadataValues {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [value] if serializer.is_human_readable() => serializer.serialize_str(value),
            values => values.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for MetadataValues {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Either {
            One(String),
            Many(Vec<String>),
        }

        // The wire format cannot tell a string from a list, so it always holds a list.
        if !deserializer.is_human_readable() {
            return Vec::deserialize(deserializer).map(Self);
        }

        Ok(match Either::deserialize(deserializer)? {
            Either::One(value) => Self(vec![value]),
            Either::Many(values) => Self(values),
        })
    }
}

/// Error of metadata.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataError {
    /// Use fewer fields.
    #[error("{count} fields are more than {max}")]
    TooManyFields {
        count: usize,
        /// Maximum number of fields.
        max: usize,
    },
    /// Use a field name of 1 to 64 bytes without control characters.
    #[error("a field cannot be called {field:?}")]
    Field { field: String },
    /// Shorten the metadata: every node stores it.
    #[error("{size} bytes are more than {max}")]
    TooBig {
        /// Size of all fields and values in bytes.
        size: usize,
        /// Maximum size in bytes.
        max: usize,
    },
}
