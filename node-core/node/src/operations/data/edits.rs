//! Finds files that the user has edited in a stack's original folders, and gets them to the stack.
//!
//! The original folders are on the stack's *home* computer. While the stack runs there, a restart
//! is enough for it to read an edited file. While it runs elsewhere, the edits form a conflicting
//! snapshot, which is merged into the current data unless both sides have changed the same files.

mod merge;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use covey_blobs::{ContentError, ContentStore, FileKind};
use covey_node_logic::Command;
use covey_runner::{ComposeEngine, StartOccasion};
use covey_types::{
    ContentId, Name, Wall,
    agent::{AgentPhase, Mount, Project, Replacement, Runtime, SnapshotCause},
};

use super::{
    DataOperationError, DataOperations, SnapshotError,
    files::fetch_pages,
    history::{History, SelectedSnapshot, may_respond},
    paths::escape,
    refresh::refresh,
    replace::{deliver, replace, whole_tree},
    view::{EditedFiles, EditsStep, SnapshotStanding},
};
use crate::{NodeHandle, preflight::PreflightQuery};

/// Maximum number of edited paths that are shown to the user.
const MAX_LISTED_PATHS: usize = 20;

/// Edits that the stack does not use yet.
struct PendingEdits {
    view: EditedFiles,
    /// Request that merges the edits into the data of a stack that has moved to another computer.
    /// `None` if a restart suffices, or if the edits cannot be merged.
    replacement: Option<Replacement>,
}

/// Looks at the original folders of a stack, and returns the edits that it does not use yet.
pub(crate) async fn list(
    node: &NodeHandle,
    name: &Name,
) -> Result<Option<EditedFiles>, DataOperationError> {
    Ok(find(node, name).await?.map(|edits| edits.view))
}

/// Restarts a stack with the edited files that [`list`] finds, and returns that list.
pub(crate) async fn send(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
) -> Result<EditedFiles, DataOperationError> {
    let Some(PendingEdits { view, replacement }) = find(node, &name).await? else {
        return Err(SnapshotError::NoEdits { name }.into());
    };
    if let EditsStep::Choose { reason } = view.step {
        return Err(SnapshotError::EditsClash { name, reason }.into());
    }

    let Some(replacement) = replacement else {
        let query = PreflightQuery::new(&name, StartOccasion::Restart);
        if let Err(refusal) = node.check_start(query, None).await {
            return Err(SnapshotError::NotReplaced { name, reason: refusal.to_string() }.into());
        }

        node.execute(Command::RestartAgent { name }).await?;
        return Ok(view);
    };

    let handle = node.clone();
    let stack = name.clone();
    let work = async move { replace(&handle, stack, replacement).await };
    let outcome = running.run(node, [name.clone()], work).await?;
    deliver(node, name, outcome).await?;
    Ok(view)
}

/// Takes fresh snapshots, and returns the edits in them; `None` if there are none.
async fn find(node: &NodeHandle, name: &Name) -> Result<Option<PendingEdits>, DataOperationError> {
    let stack = name.clone();
    let found = node
        .read(move |node| {
            let home = node.spec(&stack)?.home_of_data()?;
            Some((home, node.agent(&stack)?))
        })
        .await?;
    let Some((home, agent)) = found else { return Ok(None) };
    let Runtime::Project(project) = &agent.runtime else {
        return Ok(None);
    };

    // Snapshot both the original folders and the folder that the stack runs on. If a snapshot
    // fails, carry on with the existing ones, which are the best information available.
    let views = node.view_now().await?;
    for member in &views.nodes {
        let has_folder = member.id == home || Some(member.id) == agent.node;
        if has_folder && may_respond(member.state) {
            refresh(node, name, member.id).await?;
        }
    }

    let history = History::tips(node, name).await?;
    let Ok(newest) = history.select(History::NEWEST) else {
        return Ok(None);
    };
    // Keeps the store from evicting the file lists that are fetched below.
    let _guard = node.parts.content.store().guard();

    let runs_at_home = agent.node == Some(home) && agent.phase == Some(AgentPhase::Running);
    if runs_at_home && let Some(since) = agent.since {
        return edited_since(node, project, &newest, since).await;
    }

    let edited_side = history.all().find(|side| {
        let has_edits = side.snapshot.precedence.edits.is_some_and(|edits| !edits.is_undone);
        side.view.standing == SnapshotStanding::Conflict && has_edits
    });
    match edited_side {
        Some(side) => edited_while_away(node, project, &newest, side).await,
        None => Ok(None),
    }
}

/// Finds the files that were edited while the stack ran at home, where it started at `since`.
///
/// Only read-only mounts are searched. In a writable mount, the user's edits cannot be told from
/// the stack's own writes.
async fn edited_since(
    node: &NodeHandle,
    project: &Project,
    newest: &SelectedSnapshot,
    since: Wall,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let mounts = read_only_mounts(node, project, since).await;
    let until = newest.snapshot.taken;
    let tree = fetch_pages(&node.parts.content, newest).await?;

    let paths = node
        .parts
        .content
        .run(move |store| modified_files(store, tree, mounts, until))
        .await?;
    if paths.is_empty() {
        return Ok(None);
    }

    let view = describe(project, &paths, EditsStep::Restart);
    Ok(Some(PendingEdits { view, replacement: None }))
}

/// Returns the files of `mounts` that were modified between the start of the mount's container and
/// `until`. Blocks.
fn modified_files(
    store: &ContentStore,
    tree: ContentId,
    mounts: Vec<(PathBuf, Wall)>,
    until: Wall,
) -> Result<Vec<PathBuf>, ContentError> {
    let mut paths = BTreeSet::new();
    for (mount, started) in mounts {
        let files = match store.list(tree, &mount) {
            Err(ContentError::NoFile { .. }) => continue,
            result => result?,
        };

        for file in files {
            let is_modified = file.modified.is_some_and(|at| (started..=until).contains(&at));
            if file.kind == FileKind::File && is_modified {
                paths.insert(file.path);
            }
        }
    }

    Ok(paths.into_iter().collect())
}

/// Returns each read-only mount as its path in snapshots, and the time when its container started.
///
/// A container can keep running while the agent gets a new instance, so the two start times may
/// differ. Only the home can ask the container engine; other nodes fall back to `instance_start`.
async fn read_only_mounts(
    node: &NodeHandle,
    project: &Project,
    instance_start: Wall,
) -> Vec<(PathBuf, Wall)> {
    let is_home = project.home == Some(node.id());
    let engine = if is_home {
        ComposeEngine::find().await.ok()
    } else {
        None
    };
    let mut roots = project.data_roots();
    roots.retain(|root| root.is_read_only);

    // A stack from a compose file names its containers as Compose does, without a prefix.
    let no_prefix = "";
    let mut mounts = Vec::new();
    for (name, service) in &project.services {
        let started = match &engine {
            Some(engine) => engine.start_time(&project.container_name(no_prefix, name)).await,
            None => None,
        };

        for text in &service.volumes {
            if let Some(path) = project.data_path(Mount::parse(text).source).map(PathBuf::from)
                && roots.iter().any(|root| path.starts_with(&root.path))
            {
                mounts.push((path, started.unwrap_or(instance_start)));
            }
        }
    }

    mounts
}

/// Returns the edits in the conflicting snapshot `side`, and plans their merge into `newest`.
async fn edited_while_away(
    node: &NodeHandle,
    project: &Project,
    newest: &SelectedSnapshot,
    side: SelectedSnapshot,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let Some(edits) = side.snapshot.precedence.edits else {
        return Ok(None);
    };

    // The merge compares three lists of files: before the edits, after them, and the current list.
    let content = &node.parts.content;
    let before = edits.before.content;
    content
        .fetch_objects(before, &side.view.nodes, move |store| store.missing_pages(before))
        .await?;
    let edited = fetch_pages(content, &side).await?;
    let current = fetch_pages(content, newest).await?;

    let plan = content
        .run(move |store| merge::plan(store, &edits, edited, current))
        .await?;
    let mut replacement = whole_tree(node, edited, SnapshotCause::Restored)?;
    replacement.sources.extend(&side.view.nodes);
    replacement.resolves = Some(side.snapshot.version);

    let (step, replacement) = match plan.grafts {
        Ok(paths) => (EditsStep::Send, Some(Replacement { paths, ..replacement })),
        Err(clash) => {
            let reason = clash.describe(|path| original_path(project, path));
            (EditsStep::Choose { reason }, None)
        }
    };
    Ok(Some(PendingEdits { view: describe(project, &plan.edited, step), replacement }))
}

fn describe(project: &Project, paths: &[PathBuf], step: EditsStep) -> EditedFiles {
    let listed = paths
        .iter()
        .take(MAX_LISTED_PATHS)
        .map(|path| original_path(project, path));
    EditedFiles { paths: listed.collect(), total: paths.len() as u64, step }
}

/// Converts a path in a snapshot to the file's path on the home computer, which the user knows.
fn original_path(project: &Project, path: &Path) -> String {
    for root in project
        .data_roots()
        .iter()
        .filter(|root| root.source.starts_with('/'))
    {
        match path.strip_prefix(&root.path).map(escape) {
            Ok(rest) if rest.is_empty() => return root.source.to_owned(),
            Ok(rest) => return format!("{}/{rest}", root.source),
            Err(_) => {}
        }
    }

    escape(path)
}
