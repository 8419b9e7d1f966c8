//! Files of one agent's backup: lists them, downloads them, and puts them back into the agent.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::UNIX_EPOCH,
};

use covey_node::{
    NodeHandle,
    operations::data::{
        DataOperations, SnapshotError,
        files::check_empty,
        paths::{escape, local_folder, parse_snapshot_path, unusable_folder},
        replace,
        view::{FileListing, ListedFile, ListedKind},
    },
};
use covey_restic::{Entry, EntryKind, Reader, Snapshot};
use covey_types::{
    DurationExt as _, Name, Wall,
    agent::{AgentSpec, SnapshotCause, path_within},
};

use super::{ReadableBackup, read_manifest};
use crate::{
    BackupError, blocking, layout,
    manifest::AgentManifest,
    restore::{Restores, Transfer, refused},
};

/// File or folder in the snapshot of an agent.
pub(crate) struct ChosenFiles {
    backup: Arc<ReadableBackup>,
    snapshot: Snapshot,
    manifest: AgentManifest,
    /// Path from the root of the snapshot; empty for everything.
    path: PathBuf,
}

impl ChosenFiles {
    /// Finds a path that a person has given: from the root of the snapshot, from the agent's data
    /// folder, or as the absolute path of a mounted file.
    pub(crate) async fn find(
        node: &NodeHandle,
        backup: Arc<ReadableBackup>,
        snapshot: &str,
        text: &str,
    ) -> Result<Self, BackupError> {
        let snapshot = backup.snapshot(snapshot)?;
        let reader = backup.reader(node).await?;
        let manifest: AgentManifest = read_manifest(&reader, &snapshot).await?;

        let in_mount = path_in_mount(&manifest, text);
        let path = parse_snapshot_path(in_mount.as_deref().or(Some(text))).map_err(refused)?;
        let Some(path) = path else {
            return Ok(Self { backup, snapshot, manifest, path: PathBuf::new() });
        };

        for path in [path.clone(), Path::new(layout::DATA).join(path)] {
            if find_entry(&reader, &snapshot, &path).await?.is_some() {
                return Ok(Self { backup, snapshot, manifest, path });
            }
        }
        Err(refused(format!(
            "this backup has no {text:?}; check the path, or choose an earlier backup"
        )))
    }

    /// Lists up to `limit` entries of the folder, or else the file itself. Folders have no size.
    pub(crate) async fn list(
        self,
        node: &NodeHandle,
        limit: usize,
    ) -> Result<FileListing, BackupError> {
        let reader = self.backup.reader(node).await?;
        let Self { snapshot, path, .. } = self;
        let entries = match find_entry(&reader, &snapshot, &path).await? {
            Some(entry) if entry.kind != EntryKind::Directory => vec![entry],
            _ => blocking(move || reader.list(&snapshot, &path)).await?,
        };

        let total = entries.len() as u64;
        Ok(FileListing { entries: entries.iter().take(limit).map(listed).collect(), total })
    }

    /// Starts to write the files into a new or empty folder, and returns the id of the transfer.
    pub(crate) async fn get(
        self,
        node: &NodeHandle,
        restores: &Restores,
        folder: &str,
    ) -> Result<u32, BackupError> {
        let folder = local_folder(folder).map_err(refused)?;
        let checked = folder.clone();
        blocking(move || {
            // The draft of an interrupted download is resumed, if nothing else is in the folder.
            if covey_blobs::Draft::exists_in(&checked) {
                return Ok(());
            }
            check_empty(&checked).map_err(|error| refused(unusable_folder(&checked, error)))
        })
        .await?;

        restores
            .start(node, Arc::clone(&self.backup), move |transfer| self.download(transfer, folder))
    }

    async fn download(self, transfer: Transfer, folder: PathBuf) -> Result<(), BackupError> {
        // A single file or folder keeps its name, and a database comes with its journals.
        let mut files = transfer.files(&self.snapshot, self.path.parent().unwrap_or(&self.path));
        if let Some(name) = self.path.file_name().map(PathBuf::from) {
            files = files.filtered(move |path| is_on_the_way(path, &name));
        }

        transfer.begin(&self.manifest.name, files.size().await.map_err(refused)?);
        let skipped = files.download(&folder).await.map_err(refused)?;
        for path in skipped.unsupported {
            transfer.fail(format!(
                "This disk can't store the name or link {}. Download it on a computer with Linux.",
                escape(&path)
            ));
        }
        for path in skipped.damaged {
            transfer.fail(format!(
                "{} is damaged in this backup. Try an earlier backup.",
                escape(&path)
            ));
        }
        Ok(())
    }

    /// Starts to put the files back into their agent, and returns the id of the transfer.
    pub(crate) async fn put(
        self,
        node: &NodeHandle,
        restores: &Restores,
        running: DataOperations,
    ) -> Result<u32, BackupError> {
        let name = &self.manifest.name;
        let spec = replace::data_spec(node, name).await.map_err(refused)?;

        let has_state = self.manifest.agent.spec.handoff.state;
        if has_state != spec.handoff.state {
            return Err(refused(format!(
                "a state and a data folder can't replace each other; download the files with \
                 `covey backup get {name}`"
            )));
        }

        // The file of a state replaces all that the agent has, or later changes would apply to it.
        let is_all =
            self.path.as_os_str().is_empty() || (has_state && self.path.starts_with(layout::DATA));
        let inner = if is_all {
            Some(Path::new(""))
        } else {
            self.path.strip_prefix(layout::DATA).ok()
        };
        let Some(inner) = inner.filter(|_| self.manifest.data.is_some()).map(Path::to_owned) else {
            return Err(refused(format!(
                "only files with snapshots can be put back, so that you can undo it; download \
                 these files with `covey backup get {name}`, and copy them yourself"
            )));
        };
        if data_paths(&spec, &inner) != data_paths(&self.manifest.agent.spec, &inner) {
            return Err(refused(format!(
                "{name} has other folders or volumes than at this backup; put back a single one \
                 that it still has, or download the files with `covey backup get {name}`"
            )));
        }

        restores.start(node, Arc::clone(&self.backup), move |transfer| {
            self.replace(transfer, running, inner)
        })
    }

    /// Replaces the path `inner` of the agent's data folder.
    async fn replace(
        self,
        transfer: Transfer,
        running: DataOperations,
        inner: PathBuf,
    ) -> Result<(), BackupError> {
        let node = &transfer.node;
        let name = &self.manifest.name;
        let _guard = node.content().store().guard();
        let is_all = inner.as_os_str().is_empty();
        if !is_all {
            self.check_separable(&transfer, &inner).await?;
        }

        let wanted = inner.clone();
        let files = transfer.files(&self.snapshot, Path::new(layout::DATA));
        let files = files.filtered(move |path| is_on_the_way(path, &wanted));
        transfer.begin(name, files.size().await.map_err(refused)?);
        let tree = files.store(node, Some(name.clone())).await.map_err(refused)?.content;

        let mut replacement =
            replace::whole_tree(node, tree, SnapshotCause::Restored).map_err(refused)?;
        if !is_all {
            let group = node.content().run(move |store| store.file_group(tree, &inner));
            replacement.paths = group.await.map_err(refused)?;
        }

        transfer.check_cancelled()?;
        let (handle, agent) = (node.clone(), name.clone());
        let work = async move { replace::replace(&handle, agent, replacement).await };
        let outcome = running.run(node, [name.clone()], work).await.map_err(refused)?;
        replace::deliver(node, name.clone(), outcome).await.map_err(refused)?;

        if self.path.as_os_str().is_empty() {
            for source in self.manifest.live_mounts.keys() {
                transfer.fail(format!(
                    "The data of {name} is back, except for {source}, which has no snapshots to \
                     undo that. Download its files with `covey backup get {name}`."
                ));
            }
        }
        Ok(())
    }

    /// Refuses a path that is only a part of a database folder.
    async fn check_separable(&self, transfer: &Transfer, inner: &Path) -> Result<(), BackupError> {
        let node = &transfer.node;
        let name: Name = self.manifest.name.clone();
        let files = transfer.files(&self.snapshot, Path::new(layout::DATA));
        let names = files.store_names(node, name).await.map_err(refused)?.content;

        let path = inner.to_owned();
        let database = node
            .content()
            .run(move |store| Ok(store.database_around(names, &path)?.map(escape)));
        let Some(folder) = database.await.map_err(refused)? else {
            return Ok(());
        };

        let error = SnapshotError::PartOfDatabase { path: escape(inner), folder };
        Err(refused(format!("{error}; restore that whole folder, or download the file")))
    }
}

/// Returns the entry at a path; `None` if there is none.
pub(crate) async fn find_entry(
    reader: &Reader,
    snapshot: &Snapshot,
    path: &Path,
) -> Result<Option<Entry>, BackupError> {
    let (reader, snapshot, path) = (reader.clone(), snapshot.clone(), path.to_owned());
    blocking(move || match reader.entry(&snapshot, &path) {
        Err(covey_restic::RepositoryError::NotFound { .. }) => Ok(None),
        result => result.map(Some),
    })
    .await
}

/// Converts the absolute path of a mounted file to its path in the snapshot.
fn path_in_mount(manifest: &AgentManifest, text: &str) -> Option<String> {
    let mounts = match manifest.agent.spec.compose_project() {
        Some(project) => layout::mount_paths(manifest, project),
        None => manifest.live_mounts.clone(),
    };

    // The innermost mount sorts last.
    let mut binds = mounts.iter().rev().filter(|(source, _)| source.starts_with('/'));
    binds.find_map(|(source, path)| Some(format!("{path}{}", path_within(text, source)?)))
}

/// Returns `true` if `path` is above or within `wanted`, or belongs to the same database.
fn is_on_the_way(path: &Path, wanted: &Path) -> bool {
    wanted.starts_with(path)
        || path.starts_with(wanted)
        || covey_blobs::is_same_database(path, wanted)
}

/// Returns the paths of the data mounts that a replacement of `inner` would touch.
fn data_paths(spec: &AgentSpec, inner: &Path) -> BTreeSet<String> {
    let roots = spec
        .compose_project()
        .into_iter()
        .flat_map(|project| project.data_roots());
    roots
        .map(|root| root.path)
        .filter(|path| inner.starts_with(path) || Path::new(path).starts_with(inner))
        .collect()
}

fn listed(entry: &Entry) -> ListedFile {
    let (kind, size) = match entry.kind {
        EntryKind::Directory => (ListedKind::Folder, 0),
        EntryKind::File { size } => (ListedKind::File, size),
        EntryKind::Symlink { .. } => (ListedKind::Link, 0),
    };
    let age = entry
        .metadata
        .modified
        .and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let name = escape(Path::new(entry.path.file_name().unwrap_or_default()));
    ListedFile { name, kind, size, modified: age.map(|age| Wall(age.saturating_millis())) }
}
