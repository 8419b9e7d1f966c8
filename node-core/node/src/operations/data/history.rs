//! History of an agent's data, merged from the snapshots that the reachable members store.
//!
//! Every node knows the *tips* from gossip: the snapshots from which no other snapshot descends.
//! For the earlier snapshots, each member has to be asked. The *standing* of a snapshot is its
//! relation to the current data, such as newest, earlier or conflict. The *primary* is the node
//! that used the data folder last.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_node_logic::{
    Command, Node,
    data_folders::{DataRisk, DataStatus, DataWait, StoredSnapshot},
    node::{NodeState, NodeView},
    procedures::restore::KnownData,
};
use covey_os::clock;
use covey_types::{
    Name, NodeId, Wall,
    agent::{Catalog, Confirmation, DataSnapshot, SnapshotCause},
};
use futures::future::join_all;

use super::{
    DataOperationError, SnapshotError,
    selector::SnapshotSelector,
    state,
    view::{DataHistory, DataWaitView, SnapshotOffer, SnapshotStanding, SnapshotView},
};
use crate::{NodeHandle, Views, base::requests::AskError, data_folders::snapshot_catalogs};

/// An agent's snapshots, together with their description for the user.
#[derive(Debug)]
pub struct History {
    pub view: DataHistory,
    /// Snapshots by their ids.
    snapshots: BTreeMap<String, StoredSnapshot>,
    /// Start that a person can order while the storage of the primary fails.
    way_out: Option<DataWaitView>,
}

/// Snapshot that a person selected.
#[derive(Clone, Debug)]
pub struct SelectedSnapshot {
    pub snapshot: DataSnapshot,
    pub view: SnapshotView,
}

/// What this node knows about the data of one name without asking other members.
struct LocalKnowledge {
    data: KnownData,
    /// `true` if an agent of this name keeps a state.
    holds_state: bool,
}

impl LocalKnowledge {
    fn new(node: &Node, data: KnownData) -> Self {
        let holds_state = node.spec(&data.name).is_some_and(|spec| spec.handoff.state);
        Self { data, holds_state }
    }

    async fn read(node: &NodeHandle, name: &Name) -> Result<Self, AskError> {
        let name = name.clone();
        node.read(move |node| Self::new(node, KnownData::from_node(node, name)))
            .await
    }
}

impl History {
    /// The argument with which [`Self::select`] returns the newest snapshot.
    pub const NEWEST: Option<&'static str> = None;

    /// Returns [`Self::tips`] for every agent name that has data.
    pub(crate) async fn all_tips(node: &NodeHandle) -> Result<Vec<Self>, AskError> {
        let views = node.view_now().await?;
        let agents: Vec<Name> = views.agents.iter().map(|agent| agent.id.clone()).collect();

        let entries = node.read(move |node| {
            let known = KnownData::all(node, agents).into_iter();
            Vec::from_iter(known.map(|known| LocalKnowledge::new(node, known)))
        });
        Ok(entries
            .await?
            .into_iter()
            .map(|known| Self::new(known, BTreeMap::new(), &views))
            .collect())
    }

    /// Returns a history of only the tips: the newest snapshot, any conflicts, and the data of
    /// removed agents of this name. Asks no other member.
    ///
    /// # Errors
    ///
    /// If the node has stopped.
    pub async fn tips(node: &NodeHandle, name: &Name) -> Result<Self, AskError> {
        let local_data = LocalKnowledge::read(node, name).await?;
        let views = node.view_now().await?;
        Ok(Self::new(local_data, BTreeMap::new(), &views))
    }

    /// Asks all reachable members for their snapshots, and returns the agent's full history.
    pub(crate) async fn collect(node: &NodeHandle, name: &Name) -> Result<Self, AskError> {
        let views = node.view_now().await?;
        let net = &node.parts.net;
        let host = &node.parts.host;

        let mut queries = Vec::new();
        for member in &views.nodes {
            if member.this || may_respond(member.state) {
                let id = member.id;
                queries.push(async move {
                    let response = snapshot_catalogs::snapshots_on(net, host, id, name).await;
                    (id, response)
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
                add_copy(&mut snapshots_by_id, snapshot, member);
            }
        }

        let local_data = LocalKnowledge::read(node, name).await?;
        let mut history = Self::new(local_data, snapshots_by_id, &views);
        history.view.silent = silent;
        Ok(history)
    }

    /// Returns `true` if a snapshot of this history is to be treated as a state.
    pub(crate) async fn is_state(&self, node: &NodeHandle, source: &SelectedSnapshot) -> bool {
        // A data folder may have files of the same names. Unreadable files are treated as files.
        let has_folder = self.view.has_agent && !self.view.holds_state;
        !has_folder && matches!(state::is_state(node, source).await, Ok(true))
    }

    /// Builds the history from the tips that this node knows, and the `snapshots` that members reported.
    /// `snapshots` is empty if no member was asked.
    fn new(
        LocalKnowledge { data: local_data, holds_state }: LocalKnowledge,
        mut snapshots: BTreeMap<String, StoredSnapshot>,
        views: &Views,
    ) -> Self {
        for tip in local_data.tips() {
            let row = snapshots
                .entry(tip.snapshot.id().to_string())
                .or_insert_with(|| tip.clone());
            row.nodes.extend(tip.nodes);
            row.nodes.sort_unstable();
            row.nodes.dedup();
        }

        let rows = snapshot_views(&local_data, &snapshots);
        let wait_view = |wait: &DataWait| DataWaitView {
            primary: wait.primary,
            offer: offer_view(wait, &snapshots, views),
            needs_primary: wait.needs_primary,
        };
        let wait = local_data.status.wait.as_ref().map(wait_view);
        let way_out = local_data.status.way_out.as_ref().map(wait_view);
        let snapshots_fail = matches!(local_data.status.risk, Some(DataRisk::SnapshotsFail { .. }));

        // Report no risk while the agent waits, because the latest changes are then on the absent
        // primary.
        let risk = if wait.is_none() {
            describe_risks(&local_data.status, views)
        } else {
            None
        };

        let KnownData { name, has_agent, .. } = local_data;
        let view = DataHistory {
            name,
            has_agent,
            holds_state,
            snapshots: rows,
            silent: Vec::new(),
            wait,
            risk,
            snapshots_fail,
        };
        Self { view, snapshots, way_out }
    }

    /// Returns the snapshot that the selector `text` names; by default the newest.
    ///
    /// # Errors
    ///
    /// If `text` is malformed, or matches no snapshot or several.
    pub fn select(&self, text: Option<&str>) -> Result<SelectedSnapshot, SnapshotError> {
        let selector = match text {
            Some(text) => SnapshotSelector::parse_local(text, clock::wall())?,
            None => SnapshotSelector::Newest,
        };
        self.find(&selector)
    }

    /// Returns the last snapshot from before the agent was updated from `version`.
    pub(crate) fn left_by(&self, version: u32) -> Result<SelectedSnapshot, SnapshotError> {
        self.all()
            .filter(|selected| {
                matches!(
                    selected.view.standing,
                    SnapshotStanding::Newest | SnapshotStanding::Earlier
                )
            })
            .filter(|selected| {
                selected
                    .snapshot
                    .before_update
                    .is_some_and(|label| label.covers(version))
            })
            .max_by_key(|selected| selected.snapshot.version.position())
            .ok_or_else(|| SnapshotError::NoWayBack { name: self.view.name.clone(), version })
    }

    /// Returns the snapshot that a selector selects.
    fn find(&self, selector: &SnapshotSelector) -> Result<SelectedSnapshot, SnapshotError> {
        let selection = self.selection_for(selector.select(&self.view)?);
        selection.ok_or_else(|| SnapshotError::NoSnapshot { name: self.view.name.clone() })
    }

    /// Returns all snapshots in the order of the view.
    pub(crate) fn all(&self) -> impl Iterator<Item = SelectedSnapshot> {
        self.view.snapshots.iter().filter_map(|view| self.selection_for(view))
    }

    /// Returns the catalog (the list of stored snapshots) that a node would have if it had received
    /// them all. Unlike the view, it includes snapshots that gossip has not announced here yet.
    pub(crate) fn as_catalog(&self) -> Catalog {
        let mut by_time: Vec<&StoredSnapshot> = self.snapshots.values().collect();
        by_time.sort_by_key(|stored| stored.snapshot.taken);

        let mut catalog = Catalog::default();
        for stored in by_time {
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
///
/// # Errors
///
/// If the snapshot is unknown, or may not be discarded.
pub async fn discard(node: &NodeHandle, name: Name, id: String) -> Result<(), DataOperationError> {
    let history = History::collect(node, &name).await?;
    if id.is_empty() {
        return Err(SnapshotError::Selector { text: id }.into());
    }

    let selection = history.find(&SnapshotSelector::Id(id.to_ascii_lowercase()))?;
    let (agent, snapshot) = (name.clone(), selection.snapshot.id());
    let is_floor = node.read(move |node| node.is_in_floor(&agent, snapshot)).await?;
    if !selection.view.standing.is_undecided() && !is_floor {
        return Err(SnapshotError::NotDiscardable { id }.into());
    }

    Ok(node
        .execute(Command::DiscardSnapshot { name, id: selection.snapshot.id() })
        .await?)
}

/// Gives up waiting for an absent primary, and starts the agent from the best reachable snapshot.
/// Returns what the agent was waiting for.
pub(crate) async fn accept_loss(
    node: &NodeHandle,
    name: Name,
) -> Result<DataWaitView, DataOperationError> {
    let history = History::tips(node, &name).await?;
    let Some(wait) = history.view.wait.or(history.way_out) else {
        return Err(SnapshotError::NotWaiting { name }.into());
    };

    node.execute(Command::AcceptDataLoss { name }).await?;
    Ok(wait)
}

/// Returns `false` for a member that is known to be absent.
pub(super) fn may_respond(state: NodeState) -> bool {
    !matches!(state, NodeState::Down | NodeState::Left | NodeState::Sleeping)
}

/// Records that `member` stores `snapshot`.
fn add_copy(
    snapshots: &mut BTreeMap<String, StoredSnapshot>,
    snapshot: DataSnapshot,
    member: NodeId,
) {
    let id = snapshot.id().to_string();
    let label = snapshot.before_update;
    let client_updates = snapshot.client_updates.clone();
    let mass_change = snapshot.mass_change;
    let stored = snapshots
        .entry(id)
        .or_insert(StoredSnapshot { snapshot, nodes: Vec::new() });
    stored.nodes.push(member);
    stored.snapshot.mass_change = stored.snapshot.mass_change.max(mass_change);

    // A snapshot is labelled "before the update" only after it was taken, so its copies may have
    // different labels. Keep the label with the highest version.
    if let Some(label) = label
        && stored
            .snapshot
            .before_update
            .is_none_or(|known| known.last <= label.last)
    {
        stored.snapshot.before_update = Some(label);
    }
    if client_updates.len() > stored.snapshot.client_updates.len() {
        stored.snapshot.client_updates = client_updates;
    }
}

/// Returns the views of all snapshots that have a standing, the newest first.
fn snapshot_views(
    local_data: &KnownData,
    snapshots: &BTreeMap<String, StoredSnapshot>,
) -> Vec<SnapshotView> {
    let mut rows = Vec::new();
    for stored in snapshots.values() {
        let Some(standing) = local_data.standing(&stored.snapshot) else {
            continue;
        };

        let mut view = snapshot_view(stored, standing);
        // The commit at the fork is rarely kept, and the time of an earlier one would be wrong.
        if view.standing.is_undecided()
            && view.standing != SnapshotStanding::Unreplicated
            && let Some(newest) = &local_data.status.newest
        {
            view.since = diverged_at(&newest.snapshot, &stored.snapshot, snapshots);
        }
        rows.push(view);
    }

    // Put the newest snapshot first, even if a wrong clock gave earlier ones a later time.
    rows.sort_by_key(|row| (row.standing != SnapshotStanding::Newest, Reverse(row.taken)));
    rows
}

/// Returns the time of the latest common ancestor of two snapshots, if one is still stored.
fn diverged_at(
    left: &DataSnapshot,
    right: &DataSnapshot,
    snapshots: &BTreeMap<String, StoredSnapshot>,
) -> Option<Wall> {
    snapshots
        .values()
        .map(|stored| &stored.snapshot)
        .filter(|ancestor| left.version.descends_from(&ancestor.version))
        .filter(|ancestor| right.version.descends_from(&ancestor.version))
        .map(|ancestor| ancestor.taken)
        .max()
}

/// Describes the snapshot from which a waiting agent could start, and a reachable node that has it.
fn offer_view(
    wait: &DataWait,
    snapshots: &BTreeMap<String, StoredSnapshot>,
    views: &Views,
) -> Option<SnapshotOffer> {
    let offer = wait.offer.as_ref()?;
    let stored = snapshots.get(&offer.id().to_string());
    let mut nodes = stored
        .into_iter()
        .flat_map(|stored| &stored.nodes)
        .chain(&wait.copy_on);
    let reachable = nodes.find(|node| {
        let is_reachable = |member: &NodeView| member.id == **node && may_respond(member.state);
        **node != wait.primary && views.nodes.iter().any(is_reachable)
    });

    let primary = views.nodes.iter().find(|member| member.id == wait.primary);
    let forecast = wait
        .loss
        .forecast(primary.map_or("that computer", |member| member.name.as_str()));
    Some(SnapshotOffer {
        node: reachable.copied().unwrap_or(views.status.node),
        taken: offer.taken,
        forecast,
    })
}

fn snapshot_view(stored: &StoredSnapshot, standing: SnapshotStanding) -> SnapshotView {
    let StoredSnapshot { snapshot, nodes } = stored;
    let plain_cause = match snapshot.cause {
        SnapshotCause::Running => "",
        SnapshotCause::Stopped => "at a stop",
        SnapshotCause::Killed => "killed while stopping",
        SnapshotCause::Crashed => "after a crash",
        SnapshotCause::Put => "imported",
        SnapshotCause::Restored => "restored",
    };
    let mut updates = Vec::from_iter(
        snapshot
            .before_update
            .map(|label| format!("from version {}", label.last)),
    );
    updates.extend(
        snapshot
            .client_updates
            .iter()
            .map(|label| format!("of {}", label.client)),
    );

    let cause = if snapshot.mass_change.is_some() {
        "before most files were replaced".to_owned()
    } else if !updates.is_empty() {
        format!("before the update {}", updates.join(", and "))
    } else if snapshot.precedence.edits.is_some() {
        "edited in the original folders".to_owned()
    } else if snapshot.trial.is_some() {
        "during an update".to_owned()
    } else if snapshot.amendment.count > 0 && !standing.is_undecided() {
        // Not for a conflict: the user might discard it, believing that only permissions differ.
        "permissions or times changed".to_owned()
    } else {
        plain_cause.to_owned()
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

    if sentences.is_empty() {
        None
    } else {
        Some(sentences.join(" "))
    }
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
            "The program was killed while stopping on {}: files of the newest snapshot may be \
             half written.",
            name(node)
        ),
    }
}

fn node_name(views: &Views, node: NodeId) -> String {
    match views.nodes.iter().find(|member| member.id == node) {
        Some(member) => member.name.clone(),
        None => node.short(),
    }
}
