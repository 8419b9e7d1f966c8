//! Tells the host when a connection to an HTTP port carries its first request from a client.
//!
//! A copy of data that has served clients wins conflicts, so a probe must not count. The connection
//! itself does not tell: the gateway of any member may have opened it, and reuses it for both.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll},
};

use covey_types::agent::probe::is_probe;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Connection to an agent, which calls a function before the first bytes that are not a probe.
pub(super) struct FirstClient<S, F> {
    stream: S,
    on_client: Option<F>,
}

impl<S, F: FnOnce()> FirstClient<S, F> {
    pub(super) fn new(stream: S, on_client: F) -> Self {
        Self { stream, on_client: Some(on_client) }
    }

    fn inspect(&mut self, bytes: &[u8]) {
        if let Some(on_client) = self
            .on_client
            .take_if(|_| !bytes.is_empty() && !is_whole_probe(bytes))
        {
            on_client();
        }
    }
}

/// Returns `true` if `bytes` are one probe and nothing else. In doubt, they are from a client.
fn is_whole_probe(bytes: &[u8]) -> bool {
    let Some((head, "")) = str::from_utf8(bytes)
        .ok()
        .and_then(|text| text.split_once("\r\n\r\n"))
    else {
        return false;
    };

    let method = head.split(' ').next().unwrap_or_default();
    head.lines()
        .filter_map(|line| line.split_once(": "))
        .any(|(name, value)| {
            name.eq_ignore_ascii_case("user-agent") && is_probe(method, value.as_bytes())
        })
}

impl<S: AsyncRead + Unpin, F: Unpin> AsyncRead for FirstClient<S, F> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin, F: FnOnce() + Unpin> AsyncWrite for FirstClient<S, F> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.inspect(bytes);
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        for part in parts {
            self.inspect(part);
        }
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn probe_is_no_client_but_the_next_request_on_its_connection_is() {
        let has_served = Cell::new(false);
        let mut stream = FirstClient::new(tokio::io::sink(), || has_served.set(true));

        for (method, is_client) in [("GET", false), ("POST", true)] {
            let request = format!("{method} / HTTP/1.1\r\nuser-agent: covey-probe\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            assert_eq!(has_served.get(), is_client);
        }
    }
}
