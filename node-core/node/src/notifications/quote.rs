//! Explanations of servers that have refused a notification, made safe to show.
//!
//! A quote reaches every member and the log. Many servers repeat the path or the login of a request
//! in their errors, so these are masked.

use std::cmp::Reverse;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_types::event::Excerpt;
use percent_encoding::percent_decode_str;
use serde_json::Value;

/// Fields with the explanation in the errors of Gotify, Discord and ntfy, the most exact first.
const REASON_FIELDS: [&str; 3] = ["errorDescription", "message", "error"];
/// Parts of well-known URLs that are no secret, and that explanations use as words.
const PUBLIC_WORDS: [&str; 6] = ["api", "hook", "message", "token", "webhook", "webhooks"];
/// Length of the shortest text that is masked. Shorter ones would garble every explanation.
const MIN_SECRET_LEN: usize = 3;
/// Length from which a secret is also masked inside a word, where it is then no coincidence.
const UNIQUE_SECRET_LEN: usize = 6;

/// Returns the explanation in the `body` of a response from `url`; empty if there is none.
pub(super) fn quote_response(body: &[u8], url: &str) -> String {
    let (_, rest) = url.split_once("://").unwrap_or_default();
    let (authority, path) = rest.split_once(['/', '?']).unwrap_or((rest, ""));
    let (login, _) = authority.rsplit_once('@').unwrap_or_default();

    let mut secrets = vec![STANDARD.encode(decode(login))];
    for part in path.split(['/', '?', '&', '=', '#']).chain(login.split(':')) {
        if !PUBLIC_WORDS.contains(&part) {
            secrets.extend([part.to_owned(), decode(part)]);
        }
    }

    quote(&explanation(&String::from_utf8_lossy(body)), secrets)
}

/// Returns the error of a mail server without the password of `login`, which is percent-encoded.
pub(super) fn quote_smtp(error: &str, login: Option<(&str, &str)>) -> String {
    let (user, password) = login.unwrap_or_default();
    let password = decode(password);

    // The mechanisms PLAIN (RFC 4616) and LOGIN send the password in these forms.
    let plain = STANDARD.encode(format!("\0{}\0{password}", decode(user)));
    quote(error, vec![plain, STANDARD.encode(&password), password])
}

/// Decodes the percent escapes in a part of a URL.
pub(super) fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns the reason in a JSON error, the title of a web page, or else the whole body.
fn explanation(body: &str) -> String {
    if let Ok(json) = serde_json::from_str::<Value>(body) {
        let reason = REASON_FIELDS.iter().find_map(|field| json.get(*field)?.as_str());
        return reason.map_or_else(|| json.to_string(), str::to_owned);
    }

    let title = body
        .split_once("<title>")
        .and_then(|(_, rest)| rest.split_once("</title>"));
    title.map_or(body, |(title, _)| title).to_owned()
}

/// Masks `secrets`, and then shortens the text to one line, so that no cut leaves half a secret.
fn quote(text: &str, mut secrets: Vec<String>) -> String {
    // One secret may contain another.
    secrets.sort_by_key(|secret| Reverse(secret.len()));

    let mut text = text.to_owned();
    for secret in secrets.iter().filter(|secret| secret.len() >= MIN_SECRET_LEN) {
        text = mask(&text, secret);
    }

    let text = text.replace(char::is_control, " ");
    Excerpt::new(&Vec::from_iter(text.split_whitespace()).join(" ")).into()
}

/// Replaces `secret` by an ellipsis. The user `ann` leaves the word "cannot" as it is.
fn mask(text: &str, secret: &str) -> String {
    let mut pieces = text.split(secret);
    let mut masked = pieces.next().unwrap_or_default().to_owned();

    for piece in pieces {
        let is_in_word =
            masked.ends_with(char::is_lowercase) || piece.starts_with(char::is_lowercase);
        let is_coincidence = is_in_word && secret.len() < UNIQUE_SECRET_LEN;
        masked.push_str(if is_coincidence { secret } else { "…" });
        masked.push_str(piece);
    }
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    const URL: &str = "https://ann:p%40ss@a.example/hidden/message?token=Ab.c-123";

    #[test]
    fn refusal_is_quoted_without_the_credentials_of_the_url() {
        for (body, expected) in [
            (r#"{"message": "Unknown Webhook", "code": 10015}"#, "Unknown Webhook"),
            (r#"{"error": "Unauthorized", "errorDescription": "bad token"}"#, "bad token"),
            (r#"{"code": 40301, "error": "forbidden"}"#, "forbidden"),
            ("<html><head><title>Bad Gateway</title></head></html>", "Bad Gateway"),
            ("Cannot POST\r\n/hidden/message?token=Ab.c-123", "Cannot POST /…/message?token=…"),
            ("p@ss in Basic YW5uOnBAc3M=", "… in Basic …"),
        ] {
            assert_eq!(quote_response(body.as_bytes(), URL), expected);
        }
    }

    #[test]
    fn long_refusal_is_shortened() {
        assert!(quote_response("ü".repeat(9_000).as_bytes(), URL).len() <= Excerpt::MAX_LEN);
    }

    #[test]
    fn mail_error_is_quoted_without_the_password() {
        let quoted = quote_smtp("535 p@ss\nAGFubgBwQHNz cEBzcw==", Some(("ann", "p%40ss")));

        assert_eq!(quoted, "535 … … …");
    }
}
