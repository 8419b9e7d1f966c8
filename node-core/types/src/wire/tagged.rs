//! Enums with an internal tag in JSON, which the wire format cannot express.
//!
//! An enum with `#[serde(tag = "…")]` needs a self-describing format, so such values are sent and
//! stored as JSON text. That suits them anyway: specifications and events are kept across upgrades
//! of Covey, and JSON stays readable when a later version adds fields.

use serde::{Deserialize as _, Deserializer, Serialize, Serializer, de::DeserializeOwned};

/// Serialises `value` as is for human-readable formats, and as JSON text on the wire.
///
/// # Errors
///
/// Same as the serialiser.
pub fn serialize<T: Serialize, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    use serde::ser::Error as _;

    if serializer.is_human_readable() {
        return value.serialize(serializer);
    }

    let text = serde_json::to_string(value).map_err(S::Error::custom)?;
    serializer.serialize_str(&text)
}

/// Deserialises the output of [`serialize`].
///
/// # Errors
///
/// Same as the deserialiser; also if the text is not the JSON of a `T`.
pub fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    use serde::de::Error as _;

    if deserializer.is_human_readable() {
        return T::deserialize(deserializer);
    }

    let text = String::deserialize(deserializer)?;
    serde_json::from_str(&text).map_err(D::Error::custom)
}
