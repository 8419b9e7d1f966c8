//! Published state of an agent's data on a node, and the decisions of people about data.
//!
//! Each node publishes which snapshots of an agent's data folder it stores. From these records,
//! every member derives the primary, which is the node that used the folder last, and the head,
//! which is the snapshot that the agent continues from.
//!
//! A folder is *open* from the start of the agent until the final snapshot after its end, so it may
//! have changes that are in no snapshot. A *replacement* overwrites files in the folder at a user's
//! request, for example to restore a backup.

use covey_types::{
    ContentId,
    agent::{
        Change, DataLoss, DataSetId, DataSnapshot, FolderState, Primary, Replacement,
        ReplacementStage, Version,
    },
    event::Excerpt,
    ids::NodeId,
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Data of one agent on one node. Every snapshot in it is on the disk of that node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataRecord {
    /// Latest primary that the node knows.
    pub primary: Option<Primary>,
    /// Newest snapshots on the node: no other snapshot there descends from them.
    pub tips: Vec<DataSnapshot>,
    /// State of the agent's folder, if the node has one.
    pub folder: Option<FolderState>,
    /// Oldest version from which another node could take over without losing more changes than the
    /// agent's limit allows; `None` if there is no such version, or the folder is not open.
    pub current: Option<Version>,
    /// Reason why the latest snapshot of the folder failed.
    pub failure: Option<String>,
    /// Reason why the node stores no snapshots of other nodes for now.
    pub refusal: Option<String>,
    /// Snapshots from before the latest updates, for a rollback. They are copied to the nodes that
    /// store the head.
    #[serde(default)]
    pub ways_back: Vec<DataSnapshot>,
    /// Stage of the latest replacement that the node executes.
    #[serde(default)]
    pub replacement: Option<ReplacementStage>,
    /// `true` if the open folder was not compared with its newest snapshot in the last seconds.
    #[serde(default)]
    pub is_unverified: bool,
    /// Contents of the `tips` that are damaged on this disk, and that no member has repaired yet.
    #[serde(default)]
    pub damaged: Vec<ContentId>,
    /// Patterns of files that are excluded from snapshots, and that the node has set aside so that
    /// they are not deleted with the folder.
    #[serde(default)]
    pub stashed: Vec<String>,
    /// Set while the node has a standby for synchronous replication.
    #[serde(default)]
    pub replication: Option<ReplicationRecord>,
    /// `true` if the node has made or checked the statement that `primary` is lost or released, or
    /// has seen it close its folder, and has been awake since. It would thus know of a successor.
    /// Used only with synchronous replication.
    #[serde(default)]
    pub is_guarantor: bool,
    /// Seconds between the snapshots of the open folder, while a large file makes them rarer than
    /// the agent asks for.
    #[serde(default)]
    pub interval_s: Option<u64>,
    /// Statement by which the node declared the primary, or its predecessor, lost under a takeover
    /// lease. Used only to tell people that no acknowledged write is missing.
    #[serde(default)]
    pub leased_verdict: Option<Primary>,
    /// Lag of the node's copy; published only while the primary is offline.
    #[serde(default)]
    pub lag: Option<CopyLag>,
    /// Latest failover to or from the node, until shortly after the lost primary has returned.
    #[serde(default)]
    pub failover: Option<FailoverRecord>,
    /// Snapshots that the node keeps even without room. They are copied like `ways_back`.
    #[serde(default)]
    pub floor: Vec<DataSnapshot>,
}

/// Changes that a copy may lack, compared with the folder of an offline primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyLag {
    /// Last change in the copy.
    pub change: Change,
    /// Last time at which the copy is known to have been current, by the clock of its node.
    pub current_at: Wall,
    pub loss: DataLoss,
}

/// Start of an agent without the primary of its data. Used only to tell people what was lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverRecord {
    /// Lost primary.
    pub from: NodeId,
    /// Term of the lost primary.
    pub term: u64,
    /// Version from which the agent continued.
    pub base: Version,
    pub loss: DataLoss,
}

/// Decision that an agent leaves a node that is online, but cannot use its storage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepDown {
    /// Data set of the agent, which tells it from a later agent of the same name.
    pub set: DataSetId,
    /// Disk that has failed, for people; `None` if only snapshots did.
    pub disk: Option<String>,
    /// Value of [`DataRecord::current`] when the agent was stopped, as if no snapshot had failed.
    pub current: Option<Version>,
    /// `true` if a person has decided, and so has accepted the loss of any changes.
    pub is_accepted: bool,
    /// `true` if the value only keeps an old version off the agent's state, and says nothing about
    /// the storage; see `migration::conversion`.
    #[serde(default)]
    pub is_fence: bool,
}

impl DataRecord {
    /// Iterates over the undamaged tips, because only they count as a copy.
    pub(crate) fn intact_tips(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.tips
            .iter()
            .filter(|tip| !self.damaged.contains(&tip.files.content))
    }
}

/// Synchronous replication from the primary of an agent's data to its standby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicationRecord {
    pub standby: NodeId,
    /// `true` if the standby may have taken over, as during a restart of the primary, and has not
    /// answered since.
    pub is_unheard: bool,
    pub status: ReplicationStatus,
    /// `true` while responses wait for a large change to reach the standby.
    #[serde(default)]
    pub is_delayed: bool,
}

/// State of the synchronous replication of an agent, as its primary reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplicationStatus {
    /// The agent does not run, or its primary is offline.
    #[default]
    Unknown,
    /// Every acknowledged write is also on `standby`.
    InSync { standby: NodeId },
    /// `standby` is receiving the data. Until it has all, writes are on the primary alone.
    CatchingUp { standby: NodeId },
    /// Responses are held, because `standby` does not answer and may take over.
    Waiting { standby: NodeId },
    /// Writes are on the primary alone. `failure` names the standby that commits do not reach, and
    /// the reason; it is `None` if no other online member can store the data.
    Alone { failure: Option<(NodeId, String)> },
}

/// Side of a conflict, or data of a removed agent, that a person discarded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discarded {
    pub version: Version,
    /// Version with which the agent continued; its ancestors stay.
    pub kept: Option<Version>,
}

impl Discarded {
    /// Number of remembered entries per agent. If more were discarded while a node was absent, that
    /// node reports its side of the conflict again.
    pub const CAPACITY: usize = 32;

    /// Returns `true` if the snapshot with this version is to be deleted.
    #[must_use]
    pub fn covers(&self, version: &Version) -> bool {
        let Some(kept) = &self.kept else {
            return self.version.may_descend_from(version);
        };

        // Ancestors go with the discarded version, unless the kept version may share them.
        *version == self.version
            || (self.version.descends_from(version) && !kept.may_descend_from(version))
    }
}

/// Latest replacement of an agent's files: an order that its executor overwrites with the outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplacementRecord {
    /// A user wants the files replaced.
    Ordered(Box<ReplacementOrder>),
    /// The executor has recorded the new files as a snapshot.
    Done {
        id: u64,
        /// Identifies that snapshot, if the replacement is part of a rollback.
        #[serde(default)]
        rollback: Option<Change>,
        /// For a rollback, the change at which it left the history of the files that it replaced.
        #[serde(default)]
        fork: Option<Change>,
    },
    /// The files are unchanged. `id` is `None` for an operation that wrote no order.
    Failed { id: Option<u64>, reason: Excerpt },
}

/// Order to replace the files of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplacementOrder {
    pub replacement: Replacement,
    /// Only node that may execute the order, so that it takes effect at most once.
    pub executor: NodeId,
    /// Version of the head, as the ordering node knew it.
    pub head: Version,
    /// The primary and its term (a number that grows with each new primary), as the ordering node
    /// knew them. The order becomes void when the primary changes.
    pub primary: Option<(NodeId, u64)>,
}
