//! Files of snapshots: lists, differences and downloads.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_content::{ContentError, ContentStore, FileChange, FileInfo, FileKind, StoredFolder};
use covey_types::ContentId;

use super::{
    BackupError, DiffData, DownloadData, FileChanges, FileListing, LeftOutPaths, ListDataFiles,
    ListedFile, ListedKind, MAX_LISTED_FILES, PathChange, PathChangeKind, WrittenSnapshot,
    history::{History, SelectedSnapshot},
    paths::{escape, inner_path, local_folder, unusable},
};
use crate::{
    content::{Content, ContentFetchError},
    control::{ApiError, ApiResult, Control, core::up_to},
};

/// Default number of files in a reply: more than a person scrolls through.
const DEFAULT_LIMIT: u32 = 1_000;

pub(in crate::control) async fn files(
    control: &Control,
    request: ListDataFiles,
) -> ApiResult<FileListing> {
    let ListDataFiles { name, snapshot, path, limit } = request;
    let limit = checked_limit(limit)?;
    let content = &control.node.parts.content;
    let path = inner_path(path.as_deref())?.unwrap_or_default();
    let history = History::of(&control.node, &name).await?;
    let selected = history.select(snapshot.as_deref())?;
    let _guard = content.store().guard();
    let id = fetch_pages(content, &selected).await?;
    let folder = path.clone();
    let listed = content.run(move |store| Ok(children(&folder, store.list(id, &folder)?))).await;
    let mut entries = or_other_snapshot(content, &history, &path, listed).await?;
    let total = entries.len() as u64;
    entries.truncate(limit);
    Ok(FileListing { entries, total })
}

pub(in crate::control) async fn diff(
    control: &Control,
    request: DiffData,
) -> ApiResult<FileChanges> {
    let DiffData { name, from, to, limit } = request;
    let limit = checked_limit(limit)?;
    let content = &control.node.parts.content;
    let history = History::of(&control.node, &name).await?;
    let from = history.select(Some(&from))?;
    let to = history.select(to.as_deref())?;
    let _guard = content.store().guard();
    let from = fetch_pages(content, &from).await?;
    let to = fetch_pages(content, &to).await?;
    let all = content.run(move |store| store.diff(from, to)).await?;
    let row = |change: &FileChange| {
        let (file, kind) = match change {
            FileChange::Added(file) => (file, PathChangeKind::Added),
            FileChange::Removed(file) => (file, PathChangeKind::Removed),
            FileChange::Changed { after, .. } => (after, PathChangeKind::Changed),
        };
        PathChange { path: escape(&file.path), kind }
    };
    Ok(FileChanges { changes: all.iter().take(limit).map(row).collect(), total: all.len() as u64 })
}

pub(in crate::control) async fn download(
    control: &Control,
    request: DownloadData,
) -> ApiResult<WrittenSnapshot> {
    let DownloadData { name, snapshot, path, folder } = request;
    let path = inner_path(path.as_deref())?;
    let folder = local_folder(&folder)?;
    let content = &control.node.parts.content;
    let target = folder.clone();
    let checked = content.run(move |_| Ok(check_empty(&target)?)).await;
    checked.map_err(|error| unusable(&folder, error))?;
    let history = History::of(&control.node, &name).await?;
    let selected = history.select(snapshot.as_deref())?;
    let _guard = content.store().guard();
    let id = match path {
        Some(path) => only_path(content, &history, &selected, path).await?.content,
        None => selected.snapshot.files.content,
    };
    match fetch_intact(content, id, &selected).await {
        // The intact files are written, and the others listed.
        Ok(()) | Err(ContentFetchError::NoHolder(_)) => {}
        Err(error) => return Err(error.into()),
    }
    let target = folder.clone();
    let left_out = content.run(move |store| store.salvage(id, &target)).await;
    let left_out = left_out.map_err(|error| folder_error(&folder, error))?;
    let paths = left_out.iter().take(DEFAULT_LIMIT as usize).map(ToString::to_string).collect();
    Ok(WrittenSnapshot {
        snapshot: selected.view,
        folder: folder.display().to_string(),
        left_out: LeftOutPaths { paths, total: left_out.len() as u64 },
    })
}

/// Fetches a tree of the files of a snapshot, also the parts that the disk of this node has damaged.
pub(super) async fn fetch_intact(
    content: &Content,
    id: ContentId,
    source: &SelectedSnapshot,
) -> Result<(), ContentFetchError> {
    content.run(move |store| store.verify(id)).await?;
    content.fetch(id, &source.view.nodes).await
}

/// Returns a tree with one path of a snapshot; its chunks may be missing here.
pub(super) async fn only_path(
    content: &Content,
    history: &History,
    source: &SelectedSnapshot,
    path: PathBuf,
) -> ApiResult<StoredFolder> {
    let id = source.snapshot.files.content;
    let scope = path.clone();
    // The pages of the path may suffice.
    drop(fetch_pages(content, source).await);
    let tree = content.run(move |store| store.graft(None, id, &scope)).await;
    or_other_snapshot(content, history, &path, tree).await
}

/// Converts an error while the files of a folder of this computer are read or written.
pub(super) fn folder_error(folder: &Path, error: ContentError) -> ApiError {
    if matches!(error, ContentError::Io(_)) { unusable(folder, error).into() } else { error.into() }
}

/// Fetches the list of the files of a snapshot, and returns its tree.
pub(super) async fn fetch_pages(
    content: &Content,
    source: &SelectedSnapshot,
) -> ApiResult<ContentId> {
    let id = source.snapshot.files.content;
    let missing = move |store: &ContentStore| store.missing_pages(id);
    content.fetch_objects(id, &source.view.nodes, missing).await?;
    Ok(id)
}

/// Returns a result; for a missing path, the error names the latest snapshot with that path.
async fn or_other_snapshot<T>(
    content: &Content,
    history: &History,
    path: &Path,
    result: Result<T, ContentError>,
) -> ApiResult<T> {
    if !matches!(result, Err(ContentError::NoFile { .. })) {
        return Ok(result?);
    }
    let mut latest = None;
    for other in history.all().collect::<Vec<_>>() {
        let (Ok(id), path) = (fetch_pages(content, &other).await, path.to_owned()) else {
            continue;
        };
        if content.run(move |store| store.list(id, &path)).await.is_ok() {
            latest = Some(other.view.short_id().to_owned());
            break;
        }
    }
    Err(BackupError::NoFile { path: escape(path), latest }.into())
}

/// Returns the entries directly in `folder`, from all below it; a file lists itself.
fn children(folder: &Path, all: Vec<FileInfo>) -> Vec<ListedFile> {
    let mut entries: Vec<ListedFile> = Vec::new();
    for FileInfo { path, kind, size, modified } in all {
        let kind = match kind {
            FileKind::Folder if path == folder => continue,
            FileKind::Folder => ListedKind::Folder,
            FileKind::File => ListedKind::File,
            FileKind::Link => ListedKind::Link,
        };
        if path == folder || path.parent() == Some(folder) {
            let name = escape(Path::new(path.file_name().unwrap_or_default()));
            entries.push(ListedFile { name, kind, size, modified });
        } else if let Some(outer) = entries.last_mut() {
            outer.size = outer.size.saturating_add(size);
        }
    }
    entries
}

fn check_empty(folder: &Path) -> io::Result<()> {
    match fs::read_dir(folder).map(|mut entries| entries.next()) {
        Ok(None) => Ok(()),
        Ok(Some(_)) => Err(io::Error::other("it has files, which a download never replaces")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

fn checked_limit(limit: Option<u32>) -> ApiResult<usize> {
    Ok(up_to("limit", limit.unwrap_or(DEFAULT_LIMIT), MAX_LISTED_FILES)? as usize)
}
