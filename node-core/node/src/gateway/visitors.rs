//! Clients of the ports 80 and 443, sorted by where they come from.
//!
//! A router may forward these ports, so they are the only ones that accept connections from the
//! internet. Each kind of *visitor* has its own server and its own limits. The internet therefore
//! cannot use up the connections of the home.

use std::{
    future::pending,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use axum::{http::HeaderMap, serve::Listener};
use futures::future::{join, join_all};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::yield_now,
};

use super::{ClientLimits, audience::set_options, entrance::EntranceTable, headers::FORWARDED_FOR};

/// Connections that wait for a server that is at its limit. Further ones are closed.
const QUEUE_CAPACITY: usize = 64;

/// Origin of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visitor {
    /// Device in the home network or in an allowed private subnet, or a local container.
    Home,
    /// Trusted reverse proxy at home, whose clients may be anywhere.
    Proxy,
    /// The router, which may put its own address in the place of any client's (source NAT).
    Router,
    /// Any other address.
    Internet,
}

/// Accepted connections of one kind of visitor.
pub(super) struct VisitorQueue<S>(mpsc::Receiver<(S, SocketAddr)>);

impl Visitor {
    const ALL: [Self; 4] = [Self::Home, Self::Proxy, Self::Router, Self::Internet];

    fn of(
        peer: IpAddr,
        routers: &[Ipv4Addr],
        is_at_home: impl Fn(IpAddr) -> bool,
        is_proxy: impl Fn(IpAddr) -> bool,
    ) -> Self {
        if routers.iter().any(|router| peer == *router) {
            Self::Router
        } else if !is_at_home(peer) {
            Self::Internet
        } else if is_proxy(peer) {
            Self::Proxy
        } else {
            Self::Home
        }
    }

    /// Returns `true` if the address of an outsider who arrives this way is unknown.
    pub(super) fn hides_outsider(self, is_named_by_trusted_proxy: bool) -> bool {
        match self {
            Self::Home | Self::Proxy => !is_named_by_trusted_proxy,
            // Even in a trusted subnet, a router passes on the headers that the outsider wrote.
            Self::Router => true,
            Self::Internet => false,
        }
    }

    pub(super) fn is_at_home(self) -> bool {
        matches!(self, Self::Home | Self::Proxy)
    }

    pub(super) fn limits(self) -> ClientLimits {
        if self == Self::Home {
            ClientLimits::LAN
        } else {
            ClientLimits::INTERNET
        }
    }
}

impl EntranceTable {
    /// Runs one `server` for each kind of visitor, until the future is dropped. `wrap` prepares
    /// each admitted connection.
    pub(super) async fn serve_visitors<S, F: Future<Output = ()>>(
        &self,
        mut listener: TcpListener,
        wrap: impl Fn(TcpStream) -> S,
        server: impl Fn(Visitor, VisitorQueue<S>) -> F,
    ) {
        let mut queues = Vec::new();
        let mut servers = Vec::new();
        for visitor in Visitor::ALL {
            let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
            queues.push((visitor, sender));
            servers.push(server(visitor, VisitorQueue(receiver)));
        }

        let accept = async {
            loop {
                let (client, peer) = Listener::accept(&mut listener).await;
                let visitor = self.visitor(peer.ip());
                if (visitor.is_at_home() || self.has_internet_site())
                    && set_options(&client).is_ok()
                    && let Some((_, queue)) = queues.iter().find(|(kind, _)| *kind == visitor)
                {
                    drop(queue.try_send((wrap(client), peer)));
                }

                // The servers run in this task, and must get their turn during a burst.
                yield_now().await;
            }
        };
        let _never: ((), _) = join(accept, join_all(servers)).await;
    }

    /// Returns `true` if a request says that a proxy forwards it for a client outside the home.
    /// The claim only takes rights away, so it is believed from any sender.
    pub(super) fn is_forwarded_from_outside(&self, headers: &HeaderMap) -> bool {
        names_outsider(headers, |ip| ip.is_loopback() || self.visitor(ip).is_at_home())
    }

    fn visitor(&self, peer: IpAddr) -> Visitor {
        let is_proxy = |ip| self.proxies().contains(ip);
        Visitor::of(peer, &covey_net::routers(), |ip| self.is_at_home(ip), is_proxy)
    }

    fn has_internet_site(&self) -> bool {
        self.addresses.borrow().sites.values().any(|site| site.is_on_internet)
    }
}

/// Returns `true` unless every entry of `X-Forwarded-For` and `X-Real-IP` is an address at home.
fn names_outsider(headers: &HeaderMap, is_at_home: impl Fn(IpAddr) -> bool) -> bool {
    // Each check reads tables of the system, and no home has a longer chain of proxies.
    const MAX_ENTRIES: usize = 4;

    headers
        .get_all(FORWARDED_FOR)
        .iter()
        .chain(headers.get_all("x-real-ip"))
        .flat_map(|value| value.to_str().unwrap_or_default().split(','))
        .enumerate()
        .any(|(index, entry)| {
            index >= MAX_ENTRIES || !entry.trim().parse::<IpAddr>().is_ok_and(&is_at_home)
        })
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> Listener for VisitorQueue<S> {
    type Io = S;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (S, SocketAddr) {
        match self.0.recv().await {
            Some(client) => client,
            None => pending().await,
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok((Ipv4Addr::UNSPECIFIED, 0).into())
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn trust_as_a_proxy_brings_neither_the_router_nor_an_outsider_home() {
        let sort = |peer: [u8; 4]| {
            let is_at_home = |ip: IpAddr| matches!(ip, IpAddr::V4(ip) if ip.is_private());
            let is_proxy = |ip: IpAddr| ip != Ipv4Addr::new(10, 0, 0, 7);
            Visitor::of(peer.into(), &[Ipv4Addr::new(10, 0, 0, 1)], is_at_home, is_proxy)
        };

        let visitors = [[10, 0, 0, 7], [10, 0, 0, 8], [10, 0, 0, 1], [203, 0, 113, 9]].map(sort);

        assert_eq!(visitors, [Visitor::Home, Visitor::Proxy, Visitor::Router, Visitor::Internet]);
        assert_eq!(visitors.map(Visitor::is_at_home), [true, true, false, false]);
        assert!(Visitor::Router.hides_outsider(true) && !Visitor::Proxy.hides_outsider(true));
    }

    #[test]
    fn proxy_may_name_an_outsider_by_x_real_ip_alone() {
        let mut headers = HeaderMap::new();
        headers.insert("x-real-ip", HeaderValue::from_static("203.0.113.9"));

        assert!(names_outsider(&headers, |ip| ip.is_loopback()));
    }

    #[test]
    fn one_foreign_or_unreadable_hop_makes_an_outsider() {
        let check = |values: &[&'static str]| {
            let pairs = values
                .iter()
                .map(|value| (FORWARDED_FOR, HeaderValue::from_static(value)));
            names_outsider(&pairs.collect(), |ip| ip == Ipv4Addr::new(10, 0, 0, 7))
        };

        assert!(!check(&[]) && !check(&["10.0.0.7, 10.0.0.7"]));
        assert!(check(&["203.0.113.9, 10.0.0.7"]));
        assert!(check(&["10.0.0.7", "203.0.113.9"]));
        assert!(check(&["unknown"]) && check(&[""]));
    }
}
