//! Replaces the files of an agent, and starts new agents from files.
//!
//! The new files are on this node before the agent stops, and the agent's current files are in a
//! snapshot before they are replaced. An agent that should run is started again, whatever the
//! outcome.

use std::{collections::BTreeMap, fs, io, path::PathBuf, sync::Arc, time::Duration};

use covey_content::StoredFolder;
use covey_core::{Command, CommandOutcome, Node, data::DataError};
use covey_types::{
    ContentId, Name, NodeId,
    agent::{AgentSpec, DataStart, SnapshotCause},
};
use tokio::time::{Instant, sleep};

use super::{
    BackupError, DataOperationError, DataOperations,
    files::{check_separable, fetch_intact, folder_error, tree_with_only_path},
    history::History,
    paths::{local_folder, parse_snapshot_path},
    view::SnapshotView,
};
use crate::{
    NodeHandle,
    base::requests::AskError,
    content::Content,
    work::data::{self, PutError},
};

/// Time allowed for the last snapshot, in addition to the stop timeout. It covers tens of gigabytes
/// on a slow disk.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_mins(10);
/// Polling interval for a stopping agent; short, because the wait adds to the agent's downtime.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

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
    /// Only paths to replace; `None` for all files.
    path: Option<Vec<Vec<u8>>>,
    cause: SnapshotCause,
}

/// Replaces the files of an agent by a copy of a folder, and returns the new snapshot.
pub(crate) async fn put(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
    folder: &str,
) -> Result<SnapshotView, DataOperationError> {
    let node = node.clone();
    let agent = name.clone();
    let folder = local_folder(folder)?;
    let work = async move {
        let spec = data_spec(&node, &name).await?;
        let _guard = node.parts.content.store().guard();
        let content = store_folder(&node, &name, folder, exclude_patterns(&spec)).await?.content;
        replace(&node, &name, Replacement { content, path: None, cause: SnapshotCause::Put })
            .await?;
        Ok(History::tips(&node, &name).await?.select(None)?.view)
    };
    running.run([agent], work).await
}

/// Puts the files of a snapshot back, or only `path`, and returns that snapshot.
pub(crate) async fn restore(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
    snapshot: String,
    path: Option<String>,
) -> Result<SnapshotView, DataOperationError> {
    let node = node.clone();
    let agent = name.clone();
    let path = parse_snapshot_path(path.as_deref())?;
    let work = async move {
        data_spec(&node, &name).await?;
        let history = History::collect(&node, &name).await?;
        let store = &node.parts.content;
        let source = history.select(Some(&snapshot))?;
        let _guard = store.store().guard();
        let (content, path) = match path {
            Some(path) => {
                let (tree, paths) =
                    tree_with_only_path(store, &history, &source, path.clone()).await?;
                check_separable(store, &source, path).await?;
                (tree, Some(paths))
            }
            None => (source.snapshot.files.content, None),
        };
        fetch_intact(store, content, &source).await?;
        if let (Some(_), Ok(newest)) = (&path, history.select(None)) {
            // Prefetch the other files, to shorten the downtime. A failure is harmless, because
            // missing files are fetched again after the agent's last snapshot.
            drop(store.fetch(newest.snapshot.files.content, &newest.view.nodes).await);
        }
        replace(&node, &name, Replacement { content, path, cause: SnapshotCause::Restored })
            .await?;
        Ok(source.view)
    };
    running.run([agent], work).await
}

/// Starts a new agent whose data begins as a copy of a folder.
pub(crate) async fn start(
    node: &NodeHandle,
    running: &DataOperations,
    spec: AgentSpec,
    pin: Option<NodeId>,
    folder: &str,
) -> Result<(), DataOperationError> {
    let node = node.clone();
    let folder = local_folder(folder)?;
    prepare_start(&node, &spec).await?;
    let names: Vec<Name> = spec.instances().collect();
    let work = async move {
        let _guard = node.parts.content.store().guard();
        let content =
            store_folder(&node, &spec.name, folder, exclude_patterns(&spec)).await?.content;
        let folders = spec.instances().map(|name| (name, content)).collect();
        start_agents(&node, vec![NewAgent { spec, pin, folders }]).await
    };
    running.run(names, work).await
}

/// Checks that an agent with data can be created, before its files are read.
pub(super) async fn prepare_start(
    node: &NodeHandle,
    spec: &AgentSpec,
) -> Result<(), DataOperationError> {
    spec.check()?;
    let name = spec.name.clone();
    if spec.data.is_none() {
        return Err(BackupError::NoDataFolder { name }.into());
    }
    if node.read(move |node| node.spec(&name).is_some()).await? {
        return Err(DataOperationError::AgentExists { name: spec.name.clone() });
    }
    Ok(())
}

/// Creates agents, gives them their files, and then starts them. If creating an agent or storing
/// its files fails, all created agents are removed again.
pub(super) async fn start_agents(
    node: &NodeHandle,
    agents: Vec<NewAgent>,
) -> Result<(), DataOperationError> {
    let mut created_names = Vec::new();
    let create = async {
        for NewAgent { spec, pin, folders } in agents {
            let name = spec.name.clone();
            node.command(node.id(), Command::CreateAgent { spec: Box::new(spec), pin }).await?;
            created_names.push(name);
            for (name, content) in folders {
                let result = data::put(
                    &node.parts.host,
                    node.messages.request_queue(),
                    &name,
                    content,
                    SnapshotCause::Put,
                )
                .await;
                result.map_err(|error| put_error(&name, error))?;
            }
        }
        Ok::<(), DataOperationError>(())
    };
    let preparation = create.await;
    resume_or_remove(created_names, preparation, |command| node.command(node.id(), command)).await
}

/// Resumes the created agents, or removes them if `preparation` failed. Tries every agent, and
/// returns the first error.
async fn resume_or_remove<F>(
    names: Vec<Name>,
    preparation: Result<(), DataOperationError>,
    mut execute: impl FnMut(Command) -> F,
) -> Result<(), DataOperationError>
where
    F: Future<Output = Result<CommandOutcome, AskError>>,
{
    let is_prepared = preparation.is_ok();
    let mut result = preparation;
    for name in names {
        // Remove the agents after a failure, because they would otherwise run on an empty folder at
        // their next start.
        let command = if is_prepared {
            Command::ResumeAgent { name: name.clone() }
        } else {
            Command::RemoveAgent { name: name.clone() }
        };
        if let Err(error) = execute(command).await {
            tracing::warn!(agent = %name, %error, "created agent was neither resumed nor removed");
            result = result.and(Err(error.into()));
        }
    }
    result
}

/// Returns the specification of an agent, or of a replica, with a data folder.
pub(super) async fn data_spec(
    node: &NodeHandle,
    name: &Name,
) -> Result<AgentSpec, DataOperationError> {
    let agent = name.clone();
    let spec = node.read(move |node| node.spec(&agent).cloned()).await?;
    let spec = spec
        .filter(|spec| spec.data.is_some() && spec.instances().any(|instance| instance == *name));
    let no_folder_error = || BackupError::NoDataFolder { name: name.clone() }.into();
    spec.map(Arc::unwrap_or_clone).ok_or_else(no_folder_error)
}

/// Stores a folder of this computer as data of an agent. The caller must hold an eviction guard of
/// the store.
pub(super) async fn store_folder(
    node: &NodeHandle,
    name: &Name,
    folder: PathBuf,
    exclude: Vec<String>,
) -> Result<StoredFolder, DataOperationError> {
    let name = name.clone();
    let source = folder.clone();
    let task = node.parts.content.run(move |store| {
        let source = fs::canonicalize(source)?;
        if !source.is_dir() {
            return Err(io::Error::from(io::ErrorKind::NotADirectory).into());
        }

        // Files that are read at different times, such as a database and its journal, fit
        // together only if none has changed meanwhile.
        let first = store.put_data(&name, &source, &exclude, None)?;
        let second = store.put_data(&name, &source, &exclude, Some(first.content))?;
        if first.digest != second.digest {
            let reason = "its files changed during the copy; stop the program that writes to them";
            return Err(io::Error::other(reason).into());
        }
        Ok(second)
    });
    task.await.map_err(|error| folder_error(&folder, error))
}

/// Stops an agent, records `files` as the child of its last snapshot, and starts the agent again if
/// it should run.
async fn replace(
    node: &NodeHandle,
    name: &Name,
    files: Replacement,
) -> Result<(), DataOperationError> {
    let history = History::tips(node, name).await?;
    // Refuse early only if the agent waits for an absent holder. If snapshots merely failed, the
    // snapshot at the stop may still succeed.
    if let Some(reason) = history.unsaved.filter(|_| history.view.wait.is_some()) {
        return Err(BackupError::Unsaved { name: name.clone(), reason }.into());
    }
    let views = node.view_now().await?;
    let should_run = views.agents.iter().any(|agent| agent.id == *name && agent.should_run);
    if should_run {
        node.command(node.id(), Command::StopAgent { name: name.clone() }).await?;
    }
    let result = replace_stopped(node, name, files).await;
    if should_run
        && let Err(error) =
            node.command(node.id(), Command::ResumeAgent { name: name.clone() }).await
    {
        tracing::warn!(agent = %name, %error, "agent was not resumed after a change of its files");
        return result.and(Err(error.into()));
    }
    result
}

async fn replace_stopped(
    node: &NodeHandle,
    name: &Name,
    files: Replacement,
) -> Result<(), DataOperationError> {
    let current = last_snapshot(node, name).await?;
    let content = match files.path {
        Some(path) => with_path(&node.parts.content, &current, files.content, path).await?,
        None => files.content,
    };
    data::put(&node.parts.host, node.messages.request_queue(), name, content, files.cause)
        .await
        .map_err(|error| put_error(name, error))
}

/// Returns a tree with the agent's current files, in which `path` is taken from the tree `source`.
async fn with_path(
    content: &Content,
    current: &DataStart,
    source: ContentId,
    path: Vec<Vec<u8>>,
) -> Result<ContentId, DataOperationError> {
    let base = current.snapshot.as_ref().map(|snapshot| snapshot.files.content);
    if let Some(base) = base {
        content.fetch(base, &current.sources).await?;
    }
    Ok(content.run(move |store| store.graft(base, source, &path)).await?.content)
}

/// Waits until an agent has stopped, and returns its final snapshot.
async fn last_snapshot(node: &NodeHandle, name: &Name) -> Result<DataStart, DataOperationError> {
    let deadline = Instant::now() + data_spec(node, name).await?.stop_grace() + SNAPSHOT_TIMEOUT;
    loop {
        let agent = name.clone();
        match node.read(move |node: &Node| node.data_base(&agent)).await? {
            Err(DataError::InUse { .. }) if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            base => return base.map_err(|error| put_error(name, error.into())),
        }
    }
}

fn put_error(name: &Name, error: PutError) -> DataOperationError {
    let name = name.clone();
    match error {
        PutError::Refused(DataError::NoFolder { .. }) => BackupError::NoDataFolder { name }.into(),
        PutError::Refused(DataError::SnapshotFailed { reason, .. }) => {
            BackupError::Unsaved { name, reason }.into()
        }
        PutError::Refused(error) => BackupError::Unsaved { name, reason: error.to_string() }.into(),
        PutError::Io(error) => DataOperationError::Record(error),
    }
}

fn exclude_patterns(spec: &AgentSpec) -> Vec<String> {
    spec.data.as_ref().map(|folder| folder.exclude.clone()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn failed_removal_skips_no_agent_and_hides_no_error() {
        let names = ["a", "b"].map(|text| Name::new(text).unwrap());
        let cause = DataOperationError::Record(io::Error::other("disk full"));
        let mut commands = Vec::new();
        let execute = |command| {
            commands.push(command);
            ready(Err(AskError::TimedOut))
        };

        let result = resume_or_remove(names.to_vec(), Err(cause), execute).await;

        assert_eq!(result.unwrap_err().to_string(), "disk full");
        assert_eq!(commands, names.map(|name| Command::RemoveAgent { name }));
    }
}
