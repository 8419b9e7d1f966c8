//! Direct client of a node's control endpoint, for tests that need an answer within a millisecond.

use std::{
    fmt, io,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::Duration,
};

use serde_json::{Value, json};

use crate::Lan;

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
    /// Executes a command with the timeout `limit`.
    ///
    /// # Errors
    ///
    /// The error of the node, or a timeout.
    pub fn ask(&self, command: &str, arguments: &Value, limit: Duration) -> Result<Value, Refused> {
        self.lan.inside(self.host, || self.endpoint.ask(command, arguments, limit))
    }

    /// Sends a request to an address of the content store. Returns the connection, from which the
    /// body of the answer can be read; each read may take `limit`.
    ///
    /// # Errors
    ///
    /// The head of an answer that reports an error, and I/O errors.
    pub fn content(
        &self,
        method: &str,
        address: &str,
        body: &[u8],
        limit: Duration,
    ) -> io::Result<TcpStream> {
        self.lan.inside(self.host, || self.endpoint.content(method, address, body, limit))
    }
}

/// Error response of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// Error code of the control interface; `unreachable_node` if nothing was sent, and `no_answer`
    /// if the connection broke before the answer.
    pub code: String,
    /// Whole response.
    pub text: String,
}

impl ControlEndpoint {
    /// Parses `control.json`.
    pub(crate) fn of(file: &Value) -> Option<Self> {
        let address = file.get("url")?.as_str()?.strip_prefix("http://")?.parse().ok()?;
        Some(Self { address, token: file.get("token")?.as_str()?.to_owned() })
    }

    /// Executes a command over a new connection. Must be called inside the node's network.
    pub(crate) fn ask(
        &self,
        command: &str,
        arguments: &Value,
        limit: Duration,
    ) -> Result<Value, Refused> {
        let failed = |code: &str| {
            let code = code.to_owned();
            move |error| Refused { code, text: format!("no answer to {command}: {error}") }
        };
        let stream = TcpStream::connect_timeout(&self.address, limit);
        let stream = stream.map_err(failed("unreachable_node"))?;
        let answer = self.exchange(stream, command, arguments, limit);
        let (status, body) = answer.map_err(failed("no_answer"))?;
        if status == 200 {
            return Ok(body);
        }
        let code = body.get("code").and_then(Value::as_str).unwrap_or("none").to_owned();
        Err(Refused { code, text: body.to_string() })
    }

    fn exchange(
        &self,
        mut stream: TcpStream,
        command: &str,
        arguments: &Value,
        limit: Duration,
    ) -> io::Result<(u16, Value)> {
        stream.set_read_timeout(Some(limit))?;
        let body = arguments.to_string();
        write!(
            stream,
            "POST /api/command/{command} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
            self.address,
            self.token,
            body.len()
        )?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        let garbled = || io::Error::new(io::ErrorKind::InvalidData, format!("garbled: {answer:?}"));
        let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(garbled)?;
        let status = head.split(' ').nth(1).and_then(|text| text.parse().ok());
        Ok((status.ok_or_else(garbled)?, serde_json::from_str(body)?))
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
        limit: Duration,
    ) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect(self.address)?;
        stream.set_read_timeout(Some(limit))?;
        // In version 1.0, the body is not cut into chunks, and ends with the connection.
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

/// Reads the head of an answer, and nothing after it; an error without the expected `status`.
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

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
