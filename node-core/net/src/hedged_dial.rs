//! Hedged dials, which notice at once when a blocked network path works again.
//!
//! If a TCP SYN is lost, the system resends it only after a second. So besides the original
//! attempt, a hedged dial starts a fresh one, the *hedge*, every [`DIAL_INTERVAL`]. Each hedge
//! replaces the previous hedge, and the first attempt to finish decides the result. The original
//! attempt is never replaced, so a path with a long round trip still connects.
//!
//! See "hedged requests" in Dean and Barroso, *The Tail at Scale*, 2013.

use std::{
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use futures::{FutureExt as _, future::BoxFuture};
use libp2p::{
    Multiaddr, Transport,
    core::transport::{DialOpts, ListenerId, PortUse, TransportError, TransportEvent},
};

/// Interval of dial attempts. A path that works only briefly between two outages is noticed within
/// this time.
const DIAL_INTERVAL: Duration = Duration::from_millis(200);

/// Transport with hedged dials.
#[derive(Debug)]
pub(super) struct Hedged<T> {
    inner: T,
    /// Creates a transport for each later attempt, because the future of a dial cannot borrow
    /// `inner`.
    make: fn() -> T,
}

impl<T> Hedged<T> {
    /// Creates a hedged transport from the transports that `make` returns.
    pub(super) fn new(make: fn() -> T) -> Self {
        Self { inner: make(), make }
    }
}

impl<T> Transport for Hedged<T>
where
    T: Transport + Send + Unpin + 'static,
    T::Output: Send,
    T::Error: Send + Sync,
    T::Dial: Send + 'static,
{
    type Dial = BoxFuture<'static, Result<T::Output, T::Error>>;
    type Error = T::Error;
    type ListenerUpgrade = T::ListenerUpgrade;
    type Output = T::Output;

    fn listen_on(
        &mut self,
        id: ListenerId,
        address: Multiaddr,
    ) -> Result<(), TransportError<T::Error>> {
        self.inner.listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.inner.remove_listener(id)
    }

    fn dial(
        &mut self,
        address: Multiaddr,
        opts: DialOpts,
    ) -> Result<Self::Dial, TransportError<T::Error>> {
        let mut first = self.inner.dial(address.clone(), opts)?.boxed().fuse();
        let make = self.make;
        // Attempts at the same address need different local ports.
        let opts = DialOpts { port_use: PortUse::New, ..opts };

        let race = async move {
            // There is no additional attempt until the first interval has passed.
            let mut hedge = Box::pin(futures::future::pending().boxed().fuse());
            loop {
                futures::select_biased! {
                    result = first => return result,
                    result = hedge => return result,
                    () = tokio::time::sleep(DIAL_INTERVAL).fuse() => {
                        // An additional attempt that cannot start leaves the first one running.
                        if let Ok(dial) = make().dial(address.clone(), opts) {
                            hedge.set(dial.boxed().fuse());
                        }
                    }
                }
            }
        };

        Ok(race.boxed())
    }

    fn poll(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<TransportEvent<T::ListenerUpgrade, T::Error>> {
        Pin::new(&mut self.inner).poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::{Pending, pending},
        io,
        sync::atomic::{AtomicUsize, Ordering},
    };

    use libp2p::core::Endpoint;

    use super::*;

    /// Number of attempts made so far.
    static ATTEMPTS: AtomicUsize = AtomicUsize::new(0);

    /// Transport that answers the fourth attempt and ignores the earlier ones.
    struct Path;

    impl Transport for Path {
        type Dial = BoxFuture<'static, io::Result<usize>>;
        type Error = io::Error;
        type ListenerUpgrade = Pending<io::Result<usize>>;
        type Output = usize;

        fn listen_on(
            &mut self,
            _: ListenerId,
            address: Multiaddr,
        ) -> Result<(), TransportError<io::Error>> {
            Err(TransportError::MultiaddrNotSupported(address))
        }

        fn remove_listener(&mut self, _: ListenerId) -> bool {
            false
        }

        fn dial(
            &mut self,
            _: Multiaddr,
            _: DialOpts,
        ) -> Result<Self::Dial, TransportError<io::Error>> {
            let attempt = ATTEMPTS.fetch_add(1, Ordering::SeqCst) + 1;
            if attempt < 4 {
                Ok(pending().boxed())
            } else {
                Ok(async move { Ok(attempt) }.boxed())
            }
        }

        fn poll(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<TransportEvent<Self::ListenerUpgrade, io::Error>> {
            Poll::Pending
        }
    }

    #[tokio::test(start_paused = true)]
    async fn path_that_opens_is_noticed_at_the_next_dial() {
        let started_at = tokio::time::Instant::now();
        let opts = DialOpts { role: Endpoint::Dialer, port_use: PortUse::New };

        let dial = Hedged::new(|| Path).dial(Multiaddr::empty(), opts);

        let attempt = dial.unwrap_or_else(|error| panic!("{error}")).await.unwrap();
        assert_eq!((attempt, started_at.elapsed()), (4, 3 * DIAL_INTERVAL));
    }
}
