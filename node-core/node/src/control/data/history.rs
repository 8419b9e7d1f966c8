//! History of an agent's data: the catalogs of the reachable members, merged by the ids of snapshots.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_core::{
    Node,
    data::{DataRisk, DataStatus, StoredSnapshot},
    node::NodeState,
};
use covey_os::clock;
use covey_types::{
    Name, NodeId,
    agent::{DataSnapshot, SnapshotCause},
};
use futures::future::join_all;

use super::{
    BackupError, DataHistory, DataWaitView, SnapshotOffer, SnapshotSelector, SnapshotStanding,
    SnapshotView,
};
use crate::{NodeHandle, Views, control::ApiResult, work::catalogs};

/// Snapshots of an agent, and their view.
#[derive(Debug)]
pub(super) struct History {
    pub(super) view: DataHistory,
    /// Reason why the agent may have changes that no reachable snapshot will get.
    pub(super) unsaved: Option<String>,
    /// Snapshots by their ids.
    snapshots: BTreeMap<String, StoredSnapshot>,
}

/// Snapshot that a person selected.
#[derive(Clone, Debug)]
pub(super) struct SelectedSnapshot {
    pub(super) snapshot: DataSnapshot,
    pub(super) view: SnapshotView,
}

/// State of one name, as the node knows it without a question to other members.
struct KnownData {
    name: Name,
    has_agent: bool,
    status: DataStatus,
}

impl KnownData {
    fn of(node: &Node, name: Name) -> Self {
        let spec = node.spec(&name).filter(|spec| spec.data.is_some());
        let has_agent = spec.is_some_and(|spec| spec.instances().any(|copy| copy == name));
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

    /// Returns the standing of a snapshot; `None` if it is later than the newest that the node knows.
    fn standing(&self, snapshot: &DataSnapshot) -> Option<SnapshotStanding> {
        let status = &self.status;
        let id = snapshot.id();
        if let Some(conflict) = status.conflicts.iter().find(|it| it.snapshot.id() == id) {
            let is_minor = conflict.is_minor;
            return Some(if is_minor {
                SnapshotStanding::LastSeconds
            } else {
                SnapshotStanding::Conflict
            });
        }
        if status.earlier.iter().any(|it| it.snapshot.id() == id) {
            return Some(SnapshotStanding::Removed);
        }
        let precedes = |tip: &DataSnapshot| tip.version.descends_from(&snapshot.version);
        let is_removed = status.earlier.iter().any(|it| precedes(&it.snapshot));
        let is_aside = is_removed || status.conflicts.iter().any(|it| precedes(&it.snapshot));
        match status.newest.as_ref().map(|newest| &newest.snapshot) {
            Some(newest) if newest.id() == id => Some(SnapshotStanding::Newest),
            Some(newest) if precedes(newest) => Some(SnapshotStanding::Earlier),
            None if is_removed && !self.has_agent => Some(SnapshotStanding::Earlier),
            Some(_) | None => is_aside.then_some(SnapshotStanding::Aside),
        }
    }
}

impl History {
    /// Returns the newest snapshot, the conflicts and the data of removed agents of every name.
    pub(super) async fn all_tips(node: &NodeHandle) -> ApiResult<Vec<Self>> {
        let views = node.view_now().await?;
        let agents: Vec<Name> = views.agents.iter().map(|agent| agent.id.clone()).collect();
        let look = |node: &Node| {
            let names: BTreeSet<Name> = agents.into_iter().chain(node.data_names()).collect();
            let all = names.into_iter().map(|name| KnownData::of(node, name));
            all.filter(|known| known.has_agent || known.tips().next().is_some()).collect::<Vec<_>>()
        };
        let all = node.read(look).await?;
        Ok(all.into_iter().map(|known| Self::new(known, BTreeMap::new(), &views)).collect())
    }

    /// Returns the newest snapshot, the conflicts and the data of removed agents of one name.
    pub(super) async fn tips(node: &NodeHandle, name: &Name) -> ApiResult<Self> {
        let name = name.clone();
        let known = node.read(move |node| KnownData::of(node, name)).await?;
        Ok(Self::new(known, BTreeMap::new(), &*node.view_now().await?))
    }

    /// Returns all snapshots of a name on the live members.
    pub(super) async fn of(node: &NodeHandle, name: &Name) -> ApiResult<Self> {
        let views = node.view_now().await?;
        let mut questions = Vec::new();
        for member in &views.nodes {
            if member.this || may_answer(member.state) {
                let id = member.id;
                questions.push(async move {
                    (id, catalogs::snapshots_on(&node.parts.net, &node.parts.host, id, name).await)
                });
            }
        }
        let mut stored = BTreeMap::new();
        let mut silent = Vec::new();
        for (member, answer) in join_all(questions).await {
            let Ok(snapshots) = answer else {
                silent.push(member);
                continue;
            };
            for snapshot in snapshots {
                let id = snapshot.id().to_string();
                let row =
                    stored.entry(id).or_insert(StoredSnapshot { snapshot, nodes: Vec::new() });
                row.nodes.push(member);
            }
        }
        let name = name.clone();
        let known = node.read(move |node| KnownData::of(node, name)).await?;
        let mut history = Self::new(known, stored, &views);
        history.view.silent = silent;
        Ok(history)
    }

    fn new(
        known: KnownData,
        mut snapshots: BTreeMap<String, StoredSnapshot>,
        views: &Views,
    ) -> Self {
        for tip in known.tips() {
            let row = snapshots.entry(tip.snapshot.id().to_string()).or_insert_with(|| tip.clone());
            row.nodes.extend(tip.nodes);
            row.nodes.sort_unstable();
            row.nodes.dedup();
        }
        let newest = known.status.newest.as_ref().map(|newest| &newest.snapshot);
        let row = |stored: &StoredSnapshot| {
            let mut view = view_of(stored, known.standing(&stored.snapshot)?);
            let sides = newest.map(|newest| [newest, &stored.snapshot]);
            let is_shared = |it: &&DataSnapshot| {
                sides.iter().flatten().all(|side| side.version.descends_from(&it.version))
            };
            if sides.is_some() && view.standing.is_undecided() {
                let all = snapshots.values().map(|it| &it.snapshot);
                view.since = all.filter(is_shared).map(|it| it.taken).max();
            }
            Some(view)
        };
        let mut rows: Vec<SnapshotView> = snapshots.values().filter_map(row).collect();
        // A wrong clock may have dated earlier snapshots after the newest.
        rows.sort_by_key(|row| (row.standing != SnapshotStanding::Newest, Reverse(row.taken)));
        let offer = |offer: &DataSnapshot| {
            let nodes = &snapshots.get(&offer.id().to_string())?.nodes;
            let is_up = |node: &&NodeId| {
                views.nodes.iter().any(|it| it.id == **node && may_answer(it.state))
            };
            let node = nodes.iter().find(is_up).copied().unwrap_or(views.status.node);
            Some(SnapshotOffer { node, taken: offer.taken })
        };
        let wait = known.status.wait.as_ref().map(|wait| DataWaitView {
            holder: wait.holder,
            offer: wait.offer.as_ref().and_then(offer),
        });
        // While the agent waits, the latest changes are those of the absent holder.
        let risk = known
            .status
            .risk
            .as_ref()
            .filter(|_| wait.is_none())
            .map(|risk| risk_sentence(risk, views));
        let unsaved = unsaved(&known.status, views);
        let KnownData { name, has_agent, .. } = known;
        let view = DataHistory { name, has_agent, snapshots: rows, silent: Vec::new(), wait, risk };
        Self { view, unsaved, snapshots }
    }

    /// Returns the snapshot that a text of a person selects; by default the newest.
    pub(super) fn select(&self, text: Option<&str>) -> Result<SelectedSnapshot, BackupError> {
        let parse = |text| SnapshotSelector::parse_local(text, clock::wall());
        self.find(&text.map_or(Ok(SnapshotSelector::Newest), parse)?)
    }

    /// Returns the snapshot that a selector selects.
    pub(super) fn find(
        &self,
        selector: &SnapshotSelector,
    ) -> Result<SelectedSnapshot, BackupError> {
        let selected = self.selected(selector.select(&self.view)?);
        selected.ok_or_else(|| BackupError::NoSnapshot { name: self.view.name.clone() })
    }

    /// Returns all snapshots in the order of the view.
    pub(super) fn all(&self) -> impl Iterator<Item = SelectedSnapshot> {
        self.view.snapshots.iter().filter_map(|view| self.selected(view))
    }

    fn selected(&self, view: &SnapshotView) -> Option<SelectedSnapshot> {
        let snapshot = self.snapshots.get(&view.id)?.snapshot.clone();
        Some(SelectedSnapshot { snapshot, view: view.clone() })
    }
}

/// Returns `false` for a member that is known to be absent.
fn may_answer(state: NodeState) -> bool {
    !matches!(state, NodeState::Down | NodeState::Left | NodeState::Sleeping)
}

fn view_of(stored: &StoredSnapshot, standing: SnapshotStanding) -> SnapshotView {
    let StoredSnapshot { snapshot, nodes } = stored;
    let cause = match snapshot.cause {
        SnapshotCause::Running => "",
        SnapshotCause::Stopped => "at a stop",
        SnapshotCause::Killed => "killed at its stop",
        SnapshotCause::Crashed => "after a crash",
        SnapshotCause::Put => "put in",
        SnapshotCause::Restored => "restored",
    };
    SnapshotView {
        id: snapshot.id().to_string(),
        standing,
        taken: snapshot.taken,
        since: None,
        size: snapshot.files.size,
        files: snapshot.files.count,
        cause: cause.to_owned(),
        node: snapshot.node,
        nodes: nodes.clone(),
    }
}

fn unsaved(status: &DataStatus, views: &Views) -> Option<String> {
    if let Some(DataRisk::SnapshotsFail { node, reason }) = &status.risk {
        return Some(format!("snapshots fail on {}: {reason}", node_name(views, *node)));
    }
    let holder = node_name(views, status.wait.as_ref()?.holder);
    Some(format!("the agent waits for {holder}, which may have later files"))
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
        DataRisk::NoSecondCopy { node, refusal: Some((other, reason)) } => {
            format!(
                "Only {} has the latest changes; {} refuses them: {reason}.",
                name(node),
                name(other)
            )
        }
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
