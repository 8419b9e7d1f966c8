//! History of an agent's data: the catalogs of the reachable members, merged by the ids of snapshots.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_node_logic::{
    Command, Node,
    data_folders::{DataRisk, DataStatus, StoredSnapshot},
    node::NodeState,
};
use covey_os::clock;
use covey_types::{
    Name, NodeId,
    agent::{Catalog, Confirmation, DataSnapshot, SnapshotCause},
};
use futures::future::join_all;

use super::{
    BackupError, DataOperationError,
    selector::SnapshotSelector,
    view::{DataHistory, DataWaitView, SnapshotOffer, SnapshotStanding, SnapshotView},
};
use crate::{NodeHandle, Views, base::requests::AskError, work::snapshot_catalogs};

/// Snapshots of an agent, and their view.
#[derive(Debug)]
pub(crate) struct History {
    pub(crate) view: DataHistory,
    /// Snapshots by their ids.
    snapshots: BTreeMap<String, StoredSnapshot>,
}

/// Snapshot that a person selected.
#[derive(Clone, Debug)]
pub(crate) struct SelectedSnapshot {
    pub(crate) snapshot: DataSnapshot,
    pub(crate) view: SnapshotView,
}

/// State of the data of one agent name, as this node knows it without querying other members.
struct KnownData {
    name: Name,
    has_agent: bool,
    status: DataStatus,
}

impl KnownData {
    fn from_node(node: &Node, name: Name) -> Self {
        let spec = node.spec(&name).filter(|spec| spec.data.is_some());
        let has_agent = spec.is_some_and(|spec| spec.instances().any(|instance| instance == name));
        Self { status: node.data_status(&name).unwrap_or_default(), has_agent, name }
    }

    /// Returns the snapshots from which no other one descends.
    fn tips(&self) -> impl Iterator<Item = StoredSnapshot> {
        let DataStatus { newest, conflicts, earlier, wait, .. } = &self.status;
        let conflicts = conflicts.iter().map(|conflict| StoredSnapshot {
            snapshot: conflict.snapshot.clone(),
            nodes: conflict.nodes.clone(),
        });
        let offer = wait.iter().filter_map(|wait| wait.offer.clone());
        let offer = offer.map(|snapshot| StoredSnapshot { snapshot, nodes: Vec::new() });
        offer.chain(newest.iter().chain(earlier).cloned()).chain(conflicts)
    }

    /// Returns the standing of a snapshot; `None` if the snapshot is later than the newest one that
    /// this node knows.
    fn standing(&self, snapshot: &DataSnapshot) -> Option<SnapshotStanding> {
        let status = &self.status;
        let id = snapshot.id();
        if let Some(conflict) = status.conflicts.iter().find(|stored| stored.snapshot.id() == id) {
            let is_minor = conflict.is_minor;
            return Some(if is_minor {
                SnapshotStanding::LastSeconds
            } else {
                SnapshotStanding::Conflict
            });
        }
        if status.earlier.iter().any(|stored| stored.snapshot.id() == id) {
            return Some(SnapshotStanding::Removed);
        }
        let precedes = |tip: &DataSnapshot| tip.version.may_descend_from(&snapshot.version);
        let is_removed = status.earlier.iter().any(|stored| precedes(&stored.snapshot));
        let is_off_history =
            is_removed || status.conflicts.iter().any(|stored| precedes(&stored.snapshot));
        match status.newest.as_ref().map(|newest| &newest.snapshot) {
            Some(newest) if newest.id() == id => Some(SnapshotStanding::Newest),
            Some(newest) if precedes(newest) => Some(SnapshotStanding::Earlier),
            None if is_removed && !self.has_agent => Some(SnapshotStanding::Earlier),
            Some(_) | None => is_off_history.then_some(SnapshotStanding::Superseded),
        }
    }
}

impl History {
    /// Returns the newest snapshot, the conflicts and the data of removed agents of every name.
    pub(crate) async fn all_tips(node: &NodeHandle) -> Result<Vec<Self>, AskError> {
        let views = node.view_now().await?;
        let agents: Vec<Name> = views.agents.iter().map(|agent| agent.id.clone()).collect();
        let read_local_data = |node: &Node| {
            let names: BTreeSet<Name> = agents.into_iter().chain(node.data_names()).collect();
            let entries = names.into_iter().map(|name| KnownData::from_node(node, name));
            entries
                .filter(|local_data| local_data.has_agent || local_data.tips().next().is_some())
                .collect::<Vec<_>>()
        };
        let entries = node.read(read_local_data).await?;
        Ok(entries
            .into_iter()
            .map(|local_data| Self::new(local_data, BTreeMap::new(), &views))
            .collect())
    }

    /// Returns the newest snapshot, the conflicts and the data of removed agents of one name.
    pub(crate) async fn tips(node: &NodeHandle, name: &Name) -> Result<Self, AskError> {
        let name = name.clone();
        let local_data = node.read(move |node| KnownData::from_node(node, name)).await?;
        Ok(Self::new(local_data, BTreeMap::new(), &*node.view_now().await?))
    }

    /// Returns all snapshots of a name on the live members.
    pub(crate) async fn collect(node: &NodeHandle, name: &Name) -> Result<Self, AskError> {
        let views = node.view_now().await?;
        let mut queries = Vec::new();
        for member in &views.nodes {
            if member.this || may_respond(member.state) {
                let id = member.id;
                queries.push(async move {
                    (
                        id,
                        snapshot_catalogs::snapshots_on(
                            &node.parts.net,
                            &node.parts.host,
                            id,
                            name,
                        )
                        .await,
                    )
                });
            }
        }
        let mut snapshots_by_id = BTreeMap::new();
        let mut silent = Vec::new();
        for (member, response) in join_all(queries).await {
            let Ok(snapshots) = response else {
                silent.push(member);
                continue;
            };
            for snapshot in snapshots {
                let id = snapshot.id().to_string();
                let label = snapshot.before_update;
                let row = snapshots_by_id
                    .entry(id)
                    .or_insert(StoredSnapshot { snapshot, nodes: Vec::new() });
                row.nodes.push(member);
                let labels = row.snapshot.before_update.into_iter().chain(label);
                row.snapshot.before_update = labels.max_by_key(|label| label.last);
            }
        }
        let name = name.clone();
        let local_data = node.read(move |node| KnownData::from_node(node, name)).await?;
        let mut history = Self::new(local_data, snapshots_by_id, &views);
        history.view.silent = silent;
        Ok(history)
    }

    /// Builds the history from the local state and the `snapshots` that members reported.
    fn new(
        local_data: KnownData,
        mut snapshots: BTreeMap<String, StoredSnapshot>,
        views: &Views,
    ) -> Self {
        for tip in local_data.tips() {
            let row = snapshots.entry(tip.snapshot.id().to_string()).or_insert_with(|| tip.clone());
            row.nodes.extend(tip.nodes);
            row.nodes.sort_unstable();
            row.nodes.dedup();
        }
        let newest = local_data.status.newest.as_ref().map(|newest| &newest.snapshot);
        let row = |stored: &StoredSnapshot| {
            let mut view = snapshot_view(stored, local_data.standing(&stored.snapshot)?);
            let sides = newest.map(|newest| [newest, &stored.snapshot]);
            let is_common_ancestor = |candidate: &&DataSnapshot| {
                sides.iter().flatten().all(|side| side.version.descends_from(&candidate.version))
            };
            // For a conflict, find the time at which it diverged from the newest snapshot.
            if sides.is_some() && view.standing.is_undecided() {
                let candidates = snapshots.values().map(|candidate| &candidate.snapshot);
                view.since =
                    candidates.filter(is_common_ancestor).map(|candidate| candidate.taken).max();
            }
            Some(view)
        };
        let mut rows: Vec<SnapshotView> = snapshots.values().filter_map(row).collect();
        // Put the newest snapshot first, even if a wrong clock gave earlier ones a later time.
        rows.sort_by_key(|row| (row.standing != SnapshotStanding::Newest, Reverse(row.taken)));
        let offer = |offer: &DataSnapshot| {
            let nodes = &snapshots.get(&offer.id().to_string())?.nodes;
            let is_up = |node: &&NodeId| {
                views.nodes.iter().any(|member| member.id == **node && may_respond(member.state))
            };
            let node = nodes.iter().find(is_up).copied().unwrap_or(views.status.node);
            Some(SnapshotOffer { node, taken: offer.taken })
        };
        let wait = local_data.status.wait.as_ref().map(|wait| DataWaitView {
            holder: wait.holder,
            offer: wait.offer.as_ref().and_then(offer),
            needs_holder: wait.needs_holder,
        });
        // Report no risk while the agent waits, because the latest changes are then on the absent
        // holder.
        let risk = describe_risks(&local_data.status, views).filter(|_| wait.is_none());
        let KnownData { name, has_agent, .. } = local_data;
        let view = DataHistory { name, has_agent, snapshots: rows, silent: Vec::new(), wait, risk };
        Self { view, snapshots }
    }

    /// Returns the snapshot that the selector `text` names; by default the newest.
    pub(crate) fn select(&self, text: Option<&str>) -> Result<SelectedSnapshot, BackupError> {
        let parse = |text| SnapshotSelector::parse_local(text, clock::wall());
        self.find(&text.map_or(Ok(SnapshotSelector::Newest), parse)?)
    }

    /// Returns the latest snapshot that a version of the specification left to an update.
    pub(crate) fn left_by(&self, version: u32) -> Result<SelectedSnapshot, BackupError> {
        let is_candidate = |selected: &SelectedSnapshot| {
            matches!(selected.view.standing, SnapshotStanding::Newest | SnapshotStanding::Earlier)
                && selected.snapshot.before_update.is_some_and(|label| label.covers(version))
        };
        let candidates = self.all().filter(is_candidate);
        let latest = candidates.max_by_key(|selected| selected.snapshot.version.position());
        latest.ok_or_else(|| BackupError::NoWayBack { name: self.view.name.clone(), version })
    }

    /// Returns the snapshot that a selector selects.
    fn find(&self, selector: &SnapshotSelector) -> Result<SelectedSnapshot, BackupError> {
        let selection = self.selection_for(selector.select(&self.view)?);
        selection.ok_or_else(|| BackupError::NoSnapshot { name: self.view.name.clone() })
    }

    /// Returns all snapshots in the order of the view.
    pub(crate) fn all(&self) -> impl Iterator<Item = SelectedSnapshot> {
        self.view.snapshots.iter().filter_map(|view| self.selection_for(view))
    }

    /// Returns the catalog of a node that has received every snapshot, also those that are later
    /// than the newest one in the view.
    pub(crate) fn as_catalog(&self) -> Catalog {
        let mut stored: Vec<&StoredSnapshot> = self.snapshots.values().collect();
        stored.sort_by_key(|stored| stored.snapshot.taken);
        let mut catalog = Catalog::default();
        for stored in stored {
            catalog.add(stored.snapshot.clone());
        }
        catalog
    }

    fn selection_for(&self, view: &SnapshotView) -> Option<SelectedSnapshot> {
        let snapshot = self.snapshots.get(&view.id)?.snapshot.clone();
        Some(SelectedSnapshot { snapshot, view: view.clone() })
    }
}

/// Deletes the other side of a conflict, or the data of a removed agent.
pub(crate) async fn discard(
    node: &NodeHandle,
    name: Name,
    id: String,
) -> Result<(), DataOperationError> {
    let history = History::collect(node, &name).await?;
    if id.is_empty() {
        return Err(BackupError::Selector { text: id }.into());
    }
    let selection = history.find(&SnapshotSelector::Id(id.to_ascii_lowercase()))?;
    if !selection.view.standing.is_undecided() {
        return Err(BackupError::NotDiscardable { id }.into());
    }
    Ok(node.execute(Command::DiscardSnapshot { name, id: selection.snapshot.id() }).await?)
}

/// Starts a waiting agent from the best reachable snapshot, and returns the wait that this ends.
pub(crate) async fn accept_loss(
    node: &NodeHandle,
    name: Name,
) -> Result<DataWaitView, DataOperationError> {
    let wait = History::tips(node, &name).await?.view.wait;
    let wait = wait.ok_or_else(|| BackupError::NotWaiting { name: name.clone() })?;
    node.execute(Command::AcceptDataLoss { name }).await?;
    Ok(wait)
}

/// Returns `false` for a member that is known to be absent.
pub(super) fn may_respond(state: NodeState) -> bool {
    !matches!(state, NodeState::Down | NodeState::Left | NodeState::Sleeping)
}

fn snapshot_view(stored: &StoredSnapshot, standing: SnapshotStanding) -> SnapshotView {
    let StoredSnapshot { snapshot, nodes } = stored;
    let cause = match snapshot.cause {
        SnapshotCause::Running => "",
        SnapshotCause::Stopped => "at a stop",
        SnapshotCause::Killed => "killed at its stop",
        SnapshotCause::Crashed => "after a crash",
        SnapshotCause::Put => "put in",
        SnapshotCause::Restored => "restored",
    };
    let cause = match snapshot.before_update {
        Some(label) => format!("before the update from version {}", label.last),
        None if snapshot.precedence.edits.is_some() => "edited in the original folders".to_owned(),
        None if snapshot.trial.is_some() => "during an update".to_owned(),
        // Beside a conflict, this note would pass for all that a person has to decide about.
        None if snapshot.amendment.count > 0 && !standing.is_undecided() => {
            "permissions or times changed".to_owned()
        }
        None => cause.to_owned(),
    };
    SnapshotView {
        id: snapshot.id().to_string(),
        standing,
        taken: snapshot.taken,
        since: None,
        size: snapshot.files.size,
        files: snapshot.files.count,
        cause,
        node: snapshot.node,
        nodes: nodes.clone(),
    }
}

/// Returns a sentence for each danger to the data; `None` if there is none.
fn describe_risks(status: &DataStatus, views: &Views) -> Option<String> {
    const UNCONFIRMED: &str =
        "The data may be out of date until the computer with the second copy is back.";

    let mut sentences: Vec<String> =
        status.risk.iter().map(|risk| risk_sentence(risk, views)).collect();
    if status.confirmation != Confirmation::Confirmed {
        sentences.push(UNCONFIRMED.to_owned());
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn risk_sentence(risk: &DataRisk, views: &Views) -> String {
    let name = |node: &NodeId| node_name(views, *node);
    match risk {
        DataRisk::SnapshotsFail { node, reason } => {
            format!("Snapshots fail on {}: {reason}.", name(node))
        }
        DataRisk::NoSecondCopy { node, refusal: None } => {
            format!("Only {} has the latest changes.", name(node))
        }
        DataRisk::NoSecondCopy { node, refusal: Some((refusing_node, reason)) } => {
            format!(
                "Only {} has the latest changes; {} refuses them: {reason}.",
                name(node),
                name(refusing_node)
            )
        }
        DataRisk::Damaged { node } => format!("The copy on {} is damaged.", name(node)),
        DataRisk::Killed { node } => format!(
            "The program was killed at its stop on {}: files of the newest snapshot may be half written.",
            name(node)
        ),
    }
}

fn node_name(views: &Views, node: NodeId) -> String {
    let member = views.nodes.iter().find(|member| member.id == node);
    member.map_or_else(|| node.short(), |member| member.name.clone())
}
