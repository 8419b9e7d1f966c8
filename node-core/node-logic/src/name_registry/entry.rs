//! Claims on one name, and the rule that selects the owner.
//!
//! Several nodes may claim a name at once, for example on both sides of a partition. Every node
//! ranks the claims in the same way, so all agree on the owner without a vote (invariant N1 in
//! `name_registry`).

use std::{cmp::Reverse, sync::Arc};

use covey_types::{
    ids::{Epoch, NodeId},
    name_claim::NameClaimRecord,
    time::Wall,
};

/// Node and its claim.
#[derive(Clone, Debug)]
pub(super) struct Claimant {
    pub(super) node: NodeId,
    pub(super) claim: Arc<NameClaimRecord>,
}

/// Claims on one name, including those of nodes that are not live. Few names have several claims,
/// so a single claim is stored without an allocation.
#[derive(Debug, Default)]
pub(super) enum Claims {
    #[default]
    None,
    One(Claimant),
    Many(Vec<Claimant>),
}

impl Claims {
    pub(super) fn as_slice(&self) -> &[Claimant] {
        match self {
            Self::None => &[],
            Self::One(claimant) => std::slice::from_ref(claimant),
            Self::Many(claimants) => claimants,
        }
    }

    /// Returns the claim of `node`.
    pub(super) fn of(&self, node: NodeId) -> Option<&Arc<NameClaimRecord>> {
        let claimant = self.as_slice().iter().find(|claimant| claimant.node == node)?;
        Some(&claimant.claim)
    }

    /// Replaces the claim of `node`; `None` removes it.
    pub(super) fn put(&mut self, node: NodeId, claim: Option<Arc<NameClaimRecord>>) {
        let mut other_claimants = match std::mem::take(self) {
            Self::None => Vec::new(),
            Self::One(claimant) if claimant.node == node => Vec::new(),
            Self::One(claimant) => vec![claimant],
            Self::Many(mut claimants) => {
                claimants.retain(|claimant| claimant.node != node);
                claimants
            }
        };

        *self = match (claim, other_claimants.len()) {
            (Some(claim), 0) => Self::One(Claimant { node, claim }),
            (Some(claim), _) => {
                other_claimants.push(Claimant { node, claim });
                Self::Many(other_claimants)
            }
            (None, 0) => Self::None,
            (None, 1) => other_claimants.pop().map_or(Self::None, Self::One),
            (None, _) => Self::Many(other_claimants),
        };
    }

    /// Returns the winning claim among the nodes for which `is_live` returns `true`.
    pub(super) fn owner(&self, is_live: impl Fn(NodeId) -> bool) -> Option<&Claimant> {
        self.as_slice()
            .iter()
            .filter(|claimant| is_live(claimant.node))
            .max_by_key(|claimant| rank(claimant))
    }
}

/// Returns `true` if `claimant` ranks above `rival`.
pub(super) fn wins(claimant: &Claimant, rival: &Claimant) -> bool {
    rank(claimant) > rank(rival)
}

/// Sort key of a claim: the higher epoch wins, then the earlier claim, then the smaller node id.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ClaimRank {
    epoch: Epoch,
    /// Hybrid-clock timestamp of the claim.
    since: Reverse<(Wall, u32)>,
    node: Reverse<NodeId>,
}

fn rank(claimant: &Claimant) -> ClaimRank {
    ClaimRank {
        epoch: claimant.claim.epoch,
        since: Reverse(claimant.claim.since),
        node: Reverse(claimant.node),
    }
}
