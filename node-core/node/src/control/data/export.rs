//! Exports: an agent with its files in a plain folder, from which any cluster continues.
//!
//! ```text
//! FOLDER/NAME/latest/agent.json    specification
//!                    export.json   time and digest of the snapshot
//!                    files/        data folder
//!                    program/      files of the program, if the specification does not contain them
//!             previous/            the export before
//! ```
//!
//! An export is written as `partial`, synced, and renamed, so `latest` and `previous` are always whole.
//! It reuses the folder of `previous`, and writes only the differences.

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use covey_content::{ContentError, ContentStore};
use covey_core::Node;
use covey_os::folder;
use covey_types::{
    ContentId, Name, Wall,
    agent::{AgentSpec, DataSetId, PlacementStrategy, Program, Runtime},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    BackupError, ExportData, ImportData, ImportedData, LeftOutPaths, WrittenSnapshot,
    files::{fetch_intact, folder_error},
    history::History,
    paths::{local_folder, unusable},
    replace::{self, NewAgent},
};
use crate::{
    NodeHandle,
    control::{ApiResult, Control},
};

const LATEST: &str = "latest";
const PREVIOUS: &str = "previous";
const PARTIAL: &str = "partial";
const SPEC: &str = "agent.json";
const RECORD: &str = "export.json";
const FILES: &str = "files";
const PROGRAM: &str = "program";
/// Lock file that excludes a second export. Its presence also marks the folder as an export.
const LOCK: &str = "covey-export.lock";

/// Description of an exported snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct ExportRecord {
    /// Name of the agent, or of its replica.
    name: Name,
    set: DataSetId,
    taken: Wall,
    /// Hash of the names and bytes in `files`.
    digest: ContentId,
}

/// Whole export of one data folder.
#[derive(Debug)]
struct FoundExport {
    folder: PathBuf,
    record: ExportRecord,
    spec: AgentSpec,
}

pub(in crate::control) async fn export(
    control: &Control,
    request: ExportData,
) -> ApiResult<WrittenSnapshot> {
    let ExportData { name, folder } = request;
    let folder = local_folder(&folder)?.join(folder_name(&name));
    let work = write_export(control.node.clone(), name.clone(), folder);
    control.data.run([name], work).await
}

async fn write_export(node: NodeHandle, name: Name, folder: PathBuf) -> ApiResult<WrittenSnapshot> {
    let spec = replace::data_spec(&node, &name).await?;
    let history = History::tips(&node, &name).await?;
    let newest = history.select(None)?;
    let content = &node.parts.content;
    let snapshot = &newest.snapshot;
    let _guard = content.store().guard();
    let id = snapshot.files.content;
    fetch_intact(content, id, &newest).await?;
    if let Some(tree) = program_tree(&spec) {
        content.fetch(tree, &newest.view.nodes).await?;
    }
    let record = ExportRecord {
        name: name.clone(),
        set: snapshot.version.set,
        taken: snapshot.taken,
        digest: snapshot.files.digest,
    };
    let target = folder.clone();
    let written = content.run(move |store| write(store, &target, id, &spec, &record)).await;
    written.map_err(|error| folder_error(&folder, error))?;
    if let Some(reason) = history.unsaved {
        return Err(BackupError::StaleExport { name, reason }.into());
    }
    let folder = folder.join(LATEST).display().to_string();
    Ok(WrittenSnapshot { snapshot: newest.view, folder, left_out: LeftOutPaths::default() })
}

/// Writes the tree `files` as the latest export in `folder`.
fn write(
    store: &ContentStore,
    folder: &Path,
    files: ContentId,
    spec: &AgentSpec,
    record: &ExportRecord,
) -> Result<(), ContentError> {
    let _lock = lock(folder)?;
    let [latest, previous, partial] = [LATEST, PREVIOUS, PARTIAL].map(|name| folder.join(name));
    // The last export of an earlier agent of this name may be the only copy of its data.
    if let Some(last) = find(folder)?.filter(|last| last.record.set != record.set) {
        let name =
            format!("earlier-agent-{:016x}-{}", last.record.set.0, last.record.taken.0 / 1_000);
        fs::rename(&last.folder, folder.join(name))?;
        folder::remove(&previous)?;
    }
    if latest.exists() && previous.exists() {
        folder::remove(&partial)?;
        fs::rename(&previous, &partial)?;
        sync_folder(folder)?;
    }
    folder::create_private(&partial)?;
    store.update_folder(files, &partial.join(FILES))?;
    match program_tree(spec) {
        Some(tree) => store.update_folder(tree, &partial.join(PROGRAM))?,
        None => folder::remove(&partial.join(PROGRAM))?,
    }
    write_json(&partial.join(SPEC), spec)?;
    write_json(&partial.join(RECORD), record)?;
    sync_folder(&partial)?;
    fs::rename(&latest, &previous).or_else(ignore_missing)?;
    fs::rename(&partial, &latest)?;
    Ok(sync_folder(folder)?)
}

/// Creates the folder of an export, and locks it. Refuses a folder with other files.
fn lock(folder: &Path) -> io::Result<File> {
    folder::create_private(folder)?;
    if !folder.join(LOCK).exists() && fs::read_dir(folder)?.next().is_some() {
        return Err(io::Error::other("it has files that are no export"));
    }
    let file = File::create(folder.join(LOCK))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::Error::other("another export writes to it")),
        // Some network file systems have no locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

pub(in crate::control) async fn import(
    control: &Control,
    request: ImportData,
) -> ApiResult<Vec<ImportedData>> {
    let folder = local_folder(&request.folder)?;
    let node = control.node.clone();
    let searched = folder.clone();
    let found = node.parts.content.run(move |_| Ok(find_all(&searched)?)).await;
    let mut found = found.map_err(|error| unusable(&folder, error))?;
    if let Some(names) = request.names {
        if let Some(name) = names.iter().find(|name| found.iter().all(|it| it.spec.name != **name))
        {
            return Err(unusable(&folder, format!("it has no export of {name}")).into());
        }
        found.retain(|export| names.contains(&export.spec.name));
    }
    if found.is_empty() {
        return Err(unusable(&folder, "it has no export").into());
    }
    for export in &found {
        replace::prepare_start(control, &export.spec).await?;
    }
    let secrets = node.read(Node::secrets).await?;
    let row = |FoundExport { record, spec, .. }: &FoundExport| {
        let missing = spec.secrets.iter().filter(|name| secrets.iter().all(|it| it.name != **name));
        let missing_secrets = missing.cloned().collect();
        ImportedData { name: record.name.clone(), taken: record.taken, missing_secrets }
    };
    let imported: Vec<ImportedData> = found.iter().map(row).collect();
    let names: Vec<Name> = imported.iter().map(|agent| agent.name.clone()).collect();
    control.data.run(names, start_exports(node, found)).await?;
    Ok(imported)
}

/// Reads and checks all exports, and then starts their agents.
async fn start_exports(node: NodeHandle, found: Vec<FoundExport>) -> ApiResult<()> {
    let content = &node.parts.content;
    let _guard = content.store().guard();
    let mut agents = BTreeMap::<Name, NewAgent>::new();
    for FoundExport { folder, record, mut spec } in found {
        let files =
            replace::store_folder(&node, &record.name, folder.join(FILES), Vec::new()).await?;
        if files.digest != record.digest {
            return Err(BackupError::ChangedExport { folder: folder.display().to_string() }.into());
        }
        if let Runtime::Program(Program { tree: Some(tree), .. }) = &mut spec.runtime {
            let program = folder.join(PROGRAM);
            let stored = content.run(move |store| store.put_tree(&program)).await;
            *tree = stored.map_err(|error| folder_error(&folder, error))?;
            content.provide(*tree);
        }
        // The computer to which the agent was pinned belongs to another cluster.
        let pin = (spec.placement.strategy == PlacementStrategy::Pinned).then(|| node.id());
        let agent = agents.entry(spec.name.clone());
        let agent = agent.or_insert(NewAgent { spec, pin, folders: BTreeMap::new() });
        agent.folders.insert(record.name, files.content);
    }
    replace::start_agents(&node, agents.into_values().collect()).await
}

/// Returns the exports in a folder. The folder may hold the exports of all agents, those of one
/// agent, or a single export.
fn find_all(folder: &Path) -> io::Result<Vec<FoundExport>> {
    if folder.join(RECORD).exists() && !folder.ends_with(PARTIAL) {
        return Ok(vec![read(folder.to_owned())?]);
    }
    if folder.join(LOCK).exists() {
        return Ok(find(folder)?.into_iter().collect());
    }
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.join(LOCK).exists() {
            found.extend(find(&path)?);
        }
    }
    found.sort_by(|a, b| a.record.name.cmp(&b.record.name));
    Ok(found)
}

/// Returns the latest whole export of one agent: between two renames, that is `previous`.
fn find(folder: &Path) -> io::Result<Option<FoundExport>> {
    let whole = [LATEST, PREVIOUS].map(|name| folder.join(name)).into_iter().find(|it| it.exists());
    whole.map(read).transpose()
}

fn read(folder: PathBuf) -> io::Result<FoundExport> {
    let record = read_json(&folder.join(RECORD))?;
    let spec = read_json(&folder.join(SPEC))?;
    Ok(FoundExport { folder, record, spec })
}

/// Returns the name of an agent as one part of a path.
fn folder_name(name: &Name) -> String {
    name.as_str().replace('/', "%2F")
}

fn program_tree(spec: &AgentSpec) -> Option<ContentId> {
    let Runtime::Program(program) = &spec.runtime else { return None };
    program.tree
}

fn read_json<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    let read = fs::read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
    read.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(&serde_json::to_vec_pretty(value)?)?;
    file.sync_all()
}

/// Makes the names in a folder durable, on systems that open folders as files.
fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) }
}

fn ignore_missing(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) }
}
