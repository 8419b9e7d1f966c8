//! Networks of a node. This is the only crate that uses libp2p.
//!
//! The *lobby* is open to every peer on the LAN: it announces the node, discovers other nodes, and
//! answers requests limited in size and rate. The *fabric* connects the members: a connection from
//! a peer outside the allow list is closed before any protocol handles it. Both networks
//! authenticate with the same Ed25519 key, whose public half is the node id.
//!
//! [`start`] returns a [`Net`] handle and a queue of [`NetEvent`]s. Frames of agent messages bypass
//! the queue: reader tasks pass frames to the [`FrameSink`].
//!
//! # Not here
//!
//! Membership, failure detection and the decision to dial belong to the node's state machine; the
//! meaning of frames belongs to the RPC layer.

mod address;
mod address_book;
mod config;
mod connection_limits;
mod diagnostics;
mod dns;
mod duplicate_identity;
mod error;
mod event;
mod fabric;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod gone;
mod handle;
mod hedged_dial;
mod instance;
mod interfaces;
mod lanes;
mod limits;
mod listen;
mod lobby;
mod local_names;
mod multicast;
mod networks;
mod outbox;
mod peer_id;
#[cfg(target_os = "linux")]
mod permanent_addresses;
mod rate_limit;
mod same_machine;
mod start;
#[cfg(test)]
mod tests;
mod transport;
mod uplink;

pub use config::{DEFAULT_FABRIC_PORT, DEFAULT_LOBBY_PORT, NetConfig, PeerAddresses, SourceScope};
pub use diagnostics::{
    CheckFailure, DuplicateIdentity, Evidence, InterfaceAddress, MulticastCheck, MulticastFailure,
    PeerAnswer, PeerCheck, PortReport, ProbeResult, SourceKind, SourceReport, SourceState,
};
pub use error::{DialAddressError, NetError, Network, SendError};
pub use event::{ByteStream, FrameSink, NetEvent, TrafficClass, Tunnel};
pub use handle::Net;
pub use interfaces::{ipv4_addresses, is_on_link, lan_addresses};
pub use limits::MAX_FRAME;
pub use networks::{guest_bridges, is_guest, local_networks};
pub use start::{PendingFabric, StartedNet, start};
pub use uplink::{is_address_in_use, probe_uplink, routers};
