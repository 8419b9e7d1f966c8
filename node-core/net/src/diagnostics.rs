//! Observations about the network that help to diagnose why nodes do not find each other.
//!
//! [`Net::evidence`](super::Net::evidence) collects these observations on request: the state of
//! each discovery source, whether multicast passes, and whether other nodes reach this node's
//! ports. Drawing conclusions from them is left to the caller.

use std::{io, net::IpAddr};

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Network;

/// State of one way to discover nodes, such as multicast or one configured DNS name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SourceReport {
    pub kind: SourceKind,
    /// Address, DNS name or folder that is searched; empty if the source has none.
    pub target: String,
    pub state: SourceState,
    /// Time since the last attempt, in milliseconds; `None` before the first attempt.
    pub tried_ms_ago: Option<u64>,
    /// Number of nodes found.
    pub found: u32,
    /// Error of the last attempt.
    pub error: Option<String>,
}

/// Kind of discovery source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SourceKind {
    /// Multicast on the LAN.
    Mdns,
    /// Folder shared by the instances on a machine.
    SameMachine,
    /// Addresses at which members were reached before.
    AddressBook,
    /// An address from the settings.
    Address,
    /// A DNS name from the settings.
    Dns,
    /// Addresses that members exchange about other members.
    Routing,
    /// A join key: this node looks for nearby members of the cluster that issued the key.
    JoinKey,
}

/// State of a discovery source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SourceState {
    /// Disabled in the settings.
    Off,
    /// No result yet.
    Searching,
    /// Nodes found.
    Found,
    /// Working, but no node found.
    NoneFound,
    /// Address leads back to this node.
    OnlySelf,
    /// Not working; the error states the cause.
    Failing,
}

/// Address of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterfaceAddress {
    pub interface: String,
    pub ip: IpAddr,
    /// Set if the interface is up and connected, as far as the system knows.
    pub up: bool,
}

/// Result of testing multicast on one interface, for either IPv4 or IPv6.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MulticastCheck {
    pub interface: String,
    /// Address of the interface.
    pub ip: IpAddr,
    /// Multicast group address.
    pub group: IpAddr,
    /// Set if a beacon sent by this node during the check came back.
    pub received: bool,
    /// Error of sending, if any.
    pub send_error: Option<String>,
    /// Error of receiving, if any.
    pub receive_error: Option<MulticastFailure>,
}

/// Reason why multicast cannot be received.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MulticastFailure {
    /// Another program holds the port exclusively.
    #[error("another program holds UDP port 5353 and does not share it")]
    PortTaken,
    /// Any other error of the operating system.
    #[error("{0}")]
    Refused(String),
}

impl From<&io::Error> for MulticastFailure {
    fn from(error: &io::Error) -> Self {
        if error.kind() == io::ErrorKind::AddrInUse {
            Self::PortTaken
        } else {
            Self::Refused(error.to_string())
        }
    }
}

/// Listening port of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PortReport {
    pub network: Network,
    /// Configured port; 0 for any port.
    pub configured_port: u16,
    /// Actual port; `None` while the network does not listen.
    pub bound_port: Option<u16>,
}

/// Result of probing a port of this node from another machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProbeResult {
    /// Connection succeeded.
    Open,
    /// Connection was refused.
    Refused,
    /// No response.
    Silent,
}

/// Result of a check with a node found in the lobby.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCheck {
    pub node: NodeId,
    /// Address to which the check was sent. If there were several, one that the node also
    /// announced is preferred.
    pub address: Option<IpAddr>,
    /// Address from which the node answered the multicast query at the start of the check. If there
    /// were several, one to which the check was also sent is preferred.
    pub announced: Option<IpAddr>,
    pub result: Result<PeerAnswer, CheckFailure>,
}

impl PeerCheck {
    /// Returns `true` if the check went to the address from which the node has just announced
    /// itself. Only then does a failure point to a blocked path, rather than to a stale address.
    #[must_use]
    pub fn was_asked_as_announced(&self) -> bool {
        self.announced.is_some() && self.announced == self.address
    }
}

/// Response of a node about itself and the path to this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAnswer {
    pub version: String,
    /// Milliseconds by which the node's clock is ahead of ours. Accurate to half a round trip.
    pub clock_ms: i64,
    /// Whether the node could connect to our lobby port and our fabric port, in this order; `None`
    /// if it did not try.
    pub reached: Option<(ProbeResult, ProbeResult)>,
}

/// Reason why a node in the lobby gave no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckFailure {
    /// Connection cannot be opened.
    #[error("no connection to it can be opened")]
    Unreachable,
    /// Node was connected and did not respond in time.
    #[error("it did not answer in time")]
    Silent,
    /// Node uses an unsupported version.
    #[error("it speaks a version that is not understood here")]
    Version,
}

/// Duplicate identity: another machine that runs with this node's key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DuplicateIdentity {
    /// Address of the other machine.
    pub address: String,
    /// Uptime of the other process when asked, in milliseconds.
    pub up_ms: u64,
    /// Set if this node must stop, because it started later than the other process or lost the
    /// tie-break.
    pub later: bool,
}

/// All observations about the lobby and the fabric.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    /// Addresses of this machine except loopback.
    pub interfaces: Vec<InterfaceAddress>,
    /// Multicast by interface; `None` if multicast is off.
    pub multicast: Option<Vec<MulticastCheck>>,
    pub ports: Vec<PortReport>,
    pub sources: Vec<SourceReport>,
    /// Results of the checks with nodes in the lobby.
    pub peers: Vec<PeerCheck>,
    /// Nodes with an unsupported version.
    pub other_versions: Vec<NodeId>,
    /// Duplicate identity, if detected in the last minutes.
    pub duplicate: Option<DuplicateIdentity>,
}
