//! Chats that the node itself sends to a model.
//!
//! They take the same path as the requests of programs: the same choice of a server, failover,
//! budgets and usage.

use axum::{
    body::{Body, to_bytes},
    extract::Request,
    http::{HeaderValue, Method, StatusCode, Uri, header},
};
use covey_node::{
    base::threads::compute,
    gateway::{Downstream, Spread},
};
use covey_types::account::Account;
use serde_json::Value;

use super::{ModelProxy, ServedBy};

/// Maximum length of the response to a chat in bytes, enough for a book.
const MAX_RESPONSE_LEN: usize = 1 << 20;

/// Complete answer of a model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ChatReply {
    pub(crate) text: String,
    /// `true` if the answer was cut off by the token limit or the context length.
    pub(crate) is_truncated: bool,
    /// Tokens in the request; 0 if the server reports no usage.
    pub(crate) input_tokens: u64,
    /// Tokens in the answer; 0 if the server reports no usage.
    pub(crate) output_tokens: u64,
    pub(crate) server: ServedBy,
}

/// Reason why a chat has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ChatError {
    /// The gateway or the server responded with an error. After a 4xx status other than 429,
    /// repeating the request is pointless.
    #[error("{message}")]
    Refused { status: StatusCode, message: String },
    /// The response broke off, is too long, or is not JSON.
    #[error("the answer of the model cannot be read: {reason}")]
    Unreadable { reason: String },
    /// The response has no text, as with a call of a tool.
    #[error("the answer of the model has no text")]
    NoText,
}

impl ModelProxy {
    /// Sends `body` to `/v1/chat/completions`, and waits for the whole answer. The body must not
    /// ask for a stream. `account` decides whether the chat may use a reserved server. Chats that
    /// share a `spread` prefer distinct computers.
    ///
    /// There is no timeout. Dropping the future closes the connection, which ends the work of the
    /// server.
    pub(crate) async fn chat(
        &self,
        body: &Value,
        account: Account,
        spread: Option<&Spread>,
    ) -> Result<ChatReply, ChatError> {
        let body = body.clone();
        let json = compute(move || body.to_string()).await;

        let mut request = Request::new(Body::from(json));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = Uri::from_static("/v1/chat/completions");
        request.headers_mut().extend([
            (header::HOST, HeaderValue::from_static("localhost")),
            (header::USER_AGENT, HeaderValue::from_static("Covey")),
            (header::CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ]);

        request.extensions_mut().insert(account);
        if let Some(spread) = spread {
            request.extensions_mut().insert(spread.clone());
        }

        let client = Downstream::local();
        let response = Box::pin(self.serve_models(request, &client)).await;
        let (mut head, response_body) = response.into_parts();
        let bytes = to_bytes(response_body, MAX_RESPONSE_LEN)
            .await
            .map_err(|error| ChatError::Unreadable { reason: error.to_string() })?;

        // A response without `ServedBy` is an error of the gateway itself.
        match head.extensions.remove::<ServedBy>() {
            Some(server) if head.status.is_success() => read_reply(&bytes, server),
            _ => Err(read_refusal(head.status, &bytes)),
        }
    }
}

/// Parses a chat completion in the format of OpenAI.
fn read_reply(body: &[u8], server: ServedBy) -> Result<ChatReply, ChatError> {
    let reply: Value = serde_json::from_slice(body)
        .map_err(|error| ChatError::Unreadable { reason: error.to_string() })?;
    let text = text_at(&reply, "/choices/0/message/content").ok_or(ChatError::NoText)?;

    Ok(ChatReply {
        text: text.to_owned(),
        is_truncated: text_at(&reply, "/choices/0/finish_reason") == Some("length"),
        input_tokens: count_at(&reply, "/usage/prompt_tokens"),
        output_tokens: count_at(&reply, "/usage/completion_tokens"),
        server,
    })
}

/// Parses an error response, whose field `error` is an object with a message, or the text itself.
fn read_refusal(status: StatusCode, body: &[u8]) -> ChatError {
    let refusal: Value = serde_json::from_slice(body).unwrap_or_default();
    let message = match text_at(&refusal, "/error/message").or_else(|| text_at(&refusal, "/error"))
    {
        Some(message) => message.to_owned(),
        None => format!("the model server responded with the status {status}"),
    };

    ChatError::Refused { status, message }
}

fn text_at<'a>(json: &'a Value, pointer: &str) -> Option<&'a str> {
    json.pointer(pointer).and_then(Value::as_str)
}

/// Returns the number at a JSON pointer, or 0 if there is none.
fn count_at(json: &Value, pointer: &str) -> u64 {
    json.pointer(pointer).and_then(Value::as_u64).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, NodeId};

    use super::*;

    #[test]
    fn reply_has_the_text_the_tokens_and_the_reason_of_its_end() {
        let server = ServedBy { agent: Name::new("ollama").unwrap(), node: NodeId([1; 32]) };
        let body = br#"{"choices":[{"message":{"content":"Par"},"finish_reason":"length"}],
                        "usage":{"prompt_tokens":9,"completion_tokens":1}}"#;

        let reply = read_reply(body, server.clone()).unwrap();

        assert_eq!((&*reply.text, reply.is_truncated), ("Par", true));
        assert_eq!((reply.input_tokens, reply.output_tokens), (9, 1));
        assert_eq!(read_reply(b"{}", server), Err(ChatError::NoText));
    }

    #[test]
    fn refusal_has_the_message_of_the_server_or_its_status() {
        let message =
            |body: &str| read_refusal(StatusCode::BAD_REQUEST, body.as_bytes()).to_string();

        assert_eq!(message(r#"{"error":{"message":"too long"}}"#), "too long");
        assert_eq!(message(r#"{"error":"too long"}"#), "too long");
        assert!(message("<html>").ends_with("400 Bad Request"));
    }
}
