//! State of an agent's data in the cluster, as it is shown to people.
//!
//! Everything here is derived from the agent's *lineage*: the folders and snapshots that the
//! members report. Its *head* is the snapshot with which the agent continues, and its *primary* is
//! the node that used the folder last. A folder is *open* while it may have changes that are in no
//! snapshot, and `Lineage::present` lists the members that are online.

use std::time::Duration;

use covey_types::{
    agent::{Confirmation, DataLoss, DataSnapshot, PrimaryState, SnapshotCause, Version},
    ids::NodeId,
};

use crate::{records::ReplicationStatus, supervision::Lineage};

/// Seconds of work up to which the unacknowledged changes of a lost primary are a minor conflict.
const MAX_UNACKNOWLEDGED_WORK_S: u64 = 30;

/// State of an agent's data, as far as the reachable members report it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataStatus {
    /// Snapshot with which the agent continues; `None` before the first, and for a removed agent.
    pub newest: Option<StoredSnapshot>,
    /// Node that used the folder last.
    pub primary: Option<NodeId>,
    /// Whether the primary has made sure, since its restart, that no other node took over.
    pub confirmation: Confirmation,
    /// Diverged snapshots that the agent did not continue from; each stays until a person discards
    /// it.
    pub conflicts: Vec<DataConflict>,
    /// Final snapshots of earlier agents with the same name, which were removed or belonged to
    /// another cluster.
    pub earlier: Vec<StoredSnapshot>,
    /// Set while the agent waits for its primary or for a person.
    pub wait: Option<DataWait>,
    /// Set while a person can take the agent off a primary whose disk or snapshots fail.
    pub way_out: Option<DataWait>,
    /// Most serious danger to the data, if any.
    pub risk: Option<DataRisk>,
    /// Seconds between snapshots, while a large file makes them rarer than the agent asks for.
    pub interval_s: Option<u64>,
    /// State of synchronous replication; `None` if it is switched off.
    pub replication: Option<ReplicationStatus>,
}

/// Snapshot, and the members that store it or a descendant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredSnapshot {
    pub snapshot: DataSnapshot,
    pub nodes: Vec<NodeId>,
}

/// Snapshot with changes that the newest one lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataConflict {
    pub snapshot: DataSnapshot,
    /// Members that store the snapshot or a descendant.
    pub nodes: Vec<NodeId>,
    /// `true` if the changes cover only the last seconds before a computer crashed.
    pub is_minor: bool,
    /// `true` for a minor conflict of a primary with synchronous replication. It has no
    /// acknowledged write of its own, unless a person accepted the loss.
    pub is_unreplicated: bool,
    /// `true` if a person has set the changes aside by a rollback.
    pub is_undone: bool,
    /// `true` if a failed update made the changes, before any client could reach it.
    pub is_unused: bool,
}

/// Details of an agent that cannot start, because an offline node may have its newest data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataWait {
    /// Offline node: the primary, or a member that may have taken over from it.
    pub primary: NodeId,
    /// Snapshot from which the agent starts if a person accepts the loss; `None` for an empty
    /// folder.
    pub offer: Option<DataSnapshot>,
    /// Another online member that has `offer`.
    pub copy_on: Option<NodeId>,
    /// Estimate of the changes that `offer` lacks.
    pub loss: DataLoss,
    /// Whether the agent cannot start without the primary at all. This happens if it works in a
    /// person's own folders, and no online member has a copy of them.
    pub needs_primary: bool,
    /// Time until the agent continues without asking; `None` unless a person has chosen that.
    pub ends_in: Option<Duration>,
}

/// Danger to the data of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataRisk {
    /// The folder on `node` has changes that are in no snapshot.
    SnapshotsFail { node: NodeId, reason: String },
    /// The disk of `node` has damaged its copy of the newest snapshot, or of a conflict.
    Damaged { node: NodeId },
    /// No second member has a current snapshot; `refusal` names a member without room, and its
    /// reason.
    NoSecondCopy { node: NodeId, refusal: Option<(NodeId, String)> },
    /// The newest snapshot was taken after `node` killed the program at its stop timeout.
    Killed { node: NodeId },
}

impl DataStatus {
    /// Returns the status without a grace period: any missing second replica counts as a risk.
    pub(super) fn from_lineage(lineage: &Lineage<'_>) -> Self {
        Self {
            newest: lineage.head().map(|head| stored_snapshot(head, lineage)),
            primary: lineage.primary().map(|primary| primary.node),
            confirmation: confirmation(lineage).unwrap_or_default(),
            conflicts: lineage
                .conflicts()
                .map(|snapshot| conflict(snapshot, lineage))
                .collect(),
            earlier: lineage
                .earlier()
                .map(|snapshot| stored_snapshot(snapshot, lineage))
                .collect(),
            wait: None,
            way_out: None,
            risk: risk(lineage),
            interval_s: lineage.home().and_then(|home| lineage.record(home)?.interval_s),
            replication: lineage.is_synchronous().then(|| replication(lineage)),
        }
    }
}

fn stored_snapshot(snapshot: &DataSnapshot, lineage: &Lineage<'_>) -> StoredSnapshot {
    StoredSnapshot {
        snapshot: snapshot.clone(),
        nodes: lineage.members_with(&snapshot.version).collect(),
    }
}

/// Describes a snapshot that has diverged from the head.
pub(super) fn conflict(snapshot: &DataSnapshot, lineage: &Lineage<'_>) -> DataConflict {
    let is_one_change = lineage
        .head_version()
        .is_some_and(|head| snapshot.version.work_beyond(&head) == 1);
    let is_unacknowledged = lineage.head().is_some_and(|head| {
        snapshot.is_unacknowledged_beyond(head)
            && snapshot.version.work_beyond(&head.version) <= MAX_UNACKNOWLEDGED_WORK_S
    });
    let is_crash = snapshot.cause == SnapshotCause::Crashed && is_one_change;
    let is_minor = (is_crash || is_unacknowledged) && snapshot.trial.is_none();
    let is_unreplicated = is_minor && is_unacknowledged;
    let is_undone = lineage
        .head()
        .is_some_and(|head| head.precedence.undone.contains(&snapshot.change));
    let is_unused = lineage.is_unused_trial(snapshot);

    let StoredSnapshot { snapshot, nodes } = stored_snapshot(snapshot, lineage);
    DataConflict { snapshot, nodes, is_minor, is_unreplicated, is_undone, is_unused }
}

/// Returns the confirmation of the primary's folder, if the primary is online and the folder open.
fn confirmation(lineage: &Lineage<'_>) -> Option<Confirmation> {
    let home = lineage.home()?;
    let folder = lineage.record(home)?.folder.as_ref()?;
    if folder.is_open() {
        Some(folder.confirmation)
    } else {
        None
    }
}

/// Returns the state of synchronous replication, which begins with the first snapshot.
fn replication(lineage: &Lineage<'_>) -> ReplicationStatus {
    let is_open = lineage
        .primary()
        .is_some_and(|primary| primary.state == PrimaryState::Open);
    if !is_open || lineage.home().is_none() || lineage.head().is_none() {
        return ReplicationStatus::Unknown;
    }

    match lineage.replication() {
        Some(record) => record.status.clone(),
        None => ReplicationStatus::Alone { failure: None },
    }
}

/// Returns the most serious danger to the data.
fn risk(lineage: &Lineage<'_>) -> Option<DataRisk> {
    for (node, record) in lineage.present() {
        if let Some(reason) = &record.failure {
            return Some(DataRisk::SnapshotsFail { node, reason: reason.clone() });
        }
    }

    if let Some(node) = lineage.damaged_member() {
        return Some(DataRisk::Damaged { node });
    }

    let lacks_copy = |node| is_only_on(lineage, node) && !only_seems_ahead(lineage, node);
    if let Some((node, _)) = lineage.present().find(|(node, _)| lacks_copy(*node)) {
        let refusal = lineage
            .present()
            .find_map(|(member, record)| Some((member, record.refusal.clone()?)));
        return Some(DataRisk::NoSecondCopy { node, refusal });
    }

    match lineage.head() {
        Some(head) if head.cause == SnapshotCause::Killed => {
            Some(DataRisk::Killed { node: head.node })
        }
        _ => None,
    }
}

/// Returns `true` if another member runs the agent with synchronous replication, and `node` stores
/// no serious conflict alone. A standby may publish a commit before the primary does, and a former
/// primary returns with its last seconds; neither has newer data than the primary.
fn only_seems_ahead(lineage: &Lineage<'_>, node: NodeId) -> bool {
    let runs_elsewhere = lineage.is_synchronous()
        && replication(lineage) != ReplicationStatus::Unknown
        && lineage.home() != Some(node);

    runs_elsewhere
        && lineage
            .conflicts()
            .map(|snapshot| conflict(snapshot, lineage))
            .all(|conflict| conflict.is_minor || conflict.nodes != [node])
}

/// Returns `true` if `node` may have data of the agent that no other member has, apart from the
/// recent changes that a running instance is allowed to lose.
pub(super) fn is_only_on(lineage: &Lineage<'_>, node: NodeId) -> bool {
    let is_elsewhere = |version: &Version| {
        version.is_empty() || lineage.intact_copies(version).any(|member| member != node)
    };

    let Some((_, record)) = lineage.present().find(|(member, _)| *member == node) else {
        if lineage.is_synchronous() && lineage.awaited_member() == Some(node) {
            return true;
        }

        // Without a current record of the node, only its state as the primary is known.
        let Some(primary) = lineage.primary().filter(|primary| primary.node == node) else {
            return false;
        };
        return match &primary.state {
            PrimaryState::Open => true,
            PrimaryState::Closed(last) | PrimaryState::Released(last) => !is_elsewhere(last),
            PrimaryState::Lost(_) => false,
        };
    };

    // An open folder keeps changing, so a copy of a recent version is enough.
    let open_folder = record
        .folder
        .as_ref()
        .filter(|folder| folder.is_open() && lineage.is_current(&folder.version));
    if open_folder.is_some() && !record.current.as_ref().is_some_and(is_elsewhere) {
        return true;
    }

    // Every other branch of the data needs a complete copy, unless it was discarded or belongs to a
    // removed agent.
    record.tips.iter().any(|tip| {
        let version = &tip.version;
        let is_wanted = lineage.is_current(version) && !lineage.is_discarded(version);
        let is_open_folder = open_folder.is_some_and(|folder| folder.version == *version);
        is_wanted && !is_open_folder && !is_elsewhere(version)
    })
}
