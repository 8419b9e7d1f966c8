//! Commands that tell whether the files of an agent were edited after they had been sent.
//!
//! An agent runs on copies of its files, so a restart does not pick up an edit. `covey start`
//! therefore records the *sources*, which are the originals on this computer, with their hashes.
//! Paths mean nothing on other computers, so the records stay in this node's data folder. They only
//! serve a hint: a record that is lost or damaged counts as none.

mod listing;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
};

use covey_os::task::spawn_blocking;
use covey_types::{
    Name,
    agent::{AgentSpec, Runtime},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, update::spec_in_effect};

pub use listing::{Sources, changed_paths};

/// Folder in the node's data folder, with one file of records per agent.
const FOLDER: &str = "sources";
/// Larger files are compared by size and time, because a hint must not delay a restart.
const MAX_HASHED_BYTES: u64 = 16 << 20;

/// Records the sources of the latest version of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RecordAgentSources {
    pub name: Name,
    pub sources: Sources,
    /// Shell command that sends the files again.
    pub command: String,
    /// Folder in which `command` has to run.
    pub folder: String,
}

/// Compares the sources of an agent with the version that is in effect. The reply is `None` if they
/// are the same, or if this computer has not recorded the sources of that version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetUnsentEdits {
    /// Name of the agent, or of one of its replicas.
    pub name: Name,
}

/// Edits that an agent has not received.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct UnsentEdits {
    /// Changed, new and deleted files, relative to `folder` if they are in it.
    pub files: Vec<String>,
    /// Shell command that sends them.
    pub command: String,
    /// Folder in which `command` has to run.
    pub folder: String,
}

/// Sources of one version, as they were when it was sent.
#[derive(Serialize, Deserialize)]
struct SourceRecord {
    request: RecordAgentSources,
    hashes: BTreeMap<PathBuf, String>,
}

/// Records of an agent by [`files_id`]. There are several, because a rollback or a failed update
/// brings back earlier files.
type SourceRecords = BTreeMap<String, SourceRecord>;

pub(super) async fn record(control: &Control, request: RecordAgentSources) -> ApiResult<()> {
    let name = spec_in_effect(control, &request.name).await?.name.clone();
    let path = records_path(control, &name);
    let versions = control.node.read(move |node| {
        node.spec_versions(&name)
            .iter()
            .filter_map(|version| node.spec_version(&name, version.number).cloned())
            .collect::<Vec<_>>()
    });
    let ids: Vec<String> = versions.await?.iter().map(|spec| files_id(spec)).collect();

    let work = spawn_blocking(move || {
        let mut records = read_records(&path);
        records.retain(|id, _| ids.contains(id));
        if let Some(latest) = ids.into_iter().next() {
            records.insert(latest, SourceRecord { hashes: hashes(&request.sources), request });
        }

        write_records(&path, &records)
    });
    work.await.map_err(unavailable)?.map_err(unavailable)
}

pub(super) async fn unsent_edits(
    control: &Control,
    request: GetUnsentEdits,
) -> ApiResult<Option<UnsentEdits>> {
    let spec = spec_in_effect(control, &request.name).await?;
    let path = records_path(control, &spec.name);

    let work = spawn_blocking(move || read_records(&path).remove(&files_id(&spec))?.edits());
    work.await.map_err(unavailable)
}

/// Deletes the records of a removed agent.
pub(super) async fn forget(control: &Control, name: &Name) {
    let path = records_path(control, name);
    // Most agents have no records.
    let _ = spawn_blocking(move || fs::remove_file(path)).await;
}

impl SourceRecord {
    fn edits(self) -> Option<UnsentEdits> {
        let RecordAgentSources { sources, command, folder, .. } = self.request;
        let current = hashes(&sources);
        let files = changed_paths(&self.hashes, &current, Path::new(&folder));

        // If all files are gone, the project was moved or deleted, and there is nothing to send.
        if files.is_empty() || current.is_empty() {
            return None;
        }
        Some(UnsentEdits { files, command, folder })
    }
}

/// Identifies the files of a specification, regardless of its other settings.
fn files_id(spec: &AgentSpec) -> String {
    let mut parts = BTreeSet::new();
    if let Runtime::Program(program) = &spec.runtime {
        parts.extend(program.tree.map(|tree| tree.to_string()));
        for file in &program.files {
            parts.insert(format!("{} {}", blake3::hash(&file.contents), file.path));
        }
    }

    blake3::hash(Vec::from_iter(parts).join("\n").as_bytes()).to_string()
}

/// Returns the hash of each readable file. Blocks the thread.
fn hashes(sources: &Sources) -> BTreeMap<PathBuf, String> {
    let mut hashes = BTreeMap::new();
    for (path, metadata) in sources.list() {
        if let Ok(hash) = hash_file(&path, &metadata) {
            hashes.insert(path, hash);
        }
    }
    hashes
}

fn hash_file(path: &Path, metadata: &Metadata) -> io::Result<String> {
    if metadata.len() > MAX_HASHED_BYTES {
        return Ok(format!("{} {:?}", metadata.len(), metadata.modified()?));
    }

    Ok(blake3::hash(&fs::read(path)?).to_string())
}

fn records_path(control: &Control, name: &Name) -> PathBuf {
    control.node.data_dir().join(FOLDER).join(format!("{name}.json"))
}

fn read_records(path: &Path) -> SourceRecords {
    serde_json::from_slice(&fs::read(path).unwrap_or_default()).unwrap_or_default()
}

fn write_records(path: &Path, records: &SourceRecords) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        covey_os::folder::create_private(folder)?;
    }
    fs::write(path, serde_json::to_vec(records)?)
}

fn unavailable(error: impl std::fmt::Display) -> ApiError {
    ErrorCode::Unavailable { reason: format!("can't keep track of the sent files: {error}") }.into()
}
