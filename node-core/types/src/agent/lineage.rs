//! Lineage of data: versions, snapshots, and the nodes that hold a data folder in turn.
//!
//! The *lineage* of a snapshot is its ancestry. It tells whether one copy of an agent's data is
//! newer than another, or whether the two are in conflict, without relying on clocks.
//!
//! Versions are version vectors (Parker et al., *Detection of Mutual Inconsistency in Distributed
//! Systems*, 1983). Two versions can therefore be compared even after the snapshots between them
//! have been deleted.

use std::{collections::BTreeMap, fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use ts_rs::TS;

use crate::{
    ContentId,
    agent::{Attrition, BeforeUpdate, ClientUpdate, MassChange, SideRecord},
    hlc::Stamp,
    ids::{IdError, NodeId, hex, hex_id, unhex},
    time::Wall,
};

/// Random identifier of an agent's data, drawn when the agent is created. Agents of the same name
/// in two clusters, or before and after a removal, have different identifiers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DataSetId(pub u64);

impl DataSetId {
    /// Data set of the snapshots whose catalog was damaged, and whose lineage is thus unknown.
    pub const RECOVERED: Self = Self(u64::MAX);
}

hex_id! {
    /// Identifier of a snapshot of a data folder.
    SnapshotId(8)
}

/// One step in the history of a data set, made by taking a snapshot.
///
/// A *writer* is a random number that stands for one unbranched line of snapshots on one node. A
/// node draws a new one whenever it may have gone back in time, for example after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub writer: u64,
    /// Position in the history, measured in milliseconds of work on the data. It is always higher
    /// than the count of any ancestor, whichever writer made that.
    pub count: u64,
}

impl Change {
    /// Returns the snapshot's identifier. The bits are mixed so that consecutive snapshots can be
    /// told apart by their first digits.
    #[must_use]
    pub fn id(self) -> SnapshotId {
        // Finalizer of SplitMix64.
        let mut bits = self
            .writer
            .wrapping_add(self.count.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        SnapshotId((bits ^ (bits >> 31)).to_be_bytes())
    }
}

/// Version of a data set: the latest change of each writer that it contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub set: DataSetId,
    /// Count of the latest change, by writer.
    counts: BTreeMap<u64, u64>,
    /// Highest count among the writers that `trim` has dropped. For an unlisted writer, we can no
    /// longer tell whether this version contains its changes up to this count.
    #[serde(default)]
    horizon: u64,
}

impl Version {
    /// Number of latest writers that a version keeps: two months of daily restarts, in less than a
    /// kilobyte.
    pub const MAX_WRITERS: usize = 64;

    /// Returns the version of the empty folder with which a data set begins.
    #[must_use]
    pub fn empty(set: DataSetId) -> Self {
        Self { set, counts: BTreeMap::new(), horizon: 0 }
    }

    /// Returns `true` for the version with which a data set begins.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns `true` if this version is `other`, or is known to be made from it by further
    /// changes.
    #[must_use]
    pub fn descends_from(&self, other: &Self) -> bool {
        self.set == other.set && other.last_change().is_none_or(|last| self.contains(last))
    }

    /// Returns `true` if this version descends from `other`, or if `other` is too old to tell.
    #[must_use]
    pub fn may_descend_from(&self, other: &Self) -> bool {
        self.set == other.set && other.last_change().is_none_or(|last| self.may_contain(last))
    }

    /// Returns the seconds of work in this version since it diverged from `other`, rounded up.
    #[must_use]
    pub fn work_beyond(&self, other: &Self) -> u64 {
        // The histories forked at the latest change that both versions contain.
        let fork_position = self
            .changes()
            .map(|change| change.count.min(other.count(change.writer)))
            .max()
            .unwrap_or(0);
        (self.position() - fork_position).div_ceil(1_000)
    }

    /// Returns the count of the last change; zero for the empty version.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.last_change().map_or(0, |last| last.count)
    }

    /// Returns the change that led this version to `position`; `None` if it has not come that far.
    #[must_use]
    pub fn change_at(&self, position: u64) -> Option<Change> {
        // Writers follow each other, so this is the first one that has reached the position.
        let reached = self.changes().filter(|change| change.count >= position);
        let writer = reached.min_by_key(|change| change.count)?.writer;
        Some(Change { writer, count: position })
    }

    /// Returns `true` if this version contains a change.
    #[must_use]
    pub fn contains(&self, change: Change) -> bool {
        self.count(change.writer) >= change.count
    }

    /// Returns this version with a further change.
    #[must_use]
    pub fn with(&self, change: Change) -> Self {
        let mut next = self.clone();
        next.counts.insert(change.writer, change.count);
        next
    }

    /// Returns the earliest version that descends from this one and from `other`, which belongs to
    /// the same data set.
    #[must_use]
    pub fn merged(&self, other: &Self) -> Self {
        let mut merged = Self { horizon: self.horizon.max(other.horizon), ..self.clone() };
        for (&writer, &count) in &other.counts {
            merged.counts.insert(writer, count.max(self.count(writer)));
        }
        merged
    }

    /// Returns this version without the changes after `position`, as the base for a new branch.
    #[must_use]
    pub fn up_to(&self, position: u64) -> Self {
        let counts = self
            .changes()
            .map(|change| (change.writer, change.count.min(position)));
        Self { set: self.set, counts: counts.collect(), horizon: self.horizon.min(position) }
    }

    /// Bounds the size of the version. Only the latest [`Self::MAX_WRITERS`] writers stay, and
    /// older writers for which `is_needed` returns `true`.
    pub(super) fn trim(&mut self, is_needed: impl Fn(u64) -> bool) {
        let mut oldest_first: Vec<Change> = self.changes().collect();
        oldest_first.sort_by_key(|change| change.count);
        let surplus = oldest_first.len().saturating_sub(Self::MAX_WRITERS);

        for change in oldest_first.into_iter().take(surplus) {
            if !is_needed(change.writer) {
                self.counts.remove(&change.writer);
                self.horizon = self.horizon.max(change.count);
            }
        }
    }

    /// Returns `true` if this version contains `change`, or if the change is too old to tell
    /// because its writer may have been trimmed away.
    #[must_use]
    pub fn may_contain(&self, change: Change) -> bool {
        change.count <= self.counts.get(&change.writer).copied().unwrap_or(self.horizon)
    }

    fn last_change(&self) -> Option<Change> {
        self.changes().max_by_key(|change| change.count)
    }

    fn changes(&self) -> impl Iterator<Item = Change> {
        self.counts
            .iter()
            .map(|(writer, count)| Change { writer: *writer, count: *count })
    }

    fn count(&self, writer: u64) -> u64 {
        self.counts.get(&writer).copied().unwrap_or(0)
    }
}

/// Files of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFiles {
    /// Tree in the content store.
    pub content: ContentId,
    /// Hash of the file names and contents only. While it stays the same, the folder gets no new
    /// version.
    pub digest: ContentId,
    /// Size of all files, in bytes.
    pub size: u64,
    /// Number of files.
    pub count: u64,
}

/// Reason for which a snapshot was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotCause {
    /// The program ran, and was paused for a moment.
    Running,
    /// The program had ended.
    Stopped,
    /// The program was killed at its stop timeout, and may have left files half written.
    Killed,
    /// The node had crashed, at most an interval after the previous snapshot.
    Crashed,
    /// A person put files into the folder.
    Put,
    /// A person restored an earlier snapshot, or the changes of a failed update were undone.
    Restored,
}

/// Snapshot of a data folder: all files as of one instant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataSnapshot {
    pub version: Version,
    /// Change that this snapshot adds to its parent.
    pub change: Change,
    /// `None` for the first snapshot of a data set.
    pub parent: Option<SnapshotId>,
    pub files: SnapshotFiles,
    /// Node that took the snapshot.
    pub node: NodeId,
    /// Time by the clock of that node. Used only for display and for thinning out the history.
    pub taken: Wall,
    pub cause: SnapshotCause,
    /// Time for which the program was paused, in microseconds; `None` if none ran.
    pub pause_us: Option<u64>,
    /// [`Primary::term`] of the node that took the snapshot.
    pub term: u64,
    /// Latest change in this version that was made by a person, or by an instance that had served a
    /// client.
    pub served: Option<Change>,
    /// Trial of a new version of the agent, during which the snapshot was taken.
    #[serde(default)]
    pub trial: Option<DataTrial>,
    /// Operating system on which the agent last changed these files; `None` if it never has.
    #[serde(default)]
    pub os: Option<String>,
    /// Facts that decide whether this snapshot wins a conflict.
    #[serde(default)]
    pub precedence: SideRecord,
    /// Label of the last snapshot before an update; added when the new version starts.
    #[serde(default)]
    pub before_update: Option<BeforeUpdate>,
    #[serde(default)]
    pub amendment: Amendment,
    /// Paths of the first few symbolic links that lead out of the folder, for display. An absolute
    /// path is not a link: it marks another disk that is mounted inside one of a stack's folders.
    #[serde(default)]
    pub outward_links: Vec<String>,
    /// `true` if synchronous replication took the snapshot; the next one usually replaces it.
    #[serde(default)]
    pub is_commit: bool,
    /// Updates of other stacks that began at this snapshot, and may have changed the data since.
    #[serde(default)]
    pub client_updates: Vec<ClientUpdate>,
    /// Series of lost files that leads up to this snapshot.
    #[serde(default)]
    pub attrition: Option<Attrition>,
    /// Label of the last snapshot before most files were lost; added when that is noticed.
    #[serde(default)]
    pub mass_change: Option<MassChange>,
}

/// Orders the snapshots that share one version.
///
/// If only the owners, times or extended attributes of files change, the new snapshot *amends* the
/// version instead of creating a new one. A program that merely touches its files thus causes no
/// conflict. The first snapshot of a version has the default value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Amendment {
    /// Term of the primary that saw the change.
    pub term: u64,
    /// Number of amendments of the version so far.
    pub count: u64,
}

/// Trial of a new version of an agent, and the files to which its data returns if the trial fails.
/// A node that stores a snapshot of the trial also stores these files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataTrial {
    /// Stamp of the update.
    pub update: Stamp,
    /// Files before the trial; `None` if the data set had no snapshot.
    pub before: Option<SnapshotFiles>,
    /// Position of the version before the trial.
    #[serde(default)]
    pub position: u64,
}

impl DataSnapshot {
    /// Returns the identifier.
    #[must_use]
    pub fn id(&self) -> SnapshotId {
        // The amendments of a version share their change, but need different identifiers.
        let Amendment { term, count } = self.amendment;
        let writer = self.change.writer ^ term.rotate_left(40) ^ count;
        Change { writer, ..self.change }.id()
    }

    /// Returns `true` if this snapshot is `other`, amends it, or descends from it.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        self.version.descends_from(&other.version)
            && (self.change != other.change || self.amendment >= other.amendment)
    }

    /// Returns the file trees that a node must store for this snapshot: its own files, and the
    /// files from before a trial or before outside edits, if there were any.
    pub fn trees(&self) -> impl Iterator<Item = ContentId> + use<> {
        let before_trial = self.trial.and_then(|trial| trial.before);
        let before_edits = self.precedence.edits.map(|edits| edits.before);
        [before_trial, before_edits, Some(self.files)]
            .into_iter()
            .flatten()
            .map(|files| files.content)
    }
}

/// Record of the node that used a data set last. Every member persists the latest record that it
/// knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Primary {
    pub set: DataSetId,
    pub node: NodeId,
    /// Grows with each change of primary: a node that takes over picks a higher term than any it
    /// knows. This is unrelated to Raft's term.
    pub term: u64,
    /// Orders the records within a term; each start of the program raises the round.
    pub round: u64,
    pub state: PrimaryState,
}

/// State of a primary's folder; later variants supersede earlier ones within a round.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PrimaryState {
    /// A program may have made changes that are in no snapshot.
    Open,
    /// The program has ended, and the folder equals this version. That is not enough for a
    /// takeover, because the primary may start the program again without notifying any member.
    Closed(Version),
    /// The folder equals this version, and another node may continue from it.
    Released(Version),
    /// The primary is declared lost, by evidence or by a person: another node may continue from
    /// this version.
    Lost(Version),
}

/// Sort key of a [`Primary`]. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PrimaryRank<'a> {
    term: u64,
    node: NodeId,
    round: u64,
    /// Position of the variant in `PrimaryState`.
    state: u8,
    version_vector: Option<&'a BTreeMap<u64, u64>>,
}

impl Primary {
    /// Returns `true` if this record is about the same data set as `other`, and is later.
    #[must_use]
    pub fn supersedes(&self, other: &Self) -> bool {
        self.set == other.set && self.rank() > other.rank()
    }

    fn rank(&self) -> PrimaryRank<'_> {
        let (state, version) = match &self.state {
            PrimaryState::Open => (0, None),
            PrimaryState::Closed(version) => (1, Some(version)),
            PrimaryState::Released(version) => (2, Some(version)),
            PrimaryState::Lost(version) => (3, Some(version)),
        };
        let version_vector = version.map(|version| &version.counts);

        PrimaryRank { term: self.term, node: self.node, round: self.round, state, version_vector }
    }
}
