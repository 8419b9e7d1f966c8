//! Messages between a node and the helper: one JSON value per packet of a `SOCK_SEQPACKET` socket.
//!
//! The helper sends a greeting. It then answers each `[id, request]` with `[id, reply]`, at once:
//! the client polls for the outcome of a probe, so that no request waits behind another.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use serde::{Deserialize, Serialize};

/// Folder of the socket and the leases. The system empties it at boot.
pub(crate) const FOLDER: &str = "/run/covey-address";
/// File in which root lists what is allowed.
pub(crate) const CONFIG: &str = "/etc/covey-address.json";
/// Limit of the addresses on the list and in use, which bounds the helper's memory, packets and
/// replies.
pub(crate) const MAX_ADDRESSES: usize = 64;
/// Name of the socket in the folder.
pub(crate) const SOCKET: &str = "socket";

/// Ethernet hardware address.
pub type Mac = [u8; 6];

/// Lease on an address. While it lasts, the helper raises the address whenever that is safe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub ip: Ipv4Addr,
    /// Duration from the request on, including sleep; `None` if unlimited.
    pub lease: Option<Duration>,
    /// Ends the lease early when the connection closes.
    pub ends_with_connection: bool,
    /// Expected hardware address of the default gateway; `None` accepts any.
    pub router: Option<Mac>,
    /// Raises the address only if the gateway answers. Silence never drops a raised address.
    pub needs_router: bool,
    /// Previous holder, which is ignored for two seconds from the first request that names it.
    /// Beyond five handovers of an address in a minute, the helper waits until it is free.
    pub handover_from: Vec<Mac>,
}

/// State of an address on this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum AddressState {
    #[error("this computer holds the address")]
    Held,
    /// No host answered a probe, or the address has no lease.
    #[error("the address is free")]
    Free,
    #[error("the address is being probed")]
    Probing,
    #[error("the device {} uses the address", .0.map(|byte| format!("{byte:02x}")).join(":"))]
    InUse(Mac),
    #[error("this computer is in a network with another router")]
    OtherNetwork,
    #[error("the router does not answer")]
    RouterSilent,
    #[error("this computer is not connected to the subnet of the address")]
    NoNetwork,
    #[error("the address is not allowed on this computer")]
    NotAllowed,
    #[error("the address belongs to a router, to this computer or to the subnet itself")]
    Reserved,
    /// A system call failed.
    #[error("{0}")]
    Failed(String),
}

/// State of the helper.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Addresses that root has allowed, in ascending order.
    pub allowed: Vec<Ipv4Addr>,
    /// Addresses with a lease, raised or not, including those of earlier connections.
    pub leases: BTreeMap<Ipv4Addr, AddressState>,
    /// Up to eight hardware addresses with which this computer may answer for an allowed address.
    pub macs: Vec<Mac>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Carries the addresses that the cluster uses, which count as allowed if any address is.
    Status(Vec<Ipv4Addr>),
    Probe(Ipv4Addr),
    ProbeState(Ipv4Addr),
    Hold(Hold),
    HoldState(Ipv4Addr),
    Release(Ipv4Addr),
    Listen(Ipv4Addr, u16),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Reply {
    Status(Status),
    State(AddressState),
    /// The packet carries the descriptor of the socket.
    Listening,
    PortInUse,
}
