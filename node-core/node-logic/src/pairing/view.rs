//! Views of pairing for display.

use covey_types::{
    certificate::Role,
    ids::{ClusterId, NodeId},
    node_summary::RequestView,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::message::{DiscoveryMethod, Refusal};

/// State of pairing, shown on the page Computers above the members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PairingView {
    /// Nearby nodes that this node can be paired with, without members.
    pub nearby: Vec<NearbyView>,
    /// Requests of other nodes to join this cluster.
    pub requests: Vec<RequestView>,
    /// Join request of this node, if any.
    pub own_request: Option<OwnRequestView>,
    pub invites: Vec<InviteView>,
}

/// Nearby node that is not a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NearbyView {
    pub node: NodeId,
    pub name: String,
    pub cluster: ClusterId,
    pub cluster_name: String,
    /// Number of members in the node's cluster.
    pub members: u16,
    /// `true` if the node may admit members.
    pub admits: bool,
    pub version: String,
    /// Operating system.
    pub os: String,
    pub discovered_by: DiscoveryMethod,
    /// Time of the latest hello.
    pub seen: Wall,
    /// Whether a user of the nearby node has asked this node to join its cluster.
    pub offers: bool,
    /// `true` if the versions of Covey are too far apart for pairing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub incompatible: bool,
}

/// Join request of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct OwnRequestView {
    /// Host that received the request.
    pub node: NodeId,
    pub name: String,
    pub cluster_name: String,
    /// Six digits shown on both screens, once known.
    pub digits: Option<String>,
    /// Four words shown on both screens, once known.
    pub words: Vec<String>,
    /// Progress of the request.
    pub phase: OwnRequestPhase,
    /// `true` until a user of this node has confirmed the code; `false` with an invite.
    pub unconfirmed: bool,
}

/// Progress of a join request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum OwnRequestPhase {
    /// Sent to the host.
    Sent,
    /// Both screens show the code; the users of both nodes must decide.
    Waiting,
    /// Refused by the host.
    Refused { reason: Refusal },
    /// The host does not respond.
    Unreachable,
}

/// Valid invite.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct InviteView {
    /// Identifier of the invite, which does not reveal the secret.
    pub id: String,
    pub role: Role,
    pub expires: Wall,
    /// `true` for a join key, which admits any number of nodes.
    pub reusable: bool,
}
