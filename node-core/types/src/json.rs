//! Nesting limit of the JSON that users and agents supply.
//!
//! Clients stop parsing at 128 levels, and a reply wraps a value in further objects and lists. A
//! deeper value would therefore make the whole reply unreadable, such as a list of tasks.

use serde_json::Value;

/// Maximum number of lists and objects inside each other: half of what parsers allow.
pub const MAX_DEPTH: usize = 64;

/// Reason why JSON is refused.
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    /// The nesting exceeds [`MAX_DEPTH`]: flatten the value, or send it as a string.
    #[error("the JSON is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    /// The text is not JSON, or has a number or a character that cannot be represented.
    #[error(transparent)]
    Invalid(#[from] serde_json::Error),
}

/// Parses a text into a value that every client can read.
///
/// # Errors
///
/// See [`JsonError`].
pub fn parse(text: &[u8]) -> Result<Value, JsonError> {
    match serde_json::from_slice(text) {
        Ok(value) => check_depth(&value).map(|()| value),
        // The parser has a higher limit of its own, which its error does not name.
        Err(_) if text_depth(text) > MAX_DEPTH => Err(JsonError::TooDeep),
        Err(error) => Err(error.into()),
    }
}

/// Returns stored JSON for a reply. A text that [`parse`] refuses becomes a string, so that it is
/// still shown; earlier versions have stored such texts.
#[must_use]
pub fn for_reply(text: &str) -> Value {
    parse(text.as_bytes()).unwrap_or_else(|_| text.into())
}

/// Checks the nesting of a value.
///
/// # Errors
///
/// [`JsonError::TooDeep`].
pub fn check_depth(value: &Value) -> Result<(), JsonError> {
    if fits(value, MAX_DEPTH) {
        Ok(())
    } else {
        Err(JsonError::TooDeep)
    }
}

/// Returns `true` if `value` has at most `levels` lists and objects inside each other.
fn fits(value: &Value, levels: usize) -> bool {
    match value {
        Value::Array(items) => levels > 0 && items.iter().all(|item| fits(item, levels - 1)),
        Value::Object(fields) => levels > 0 && fields.values().all(|field| fits(field, levels - 1)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => true,
    }
}

/// Returns the nesting depth of a text, by counting the brackets outside of strings.
pub(crate) fn text_depth(text: &[u8]) -> usize {
    let mut depth = 0_usize;
    let mut max_depth = 0;
    let mut in_string = false;
    let mut escaped = false;

    for byte in text {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => in_string = !in_string,
            b'{' | b'[' if !in_string => {
                depth += 1;
                max_depth = max_depth.max(depth);
            }
            b'}' | b']' if !in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
    }

    max_depth
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nesting_beyond_the_limit_is_refused_with_the_limit() {
        for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
            let nested =
                |levels| format!(r#"{}"[{{"{}"#, open.repeat(levels), close.repeat(levels));

            parse(nested(MAX_DEPTH).as_bytes()).unwrap();
            for levels in [MAX_DEPTH + 1, 127, 200_000] {
                let error = parse(nested(levels).as_bytes()).unwrap_err();
                assert_eq!(error.to_string(), "the JSON is nested more than 64 levels deep");
            }
        }
    }

    #[test]
    fn stored_text_that_clients_cannot_read_is_shown_as_a_string() {
        let deep = "[".repeat(127) + &"]".repeat(127);

        for text in [&*deep, "1e999", r#""\ud800""#] {
            assert_eq!(for_reply(text), Value::from(text));
        }
        assert_eq!(for_reply("[1]"), serde_json::json!([1]));
    }
}
