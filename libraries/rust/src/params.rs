//! Reads the parameters of a method, and describes them for the form in Covey's window.
//!
//! The description is found by offering sample values to the type's `Deserialize`, so that a method
//! needs no second derive. A field that accepts no sample is described without a type.

use serde::{
    Deserializer,
    de::{self, DeserializeOwned, Visitor},
    forward_to_deserialize_any,
};
use serde_json::{Map, Value, json};

use crate::error::{Error, INVALID_PARAMS, Result};

/// Reads the parameters of a call. No parameters and an empty object are equivalent.
pub(crate) fn parse<P: DeserializeOwned>(params: &Value) -> Result<P> {
    // Serde would ignore a misspelt name, and use the default.
    if let Some(fields) = field_names::<P>()
        && let Some(given) = params.as_object()
        && let Some(unknown) = given.keys().find(|name| !fields.contains(&name.as_str()))
    {
        let message = format!("unknown parameter `{unknown}`; the method takes {fields:?}");
        return Err(Error::callers_mistake(INVALID_PARAMS, message));
    }

    let empty = json!({});
    let params = if params.is_null() { &empty } else { params };
    if *params == empty
        && let Ok(nothing) = P::deserialize(Value::Null)
    {
        return Ok(nothing);
    }

    serde_path_to_error::deserialize(params).map_err(|error| {
        Error::callers_mistake(INVALID_PARAMS, format!("invalid parameters: {error}"))
    })
}

/// Returns the JSON Schema of a struct or of `()`, and `null` for other types. The result is text,
/// because a `Value` would sort the fields.
pub(crate) fn schema<P: DeserializeOwned>() -> String {
    let Some(fields) = field_names::<P>() else {
        return "null".to_owned();
    };

    let mut properties = Vec::new();
    let mut samples = Map::new();
    for &field in fields {
        let (schema, sample) = probe::<P>(field);
        properties.push(format!("{}:{schema}", json!(field)));
        samples.insert(field.to_owned(), sample);
    }

    // Serde reports one missing field at a time.
    let mut required = Vec::new();
    let mut given = Map::new();
    while let Some(complaint) = complaint::<P>(&json!(given))
        && let Some(field) = complaint.strip_prefix("missing field ")
        && let Some((field, sample)) = samples.remove_entry(field.trim_matches('`'))
    {
        required.push(field.clone());
        given.insert(field, sample);
    }

    let (properties, required) = (properties.join(","), json!(required));
    format!(r#"{{"type":"object","properties":{{{properties}}},"required":{required}}}"#)
}

/// Returns the schema of a field, and a value that the field accepts.
fn probe<P: DeserializeOwned>(field: &str) -> (Value, Value) {
    // A float also accepts an integer, and a struct may accept an array, hence the order.
    let mut samples = vec![
        ("boolean", json!(true)),
        ("number", json!(0.5)),
        ("integer", json!(1)),
        ("string", json!("a")),
        ("object", json!({})),
        ("array", json!([])),
    ];
    samples.retain(|(_, sample)| {
        complaint::<P>(&json!({ field: sample }))
            .is_none_or(|text| text.starts_with("missing field"))
    });

    match samples.as_slice() {
        [(kind, sample)]
        | [(kind @ "number", sample), ("integer", _)]
        | [(kind @ "object", sample), ("array", _)] => (json!({ "type": kind }), sample.clone()),
        [(_, sample), ..] => (json!({}), sample.clone()),
        [] => (json!({}), Value::Null),
    }
}

/// Returns the reason why `P` rejects `params`.
fn complaint<P: DeserializeOwned>(params: &Value) -> Option<String> {
    P::deserialize(params).err().map(|error| error.to_string())
}

type FieldNames = &'static [&'static str];

/// Returns the fields of a struct or of `()`; `None` for other types.
fn field_names<P: DeserializeOwned>() -> Option<FieldNames> {
    let mut names = None;
    let _always_fails = P::deserialize(FieldRecorder(&mut names));
    names
}

/// Deserializer without data, which records the fields that a type asks for.
struct FieldRecorder<'a>(&'a mut Option<FieldNames>);

type Recorded<T> = std::result::Result<T, de::value::Error>;

impl<'de> Deserializer<'de> for FieldRecorder<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Recorded<V::Value> {
        Err(de::Error::custom("no data"))
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Recorded<V::Value> {
        self.deserialize_struct("()", &[], visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: FieldNames,
        visitor: V,
    ) -> Recorded<V::Value> {
        *self.0 = Some(fields);
        self.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_has_the_fields_in_order_with_their_types() {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Order {
            seats: u32,
            name: Option<String>,
            #[serde(default)]
            tip: f64,
            extra: Value,
        }

        assert_eq!(
            schema::<Order>(),
            concat!(
                r#"{"type":"object","properties":{"seats":{"type":"integer"},"#,
                r#""name":{"type":"string"},"tip":{"type":"number"},"extra":{}},"#,
                r#""required":["seats","extra"]}"#
            )
        );
        assert_eq!(schema::<()>(), r#"{"type":"object","properties":{},"required":[]}"#);
        assert_eq!(schema::<Value>(), "null");
    }
}
