//! Connection of a machine to its local network.
//!
//! When a member falls silent, either that member is gone or this node has lost its own network.
//! The node tells the two apart by a *witness*: its router, or else the carrier of its link. As
//! long as the router replies or the link is up, the fault is taken to lie with the member.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Result of a probe of the machine's connection to its local network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Uplink {
    /// No interface has a carrier.
    Down,
    /// The link is up, in a network without a default gateway.
    Link,
    /// The link is up with only link-local addresses, as on a cable between two computers. Such a
    /// link fails together with the other computer.
    DirectCable,
    /// The default gateway is the host of this virtual machine or container, so neither the gateway
    /// nor the link ever fails.
    OwnHost,
    /// The default gateway replied.
    Replied(Router),
    /// The link is up, and the default gateway did not reply.
    Silent(Router),
}

/// Default gateway of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Router {
    pub ip: Ipv4Addr,
    /// Hardware address; `None` while the router answers no ARP request.
    pub mac: Option<[u8; 6]>,
}

impl Router {
    /// Returns `true` unless the addresses show that `other` is a different device.
    #[must_use]
    pub fn may_be(self, other: Self) -> bool {
        match (self.mac, other.mac) {
            (Some(own_mac), Some(other_mac)) => self.ip == other.ip && own_mac == other_mac,
            _ => self.ip == other.ip,
        }
    }
}

/// Means by which a node distinguishes the loss of a member from the loss of its own network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Witness {
    /// Carrier of the node's own link.
    #[default]
    Link,
    /// Replies of the default gateway.
    Router,
    /// No witness. The node can observe only the end of a member's process, and no other loss.
    None,
}

impl Witness {
    /// Returns a phrase that describes the witness to people. For `Witness::None`, the phrase
    /// explains the consequences.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Router => "the router",
            Self::Link => "the network link of this computer",
            Self::None => {
                "none (direct cable or virtual network): if a computer is lost, its agents without \
                 data start after a minute, and those with data wait for a person"
            }
        }
    }
}
