//! Log of name and group changes for watchers.
//!
//! A *watcher* is a client that follows these changes. All watchers read the same log and remember
//! their own position in it, so a watcher costs no memory here. If a slow watcher asks for changes
//! that have been dropped, it is told how many it missed (invariant N5 in `name_registry`).

use std::{collections::VecDeque, sync::Arc};

use covey_types::{
    ids::Name,
    name_claim::{NameClaimRecord, Precedence},
};

use crate::name_registry::{
    ChangeKind, ChangeView, ClaimView, MemberView, entry::Claimant, group::GroupMember,
};

/// Maximum number of changes in one page.
pub const MAX_CHANGES_PAGE: usize = 1_000;

/// Change of a name or a group.
#[derive(Clone, Debug)]
pub(super) enum ChangedItem {
    Registered(Claimant),
    Updated(Claimant),
    Removed(Claimant),
    Conflict { winner: Claimant, loser: Claimant },
    Joined(GroupMember, Arc<NameClaimRecord>),
    Left(GroupMember, Arc<NameClaimRecord>),
}

/// Bounded log of the most recent changes.
#[derive(Debug, Default)]
pub struct RecentChanges {
    log: VecDeque<(Name, ChangedItem)>,
    /// Number of changes dropped from the log.
    dropped_count: u64,
}

impl RecentChanges {
    /// Number of retained changes, about 2 MiB. A watcher may fall behind by two bulk commands of
    /// the maximum size without missing a change.
    pub const CAPACITY: usize = 16_384;

    pub(super) fn push(&mut self, name: &Name, change: ChangedItem) {
        self.log.push_back((name.clone(), change));
        if self.log.len() > Self::CAPACITY {
            self.log.pop_front();
            self.dropped_count += 1;
        }
    }

    /// Returns the sequence number of the newest change; 0 before the first.
    #[must_use]
    pub fn head(&self) -> u64 {
        self.dropped_count + self.log.len() as u64
    }

    /// Returns the changes after sequence number `after` whose name begins with `prefix`, and the
    /// sequence number to continue from. A [`ChangeKind::Gap`] stands for dropped changes.
    ///
    /// At most [`MAX_CHANGES_PAGE`] changes are scanned, so an empty page is not the end of the
    /// log.
    #[must_use]
    pub fn after(&self, after: u64, prefix: &str) -> (Vec<ChangeView>, u64) {
        // A sequence number above the head is from an earlier run of this node, so the number of
        // missed changes is unknown.
        if after > self.head() {
            let gap =
                ChangeView { seq: self.head(), name: None, change: ChangeKind::Gap { missed: 0 } };
            return (vec![gap], self.head());
        }

        let mut changes = Vec::new();
        let start = after.max(self.dropped_count);
        let missed = start - after;
        if missed > 0 {
            changes.push(ChangeView { seq: start, name: None, change: ChangeKind::Gap { missed } });
        }

        let skip = usize::try_from(start - self.dropped_count).unwrap_or(usize::MAX);
        let mut seq = start;
        for (name, change) in self.log.iter().skip(skip).take(MAX_CHANGES_PAGE) {
            seq += 1;
            if name.as_str().starts_with(prefix) {
                changes.push(ChangeView { seq, name: Some(name.clone()), change: change.view() });
            }
        }

        (changes, seq)
    }
}

impl ChangedItem {
    fn view(&self) -> ChangeKind {
        match self {
            Self::Registered(owner) => ChangeKind::Registered { owner: claim_view(owner) },
            Self::Updated(owner) => ChangeKind::Updated { owner: claim_view(owner) },
            Self::Removed(owner) => ChangeKind::Removed { owner: claim_view(owner) },
            Self::Conflict { winner, loser } => ChangeKind::Conflict {
                winner: claim_view(winner),
                loser: claim_view(loser),
                reason: Precedence::between(&winner.claim, &loser.claim),
            },
            Self::Joined(group_member, claim) => {
                ChangeKind::Joined { member: member_view(group_member, claim) }
            }
            Self::Left(group_member, claim) => {
                ChangeKind::Left { member: member_view(group_member, claim) }
            }
        }
    }
}

fn claim_view(claimant: &Claimant) -> ClaimView {
    let Claimant { node, claim } = claimant;
    ClaimView {
        node: *node,
        epoch: claim.epoch,
        revision: claim.revision,
        metadata: claim.metadata.clone(),
    }
}

pub(super) fn member_view(member: &GroupMember, claim: &NameClaimRecord) -> MemberView {
    MemberView {
        node: member.node,
        agent: member.agent.clone(),
        epoch: claim.epoch,
        metadata: claim.metadata.clone(),
        since: claim.since.0,
    }
}
