//! JSON-RPC 2.0 messages, encoded as lines.
//!
//! The host talks to a program over its standard input and output, with one message on each line.
//! Programs are written in any language and also print ordinary text, so parsing is lenient: a line
//! that is not a message goes to the agent's log. A request is encoded in two steps, `begin` and
//! `finish`, because it gets its id only when it leaves the mailbox.

use std::{borrow::Cow, fmt, str::FromStr};

use bytes::Bytes;
use covey_types::{Epoch, trace::TraceContext};
use serde::{
    Deserialize, Deserializer as _,
    de::{MapAccess, Visitor},
};
use serde_json::{json, value::RawValue};

use super::lines::OutputLine;
use crate::{
    call::{LocalCall, LocalCallError},
    node_api::{NodeApiError, NodeApiResult},
    process_guard::NOT_STARTED,
};

/// Id of the `initialize` request. Later requests count up from it.
pub(crate) const INITIALIZE: u64 = 0;

/// Method that exports the state of a program, as any JSON.
pub(crate) const SNAPSHOT: &str = "covey/snapshot";
/// Method that restores a state, given in the parameter `state`.
pub(crate) const RESTORE: &str = "covey/restore";
/// Method that an incremental program answers at once, with the changes that it has not sent yet.
pub(crate) const FLUSH: &str = "covey/flush";

/// Notification to a program that its state is restored, or that there is none to restore.
pub(crate) const READY: &str = "covey/ready";
/// Notification by which a program reports a change of its state outside of a call.
pub(crate) const CHANGED: &str = "covey/changed";
/// Notification by which a program reports that it handles no further notices before its exit.
pub(crate) const FINISHED: &str = "covey/finished";

/// Parsed line of a program's output.
#[derive(Debug)]
pub(crate) enum ProgramMessage {
    /// Response to a call. `id` is `None` if the response has no id that a call could have.
    Answer { id: Option<u64>, result: Result<Bytes, LocalCallError> },
    /// Text for the agent's log: a `log` notification, or a line that is not a message.
    Log(String),
    /// Request to the node. `id` and `params` are JSON text, exactly as the program wrote them.
    Request { id: String, method: String, params: Bytes, trace: Option<TraceContext> },
    /// Request that cannot be parsed, and the reason.
    Unreadable { id: String, reason: String },
    /// The process guard, which starts the program, could not execute it.
    NotStarted(String),
    /// Other notification, with the parameters as JSON text, empty if absent.
    Notification { method: String, params: Bytes },
}

/// Members that any line of an incremental program may have beside its message.
#[derive(Debug, Default)]
pub(crate) struct LineContext {
    /// Changes of the state since the last line, as JSON text; empty if absent.
    pub(crate) changes: Bytes,
    /// Id of the call or notice whose handler makes a request.
    pub(crate) call: Option<u64>,
    /// `true` if the line is a message that could not be read to its end.
    pub(crate) is_broken: bool,
}

/// Members of the JSON object of a message, or of its error. A truncated message yields the members
/// before the cut. If a member occurs twice, the last one counts.
#[derive(Default)]
struct MessageMembers<'a> {
    jsonrpc: Option<&'a RawValue>,
    id: Option<&'a RawValue>,
    method: Option<&'a RawValue>,
    params: Option<&'a RawValue>,
    traceparent: Option<&'a RawValue>,
    result: Option<&'a RawValue>,
    error: Option<&'a RawValue>,
    code: Option<&'a RawValue>,
    message: Option<&'a RawValue>,
    data: Option<&'a RawValue>,
    changes: Option<&'a RawValue>,
    call: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(field_identifier, rename_all = "snake_case")]
enum MessageMember {
    Jsonrpc,
    Id,
    Method,
    Params,
    Traceparent,
    Result,
    Error,
    Code,
    Message,
    Data,
    Changes,
    Call,
    #[serde(other)]
    Other,
}

impl<'a> MessageMembers<'a> {
    /// Fills in the members from `text`. After an error, the members read so far remain set.
    fn read(&mut self, text: &'a str) -> serde_json::Result<()> {
        serde_json::Deserializer::from_str(text).deserialize_map(self)
    }

    /// Distinguishes responses from other objects, such as structured log lines. `jsonrpc` and `id`
    /// suffice, because some languages omit a `result` that is null.
    fn is_answer(&self) -> bool {
        let has_rpc_member =
            self.jsonrpc.is_some() || self.result.is_some() || self.error.is_some();
        self.id.is_some() && has_rpc_member
    }

    /// Returns the outcome of the call that this response belongs to.
    fn result(&self, has_valid_id: bool) -> Result<Bytes, LocalCallError> {
        if let Some(error) = non_null(self.error) {
            return Err(parse_error(error));
        }

        if !has_valid_id {
            let id = self.id.map_or("null", RawValue::get);
            return Err(unusable_response(format!(
                "the answer has the id {id}, which is no call's"
            )));
        }

        Ok(self.result.map_or(Bytes::from_static(b"null"), bytes))
    }
}

impl<'de> Visitor<'de> for &mut MessageMembers<'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(member) = map.next_key()? {
            let value = Some(map.next_value::<&RawValue>()?);
            match member {
                MessageMember::Jsonrpc => self.jsonrpc = value,
                MessageMember::Id => self.id = value,
                MessageMember::Method => self.method = value,
                MessageMember::Params => self.params = value,
                MessageMember::Traceparent => self.traceparent = value,
                MessageMember::Result => self.result = value,
                MessageMember::Error => self.error = value,
                MessageMember::Code => self.code = value,
                MessageMember::Message => self.message = value,
                MessageMember::Data => self.data = value,
                MessageMember::Changes => self.changes = value,
                MessageMember::Call => self.call = value,
                MessageMember::Other => {}
            }
        }

        Ok(())
    }
}

#[derive(Deserialize)]
struct LogParams {
    message: String,
}

#[derive(Deserialize)]
struct NotStartedParams {
    error: String,
}

/// Parses a line as JSON-RPC 2.0, and tolerates these common deviations:
///
/// - an error that is plain text, has no code, or comes together with `"result": null`
/// - integers written as floats, such as `"id": 1.0`
/// - a byte order mark, and invalid UTF-8
pub(crate) fn parse(line: &OutputLine) -> ProgramMessage {
    parse_with_context(line).0
}

/// Like [`parse`], with the members that an incremental program adds.
pub(crate) fn parse_with_context(line: &OutputLine) -> (ProgramMessage, LineContext) {
    let text = decode(&line.bytes);
    let text = text.trim_start_matches('\u{feff}').trim();
    if !text.starts_with('{') {
        return (ProgramMessage::Log(text.to_owned()), LineContext::default());
    }

    let mut members = MessageMembers::default();
    let fault = match members.read(text) {
        _ if line.is_truncated() => Some(format!("it has {} bytes", line.length)),
        outcome => outcome.err().map(|error| error.to_string()),
    };
    if let Some(reason) = fault {
        let is_broken = members.id.or(members.method).is_some() || line.is_truncated();
        let context = LineContext { is_broken, ..LineContext::default() };
        return (broken_message(line, text, &members, reason), context);
    }

    let message = whole_message(text, &members);
    // A structured log line may have members of any name.
    if matches!(message, ProgramMessage::Log(_)) && members.method.is_none() {
        return (message, LineContext::default());
    }

    let changes = non_null(members.changes).map(bytes).unwrap_or_default();
    (message, LineContext { changes, call: members.call.and_then(number), is_broken: false })
}

/// Interprets a line that is a JSON object.
fn whole_message(text: &str, members: &MessageMembers<'_>) -> ProgramMessage {
    match (non_null(members.method), non_null(members.id)) {
        (Some(method), Some(id)) => ProgramMessage::Request {
            id: id.get().to_owned(),
            method: string(method),
            params: members.params.map(bytes).unwrap_or_default(),
            // An invalid trace context is ignored, as the W3C recommends.
            trace: members.traceparent.and_then(|parent| string(parent).parse().ok()),
        },
        (Some(method), None) => notification(&string(method), members.params),
        (None, id) if members.is_answer() => {
            let call_id: Option<u64> = id.and_then(number);
            ProgramMessage::Answer { id: call_id, result: members.result(call_id.is_some()) }
        }
        (None, _) => ProgramMessage::Log(text.to_owned()),
    }
}

/// Interprets a line that is truncated or is not valid JSON, from the `members` that could be read.
///
/// If the line has an id, the side that waits for it gets an error instead of a timeout.
fn broken_message(
    line: &OutputLine,
    text: &str,
    members: &MessageMembers<'_>,
    reason: String,
) -> ProgramMessage {
    // Parsing stopped early, but the id may still be found at the end of the line.
    let tail = if line.is_truncated() {
        decode(&line.end)
    } else {
        decode(&line.bytes)
    };
    let Some(id) = non_null(members.id.or(last_id(&tail))) else {
        return ProgramMessage::Log(text.to_owned());
    };

    if non_null(members.method).is_some() {
        return ProgramMessage::Unreadable { id: id.get().to_owned(), reason };
    }

    let call_id: Option<u64> = number(id);
    if line.is_truncated() {
        let error = LocalCallError::TooBig { size: line.length, max: LocalCall::MAX_SIZE };
        return ProgramMessage::Answer { id: call_id, result: Err(error) };
    }

    // A malformed response to `initialize` is only logged, so that the program does not count as
    // started.
    if call_id == Some(INITIALIZE) {
        return ProgramMessage::Log(text.to_owned());
    }

    let error = unusable_response(format!("the answer is no JSON: {reason}"));
    ProgramMessage::Answer { id: call_id, result: Err(error) }
}

/// Decodes a line; bytes that are invalid in UTF-8 count as Latin-1.
fn decode(line: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(line) {
        return text.into();
    }

    let mut text = String::with_capacity(line.len() * 2);
    for chunk in line.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    text.into()
}

/// Returns a member unless its value is `null`.
fn non_null(member: Option<&RawValue>) -> Option<&RawValue> {
    member.filter(|value| value.get() != "null")
}

fn bytes(value: &RawValue) -> Bytes {
    Bytes::copy_from_slice(value.get().as_bytes())
}

/// Returns the content of a string, or the JSON text of another value.
fn string(value: &RawValue) -> String {
    serde_json::from_str(value.get()).unwrap_or_else(|_no_string| value.get().to_owned())
}

/// Parses an integer, also if written as a float or as text.
fn number<T: FromStr>(value: &RawValue) -> Option<T> {
    let text = value.get().trim_matches('"');
    let digits = match text.split_once('.') {
        Some((integer, fraction)) if fraction.bytes().all(|digit| digit == b'0') => integer,
        _ => text,
    };
    digits.parse().ok()
}

/// Returns the id at the very end of a message whose earlier part cannot be parsed.
fn last_id(text: &str) -> Option<&RawValue> {
    let (_, id) = text.trim_end().strip_suffix('}')?.rsplit_once("\"id\":")?;
    serde_json::from_str(id).ok()
}

/// Parses the `error` member of a response, which may be an object or any other JSON value.
fn parse_error(error: &RawValue) -> LocalCallError {
    let mut members = MessageMembers::default();
    // An error that is not an object has no members, and becomes the message as a whole.
    let _ = members.read(error.get());

    LocalCallError::Agent {
        code: members.code.and_then(number).unwrap_or(NodeApiError::FAILED),
        message: string(non_null(members.message).unwrap_or(error)),
        data: members.data.map(bytes).unwrap_or_default(),
    }
}

/// Creates the error of a call with an unusable response.
fn unusable_response(reason: String) -> LocalCallError {
    LocalCallError::agent(LocalCallError::INTERNAL_ERROR, reason)
}

/// Interprets a notification. The host itself understands `log` and the process guard's report.
fn notification(method: &str, params: Option<&RawValue>) -> ProgramMessage {
    let text = params.map_or("null", RawValue::get);

    if method == "log"
        && let Ok(LogParams { message }) = serde_json::from_str(text)
    {
        return ProgramMessage::Log(message);
    }
    if method == NOT_STARTED
        && let Ok(NotStartedParams { error }) = serde_json::from_str(text)
    {
        return ProgramMessage::NotStarted(error);
    }

    ProgramMessage::Notification {
        method: method.to_owned(),
        params: params.map(bytes).unwrap_or_default(),
    }
}

/// Returns the reason if `line` is the process guard's report that it could not execute a program.
pub(crate) fn start_error(line: &str) -> Option<String> {
    match parse(&OutputLine::new(line.as_bytes())) {
        ProgramMessage::NotStarted(error) => Some(error),
        ProgramMessage::Answer { .. }
        | ProgramMessage::Log(_)
        | ProgramMessage::Request { .. }
        | ProgramMessage::Unreadable { .. }
        | ProgramMessage::Notification { .. } => None,
    }
}

/// Completes a message from `begin` as a notification, which has no id.
pub(crate) fn finish_notice(mut line: Vec<u8>) -> Vec<u8> {
    line.extend(b"}\n");
    line
}

/// Completes a message from `begin` as a notification that the program acknowledges by `number`.
pub(crate) fn finish_numbered(mut line: Vec<u8>, number: u64) -> Vec<u8> {
    line.extend(format!(",\"notice\":{number}").bytes());
    finish_notice(line)
}

/// Encodes a call without its id. Idempotency key and trace context are separate members.
pub(crate) fn begin_call(call: &LocalCall) -> Vec<u8> {
    let mut line = begin(&call.method, &call.params);
    if let Some(key) = &call.key {
        line = with_member(line, "key", key);
    }
    if let Some(trace) = call.trace {
        line = with_member(line, "traceparent", &trace.to_string());
    }
    line
}

fn with_member(mut line: Vec<u8>, name: &str, value: &str) -> Vec<u8> {
    line.extend(format!(",\"{name}\":{}", json!(value)).bytes());
    line
}

/// Encodes a request without its id, which [`finish`] adds. Members have a fixed order without
/// spaces, so that shell scripts can parse a line.
pub(crate) fn begin(method: &str, params: &[u8]) -> Vec<u8> {
    let mut line = Vec::with_capacity(params.len() + method.len() + 64);
    line.extend(br#"{"jsonrpc":"2.0","method":"#);
    line.extend(json!(method).to_string().bytes());

    if !params.is_empty() {
        line.extend(br#","params":"#);
        // Line breaks occur in JSON only between tokens, where a space is equivalent.
        line.extend(params.iter().map(|&byte| match byte {
            b'\n' | b'\r' => b' ',
            other => other,
        }));
    }

    line
}

/// Completes a request from `begin` with its id and the line end.
pub(crate) fn finish(mut line: Vec<u8>, id: u64) -> Vec<u8> {
    line.extend(br#","id":"#);
    line.extend(id.to_string().bytes());
    line.extend(b"}\n");
    line
}

/// Encodes the first request to a program, which tells the program who and where it is.
pub(crate) fn initialize(
    name: &str,
    epoch: Epoch,
    token: Option<u64>,
    node: &str,
    keeps_state: bool,
) -> Vec<u8> {
    let mut params = json!({
        "name": name,
        "epoch": epoch.0.to_string(),
        "node": node,
        "keeps_state": keeps_state,
        "incremental": true,
    });
    if let Some((params, token)) = params.as_object_mut().zip(token) {
        params.insert("token".to_owned(), token.to_string().into());
    }

    finish(begin("initialize", params.to_string().as_bytes()), INITIALIZE)
}

/// Encodes the notification that asks a program to exit.
pub(crate) fn shutdown() -> Vec<u8> {
    let no_params = b"";
    finish_notice(begin("shutdown", no_params))
}

/// Encodes the response to a program's request; `id` is JSON as written by the program.
pub(crate) fn answer(id: &str, response: NodeApiResult) -> Vec<u8> {
    let (kind, body) = match response {
        Ok(result) => ("result", Vec::from(result)),
        Err(NodeApiError { code, message, data }) => {
            let mut error = format!(r#"{{"code":{code},"message":{}"#, json!(message)).into_bytes();
            if !data.is_empty() {
                error.extend(br#","data":"#);
                error.extend(data);
            }
            error.push(b'}');
            ("error", error)
        }
    };

    let mut line = format!(r#"{{"jsonrpc":"2.0","{kind}":"#).into_bytes();
    line.extend(body);
    line.extend(format!(r#","id":{id}}}"#).into_bytes());
    line.push(b'\n');
    line
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use covey_types::Epoch;
    use tokio::time::Instant;

    use super::{
        LocalCall, LocalCallError, NodeApiError, OutputLine, ProgramMessage, answer, begin,
        begin_call, finish, initialize, parse, shutdown,
    };
    use crate::runtime::lines::Lines;

    #[test]
    fn lines_to_the_agent_have_one_form() {
        let text = |line: Vec<u8>| String::from_utf8(line).unwrap();

        assert_eq!(
            text(finish(begin("a\"b", b"{\n}"), 7)),
            "{\"jsonrpc\":\"2.0\",\"method\":\"a\\\"b\",\"params\":{ },\"id\":7}\n"
        );
        let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let call = LocalCall::new("a", Bytes::from_static(b"1"), Instant::now());
        let call =
            LocalCall { key: Some("k\"1".into()), trace: Some(trace.parse().unwrap()), ..call };
        let members = format!(r#""params":1,"key":"k\"1","traceparent":"{trace}","id":7"#);
        assert_eq!(
            text(finish(begin_call(&call), 7)),
            format!("{{\"jsonrpc\":\"2.0\",\"method\":\"a\",{members}}}\n")
        );
        assert_eq!(text(shutdown()), "{\"jsonrpc\":\"2.0\",\"method\":\"shutdown\"}\n");
        assert!(text(initialize("x", Epoch(1), None, "y", false)).ends_with("},\"id\":0}\n"));
    }

    #[test]
    fn responses_keep_the_id_verbatim() {
        let data = Bytes::from_static(b"[1]");
        let api_error = NodeApiError { code: -1, message: "no \"x\"".to_owned(), data };
        let text = |response| String::from_utf8(answer("\"a\"", response)).unwrap();

        assert_eq!(
            text(Ok(Bytes::from_static(b"{}"))),
            "{\"jsonrpc\":\"2.0\",\"result\":{},\"id\":\"a\"}\n"
        );
        let error = r#"{"code":-1,"message":"no \"x\"","data":[1]}"#;
        assert_eq!(
            text(Err(api_error)),
            format!("{{\"jsonrpc\":\"2.0\",\"error\":{error},\"id\":\"a\"}}\n")
        );
    }

    fn read(text: &str) -> ProgramMessage {
        parse(&OutputLine::new(text.as_bytes()))
    }

    /// Returns the id and the result of a response, or the code, message and data of an error.
    fn parse_response(text: &str) -> (Option<u64>, Result<String, String>) {
        let ProgramMessage::Answer { id, result } = read(text) else {
            panic!("{text}")
        };
        let text = |bytes: Bytes| String::from_utf8(bytes.into()).unwrap();
        let error = |error: LocalCallError| {
            let LocalCallError::Agent { code, message, data } = error else {
                return error.to_string();
            };
            format!("{code} {message} {}", text(data)).trim_end().to_owned()
        };
        (id, result.map(text).map_err(error))
    }

    #[test]
    fn request_continues_the_trace_that_it_names() {
        let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

        let message = read(&format!(r#"{{"id":1,"method":"a","traceparent":"{parent}"}}"#));

        let ProgramMessage::Request { trace, .. } = message else {
            panic!()
        };
        assert_eq!(trace.unwrap().to_string(), parent);
    }

    #[test]
    fn numbers_keep_every_digit() {
        let result = "123456789012345678901234567890.50";

        let answer = parse_response(&format!(r#"{{"id":1,"result":{result}}}"#));

        assert_eq!(answer, (Some(1), Ok(result.to_owned())));
    }

    #[test]
    fn responses_of_older_dialects_are_read() {
        for (text, id, result) in [
            (r#"{"jsonrpc":"2.0","id":"7","result":null}"#, Some(7), Ok("null")),
            (r#"{"id":7.0,"result":1,"error":null}"#, Some(7), Ok("1")),
            (r#"{"jsonrpc":"2.0","id":7}"#, Some(7), Ok("null")),
            (r#"{"method":null,"params":null,"id":7,"result":1}"#, Some(7), Ok("1")),
            (r#"{"id":1,"id":7,"result":1}"#, Some(7), Ok("1")),
            ("\u{feff}{\"id\":7,\"result\":1}", Some(7), Ok("1")),
            (r#"{"id":7,"result":null,"error":"no"}"#, Some(7), Err("-32000 no")),
            (r#"{"id":7,"error":["no"]}"#, Some(7), Err(r#"-32000 ["no"]"#)),
            (r#"{"id":7,"error":{"message":"no"}}"#, Some(7), Err("-32000 no")),
            (r#"{"id":7,"error":{"code":"x"}}"#, Some(7), Err(r#"-32000 {"code":"x"}"#)),
            (r#"{"id":7,"error":{"code":7.5,"message":"no"}}"#, Some(7), Err("-32000 no")),
            (
                r#"{"id":7,"error":{"code":7,"message":null}}"#,
                Some(7),
                Err(r#"7 {"code":7,"message":null}"#),
            ),
            (
                r#"{"id":7,"result":null,"error":{"code":-5.0,"message":"no","data":[1]}}"#,
                Some(7),
                Err("-5 no [1]"),
            ),
            (r#"{"id":null,"error":{"code":-32600,"message":"no"}}"#, None, Err("-32600 no")),
        ] {
            let result = result.map(str::to_owned).map_err(str::to_owned);

            assert_eq!(parse_response(text), (id, result), "{text}");
        }
    }

    #[test]
    fn invalid_response_names_its_call_and_the_reason() {
        for (text, id, reason) in [
            (r#"{"id":7,"result":NaN}"#, Some(7), "-32603 the answer is no JSON: expected"),
            (r#"{"result": NaN, "id": 7}"#, Some(7), "-32603 the answer is no JSON: expected"),
            (
                r#"{"id":-1,"result":1}"#,
                None,
                "-32603 the answer has the id -1, which is no call's",
            ),
            (r#"{"id":"abc","result":1}"#, None, r#"-32603 the answer has the id "abc""#),
            (r#"{"id":null,"result":1}"#, None, "-32603 the answer has the id null"),
        ] {
            let (actual_id, result) = parse_response(text);

            assert_eq!(actual_id, id, "{text}");
            assert!(result.as_ref().is_err_and(|error| error.starts_with(reason)), "{result:?}");
        }
    }

    #[tokio::test]
    async fn message_that_is_too_long_is_refused_by_its_id() {
        let long = "x".repeat(1_000);
        for (text, is_answer) in [
            (format!(r#"{{"id":7,"result":"{long}"}}"#), true),
            (format!(r#"{{"result":"{long}","id":7}}"#), true),
            (format!(r#"{{"id":7,"method":"x","params":["{long}"]}}"#), false),
            (format!(r#"{{"method":"x","params":["{long}"],"id":7}}"#), false),
        ] {
            let line = Lines::new(text.as_bytes(), 100).next().await.unwrap().unwrap();

            let message = parse(&line);
            let is_refused = if let ProgramMessage::Answer { id, result: Err(error) } = &message {
                let has_size =
                    matches!(error, LocalCallError::TooBig { size, .. } if *size == text.len());
                is_answer && has_size && *id == Some(7)
            } else {
                matches!(&message, ProgramMessage::Unreadable { id, .. } if !is_answer && id == "7")
            };
            assert!(is_refused, "{message:?}");
        }
    }

    #[tokio::test]
    async fn notification_that_is_too_long_is_logged_in_part() {
        let text = format!(r#"{{"method":"log","params":["{}"]}}"#, "x".repeat(1_000));
        let line = Lines::new(text.as_bytes(), 100).next().await.unwrap().unwrap();

        let ProgramMessage::Log(log_text) = parse(&line) else {
            panic!()
        };

        assert!(text.starts_with(&log_text) && log_text.len() >= 100, "{log_text}");
    }

    #[test]
    fn invalid_utf_8_is_read_as_latin_1() {
        let line = OutputLine::new(b"{\"id\":7,\"result\":\"caf\xe9 \xc3\xa9\"}");

        let ProgramMessage::Answer { result: Ok(result), .. } = parse(&line) else {
            panic!()
        };

        assert_eq!(result, "\"café é\"");
    }

    #[test]
    fn line_that_is_no_message_goes_to_the_log() {
        let structured = [r#"{"id":1,"error_count":2}"#, r#"{"id":0,"res"#];
        for line in ["listening on stdio", "7", "[]", "null", "{}", "{"]
            .into_iter()
            .chain(structured)
        {
            let ProgramMessage::Log(text) = read(line) else {
                panic!("{line}")
            };
            assert_eq!(text, line);
        }
    }
}
