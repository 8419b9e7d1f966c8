//! Files that a person has edited in the original folders of a stack, and that the stack lacks.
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
use covey_runner::ComposeEngine;
use covey_types::{
    ContentId, Name, Wall,
    agent::{AgentPhase, Mount, Project, Replacement, Runtime, SnapshotCause},
};

use super::{
    BackupError, DataOperationError, DataOperations,
    files::fetch_pages,
    history::{History, SelectedSnapshot, may_respond},
    paths::escape,
    refresh::refresh,
    replace::{deliver, replace, whole_tree},
    view::{EditedFiles, EditsStep, SnapshotStanding},
};
use crate::NodeHandle;

/// Number of paths that a person reads before a decision.
const MAX_LISTED_PATHS: usize = 20;

/// Edited files, and the order that gives them to a stack which has continued elsewhere.
struct PendingEdits {
    view: EditedFiles,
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

/// Restarts a stack with the files of [`list`], and returns them.
pub(crate) async fn send(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
) -> Result<EditedFiles, DataOperationError> {
    let Some(PendingEdits { view, replacement }) = find(node, &name).await? else {
        return Err(BackupError::NoEdits { name }.into());
    };
    if let EditsStep::Choose { reason } = view.step {
        return Err(BackupError::EditsClash { name, reason }.into());
    }

    let Some(replacement) = replacement else {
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
    let Runtime::Project(project) = &agent.runtime else { return Ok(None) };

    // If a new snapshot fails, the existing snapshots are the best knowledge, so the search goes
    // on.
    let views = node.view_now().await?;
    for member in &views.nodes {
        let has_folder = member.id == home || Some(member.id) == agent.node;
        if has_folder && may_respond(member.state) {
            refresh(node, name, member.id).await?;
        }
    }

    let history = History::tips(node, name).await?;
    let Ok(head) = history.select(None) else { return Ok(None) };
    let _guard = node.parts.content.store().guard();

    let runs_at_home = agent.node == Some(home) && agent.phase == Some(AgentPhase::Running);
    if runs_at_home && let Some(since) = agent.since {
        return edited_since(node, project, &head, since).await;
    }

    let edited_side = history.all().find(|side| {
        let has_edits = side.snapshot.precedence.edits.is_some_and(|edits| !edits.is_undone);
        side.view.standing == SnapshotStanding::Conflict && has_edits
    });
    match edited_side {
        Some(side) => edited_while_away(node, project, &head, side).await,
        None => Ok(None),
    }
}

/// Returns the files of read-only mounts that have changed since a service started on them. In
/// other mounts, an edit looks like a write of the stack.
async fn edited_since(
    node: &NodeHandle,
    project: &Project,
    head: &SelectedSnapshot,
    since: Wall,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let mounts = read_only_mounts(node, project, since).await;
    let until = head.snapshot.taken;
    let tree = fetch_pages(&node.parts.content, head).await?;

    let paths =
        node.parts.content.run(move |store| modified_files(store, tree, mounts, until)).await?;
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

/// Returns the path in a snapshot of each mount to which no service writes, with the start of its
/// container. Containers outlive instances, but other nodes know only the start of the instance.
async fn read_only_mounts(
    node: &NodeHandle,
    project: &Project,
    instance_start: Wall,
) -> Vec<(PathBuf, Wall)> {
    let is_home = project.home == Some(node.id());
    let engine = if is_home { ComposeEngine::find().await.ok() } else { None };
    let mut roots = project.data_roots();
    roots.retain(|root| root.is_read_only);

    let mut mounts = Vec::new();
    for (name, service) in &project.services {
        let started = match &engine {
            Some(engine) => engine.start_time(&project.container_name("", name)).await,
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

/// Returns the edits in the conflicting snapshot `side`, and plans their merge into `head`.
async fn edited_while_away(
    node: &NodeHandle,
    project: &Project,
    head: &SelectedSnapshot,
    side: SelectedSnapshot,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let Some(edits) = side.snapshot.precedence.edits else { return Ok(None) };

    // The merge compares three lists of files: before the edits, after them, and the current list.
    let content = &node.parts.content;
    let before = edits.before.content;
    content
        .fetch_objects(before, &side.view.nodes, move |store| store.missing_pages(before))
        .await?;
    let edited = fetch_pages(content, &side).await?;
    let current = fetch_pages(content, head).await?;

    let plan = content.run(move |store| merge::plan(store, &edits, edited, current)).await?;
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
    let listed = paths.iter().take(MAX_LISTED_PATHS).map(|path| original_path(project, path));
    EditedFiles { paths: listed.collect(), total: paths.len() as u64, step }
}

/// Returns a path of a snapshot as its owner knows it: below the source of its bind mount.
fn original_path(project: &Project, path: &Path) -> String {
    for root in project.data_roots().iter().filter(|root| root.source.starts_with('/')) {
        match path.strip_prefix(&root.path).map(escape) {
            Ok(rest) if rest.is_empty() => return root.source.to_owned(),
            Ok(rest) => return format!("{}/{rest}", root.source),
            Err(_) => {}
        }
    }

    escape(path)
}
