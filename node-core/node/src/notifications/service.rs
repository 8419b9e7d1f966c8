//! Services that need their own JSON: Discord and Gotify.
//!
//! A person only pastes a URL, and its path tells the service. The host would not, because Gotify
//! is self-hosted, and Discord has several.

use serde_json::{Value, json};

use super::message::{MessageLevel, OutgoingMessage};

/// Limits of the title and the detail for Discord, in bytes. They leave room for the link within
/// its 2,000 characters.
const MAX_DISCORD_TITLE: usize = 400;
const MAX_DISCORD_DETAIL: usize = 1_200;
/// Flag of a Discord message whose links get no preview.
const SUPPRESS_EMBEDS: u32 = 1 << 2;

/// Returns the URL and the body of the request, if `url` belongs to Discord or Gotify.
pub(super) fn request_for(url: &str, message: &OutgoingMessage) -> Option<(String, Value)> {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let path = path.trim_end_matches('/');
    let mut parameters: Vec<&str> = query.split('&').filter(|pair| !pair.is_empty()).collect();
    let segments: Vec<&str> = path.split('/').collect();

    let body = match segments.as_slice() {
        [.., "api", "webhooks", id, _] | [.., "api", _, "webhooks", id, _]
            if id.parse::<u64>().is_ok() =>
        {
            // Without `wait`, Discord also confirms a message that it then fails to save.
            parameters.retain(|pair| !pair.starts_with("wait="));
            parameters.push("wait=true");
            discord(message)
        }
        [.., "message"] if parameters.iter().any(|pair| pair.starts_with("token=")) => {
            gotify(message)
        }
        _ => return None,
    };

    Some((format!("{path}?{}", parameters.join("&")), body))
}

/// See <https://discord.com/developers/docs/resources/webhook#execute-webhook>.
fn discord(message: &OutgoingMessage) -> Value {
    let mut lines = vec![format!("**{}**", escape_markdown(&message.text, MAX_DISCORD_TITLE))];
    if message.body() != message.text {
        lines.push(escape_markdown(message.body(), MAX_DISCORD_DETAIL));
    }
    lines.extend(message.link.clone());

    // A message may quote a program's output, in which `@everyone` must not notify anybody.
    json!({
        "content": lines.join("\n"),
        "allowed_mentions": { "parse": [] },
        "flags": SUPPRESS_EMBEDS,
    })
}

/// See <https://gotify.net/docs/pushmsg> and <https://gotify.net/docs/msgextras>.
fn gotify(message: &OutgoingMessage) -> Value {
    // The Android app makes a sound from priority 4, and shows a pop-up from 8.
    let priority = match message.level {
        MessageLevel::Critical => 10,
        MessageLevel::Warning | MessageLevel::Question => 8,
        MessageLevel::Ended | MessageLevel::Info => 4,
    };
    let extras = match &message.link {
        Some(link) => json!({ "client::notification": { "click": { "url": link } } }),
        None => json!({}),
    };

    json!({
        "title": message.text,
        "message": message.body(),
        "priority": priority,
        "extras": extras,
    })
}

/// Returns Markdown that shows `text` literally, cut off after about `max_len` bytes.
fn escape_markdown(text: &str, max_len: usize) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        if escaped.len() >= max_len {
            escaped.push('…');
            break;
        }

        if r"\*_~`|[]<>#".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use covey_types::Wall;

    use super::*;

    #[test]
    fn discord_gets_literal_text_within_its_limit_and_no_mentions() {
        let url = "https://discord.com/api/v10/webhooks/12/key?thread_id=3";
        let (sent_to, body) = request(url, "a_b").unwrap();

        assert_eq!(sent_to, format!("{url}&wait=true"));
        assert_eq!(body["content"], r"**Test from a\_b**");
        assert_eq!(body["allowed_mentions"], json!({ "parse": [] }));

        let (_, body) =
            request("https://discord.com/api/webhooks/12/key", &"*".repeat(3_000)).unwrap();
        assert!(body["content"].as_str().unwrap().len() <= 2_000);
    }

    #[test]
    fn gotify_is_recognized_under_a_sub_path() {
        let (sent_to, body) = request("http://nas/gotify/message/?token=A1", "attic").unwrap();

        assert_eq!(sent_to, "http://nas/gotify/message?token=A1");
        assert_eq!(body["message"], "Test from attic");
        assert_eq!(body["priority"], 4);
    }

    #[test]
    fn other_webhooks_keep_the_general_format() {
        for url in [
            "http://home:8123/api/webhook/covey",
            "https://a.example/api/webhooks/covey/key",
            "https://discord.com/api/webhooks/12/key/slack",
            "https://ntfy.sh/message",
        ] {
            assert_eq!(request(url, "attic"), None, "{url}");
        }
    }

    fn request(url: &str, computer: &str) -> Option<(String, Value)> {
        request_for(url, &OutgoingMessage::test(Wall(1), computer))
    }
}
