//! Claims on names, and the rules that apply to them.
//!
//! A node asserts that it owns a name by publishing a *claim* in its record. Two nodes can claim
//! the same name, for example during a partition. Every node then picks the same winner, by the
//! rules that [`Precedence`] lists.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::RuntimeKind,
    ids::{Epoch, Name},
    metadata::Metadata,
    time::Wall,
};

/// Claim on a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameClaimRecord {
    /// Epoch of the agent of this name; 0 for a name without an agent.
    pub epoch: Epoch,
    /// Time of the claim by the claiming node's hybrid clock: wall time and logical counter.
    pub since: (Wall, u32),
    /// Revision of the metadata; greater than every revision that the owner has seen.
    pub revision: u64,
    pub metadata: Metadata,
    /// Agent on the same node that holds the name; the claim ends with the agent.
    pub holder: Option<Name>,
    /// Runtime and capabilities, for an agent's own name.
    pub offer: Option<Arc<NodeOffer>>,
}

impl NameClaimRecord {
    /// Creates a claim of this node without metadata.
    #[must_use]
    pub fn without_metadata(since: (Wall, u32)) -> Self {
        let (Wall(since_ms), _) = since;
        Self {
            epoch: Epoch(0),
            since,
            revision: since_ms,
            metadata: Metadata::new(),
            holder: None,
            offer: None,
        }
    }
}

/// Runtime and capabilities of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeOffer {
    pub kind: RuntimeKind,
    pub capabilities: Vec<String>,
}

/// How the claims in a namespace are stored and shared.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum NameBackend {
    /// Claims stay on this node.
    Local,
    /// Claims are replicated to all nodes; both sides of a partition may claim one name, and
    /// converge after it heals.
    #[default]
    Replicated,
    /// Consensus grants each name to one node at a time; this needs a majority.
    Consensus,
}

/// Rule that decided between two claims.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Precedence {
    /// The agent of the winner has the later epoch.
    Epoch,
    /// The winner claimed the name first.
    #[default]
    Earlier,
    /// Both claims have the same timestamp; the smaller node id wins.
    SmallerId,
}

impl Precedence {
    /// Returns the rule by which `winner` beats `loser`.
    #[must_use]
    pub fn between(winner: &NameClaimRecord, loser: &NameClaimRecord) -> Self {
        if winner.epoch != loser.epoch {
            Self::Epoch
        } else if winner.since == loser.since {
            Self::SmallerId
        } else {
            Self::Earlier
        }
    }
}
