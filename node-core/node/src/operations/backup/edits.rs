//! Files that a person has edited in the original folders of a stack, and that the stack lacks.

mod merge;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use covey_blobs::{ContentError, ContentStore, FileKind};
use covey_node_logic::Command;
use covey_runner::ComposeEngine;
use covey_types::{
    Name, Wall,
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

    let (handle, stack) = (node.clone(), name.clone());
    let work = async move { replace(&handle, stack, replacement).await };
    let outcome = running.run(node, [name.clone()], work).await?;
    deliver(node, name, outcome).await?;
    Ok(view)
}

async fn find(node: &NodeHandle, name: &Name) -> Result<Option<PendingEdits>, DataOperationError> {
    let stack = name.clone();
    let found = node.read(move |node| node.spec(&stack)?.home_of_data().zip(node.agent(&stack)));
    let Some((home, agent)) = found.await? else { return Ok(None) };
    let Runtime::Project(project) = &agent.runtime else { return Ok(None) };

    // After a failure, the latest snapshots are the best knowledge.
    let views = node.view_now().await?;
    for member in &views.nodes {
        if may_respond(member.state) && (member.id == home || Some(member.id) == agent.node) {
            refresh(node, name, member.id).await?;
        }
    }

    let history = History::tips(node, name).await?;
    let Ok(head) = history.select(None) else { return Ok(None) };
    let _guard = node.parts.content.store().guard();
    let side = history.all().find(|side| {
        side.view.standing == SnapshotStanding::Conflict
            && side.snapshot.precedence.edits.is_some_and(|edits| !edits.is_undone)
    });

    let runs_at_home = agent.node == Some(home) && agent.phase == Some(AgentPhase::Running);
    match (side, agent.since) {
        (_, Some(since)) if runs_at_home => edited_since(node, project, &head, since).await,
        (Some(side), _) => edited_while_away(node, project, &head, side).await,
        (None, _) => Ok(None),
    }
}

/// Returns the files of read-only mounts that have changed since a service started on them. In other
/// mounts, an edit looks like a write of the stack.
async fn edited_since(
    node: &NodeHandle,
    project: &Project,
    head: &SelectedSnapshot,
    since: Wall,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let mounts = read_only_mounts(node, project, since).await;
    let until = head.snapshot.taken;
    let tree = fetch_pages(&node.parts.content, head).await?;

    let search = move |store: &ContentStore| {
        let mut paths = BTreeSet::new();
        for (path, started) in mounts {
            let mut files = match store.list(tree, &path) {
                Err(ContentError::NoFile { .. }) => continue,
                result => result?,
            };
            files.retain(|file| {
                file.kind == FileKind::File
                    && file.modified.is_some_and(|at| (started..=until).contains(&at))
            });
            paths.extend(files.into_iter().map(|file| file.path));
        }
        Ok(Vec::from_iter(paths))
    };
    let paths: Vec<PathBuf> = node.parts.content.run(search).await?;

    let view = describe(project, &paths, EditsStep::Restart);
    Ok((!paths.is_empty()).then_some(PendingEdits { view, replacement: None }))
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

/// Returns the edits in the conflict `side`.
async fn edited_while_away(
    node: &NodeHandle,
    project: &Project,
    head: &SelectedSnapshot,
    side: SelectedSnapshot,
) -> Result<Option<PendingEdits>, DataOperationError> {
    let Some(edits) = side.snapshot.precedence.edits else { return Ok(None) };
    let content = &node.parts.content;
    let before = edits.before.content;
    let missing = move |store: &ContentStore| store.missing_pages(before);
    content.fetch_objects(before, &side.view.nodes, missing).await?;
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
