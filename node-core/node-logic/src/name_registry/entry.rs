//! Claims on one name, and the rule that selects the owner.

use std::{cmp::Reverse, sync::Arc};

use covey_types::{
    ids::{Epoch, NodeId},
    name_claim::NameClaimRecord,
    time::Wall,
};

/// Node and its claim.
pub(super) type Claimant = (NodeId, Arc<NameClaimRecord>);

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
        self.as_slice().iter().find(|(holder, _)| *holder == node).map(|(_, claim)| claim)
    }

    /// Replaces the claim of `node`; `None` removes it.
    pub(super) fn put(&mut self, node: NodeId, claim: Option<Arc<NameClaimRecord>>) {
        let mut other_claimants = match std::mem::take(self) {
            Self::None => Vec::new(),
            Self::One((holder, _)) if holder == node => Vec::new(),
            Self::One(claimant) => vec![claimant],
            Self::Many(mut claimants) => {
                claimants.retain(|(holder, _)| *holder != node);
                claimants
            }
        };
        *self = match (claim, other_claimants.len()) {
            (Some(claim), 0) => Self::One((node, claim)),
            (Some(claim), _) => {
                other_claimants.push((node, claim));
                Self::Many(other_claimants)
            }
            (None, 0) => Self::None,
            (None, 1) => other_claimants.pop().map_or(Self::None, Self::One),
            (None, _) => Self::Many(other_claimants),
        };
    }

    /// Returns the winning claim among the nodes for which `is_present` returns `true`.
    pub(super) fn owner(&self, is_present: impl Fn(NodeId) -> bool) -> Option<&Claimant> {
        self.as_slice().iter().filter(|(node, _)| is_present(*node)).max_by_key(|claim| rank(claim))
    }
}

/// Returns `true` if claim `claimant` ranks above `rival`.
pub(super) fn wins(claimant: &Claimant, rival: &Claimant) -> bool {
    rank(claimant) > rank(rival)
}

/// Hybrid-clock timestamp of a claim.
type ClaimTime = (Wall, u32);

/// Returns the sort key of a claim: the higher epoch wins, then the earlier claim, then the smaller
/// node id.
fn rank((node, claim): &Claimant) -> (Epoch, Reverse<(ClaimTime, NodeId)>) {
    (claim.epoch, Reverse((claim.since, *node)))
}
