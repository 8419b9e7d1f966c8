//! Detects the requests of browsers at the TCP ports of agents.
//!
//! Any web page can make a browser send HTTP to any port of loopback, and many protocols skip the
//! lines that they do not understand. A page could thus send commands to a database, for example.
//! The TCP listeners therefore classify the first bytes of a client, its *opening*, before they
//! pass anything on to the agent.

use std::io;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

use super::headers::is_from_another_site;

/// Maximum length of the head of a request in bytes, above the limits of common servers.
const MAX_HEAD_LEN: usize = 128 << 10;
/// Size of one read in bytes. A browser writes its head at once, so the first read has the method.
const READ_LEN: usize = 16 << 10;

/// Meaning of the first bytes of a client.
#[derive(Debug)]
pub(super) enum Opening {
    /// Not HTTP, not from a browser, or from a page that this same port has served.
    Harmless,
    /// Request that a page of another origin has made the browser send, with its headers.
    ForeignPage(HeaderMap),
    /// Browser request with a foreign host name (DNS rebinding), or an incomplete or oversized
    /// head.
    Refused,
}

/// Reads and classifies a client's first bytes. Also returns the bytes to forward to the agent.
///
/// Meanwhile the client gets all that the agent sends, because in some protocols the server speaks
/// first.
pub(super) async fn read_opening(
    client: &mut (impl AsyncRead + AsyncWrite + Unpin),
    agent: &mut (impl AsyncRead + Unpin),
    is_own_host: impl Fn(&str) -> bool,
) -> io::Result<(Vec<u8>, Opening)> {
    let mut head = Vec::with_capacity(READ_LEN);
    let mut greeting = Vec::with_capacity(READ_LEN);
    let mut is_agent_open = true;

    loop {
        tokio::select! {
            length = client.read_buf(&mut head) => {
                let has_ended = length? == 0;
                let opening = match classify(&head, &is_own_host) {
                    Some(opening) => opening,
                    // A page can abort its request, so an incomplete head is never passed on.
                    None if has_ended => Opening::Refused,
                    None => continue,
                };
                return Ok((without_keep_alive(head), opening));
            }
            length = agent.read_buf(&mut greeting), if is_agent_open => {
                is_agent_open = length? > 0;
                if is_agent_open {
                    client.write_all(&greeting).await?;
                    greeting.clear();
                } else {
                    client.shutdown().await?;
                }
            }
        }
    }
}

/// Rewrites a browser's request to `Connection: close`. Returns any other bytes unchanged.
///
/// Only the first request is checked. A foreign page could otherwise open a link, which passes, and
/// then send a form on the same connection. Pages cannot change the header `Connection`.
fn without_keep_alive(mut bytes: Vec<u8>) -> Vec<u8> {
    const KEEP_ALIVE: &[u8] = b"\r\nConnection: keep-alive\r\n";
    const CLOSE: &[u8] = b"\r\nConnection: close\r\n";

    let is_from_browser = find_in_head(&bytes, b" HTTP/1.1\r\n").is_some()
        && find_in_head(&bytes, b"\r\nUser-Agent: Mozilla/").is_some();
    if is_from_browser && let Some(start) = find_in_head(&bytes, KEEP_ALIVE) {
        drop(bytes.splice(start..start + KEEP_ALIVE.len(), CLOSE.iter().copied()));
    }

    bytes
}

/// Returns the position of `text`, if it begins within the complete head of a request.
fn find_in_head(request: &[u8], text: &[u8]) -> Option<usize> {
    let head_len = find_ignoring_case(request, b"\r\n\r\n")?;
    find_ignoring_case(request, text).filter(|start| *start < head_len)
}

fn find_ignoring_case(bytes: &[u8], text: &[u8]) -> Option<usize> {
    bytes
        .windows(text.len())
        .position(|window| window.eq_ignore_ascii_case(text))
}

/// Classifies a client's first bytes; `None` if more are needed to complete the request's head. A
/// browser is refused unless `is_own_host` accepts its `Host` header.
pub(super) fn classify(bytes: &[u8], is_own_host: impl Fn(&str) -> bool) -> Option<Opening> {
    // A browser always begins with `METHOD /path HTTP/1.1`.
    let Some(method) = request_method(bytes) else {
        return Some(Opening::Harmless);
    };
    let text = String::from_utf8_lossy(bytes);
    if let Some((first_line, _)) = text.split_once('\n')
        && !first_line.ends_with(" HTTP/1.1\r")
    {
        return Some(Opening::Harmless);
    }

    let head = match text.split_once("\r\n\r\n") {
        Some((head, _body)) => head,
        None if bytes.len() > MAX_HEAD_LEN => return Some(Opening::Refused),
        None => return None,
    };
    let Some(headers) = parse_headers(head) else {
        return Some(Opening::Refused);
    };
    if !is_browser(&headers) {
        return Some(Opening::Harmless);
    }

    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    if !host.is_some_and(is_own_host) {
        return Some(Opening::Refused);
    }
    if is_from_another_site(&method, &headers) {
        return Some(Opening::ForeignPage(headers));
    }

    Some(Opening::Harmless)
}

/// Returns the method, if the bytes begin with a method and a path.
fn request_method(bytes: &[u8]) -> Option<Method> {
    let mut words = bytes.splitn(2, |byte| *byte == b' ');
    let method = words.next()?;
    let rest = words.next()?;
    if !rest.starts_with(b"/") {
        return None;
    }

    Method::from_bytes(method).ok()
}

/// Parses the headers below the request line, and skips malformed lines. Returns `None` if there
/// are too many headers.
fn parse_headers(head: &str) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for line in head.lines().skip(1) {
        if let Some((name, value)) = line.split_once(':')
            && let Ok(name) = name.parse::<HeaderName>()
            && let Ok(value) = value.trim().parse::<HeaderValue>()
        {
            headers.try_append(name, value).ok()?;
        }
    }

    Some(headers)
}

/// Returns `true` for the headers of a browser. A page can change the user agent in some browsers,
/// but it cannot remove `Accept-Language` or `Origin`.
fn is_browser(headers: &HeaderMap) -> bool {
    let user_agent = headers.get(header::USER_AGENT);
    user_agent.is_some_and(|name| name.as_bytes().starts_with(b"Mozilla/"))
        || headers.contains_key(header::ACCEPT_LANGUAGE)
        || headers.contains_key(header::ORIGIN)
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::{super::headers::is_local, *};

    #[test]
    fn only_foreign_requests_of_browsers_are_stopped() {
        let meaning = |text: &str| match classify(text.as_bytes(), is_local) {
            Some(Opening::Harmless) => "passes",
            Some(Opening::ForeignPage(_)) => "foreign",
            Some(Opening::Refused) => "refused",
            None => "waits",
        };
        let post = |headers: &str| meaning(&format!("POST / HTTP/1.1\r\n{headers}\r\n\r\nbody"));

        for other_protocol in ["PING", "get /key\r\n", "*1\r\n$4\r\nPING\r\n", "\0\0\0\x08"] {
            assert_eq!(meaning(other_protocol), "passes", "{other_protocol:?}");
        }
        assert_eq!(meaning("POST / HTTP/1.1\r\nHost: localhost:80\r\n"), "waits");
        assert_eq!(meaning(&format!("GET /{}", "a".repeat(MAX_HEAD_LEN))), "refused");
        assert_eq!(post("Host: bucket.example.org"), "passes");
        assert_eq!(post("Host: localhost:80\r\nOrigin: http://localhost:80"), "passes");
        assert_eq!(post("Host: localhost:80\r\nOrigin: http://example.org"), "foreign");
        assert_eq!(post("Host: example.org:80\r\nAccept-Language: en"), "refused");
    }

    #[tokio::test]
    async fn browser_gets_one_request_per_connection() {
        for (user_agent, connection, expected) in [
            ("Mozilla/5.0", "keep-alive", "close"),
            ("Mozilla/5.0", "keep-alive, Upgrade", "keep-alive, Upgrade"),
            ("node", "keep-alive", "keep-alive"),
        ] {
            let request = |connection: &str| {
                format!(
                    "POST / HTTP/1.1\r\nHost: localhost\r\nUser-Agent: {user_agent}\r\n\
                     Connection: {connection}\r\n\r\nbody\r\nConnection: keep-alive\r\n"
                )
            };
            let (mut client, mut client_end) = duplex(READ_LEN);
            let (_agent, mut agent_end) = duplex(READ_LEN);
            client.write_all(request(connection).as_bytes()).await.unwrap();

            let (bytes, _) = read_opening(&mut client_end, &mut agent_end, is_local).await.unwrap();

            assert_eq!(String::from_utf8(bytes).unwrap(), request(expected));
        }
    }

    #[tokio::test]
    async fn server_that_begins_is_heard_before_the_client_writes() {
        let (mut client, mut client_end) = duplex(64);
        let (mut agent, mut agent_end) = duplex(64);
        let dialogue = async {
            agent.write_u8(7).await.unwrap();
            assert_eq!(client.read_u8().await.unwrap(), 7);
            client.write_all(b"EHLO a\r\n").await.unwrap();
        };

        let opening = read_opening(&mut client_end, &mut agent_end, is_local);
        let (opening, ()) = tokio::join!(opening, dialogue);

        let (bytes, opening) = opening.unwrap();
        assert!(bytes == b"EHLO a\r\n" && matches!(opening, Opening::Harmless));
    }
}
