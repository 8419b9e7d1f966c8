//! Parts of a request that determine its server.
//!
//! Besides the model, the conversation matters: the server that answered before has the earlier
//! messages in its cache. A conversation is recognized by a hash of its opening messages.

use std::hash::{DefaultHasher, Hasher as _};

use covey_node::gateway::Spread;
use serde::Deserialize;
use serde_json::{Deserializer, value::RawValue};

use super::{ServedModel, multipart};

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
    /// `true` for a request in the API of Ollama.
    pub(crate) needs_ollama: bool,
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

/// Conversation to which a request belongs.
#[derive(Clone, Copy, Debug)]
struct Conversation {
    hash: u64,
    /// Whether further messages follow the hashed messages.
    is_follow_up: bool,
}

impl ModelQuery {
    /// Parses the body of a request; `None` unless it is a JSON object or a form with a `model`.
    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let RequestFields { model, messages, input } = match multipart::model_range(body) {
            Some(range) => {
                let model = str::from_utf8(body.get(range)?).ok()?.to_owned();
                RequestFields { model, messages: None, input: None }
            }
            None => serde_json::from_slice(body).ok()?,
        };

        let conversation = messages
            .or(input)
            .and_then(|messages| read_conversation(&model, messages));

        Some(Self {
            model,
            conversation: conversation.map(|conversation| conversation.hash),
            is_follow_up: conversation.is_some_and(|conversation| conversation.is_follow_up),
            spread: None,
            needs_ollama: false,
        })
    }

    /// Returns `true` if the server of a model speaks the API of the request.
    pub(super) fn suits(&self, model: &ServedModel) -> bool {
        !self.needs_ollama || model.facts.is_ollama
    }
}

/// Hashes the messages up to the user's first one; `None` if there is no message of the user.
fn read_conversation(model: &str, messages: &RawValue) -> Option<Conversation> {
    // The array is parsed one element at a time. Collecting it into a `Vec` could take eight times
    // as much memory as the body, if the elements are tiny.
    let mut rest = messages.get().strip_prefix('[')?;
    let mut hasher = DefaultHasher::new();
    hasher.write(model.as_bytes());

    loop {
        let mut values = Deserializer::from_str(rest).into_iter::<&RawValue>();
        let message = values.next()?.ok()?;
        let following = rest.get(values.byte_offset()..)?.trim_start().strip_prefix(',');
        hasher.write(message.get().as_bytes());

        let MessageRole { role } = serde_json::from_str(message.get()).ok()?;
        if role == "user" {
            return Some(Conversation { hash: hasher.finish(), is_follow_up: following.is_some() });
        }

        rest = following?;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn follow_up_is_recognized_with_any_spacing() {
        let is_follow_up = |messages: &str| {
            let body = format!(r#"{{"model":"m","messages": {messages} }}"#);
            ModelQuery::read(body.as_bytes()).unwrap().is_follow_up
        };

        assert!(is_follow_up(r#"[ {"role":"system"} , {"role":"user"} , {} ]"#));
        for messages in [r#"[ {"role":"user"} ]"#, r#"[{"role":"system"}]"#, "[]", "[1,2]"] {
            assert!(!is_follow_up(messages), "{messages}");
        }
    }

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
