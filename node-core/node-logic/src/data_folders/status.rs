//! State of an agent's data in the cluster, for people.

use covey_types::{
    agent::{Confirmation, DataSnapshot, HolderState, SnapshotCause, Version},
    ids::NodeId,
};

use crate::supervision::Lineage;

/// State of an agent's data, as far as the reachable members report it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataStatus {
    /// Snapshot with which the agent continues; `None` before the first, and for a removed agent.
    pub newest: Option<StoredSnapshot>,
    /// Node that used the folder last.
    pub holder: Option<NodeId>,
    /// Confirmation of the folder in which the agent runs.
    pub confirmation: Confirmation,
    /// Diverged snapshots that the agent did not continue from; each stays until a person discards
    /// it.
    pub conflicts: Vec<DataConflict>,
    /// Last snapshots of removed agents of this name, and of those of another cluster.
    pub earlier: Vec<StoredSnapshot>,
    /// Set while the agent waits for its holder or for a person.
    pub wait: Option<DataWait>,
    pub risk: Option<DataRisk>,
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
    pub nodes: Vec<NodeId>,
    /// `true` if the changes are the last seconds of a crashed computer.
    pub is_minor: bool,
    /// `true` if a person has set the changes aside by a rollback.
    pub is_undone: bool,
}

/// Wait of an agent for the node that may have its newest data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataWait {
    pub holder: NodeId,
    /// Snapshot from which the agent starts if a person accepts the loss; `None` for an empty folder.
    pub offer: Option<DataSnapshot>,
    /// `true` if the loss cannot be accepted, because no present member has a copy of the original folders.
    pub needs_holder: bool,
}

/// Danger to the data of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataRisk {
    /// The folder on `node` has changes that are in no snapshot.
    SnapshotsFail { node: NodeId, reason: String },
    /// The disk of `node` has damaged its copy of the newest snapshot, or of a conflict.
    Damaged { node: NodeId },
    /// No second member has a current snapshot; `refusal` names a member without room, and its reason.
    NoSecondCopy { node: NodeId, refusal: Option<(NodeId, String)> },
    /// The newest snapshot was taken after `node` killed the program at its stop timeout.
    Killed { node: NodeId },
}

impl DataStatus {
    /// Returns the status without a grace period: any missing second replica counts as a risk.
    pub(super) fn from_lineage(lineage: &Lineage<'_>) -> Self {
        let with_nodes = |snapshot: &DataSnapshot| StoredSnapshot {
            snapshot: snapshot.clone(),
            nodes: lineage.members_with(&snapshot.version).collect(),
        };
        let head = lineage.head_version();
        let conflict = |snapshot: &DataSnapshot| {
            let is_one_change =
                head.as_ref().map(|head| snapshot.version.work_beyond(head)) == Some(1);
            let is_minor = snapshot.cause == SnapshotCause::Crashed
                && is_one_change
                && snapshot.trial.is_none();
            let is_undone =
                lineage.head().is_some_and(|it| it.precedence.undone.contains(&snapshot.change));
            let StoredSnapshot { snapshot, nodes } = with_nodes(snapshot);
            DataConflict { snapshot, nodes, is_minor, is_undone }
        };
        Self {
            newest: lineage.head().map(with_nodes),
            holder: lineage.holder().map(|holder| holder.node),
            confirmation: confirmation(lineage).unwrap_or_default(),
            conflicts: lineage.conflicts().map(conflict).collect(),
            earlier: lineage.earlier().map(with_nodes).collect(),
            wait: None,
            risk: risk(lineage),
        }
    }
}

fn confirmation(lineage: &Lineage<'_>) -> Option<Confirmation> {
    let folder = lineage.record(lineage.home()?)?.folder.as_ref()?;
    folder.is_open().then_some(folder.confirmation)
}

fn risk(lineage: &Lineage<'_>) -> Option<DataRisk> {
    let failure =
        lineage.present().find_map(|(node, record)| Some((node, record.failure.clone()?)));
    if let Some((node, reason)) = failure {
        return Some(DataRisk::SnapshotsFail { node, reason });
    }
    if let Some(node) = lineage.damaged_member() {
        return Some(DataRisk::Damaged { node });
    }
    if let Some(node) =
        lineage.present().map(|(node, _)| node).find(|node| is_only_on(lineage, *node))
    {
        let refusal =
            lineage.present().find_map(|(node, record)| Some((node, record.refusal.clone()?)));
        return Some(DataRisk::NoSecondCopy { node, refusal });
    }
    let killed_head = lineage.head().filter(|head| head.cause == SnapshotCause::Killed)?;
    Some(DataRisk::Killed { node: killed_head.node })
}

/// Returns `true` if `node` may have data of the agent that no other member has, apart from the
/// recent changes that a running instance is allowed to lose.
pub(super) fn is_only_on(lineage: &Lineage<'_>, node: NodeId) -> bool {
    let is_elsewhere = |version: &Version| {
        version.is_empty() || lineage.intact_copies(version).any(|member| member != node)
    };
    let Some(record) =
        lineage.present().find(|(member, _)| *member == node).map(|(_, record)| record)
    else {
        let holder = lineage.holder().filter(|holder| holder.node == node);
        return holder.is_some_and(|holder| match &holder.state {
            HolderState::Open => true,
            HolderState::Closed(last) | HolderState::Released(last) => !is_elsewhere(last),
            HolderState::Lost(_) => false,
        });
    };
    let open_folder = record
        .folder
        .as_ref()
        .filter(|folder| folder.is_open() && lineage.is_current(&folder.version));
    if open_folder.is_some() && !record.current.as_ref().is_some_and(is_elsewhere) {
        return true;
    }
    let tips = record.tips.iter().map(|tip| &tip.version).filter(|tip| !lineage.is_discarded(tip));
    tips.filter(|tip| {
        lineage.is_current(tip) && open_folder.is_none_or(|folder| folder.version != **tip)
    })
    .any(|tip| !is_elsewhere(tip))
}
