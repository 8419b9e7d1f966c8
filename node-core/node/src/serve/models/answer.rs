//! Responses of model servers: passed on unchanged, while their tokens are counted.

use std::{
    error::Error,
    fmt::Display,
    pin::Pin,
    task::{Context, Poll, ready},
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

/// Body of a response.
#[derive(Debug)]
pub(crate) struct ModelAnswer<B> {
    /// Body as the server sends it; `None` after the end.
    body: Option<B>,
    /// `true` for a stream of events.
    is_stream: bool,
    /// `true` if HTTP marks the end of the body. Without the mark, as in HTTP/1.0, the body of a lost
    /// server ends like a complete one.
    has_mark: bool,
    /// Start of the output; `None` until a stream begins.
    since: Option<Instant>,
    meter: TokenMeter,
    request: ModelRequest,
}

/// Counts the tokens of a response.
#[derive(Debug, Default)]
struct TokenMeter {
    /// End of the response, where servers state the usage.
    tail: Vec<u8>,
    /// Complete events of a stream.
    events: u64,
    is_line_empty: bool,
}

/// Token usage as servers report it, with the field names of the chat API or of the responses API.
#[derive(Clone, Copy, Debug, Deserialize)]
struct StatedUsage {
    prompt_tokens: Option<u64>,
    completion_tokens: Option<u64>,
    input_tokens: Option<u64>,
    output_tokens: Option<u64>,
}

/// Length of the end in which the usage is searched, in bytes: only a few fields may follow it.
const TAIL_LEN: usize = 4 << 10;

impl<B> ModelAnswer<B> {
    /// Passes `body` on, which followed `headers`. The server got the request at `sent`.
    pub(crate) fn new(body: B, headers: &HeaderMap, request: ModelRequest, sent: Instant) -> Self {
        let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
        let is_stream = kind.is_some_and(|kind| kind.starts_with("text/event-stream"));
        let marks = [header::CONTENT_LENGTH, header::TRANSFER_ENCODING];
        let has_mark = marks.iter().any(|mark| headers.contains_key(mark));
        let since = Some(sent).filter(|_| !is_stream);
        Self { body: Some(body), is_stream, has_mark, since, meter: TokenMeter::default(), request }
    }
}

impl<B> Body for ModelAnswer<B>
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
        let Some(body) = &mut this.body else { return Poll::Ready(None) };
        let frame = ready!(Pin::new(body).poll_frame(context));
        match &frame {
            Some(Ok(frame)) => {
                this.since.get_or_insert_with(Instant::now);
                if let Some(data) = frame.data_ref() {
                    this.meter.read(data);
                }
            }
            Some(Err(error)) if this.is_stream => {
                this.body = None;
                return Poll::Ready(Some(Ok(Frame::data(lost_server(error)))));
            }
            None if this.is_stream && !this.has_mark && this.meter.lacks_last_event() => {
                this.body = None;
                let event = lost_server(&"the connection ended");
                return Poll::Ready(Some(Ok(Frame::data(event))));
            }
            Some(Err(_)) | None => this.body = None,
        }
        Poll::Ready(frame)
    }
}

impl<B> Drop for ModelAnswer<B> {
    fn drop(&mut self) {
        let (input, output) = self.meter.tokens();
        let took = self.since.map(|since| since.elapsed()).unwrap_or_default();
        self.request.count(input, output, took);
    }
}

/// Event that tells the client why a stream ends early.
fn lost_server(reason: &dyn Display) -> Bytes {
    let message = format!("the model server was lost within its answer: {reason}");
    format!("data: {}\n\n", ModelError::Lost(message).body()).into()
}

impl TokenMeter {
    fn read(&mut self, data: &[u8]) {
        for byte in data {
            match byte {
                b'\n' => {
                    self.events += u64::from(self.is_line_empty);
                    self.is_line_empty = !self.is_line_empty;
                }
                b'\r' => {}
                _ => self.is_line_empty = false,
            }
        }
        self.tail.extend(data.get(data.len().saturating_sub(TAIL_LEN)..).unwrap_or_default());
        let surplus = self.tail.len().saturating_sub(TAIL_LEN);
        // Truncates rarely, because the remaining bytes have to be moved.
        if surplus > TAIL_LEN {
            drop(self.tail.drain(..surplus));
        }
    }

    /// Returns the tokens of the request and of the response. A stream without a statement has
    /// about as many tokens as events.
    fn tokens(&self) -> (u64, u64) {
        match self.stated() {
            Some(stated) => (
                stated.prompt_tokens.or(stated.input_tokens).unwrap_or_default(),
                stated.completion_tokens.or(stated.output_tokens).unwrap_or_default(),
            ),
            None => (0, self.events),
        }
    }

    /// Returns `true` if a chat or a completion, whose events have `choices`, lacks its last event.
    fn lacks_last_event(&self) -> bool {
        let text = String::from_utf8_lossy(&self.tail);
        text.contains("\"choices\"") && !text.contains("[DONE]")
    }

    fn stated(&self) -> Option<StatedUsage> {
        let text = String::from_utf8_lossy(&self.tail);
        let (_, rest) = text.rsplit_once("\"usage\"")?;
        let rest = rest.trim_start().strip_prefix(':')?;
        serde_json::Deserializer::from_str(rest).into_iter::<Option<StatedUsage>>().next()?.ok()?
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use futures::stream;
    use http_body_util::{BodyExt as _, StreamBody};
    use hyper::header::HeaderValue;

    use super::*;
    use crate::serve::models::Models;

    fn tokens(answer: &str) -> (u64, u64) {
        let mut meter = TokenMeter::default();
        answer.as_bytes().chunks(7).for_each(|part| meter.read(part));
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
        assert_eq!(tokens("data: a\n\ndata: b\n\n"), (0, 2));
        assert_eq!(tokens(r#"{"error":"no"}"#), (0, 0));
    }

    /// Returns the answer that a client gets to a request whose server sends `parts`.
    async fn answer(
        kind: &'static str,
        parts: Vec<io::Result<&'static str>>,
    ) -> io::Result<String> {
        let frames = parts.into_iter().map(|part| part.map(|text| Frame::data(Bytes::from(text))));
        let headers = [(header::CONTENT_TYPE, HeaderValue::from_static(kind))];
        let request = Models::default().begin(&"ollama".parse().unwrap(), "m", "curl");
        let answer = ModelAnswer::new(
            StreamBody::new(stream::iter(frames)),
            &headers.into_iter().collect(),
            request,
            Instant::now(),
        );
        let text = answer.collect().await?.to_bytes();
        Ok(String::from_utf8(text.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn stream_of_a_lost_server_ends_with_an_error_for_its_client() {
        const EVENT: &str = "data: {\"choices\":[]}\n\n";
        let broken = || Err(io::Error::other("gone"));

        for parts in [vec![Ok(EVENT), broken()], vec![Ok(EVENT)]] {
            let text = answer("text/event-stream", parts).await.unwrap();
            assert!(text.starts_with(&format!("{EVENT}data: {{\"error\":{{")), "{text}");
            assert!(text.contains("server_lost") && text.ends_with("\n\n"), "{text}");
        }
        let complete = vec![Ok(EVENT), Ok("data: [DONE]\n\n")];
        let complete = answer("text/event-stream", complete).await.unwrap();
        assert!(complete.ends_with("[DONE]\n\n"), "{complete}");
        assert!(answer("application/json", vec![Ok("{"), broken()]).await.is_err());
    }
}
