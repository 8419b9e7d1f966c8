//! Parts of a request that determine its server.

use std::hash::{DefaultHasher, Hasher as _};

use serde::Deserialize;
use serde_json::value::RawValue;

use super::Spread;

/// Model of a request, and the conversation that the request continues.
#[derive(Clone, Debug)]
pub(crate) struct ModelQuery {
    pub(crate) model: String,
    /// Hash of the messages up to the user's first one, which every later request of the
    /// conversation repeats; `None` for a request without messages.
    pub(super) conversation: Option<u64>,
    /// `true` if further messages follow the user's first message.
    pub(super) is_follow_up: bool,
    /// Group of requests that prefer distinct computers.
    pub(crate) spread: Option<Spread>,
}

/// Fields of a request body that the gateway reads; it ignores all others.
#[derive(Debug, Deserialize)]
struct RequestFields<'a> {
    model: String,
    /// Messages of `/v1/chat/completions`.
    #[serde(borrow, default)]
    messages: Option<&'a RawValue>,
    /// Messages of `/v1/responses`; text to embed of `/v1/embeddings`.
    #[serde(borrow, default)]
    input: Option<&'a RawValue>,
}

#[derive(Debug, Deserialize)]
struct MessageRole {
    role: String,
}

impl ModelQuery {
    /// Parses the body of a request; `None` if the body is not a JSON object with a `model`.
    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let RequestFields { model, messages, input } = serde_json::from_slice(body).ok()?;
        let conversation =
            messages.or(input).and_then(|messages| conversation_hash(&model, messages));
        let is_follow_up = conversation.is_some_and(|(_, is_follow_up)| is_follow_up);
        let conversation = conversation.map(|(hash, _)| hash);
        Some(Self { model, conversation, is_follow_up, spread: None })
    }
}

/// Returns the hash of a conversation, and `true` if further messages follow those of the hash.
fn conversation_hash(model: &str, messages: &RawValue) -> Option<(u64, bool)> {
    let messages: Vec<&RawValue> = serde_json::from_str(messages.get()).ok()?;
    let mut hasher = DefaultHasher::new();
    hasher.write(model.as_bytes());
    for (index, message) in messages.iter().enumerate() {
        hasher.write(message.get().as_bytes());
        let MessageRole { role } = serde_json::from_str(message.get()).ok()?;
        if role == "user" {
            return Some((hasher.finish(), index + 1 < messages.len()));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn conversation_is_identified_by_its_first_messages() {
        let read = |body: Value| ModelQuery::read(body.to_string().as_bytes()).unwrap();
        let conversation_of =
            |messages: Value| read(json!({ "model": "m", "messages": messages })).conversation;
        let [system, question, answer, other_question] =
            [("system", "Rhyme."), ("user", "Hi"), ("assistant", "Why?"), ("user", "Bye")]
                .map(|(role, content)| json!({ "role": role, "content": content }));

        let first = conversation_of(json!([system, question]));

        assert!(first.is_some());
        assert_eq!(conversation_of(json!([system, question, answer, other_question])), first);
        assert_ne!(conversation_of(json!([system, other_question])), first);
        assert_eq!(read(json!({ "model": "m", "input": ["a", "b"] })).conversation, None);
        assert_eq!(read(json!({ "model": "m", "prompt": "a" })).model, "m");
        assert!(ModelQuery::read(b"{}").is_none() && ModelQuery::read(b"--part").is_none());
    }
}
