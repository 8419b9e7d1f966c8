//! Validation of task results.
//!
//! The submitter of a task may attach a JSON Schema that the agent's answer has to match. Schemas
//! are untrusted input, so features that could keep a node busy indefinitely are ruled out.

use jsonschema::{PatternOptions, Validator};
use serde_json::Value;

/// Compiled JSON Schema for task results.
///
/// References are rejected, so the validation time grows only with the size of the schema and the
/// result. Branching references could exceed any timeout, and circular references never end.
#[derive(Debug)]
pub(crate) struct SchemaValidator(Validator);

impl SchemaValidator {
    /// Compiles a schema.
    ///
    /// # Errors
    ///
    /// A description of the invalid schema.
    pub(crate) fn new(schema: &Value) -> Result<Self, String> {
        if let Some(reference) = find_reference(schema) {
            return Err(format!("it refers to something, by {reference}"));
        }

        // The submitter supplies the patterns, so matching must take linear time.
        jsonschema::options()
            .with_pattern_options(PatternOptions::regex())
            .build(schema)
            .map(Self)
            .map_err(|error| error.to_string())
    }

    /// Validates a result in JSON.
    ///
    /// # Errors
    ///
    /// A description of the mismatch.
    pub(crate) fn validate(&self, json: &str) -> Result<(), String> {
        let json: Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
        self.0.validate(&json).map_err(|error| error.to_string())
    }
}

/// Returns the first reference keyword in a schema.
fn find_reference(schema: &Value) -> Option<&'static str> {
    const REFERENCES: [&str; 3] = ["$ref", "$dynamicRef", "$recursiveRef"];

    match schema {
        Value::Object(fields) => REFERENCES
            .into_iter()
            .find(|reference| fields.contains_key(*reference))
            .or_else(|| fields.values().find_map(find_reference)),
        Value::Array(parts) => parts.iter().find_map(find_reference),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn schema_check_passes_or_reports_the_reason() {
        let validator =
            SchemaValidator::new(&json!({ "properties": { "page": { "const": 7 } } })).unwrap();

        assert_eq!(validator.validate(r#"{"page": 7}"#), Ok(()));
        let reason = validator.validate(r#"{"page": 8}"#).unwrap_err();
        assert!(reason.contains('7'), "{reason}");
        assert!(validator.validate("no json").is_err());
    }

    #[test]
    fn invalid_schema_is_refused() {
        for schema in [
            json!({ "type": "nothing" }),
            json!({ "pattern": "(" }),
            json!({ "$ref": "http://example.com/schema" }),
            json!({ "$ref": "file:///etc/passwd" }),
            json!({ "allOf": [{ "$ref": "#" }] }),
            json!({ "properties": { "next": { "$dynamicRef": "#node" } } }),
            json!(7),
        ] {
            assert!(SchemaValidator::new(&schema).is_err(), "{schema}");
        }
    }
}
