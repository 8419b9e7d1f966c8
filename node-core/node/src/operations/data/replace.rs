//! Replaces the files of an agent, and starts new agents from files.
//!
//! Each operation stores the files first, and then changes the cluster by a single command. The
//! loss of this node therefore leaves no agent stopped, or without its files.
//!
//! For an existing agent, that command carries a `Replacement`. The node that has the agent's
//! folder swaps the files, and this node waits for the outcome. A *tree* is a folder in the content
//! store; the store's `guard` keeps new trees from being evicted during the operation.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_blobs::StoredFolder;
use covey_node_logic::{
    Command, CommandError, data_folders::ReplacementProgress, procedures::restore,
};
use covey_os::entropy;
use covey_runner::StartOccasion;
use covey_types::{
    ContentId, Name, NodeId,
    agent::{AgentSpec, DataSetId, Project, Replacement, Runtime, SnapshotCause},
    secret::{SecretName, SecretValue},
};
use tokio::time::sleep;

use super::{
    DataOperationError, DataOperations, SnapshotError,
    files::{check_separable, fetch_pages, folder_error, tree_with_only_path},
    history::History,
    paths::{local_folder, snapshot_path, unusable_folder},
    state,
    view::SnapshotView,
};
use crate::{NodeHandle, base::requests::AskError, preflight::PreflightQuery};

/// Interval between two checks of a replacement; too short for a person to notice.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Outcome of a replacement that the cluster has accepted.
///
/// The cluster itself reports a failed replacement as a problem. This result is nested inside the
/// operation's result so that `DataOperations::run` does not report the failure a second time.
type ReplacementResult = Result<(), SnapshotError>;

/// Replaces the files of an agent by a copy of a folder, and returns the new snapshot.
pub(crate) async fn put(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
    folder: &str,
) -> Result<SnapshotView, DataOperationError> {
    let work = put_folder(node.clone(), name.clone(), local_folder(folder)?);
    let outcome = running.run(node, [name.clone()], Box::pin(work)).await?;
    deliver(node, name.clone(), outcome).await?;

    Ok(History::tips(node, &name).await?.select(History::NEWEST)?.view)
}

async fn put_folder(
    node: NodeHandle,
    name: Name,
    folder: PathBuf,
) -> Result<ReplacementResult, DataOperationError> {
    let spec = data_spec(&node, &name).await?;
    let _guard = node.parts.content.store().guard();
    let mut content = store_input(&node, &name, &spec, folder).await?;
    if matches!(spec.runtime, Runtime::Project(_)) {
        content = inherit_owners(&node, &name, content).await?;
    }

    replace(&node, name, whole_tree(&node, content, SnapshotCause::Put)?).await
}

/// Checks that a path of this computer has data for an agent, and stores it. The caller must hold
/// an eviction guard of the store.
async fn store_input(
    node: &NodeHandle,
    name: &Name,
    spec: &AgentSpec,
    path: PathBuf,
) -> Result<ContentId, DataOperationError> {
    if spec.handoff.state {
        return state::import(node, name, &path).await;
    }

    check_layout(spec, &path).await?;
    Ok(store_folder(node, name, path, exclude_patterns(spec)).await?.content)
}

/// Checks that a folder meant for a stack has the subfolder for volumes. If the user passed the
/// contents of a single volume instead, the stack would start with all its volumes empty.
async fn check_layout(spec: &AgentSpec, folder: &Path) -> Result<(), SnapshotError> {
    let Runtime::Project(project) = &spec.runtime else {
        return Ok(());
    };
    let Some(volume) = project.data_volumes().pop_first() else {
        return Ok(());
    };

    let parent = Project::VOLUMES_FOLDER;
    if matches!(tokio::fs::try_exists(folder.join(parent)).await, Ok(false)) {
        let reason =
            format!("the files of a volume have to be in a subfolder such as {parent}/{volume}");
        return Err(unusable_folder(folder, reason));
    }
    Ok(())
}

/// Gives the files of a stored folder the owners that they have in the snapshots of an agent. The
/// folder may come from a download, which loses the owners.
async fn inherit_owners(
    node: &NodeHandle,
    name: &Name,
    tree: ContentId,
) -> Result<ContentId, DataOperationError> {
    let content = &node.parts.content;
    let snapshots: Vec<_> = History::collect(node, name).await?.all().collect();

    let mut former = Vec::new();
    for snapshot in &snapshots {
        match fetch_pages(content, snapshot).await {
            Ok(former_tree) => former.push(former_tree),
            // A missing or damaged snapshot may be the very reason for the new files.
            Err(error) => {
                tracing::debug!(agent = %name, %error, "cannot read the owners in a snapshot");
            }
        }
    }

    let user = covey_os::folder::own_user();
    Ok(content
        .run(move |store| store.inherit_owners(tree, &former, user))
        .await?
        .content)
}

/// Restores a snapshot, or only `path` from it, and returns that snapshot. Restoring a conflicting
/// snapshot as a whole resolves the conflict in its favour. See [`Replacement::discards_unsaved`].
pub(crate) async fn restore(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
    snapshot: String,
    path: Option<String>,
    discards_unsaved: bool,
) -> Result<SnapshotView, DataOperationError> {
    let path = snapshot_path(node, &name, path.as_deref()).await?;
    if discards_unsaved && path.is_some() {
        let reason =
            "unsaved changes can only be discarded for all files; download this one instead";
        return Err(SnapshotError::NotReplaced { name, reason: reason.to_owned() }.into());
    }

    let work = restore_snapshot(node.clone(), name.clone(), snapshot, path, discards_unsaved);
    let (source, outcome) = running.run(node, [name.clone()], Box::pin(work)).await?;
    deliver(node, name, outcome).await?;
    Ok(source)
}

async fn restore_snapshot(
    node: NodeHandle,
    name: Name,
    snapshot: String,
    path: Option<PathBuf>,
    discards_unsaved: bool,
) -> Result<(SnapshotView, ReplacementResult), DataOperationError> {
    // Only an existing agent with a data folder or a state can be restored.
    let has_state = data_spec(&node, &name).await?.handoff.state;
    if has_state && path.is_some() {
        return Err(SnapshotError::PartOfState { name }.into());
    }

    let history = History::collect(&node, &name).await?;
    let source = history.select(Some(&snapshot))?;
    let content = &node.parts.content;
    let _guard = content.store().guard();

    // A removed agent of this name may have had a data folder. An empty snapshot is the beginning.
    if has_state && source.view.files > 0 && !state::is_state(&node, &source).await? {
        return Err(SnapshotError::NoState { name }.into());
    }

    let sources = [node.id()].into_iter().chain(source.view.nodes.clone()).collect();
    let mut replacement =
        restore::replacement(random_id()?, &source.snapshot, source.view.standing, sources);
    replacement.discards_unsaved = discards_unsaved;
    if let Some(path) = path {
        (replacement.content, replacement.paths) =
            tree_with_only_path(content, &history, &source, path.clone()).await?;
        check_separable(content, &source, path).await?;
        // The other files of a conflict still await a decision.
        replacement.resolves = None;
    }

    let outcome = replace(&node, name, replacement).await?;
    Ok((source.view, outcome))
}

/// Rolls an agent and its files back to version `number`, described by `spec` and `secrets`.
///
/// The files come from the last snapshot taken under that version. Later changes are not deleted,
/// but kept as a conflict.
pub(crate) async fn roll_back(
    node: &NodeHandle,
    spec: AgentSpec,
    number: u32,
    secrets: Vec<(SecretName, SecretValue)>,
) -> Result<(), DataOperationError> {
    let mut replacements = Vec::new();
    let mut ids = Vec::new();
    for name in spec.instances() {
        data_spec(node, &name).await?;
        let source = History::collect(node, &name).await?.left_by(number)?;

        let mut replacement =
            whole_tree(node, source.snapshot.files.content, SnapshotCause::Restored)?;
        replacement.sources.extend(&source.view.nodes);
        replacement.fork = Some(source.snapshot.version.position());

        ids.push((name.clone(), replacement.id));
        replacements.push((name, replacement));
    }

    node.execute(Command::RollBackWithData { spec: Box::new(spec), replacements, secrets })
        .await?;

    for (name, id) in ids {
        let outcome = await_outcome(node, name.clone(), id).await?;
        deliver(node, name, outcome).await?;
    }

    Ok(())
}

/// Builds a request to replace all of an agent's files with the tree `content`. Only this node is
/// listed as a source of the tree; the caller may add others.
///
/// # Errors
///
/// See [`random_id`].
pub fn whole_tree(
    node: &NodeHandle,
    content: ContentId,
    cause: SnapshotCause,
) -> Result<Replacement, DataOperationError> {
    Ok(Replacement {
        id: random_id()?,
        content,
        sources: vec![node.id()],
        // No paths means all files.
        paths: Vec::new(),
        cause,
        resolves: None,
        fork: None,
        discards_unsaved: false,
    })
}

/// Submits a replacement to the cluster, and waits for its outcome.
///
/// # Errors
///
/// If the cluster refuses the replacement, or does not confirm it in time.
pub async fn replace(
    node: &NodeHandle,
    name: Name,
    replacement: Replacement,
) -> Result<ReplacementResult, DataOperationError> {
    let query = PreflightQuery::new(&name, StartOccasion::Restore);
    if let Err(refusal) = node.check_start(query, None).await {
        return Err(SnapshotError::NotReplaced { name, reason: refusal.to_string() }.into());
    }

    let id = replacement.id;
    let command = Command::ReplaceData { name: name.clone(), replacement: Box::new(replacement) };
    match node.execute(command).await {
        Err(AskError::Refused(CommandError::Data(error))) => {
            return Err(SnapshotError::NotReplaced { name, reason: error.to_string() }.into());
        }
        result => result?,
    }

    await_outcome(node, name, id).await
}

/// Waits until the replacement `id` is no longer pending.
async fn await_outcome(
    node: &NodeHandle,
    name: Name,
    id: u64,
) -> Result<ReplacementResult, DataOperationError> {
    let outcome = loop {
        let agent = name.clone();
        match node.read(move |node| node.replacement_progress(&agent, id)).await? {
            ReplacementProgress::Pending => sleep(POLL_INTERVAL).await,
            ReplacementProgress::Done => break Ok(()),
            ReplacementProgress::Failed(reason) => {
                break Err(SnapshotError::NotReplaced { name, reason });
            }
            ReplacementProgress::Unknown(reason) => {
                break Err(SnapshotError::Unconfirmed { name, reason });
            }
        }
    };
    Ok(outcome)
}

/// Passes an outcome to the client that has waited for it. The client shows a failure itself, so
/// the problem that the cluster has opened for it is dismissed.
///
/// # Errors
///
/// The failure that the outcome states.
pub async fn deliver(
    node: &NodeHandle,
    name: Name,
    outcome: ReplacementResult,
) -> ReplacementResult {
    if matches!(outcome, Err(SnapshotError::NotReplaced { .. }))
        && let Err(error) = node.execute(Command::DismissDataFailure { name }).await
    {
        tracing::debug!(%error, "problem of a failed replacement stays");
    }
    outcome
}

/// Starts a new agent whose data begins as a copy of a folder.
pub(crate) async fn start(
    node: &NodeHandle,
    running: &DataOperations,
    spec: AgentSpec,
    pin: Option<NodeId>,
    folder: &str,
    secrets: BTreeMap<SecretName, SecretValue>,
) -> Result<(), DataOperationError> {
    let folder = local_folder(folder)?;
    prepare_start(node, &spec).await?;

    let names: Vec<Name> = spec.instances().collect();
    running
        .run(node, names, Box::pin(start_from_folder(node.clone(), spec, pin, folder, secrets)))
        .await
}

/// Stores a folder, and starts each replica of a new agent with its files.
async fn start_from_folder(
    node: NodeHandle,
    spec: AgentSpec,
    pin: Option<NodeId>,
    folder: PathBuf,
    secrets: BTreeMap<SecretName, SecretValue>,
) -> Result<(), DataOperationError> {
    let _guard = node.parts.content.store().guard();
    let content = store_input(&node, &spec.name, &spec, folder).await?;
    node.parts.content.sync_program(&spec).await?;

    let set = DataSetId(random_id()?);
    for name in spec.instances().collect::<Vec<_>>() {
        begin_data_set(&node, &name, set, content).await?;
    }
    Ok(node
        .execute(
            Command::StartAgentWithData { spec: Box::new(spec), pin, set }.with_secrets(secrets),
        )
        .await?)
}

/// Checks that an agent with data can be created, before its files are read.
async fn prepare_start(node: &NodeHandle, spec: &AgentSpec) -> Result<(), DataOperationError> {
    spec.check()?;
    let name = spec.name.clone();
    if !spec.keeps_state() {
        return Err(SnapshotError::NoDataFolder { name }.into());
    }
    check_names(node, spec).await
}

/// Checks that the names of a new agent and of its replicas are free.
///
/// # Errors
///
/// [`DataOperationError::AgentExists`].
pub async fn check_names(node: &NodeHandle, spec: &AgentSpec) -> Result<(), DataOperationError> {
    let names: Vec<Name> = [spec.name.clone()].into_iter().chain(spec.instances()).collect();
    let taken = node
        .read(move |node| names.into_iter().find(|name| node.spec(name).is_some()))
        .await?;
    match taken {
        Some(name) => Err(DataOperationError::AgentExists { name }),
        None => Ok(()),
    }
}

/// Records a stored tree as the first snapshot of a data set, and waits until the node knows it.
///
/// # Errors
///
/// If the snapshot cannot be recorded.
pub async fn begin_data_set(
    node: &NodeHandle,
    name: &Name,
    set: DataSetId,
    content: ContentId,
) -> Result<(), DataOperationError> {
    let host = &node.parts.host;
    host.begin_data_set(name, set, content)
        .await
        .map_err(DataOperationError::Record)?;
    await_catalog(node, name).await
}

/// Waits until the node knows the snapshots that its runner has of an agent.
///
/// # Errors
///
/// If the node has stopped.
pub async fn await_catalog(node: &NodeHandle, name: &Name) -> Result<(), DataOperationError> {
    // The runner reports the new snapshot to the event loop through one queue, and the start
    // command goes through another. Wait for the report, or the command could arrive before it.
    let revision = node.parts.host.catalog(name).revision;
    loop {
        let agent = name.clone();
        if node.read(move |node| node.catalog_revision(&agent)).await? >= revision {
            return Ok(());
        }
    }
}

/// Returns the specification of an agent, or of a replica, with a data folder or a state.
///
/// # Errors
///
/// If no such agent has this name.
pub async fn data_spec(node: &NodeHandle, name: &Name) -> Result<AgentSpec, DataOperationError> {
    let agent = name.clone();
    let spec = node.read(move |node| node.spec(&agent).cloned()).await?;

    if let Some(spec) = spec
        && spec.keeps_state()
        && spec.instances().any(|instance| instance == *name)
    {
        return Ok(Arc::unwrap_or_clone(spec));
    }
    Err(SnapshotError::NoDataFolder { name: name.clone() }.into())
}

/// Stores a folder of this computer as data of an agent. The caller must hold an eviction guard of
/// the store.
async fn store_folder(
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

        // A program may be writing to the folder. A database and its journal, copied at different
        // moments, would then not fit together. So make two passes, and require the same result.
        let no_previous_tree = None;
        let first = store.put_data(&name, &source, &exclude, no_previous_tree)?;
        let second = store.put_data(&name, &source, &exclude, Some(first.content))?;
        if first.digest != second.digest {
            let reason = "its files changed during the copy; stop the program that writes to them";
            return Err(io::Error::other(reason).into());
        }
        Ok(second)
    });
    task.await.map_err(|error| folder_error(&folder, error))
}

/// Returns a random number other than zero.
///
/// # Errors
///
/// If the system provides no randomness.
pub fn random_id() -> Result<u64, DataOperationError> {
    let bytes = entropy::bytes()
        .map_err(io::Error::other)
        .map_err(DataOperationError::Record)?;
    Ok(u64::from_le_bytes(bytes).max(1))
}

fn exclude_patterns(spec: &AgentSpec) -> Vec<String> {
    spec.data
        .as_ref()
        .map(|folder| folder.exclude.clone())
        .unwrap_or_default()
}
