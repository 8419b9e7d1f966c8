//! Data folder of an agent, and the operations of a host on it.
//!
//! The node's state machine decides what happens to the data. The *host*, which is the part of the
//! node that runs agents (`covey-runner`), works on the files. It receives a [`DataStart`] or a
//! [`DataOperation`], and answers with a [`DataReport`]. `docs/internals/data.md` explains holders,
//! standbys and the other terms.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{
        AgentState, BeforeUpdate, Catalog, Change, Confirmation, DataSetId, DataSnapshot,
        DataTrial, Holder, KnownCopies, Replacement, ReplacementStep, SnapshotId, Version,
    },
    hlc::Stamp,
    ids::NodeId,
    time::Wall,
};

/// Folder that an agent keeps: it stays on its node when the agent restarts, and is on the next node
/// when the agent moves or its node is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct DataFolder {
    /// Interval of the snapshots of a changing folder, in seconds; longer for a folder whose snapshot
    /// takes more than a tenth of it.
    pub copy_every_s: u64,
    /// Patterns of files that are not copied, relative to the folder, such as `cache/**`.
    pub exclude: Vec<String>,
    /// Delay from the last message of the agent's node until another node takes over, in seconds.
    /// For a stack, it is raised to 15 if lower: its containers have to stop first.
    pub takeover_after_s: u64,
    /// Maximum age of the changes that a takeover may lose, in seconds; raised to three snapshot
    /// intervals if lower. Older changes that exist on only one computer are reported as a problem.
    pub max_loss_s: u64,
    /// `true` if the agent continues from any snapshot a minute after its node goes missing,
    /// without waiting for a person's decision.
    pub unattended: bool,
}

impl DataFolder {
    /// Variable with the path of the folder.
    pub const VARIABLE: &str = "COVEY_DATA";
    /// Path of the folder in a container.
    pub const CONTAINER_PATH: &str = "/covey-data";
    /// Maximum number of `exclude` patterns. The number is limited because every pattern is matched
    /// against every file.
    pub(super) const MAX_PATTERNS: u64 = 64;

    /// Returns the maximum age of the changes that a snapshot may lack and still count as current.
    #[must_use]
    pub fn max_loss(&self) -> Duration {
        Duration::from_secs(self.max_loss_s.max(self.copy_every_s.saturating_mul(3)))
    }

    /// Returns the time until the next snapshot, after one that took `cost`. Snapshots take at most
    /// a tenth of the time, as long as three of them fit into [`Self::max_loss`].
    #[must_use]
    pub fn interval(&self, cost: Duration) -> Duration {
        let cost_based_interval = cost.saturating_mul(9).min(self.max_loss() / 3);
        cost_based_interval.max(Duration::from_secs(self.copy_every_s))
    }
}

impl Default for DataFolder {
    fn default() -> Self {
        Self {
            copy_every_s: 5,
            exclude: Vec::new(),
            takeover_after_s: 30,
            max_loss_s: 60,
            unattended: false,
        }
    }
}

/// Data with which an instance begins; the state of an agent with a data folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataStart {
    pub set: DataSetId,
    /// Snapshot to continue from; `None` if the data set has none yet.
    pub snapshot: Option<DataSnapshot>,
    /// Nodes that store the snapshot.
    pub sources: Vec<NodeId>,
    /// Holder that the instance succeeds.
    pub predecessor: Option<Holder>,
    /// Stamp of the update that this instance tries out; `None` outside of a trial.
    #[serde(default)]
    pub trial: Option<Stamp>,
    /// Label for the snapshot with which that trial begins.
    #[serde(default)]
    pub before_update: Option<BeforeUpdate>,
    /// `true` if the instance begins with the files from before the trial of `snapshot`.
    #[serde(default)]
    pub undoes_trial: bool,
    /// Last change of each conflicting snapshot with which the agent does not continue.
    #[serde(default)]
    pub conflicts: Vec<Change>,
    /// Position at which files that replace those of `snapshot` branch off its history, so that
    /// the later changes become a conflict; `None` makes the files a child of `snapshot`.
    #[serde(default)]
    pub fork: Option<u64>,
    /// Set for the first data folder of a program that has run without one. The folder begins with
    /// the latest files that the program has left on the node since this time.
    #[serde(default)]
    pub adopts_since: Option<Wall>,
}

impl DataStart {
    /// Returns the start of a data set without snapshots.
    #[must_use]
    pub fn empty(set: DataSetId) -> Self {
        Self {
            set,
            snapshot: None,
            sources: Vec::new(),
            predecessor: None,
            trial: None,
            before_update: None,
            undoes_trial: false,
            conflicts: Vec::new(),
            fork: None,
            adopts_since: None,
        }
    }

    /// Returns the trial whose changes are undone before the start.
    #[must_use]
    pub fn trial_to_undo(&self) -> Option<DataTrial> {
        if !self.undoes_trial {
            return None;
        }
        self.snapshot.as_ref()?.trial
    }

    /// Parses the state of an agent; returns `None` for the state of an agent without a data
    /// folder.
    #[must_use]
    pub fn from_state(state: &AgentState) -> Option<Self> {
        serde_json::from_slice(&state.0).ok()
    }

    /// Returns the version to continue from.
    #[must_use]
    pub fn version(&self) -> Version {
        match &self.snapshot {
            Some(snapshot) => snapshot.version.clone(),
            None => Version::empty(self.set),
        }
    }
}

impl From<&DataStart> for AgentState {
    fn from(start: &DataStart) -> Self {
        // Cannot fail: all fields can be serialized as JSON.
        serde_json::to_vec(start).unwrap_or_default().into()
    }
}

/// Operation of a host on the data of one agent; ends in a [`DataReport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataOperation {
    /// Fetches and stores a snapshot. With `is_standby`, the host also keeps its files ready.
    Fetch { snapshot: Box<DataSnapshot>, sources: Vec<NodeId>, is_standby: bool },
    /// Records a later holder.
    RecordHolder(Holder),
    /// Records the copies on other members.
    RecordCopies(KnownCopies),
    /// Sets the confirmation of the folder.
    Confirm(Confirmation),
    /// Takes the last snapshot of the folder that this holder left open.
    Close(Holder),
    /// Deletes the closed folder, provided that it still equals this version.
    Retire(Version),
    /// Permits replacing the edited folder, provided that it still equals this version.
    ReleaseEdits(Version),
    /// Deletes the files that were kept ready for a takeover.
    EndStandby,
    /// Deletes snapshots.
    Forget(Vec<SnapshotId>),
    /// Stops marking snapshots as taken during the trial of this update.
    EndTrial(Stamp),
    /// Takes a step of a replacement; ends with [`DataOutcome::ReplacementStep`].
    Replace(Box<Replacement>, ReplacementStep),
    /// Releases the prepared files of the replacement with this id.
    AbandonReplacement(u64),
}

/// Report of a host on the data of one agent, after a change. The reported catalog is already
/// persisted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataReport {
    pub catalog: Arc<Catalog>,
    pub outcome: DataOutcome,
}

/// Result of the operation that caused a [`DataReport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataOutcome {
    /// The folder equals its version: it was restored, snapshotted, or found unchanged.
    Verified,
    /// The folder may have changes that are in no snapshot, for this reason.
    SnapshotFailed(String),
    /// The snapshot of [`DataOperation::Fetch`] is stored.
    Fetched,
    /// No source delivered all of the snapshot.
    Unavailable,
    /// This node cannot store the snapshot, for this reason.
    Refused(String),
    /// A step of the replacement `id` has ended. After a `failure`, the data is unchanged.
    ReplacementStep { id: u64, failure: Option<String> },
    /// This number of old snapshots was deleted, to make room for a new one of any agent.
    HistoryShed(u64),
    /// Any other operation has ended.
    Done,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_start_is_parsed_only_from_the_state_of_a_data_folder() {
        let start = DataStart::empty(DataSetId(u64::MAX));

        assert_eq!(DataStart::from_state(&AgentState::from(&start)), Some(start));
        assert_eq!(DataStart::from_state(&AgentState::from(b"{\"count\": 3}".to_vec())), None);
    }

    #[test]
    fn costly_snapshots_are_rarer_but_stay_current() {
        let interval = |cost| DataFolder::default().interval(Duration::from_millis(cost)).as_secs();

        assert_eq!([10, 1_000, 60_000].map(interval), [5, 9, 20]);
    }
}
