//! Recognises HTTP by the first line of a connection, because the protocol of a published port is
//! only a guess.

use std::{future::pending, io, time::Duration};

use covey_net::Tunnel;
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::sleep};

/// Maximum length of a request line in bytes, above the limits of common servers.
const MAX_LINE_LEN: usize = 128 << 10;
/// Size of the first read in bytes, which holds the head of most requests.
const READ_LEN: usize = 4 << 10;
/// Wait for the rest of a text that may be a method, or a whole message of another protocol.
const METHOD_TIMEOUT: Duration = Duration::from_secs(1);

/// Protocol that a client speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientProtocol {
    Http1,
    /// HTTP/2 with prior knowledge (RFC 9113, section 3.3), as gRPC uses it.
    Http2,
    Other,
}

/// Reads from a client until its protocol is clear. Also returns the bytes that were read.
pub(super) async fn detect(
    client: &mut Tunnel,
    agent: &TcpStream,
) -> io::Result<(ClientProtocol, Vec<u8>)> {
    let mut bytes = Vec::with_capacity(READ_LEN);

    loop {
        let is_ambiguous = !begins_like_request(&bytes);
        let length = tokio::select! {
            biased;
            length = client.read_buf(&mut bytes) => length?,
            () = wait_for_greeting(agent) => 0,
            () = sleep(METHOD_TIMEOUT), if is_ambiguous => 0,
        };

        if length == 0 {
            return Ok((ClientProtocol::Other, bytes));
        }
        if let Some(protocol) = classify(&bytes) {
            return Ok((protocol, bytes));
        }
    }
}

/// Returns `true` if the rest of a request line is awaited without a timeout.
///
/// A browser connects long before its request, a long path may take several packets, and small
/// devices send the method in a packet of its own.
fn begins_like_request(bytes: &[u8]) -> bool {
    let is_write = ["POST ", "PUT ", "PATCH ", "DELETE "]
        .into_iter()
        .map(str::as_bytes)
        .any(|method| method.starts_with(bytes) || bytes.starts_with(method));
    is_write || bytes.windows(2).any(|pair| pair == b" /")
}

/// Waits until the agent closes, or speaks first as in SSH or SMTP. Consumes nothing.
async fn wait_for_greeting(agent: &TcpStream) {
    let mut start = [0; 4];

    // An HTTP/2 server may speak first too, with a short frame of type 4 (RFC 9113, section 6.5).
    if agent.peek(&mut start).await.is_ok() && matches!(start, [0, 0, _, 4]) {
        pending::<()>().await;
    }
}

/// Classifies a client's first bytes; `None` if they may be part of a request line (RFC 9112,
/// section 3).
fn classify(bytes: &[u8]) -> Option<ClientProtocol> {
    if bytes.len() > MAX_LINE_LEN {
        // The HTTP server of the filter refuses such a line, so it does not pass unseen.
        return Some(ClientProtocol::Http1);
    }

    let text = bytes.trim_ascii_start();
    if !text.first()?.is_ascii_alphabetic() {
        return Some(ClientProtocol::Other);
    }

    let line = text.get(..text.iter().position(u8::is_ascii_control)?)?;
    let is_http1 = line.ends_with(b" HTTP/1.1") || line.ends_with(b" HTTP/1.0");
    Some(match line {
        b"PRI * HTTP/2.0" => ClientProtocol::Http2,
        _ if is_http1 && !line.starts_with(b"CONNECT ") => ClientProtocol::Http1,
        _ => ClientProtocol::Other,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn write_that_stalls_after_its_method_is_awaited() {
        for text in ["", "POST", "PUT http://a", "MKCOL /a"] {
            assert!(begins_like_request(text.as_bytes()), "{text:?}");
        }
        assert!(!begins_like_request(b"PING"));
    }

    #[test]
    fn only_a_request_line_counts_as_http() {
        for (text, protocol) in [
            ("POST /a HTTP/1.1\r\n", Some(ClientProtocol::Http1)),
            ("\r\nMKCOL /a HTTP/1.0\n", Some(ClientProtocol::Http1)),
            ("PRI * HTTP/2.0\r\n", Some(ClientProtocol::Http2)),
            ("PO", None),
            ("POST /a HTT", None),
            ("GET key\r\n", Some(ClientProtocol::Other)),
            ("OPTIONS * RTSP/1.0\r\n", Some(ClientProtocol::Other)),
            ("CONNECT a:443 HTTP/1.1\r\n", Some(ClientProtocol::Other)),
            ("AMQP\0", Some(ClientProtocol::Other)),
            ("\x16\x03\x01", Some(ClientProtocol::Other)),
        ] {
            assert_eq!(classify(text.as_bytes()), protocol, "{text:?}");
        }
    }
}
