//! Validation of the answers to a form.
//!
//! A form is described by a small part of JSON Schema: one object whose properties are texts,
//! numbers or booleans. Any other rule is refused when the question is asked, because the asker
//! would rely on a rule that nobody checks.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

/// Keywords that describe a value, and do not restrict it.
const ANNOTATIONS: [&str; 6] = ["$schema", "default", "description", "examples", "format", "title"];

/// Fields that a person fills in.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Form {
    #[serde(rename = "type")]
    kind: Option<String>,
    properties: BTreeMap<String, FormField>,
    #[serde(default)]
    required: Vec<String>,
    additional_properties: Option<bool>,
    #[serde(flatten)]
    other_keywords: Map<String, Value>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct FormField {
    #[serde(rename = "type")]
    kind: FormFieldKind,
    #[serde(rename = "enum")]
    choices: Option<Vec<Value>>,
    minimum: Option<f64>,
    maximum: Option<f64>,
    min_length: Option<usize>,
    max_length: Option<usize>,
    #[serde(flatten)]
    other_keywords: Map<String, Value>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum FormFieldKind {
    Boolean,
    Integer,
    Number,
    String,
}

impl Form {
    /// Reads a JSON Schema. The error says what a form cannot show or check.
    pub(crate) fn parse(schema: &Value) -> Result<Self, String> {
        // The errors of serde don't say which field is at fault.
        for (name, field) in schema
            .get("properties")
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
        {
            if let Err(error) = FormField::deserialize(field) {
                return Err(format!("a form cannot show the field `{name}`: {error}"));
            }
        }

        let form = Self::deserialize(schema)
            .map_err(|error| format!("the schema describes no form: {error}"))?;
        if form.kind.as_ref().is_some_and(|kind| kind != "object") {
            return Err("the schema describes no object with properties".to_owned());
        }

        let field_keywords = form.properties.values().flat_map(|field| field.other_keywords.keys());
        for keyword in form.other_keywords.keys().chain(field_keywords) {
            if !ANNOTATIONS.contains(&keyword.as_str()) {
                return Err(format!("a form cannot check `{keyword}`; remove it from the schema"));
            }
        }

        Ok(form)
    }

    /// Checks an answer. The error names the first field that does not fit.
    pub(crate) fn check(&self, answer: &Value) -> Result<(), String> {
        let values = answer
            .as_object()
            .ok_or("the answer to a form must be a JSON object")?;
        if let Some(name) = self.required.iter().find(|name| !values.contains_key(*name)) {
            return Err(format!("`{name}` is required"));
        }

        for (name, value) in values {
            if let Some(field) = self.properties.get(name) {
                field.check(value).map_err(|rule| format!("`{name}` must {rule}"))?;
            } else if self.additional_properties == Some(false) {
                return Err(format!("the form has no field `{name}`"));
            }
        }

        Ok(())
    }
}

impl FormField {
    /// Checks a value. The error completes the sentence "The value must …".
    fn check(&self, value: &Value) -> Result<(), String> {
        let (has_kind, kind) = match self.kind {
            FormFieldKind::Boolean => (value.is_boolean(), "true or false"),
            FormFieldKind::Integer => (value.is_i64() || value.is_u64(), "an integer"),
            FormFieldKind::Number => (value.is_number(), "a number"),
            FormFieldKind::String => (value.is_string(), "a text"),
        };
        if !has_kind {
            return Err(format!("be {kind}"));
        }

        if let Some(choices) = &self.choices
            && !choices.iter().any(|choice| is_same(choice, value))
        {
            return Err(format!("be one of {}", Value::from(choices.clone())));
        }

        if let Some(number) = value.as_f64() {
            if let Some(minimum) = self.minimum.filter(|minimum| number < *minimum) {
                return Err(format!("be at least {minimum}"));
            }
            if let Some(maximum) = self.maximum.filter(|maximum| number > *maximum) {
                return Err(format!("be at most {maximum}"));
            }
        }

        if let Some(text) = value.as_str() {
            let length = text.chars().count();
            if let Some(minimum) = self.min_length.filter(|minimum| length < *minimum) {
                return Err(format!("have a length of at least {minimum}"));
            }
            if let Some(maximum) = self.max_length.filter(|maximum| length > *maximum) {
                return Err(format!("have a length of at most {maximum}"));
            }
        }

        Ok(())
    }
}

/// Compares numbers by their value, because a browser sends the choice `1.0` as `1`.
fn is_same(choice: &Value, value: &Value) -> bool {
    choice == value || (choice.is_f64() && choice.as_f64() == value.as_f64())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn answer_must_follow_each_rule_of_its_form() {
        let schema = json!({
            "type": "object", "required": ["port"], "additionalProperties": false,
            "properties": {
                "port": { "type": "integer", "title": "Port", "minimum": 1, "maximum": 9 },
                "name": { "type": "string", "minLength": 1, "maxLength": 2 },
                "scale": { "type": "number", "enum": [0.5, 1.0] },
                "open": { "type": "boolean" },
            },
        });
        let form = Form::parse(&schema).unwrap();

        let valid_answer = json!({ "port": 9, "name": "äö", "scale": 1, "open": true });
        assert_eq!(form.check(&valid_answer), Ok(()));
        for (answer, cause) in [
            (json!(7), "object"),
            (json!({}), "`port` is required"),
            (json!({ "port": 1.5 }), "an integer"),
            (json!({ "port": 0 }), "at least 1"),
            (json!({ "port": 10 }), "at most 9"),
            (json!({ "port": 1, "name": "" }), "length of at least 1"),
            (json!({ "port": 1, "name": "abc" }), "length of at most 2"),
            (json!({ "port": 1, "scale": 2 }), "one of"),
            (json!({ "port": 1, "open": "yes" }), "true or false"),
            (json!({ "port": 1, "other": 1 }), "no field `other`"),
        ] {
            let reason = form.check(&answer).unwrap_err();
            assert!(reason.contains(cause), "{answer}: {reason}");
        }
    }

    #[test]
    fn rule_that_a_form_cannot_check_is_refused() {
        for schema in [
            json!(7),
            json!({ "type": "array", "properties": {} }),
            json!({ "properties": {}, "$ref": "file:///etc/passwd" }),
            json!({ "properties": { "a": { "type": "array" } } }),
            json!({ "properties": { "a": { "type": "string", "pattern": "a*" } } }),
        ] {
            assert!(Form::parse(&schema).is_err(), "{schema}");
        }
    }
}
