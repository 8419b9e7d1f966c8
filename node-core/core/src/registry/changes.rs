//! Log of name and group changes for watchers.
//!
//! All watchers share one log and keep their own position, so a watcher costs no memory here, and a
//! slow watcher gets an explicit gap (N5).

use std::{collections::VecDeque, sync::Arc};

use covey_types::{
    ids::{Name, NodeId},
    name_claim::{NameClaimRecord, Precedence},
};

use crate::registry::{ChangeKind, ChangeView, HeldView, MemberView, entry::Claimant};

/// Maximum number of changes in one page.
pub const MAX_CHANGES_PAGE: usize = 1_000;

/// Change of a name or a group.
#[derive(Clone, Debug)]
pub(super) enum ChangedItem {
    Registered(Claimant),
    Updated(Claimant),
    Removed(Claimant),
    Conflict { winner: Claimant, loser: Claimant },
    Joined((NodeId, Option<Name>), Arc<NameClaimRecord>),
    Left((NodeId, Option<Name>), Arc<NameClaimRecord>),
}

/// The newest changes.
#[derive(Debug, Default)]
pub struct RecentChanges {
    log: VecDeque<(Name, ChangedItem)>,
    /// Number of changes dropped from the log.
    forgotten: u64,
}

impl RecentChanges {
    /// Number of retained changes, about 2 MiB. A busy watcher may fall behind by two of the
    /// largest bulk commands.
    pub const CAPACITY: usize = 16_384;

    pub(super) fn push(&mut self, name: &Name, what: ChangedItem) {
        self.log.push_back((name.clone(), what));
        if self.log.len() > Self::CAPACITY {
            self.log.pop_front();
            self.forgotten += 1;
        }
    }

    /// Returns the sequence number of the newest change; 0 before the first.
    #[must_use]
    pub fn head(&self) -> u64 {
        self.forgotten + self.log.len() as u64
    }

    /// Returns the changes after sequence number `after` whose name begins with `prefix`, and the
    /// sequence number to continue from. A [`ChangeKind::Gap`] stands for dropped changes.
    ///
    /// At most [`MAX_CHANGES_PAGE`] changes are scanned, so an empty page is not the end of the
    /// log.
    #[must_use]
    pub fn after(&self, after: u64, prefix: &str) -> (Vec<ChangeView>, u64) {
        // A sequence number above the head is from an earlier run of this node.
        let foreign = after > self.head();
        let start = if foreign { self.head() } else { after.max(self.forgotten) };
        let mut changes = Vec::new();
        if foreign || start > after {
            let missed = if foreign { 0 } else { start - after };
            changes.push(ChangeView { seq: start, name: None, change: ChangeKind::Gap { missed } });
        }
        let skip = usize::try_from(start - self.forgotten).unwrap_or(usize::MAX);
        let mut seq = start;
        for (name, what) in self.log.iter().skip(skip).take(MAX_CHANGES_PAGE) {
            seq += 1;
            if name.as_str().starts_with(prefix) {
                changes.push(ChangeView { seq, name: Some(name.clone()), change: what.view() });
            }
        }
        (changes, seq)
    }
}

impl ChangedItem {
    fn view(&self) -> ChangeKind {
        match self {
            Self::Registered(owner) => ChangeKind::Registered { owner: held_view(owner) },
            Self::Updated(owner) => ChangeKind::Updated { owner: held_view(owner) },
            Self::Removed(owner) => ChangeKind::Removed { owner: held_view(owner) },
            Self::Conflict { winner, loser } => ChangeKind::Conflict {
                winner: held_view(winner),
                loser: held_view(loser),
                reason: Precedence::between(&winner.1, &loser.1),
            },
            Self::Joined(who, claim) => ChangeKind::Joined { member: member(who, claim) },
            Self::Left(who, claim) => ChangeKind::Left { member: member(who, claim) },
        }
    }
}

fn held_view((node, claim): &Claimant) -> HeldView {
    HeldView {
        node: *node,
        epoch: claim.epoch,
        revision: claim.revision,
        metadata: claim.metadata.clone(),
    }
}

pub(super) fn member(
    (node, agent): &(NodeId, Option<Name>),
    claim: &NameClaimRecord,
) -> MemberView {
    MemberView {
        node: *node,
        agent: agent.clone(),
        epoch: claim.epoch,
        metadata: claim.metadata.clone(),
        since: claim.since.0,
    }
}
