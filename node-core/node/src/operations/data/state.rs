//! State of an agent in its snapshots: reads, exports and imports it.
//!
//! A snapshot of a state has the whole state at some time, and often a log of later changes. People
//! get one JSON text that includes those changes. That text alone, as [`STATE_FILE`], is also a
//! valid snapshot, so exports, imports and backups all have this form.

pub mod text;

use std::{
    fs::{self, File},
    io::Read as _,
    path::Path,
};

use covey_blobs::ContentStore;
use covey_types::{ContentId, Name, NodeId, agent::AgentState};
use serde::de::IgnoredAny;

use super::{
    DataOperationError, SnapshotError,
    files::fetch_pages,
    history::{History, SelectedSnapshot},
    refresh::refresh,
    view::SnapshotView,
};
use crate::NodeHandle;

/// Name of the file with the whole state.
pub const STATE_FILE: &str = "state.json";
/// Names of the files that a snapshot may have beside [`STATE_FILE`].
const LOG_FILES: [&str; 2] = ["changes.jsonl", "recent.jsonl"];
/// Maximum size of a file to import, in bytes. It leaves room for the indentation of an export.
const MAX_IMPORT_LEN: usize = 8 * AgentState::MAX_LEN;

/// State in one snapshot.
#[derive(Debug)]
pub(crate) struct SavedState {
    pub(crate) snapshot: SnapshotView,
    pub(crate) state: AgentState,
    /// Sentence that says why the agent may have a later state.
    pub(crate) warning: Option<String>,
}

/// Reads the state in a snapshot; by default the current one.
pub(crate) async fn read(
    node: &NodeHandle,
    name: Name,
    snapshot: Option<&str>,
) -> Result<SavedState, DataOperationError> {
    let mut warning = None;
    let history = if snapshot.is_some() {
        History::collect(node, &name).await?
    } else {
        warning = save_latest_changes(node, &name).await?;
        History::tips(node, &name).await?
    };

    let selection = match history.select(snapshot) {
        Err(_) if snapshot.is_none() => return Err(SnapshotError::NoState { name }.into()),
        result => result?,
    };
    let state = of_snapshot(node, name, &selection).await?;
    Ok(SavedState { snapshot: selection.view, state, warning })
}

/// Has the primary report its latest changes. Returns a sentence if some may be missing.
async fn save_latest_changes(
    node: &NodeHandle,
    name: &Name,
) -> Result<Option<String>, DataOperationError> {
    let agent = name.clone();
    let (spec, primary, lag) = node
        .read(move |node| {
            (node.spec(&agent).cloned(), node.present_primary(&agent), node.data_lag(&agent))
        })
        .await?;

    // The snapshot of a data folder would pause its program for nothing.
    if spec.is_some_and(|spec| !spec.handoff.state) {
        return Err(SnapshotError::NoState { name: name.clone() }.into());
    }

    let reason = match primary {
        Some(primary) => refresh(node, name, primary).await?.map(|failure| failure.to_string()),
        None => lag,
    };
    Ok(reason.map(|reason| format!("Later changes may be missing: {reason}.")))
}

/// Returns the state in a snapshot of the agent `name`.
pub(super) async fn of_snapshot(
    node: &NodeHandle,
    name: Name,
    source: &SelectedSnapshot,
) -> Result<AgentState, DataOperationError> {
    // A data folder may be huge, so its names are checked before its bytes are fetched.
    if is_state(node, source).await?
        && let Some(state) =
            of_tree(node, source.snapshot.files.content, &source.view.nodes).await?
    {
        return Ok(state);
    }
    Err(SnapshotError::NoState { name }.into())
}

/// Fetches a tree from `sources`, and returns its state; `None` if the agent had saved none yet.
///
/// # Errors
///
/// If the tree is damaged, or on none of these members.
pub async fn of_tree(
    node: &NodeHandle,
    tree: ContentId,
    sources: &[NodeId],
) -> Result<Option<AgentState>, DataOperationError> {
    let content = &node.parts.content;
    let _guard = content.store().guard();

    // Corrupt objects count as missing afterwards, so the fetch replaces them.
    content.run(move |store| store.verify(tree)).await?;
    content.fetch(tree, sources).await?;
    Ok(content
        .run(move |store| Ok(covey_runner::read_state(store, tree)?))
        .await?)
}

/// Returns `true` if a snapshot has the files of a state, and no others. The snapshots of a removed
/// agent have no specification that would tell.
pub(super) async fn is_state(
    node: &NodeHandle,
    source: &SelectedSnapshot,
) -> Result<bool, DataOperationError> {
    if source.snapshot.files.count > 1 + LOG_FILES.len() as u64 {
        return Ok(false);
    }

    let content = &node.parts.content;
    let _guard = content.store().guard();
    let tree = fetch_pages(content, source).await?;
    let mut files = content.run(move |store| store.list(tree, Path::new(""))).await?;

    files.retain(|file| !file.path.as_os_str().is_empty());
    let is_known = |path: &Path| {
        path == Path::new(STATE_FILE) || LOG_FILES.iter().any(|log| path == Path::new(log))
    };
    Ok(!files.is_empty() && files.iter().all(|file| is_known(&file.path)))
}

/// Writes a state into a folder, which is created if it is missing. Blocks the thread.
pub(super) fn export(state: &AgentState, folder: &Path) -> std::io::Result<()> {
    covey_os::folder::create_private(folder)?;
    fs::write(folder.join(STATE_FILE), &state.0)
}

/// Stores the state in a file or folder of this computer as a tree. The caller must hold an
/// eviction guard of the store.
pub(super) async fn import(
    node: &NodeHandle,
    name: &Name,
    path: &Path,
) -> Result<ContentId, DataOperationError> {
    let (name, path) = (name.clone(), path.to_owned());
    let work = move |store: &ContentStore| {
        let json = match read_import(&path) {
            Ok(json) => json,
            Err(reason) => {
                let path = path.display().to_string();
                return Ok(Err(SnapshotError::InvalidState { path, reason }));
            }
        };

        let folder = tempfile::tempdir()?;
        fs::write(folder.path().join(STATE_FILE), json)?;
        let (no_patterns, no_previous_tree) = (&[], None);
        let stored = store.put_data(&name, folder.path(), no_patterns, no_previous_tree)?;
        Ok(Ok(stored.content))
    };
    Ok(node.parts.content.run(work).await??)
}

/// Returns the state in a file or folder as one line, the form in which an agent gets it. The error
/// is the reason why there is none.
fn read_import(path: &Path) -> Result<String, String> {
    let mut file = path.to_owned();
    if path.is_dir() {
        if let Some(log) = LOG_FILES.iter().find(|log| path.join(log).exists()) {
            return Err(format!("it has {log}, so its {STATE_FILE} may lack the latest changes"));
        }
        file.push(STATE_FILE);
    }

    // Opening a pipe would block the thread for good.
    if !file.is_file() {
        return Err(format!("there is no file {}", file.display()));
    }

    let too_large = || format!("it is larger than {} MiB", AgentState::MAX_LEN >> 20);
    let mut json = String::new();
    File::open(&file)
        .and_then(|file| file.take(MAX_IMPORT_LEN as u64 + 1).read_to_string(&mut json))
        .map_err(|error| error.to_string())?;
    if json.len() > MAX_IMPORT_LEN {
        return Err(too_large());
    }

    serde_json::from_str::<IgnoredAny>(&json)
        .map_err(|error| format!("it isn't JSON ({error})"))?;
    let line = text::compact(&json);
    if line.len() > AgentState::MAX_LEN {
        return Err(too_large());
    }
    Ok(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn import_takes_a_file_or_its_folder_and_yields_one_line() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(STATE_FILE);
        fs::write(&file, "{\n  \"b c\": 1.50,\n  \"a\": [ ]\n}\n").unwrap();

        for path in [folder.path(), &file] {
            assert_eq!(read_import(path).unwrap(), r#"{"b c":1.50,"a":[]}"#);
        }
    }

    #[test]
    fn import_refuses_what_is_not_a_whole_state() {
        let folder = tempfile::tempdir().unwrap();
        let refusal = || read_import(folder.path()).unwrap_err();
        assert!(refusal().contains("there is no file"));

        for text in ["", "{\"a\":", "1 2"] {
            fs::write(folder.path().join(STATE_FILE), text).unwrap();
            assert!(refusal().contains("isn't JSON"), "{text}");
        }

        fs::write(folder.path().join(STATE_FILE), "1").unwrap();
        fs::write(folder.path().join("changes.jsonl"), "").unwrap();
        assert!(refusal().contains("changes.jsonl"));
    }
}
