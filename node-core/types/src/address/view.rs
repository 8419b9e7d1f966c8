//! Views of virtual addresses for people.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::ids::{Name, NodeId};

/// Virtual address, with its holder and the computers that could stand in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AddressView {
    pub ip: Ipv4Addr,
    /// Stack that has the address; `None` for the cluster's address.
    pub stack: Option<Name>,
    pub state: AddressState,
    pub holder: Option<NodeId>,
    /// State as a phrase, such as "held by pi", or the cause of a fault.
    pub text: String,
    /// Sentence that warns if no other computer can take over.
    pub note: Option<String>,
    /// All members, sorted by name.
    pub computers: Vec<AddressComputerView>,
}

/// State of a virtual address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AddressState {
    /// A computer holds the address.
    Held,
    /// A computer is about to raise the address.
    Pending,
    /// The stack does not run, so no computer needs the address.
    Stopped,
    /// A device outside the cluster uses the address.
    Conflict,
    /// No computer can raise the address.
    Down,
}

/// Ability of a member to hold a virtual address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AddressComputerView {
    pub node: NodeId,
    pub name: String,
    /// Reason why the computer cannot hold the address, as a phrase that follows its name, such as
    /// "is offline"; `None` if it can.
    pub obstacle: Option<String>,
    /// Command that removes the obstacle, to be run on that computer.
    pub command: Option<String>,
    /// Limit of a computer that can hold the address, as a clause that follows "but".
    pub caveat: Option<String>,
}
