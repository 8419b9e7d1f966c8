//! Responses of model servers, which are forwarded unchanged while their tokens are counted.
//!
//! The gateway wraps each response in a `MeteredBody`. Servers report their usage at the end of a
//! response, so only the last bytes are kept. If a stream breaks off, the body ends with an error
//! event, because the HTTP status has already been sent.

use std::{
    borrow::Cow,
    error::Error,
    fmt::Display,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use bytes::Bytes;
use hyper::{
    HeaderMap,
    body::{Body, Frame},
    header,
};
use serde::Deserialize;
use tokio::time::Instant;

use super::{ModelError, ModelRequest};

/// Body of a model server's response. Counts the tokens, and records them when it is dropped.
#[derive(Debug)]
pub(crate) struct MeteredBody<B> {
    /// Body as the server sends it; `None` after the end.
    body: Option<B>,
    /// `true` for a stream of events.
    is_stream: bool,
    /// Start of the output, for measuring the speed; `None` until the first frame of a stream.
    output_start: Option<Instant>,
    /// Time at which the request was sent.
    sent_at: Instant,
    meter: TokenMeter,
    request: ModelRequest,
}

/// Counts the tokens of a response.
#[derive(Debug, Default)]
struct TokenMeter {
    /// Last bytes of the response, where servers report the usage.
    tail: Vec<u8>,
    /// Number of complete server-sent events.
    events: u64,
    /// `true` at the start of a line. A line break there ends an event.
    is_line_empty: bool,
    /// `true` if each line is an event, as in the streams of Ollama.
    has_line_events: bool,
}

/// Token usage as servers report it, with the field names of the chat API or of the responses API.
#[derive(Clone, Copy, Debug, Deserialize)]
struct ReportedUsage {
    prompt_tokens: Option<u64>,
    completion_tokens: Option<u64>,
    input_tokens: Option<u64>,
    output_tokens: Option<u64>,
}

/// Number of bytes at the end of a response in which the usage is searched. Only a few fields
/// follow the usage.
const TAIL_LEN: usize = 4 << 10;
/// Shortest stream from which a server's speed can be measured. A shorter one may have been
/// generated first and then sent in one burst, as Ollama does with tool calls. That would look
/// impossibly fast, so such a stream is timed from the request instead.
const MIN_STREAM_DURATION: Duration = Duration::from_millis(100);

impl<B> MeteredBody<B> {
    /// Wraps the `body` of a response with these `headers`. The request was sent at `sent_at`.
    pub(crate) fn new(
        body: B,
        headers: &HeaderMap,
        request: ModelRequest,
        sent_at: Instant,
    ) -> Self {
        let content_type = headers
            .get(header::CONTENT_TYPE)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default();
        let has_line_events = content_type.starts_with("application/x-ndjson");
        let is_stream = has_line_events || content_type.starts_with("text/event-stream");

        // Only a stream shows when the output starts. Other responses are timed from the request.
        let output_start = if is_stream { None } else { Some(sent_at) };

        Self {
            body: Some(body),
            is_stream,
            output_start,
            sent_at,
            meter: TokenMeter { has_line_events, ..TokenMeter::default() },
            request,
        }
    }

    /// Returns the event that tells the client why a stream ends early.
    fn server_lost_event(&self, reason: &dyn Display) -> Bytes {
        let message = format!("the model server was lost within its answer: {reason}");
        let event = self.request.dialect.error_event(&ModelError::Lost(message));

        // The error must start an event of its own. If it continued a broken line, clients would
        // take it for an unknown field and skip it.
        let is_between_events = self.meter.has_line_events || self.meter.tail.ends_with(b"\n\n");
        let separator = if is_between_events { "" } else { "\n\n" };
        format!("{separator}{event}").into()
    }
}

impl<B> Body for MeteredBody<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Error,
{
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let this = self.get_mut();
        let Some(body) = &mut this.body else {
            return Poll::Ready(None);
        };

        let frame = ready!(Pin::new(body).poll_frame(context));
        match &frame {
            Some(Ok(frame)) => {
                this.output_start.get_or_insert_with(Instant::now);
                if let Some(data) = frame.data_ref() {
                    this.meter.read(data);
                }
            }
            Some(Err(error)) if this.is_stream => {
                this.body = None;
                return Poll::Ready(Some(Ok(Frame::data(this.server_lost_event(error)))));
            }
            None if this.is_stream && this.request.dialect.is_cut_off(&this.meter.text()) => {
                this.body = None;
                let event = this.server_lost_event(&"the connection ended");
                return Poll::Ready(Some(Ok(Frame::data(event))));
            }
            Some(Err(_)) | None => this.body = None,
        }

        Poll::Ready(frame)
    }
}

impl<B> Drop for MeteredBody<B> {
    fn drop(&mut self) {
        let (input_tokens, output_tokens) = self.meter.tokens();
        let duration = match self.output_start.map(|start| start.elapsed()) {
            Some(duration) if duration >= MIN_STREAM_DURATION => duration,
            _ => self.sent_at.elapsed(),
        };

        self.request.record_response(input_tokens, output_tokens, duration);
    }
}

impl TokenMeter {
    /// Counts the events in the next piece of the response, and updates the tail.
    fn read(&mut self, data: &[u8]) {
        for byte in data {
            match byte {
                b'\n' => {
                    if self.is_line_empty || self.has_line_events {
                        self.events += 1;
                    }
                    self.is_line_empty = !self.is_line_empty;
                }
                b'\r' => {}
                _ => self.is_line_empty = false,
            }
        }

        let tail_start = data.len().saturating_sub(TAIL_LEN);
        self.tail.extend(data.get(tail_start..).unwrap_or_default());

        // Trimming moves all remaining bytes, so we wait until the tail is twice `TAIL_LEN`.
        let surplus = self.tail.len().saturating_sub(TAIL_LEN);
        if surplus > TAIL_LEN {
            drop(self.tail.drain(..surplus));
        }
    }

    /// Returns the numbers of input and output tokens. If the server reports no usage, each event
    /// of a stream counts as one output token.
    fn tokens(&self) -> (u64, u64) {
        match self.reported_usage() {
            Some(usage) => (
                usage.prompt_tokens.or(usage.input_tokens).unwrap_or_default(),
                usage.completion_tokens.or(usage.output_tokens).unwrap_or_default(),
            ),
            None => (
                self.number_after("\"prompt_eval_count\":").unwrap_or_default(),
                self.number_after("\"eval_count\":").unwrap_or(self.events),
            ),
        }
    }

    fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.tail)
    }

    /// Returns the number after the last `label`. Ollama reports its usage in fields of this kind.
    fn number_after(&self, label: &str) -> Option<u64> {
        let text = self.text();
        let (_, rest) = text.rsplit_once(label)?;
        let digits = rest.split(|c: char| !c.is_ascii_digit()).next()?;
        digits.parse().ok()
    }

    /// Parses the last field `usage` of the response; `None` if it is missing or `null`.
    fn reported_usage(&self) -> Option<ReportedUsage> {
        let text = self.text();
        let (_, rest) = text.rsplit_once("\"usage\"")?;
        let rest = rest.trim_start().strip_prefix(':')?;

        // More text follows the value, which `serde_json::from_str` would reject.
        let mut values =
            serde_json::Deserializer::from_str(rest).into_iter::<Option<ReportedUsage>>();
        values.next()?.ok()?
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use futures::stream;
    use http_body_util::{BodyExt as _, StreamBody};
    use hyper::header::HeaderValue;

    use super::*;
    use crate::registry::Models;

    fn tokens(response: &str) -> (u64, u64) {
        let mut meter = TokenMeter::default();
        response.as_bytes().chunks(7).for_each(|part| meter.read(part));
        meter.tokens()
    }

    #[test]
    fn tokens_are_those_that_the_server_states_or_the_events_of_a_stream() {
        let filler = "x".repeat(3 * TAIL_LEN);
        let chat = r#""usage": {"prompt_tokens": 9, "completion_tokens": 4, "total_tokens": 13}}"#;
        let stream = "data: {\"usage\":null}\n\ndata: {\"usage\":{\"input_tokens\":3,\
                      \"output_tokens\":2}}\r\n\r\ndata: [DONE]\n\n";

        assert_eq!(tokens(&format!(r#"{{"choices": "{filler}", {chat}"#)), (9, 4));
        assert_eq!(tokens(r#"{"data":[],"usage":{"prompt_tokens":5,"total_tokens":5}}"#), (5, 0));
        assert_eq!(tokens(stream), (3, 2));
        assert_eq!(tokens(r#"{"done":true,"prompt_eval_count":26,"eval_count":7}"#), (26, 7));
        assert_eq!(tokens("data: a\n\ndata: b\n\n"), (0, 2));
        assert_eq!(tokens(r#"{"error":"no"}"#), (0, 0));
    }

    /// Returns the body that a client gets if the server sends `parts`.
    async fn client_body(
        content_type: &'static str,
        parts: Vec<io::Result<&'static str>>,
    ) -> io::Result<String> {
        let frames = parts
            .into_iter()
            .map(|part| part.map(|text| Frame::data(Bytes::from(text))));
        let headers = [(header::CONTENT_TYPE, HeaderValue::from_static(content_type))];
        let request = Models::default().begin(&"ollama".parse().unwrap(), "m", "curl");
        let body = MeteredBody::new(
            StreamBody::new(stream::iter(frames)),
            &headers.into_iter().collect(),
            request,
            Instant::now(),
        );
        let text = body.collect().await?.to_bytes();
        Ok(String::from_utf8(text.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn stream_of_a_lost_server_ends_with_an_error_for_its_client() {
        const EVENT: &str = "data: {\"choices\":[]}\n\n";
        let broken = || Err(io::Error::other("gone"));

        for parts in [vec![Ok(EVENT), broken()], vec![Ok(EVENT)]] {
            let text = client_body("text/event-stream", parts).await.unwrap();
            assert!(text.starts_with(&format!("{EVENT}data: {{\"error\":{{")), "{text}");
            assert!(text.contains("server_lost") && text.ends_with("\n\n"), "{text}");
        }
        let text = client_body("text/event-stream", vec![Ok("da"), broken()])
            .await
            .unwrap();
        assert!(text.starts_with("da\n\ndata: {\"error\":{"), "{text}");
        let parts = vec![Ok(EVENT), Ok("data: [DONE]\n\n")];
        let text = client_body("text/event-stream", parts).await.unwrap();
        assert!(text.ends_with("[DONE]\n\n"), "{text}");
        assert!(
            client_body("application/json", vec![Ok("{"), broken()])
                .await
                .is_err()
        );
    }
}
