//! Error types of the networks, one per operation.

use std::{fmt, io, net::IpAddr};

/// Error of starting the networks; no port stays open.
#[derive(Debug, thiserror::Error)]
pub enum NetError {
    /// Port is taken by another program: configure another port, or 0 for any.
    #[error("port {port} of {ip}, configured for the {network}, is in use")]
    PortTaken { ip: IpAddr, port: u16, network: Network },
    /// System refuses the address: it belongs to another machine, or the port is reserved.
    #[error("the {network} cannot listen on {ip} port {port}")]
    Listen {
        ip: IpAddr,
        port: u16,
        network: Network,
        #[source]
        source: io::Error,
    },
    /// Transports could not be created from the key.
    #[error("the {network} could not be set up")]
    Setup {
        network: Network,
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

/// Network of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Network {
    /// Network open to every peer on the LAN.
    Lobby,
    /// Network of the members.
    Fabric,
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lobby => "lobby",
            Self::Fabric => "fabric",
        })
    }
}

/// Reason why a frame was not sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// Peer is not connected.
    #[error("the peer is not connected")]
    NotConnected,
    /// Send queue of the peer is full: retry later or give up.
    #[error("the peer's queue is full")]
    Busy,
    /// Frame exceeds [`MAX_FRAME`](super::MAX_FRAME).
    #[error("a frame of {0} bytes is too long")]
    TooLong(usize),
}

/// Reason why no node was reached at an address that a user entered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DialAddressError {
    /// Malformed address: expected `host`, `host:port`, or a multiaddress.
    #[error("{0:?} is no address")]
    BadAddress(String),
    /// Malformed DNS name: expected `name` or `name:port`.
    #[error("{0:?} is no DNS name")]
    BadName(String),
    /// Host name does not resolve to an address.
    #[error("the name {0:?} is not known")]
    UnknownHost(String),
    /// Machine responds, but no program listens at the port.
    #[error("the machine answers, but nothing listens at that port")]
    Refused,
    /// No response from the address.
    #[error("nothing answers there")]
    Unreachable,
    /// Responding program is not a Covey lobby of a supported version.
    #[error("what answers there is no Covey node")]
    NotCovey,
    /// Address belongs to this node.
    #[error("that is this node itself")]
    Itself,
    /// Networks have stopped.
    #[error("the network layer has stopped")]
    Stopped,
}
