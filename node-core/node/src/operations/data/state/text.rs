//! Changes the layout of valid JSON text.
//!
//! A parser would round large numbers, sort the keys and limit the depth, so these functions only
//! split the text into tokens.

use std::iter;

/// Depth from which lines are not indented further. The text would otherwise grow with the square
/// of the depth.
const MAX_INDENT: usize = 16;
/// A field's value is masked if the field's name contains one of these words.
const SECRET_WORDS: [&str; 4] = ["password", "secret", "token", "key"];
const MASK: &str = "\"***\"";

/// Returns the text without white space between its tokens.
pub(super) fn compact(json: &str) -> String {
    tokens(json).collect()
}

/// Returns the text with one value on each line.
#[must_use]
pub fn indent(json: &str) -> String {
    lay_out(tokens(json), usize::MAX)
}

/// Returns the beginning of [`indent`] without the values that may be secrets. The text is longer
/// than `limit` bytes only if more follows, or if its last token is that long.
pub(crate) fn preview(json: &str, limit: usize) -> String {
    lay_out(without_secrets(tokens(json)), limit)
}

fn lay_out<'a>(tokens: impl Iterator<Item = &'a str>, limit: usize) -> String {
    let mut text = String::new();
    let mut depth = 0_usize;
    let mut previous = "";
    for token in tokens {
        depth += usize::from(opens(previous));
        depth = depth.saturating_sub(usize::from(closes(token)));

        // The brackets of an empty list or object stay on one line.
        if previous == "," || opens(previous) != closes(token) {
            text.push('\n');
            text.extend(iter::repeat_n("  ", depth.min(MAX_INDENT)));
        } else if previous == ":" {
            text.push(' ');
        }

        text.push_str(token);
        previous = token;
        if text.len() > limit {
            break;
        }
    }
    text
}

/// Replaces the values of fields that may hold secrets, at any depth.
fn without_secrets<'a>(mut tokens: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    let mut previous = "";
    let mut is_secret = false;
    iter::from_fn(move || {
        if is_secret {
            is_secret = false;
            skip_value(&mut tokens);
            return Some(MASK);
        }

        let token = tokens.next()?;
        if token == ":" {
            let name = previous.to_lowercase();
            is_secret = SECRET_WORDS.iter().any(|word| name.contains(word));
        }
        previous = token;
        Some(token)
    })
}

fn skip_value<'a>(tokens: &mut impl Iterator<Item = &'a str>) {
    let mut depth = 0_usize;
    for token in tokens {
        depth += usize::from(opens(token));
        depth = depth.saturating_sub(usize::from(closes(token)));
        if depth == 0 {
            return;
        }
    }
}

fn opens(token: &str) -> bool {
    matches!(token, "{" | "[")
}

fn closes(token: &str) -> bool {
    matches!(token, "}" | "]")
}

/// Splits the text into strings, punctuation and other values.
fn tokens(mut rest: &str) -> impl Iterator<Item = &str> {
    iter::from_fn(move || {
        rest = rest.trim_ascii_start();
        let len = match rest.bytes().next()? {
            b'"' => string_len(rest),
            b'{' | b'}' | b'[' | b']' | b',' | b':' => 1,
            _ => rest
                .find([',', ']', '}', ' ', '\t', '\r', '\n'])
                .unwrap_or(rest.len()),
        };

        let (token, tail) = rest.split_at_checked(len)?;
        rest = tail;
        Some(token)
    })
}

/// Returns the length of the string with which `text` begins, including its quotes.
fn string_len(text: &str) -> usize {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return index + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layout_keeps_digits_order_and_strings() {
        let json = r#"{"z":[123456789012345678901234567890,1.10],"a":{},"ä, \"[":"\\"}"#;

        let text = indent(json);

        let lines = [
            "{",
            r#"  "z": ["#,
            "    123456789012345678901234567890,",
            "    1.10",
            "  ],",
            r#"  "a": {},"#,
            r#"  "ä, \"[": "\\""#,
            "}",
        ];
        assert_eq!(text, lines.join("\n"));
        assert_eq!(compact(&text), json);
    }

    #[test]
    fn state_is_shown_without_secrets() {
        let json = r#"{"users":[{"apiKey":"k-1","name":"key"}],"Password":{"a":["x"]},"n":1}"#;

        let text = compact(&preview(json, 1_000));

        assert_eq!(text, r#"{"users":[{"apiKey":"***","name":"key"}],"Password":"***","n":1}"#);
    }

    #[test]
    fn preview_of_a_large_state_ends_soon_after_the_limit() {
        let json = format!("[{}1]", "1,".repeat(100_000));

        assert!((101..110).contains(&preview(&json, 100).len()));
    }
}
