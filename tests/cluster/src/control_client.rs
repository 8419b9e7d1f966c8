//! Direct client of a node's control endpoint, for tests that need an answer within a millisecond.

use std::{
    fmt,
    io::{self, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::Duration,
};

use serde_json::{Value, json};

use crate::{
    Lan,
    api::{CommandRequest, ErrorCode},
    from_json,
};

/// Address and token of a control endpoint.
#[derive(Clone, Debug)]
pub(crate) struct ControlEndpoint {
    pub(crate) address: SocketAddr,
    pub(crate) token: String,
}

/// Client of a node's control endpoint for use on another thread; valid while the node's process
/// runs.
#[derive(Clone, Debug)]
pub struct Caller {
    pub(crate) lan: Arc<Lan>,
    pub(crate) host: u8,
    pub(crate) endpoint: ControlEndpoint,
}

impl Caller {
    /// Executes a command, and waits at most `timeout`.
    ///
    /// # Errors
    ///
    /// The error of the node, or a timeout.
    pub fn request<R: CommandRequest>(
        &self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Reply, ErrorResponse> {
        let reply = self.ask(R::COMMAND, &json!(request), timeout)?;
        Ok(from_json(&reply))
    }

    pub(crate) fn ask(
        &self,
        command: &str,
        arguments: &Value,
        timeout: Duration,
    ) -> Result<Value, ErrorResponse> {
        self.lan
            .inside(self.host, || self.endpoint.ask(command, arguments, timeout))
    }

    /// Sends a request to an address of the content store. Returns the connection, from which the
    /// body of the answer can be read; each read may take `timeout`.
    ///
    /// # Errors
    ///
    /// The head of an answer that reports an error, and I/O errors.
    pub fn content(
        &self,
        method: &str,
        address: &str,
        body: &[u8],
        timeout: Duration,
    ) -> io::Result<TcpStream> {
        self.lan
            .inside(self.host, || self.endpoint.content(method, address, body, timeout))
    }
}

/// Error response of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct ErrorResponse {
    /// Error of the control interface; `None` if the request was not sent, and `NoAnswer` also if the
    /// connection broke before the answer.
    pub code: Option<ErrorCode>,
    /// Whole response.
    pub text: String,
}

impl ControlEndpoint {
    /// Parses `control.json`.
    pub(crate) fn from_json(file: &Value) -> Option<Self> {
        let address = file.get("url")?.as_str()?.strip_prefix("http://")?.parse().ok()?;
        Some(Self { address, token: file.get("token")?.as_str()?.to_owned() })
    }

    /// Executes a command over a new connection. Must be called inside the node's network.
    pub(crate) fn ask(
        &self,
        command: &str,
        arguments: &Value,
        timeout: Duration,
    ) -> Result<Value, ErrorResponse> {
        let error_with_code = |code| {
            move |error| ErrorResponse { code, text: format!("no answer to {command}: {error}") }
        };
        let stream = TcpStream::connect_timeout(&self.address, timeout);
        let stream = stream.map_err(error_with_code(None))?;
        let response = self.exchange(stream, command, arguments, timeout);
        let (status, body) = response.map_err(error_with_code(Some(ErrorCode::NoAnswer)))?;
        if status == 200 {
            return Ok(body);
        }
        Err(ErrorResponse { code: Some(from_json(&body)), text: body.to_string() })
    }

    fn exchange(
        &self,
        mut stream: TcpStream,
        command: &str,
        arguments: &Value,
        timeout: Duration,
    ) -> io::Result<(u16, Value)> {
        stream.set_read_timeout(Some(timeout))?;
        let body = arguments.to_string();
        write!(
            stream,
            "POST /api/command/{command} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
            self.address,
            self.token,
            body.len()
        )?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        let malformed_error =
            || io::Error::new(io::ErrorKind::InvalidData, format!("garbled: {response:?}"));
        let (head, body) = response.split_once("\r\n\r\n").ok_or_else(malformed_error)?;
        let status = head.split(' ').nth(1).and_then(|text| text.parse().ok());
        Ok((status.ok_or_else(malformed_error)?, serde_json::from_str(body)?))
    }
}

impl ControlEndpoint {
    /// Subscribes to a topic over a WebSocket (RFC 6455), until the returned stream is dropped.
    pub(crate) fn watch(&self, topic: &str) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect(self.address)?;
        write!(
            stream,
            "GET /api/subscribe HTTP/1.1\r\nHost: {}\r\nUpgrade: websocket\r\n\
             Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\
             Sec-WebSocket-Protocol: covey, {}\r\n\r\n",
            self.address, self.token
        )?;
        read_head(&mut stream, " 101 ")?;
        let request =
            json!({ "subscribe": { "id": 1, "topic": topic, "params": null } }).to_string();
        let length = u8::try_from(request.len()).ok().filter(|length| *length < 126);
        let length = length.ok_or_else(|| io::Error::other("too long a topic"))?;
        // A single text frame with a zero mask.
        stream.write_all(&[0x81, 0x80 | length, 0, 0, 0, 0])?;
        stream.write_all(request.as_bytes())?;
        Ok(stream)
    }

    fn content(
        &self,
        method: &str,
        address: &str,
        body: &[u8],
        timeout: Duration,
    ) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect(self.address)?;
        stream.set_read_timeout(Some(timeout))?;
        // With HTTP/1.0 the response body is not chunked, and ends when the connection closes.
        write!(
            stream,
            "{method} /api/content/{address} HTTP/1.0\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
             Content-Length: {}\r\n\r\n",
            self.address,
            self.token,
            body.len()
        )?;
        stream.write_all(body)?;
        read_head(&mut stream, " 200 ")?;
        Ok(stream)
    }
}

/// Reads the head of a response, and nothing after it. Fails if the status line lacks `status`.
fn read_head(stream: &mut TcpStream, status: &str) -> io::Result<()> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        head.extend(byte);
    }
    let head = String::from_utf8_lossy(&head);
    if head.lines().next().is_some_and(|line| line.contains(status)) {
        Ok(())
    } else {
        Err(io::Error::other(head.into_owned()))
    }
}

impl ErrorResponse {
    /// Returns `true` if the node has refused the command for lack of a majority.
    #[must_use]
    pub fn is_no_quorum(&self) -> bool {
        matches!(self.code, Some(ErrorCode::NoQuorum { .. }))
    }
}

impl From<ErrorResponse> for String {
    fn from(error: ErrorResponse) -> Self {
        error.text
    }
}

impl fmt::Display for ErrorResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
