//! Configuration of a node's two networks: the *lobby*, which is open to the LAN for discovery and
//! joining, and the *fabric*, which connects the members of the cluster.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use covey_types::NodeId;
use serde::Deserialize;

/// Default port of the lobby, also assumed for addresses without a port.
pub const DEFAULT_LOBBY_PORT: u16 = 4700;

/// Default port of the fabric.
pub const DEFAULT_FABRIC_PORT: u16 = 4701;

/// Configuration of the networks.
#[derive(Clone)]
pub struct NetConfig {
    /// Ed25519 secret key of the node, proven in every handshake of both networks.
    pub key: [u8; 32],
    /// Port of the lobby; 0 selects any free port. If [`DEFAULT_LOBBY_PORT`] is taken, for example
    /// by another instance on this machine, any free port is used; any other taken port is an
    /// error.
    pub lobby_port: u16,
    /// Port of the fabric. Follows the same rules as `lobby_port`, but its default is
    /// [`DEFAULT_FABRIC_PORT`].
    pub fabric_port: u16,
    /// Local addresses to listen on; `0.0.0.0` or `::` is skipped if the machine lacks that address
    /// family.
    pub listen: Vec<IpAddr>,
    /// Source addresses whose connections the lobby accepts.
    pub lobby_sources: SourceScope,
    /// Enables discovery by multicast on the LAN.
    pub mdns: bool,
    /// Folder through which nodes on the same machine find each other, because multicast does not
    /// work over loopback. `None` turns this off.
    pub same_machine: Option<PathBuf>,
    /// Static addresses for discovery, in any form accepted by
    /// [`Net::lobby_dial`](super::Net::lobby_dial).
    pub static_addresses: Vec<String>,
    /// DNS names for discovery, each as `name` or `name:port`.
    pub dns_names: Vec<String>,
    /// DNS servers for `dns_names`; empty selects the servers of the system.
    pub dns_servers: Vec<SocketAddr>,
    /// Known addresses of members from earlier runs.
    pub address_book: Vec<PeerAddresses>,
}

/// Source addresses from which a network accepts connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SourceScope {
    /// Addresses that the internet does not route, and those in a subnet of this machine.
    Local,
    /// All addresses.
    Any,
}

/// Known addresses of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAddresses {
    pub node: NodeId,
    /// Multiaddresses of the lobby.
    pub lobby: Vec<String>,
    /// Multiaddresses of the fabric.
    pub fabric: Vec<String>,
}

impl NetConfig {
    /// Creates the default configuration: default ports, every interface, multicast discovery.
    #[must_use]
    pub fn new(key: [u8; 32]) -> Self {
        Self {
            key,
            lobby_port: DEFAULT_LOBBY_PORT,
            fabric_port: DEFAULT_FABRIC_PORT,
            listen: vec![Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()],
            lobby_sources: SourceScope::Local,
            mdns: true,
            same_machine: None,
            static_addresses: Vec::new(),
            dns_names: Vec::new(),
            dns_servers: Vec::new(),
            address_book: Vec::new(),
        }
    }
}

// This is not derived, because the secret key must stay out of the logs.
impl fmt::Debug for NetConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NetConfig")
            .field("lobby_port", &self.lobby_port)
            .field("fabric_port", &self.fabric_port)
            .field("listen", &self.listen)
            .field("lobby_sources", &self.lobby_sources)
            .field("mdns", &self.mdns)
            .field("same_machine", &self.same_machine)
            .field("static_addresses", &self.static_addresses)
            .field("dns_names", &self.dns_names)
            .field("dns_servers", &self.dns_servers)
            .field("address_book", &self.address_book)
            .finish_non_exhaustive()
    }
}
