//! Replacement of an alias in the body of a request. All other bytes stay as the client sent them.

use std::ops::Range;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};

use super::multipart;

#[derive(Debug, Deserialize)]
struct ModelField<'a> {
    #[serde(borrow)]
    model: &'a RawValue,
}

/// Returns a JSON or multipart body with the model `id` in the place of an alias; `None` if the
/// body has no field `model`.
pub(crate) fn replace_model(body: &[u8], id: &str) -> Option<Bytes> {
    let (range, text) = match json_range(body) {
        Some(range) => (range, Value::from(id).to_string()),
        None => (multipart::model_range(body)?, id.to_owned()),
    };

    let before = body.get(..range.start)?;
    let after = body.get(range.end..)?;
    Some([before, text.as_bytes(), after].concat().into())
}

/// Returns the byte range of the value of `model` in a JSON object.
fn json_range(body: &[u8]) -> Option<Range<usize>> {
    let ModelField { model } = serde_json::from_slice(body).ok()?;

    // The raw value borrows from the body, so the difference of the addresses is its offset.
    let start = model.get().as_ptr().addr().checked_sub(body.as_ptr().addr())?;
    Some(start..start + model.get().len())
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
            replace_model(json.as_bytes(), r"C:\m").unwrap(),
            r#"{"tools":[{"model":"big"}], "model" : "C:\\m", "seed": 1.0}"#
        );
        assert_eq!(replace_model(form("big").as_bytes(), "qwen").unwrap(), form("qwen"));
        assert_eq!(replace_model(b"{}", "qwen"), None);
    }
}
