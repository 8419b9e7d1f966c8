//! APIs in which clients speak to models, and the form that errors have in each.
//!
//! The path of a request determines its dialect. Covey words its own errors in that dialect, so
//! that the client's library can parse them.

use axum::{
    Json,
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use serde_json::{Value, json};

use super::ModelError;

/// API of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ApiDialect {
    /// API of OpenAI, apart from `/v1/responses`.
    #[default]
    Openai,
    /// Responses API of OpenAI, whose streams have named events.
    Responses,
    /// Messages API of Anthropic.
    Anthropic,
    /// API of Ollama, whose streams are lines of JSON.
    Ollama,
}

impl ApiDialect {
    /// Returns the API to which a path belongs.
    pub(crate) fn of(path: &str) -> Self {
        if path.starts_with("/api/") {
            Self::Ollama
        } else if path.starts_with("/v1/messages") {
            Self::Anthropic
        } else if path.starts_with("/v1/responses") {
            Self::Responses
        } else {
            Self::Openai
        }
    }

    /// Returns the response for an error.
    pub(crate) fn respond(self, error: &ModelError) -> Response {
        let mut response = (error.status(), Json(self.error_body(error))).into_response();

        let headers = response.headers_mut();
        if error.status() == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if error.is_lasting() {
            // Without this header, the clients of OpenAI and Anthropic repeat the request twice.
            headers.insert("x-should-retry", HeaderValue::from_static("false"));
        }

        response
    }

    /// Returns the last event of a stream that ends with an error.
    pub(super) fn error_event(self, error: &ModelError) -> String {
        let body = self.error_body(error);
        match self {
            Self::Openai => format!("data: {body}\n\n"),
            Self::Responses => {
                // The API defines `code` and `message` at the top level, but its Python client
                // raises an exception for the field `error`. The event therefore has both forms.
                let details = body.get("error");
                let code = details.and_then(|details| details.get("code"));
                let message = error.to_string();
                let event =
                    json!({ "type": "error", "code": code, "message": message, "error": details });
                format!("event: error\ndata: {event}\n\n")
            }
            Self::Anthropic => format!("event: error\ndata: {body}\n\n"),
            Self::Ollama => format!("{body}\n"),
        }
    }

    /// Whether a stream broke off early, judged by its last bytes: `tail` lacks the final event
    /// that the API prescribes.
    ///
    /// HTTP does not reveal this. An HTTP/1.0 body simply ends with its connection, and Ollama ends
    /// its response cleanly even when the subprocess that runs the model has crashed.
    pub(super) fn is_cut_off(self, tail: &str) -> bool {
        // Servers send comment lines (`: …`) while they read the prompt. If there is nothing else,
        // the stream ended before the answer began.
        if tail.lines().all(|line| line.is_empty() || line.starts_with(':')) {
            return true;
        }

        // Servers in Python write a space after each colon.
        let tail = tail.replace(' ', "");
        let has_any = |markers: &[&str]| markers.iter().any(|marker| tail.contains(marker));

        match self {
            Self::Openai => {
                let ends = [r#""finish_reason":""#, r#""error":"#, "data:[DONE]"];
                tail.contains(r#""choices":"#) && !has_any(&ends)
            }
            Self::Responses => {
                // The final event repeats the whole answer, so its type may lie before the tail. A
                // tail that shows no event type at all is therefore not counted as cut off.
                let ends = [
                    r#""response.completed""#,
                    r#""response.incomplete""#,
                    r#""response.failed""#,
                    r#""type":"error""#,
                ];
                tail.contains(r#""type":"response."#) && !has_any(&ends)
            }
            Self::Anthropic => !has_any(&["message_stop", r#""error""#]),
            Self::Ollama => tail
                .lines()
                .last()
                .is_some_and(|line| line.contains(r#""done":false"#)),
        }
    }

    fn error_body(self, error: &ModelError) -> Value {
        match self {
            Self::Openai | Self::Responses => error.body(),
            Self::Anthropic => {
                let kind = anthropic_error_type(error.status());
                json!({ "type": "error", "error": { "type": kind, "message": error.to_string() } })
            }
            Self::Ollama => json!({ "error": error.to_string() }),
        }
    }
}

fn anthropic_error_type(status: StatusCode) -> &'static str {
    match status.as_u16() {
        401 => "authentication_error",
        403 => "permission_error",
        404 => "not_found_error",
        413 => "request_too_large",
        429 => "rate_limit_error",
        503 => "overloaded_error",
        500.. => "api_error",
        _ => "invalid_request_error",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_has_the_form_of_the_api_of_its_request() {
        let error = ModelError::UnknownModel { model: "opus".to_owned() };
        let body = |path| ApiDialect::of(path).error_body(&error);

        assert_eq!(body("/v1/chat/completions")["error"]["code"], "model_not_found");
        assert_eq!(body("/v1/messages/count_tokens")["type"], "error");
        assert_eq!(body("/v1/messages")["error"]["type"], "not_found_error");
        assert_eq!(body("/api/chat"), json!({ "error": error.to_string() }));
    }

    #[test]
    fn broken_stream_ends_with_the_error_event_of_its_api() {
        let event = |path| ApiDialect::of(path).error_event(&ModelError::Lost("gone".to_owned()));

        assert!(event("/v1/completions").starts_with("data: {\"error\":{"));
        for path in ["/v1/messages", "/v1/responses"] {
            assert!(event(path).starts_with("event: error\ndata: {"), "{path}");
            assert!(event(path).contains("\"type\":\"error\"") && event(path).ends_with("}\n\n"));
        }
        assert_eq!(event("/api/generate"), "{\"error\":\"gone\"}\n");
    }

    #[test]
    fn chat_that_ends_in_good_order_without_a_reason_is_cut_off() {
        let part = "data: {\"choices\":[{\"finish_reason\":null}]}\n\n";

        assert!(ApiDialect::Openai.is_cut_off(part));
        for last in [r#"{"choices":[{"finish_reason":"stop"}]}"#, "[DONE]", r#"{"error":{}}"#] {
            assert!(!ApiDialect::Openai.is_cut_off(&format!("{part}data: {last}\n\n")));
        }
    }

    #[test]
    fn unfinished_chat_is_cut_off_however_its_server_writes_it() {
        let with_spaces = r#"data: {"choices": [{"finish_reason": null}]}"#;
        let without_reason = r#"data: {"choices":[{"delta":{"content":"[DONE]"}}]}"#;

        for tail in [with_spaces, without_reason, ": keepalive 1/4\n\n", ""] {
            assert!(ApiDialect::Openai.is_cut_off(tail), "{tail}");
        }
        assert!(!ApiDialect::Openai.is_cut_off(&with_spaces.replace("null", r#""stop""#)));
    }

    #[test]
    fn response_is_cut_off_before_its_completion() {
        let delta = r#"data: {"type":"response.output_text.delta"}"#;
        let completion = r#"data: {"type":"response.completed"}"#;
        let end_of_long_completion = r#"the end."}]}],"usage":{"output_tokens":4000}}}"#;

        assert!(ApiDialect::Responses.is_cut_off(delta));
        assert!(!ApiDialect::Responses.is_cut_off(&format!("{delta}\n\n{completion}")));
        assert!(!ApiDialect::Responses.is_cut_off(end_of_long_completion));
    }

    #[test]
    fn stream_without_its_last_event_is_cut_off() {
        let delta = "event: content_block_delta\ndata: {}\n\n";
        let stop = "event: message_stop\ndata: {}\n\n";
        let part = "{\"done\":false}\n";

        assert!(ApiDialect::Anthropic.is_cut_off(delta));
        assert!(!ApiDialect::Anthropic.is_cut_off(&format!("{delta}{stop}")));
        assert!(ApiDialect::Ollama.is_cut_off(part));
        for last in ["{\"done\":true}\n", "{\"error\":\"no memory\"}\n"] {
            assert!(!ApiDialect::Ollama.is_cut_off(&format!("{part}{last}")));
        }
    }
}
