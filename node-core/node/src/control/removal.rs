//! Commands that remove an agent, and that undo a removal.
//!
//! A removal deletes the specification from the cluster, and keeps the snapshots. The node on which
//! a person gave the command records the specification and the id of the data set in its own folder.
//! An undo creates the agent with that data set, so it continues the same lineage: with its history,
//! its conflicts, and its wait for an absent primary. A record that is lost or damaged counts as none.
//!
//! The secrets that Covey has made for the agent go with it, so the record has encrypted copies.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_node_logic::{
    Command, Node,
    procedures::restore::KnownData,
    secrets::{AutomaticSecret, Envelope},
};
use covey_os::{entropy, task::spawn_blocking};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, DataSetId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, Control, RemoveAgent, SnapshotError, agent, market::check_unreserved,
};
use crate::operations::data::{DataOperationError, replace};

/// Folder in the node's data folder, with one record per name.
const FOLDER: &str = "removed";
/// Number of removals that can be undone. A record has up to a few hundred kilobytes.
const MAX_RECORDS: usize = 100;

/// Brings back an agent that was removed on this computer, with its state or its files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct UndoRemoval {
    pub name: Name,
}

/// Agent as it was before its removal.
#[derive(Serialize, Deserialize)]
struct RemovalRecord {
    spec: AgentSpec,
    pin: Option<NodeId>,
    set: DataSetId,
    should_run: bool,
    stopped_services: BTreeSet<String>,
    /// Instances that had data, and must not come back empty.
    with_data: Vec<Name>,
    /// JSON list of the agent's [`AutomaticSecret`]s, encrypted for this node.
    #[serde(default)]
    secrets: Option<Envelope>,
}

pub(super) async fn remove(control: &Control, request: RemoveAgent) -> ApiResult<()> {
    let name = request.name.clone();
    let path = record_path(control, &name);
    let entropy = entropy::bytes().ok().zip(entropy::bytes().ok()).map(Into::into);
    let record = control
        .node
        .read(move |node| RemovalRecord::read(node, &name, entropy))
        .await?;

    agent::remove(control, request).await?;

    if let Some(record) = record
        && let Ok(Err(error)) = spawn_blocking(move || record.write(&path)).await
    {
        tracing::warn!(%error, "the removal of an agent cannot be undone");
    }
    Ok(())
}

pub(super) async fn undo(control: &Control, request: UndoRemoval) -> ApiResult<()> {
    let UndoRemoval { name } = request;
    let path = record_path(control, &name);
    let work = spawn_blocking(move || serde_json::from_slice(&fs::read(path).ok()?).ok());
    let record: Option<RemovalRecord> = work.await.ok().flatten();
    let Some(RemovalRecord { spec, pin, set, should_run, stopped_services, with_data, secrets }) =
        record
    else {
        return Err(refusal(name, "this computer has no record of it"));
    };

    replace::check_names(&control.node, &spec).await?;
    // The removal has ended the grants, and only a plan that a person has seen makes new ones.
    if spec.home_of_data().is_some() {
        return Err(refusal(name, "it works in your own folders or volumes, which still exist"));
    }

    let has_data = !with_data.is_empty();
    let is_data_kept = control
        .node
        .read(move |node| with_data.into_iter().all(|name| has_files(node, name, set)));
    if !is_data_kept.await? {
        return Err(refusal(name, "its data was discarded, or is on a computer that is off"));
    }

    check_unreserved(control, &name, pin, &spec.placement).await?;
    control.node.parts.content.sync_program(&spec).await?;
    let secrets = control
        .node
        .read(move |node| open_secrets(node, secrets.as_ref()))
        .await?;
    let spec = Box::new(spec);
    control
        .execute(
            Command::RestoreAgent { spec, pin, set, has_data, stopped_services }
                .with_secrets(secrets.unwrap_or_default()),
        )
        .await?;
    forget(control, &name).await;

    if should_run {
        control.execute(Command::ResumeAgent { name }).await?;
    }
    Ok(())
}

/// Deletes the record of a name, so that an undo never brings back an older agent than the last.
pub(super) async fn forget(control: &Control, name: &Name) {
    let path = record_path(control, name);
    // Most names have no record.
    let _ = spawn_blocking(move || fs::remove_file(path)).await;
}

impl RemovalRecord {
    fn read(node: &Node, name: &Name, entropy: Option<[[u8; 32]; 2]>) -> Option<Self> {
        let spec = Arc::unwrap_or_clone(node.spec(name)?.clone());
        let instances: Vec<_> = spec.instances().filter_map(|name| node.agent(&name)).collect();
        let first = instances.first()?;
        let set = node.data_set(&first.id)?;

        Some(Self {
            pin: first.pin,
            set,
            should_run: instances.iter().any(|instance| instance.should_run),
            stopped_services: node.stopped_services(name).into_iter().collect(),
            with_data: spec
                .instances()
                .filter(|name| has_files(node, name.clone(), set))
                .collect(),
            secrets: seal_secrets(node, &spec, entropy),
            spec,
        })
    }

    /// Writes the record, and deletes the oldest ones beyond [`MAX_RECORDS`]. Blocks the thread.
    fn write(&self, path: &Path) -> io::Result<()> {
        let folder = path.parent().ok_or(io::ErrorKind::InvalidInput)?;
        covey_os::folder::create_private(folder)?;
        fs::write(path, serde_json::to_vec(self)?)?;

        let mut others = Vec::new();
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            // A concurrent removal may have deleted the file.
            if let Ok(time) = entry.metadata().and_then(|metadata| metadata.modified())
                && entry.path() != path
            {
                others.push((time, entry.path()));
            }
        }

        others.sort_unstable();
        for (_, old) in others.iter().rev().skip(MAX_RECORDS - 1) {
            // The next removal tries again.
            let _ = fs::remove_file(old);
        }
        Ok(())
    }
}

/// Encrypts the secrets that an undo needs; `None` if the removal of `spec` cannot be undone.
fn seal_secrets(node: &Node, spec: &AgentSpec, entropy: Option<[[u8; 32]; 2]>) -> Option<Envelope> {
    if spec.home_of_data().is_some() {
        return None;
    }

    let text = serde_json::to_vec(&node.automatic_secrets_of(spec)).ok()?;
    Envelope::seal(entropy?, node.id(), FOLDER.as_bytes(), &text)
}

/// Returns the secrets of a record that were removed meanwhile.
fn open_secrets(node: &Node, sealed: Option<&Envelope>) -> Option<Vec<AutomaticSecret>> {
    let text = node.open_envelope(sealed?, FOLDER.as_bytes())?;
    Some(node.missing_secrets(serde_json::from_slice(&text).ok()?))
}

/// Returns `true` if a member is known to have a snapshot of this data set that is not empty.
fn has_files(node: &Node, name: Name, set: DataSetId) -> bool {
    let tips = KnownData::from_node(node, name).tips();
    tips.iter()
        .any(|tip| tip.snapshot.version.set == set && tip.snapshot.files.count > 0)
}

fn record_path(control: &Control, name: &Name) -> PathBuf {
    let file = format!("{}.json", name.as_str().replace('/', "+"));
    control.node.data_dir().join(FOLDER).join(file)
}

fn refusal(name: Name, reason: &str) -> ApiError {
    DataOperationError::from(SnapshotError::NoUndo { name, reason: reason.to_owned() }).into()
}
