//! An agent's data folder, and the operations on it.
//!
//! The node's state machine decides what happens to the data. The *host*, which is the part of the
//! node that runs agents (`covey-runner`), works on the files. It receives a [`DataStart`] or a
//! [`DataOperation`], and answers with a [`DataReport`].
//!
//! The terms used here are explained in full in `docs/internals/data.md`:
//! - The *primary* is the node that used the folder last. Its folder is *open* while it may have
//!   changes that are in no snapshot, and *closed* once the final snapshot is taken.
//! - The *standby* is the node that keeps a copy of the files ready, in order to take over.
//! - A *trial* is the first run of an updated agent. If it fails, its changes are undone.
//! - A *replacement* swaps in other files at a user's request, for example to restore a snapshot.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{
        AgentState, BeforeUpdate, Catalog, Change, Confirmation, DataSetId, DataSnapshot,
        DataTrial, KnownCopies, Primary, Replacement, ReplacementStep, SnapshotId, Version,
    },
    hlc::Stamp,
    ids::NodeId,
    time::Wall,
};

/// Folder that an agent keeps: it stays on its node when the agent restarts, and is on the next
/// node when the agent moves or its node is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct DataFolder {
    /// Seconds between snapshots while the folder is changing. The interval is stretched if taking
    /// a snapshot needs more than a tenth of it.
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
    /// `true` for synchronous replication: the response to an HTTP request that may write is held
    /// until the changed files are on a second computer.
    pub synchronous: bool,
}

impl DataFolder {
    /// Environment variable that tells the agent the folder's path.
    pub const VARIABLE: &str = "COVEY_DATA";
    /// Path of the folder in a container.
    pub const CONTAINER_PATH: &str = "/covey-data";
    /// Maximum number of `exclude` patterns. The number is limited because every pattern is matched
    /// against every file.
    pub(super) const MAX_PATTERNS: u64 = 64;
    /// Settings of the data set that holds an agent's state. It is always synchronous.
    pub(super) const STATE: Self = Self {
        copy_every_s: 5,
        exclude: Vec::new(),
        takeover_after_s: 30,
        max_loss_s: 60,
        unattended: false,
        synchronous: true,
    };

    /// Returns how long the agent's node must be silent before another node takes over. With
    /// synchronous replication a takeover loses nothing, so waiting has no use.
    #[must_use]
    pub fn takeover_wait(&self) -> Duration {
        Duration::from_secs(if self.synchronous { 0 } else { self.takeover_after_s })
    }

    /// Returns the maximum age of the changes that a snapshot may lack and still count as current.
    #[must_use]
    pub fn max_loss(&self) -> Duration {
        Duration::from_secs(self.max_loss_s.max(self.copy_every_s.saturating_mul(3)))
    }

    /// Returns [`Self::max_loss`] while snapshots are [slowed](DataOutcome::Slowed) to `interval`.
    #[must_use]
    pub fn max_loss_at(&self, interval: Duration) -> Duration {
        self.max_loss().max(interval.saturating_mul(3))
    }

    /// Returns the time until the next snapshot, given that the last one took `cost`.
    ///
    /// Waiting nine times the cost keeps snapshots to a tenth of the total time. That wait is
    /// capped so that three snapshots still fit into [`Self::max_loss`].
    #[must_use]
    pub fn interval(&self, cost: Duration) -> Duration {
        let cost_based_interval = cost.saturating_mul(9).min(self.max_loss() / 3);
        cost_based_interval.max(Duration::from_secs(self.copy_every_s))
    }
}

#[expect(clippy::derivable_impls, reason = "the lint overlooks the base of the struct")]
impl Default for DataFolder {
    fn default() -> Self {
        Self { synchronous: false, ..Self::STATE }
    }
}

/// Tells the host which data a new instance starts with.
///
/// For an agent with a data folder, this is what its [`AgentState`] contains, encoded as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataStart {
    pub set: DataSetId,
    /// Snapshot to continue from; `None` if the data set has none yet.
    pub snapshot: Option<DataSnapshot>,
    /// Nodes that store the snapshot.
    pub sources: Vec<NodeId>,
    /// Previous primary of the folder, from which this instance takes over.
    pub predecessor: Option<Primary>,
    /// Stamp of the update that this instance tries out; `None` outside of a trial.
    #[serde(default)]
    pub trial: Option<Stamp>,
    /// Label for the snapshot with which that trial begins.
    #[serde(default)]
    pub before_update: Option<BeforeUpdate>,
    /// `true` if `snapshot` was taken during a trial, and the instance must start with the files
    /// from before that trial instead.
    #[serde(default)]
    pub undoes_trial: bool,
    /// Snapshots that conflict with `snapshot` and lost, each identified by its last change.
    #[serde(default)]
    pub conflicts: Vec<Change>,
    /// Matters when other files replace those of `snapshot`. If set, the new files branch off the
    /// history at this position, and the changes after it are kept as a conflict. If `None`, the
    /// new files become a child of `snapshot`.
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

/// Tells the primary's host when it may release the responses of an agent with synchronous
/// replication. Until the host has a policy, responses wait.
///
/// The host repeats `attempt` in its reports, so that those about an earlier policy are ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitPolicy {
    /// Release a response once the folder is flushed to this node's disk.
    Alone,
    /// Release as in [`Self::Alone`], and send commits until the standby is close behind. Then
    /// report [`DataOutcome::CaughtUp`].
    CatchUp { standby: NodeId, attempt: u64 },
    /// Release a response only after the standby has acknowledged its commit. Make one commit at
    /// once, and report it as [`DataOutcome::InSync`].
    Replicate { standby: NodeId, attempt: u64 },
}

/// Work that the host does on one agent's data. The host answers with a [`DataReport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataOperation {
    /// Fetches and stores a snapshot. With `is_standby`, the host also keeps its files ready.
    Fetch { snapshot: Box<DataSnapshot>, sources: Vec<NodeId>, is_standby: bool },
    /// Records a newer primary record in the catalog, the host's index of the agent's snapshots.
    RecordPrimary(Primary),
    /// Records the copies on other members.
    RecordCopies(KnownCopies),
    /// Records the standby of synchronous replication.
    RecordSynchronousStandby(Option<NodeId>),
    /// Records how sure this node is that no other node took over while it was off.
    Confirm(Confirmation),
    /// Takes the last snapshot of the folder that this primary left open.
    Close(Primary),
    /// Deletes the closed folder, provided that it still equals this version.
    Retire(Version),
    /// Permits overwriting a folder that was edited while the agent ran elsewhere, provided that
    /// the folder still equals this version.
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
    /// Sets the policy for this and later instances. It takes effect at once, and has no report.
    SetCommitPolicy(CommitPolicy),
    /// Records a state from the database as the first snapshot of a data set, with this node as its
    /// primary. Does nothing if the catalog has a snapshot of that data set.
    ImportState { set: DataSetId, state: AgentState },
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
    /// The folder matches its recorded version: it was restored, snapshotted, or found unchanged.
    Verified,
    /// Like `Verified`, while the program runs: the version has every change from before `began`.
    Scanned { began: Wall },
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
    /// The program was paused while a large file was read. Snapshots that need such a pause have
    /// this interval for now.
    Slowed(Duration),
    /// This number of old snapshots was deleted, to make room for a new one of any agent.
    HistoryShed(u64),
    /// A commit is in the journal of this node, which is its primary or its standby.
    Committed,
    /// The standby of [`CommitPolicy::CatchUp`] is close behind.
    CaughtUp { attempt: u64 },
    /// The standby of [`CommitPolicy::Replicate`] has `version`, which contains every write that
    /// was acknowledged under an earlier policy.
    InSync { attempt: u64, version: Version },
    /// Commits do not reach the standby, for this reason. The host keeps trying.
    CommitStalled { attempt: u64, reason: String },
    /// Responses have begun (`true`) or ceased to wait for the transfer of a large commit.
    CommitDelayed(bool),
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
