//! Address from which a stack gets the connections of the gateway.
//!
//! A connection to a published port on loopback reaches the container from the engine's gateway
//! address. Many apps trust that address, as their own computer or as their reverse proxy. The
//! gateway therefore connects at the computer's address in the LAN, which the engine keeps as the
//! source, unless the client is on that computer or the gateway acts as a reverse proxy.

use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderMap;

use super::{Downstream, headers::is_from_proxy};

/// Party for which the gateway connects to an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Caller {
    /// A program of this computer. To an agent on another computer, it is a device.
    Program,
    /// A reverse proxy that an admin has set up: the gateway's own HTTPS, or a trusted proxy. The
    /// agent may trust the headers that name the client, because no client can set them.
    Proxy,
    /// Any other client.
    Device,
}

impl Caller {
    /// Returns the caller for a client whose bytes pass unchanged.
    pub(super) fn at(peer: SocketAddr) -> Self {
        if peer.ip().is_loopback() {
            Self::Program
        } else {
            Self::Device
        }
    }

    /// Returns the caller for a request, before the gateway rewrites its headers.
    pub(super) fn of(headers: &HeaderMap, client: &Downstream) -> Self {
        if client.scheme == "https" || is_from_proxy(headers, client) {
            return Self::Proxy;
        }
        client.peer.map_or(Self::Program, Self::at)
    }
}

/// Returns this computer's IPv4 address in the LAN, or else in another network such as a VPN.
pub(super) fn lan_address() -> Option<IpAddr> {
    let addresses = covey_net::lan_addresses();
    if let [only] = addresses.as_slice() {
        return Some(*only);
    }

    let networks = covey_net::local_networks();
    let is_in_lan = |ip: &IpAddr| match ip {
        IpAddr::V4(ip) => networks.iter().any(|network| network.contains(*ip)),
        IpAddr::V6(_) => false,
    };
    addresses.into_iter().min_by_key(|ip| !is_in_lan(ip))
}
