//! Decides which copy of its data an agent continues with after the copies have diverged.
//!
//! The *primary* is the node that has an agent's data folder. If it goes missing, the *standby*,
//! which keeps a copy, takes over and becomes its *successor*. If the old primary runs the agent
//! too, the history forks into two branches, called *sides*. The choice between them depends only
//! on the two snapshots, so that all members choose the same side. The losing side is *overruled*:
//! it is kept as a conflict until a person decides.
//!
//! Changes that a program makes merely by starting or stopping are *incidental*. A side has
//! *worked* if it has any other changes.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{
    agent::{Change, DataSnapshot, OutsideEdits, SnapshotCause},
    ids::NodeId,
};

/// How sure a primary is that no other node took over while it was off.
///
/// A server must come back after a power cut, so a restarted primary runs the agent even if it
/// cannot reach the standby to ask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Confirmation {
    /// The standby has reported no later data, or there is no standby.
    #[default]
    Confirmed,
    /// The node has not heard from the standby since its start. Its changes yield to those of a
    /// successor.
    Provisional,
    /// The agent has run provisionally for [`Self::TIMEOUT`]. The next snapshot establishes its
    /// side.
    Overdue,
    /// The standby is still absent, and the changes prevail over those of a successor.
    Established,
}

impl Confirmation {
    /// Time after which a provisional primary stops yielding. Its data may have been out of date at
    /// the start, but by now people rely on what they have added to it.
    pub const TIMEOUT: Duration = Duration::from_hours(1);

    /// Returns `true` if the primary has neither heard from its standby nor established its side.
    #[must_use]
    pub fn is_pending(self) -> bool {
        matches!(self, Self::Provisional | Self::Overdue)
    }
}

/// Facts in a snapshot that rank its side of a conflict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SideRecord {
    /// `true` if the primary was [`Confirmation::Provisional`].
    pub is_provisional: bool,
    /// Latest change by which a primary became [`Confirmation::Established`], and its term.
    pub established: Option<(Change, u64)>,
    /// Sides that had lost when the agent started from this side, oldest first. Each is identified
    /// by its last change.
    pub overruled: Vec<Change>,
    /// Latest change that was not [incidental](super::Capture::is_incidental).
    #[serde(default)]
    pub worked: Option<Change>,
    /// Set if someone changed a stack's folders on its home computer after the stack had moved to
    /// another computer.
    #[serde(default)]
    pub edits: Option<OutsideEdits>,
    /// Entries of `overruled` that a person has rolled back on purpose. This does not affect the
    /// ranking.
    #[serde(default)]
    pub undone: Vec<Change>,
    /// Set if the primary had a standby for synchronous replication.
    #[serde(default)]
    pub replicated: Option<ReplicatedSince>,
}

/// Beginning of the synchronous replication of a folder to one standby.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicatedSince {
    pub standby: NodeId,
    /// Last change before the primary chose that standby; `None` if there was no snapshot.
    pub change: Option<Change>,
}

/// Rank of one side against another. The fields are compared in this order, and `true` wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SideRank {
    is_without_edits: bool,
    has_own_changes: bool,
    has_overruled_other: bool,
    is_only_side_with_work: bool,
    is_established: bool,
    has_far_more_work: bool,
    is_not_provisional: bool,
    has_served: bool,
    term: u64,
    // The remaining fields only break ties.
    node: NodeId,
    work: u64,
    writer: u64,
}

impl SideRecord {
    /// Number of overruled sides that a snapshot lists. Earlier ones are ranked by the other rules.
    const OVERRULED_CAPACITY: usize = 16;

    /// Returns the record for a new snapshot that follows `parent`.
    ///
    /// `conflicts` are the sides that were overruled when the agent started. `work` is the new
    /// snapshot's change, or `None` if that change is incidental.
    pub(super) fn inherit(
        parent: Option<&DataSnapshot>,
        conflicts: &[Change],
        work: Option<Change>,
    ) -> Self {
        let Self { established, mut overruled, worked, mut undone, .. } =
            parent.map(|parent| parent.precedence.clone()).unwrap_or_default();

        // Move the current conflicts to the end of the list, so that they are dropped last.
        overruled.retain(|change| !conflicts.contains(change));
        overruled.extend(conflicts);
        let surplus = overruled.len().saturating_sub(Self::OVERRULED_CAPACITY);
        overruled.drain(..surplus);
        undone.retain(|change| overruled.contains(change));

        let worked = work.or(worked);
        Self { established, overruled, worked, undone, ..Self::default() }
    }
}

impl DataSnapshot {
    /// Returns `true` if an agent continues from this snapshot rather than from `other`.
    ///
    /// [`OutsideEdits`] always yield. Otherwise the first of these properties that only one side
    /// has decides:
    /// 1. It has changes that the other side lacks.
    /// 2. It has overruled the other side before, so a decision never flips.
    /// 3. It has worked since the fork, and the other side has only incidental changes.
    /// 4. Its primary is established against a successor.
    /// 5. It has worked twice as long as the other side, and an hour longer.
    /// 6. It is not provisional against a successor.
    /// 7. It has served clients since the fork.
    /// 8. It has the later term.
    #[must_use]
    pub fn prevails_over(&self, other: &Self) -> bool {
        self.rank_against(other) > other.rank_against(self)
    }

    /// Returns `true` if this side has continued although it knew all changes of `other`.
    #[must_use]
    pub fn overrules(&self, other: &Self) -> bool {
        let Change { writer, count } = other.change;
        self.precedence
            .overruled
            .iter()
            .any(|last| last.writer == writer && last.count >= count)
    }

    /// Returns `true` if `other` took over while this side was replicated synchronously. The
    /// changes that `other` lacks were then never acknowledged to a client.
    #[must_use]
    pub fn is_unacknowledged_beyond(&self, other: &Self) -> bool {
        let Some(since) = self.precedence.replicated else {
            return false;
        };
        other.term > self.term && since.change.is_none_or(|last| other.version.may_contain(last))
    }

    /// Returns `true` if this side has more than incidental changes since it forked from `other`.
    #[must_use]
    pub fn has_worked_beyond(&self, other: &Self) -> bool {
        self.precedence
            .worked
            .is_some_and(|change| !other.version.may_contain(change))
            && !self.is_unacknowledged_beyond(other)
    }

    fn rank_against(&self, other: &Self) -> SideRank {
        let is_since_fork = |change| !other.version.may_contain(change);
        let work = self.version.work_beyond(&other.version);
        let other_work = other.version.work_beyond(&self.version);
        let lead = work.saturating_sub(other_work);

        // A takeover is allowed to lose the last seconds before a crash. If the snapshot taken
        // after the crash is all that this side has, it must not count as work and beat the
        // successor.
        let is_last_seconds = self.cause == SnapshotCause::Crashed && work == 1;
        let has_worked = self.has_worked_beyond(other) && !is_last_seconds;

        // Being provisional or established matters only against a successor, which normally has a
        // higher term. An equal term counts too, because a node whose disk was restored from an old
        // image uses a term a second time.
        let is_provisional = self.precedence.is_provisional && other.term >= self.term;
        let is_established = self
            .precedence
            .established
            .is_some_and(|(change, term)| is_since_fork(change) && other.term >= term);

        SideRank {
            is_without_edits: self.precedence.edits.is_none(),
            has_own_changes: is_since_fork(self.change),
            has_overruled_other: self.overrules(other),
            is_only_side_with_work: has_worked && !other.has_worked_beyond(self),
            is_established,
            has_far_more_work: lead >= other_work.max(Confirmation::TIMEOUT.as_secs()),
            is_not_provisional: !is_provisional,
            has_served: self.served.is_some_and(is_since_fork)
                && !self.is_unacknowledged_beyond(other),
            term: self.term,
            node: self.node,
            work,
            writer: self.change.writer,
        }
    }
}
