//! Persistent profile of a node.

use std::collections::BTreeMap;

use covey_types::{
    agent::ProgramPolicy, certificate::Certificate, hlc::Stamp, network::NetworkId, time::Wall,
};
use serde::{Deserialize, Serialize};

/// Persistent profile of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Profile {
    /// Name of the node, chosen by a user.
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// Programs of remote users that this node may run. `None` until the owner sets it. Until then,
    /// programs of the cluster are permitted, since the owner chose to join or found it.
    pub programs: Option<ProgramPolicy>,
    /// Proof of membership.
    pub certificate: Certificate,
    pub cluster_name: String,
    /// Time of the cluster's foundation.
    pub founded: Wall,
    pub whereabouts: Whereabouts,
}

/// Home networks of a computer, and its absence from them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whereabouts {
    /// Choice of the owner; `None`: a computer with a battery is portable.
    pub portable: Option<bool>,
    /// Home networks, oldest first; `None` until the node has seen a network in its cluster.
    pub homes: Option<Vec<NetworkId>>,
    /// Arrival of a portable computer in a network that is no home; `None` unless it is away.
    pub away_since: Option<Stamp>,
}
