//! The request of a probe: one `GET`, without credentials, whose redirect is not followed.
//!
//! The caller makes the connection, because it chooses the address apart from the host name.

use std::{
    io,
    time::{Duration, Instant},
};

use covey_types::agent::probe::{ProbeAnswer, TIMEOUT, USER_AGENT};
use tokio::{
    io::{
        AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _,
        BufReader,
    },
    time::timeout,
};

/// Maximum length of a response that is read, in bytes. A start page may be an endless stream.
const MAX_RESPONSE_LEN: u64 = 1 << 20;
/// Maximum length of the status line that is read, in bytes.
const MAX_STATUS_LINE_LEN: u64 = 64;
/// Maximum length of all interim responses together, in bytes. Early hints are a few links.
const MAX_INTERIM_LEN: u64 = 64 << 10;
/// Time for the rest of a response. Servers log an error if their client leaves before the end.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// Times at which real clients last got a response from an agent.
#[derive(Clone, Copy, Debug, Default)]
pub struct LatestResponses {
    /// Status from 200 to 299, which makes a probe unnecessary.
    pub success: Option<Instant>,
    /// Server error or timeout, which brings the next probe forward.
    pub failure: Option<Instant>,
}

/// Connects, and requests `path` from the server `host`. Both together may take [`TIMEOUT`].
pub async fn get<S: AsyncRead + AsyncWrite + Unpin>(
    connect: impl Future<Output = io::Result<S>>,
    host: &str,
    path: &str,
) -> ProbeAnswer {
    get_within(TIMEOUT, connect, host, path).await
}

/// Works like [`get`], with the timeout `limit`.
pub(crate) async fn get_within<S: AsyncRead + AsyncWrite + Unpin>(
    limit: Duration,
    connect: impl Future<Output = io::Result<S>>,
    host: &str,
    path: &str,
) -> ProbeAnswer {
    let exchange = async {
        let mut stream = connect.await?;
        let status = request(&mut stream, host, path).await?;
        io::Result::Ok((stream, status))
    };
    let (stream, (status, mut response)) = match timeout(limit, exchange).await {
        Ok(Ok(answered)) => answered,
        Ok(Err(error)) if error.kind() == io::ErrorKind::InvalidData => {
            return ProbeAnswer::NotHttp;
        }
        Ok(Err(_)) => return ProbeAnswer::Closed,
        Err(_elapsed) => return ProbeAnswer::Silence,
    };

    let mut rest = stream.take(MAX_RESPONSE_LEN);
    let _incomplete = timeout(DRAIN_TIMEOUT, rest.read_to_end(&mut response)).await;

    // Every browser opens a start page without credentials, so few servers count that as a failed
    // login. Transmission does, and locks everybody out after 100. Other paths are not safe either:
    // Home Assistant bans the clients that get status 401 from its API.
    let is_counted = status == 401
        && (path != "/" || String::from_utf8_lossy(&response).contains("realm=\"Transmission\""));
    if is_counted {
        ProbeAnswer::CountedLogin
    } else {
        ProbeAnswer::Status(status)
    }
}

/// Connects, and ends its half of the connection without a request. The kernel accepts connections
/// for a process that hangs, but only a working one closes them.
pub(crate) async fn await_close<S: AsyncRead + AsyncWrite + Unpin>(
    limit: Duration,
    connect: impl Future<Output = io::Result<S>>,
) -> ProbeAnswer {
    let exchange = async {
        let Ok(mut stream) = connect.await else {
            return ProbeAnswer::Closed;
        };

        // A reset is a reaction too.
        let _reset = stream.shutdown().await;
        let _end = stream.read_u8().await;
        ProbeAnswer::Listening
    };
    timeout(limit, exchange).await.unwrap_or(ProbeAnswer::Silence)
}

/// Sends the request. Returns the status of the final response, and its bytes read so far.
pub(crate) async fn request<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    host: &str,
    path: &str,
) -> io::Result<(u16, Vec<u8>)> {
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: {USER_AGENT}\r\nAccept: */*\r\n\
         Connection: close\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;

    let mut reader = BufReader::new(stream.take(MAX_INTERIM_LEN));
    loop {
        let mut head = Vec::new();
        (&mut reader)
            .take(MAX_STATUS_LINE_LEN)
            .read_until(b'\n', &mut head)
            .await?;
        let status = parse_status(&head)?;
        if status >= 200 {
            head.extend_from_slice(reader.buffer());
            return Ok((status, head));
        }

        // An interim response, such as 103 Early Hints, comes before the app has done its work, and
        // ends with its first empty line (RFC 9110, section 15.2).
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            if reader.read_until(b'\n', &mut head).await? == 0 {
                break;
            }
        }
    }
}

/// Returns the status in the start of a status line (RFC 9112, section 4).
fn parse_status(line: &[u8]) -> io::Result<u16> {
    if line.is_empty() {
        return Err(io::Error::other("the connection ended without an answer"));
    }

    // Some servers omit the space and the text after the status.
    let text = String::from_utf8_lossy(line);
    match text.split_ascii_whitespace().nth(1).map(str::parse::<u16>) {
        Some(Ok(status @ 100..)) if text.starts_with("HTTP/") => Ok(status),
        _ => Err(io::Error::new(io::ErrorKind::InvalidData, "the answer is not HTTP")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn answer_to(path: &str, response: &str) -> ProbeAnswer {
        let (client, mut server) = tokio::io::duplex(1 << 20);
        server.write_all(response.as_bytes()).await.unwrap();
        get(async { Ok(client) }, "localhost", path).await
    }

    #[tokio::test(start_paused = true)]
    async fn responses_become_answers() {
        let login = "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"Wiki\"\r\n\r\n";
        let transmission = login.replace("Wiki", "Transmission");

        assert_eq!(answer_to("/", login).await, ProbeAnswer::Status(401));
        assert_eq!(answer_to("/api/", login).await, ProbeAnswer::CountedLogin);
        assert_eq!(answer_to("/", &transmission).await, ProbeAnswer::CountedLogin);
        assert_eq!(answer_to("/", "SSH-2.0-OpenSSH\r\n").await, ProbeAnswer::NotHttp);
        assert_eq!(answer_to("/", "").await, ProbeAnswer::Silence);
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_final_response_counts() {
        let hints = "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n";
        let error = format!("{hints}HTTP/1.1 100\n\nHTTP/1.1 500 Oops\r\n\r\n");
        let login = format!("{hints}HTTP/1.1 401 Unauthorized\r\n\r\n");
        let flood = hints.repeat(10_000) + "HTTP/1.1 200 OK\r\n\r\n";

        assert_eq!(answer_to("/", &error).await, ProbeAnswer::Status(500));
        assert_eq!(answer_to("/api/", &login).await, ProbeAnswer::CountedLogin);
        assert_eq!(answer_to("/", hints).await, ProbeAnswer::Silence);
        assert_eq!(answer_to("/", &flood).await.kind(), None);
        assert_eq!(answer_to("/", "HTTP/1.1 0 Zero\r\n\r\n").await, ProbeAnswer::NotHttp);
    }
}
