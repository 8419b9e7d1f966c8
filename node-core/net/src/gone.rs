//! Waits that end with the verdict of the failure detector.
//!
//! A member that loses power closes no connection, and TCP takes a quarter of an hour to give up.
//! The node therefore tells the network which members are *gone*: down, asleep or left.

use std::{
    collections::BTreeSet,
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use covey_types::NodeId;
use futures::{FutureExt as _, future::BoxFuture};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::watch,
    time::timeout,
};

use crate::Tunnel;

/// Time for which a member must stay gone. It may still be sending after it has announced its leave
/// or sleep, and a returning member answers two heartbeats before it counts as alive.
const GRACE: Duration = Duration::from_secs(5);

/// Members that are gone; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct GoneMembers(watch::Sender<BTreeSet<NodeId>>);

/// Tunnel that fails instead of waiting for a member that is gone.
struct WatchedTunnel {
    tunnel: Tunnel,
    // Two tasks may share the tunnel, and a future wakes only one.
    reading: Verdict,
    writing: Verdict,
}

/// Wait until a member is gone; `None` once it has ended.
struct Verdict(Option<BoxFuture<'static, ()>>);

impl GoneMembers {
    pub(crate) fn set(&self, members: BTreeSet<NodeId>) {
        if *self.0.borrow() != members {
            self.0.send_replace(members);
        }
    }

    /// Waits until `peer` has been gone for [`GRACE`], or the networks have ended.
    pub(crate) fn until_gone(&self, peer: NodeId) -> BoxFuture<'static, ()> {
        let mut members = self.0.subscribe();
        Box::pin(async move {
            loop {
                if members.wait_for(|gone| gone.contains(&peer)).await.is_err() {
                    return;
                }

                let comeback = members.wait_for(|gone| !gone.contains(&peer));
                if timeout(GRACE, comeback).await.is_err() {
                    return;
                }
            }
        })
    }

    pub(crate) fn watch(&self, peer: NodeId, tunnel: Tunnel) -> Tunnel {
        let reading = Verdict(Some(self.until_gone(peer)));
        let writing = Verdict(Some(self.until_gone(peer)));
        Box::new(WatchedTunnel { tunnel, reading, writing })
    }
}

impl Verdict {
    /// Passes on the state of an operation, but fails a pending one if the member is gone.
    fn judge<T>(
        &mut self,
        cx: &mut Context<'_>,
        operation: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if operation.is_ready() {
            return operation;
        }

        if let Some(wait) = &mut self.0 {
            ready!(wait.poll_unpin(cx));
            self.0 = None;
        }
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the computer is offline")))
    }
}

impl AsyncRead for WatchedTunnel {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let operation = Pin::new(&mut self.tunnel).poll_read(cx, buffer);
        self.reading.judge(cx, operation)
    }
}

impl AsyncWrite for WatchedTunnel {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let operation = Pin::new(&mut self.tunnel).poll_write(cx, bytes);
        self.writing.judge(cx, operation)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let operation = Pin::new(&mut self.tunnel).poll_flush(cx);
        self.writing.judge(cx, operation)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let operation = Pin::new(&mut self.tunnel).poll_shutdown(cx);
        self.writing.judge(cx, operation)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, duplex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn tunnel_fails_only_if_its_member_stays_gone() {
        let peer = NodeId([1; 32]);
        let members = GoneMembers::default();
        let (near_end, _far_end) = duplex(1);
        let mut tunnel = members.watch(peer, Box::new(near_end));

        members.set([peer].into());
        timeout(GRACE / 2, tunnel.read_u8()).await.unwrap_err();
        members.set(BTreeSet::new());
        timeout(GRACE * 2, tunnel.read_u8()).await.unwrap_err();
        members.set([peer].into());

        assert_eq!(tunnel.read_u8().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}
