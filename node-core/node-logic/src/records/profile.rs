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
    /// Whether other members may run their programs on this node; `None` until the owner decides.
    ///
    /// Without a policy, programs of the cluster are permitted, since the owner chose to join or
    /// found the cluster.
    pub programs: Option<ProgramPolicy>,
    /// Proof of membership.
    pub certificate: Certificate,
    pub cluster_name: String,
    /// Time of the cluster's foundation.
    pub founded: Wall,
    pub whereabouts: Whereabouts,
    /// `true` if the owner lets the admins of the cluster run commands here as the owner. This is
    /// never read from a shared value, a start option or a backup.
    #[serde(default)]
    pub managed: bool,
    /// Newest log version that a member has written while it shared the Raft log with this node;
    /// zero if none was newer than this node's own.
    #[serde(default)]
    pub log_received: u16,
}

/// Home networks of a computer, and its absence from them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whereabouts {
    /// `true` if the owner declared the computer portable. With `None`, a computer is portable if
    /// it has a battery.
    pub portable: Option<bool>,
    /// Home networks, oldest first; `None` until the node has seen a network as a member of its
    /// cluster.
    pub homes: Option<Vec<NetworkId>>,
    /// Time at which a portable computer arrived in a foreign network; `None` unless the computer
    /// is away.
    pub away_since: Option<Stamp>,
}
