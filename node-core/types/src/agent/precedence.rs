//! Choice of the side with which an agent continues after its data has diverged.
//!
//! Data diverges if the *holder*, the node that had the folder, keeps working although its
//! *standby* has taken over as its *successor*. Each branch of the history is then a *side*. The
//! choice depends only on the two snapshots, so that all members choose the same side. The other
//! side is kept as a conflict until a person decides.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{
    agent::{Change, DataSnapshot, OutsideEdits, SnapshotCause},
    ids::NodeId,
};

/// Certainty of a holder that no successor has worked while its node was off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Confirmation {
    /// The standby has reported no later data, or there is no standby.
    #[default]
    Confirmed,
    /// The node has not heard from the standby since its start. Its changes yield to those of a
    /// successor.
    Provisional,
    /// The agent has run provisionally for [`Self::TIMEOUT`]. The next snapshot establishes its side.
    Overdue,
    /// The standby is still absent, and the changes prevail over those of a successor.
    Established,
}

impl Confirmation {
    /// Running time after which people rely on the data of a holder, although it may be out of date.
    pub const TIMEOUT: Duration = Duration::from_hours(1);

    /// Returns `true` if the holder has neither heard from its standby nor established its side.
    #[must_use]
    pub fn is_pending(self) -> bool {
        matches!(self, Self::Provisional | Self::Overdue)
    }
}

/// Facts in a snapshot that rank its side of a conflict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SideRecord {
    /// `true` if the holder was [`Confirmation::Provisional`].
    pub is_provisional: bool,
    /// Latest change by which a holder became [`Confirmation::Established`], and its term.
    pub established: Option<(Change, u64)>,
    /// Last changes of the sides that were conflicts at a start of this side, oldest first.
    pub overruled: Vec<Change>,
    /// Latest change that was not [incidental](super::Capture::is_incidental).
    #[serde(default)]
    pub worked: Option<Change>,
    /// Set if the changes were made in original folders, after the agent had continued without them.
    #[serde(default)]
    pub edits: Option<OutsideEdits>,
    /// Entries of `overruled` that a person has set aside by a rollback. They change no rank.
    #[serde(default)]
    pub undone: Vec<Change>,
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

    /// Returns the precedence of a child of `parent`, whose start has set `conflicts` aside.
    /// `work` is the change of the child, unless that is incidental.
    pub(super) fn inherit(
        parent: Option<&DataSnapshot>,
        conflicts: &[Change],
        work: Option<Change>,
    ) -> Self {
        let Self { established, mut overruled, worked, mut undone, .. } =
            parent.map(|parent| parent.precedence.clone()).unwrap_or_default();

        // Move the present conflicts to the end of the list, so that they are dropped last.
        overruled.retain(|change| !conflicts.contains(change));
        overruled.extend(conflicts);
        let surplus = overruled.len().saturating_sub(Self::OVERRULED_CAPACITY);
        overruled.drain(..surplus);
        undone.retain(|change| overruled.contains(change));

        let worked = work.or(worked);
        Self { is_provisional: false, established, overruled, worked, edits: None, undone }
    }
}

impl DataSnapshot {
    /// Returns `true` if an agent continues from this snapshot rather than from `other`.
    ///
    /// [`OutsideEdits`] always yield. Otherwise the first of these properties that only one side has
    /// decides:
    /// 1. It has changes that the other side lacks.
    /// 2. It has set the other side aside before.
    /// 3. It has worked since the fork, and the other side has only incidental changes.
    /// 4. Its holder is established against a successor.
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
        self.precedence.overruled.iter().any(|last| last.writer == writer && last.count >= count)
    }

    fn has_worked_beyond(&self, other: &Self) -> bool {
        self.precedence.worked.is_some_and(|change| !other.version.may_contain(change))
    }

    fn rank_against(&self, other: &Self) -> SideRank {
        let is_since_fork = |change| !other.version.may_contain(change);
        let work = self.version.work_beyond(&other.version);
        let other_work = other.version.work_beyond(&self.version);
        let lead = work.saturating_sub(other_work);

        // A takeover may lose the last seconds before a crash, so they do not displace a successor.
        let is_last_seconds = self.cause == SnapshotCause::Crashed && work == 1;
        let has_worked = self.has_worked_beyond(other) && !is_last_seconds;

        // Both marks count only against a successor. That includes a side with the same term,
        // because a node whose disk was restored from an old image uses its term again.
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
            has_served: self.served.is_some_and(is_since_fork),
            term: self.term,
            node: self.node,
            work,
            writer: self.change.writer,
        }
    }
}
