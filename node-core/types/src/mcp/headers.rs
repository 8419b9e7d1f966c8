//! HTTP headers that repeat parts of a request, for proxies that do not read its body (SEP-2243).
//!
//! Only requests of the stateless revision have these headers.

use serde_json::{Value, value::RawValue};

use super::Members;
use crate::agent::blob;

/// Code of the error for a request whose headers differ from its body.
pub const MISMATCH: i64 = -32_020;

/// Annotation in an argument's JSON Schema. Its value names the header that repeats the argument.
const HEADER_ANNOTATION: &str = "x-mcp-header";
/// Prefix of a header value in base64.
const BASE64_PREFIX: &str = "=?base64?";
/// Suffix of a header value in base64.
const BASE64_SUFFIX: &str = "?=";

/// Returns the headers that repeat parts of a request, as `(name, value)`. The values have not been
/// passed through [`encode`]. Given a tool's name, `schema` returns the JSON Schema of its
/// arguments.
#[must_use]
pub fn for_request(
    method: &str,
    params: &Members,
    schema: impl FnOnce(&str) -> Option<Box<RawValue>>,
) -> Vec<(String, String)> {
    let mut headers = vec![("mcp-method".to_owned(), method.to_owned())];

    let member = match method {
        "tools/call" | "prompts/get" => "name",
        "resources/read" => "uri",
        _ => return headers,
    };
    let Some(name) = scalar_text(&parse_member(params, member)) else {
        return headers;
    };
    headers.push(("mcp-name".to_owned(), name.clone()));

    // The schema of a tool can ask for some of the arguments to be repeated as well.
    if method == "tools/call"
        && let Some(raw_schema) = schema(&name)
        && let Ok(schema) = serde_json::from_str::<Value>(raw_schema.get())
    {
        add_arguments(&schema, &parse_member(params, "arguments"), &mut headers);
    }

    headers
}

/// Adds the arguments whose schema names a header.
fn add_arguments(schema: &Value, arguments: &Value, headers: &mut Vec<(String, String)>) {
    let Some(properties) = schema.get("properties").and_then(Value::as_object) else {
        return;
    };

    for (name, property) in properties {
        let Some(argument) = arguments.get(name) else { continue };

        if let Some(header) = property.get(HEADER_ANNOTATION).and_then(Value::as_str)
            && let Some(text) = scalar_text(argument)
        {
            headers.push((format!("mcp-param-{}", header.to_ascii_lowercase()), text));
        }

        // An argument that is an object may have annotated properties of its own.
        add_arguments(property, argument, headers);
    }
}

/// Parses a member; null if it is absent.
fn parse_member(params: &Members, name: &str) -> Value {
    let Some(value) = params.get(name) else {
        return Value::Null;
    };
    serde_json::from_str(value.get()).unwrap_or_default()
}

/// Returns a value as text; `None` for null, lists and objects, which no header repeats.
fn scalar_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Encodes a text as the value of a header, in base64 if it would not arrive unchanged otherwise.
#[must_use]
pub fn encode(text: &str) -> String {
    let is_printable_ascii = text.bytes().all(|byte| (0x20..0x7f).contains(&byte));
    let has_outer_spaces = text.trim() != text;
    let looks_encoded = text.starts_with(BASE64_PREFIX);
    if is_printable_ascii && !has_outer_spaces && !looks_encoded {
        return text.to_owned();
    }

    format!("{BASE64_PREFIX}{}{BASE64_SUFFIX}", blob::encode(text.as_bytes()))
}

/// Decodes the value of a header; `None` if its base64 is invalid.
#[must_use]
pub fn decode(value: &str) -> Option<String> {
    match value
        .strip_prefix(BASE64_PREFIX)
        .and_then(|value| value.strip_suffix(BASE64_SUFFIX))
    {
        Some(encoded) => String::from_utf8(blob::decode(encoded)?).ok(),
        None => Some(value.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_repeat_the_name_and_the_annotated_arguments() {
        let schema = r#"{"properties":{
            "region":{"type":"string","x-mcp-header":"Region"},
            "query":{"type":"string"},
            "page":{"properties":{"size":{"type":"integer","x-mcp-header":"Size"}}},
            "dry":{"type":"boolean","x-mcp-header":"Dry"}
        }}"#;
        let header_lines = |method: &str, params: &str| {
            let params = serde_json::from_str(params).unwrap();
            let schema = |_: &str| serde_json::from_str(schema).ok();
            let headers = for_request(method, &params, schema).into_iter();
            headers
                .map(|(name, value)| format!("{name}: {value}"))
                .collect::<Vec<_>>()
        };

        let arguments = r#"{"region":"eu","query":"a","page":{"size":20},"dry":null}"#;
        let mut call =
            header_lines("tools/call", &format!(r#"{{"name":"a","arguments":{arguments}}}"#));
        call.sort();
        let first_lines = ["mcp-method: tools/call", "mcp-name: a", "mcp-param-region: eu"];
        assert_eq!(call, [&first_lines[..], &["mcp-param-size: 20"]].concat());
        let read = header_lines("resources/read", r#"{"uri":"a:b"}"#);
        assert_eq!(read, ["mcp-method: resources/read", "mcp-name: a:b"]);
        assert_eq!(header_lines("tools/list", r#"{"name":"a"}"#), ["mcp-method: tools/list"]);
    }

    #[test]
    fn value_is_plain_or_in_base64() {
        for (text, value) in [
            ("get_weather", "get_weather"),
            (" padded ", "=?base64?IHBhZGRlZCA=?="),
            ("=?base64?literal?=", "=?base64?PT9iYXNlNjQ/bGl0ZXJhbD89?="),
        ] {
            assert_eq!(encode(text), value);
            assert_eq!(decode(value).as_deref(), Some(text));
        }
        assert_eq!(decode("=?base64?SGVsbG8?="), None, "the padding is missing");
        assert_eq!(decode("=?base64?SGVsbG8=").as_deref(), Some("=?base64?SGVsbG8="));
    }
}
