//! Choice of the side with which an agent continues after its data has diverged.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::agent::{Change, DataSnapshot, OutsideEdits, SnapshotCause};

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
    /// Those of `overruled` that a person has set aside by a rollback. They change no rank.
    #[serde(default)]
    pub undone: Vec<Change>,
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
        overruled.retain(|change| !conflicts.contains(change));
        overruled.extend(conflicts);
        overruled.drain(..overruled.len().saturating_sub(Self::OVERRULED_CAPACITY));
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

    fn rank_against(&self, other: &Self) -> impl Ord + use<> {
        let is_since_fork = |change| !other.version.may_contain(change);
        // The side that a restored disk has lost may have the same term.
        let is_succeeded = |term| other.term >= term;
        let work = self.version.work_beyond(&other.version);
        let other_work = other.version.work_beyond(&self.version);
        let SideRecord { is_provisional, established, .. } = self.precedence;
        // A takeover may lose these, so they do not displace a successor.
        let is_last_seconds = self.cause == SnapshotCause::Crashed && work == 1;

        let properties = [
            self.precedence.edits.is_none(),
            is_since_fork(self.change),
            self.overrules(other),
            self.has_worked_beyond(other) && !is_last_seconds && !other.has_worked_beyond(self),
            established.is_some_and(|(change, term)| is_since_fork(change) && is_succeeded(term)),
            work.saturating_sub(other_work) >= other_work.max(Confirmation::TIMEOUT.as_secs()),
            !(is_provisional && is_succeeded(self.term)),
            self.served.is_some_and(is_since_fork),
        ];
        (properties, self.term, self.node, work, self.change.writer)
    }
}
