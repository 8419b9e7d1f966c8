//! Exports an agent and its files to a plain folder, and imports such a folder into any cluster.
//!
//! ```text
//! FOLDER/NAME/latest/agent.json    specification
//!                    export.json   time of the snapshot, owners of its files, and digests
//!                    files/        data folder
//!                    program/      the program's files, unless the specification contains them
//!             previous/            the export before
//! ```
//!
//! An export is written as `partial`, synced, and renamed, so `latest` and `previous` are always
//! complete. `partial` starts as the former `previous`, so that only the differences are written.

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use covey_blobs::{ContentError, ContentStore, FileOwnership};
use covey_node_logic::Node;
use covey_os::{clock, folder, mount_table::MountTable};
use covey_types::{
    ContentId, Name, Wall,
    agent::{
        AgentSpec, DataSetId, DataSnapshot, PlacementStrategy, Program, Runtime,
        UnprotectedLocation, Version,
    },
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    DataOperationError, DataOperations, SnapshotError,
    files::{fetch_intact, folder_error},
    history::History,
    paths::{local_folder, unusable_folder},
    protection,
    refresh::refresh,
    replace::{self, NewAgent},
    stack_gaps,
    target::{self, LOCK_FILE},
    view::{ImportedData, LeftOutPaths, WrittenSnapshot},
};
use crate::{
    NodeHandle,
    work::last_exports::{self, LastExport},
};

const LATEST: &str = "latest";
const PREVIOUS: &str = "previous";
const PARTIAL: &str = "partial";
const SPEC_FILE: &str = "agent.json";
const RECORD_FILE: &str = "export.json";
const FILES: &str = "files";
const PROGRAM: &str = "program";

/// Description of an exported snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct ExportRecord {
    /// Name of the agent, or of its replica.
    name: Name,
    version: Version,
    taken: Wall,
    /// Hash of the names and bytes in `files`.
    digest: ContentId,
    /// Hash of the names and bytes in `program`; `None` without that folder.
    program_digest: Option<ContentId>,
    /// Hash of `agent.json`.
    spec_digest: ContentId,
    /// Owners of the files in the snapshot. They are recorded here because only `root` could set
    /// them on the exported files. With `None`, an import takes the owners from the disk.
    owners: Option<FileOwnership>,
}

/// Complete export of one data folder, as read from disk.
#[derive(Debug)]
struct FoundExport {
    folder: PathBuf,
    record: ExportRecord,
    spec: AgentSpec,
    /// Hash of the file from which `spec` was read.
    spec_digest: ContentId,
}

/// Writes the newest snapshot and the specification of an agent below a folder.
pub(crate) async fn export(
    node: &NodeHandle,
    running: &DataOperations,
    name: Name,
    folder: &str,
) -> Result<WrittenSnapshot, DataOperationError> {
    let folder = local_folder(folder)?.join(folder_name(&name));
    let work = Box::pin(write_export(node.clone(), name.clone(), folder));
    running.run(node, [name], work).await
}

/// Exports an agent to its own `folder`. A snapshot that may be out of date is exported all the
/// same, and then reported as an error.
async fn write_export(
    node: NodeHandle,
    name: Name,
    folder: PathBuf,
) -> Result<WrittenSnapshot, DataOperationError> {
    let spec = replace::data_spec(&node, &name).await?;
    check_target(&node, &folder).await?;
    let stale_reason = take_fresh_snapshot(&node, &name).await?;

    let history = History::tips(&node, &name).await?;
    let newest_snapshot = history.select(History::NEWEST)?;
    let content = &node.parts.content;
    let snapshot = &newest_snapshot.snapshot;
    let files = snapshot.files.content;

    // Keeps the store from evicting the fetched files before they are written.
    let _guard = content.store().guard();
    let unprotected = check_snapshot(&node, &name, &spec, snapshot).await?;
    fetch_intact(content, files, &newest_snapshot).await?;

    let mut program_digest = None;
    if let Some(tree) = program_tree(&spec) {
        content.fetch(tree, &newest_snapshot.view.nodes).await?;
        program_digest = Some(content.run(move |store| store.summary(tree)).await?.digest);
    }

    let spec_text =
        serde_json::to_vec_pretty(&spec).map_err(|error| unusable_folder(&folder, error))?;
    let owners = content.run(move |store| store.ownership(files)).await?;
    let record = ExportRecord {
        name: name.clone(),
        version: snapshot.version.clone(),
        taken: snapshot.taken,
        digest: snapshot.files.digest,
        program_digest,
        spec_digest: digest_of(&spec_text),
        owners: Some(owners),
    };

    let notes = stack_gaps::export_notes(&spec);
    let targets = node.parts.export_targets.clone();
    let path = folder.clone();
    content
        .run(move |store| {
            write(store, &path, files, &spec, &record)?;
            // An export must succeed even while the disk of the node itself is full.
            if let Err(error) = remember(store, &targets, &path, files, record) {
                tracing::warn!(%error, "folder of an export is not remembered");
            }
            Ok(())
        })
        .await
        .map_err(|error| folder_error(&folder, error))?;

    if let Some(reason) = stale_reason {
        return Err(SnapshotError::StaleExport { name, reason }.into());
    }

    let folder = folder.join(LATEST).display().to_string();
    Ok(WrittenSnapshot {
        snapshot: newest_snapshot.view,
        folder,
        left_out: LeftOutPaths::default(),
        unprotected,
        notes,
    })
}

/// Requests a new snapshot from the node that last used the agent's folder, if that node is online.
/// Returns `None` if the data is now up to date, and otherwise the reason why it may not be.
async fn take_fresh_snapshot(
    node: &NodeHandle,
    name: &Name,
) -> Result<Option<String>, DataOperationError> {
    let agent = name.clone();
    let failure = match node.read(move |node| node.present_data_holder(&agent)).await? {
        Some(holder) => refresh(node, name, holder).await?,
        None => None,
    };

    let agent = name.clone();
    let lag = node.read(move |node| node.data_lag(&agent)).await?;
    Ok(lag.or(failure))
}

/// Records a finished export on this node. The destination is added to the file `targets`, so that
/// a missing disk is noticed next time. The exported mounts are recorded too, so that the user can
/// see when each was last backed up.
fn remember(
    store: &ContentStore,
    targets: &Path,
    folder: &Path,
    files: ContentId,
    record: ExportRecord,
) -> Result<(), ContentError> {
    target::remember(targets, folder)?;

    let paths = protection::sizes(store, files)?.into_keys().collect();
    let export = LastExport { set: record.version.set, taken: record.taken, paths };
    Ok(last_exports::remember(&targets.with_file_name(last_exports::FILE), record.name, export)?)
}

/// Refuses a snapshot of an update that may still be undone. Returns the folders and volumes of the
/// agent that snapshots leave out.
async fn check_snapshot(
    node: &NodeHandle,
    name: &Name,
    spec: &AgentSpec,
    snapshot: &DataSnapshot,
) -> Result<Vec<UnprotectedLocation>, DataOperationError> {
    let name = name.clone();
    let spec = spec.clone();
    let trial = snapshot.trial;

    let unprotected = node
        .read(move |node| {
            if trial.is_some_and(|trial| node.may_undo(&name, &trial)) {
                return Err(SnapshotError::UnfinishedUpdate { name });
            }
            Ok(node.unprotected_places(&spec, &name))
        })
        .await??;
    Ok(unprotected)
}

/// Refuses a destination that has lost its earlier exports: its disk is probably not mounted.
async fn check_target(node: &NodeHandle, folder: &Path) -> Result<(), DataOperationError> {
    let targets = node.parts.export_targets.clone();
    let path = folder.to_owned();

    let has_vanished = node
        .parts
        .content
        .run(move |_| Ok(target::has_vanished(&targets, &path)?))
        .await?;
    if has_vanished {
        return Err(SnapshotError::VanishedExport { folder: folder.display().to_string() }.into());
    }
    Ok(())
}

/// Writes the tree `files` as the latest export in `folder`.
fn write(
    store: &ContentStore,
    folder: &Path,
    files: ContentId,
    spec: &AgentSpec,
    record: &ExportRecord,
) -> Result<(), ContentError> {
    check_mounted(folder)?;
    let _lock = lock(folder)?;

    let [latest, previous, partial] = [LATEST, PREVIOUS, PARTIAL].map(|name| folder.join(name));
    let last = last_export(folder);
    let archive = match &last {
        Some(last) => archive_name(last, record)?,
        None => None,
    };

    // `previous` is reused, so that only the differences are written. If `latest` is damaged,
    // `previous` is left alone, because it is then the only export that can be imported.
    if latest.exists() && previous.exists() && read(latest.clone()).is_ok() {
        folder::remove(&partial)?;
        fs::rename(&previous, &partial)?;
        sync_folder(folder)?;
    }

    folder::create_private(&partial)?;
    write_tree(store, files, &partial.join(FILES))?;
    match program_tree(spec) {
        Some(tree) => write_tree(store, tree, &partial.join(PROGRAM))?,
        None => folder::remove(&partial.join(PROGRAM))?,
    }
    write_json(&partial.join(SPEC_FILE), spec)?;
    write_json(&partial.join(RECORD_FILE), record)?;
    sync_folder(&partial)?;

    if let (Some(last), Some(name)) = (last, archive) {
        fs::rename(last, folder.join(name))?;
    }
    fs::rename(&latest, &previous).or_else(ignore_missing)?;
    fs::rename(&partial, &latest)?;
    Ok(sync_folder(folder)?)
}

/// Decides whether the export in `last` must be archived, and returns the archive's folder name.
///
/// Normally `next` is a later state of the same data, so `last` may be rotated out, and the result
/// is `None`. But if `last` is damaged, or comes from another agent or a diverged history, it may
/// be the only copy of its data, and is kept for good.
///
/// Fails if `next` is older than `last`, because an import would then pick the older data.
fn archive_name(last: &Path, next: &ExportRecord) -> io::Result<Option<String>> {
    let Ok(FoundExport { record, .. }) = read(last.to_owned()) else {
        return Ok(Some(format!("damaged-{}", clock::wall().0 / 1_000)));
    };
    let ExportRecord { version, taken, digest, .. } = record;

    let kind = if version.set != next.version.set {
        "earlier-agent"
    } else if next.version.descends_from(&version) || next.digest == digest {
        return Ok(None);
    } else if version.descends_from(&next.version) {
        return Err(io::Error::other(format!(
            "its export is newer than any reachable snapshot; if the computer with those changes \
             is lost, accept the loss, and give {} to the agent with `covey data put`",
            last.join(FILES).display()
        )));
    } else {
        "other-history"
    };

    Ok(Some(format!("{kind}-{:016x}-{}", version.set.0, taken.0 / 1_000)))
}

/// Makes `target` equal to a tree.
fn write_tree(store: &ContentStore, tree: ContentId, target: &Path) -> Result<(), ContentError> {
    match store.update_folder(tree, target) {
        // On a file system that ignores case, a renamed file may collide with its former name.
        Err(ContentError::Io(error)) if error.kind() == io::ErrorKind::InvalidFilename => {
            folder::remove(target)?;
            store.update_folder(tree, target)
        }
        result => result,
    }
}

/// Refuses a folder on a disk of `/etc/fstab` that is not mounted: the export would end up on the
/// system disk.
fn check_mounted(folder: &Path) -> io::Result<()> {
    if let Some(point) = MountTable::read().missing_above(folder) {
        return Err(io::Error::other(format!("the disk for {} is not mounted", point.display())));
    }
    Ok(())
}

/// Creates the folder of an export, and locks it. Refuses a folder with other files.
fn lock(folder: &Path) -> io::Result<File> {
    folder::create_private(folder)?;
    if !folder.join(LOCK_FILE).exists() && fs::read_dir(folder)?.next().is_some() {
        return Err(io::Error::other("it contains files that are not part of an export"));
    }

    let file = File::create(folder.join(LOCK_FILE))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::Error::other("another export is writing to it")),
        // Some network file systems have no locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

/// Starts agents from the exports in `folder`: those in `names`, or all of them for `None`.
pub(crate) async fn import(
    node: &NodeHandle,
    running: &DataOperations,
    folder: &str,
    names: Option<Vec<Name>>,
) -> Result<Vec<ImportedData>, DataOperationError> {
    let folder = local_folder(folder)?;
    let exports = select_exports(node, &folder, names).await?;
    for export in &exports {
        replace::prepare_start(node, &export.spec).await?;
        stack_gaps::check_folders(node, &export.spec).await?;
    }

    let imported = describe_import(node, &exports).await?;
    let instances: Vec<Name> = exports.iter().map(|export| export.record.name.clone()).collect();
    running
        .run(node, instances, Box::pin(start_exports(node.clone(), exports)))
        .await?;
    Ok(imported)
}

/// Returns the exports of the agents `names` in a folder, or with `None` the exports of all agents.
/// Fails if an agent or one of its replicas has no export.
async fn select_exports(
    node: &NodeHandle,
    folder: &Path,
    names: Option<Vec<Name>>,
) -> Result<Vec<FoundExport>, SnapshotError> {
    let search_folder = folder.to_owned();
    let search_names = names.clone();
    let mut exports = node
        .parts
        .content
        .run(move |_| Ok(find_all(&search_folder, search_names.as_deref())?))
        .await
        .map_err(|error| unusable_folder(folder, error))?;

    if let Some(names) = names {
        for name in &names {
            if exports.iter().all(|export| export.spec.name != *name) {
                return Err(unusable_folder(folder, format!("it has no export of {name}")));
            }
        }
        exports.retain(|export| names.contains(&export.spec.name));
    }
    if exports.is_empty() {
        return Err(unusable_folder(folder, "it has no export"));
    }

    drop_earlier_agents(exports).map_err(|reason| unusable_folder(folder, reason))
}

/// Describes each instance that an import will start, and what it lacks in this cluster.
async fn describe_import(
    node: &NodeHandle,
    exports: &[FoundExport],
) -> Result<Vec<ImportedData>, DataOperationError> {
    let text_parts: Vec<_> = node
        .read(Node::text_parts)
        .await?
        .into_iter()
        .map(|part| part.name)
        .collect();
    let secrets = node.read(Node::secrets).await?;

    let mut imported = Vec::new();
    for FoundExport { record, spec, .. } in exports {
        // Replicas are exported separately, so their specifications may differ, and the first one
        // is used. If it has fewer replicas, the others get their data back, but are not started.
        let first = exports.iter().find(|first| first.spec.name == spec.name);
        let is_started =
            first.is_some_and(|first| first.spec.instances().any(|name| name == record.name));
        if !is_started {
            continue;
        }

        let missing_secrets = spec
            .secrets
            .iter()
            .filter(|name| secrets.iter().all(|secret| secret.name != **name))
            .cloned()
            .collect();
        imported.push(ImportedData {
            name: record.name.clone(),
            taken: record.taken,
            missing_secrets,
            unprotected: spec.unprotected_places(),
            notes: stack_gaps::import_notes(spec, &text_parts),
        });
    }

    Ok(imported)
}

/// Drops the exports that an earlier agent of the same name has left; they belong to a different
/// data set. Fails if one of the replicas is then left without an export.
fn drop_earlier_agents(mut exports: Vec<FoundExport>) -> Result<Vec<FoundExport>, String> {
    let mut by_time: Vec<&FoundExport> = exports.iter().collect();
    by_time.sort_by_key(|export| export.record.taken);

    // The newest export of each agent is inserted last, and so decides its data set.
    let mut sets: BTreeMap<Name, DataSetId> = BTreeMap::new();
    for export in by_time {
        sets.insert(export.spec.name.clone(), export.record.version.set);
    }
    exports.retain(|export| sets.get(&export.spec.name) == Some(&export.record.version.set));

    for name in exports.iter().flat_map(|export| export.spec.instances()) {
        if exports.iter().all(|export| export.record.name != name) {
            return Err(format!(
                "it has no export of the replica {name}, which would start empty; to use the other \
                 files, start an agent with `--data-from`"
            ));
        }
    }

    Ok(exports)
}

/// Reads and checks all exports, and then starts their agents.
async fn start_exports(
    node: NodeHandle,
    exports: Vec<FoundExport>,
) -> Result<(), DataOperationError> {
    let content = &node.parts.content;
    let _guard = content.store().guard();

    let mut agents = BTreeMap::<Name, NewAgent>::new();
    for FoundExport { folder, record, mut spec, spec_digest } in exports {
        let exclude_nothing = Vec::new();
        let mut files =
            replace::store_folder(&node, &record.name, folder.join(FILES), exclude_nothing).await?;
        if files.digest != record.digest || spec_digest != record.spec_digest {
            return Err(changed_export(&folder));
        }

        if let Some(owners) = record.owners {
            let id = files.content;
            files = content
                .run(move |store| store.put_with_ownership(id, &owners))
                .await
                .map_err(|error| folder_error(&folder, error))?;
        }

        if let Runtime::Program(Program { tree: Some(tree), .. }) = &mut spec.runtime {
            let program = folder.join(PROGRAM);
            let stored = content
                .run(move |store| store.summary(store.put_tree(&program)?))
                .await
                .map_err(|error| folder_error(&folder, error))?;
            if Some(stored.digest) != record.program_digest {
                return Err(changed_export(&folder));
            }

            *tree = stored.content;
            content.provide(*tree);
        }

        // Pin the agent to this node, because the node to which it was pinned belongs to another
        // cluster.
        let is_pinned = spec.placement.strategy == PlacementStrategy::Pinned;
        let pin = if is_pinned { Some(node.id()) } else { None };
        let agent = agents.entry(spec.name.clone()).or_insert(NewAgent {
            spec,
            pin,
            folders: BTreeMap::new(),
        });
        agent.folders.insert(record.name, files.content);
    }

    replace::start_agents(&node, agents.into_values().collect()).await
}

fn changed_export(folder: &Path) -> DataOperationError {
    SnapshotError::ChangedExport { folder: folder.display().to_string() }.into()
}

/// Returns the exports in a folder. The folder may hold the exports of all agents, those of one
/// agent, or a single export.
///
/// `names` are the agents that the user wants, or `None` for all. An unreadable folder is an error
/// if it may belong to one of them, because a recovery must not silently skip an agent or replica.
fn find_all(folder: &Path, names: Option<&[Name]>) -> io::Result<Vec<FoundExport>> {
    if folder.join(RECORD_FILE).exists() && !folder.ends_with(PARTIAL) {
        return Ok(vec![read(folder.to_owned())?]);
    }
    if folder.join(LOCK_FILE).exists() {
        return Ok(vec![read_last(folder)?]);
    }

    let mut exports = Vec::new();
    let mut errors = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        // The lock file marks the folder of one agent.
        match path.join(LOCK_FILE).try_exists() {
            Ok(true) if may_hold_export(&path, names) => exports.push(read_last(&path)?),
            // Nobody has asked for this export, so its damage must not prevent the import.
            Ok(true) => exports.extend(read_last(&path).ok()),
            Err(error) if path.is_dir() && may_hold_export(&path, names) => {
                return Err(io::Error::other(format!(
                    "{}: {error}; make this folder readable, or import the other agents one by one",
                    path.display()
                )));
            }
            Err(error) if path.is_dir() => errors.push(format!("{}: {error}", path.display())),
            Ok(false) | Err(_) => {}
        }
    }

    if exports.is_empty() && !errors.is_empty() {
        let errors = errors.join("; ");
        return Err(io::Error::other(format!("it has no export that Covey can read: {errors}")));
    }

    exports.sort_by(|a, b| a.record.name.cmp(&b.record.name));
    Ok(exports)
}

/// Returns `true` if `folder` is named after one of `names` or after its replica. With `None`, any
/// valid name of an agent counts, which rules out `lost+found` and `System Volume Information`.
fn may_hold_export(folder: &Path, names: Option<&[Name]>) -> bool {
    let text = folder
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .replace("%2F", "/");
    let Some(names) = names else {
        return Name::new(&text).is_ok();
    };

    let without_replica_number = match text.rsplit_once('.') {
        Some((agent, number)) if number.parse::<u32>().is_ok() => agent,
        _ => text.as_str(),
    };
    names
        .iter()
        .any(|name| name.as_str() == text || name.as_str() == without_replica_number)
}

/// Returns the latest complete export of one agent. This is `previous` if an export was interrupted
/// between its two renames.
fn last_export(folder: &Path) -> Option<PathBuf> {
    [LATEST, PREVIOUS]
        .map(|name| folder.join(name))
        .into_iter()
        .find(|path| path.exists())
}

fn read_last(folder: &Path) -> io::Result<FoundExport> {
    let Some(last) = last_export(folder) else {
        return Err(io::Error::other(format!(
            "the export to {} was not finished; import an earlier one from there, if it has any, \
             and the other agents by name",
            folder.display()
        )));
    };

    read(last)
}

fn read(folder: PathBuf) -> io::Result<FoundExport> {
    let record = read_json(&folder.join(RECORD_FILE))?;
    let spec = read_json(&folder.join(SPEC_FILE))?;
    let spec_digest = digest_of(&fs::read(folder.join(SPEC_FILE))?);
    Ok(FoundExport { folder, record, spec, spec_digest })
}

fn digest_of(bytes: &[u8]) -> ContentId {
    ContentId(blake3::hash(bytes).into())
}

/// Returns the name of an agent, escaped for use as a single path component.
fn folder_name(name: &Name) -> String {
    name.as_str().replace('/', "%2F")
}

fn program_tree(spec: &AgentSpec) -> Option<ContentId> {
    let Runtime::Program(program) = &spec.runtime else {
        return None;
    };
    program.tree
}

fn read_json<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    let result = fs::read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
    result.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(&serde_json::to_vec_pretty(value)?)?;
    file.sync_all()
}

/// Makes the directory entries of a folder durable. Does nothing on systems that cannot open a
/// folder as a file.
fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) {
        File::open(folder)?.sync_all()
    } else {
        Ok(())
    }
}

fn ignore_missing(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::NotFound {
        Ok(())
    } else {
        Err(error)
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::symlink;

    use covey_types::agent::Change;
    use serde_json::json;
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn export_gives_way_only_to_its_descendant() {
        let disk = disk_with_unreadable_folder("other");
        let folder = disk.path().join("wiki");
        let base = read(folder.join(LATEST)).unwrap().record;
        let changed = |parent: &ExportRecord, writer: u8| ExportRecord {
            version: parent
                .version
                .with(Change { writer: writer.into(), count: writer.into() }),
            digest: ContentId([writer; 32]),
            ..parent.clone()
        };
        let latest = changed(&base, 2);
        write_json(&folder.join(LATEST).join(RECORD_FILE), &latest).unwrap();

        let name_before = |next| archive_name(&folder.join(LATEST), &next);

        assert_eq!(name_before(changed(&latest, 3)).unwrap(), None);
        assert!(
            name_before(changed(&base, 4))
                .unwrap()
                .unwrap()
                .starts_with("other-history")
        );
        name_before(base).unwrap_err();
    }

    #[test]
    fn failed_export_of_another_agent_leaves_the_latest_one_in_place() {
        let disk = disk_with_unreadable_folder("other");
        let folder = disk.path().join("wiki");
        let store = ContentStore::open(disk.path().join("store"), 1 << 20).unwrap();
        let FoundExport { record, spec, .. } = read_last(&folder).unwrap();
        let next = ExportRecord { version: Version::empty(DataSetId(2)), ..record };

        write(&store, &folder, ContentId([9; 32]), &spec, &next).unwrap_err();

        assert_eq!(read_last(&folder).unwrap().record.version.set, DataSetId(1));
    }

    #[test]
    fn unfinished_export_fails_only_the_import_of_its_agent() {
        let disk = disk_with_unreadable_folder("lost+found");
        drop(lock(&disk.path().join("notes")).unwrap());

        find_all(disk.path(), None).unwrap_err();
        assert_eq!(
            find_all(disk.path(), Some(&[Name::new("wiki").unwrap()]))
                .unwrap()
                .len(),
            1
        );
    }

    #[test]
    fn unreadable_folder_of_a_wanted_agent_fails_the_import() {
        let disk = disk_with_unreadable_folder("home%2Fnotes.2");

        let error = find_all(disk.path(), None).unwrap_err();

        assert!(error.to_string().contains("/home%2Fnotes.2: "), "{error}");
        assert!(find_all(disk.path(), Some(&[Name::new("home/notes").unwrap()])).is_err());
    }

    #[test]
    fn unreadable_folder_of_something_else_is_passed_over() {
        let names = [Name::new("wiki").unwrap()];

        for (folder, names) in [("lost+found", None), ("wiki.old", Some(names.as_slice()))] {
            let disk = disk_with_unreadable_folder(folder);

            assert_eq!(find_all(disk.path(), names).unwrap().len(), 1, "{folder}");
        }
    }

    #[test]
    fn unreadable_folder_is_named_if_no_export_is_found() {
        let disk = disk_with_unreadable_folder("Backup");
        fs::remove_dir_all(disk.path().join("wiki")).unwrap();

        let error = find_all(disk.path(), None).unwrap_err();

        assert!(error.to_string().contains("/Backup: "), "{error}");
    }

    /// Creates a folder with the export of `wiki`, and with the unreadable folder `unreadable`.
    fn disk_with_unreadable_folder(unreadable: &str) -> TempDir {
        let disk = tempfile::tempdir().unwrap();
        let export = disk.path().join("wiki");
        drop(lock(&export).unwrap());
        fs::create_dir(export.join(LATEST)).unwrap();
        let name = Name::new("wiki").unwrap();
        let spec = json!({ "name": name, "runtime": { "kind": "program", "command": ["true"] } });
        let digest = ContentId([1; 32]);
        let record = ExportRecord {
            name,
            version: Version::empty(DataSetId(1)),
            taken: Wall(1),
            digest,
            program_digest: None,
            spec_digest: digest,
            owners: None,
        };
        write_json(&export.join(LATEST).join(SPEC_FILE), &spec).unwrap();
        write_json(&export.join(LATEST).join(RECORD_FILE), &record).unwrap();
        fs::create_dir(disk.path().join(unreadable)).unwrap();
        // A loop of links is unreadable for root, too.
        symlink(LOCK_FILE, disk.path().join(unreadable).join(LOCK_FILE)).unwrap();
        disk
    }
}
