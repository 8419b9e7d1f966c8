//! Placement of agents: constraints and strategies.
//!
//! The constraints narrow down the nodes that may run an agent, and the strategy picks one of them.
//! Where the nodes cannot each compute the same answer, the *steward* decides: the live member that
//! rendezvous hashing selects for the agent's namespace.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{audience::Audience, ids::Name};

/// Constraints on the node of an agent, and the strategy that selects a permitted node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct Placement {
    /// Strategy that selects a permitted node.
    pub strategy: PlacementStrategy,
    /// Supported operating systems (`linux`, `macos`, `windows`); empty for any.
    pub os: Vec<String>,
    /// Supported architectures (`x86_64`, `aarch64`); empty for any.
    pub arch: Vec<String>,
    /// Labels that a node must have, with their values.
    pub labels: BTreeMap<String, String>,
    /// Labels that a node must have with any value, such as `gpu`.
    pub capabilities: Vec<String>,
    /// Free memory required on the node at the start of the agent, in MiB.
    pub free_memory_mib: u32,
    /// Idle CPU time required on the node at the start of the agent, in percent of one CPU.
    pub free_cpu_percent: u32,
    /// Agents that must run on the same node; the agent waits while any of them is down.
    pub near: Vec<Name>,
    /// Agents that must run on different nodes.
    pub apart: Vec<Name>,
    /// Label by which [`PlacementStrategy::Spread`] separates replicas. With `room`, for example,
    /// nodes in the same room count as one location. With `None`, each node is its own location.
    pub spread_by: Option<String>,
    /// `true` if a joining node takes over its share of the agents; only agents with state hand-off
    /// are moved.
    pub redistribute: bool,
    /// Members that may store snapshots and copies of the log. An agent that keeps data or state
    /// runs only on these.
    #[ts(as = "Option<Audience>", optional)]
    pub keepers: Audience,
    /// `true` if the agent's folders and external volumes have the same files on all computers, as
    /// on a network share. Otherwise an agent that can write to any of them stays on its computer.
    #[ts(as = "Option<bool>", optional)]
    pub shared_folders: bool,
}

/// Strategy that selects a node among those permitted. All but the first two depend on existing
/// placements, so the steward of the namespace decides for all nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PlacementStrategy {
    /// Highest rendezvous score of name and node, in proportion to the node weights.
    #[default]
    Rendezvous,
    /// Node chosen by a user, without fail-over: the agent waits while the node is down.
    Pinned,
    /// Node with the most idle CPU time in its latest sample, reduced by the placements made since
    /// that sample.
    LeastLoaded,
    /// Node with the fewest agents relative to its weight; separates replicas first.
    Spread,
    /// Random node, with uniform probability.
    Random,
    /// Node with the lowest ask (its published price), raised by the placements made since the ask
    /// was published. Nodes without an ask are excluded. No credits are paid.
    Auction,
}

/// Policy on whose programs a node runs. The owner of the node sets the policy, and every node
/// respects it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ProgramPolicy {
    /// Only programs started by this node's own user.
    #[default]
    Own,
    /// Programs started by any admin of the cluster.
    Cluster,
    /// Programs of this node's own user; of other users only confined programs and containers that
    /// get no path of this computer.
    Confined,
}
