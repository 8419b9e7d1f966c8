//! Replacement of an alias in the body of a request. All other bytes stay as the client sent them.

use std::ops::Range;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};

#[derive(Debug, Deserialize)]
struct ModelField<'a> {
    #[serde(borrow)]
    model: &'a RawValue,
}

/// Returns a JSON or multipart body with the model `id` in the place of `alias`; `None` if the body
/// has no field `model`.
pub(crate) fn replace_model(body: &[u8], alias: &str, id: &str) -> Option<Bytes> {
    let (range, text) = match json_range(body) {
        Some(range) => (range, Value::from(id).to_string()),
        None => (multipart_range(body, alias)?, id.to_owned()),
    };
    Some([body.get(..range.start)?, text.as_bytes(), body.get(range.end..)?].concat().into())
}

/// Returns the place of the value of `model` in a JSON object.
fn json_range(body: &[u8]) -> Option<Range<usize>> {
    let ModelField { model } = serde_json::from_slice(body).ok()?;
    // The raw value is a slice of the body.
    let start = model.get().as_ptr().addr().checked_sub(body.as_ptr().addr())?;
    Some(start..start + model.get().len())
}

/// Returns the place of `alias` as the value of the part `model` (RFC 7578, section 4.2). Clients
/// of .NET do not quote the name.
fn multipart_range(body: &[u8], alias: &str) -> Option<Range<usize>> {
    ["; name=\"model\"\r\n", "; name=model\r\n"].into_iter().find_map(|header| {
        let header_start = find(body, header.as_bytes())?;
        let start = header_start + find(body.get(header_start..)?, b"\r\n\r\n")? + 4;
        body.get(start..)?.starts_with(alias.as_bytes()).then_some(start..start + alias.len())
    })
}

fn find(bytes: &[u8], pattern: &[u8]) -> Option<usize> {
    bytes.windows(pattern.len()).position(|window| window == pattern)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_of_the_model_changes() {
        let json = r#"{"tools":[{"model":"big"}], "model" : "b\u0069g", "seed": 1.0}"#;
        let form = |model: &str| {
            let head = "--b\r\nContent-Disposition: form-data; name=";
            format!("{head}\"prompt\"\r\n\r\nbig\r\n{head}\"model\"\r\n\r\n{model}\r\n--b--\r\n")
        };

        assert_eq!(
            replace_model(json.as_bytes(), "big", r"C:\m").unwrap(),
            r#"{"tools":[{"model":"big"}], "model" : "C:\\m", "seed": 1.0}"#
        );
        assert_eq!(replace_model(form("big").as_bytes(), "big", "qwen").unwrap(), form("qwen"));
        assert_eq!(replace_model(b"{}", "big", "qwen"), None);
    }
}
