//! Client of a node's control endpoint: one request per connection.

use std::{io, time::Duration};

use covey_node::control::endpoint::Endpoint;
use serde_json::Value;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use crate::error::BenchError;

/// Timeout of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout of [`get`]. Before it responds, the node may fetch a gibibyte at ten megabytes a second
/// or more.
const FETCH_TIMEOUT: Duration = Duration::from_secs(120);

/// Executes a command over a new connection.
pub(crate) async fn ask(
    stream: TcpStream,
    endpoint: &Endpoint,
    command: &str,
    arguments: &Value,
) -> Result<Value, BenchError> {
    let result = timeout(REQUEST_TIMEOUT, exchange(stream, endpoint, command, arguments)).await;
    let (status, body) = result
        .unwrap_or_else(|elapsed| Err(elapsed.into()))
        .map_err(BenchError::io("ask a node"))?;
    if status == 200 {
        return Ok(body);
    }
    Err(BenchError::Refused { command: command.to_owned(), answer: body.to_string() })
}

/// Requests a path below `/api`, and returns once a successful response begins.
pub(crate) async fn get(
    mut stream: TcpStream,
    endpoint: &Endpoint,
    path: &str,
) -> Result<(), BenchError> {
    let request = format!(
        "GET /api/{path} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
         Connection: close\r\n\r\n",
        authority(endpoint),
        endpoint.token,
    );
    // Holds the start of the status line, such as `HTTP/1.1 200`.
    let mut status = [0; 12];
    let status_read = async {
        stream.write_all(request.as_bytes()).await?;
        stream.read_exact(&mut status).await
    };
    let status_read = timeout(FETCH_TIMEOUT, status_read).await;
    status_read
        .unwrap_or_else(|elapsed| Err(elapsed.into()))
        .map_err(BenchError::io("ask a node"))?;
    if status.ends_with(b" 200") {
        return Ok(());
    }
    let answer = String::from_utf8_lossy(&status).into_owned();
    Err(BenchError::Refused { command: path.to_owned(), answer })
}

/// Host and port of the endpoint.
pub(crate) fn authority(endpoint: &Endpoint) -> &str {
    endpoint.url.strip_prefix("http://").unwrap_or(&endpoint.url)
}

async fn exchange(
    mut stream: TcpStream,
    endpoint: &Endpoint,
    command: &str,
    arguments: &Value,
) -> io::Result<(u16, Value)> {
    let body = arguments.to_string();
    let request = format!(
        "POST /api/command/{command} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        authority(endpoint),
        endpoint.token,
        body.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    let malformed = || io::Error::new(io::ErrorKind::InvalidData, format!("garbled: {answer:?}"));
    let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(malformed)?;
    let status = head.split(' ').nth(1).and_then(|text| text.parse().ok());
    Ok((status.ok_or_else(malformed)?, serde_json::from_str(body)?))
}
