//! Bodies of requests that an agent answers before it has read them, such as with status 413.
//!
//! A plain proxy would lose such an early response in three ways:
//!
//! - It would send a `100 Continue` that the agent never sent. `Upload` waits for the agent's.
//! - A write to the agent would fail before the response is read. `LingeringStream` hides that.
//! - The client's socket would close with a reset while the client still sends. `Upload` therefore
//!   reads and discards the rest of the body.

use std::{
    io, mem,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::{
    body::{Body, Bytes},
    extract::Request,
    http::{StatusCode, header},
};
use covey_os::task::TaskSet;
use futures::{FutureExt as _, future::BoxFuture};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Frame, SizeHint};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::Notify,
    time::{Instant, timeout},
};

use super::coalesce::poll_write_coalesced;

/// Maximum wait for the `100 Continue` of an agent, which may never send one. curl waits as long.
const CONTINUE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time for which the rest of a refused body is discarded: `lingering_timeout` of nginx.
const LINGER_TIME: Duration = Duration::from_secs(5);

/// Body of a request on its way to an agent.
struct Upload {
    body: Body,
    /// Completes when the agent sends `100 Continue`. Until then `body` must not be read, because
    /// the first read makes hyper send its own `100 Continue` to the client.
    continue_signal: Option<BoxFuture<'static, ()>>,
    has_ended: bool,
    tasks: TaskSet,
}

/// Connection to an HTTP port, which discards writes for a while after the agent has closed it. The
/// response that the agent sent before can then still be read.
#[derive(Debug)]
pub(super) struct LingeringStream<S> {
    stream: S,
    /// Time at which the first write failed.
    failed_at: Option<Instant>,
    /// Called after a read that seems to end with the head of a response.
    after_head: fn(&S),
}

/// Prepares a request with a body for an early response of the agent.
pub(super) fn expect_early_response(request: &mut Request, tasks: &TaskSet) {
    if request.body().is_end_stream() {
        return;
    }

    let expectation = request.headers().get(header::EXPECT);
    let expects_continue =
        expectation.is_some_and(|text| text.as_bytes().eq_ignore_ascii_case(b"100-continue"));
    let continue_signal = if expects_continue {
        Some(await_continue(request))
    } else {
        None
    };

    let body = mem::take(request.body_mut());
    *request.body_mut() =
        Body::new(Upload { body, continue_signal, has_ended: false, tasks: tasks.clone() });
}

/// Returns a future that is ready once the agent has sent `100 Continue`, or the wait times out.
fn await_continue(request: &mut Request) -> BoxFuture<'static, ()> {
    let received = Arc::new(Notify::new());
    let sender = Arc::clone(&received);
    hyper::ext::on_informational(request, move |response| {
        if response.status() == StatusCode::CONTINUE {
            sender.notify_one();
        }
    });

    async move {
        // If the agent ignores the expectation, the body is sent anyway.
        let _ = timeout(CONTINUE_TIMEOUT, received.notified()).await;
    }
    .boxed()
}

impl hyper::body::Body for Upload {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if let Some(continue_signal) = &mut self.continue_signal {
            ready!(continue_signal.poll_unpin(context));
            self.continue_signal = None;
        }

        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        self.has_ended = !matches!(frame, Some(Ok(_)));
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        // Nothing needs discarding if the client has sent all, or still waits for `100 Continue`.
        let is_complete = self.has_ended || self.body.is_end_stream();
        if is_complete || self.continue_signal.is_some() {
            return;
        }

        let mut body = mem::take(&mut self.body);
        let discard = async move { while let Some(Ok(_)) = body.frame().await {} };
        self.tasks.spawn(async move {
            // A client that keeps sending for longer is cut off.
            let _ = timeout(LINGER_TIME, discard).await;
        });
    }
}

impl LingeringStream<TcpStream> {
    /// Wraps a socket, and acknowledges at once the head of a response that arrives on its own.
    ///
    /// Servers without `TCP_NODELAY`, such as Python's, hold back the body until then (RFC 896). On
    /// a reused connection, Linux would delay the acknowledgement by 40 ms.
    pub(super) fn with_quick_ack(stream: TcpStream) -> Self {
        let after_head: fn(&TcpStream) = |_socket| {
            // A failure only leaves the delay.
            #[cfg(target_os = "linux")]
            let _ = _socket.set_quickack(true);
        };
        Self { stream, failed_at: None, after_head }
    }
}

impl<S> LingeringStream<S> {
    pub(super) fn new(stream: S) -> Self {
        Self { stream, failed_at: None, after_head: |_| {} }
    }

    /// Returns the result of a write of `length` bytes. For `LINGER_TIME` after the first failure,
    /// a failed write counts as complete.
    fn ignore_error_while_lingering(
        &mut self,
        result: io::Result<usize>,
        length: usize,
    ) -> io::Result<usize> {
        let Err(error) = result else { return result };

        let failed_at = self.failed_at.get_or_insert_with(Instant::now);
        if failed_at.elapsed() < LINGER_TIME {
            Ok(length)
        } else {
            Err(error)
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for LingeringStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;

        // A chunked body ends with an empty line too.
        if let Some(text) = buffer.filled().strip_suffix(b"\r\n\r\n")
            && !text.ends_with(b"\n0")
        {
            (self.after_head)(&self.stream);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for LingeringStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = ready!(Pin::new(&mut self.stream).poll_write(context, bytes));
        Poll::Ready(self.ignore_error_while_lingering(result, bytes.len()))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = ready!(poll_write_coalesced(&mut self.stream, context, parts));
        let length = parts.iter().map(|part| part.len()).sum();
        Poll::Ready(self.ignore_error_while_lingering(result, length))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.stream).poll_shutdown(context));
        // Treat the shutdown as a write of 0 bytes, so that its error is ignored in the same way.
        Poll::Ready(self.ignore_error_while_lingering(result.map(|()| 0), 0).map(drop))
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn response_is_read_although_the_agent_closed_during_the_body() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let mut stream = LingeringStream::new(stream);
        let (mut agent, _) = listener.accept().await.unwrap();
        agent.write_all(b"413").await.unwrap();
        drop(agent);

        while stream.failed_at.is_none() {
            stream.write_all(&[7; 1_024]).await.unwrap();
        }

        let mut response = [0; 3];
        stream.read_exact(&mut response).await.unwrap();
        assert_eq!(&response, b"413");
    }
}
