//! Replaces the files of an agent, and starts new agents from files.
//!
//! All files are on this node before the agent stops, and its present files are in a snapshot before they
//! are replaced. An agent that was to run is started again, whatever the outcome.

use std::{collections::BTreeMap, fs, io, path::PathBuf, sync::Arc, time::Duration};

use covey_content::StoredFolder;
use covey_core::{Command, Node, data::DataError};
use covey_types::{
    ContentId, Name, NodeId,
    agent::{AgentSpec, DataStart, SnapshotCause},
};
use tokio::time::{Instant, sleep};

use super::{
    BackupError, PutData, RestoreData, SnapshotView, StartWithData,
    files::{fetch_intact, folder_error, only_path},
    history::History,
    paths::{inner_path, local_folder},
};
use crate::{
    NodeHandle,
    content::Content,
    control::{ApiError, ApiResult, Control, ErrorCode},
    work::data::{self, PutError},
};

/// Timeout for the last snapshot, beyond the stop timeout: tens of gigabytes on a slow disk.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_mins(10);
/// Polling interval for a stopping agent. The agent is down meanwhile.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// Agent to start, with the stored files of each of its replicas.
#[derive(Debug)]
pub(super) struct NewAgent {
    pub(super) spec: AgentSpec,
    pub(super) pin: Option<NodeId>,
    pub(super) folders: BTreeMap<Name, ContentId>,
}

/// Files that replace those of an agent; all of them are on this node.
#[derive(Debug)]
struct Replacement {
    content: ContentId,
    /// Only path to replace; `None` for all files.
    path: Option<PathBuf>,
    cause: SnapshotCause,
}

pub(in crate::control) async fn put(
    control: &Control,
    request: PutData,
) -> ApiResult<SnapshotView> {
    let node = control.node.clone();
    let name = request.name.clone();
    let folder = local_folder(&request.folder)?;
    let work = async move {
        let spec = data_spec(&node, &name).await?;
        let _guard = node.parts.content.store().guard();
        let content = store_folder(&node, &name, folder, excluded(&spec)).await?.content;
        replace(&node, &name, Replacement { content, path: None, cause: SnapshotCause::Put })
            .await?;
        Ok(History::tips(&node, &name).await?.select(None)?.view)
    };
    control.data.run([request.name], work).await
}

pub(in crate::control) async fn restore(
    control: &Control,
    request: RestoreData,
) -> ApiResult<SnapshotView> {
    let RestoreData { name, snapshot, path } = request;
    let node = control.node.clone();
    let agent = name.clone();
    let path = inner_path(path.as_deref())?;
    let work = async move {
        data_spec(&node, &name).await?;
        let history = History::of(&node, &name).await?;
        let store = &node.parts.content;
        let source = history.select(Some(&snapshot))?;
        let _guard = store.store().guard();
        let content = match path.clone() {
            Some(path) => only_path(store, &history, &source, path).await?.content,
            None => source.snapshot.files.content,
        };
        fetch_intact(store, content, &source).await?;
        if let (Some(_), Ok(newest)) = (&path, history.select(None)) {
            // Most other files are here before the agent stops; the rest follows its last snapshot.
            drop(store.fetch(newest.snapshot.files.content, &newest.view.nodes).await);
        }
        replace(&node, &name, Replacement { content, path, cause: SnapshotCause::Restored })
            .await?;
        Ok(source.view)
    };
    control.data.run([agent], work).await
}

pub(in crate::control) async fn start(control: &Control, request: StartWithData) -> ApiResult<()> {
    let StartWithData { spec, pin, folder } = request;
    let node = control.node.clone();
    let folder = local_folder(&folder)?;
    prepare_start(control, &spec).await?;
    let names: Vec<Name> = spec.instances().collect();
    let work = async move {
        let _guard = node.parts.content.store().guard();
        let content = store_folder(&node, &spec.name, folder, excluded(&spec)).await?.content;
        let folders = spec.instances().map(|name| (name, content)).collect();
        start_agents(&node, vec![NewAgent { spec, pin, folders }]).await
    };
    control.data.run(names, work).await
}

/// Checks that an agent with data can be created, before its files are read.
pub(super) async fn prepare_start(control: &Control, spec: &AgentSpec) -> ApiResult<()> {
    spec.check()?;
    let name = spec.name.clone();
    if spec.data.is_none() {
        return Err(BackupError::NoDataFolder { name }.into());
    }
    if control.node.read(move |node| node.spec(&name).is_some()).await? {
        return Err(ErrorCode::AgentExists { name: spec.name.clone() }.into());
    }
    Ok(())
}

/// Creates agents, gives them their files, and then starts them. After an error before the first start,
/// none of them exists.
pub(super) async fn start_agents(node: &NodeHandle, agents: Vec<NewAgent>) -> ApiResult<()> {
    let mut created = Vec::new();
    let create = async {
        for NewAgent { spec, pin, folders } in agents {
            let name = spec.name.clone();
            node.command(node.id(), Command::CreateAgent { spec: Box::new(spec), pin }).await?;
            created.push(name);
            for (name, content) in folders {
                let put = data::put(
                    &node.parts.host,
                    node.messages.request_queue(),
                    &name,
                    content,
                    SnapshotCause::Put,
                )
                .await;
                put.map_err(|error| put_error(&name, error))?;
            }
        }
        Ok::<(), ApiError>(())
    };
    let prepared = create.await;
    for name in created {
        // Without its files, an agent would run on an empty folder at its next start.
        let command = if prepared.is_ok() {
            Command::ResumeAgent { name }
        } else {
            Command::RemoveAgent { name }
        };
        node.command(node.id(), command).await?;
    }
    prepared
}

/// Returns the specification of an agent, or of a replica, with a data folder.
pub(super) async fn data_spec(node: &NodeHandle, name: &Name) -> ApiResult<AgentSpec> {
    let agent = name.clone();
    let spec = node.read(move |node| node.spec(&agent).cloned()).await?;
    let spec = spec.filter(|it| it.data.is_some() && it.instances().any(|copy| copy == *name));
    let none = || BackupError::NoDataFolder { name: name.clone() }.into();
    spec.map(Arc::unwrap_or_clone).ok_or_else(none)
}

/// Stores a folder of this computer as data of an agent; the caller holds a guard of the store.
pub(super) async fn store_folder(
    node: &NodeHandle,
    name: &Name,
    folder: PathBuf,
    exclude: Vec<String>,
) -> ApiResult<StoredFolder> {
    let name = name.clone();
    let source = folder.clone();
    let stored = node.parts.content.run(move |store| {
        let source = fs::canonicalize(source)?;
        if !source.is_dir() {
            return Err(io::Error::from(io::ErrorKind::NotADirectory).into());
        }
        store.put_data(&name, &source, &exclude, None)
    });
    stored.await.map_err(|error| folder_error(&folder, error))
}

/// Stops an agent, makes `files` the child of its last snapshot, and starts it again if it was to run.
async fn replace(node: &NodeHandle, name: &Name, files: Replacement) -> ApiResult<()> {
    let history = History::tips(node, name).await?;
    // A stop cannot bring an absent holder back, but a snapshot that failed may succeed after it.
    if let Some(reason) = history.unsaved.filter(|_| history.view.wait.is_some()) {
        return Err(BackupError::Unsaved { name: name.clone(), reason }.into());
    }
    let views = node.view_now().await?;
    let was_to_run = views.agents.iter().any(|agent| agent.id == *name && agent.should_run);
    if was_to_run {
        node.command(node.id(), Command::StopAgent { name: name.clone() }).await?;
    }
    let replaced = replace_stopped(node, name, files).await;
    if was_to_run {
        node.command(node.id(), Command::ResumeAgent { name: name.clone() }).await?;
    }
    replaced
}

async fn replace_stopped(node: &NodeHandle, name: &Name, files: Replacement) -> ApiResult<()> {
    let present = last_snapshot(node, name).await?;
    let content = match files.path {
        Some(path) => with_path(&node.parts.content, &present, files.content, path).await?,
        None => files.content,
    };
    data::put(&node.parts.host, node.messages.request_queue(), name, content, files.cause)
        .await
        .map_err(|error| put_error(name, error))
}

/// Returns a tree with the present files, and with one path of the tree `source`.
async fn with_path(
    content: &Content,
    present: &DataStart,
    source: ContentId,
    path: PathBuf,
) -> ApiResult<ContentId> {
    let base = present.snapshot.as_ref().map(|snapshot| snapshot.files.content);
    if let Some(base) = base {
        content.fetch(base, &present.sources).await?;
    }
    Ok(content.run(move |store| store.graft(base, source, &path)).await?.content)
}

/// Waits until an agent has stopped, and returns the snapshot of its end.
async fn last_snapshot(node: &NodeHandle, name: &Name) -> ApiResult<DataStart> {
    let deadline = Instant::now() + data_spec(node, name).await?.stop_grace() + SNAPSHOT_TIMEOUT;
    loop {
        let agent = name.clone();
        match node.read(move |node: &Node| node.data_base(&agent)).await? {
            Err(DataError::InUse { .. }) if Instant::now() < deadline => sleep(LOOK_INTERVAL).await,
            base => return base.map_err(|error| put_error(name, error.into())),
        }
    }
}

fn put_error(name: &Name, error: PutError) -> ApiError {
    let name = name.clone();
    match error {
        PutError::Refused(DataError::NoFolder { .. }) => BackupError::NoDataFolder { name }.into(),
        PutError::Refused(DataError::SnapshotFailed { reason, .. }) => {
            BackupError::Unsaved { name, reason }.into()
        }
        PutError::Refused(error) => BackupError::Unsaved { name, reason: error.to_string() }.into(),
        PutError::Io(error) => ErrorCode::Unavailable { reason: error.to_string() }.into(),
    }
}

fn excluded(spec: &AgentSpec) -> Vec<String> {
    spec.data.as_ref().map(|folder| folder.exclude.clone()).unwrap_or_default()
}
