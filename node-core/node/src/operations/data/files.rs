//! Files of snapshots: lists, differences and downloads.
//!
//! A snapshot is a *tree* in the content store: its *pages* list the files, and its *chunks* hold
//! their bytes. Listing and comparing fetch only the pages from other members; a download fetches
//! the chunks too. Each operation holds a guard, so that the store evicts nothing that it uses.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::{ContentError, FileChange, FileInfo, FileKind};
use covey_types::{ContentId, Name};

use super::{
    DataOperationError, SnapshotError,
    history::{History, SelectedSnapshot},
    paths::{escape, local_folder, snapshot_path, unusable_folder},
    state,
    view::{
        FileChanges, FileListing, LeftOutPaths, ListedFile, ListedKind, PathChange, PathChangeKind,
        WrittenSnapshot,
    },
};
use crate::{
    NodeHandle,
    blob_transfer::{Content, ContentFetchError},
};

/// A path in a snapshot, as the content store encodes it.
type EncodedPath = Vec<u8>;

/// Maximum number of skipped paths that a download lists: more than a person scrolls through.
const MAX_SKIPPED_PATHS: usize = 1_000;

/// Lists up to `limit` entries of one folder of a snapshot.
pub(crate) async fn list(
    node: &NodeHandle,
    name: Name,
    snapshot: Option<String>,
    path: Option<String>,
    limit: usize,
) -> Result<FileListing, DataOperationError> {
    let content = &node.parts.content;
    let path = snapshot_path(node, &name, path.as_deref()).await?.unwrap_or_default();
    let history = History::collect(node, &name).await?;
    let selection = history.select(snapshot.as_deref())?;

    let _guard = content.store().guard();
    let id = fetch_pages(content, &selection).await?;
    let folder = path.clone();
    let result = content
        .run(move |store| Ok(children(&folder, store.list(id, &folder)?)))
        .await;
    let mut entries = with_snapshot_hint(content, &history, &path, result).await?;

    let total = entries.len() as u64;
    entries.truncate(limit);
    Ok(FileListing { entries, total })
}

/// Lists up to `limit` differences between two snapshots.
pub(crate) async fn diff(
    node: &NodeHandle,
    name: Name,
    from: String,
    to: Option<String>,
    limit: usize,
) -> Result<FileChanges, DataOperationError> {
    let content = &node.parts.content;
    let history = History::collect(node, &name).await?;
    let from = history.select(Some(&from))?;
    let to = history.select(to.as_deref())?;

    let _guard = content.store().guard();
    let from_tree = fetch_pages(content, &from).await?;
    let to_tree = fetch_pages(content, &to).await?;
    let changes = content.run(move |store| store.diff(from_tree, to_tree)).await?;

    Ok(FileChanges {
        changes: changes.iter().take(limit).map(path_change).collect(),
        total: changes.len() as u64,
    })
}

fn path_change(change: &FileChange) -> PathChange {
    let (file, kind) = match change {
        FileChange::Added(file) => (file, PathChangeKind::Added),
        FileChange::Removed(file) => (file, PathChangeKind::Removed),
        FileChange::Changed { after, .. } => (after, PathChangeKind::Changed),
    };
    PathChange { path: escape(&file.path), kind }
}

/// Writes the intact files of a snapshot to a new or empty folder of this computer. A state becomes
/// a single file.
pub(crate) async fn download(
    node: &NodeHandle,
    name: Name,
    snapshot: Option<String>,
    path: Option<String>,
    folder: &str,
) -> Result<WrittenSnapshot, DataOperationError> {
    let path = snapshot_path(node, &name, path.as_deref()).await?;
    let folder = local_folder(folder)?;
    let content = &node.parts.content;

    let target = folder.clone();
    content
        .run(move |_| Ok(check_empty(&target)?))
        .await
        .map_err(|error| unusable_folder(&folder, error))?;

    let history = History::collect(node, &name).await?;
    let selection = history.select(snapshot.as_deref())?;

    if path.is_none() && history.is_state(node, &selection).await {
        return download_state(node, name, selection, folder).await;
    }

    // A download of the whole snapshot also tells the person what the snapshot leaves out.
    let unprotected = match node.read(move |node| node.spec(&name).cloned()).await? {
        Some(spec) if path.is_none() => spec.places_outside(Some(&selection.snapshot)),
        _ => Vec::new(),
    };

    let _guard = content.store().guard();
    let id = match path {
        Some(path) => {
            let (tree, _paths) = tree_with_only_path(content, &history, &selection, path).await?;
            tree
        }
        None => selection.snapshot.files.content,
    };
    match fetch_intact(content, id, &selection).await {
        // Continue with an incomplete tree: `salvage` writes the intact files and lists the others.
        Ok(()) | Err(ContentFetchError::NoProvider(_)) => {}
        Err(error) => return Err(error.into()),
    }

    let target = folder.clone();
    let skipped_paths = content
        .run(move |store| store.salvage(id, &target))
        .await
        .map_err(|error| folder_error(&folder, error))?;

    let paths = skipped_paths
        .iter()
        .take(MAX_SKIPPED_PATHS)
        .map(ToString::to_string)
        .collect();
    Ok(WrittenSnapshot {
        snapshot: selection.view,
        folder: folder.display().to_string(),
        left_out: LeftOutPaths { paths, total: skipped_paths.len() as u64 },
        unprotected,
    })
}

async fn download_state(
    node: &NodeHandle,
    name: Name,
    source: SelectedSnapshot,
    folder: PathBuf,
) -> Result<WrittenSnapshot, DataOperationError> {
    let state = state::of_snapshot(node, name, &source).await?;
    let target = folder.clone();
    let work = node.parts.content.run(move |_| Ok(state::export(&state, &target)?));
    work.await.map_err(|error| folder_error(&folder, error))?;

    Ok(WrittenSnapshot {
        snapshot: source.view,
        folder: folder.display().to_string(),
        left_out: LeftOutPaths::default(),
        unprotected: Vec::new(),
    })
}

/// Fetches a tree of a snapshot. Verifies the local objects first, so that corrupt ones are fetched
/// again.
pub(super) async fn fetch_intact(
    content: &Content,
    id: ContentId,
    source: &SelectedSnapshot,
) -> Result<(), ContentFetchError> {
    content.run(move |store| store.verify(id)).await?;
    content.fetch(id, &source.view.nodes).await
}

/// Builds a tree with only `path` of a snapshot, plus any files that must be restored with it, such
/// as a database's journal. Returns the tree, and these paths as the store encodes them. The
/// tree's chunks may not be on this node yet.
pub(super) async fn tree_with_only_path(
    content: &Content,
    history: &History,
    source: &SelectedSnapshot,
    path: PathBuf,
) -> Result<(ContentId, Vec<EncodedPath>), DataOperationError> {
    // Ignore a failed fetch: the local pages may cover `path`, and `graft` fails if they do not.
    if let Err(error) = fetch_pages(content, source).await {
        tracing::debug!(%error, "cannot fetch the file list of a snapshot; using the local pages");
    }

    let id = source.snapshot.files.content;
    let graft_path = path.clone();
    let tree = content
        .run(move |store| {
            let paths = store.file_group(id, &graft_path)?;
            // `graft` copies the paths into a base tree, which is empty here.
            let empty_base = None;
            Ok((store.graft(empty_base, id, &paths)?.content, paths))
        })
        .await;

    with_snapshot_hint(content, history, &path, tree).await
}

/// Refuses to restore `path` alone if it is a part of a database folder.
pub(super) async fn check_separable(
    content: &Content,
    source: &SelectedSnapshot,
    path: PathBuf,
) -> Result<(), DataOperationError> {
    let id = source.snapshot.files.content;
    let text = escape(&path);

    let database = content
        .run(move |store| Ok(store.database_around(id, &path)?.map(escape)))
        .await?;
    match database {
        Some(folder) => Err(SnapshotError::PartOfDatabase { path: text, folder }.into()),
        None => Ok(()),
    }
}

/// Converts an error that occurred while reading or writing the local `folder`.
pub(super) fn folder_error(folder: &Path, error: ContentError) -> DataOperationError {
    if matches!(error, ContentError::Io(_)) {
        unusable_folder(folder, error).into()
    } else {
        error.into()
    }
}

/// Fetches the pages of a snapshot, which list its files, and returns the id of its tree.
pub(super) async fn fetch_pages(
    content: &Content,
    source: &SelectedSnapshot,
) -> Result<ContentId, DataOperationError> {
    let id = source.snapshot.files.content;
    content
        .fetch_objects(id, &source.view.nodes, move |store| store.missing_pages(id))
        .await?;
    Ok(id)
}

/// Passes `result` on. If it failed because `path` is not in the snapshot, searches the history so
/// that the error can name the latest snapshot that has the path.
async fn with_snapshot_hint<T>(
    content: &Content,
    history: &History,
    path: &Path,
    result: Result<T, ContentError>,
) -> Result<T, DataOperationError> {
    if !matches!(result, Err(ContentError::NoFile { .. })) {
        return Ok(result?);
    }

    let mut latest = None;
    for candidate in history.all().collect::<Vec<_>>() {
        let Ok(id) = fetch_pages(content, &candidate).await else {
            continue;
        };

        let path = path.to_owned();
        if content.run(move |store| store.list(id, &path)).await.is_ok() {
            latest = Some(candidate.view.short_id().to_owned());
            break;
        }
    }

    Err(SnapshotError::NoFile { path: escape(path), latest }.into())
}

/// Returns the direct children of `folder`, given all its descendants in depth-first order. The
/// size of a subfolder includes its files. If `folder` is a file, returns that file.
fn children(folder: &Path, descendants: Vec<FileInfo>) -> Vec<ListedFile> {
    let mut entries: Vec<ListedFile> = Vec::new();
    for FileInfo { path, kind, size, modified } in descendants {
        let kind = match kind {
            FileKind::Folder if path == folder => continue,
            FileKind::Folder => ListedKind::Folder,
            FileKind::File => ListedKind::File,
            FileKind::Link => ListedKind::Link,
        };

        if path == folder || path.parent() == Some(folder) {
            let name = escape(Path::new(path.file_name().unwrap_or_default()));
            entries.push(ListedFile { name, kind, size, modified });
        } else if let Some(subfolder) = entries.last_mut() {
            // In depth-first order, a deeper entry belongs to the child that was listed last.
            subfolder.size = subfolder.size.saturating_add(size);
        }
    }

    entries
}

/// Checks that the target of a download is empty or missing.
///
/// # Errors
///
/// If the folder has an entry, or cannot be read.
pub fn check_empty(folder: &Path) -> io::Result<()> {
    match fs::read_dir(folder).map(|mut entries| entries.next()) {
        Ok(None) => Ok(()),
        Ok(Some(_)) => {
            Err(io::Error::other("it is not empty, and a download never replaces files"))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}
