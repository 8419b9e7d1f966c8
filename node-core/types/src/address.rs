//! Virtual IP addresses, which move from a failed computer to another one.
//!
//! An admin chooses a [`VirtualAddress`] for the cluster or for a stack. Each node derives an
//! [`AddressPlan`] from the shared state, and has it carried out by the *address helper*, a small
//! program with root rights. The result comes back as an [`AddressReport`].

mod view;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use serde::{Deserialize, Serialize};

pub use view::{AddressComputerView, AddressState, AddressView};

use crate::{agent::DataSetId, ids::Name, network::NetworkId};

/// Purpose of a virtual address. Each has at most one address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AddressUse {
    /// The reverse proxy of one stationary admin, which serves all agents.
    Cluster,
    /// The ports that a stack publishes, on the computer that runs it.
    Stack(Name),
}

impl AddressUse {
    /// Returns the name of the stack; `None` for the cluster.
    #[must_use]
    pub fn stack(&self) -> Option<&Name> {
        match self {
            Self::Cluster => None,
            Self::Stack(name) => Some(name),
        }
    }
}

impl From<Option<Name>> for AddressUse {
    fn from(stack: Option<Name>) -> Self {
        stack.map_or(Self::Cluster, Self::Stack)
    }
}

/// Address that an admin has chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VirtualAddress {
    pub ip: Ipv4Addr,
    /// Network in which the address was chosen.
    pub network: NetworkId,
    /// Identity of the stack, so that a later stack of the same name does not inherit the address;
    /// zero for the cluster.
    pub data_set: DataSetId,
}

/// Instructions of a node for its address helper.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressPlan {
    /// All virtual addresses of the cluster, wherever they are held.
    pub configured: BTreeMap<AddressUse, Ipv4Addr>,
    /// Addresses that this computer should hold.
    pub holds: Vec<WantedHold>,
    /// `true` from the start of the node until it has heard from the members. Meanwhile, leases
    /// that the previous process has left for stacks are neither released nor renewed.
    pub is_provisional: bool,
}

/// Address that a computer should raise as soon as no other device answers for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedHold {
    pub usage: AddressUse,
    pub ip: Ipv4Addr,
    /// Time for which the address stays without a renewal; `None` is unlimited.
    pub lease: Option<Duration>,
    /// `true` if the address ends with the node's process, regardless of the lease.
    pub ends_with_connection: bool,
    /// Hardware address of the expected router; `None` in a network without one.
    pub router: Option<[u8; 6]>,
    /// `true` if the router must answer before the address is raised.
    pub needs_router: bool,
    /// Hardware addresses of the member that hands the address over, and serves it until then.
    pub handover_from: Vec<[u8; 6]>,
}

/// State of the virtual addresses on one computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressReport {
    pub helper: HelperState,
    /// Command that lets the computer hold all configured addresses; `None` if there is none to
    /// run.
    pub command: Option<String>,
    /// Hardware addresses of the computer.
    pub macs: Vec<[u8; 6]>,
    /// Latest result for each wanted address; no entry before the first result.
    pub holds: BTreeMap<Ipv4Addr, HoldState>,
    /// `true` if another program needs port 443 on the computer.
    pub is_web_port_taken: bool,
}

/// State of the address helper, as its node sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum HelperState {
    /// The operating system is not Linux.
    Unsupported,
    /// The helper does not run, or does not accept the node's user.
    #[default]
    Missing,
    /// The helper serves another process.
    Busy,
    /// The helper speaks another version of the protocol.
    Outdated,
    /// The helper is connected, and the computer's owner has allowed these addresses.
    Ready(BTreeSet<Ipv4Addr>),
}

/// Result of an attempt to hold an address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldState {
    /// The computer has the address.
    Held,
    /// The device with this hardware address answers for it.
    InUse([u8; 6]),
    /// The router is not the expected one.
    OtherNetwork,
    /// The router does not answer.
    RouterSilent,
    /// No connected interface is in the subnet of the address.
    NoNetwork,
    /// The helper or the kernel has refused, with the cause as a phrase for people.
    Failed(String),
}

/// Reason why an address was not set or removed, or a stack with an address not edited. Nothing
/// changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The address is in none of the `subnets`.
    #[error("{ip} is not in your home network; choose a free address in {subnets}")]
    OutsideNetwork { ip: Ipv4Addr, subnets: String },
    /// No home network is known at the moment.
    #[error(
        "this computer hasn't found its home network; if Covey has just started, try again in a \
         few seconds, or else connect the computer, and run `covey node home`"
    )]
    NotAtHome,
    /// The address has another purpose.
    #[error("{ip} is already the address of {owner}; choose a free one")]
    Taken { ip: Ipv4Addr, owner: String },
    /// No member could ever hold the cluster's address.
    #[error(
        "the cluster's address needs a Linux computer that is an admin and is not portable; if a \
         laptop always stays at home, run `covey node portable off` on it"
    )]
    NoCandidate,
    /// The agent is a program, a single container, or has replicas.
    #[error(
        "only a compose stack without replicas can have its own address; use the cluster's \
         address for {name}"
    )]
    NotAStack { name: Name },
    /// An edit would turn a stack with an address into something that cannot have one.
    #[error(
        "only a compose stack without replicas can have its own address; run `covey address \
         rm --stack {name}` first"
    )]
    HasAddress { name: Name },
    /// Nothing would answer at the address.
    #[error(
        "no port of {name} would answer at {ip}; add one without an address to \
         `ports` in its compose file, such as \"53:53/udp\""
    )]
    NothingPublished { name: Name, ip: Ipv4Addr },
    /// The stack could not start without its current address.
    #[error("the compose file of {name} publishes ports at {ip}; remove {ip} from `ports` first")]
    Bound { name: Name, ip: Ipv4Addr },
    /// There is nothing to remove.
    #[error("no address is set for {owner}")]
    NotSet { owner: String },
}
