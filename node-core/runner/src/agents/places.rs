//! Access to the files that a stack keeps outside the node's own folder.
//!
//! A *place* is a bind mount or a volume outside the node's own folder in which a stack keeps data.
//! A *grant* is the permission to use a place. A new grant is only an *offer*, which can still be
//! withdrawn. The stack *adopts* the offer when it next starts with that mount.
//!
//! Containers often write files that the node's user cannot read. These methods reach such files
//! with the rights of the container engine, so the caller must authorize the request.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_blobs::{CopyProgress, LiveExclusions, LiveFolder, OutsideFiles, PathProbe};
use covey_types::{
    Name,
    agent::{DataOperation, DataOutcome, DataSetId, Project},
};

use super::Host;
use crate::runtime::{
    container::places::{check_volume_links, volume_folders},
    folders::{GrantNeed, PlaceGrant},
};

impl Host {
    /// Lets the stack `name` keep the data mounts of `project` where they are: its bind mounts, and
    /// the volumes that the engine has already. Creates missing folders, as Compose does.
    ///
    /// The grants are durable, and add to earlier ones. The next start with these mounts adopts
    /// them, and snapshots their files before any container runs.
    ///
    /// # Errors
    ///
    /// A mount is unsuitable for data, or a place that was granted earlier is missing, or its disk
    /// is. Nothing is granted then.
    pub async fn grant(&self, name: &Name, project: &Project) -> io::Result<()> {
        let volumes = volume_folders(project).await?;
        let (name, project) = (name.clone(), project.clone());
        self.inner
            .on_disk(move |folders| folders.grant(&name, &project, &volumes))
            .await
    }

    /// Returns the mount sources in `project` that still need a [`Self::grant`], and why they do.
    ///
    /// # Errors
    ///
    /// The disk of the node failed.
    pub async fn grant_needs(
        &self,
        name: &Name,
        project: &Project,
    ) -> io::Result<BTreeMap<String, GrantNeed>> {
        let volumes = volume_folders(project).await.unwrap_or_default();
        let (name, project) = (name.clone(), project.clone());
        self.inner
            .on_disk(move |folders| folders.grant_needs(&name, &project, &volumes))
            .await
    }

    /// Returns the agents with grants that no start has adopted yet.
    pub async fn agents_with_offers(&self) -> Vec<Name> {
        self.inner
            .on_disk(|folders| Ok(folders.agents_with_offers()))
            .await
            .unwrap_or_default()
    }

    /// Ties the stack's offers to the data set `set`, and withdraws any offered access that
    /// `project` does not use.
    ///
    /// # Errors
    ///
    /// The disk of the node failed.
    pub async fn narrow_offers(
        &self,
        name: &Name,
        set: DataSetId,
        project: Project,
    ) -> io::Result<()> {
        let name = name.clone();
        self.inner
            .on_disk(move |folders| folders.narrow_offers(&name, set, &project))
            .await
    }

    /// Checks that the stack's data is in the bind mounts of `project`, or will be written there
    /// when the stack starts.
    ///
    /// # Errors
    ///
    /// The stack uses a copy in the node's own folder, as after an import.
    pub async fn check_in_place(&self, name: &Name, project: &Project) -> io::Result<()> {
        let (name, project) = (name.clone(), project.clone());
        self.inner
            .on_disk(move |folders| folders.check_in_place(&name, &project))
            .await
    }

    /// Forgets the places that a person has moved or deleted, if `project` no longer mounts them.
    ///
    /// Snapshots fail while a place is missing, and no update begins while snapshots fail. Without
    /// this step, the stack could never be updated to `project`.
    ///
    /// # Errors
    ///
    /// The engine or the disk of the node failed.
    pub async fn drop_missing_places(&self, name: &Name, project: &Project) -> io::Result<()> {
        let (agent, project) = (name.clone(), project.clone());
        let has_dropped = self
            .inner
            .on_disk(move |folders| folders.drop_missing_places(&agent, &project))
            .await?;
        if !has_dropped {
            return Ok(());
        }
        let Some(folder) = self.catalog(name).folder.clone() else {
            return Ok(());
        };

        // Without the missing places, a snapshot can succeed again.
        if self.table.latest(name).is_some() {
            let _reported = self.snapshot_now(name).await;
        } else {
            self.operate_on_data(name.clone(), DataOperation::Close(folder.primary))
                .await;
        }
        Ok(())
    }

    /// Withdraws the grants that no start has adopted yet. Deletes none of their files.
    ///
    /// # Errors
    ///
    /// The disk of the node failed.
    pub async fn revoke(&self, name: &Name) -> io::Result<()> {
        let name = name.clone();
        self.inner.on_disk(move |folders| folders.revoke(&name)).await
    }

    /// Returns the grants that the data folder of an agent uses.
    #[must_use]
    pub fn grants(&self, name: &Name) -> Vec<PlaceGrant> {
        self.inner.programs.folders.grants(name).unwrap_or_default()
    }

    /// Returns the [grants](Self::grants) of all agents that have any.
    #[must_use]
    pub fn all_grants(&self) -> BTreeMap<Name, Vec<PlaceGrant>> {
        let mut all_grants = BTreeMap::new();
        for (name, _) in self.catalogs() {
            let grants = self.grants(&name);
            if !grants.is_empty() {
                all_grants.insert(name, grants);
            }
        }

        all_grants
    }

    /// Copies the files in newly granted places to the store while they are still in use. The first
    /// snapshot is then faster, because it only has to store what has changed since.
    ///
    /// # Errors
    ///
    /// The files cannot be read or do not fit, or the copy was cancelled.
    pub async fn precopy(&self, name: &Name, progress: Arc<CopyProgress>) -> io::Result<()> {
        let name = name.clone();
        self.inner
            .on_disk(move |folders| folders.precopy(&name, &progress))
            .await
    }

    /// Writes the newest data of a stopped stack to its places, and to newly granted empty ones.
    /// Emits [`HostEvent::Data`](crate::HostEvent::Data).
    ///
    /// # Errors
    ///
    /// The places may lack data of the stack. No file is lost.
    pub async fn write_back(&self, name: &Name) -> io::Result<()> {
        let host = &self.inner;
        // Prefer the newest snapshot in the cluster, and fall back on that of this node's folder.
        let newest = host.programs.agent_api.newest_data(name.clone()).await;
        let Some(start) = newest.or_else(|| self.catalog(name).successor_start()) else {
            // The lack of a snapshot matters only if there is a place to write to.
            if host.programs.folders.has_grants(name) {
                return Err(io::Error::other("its last snapshot is missing"));
            }
            return Ok(());
        };

        if let Some(snapshot) = &start.snapshot {
            host.store_snapshot(name, snapshot, &start.sources)
                .await
                .map_err(|error| io::Error::other(error.to_string()))?;
        }

        let agent = name.clone();
        let result = host.on_disk(move |folders| folders.write_back(&agent, &start)).await;
        host.report_data(name, DataOutcome::Done).await;
        result
    }

    /// Describes an absolute path, and counts up to `max_files` entries below it.
    ///
    /// # Errors
    ///
    /// Neither the node nor its engine can read the path. A missing path is no error.
    pub async fn probe_path(&self, path: &Path, max_files: u64) -> io::Result<PathProbe> {
        let path = path.to_owned();
        self.inner
            .on_disk(move |folders| {
                folders.with_proxy_fallback(|files| files.probe(&path, max_files))
            })
            .await
    }

    /// Describes an absolute path, without counting its entries.
    ///
    /// # Errors
    ///
    /// `InvalidData` if a link leads out of a writable place, and other I/O errors.
    pub async fn resolve_path(&self, path: &Path) -> io::Result<PathProbe> {
        let path = path.to_owned();
        self.inner.on_disk(move |folders| folders.resolve_path(&path)).await
    }

    /// Returns access to all files of this computer, with owners as the containers see them.
    ///
    /// # Errors
    ///
    /// The node needs its file proxy, and the engine cannot start it.
    pub async fn outside_files(&self) -> io::Result<OutsideFiles> {
        self.inner.on_disk(|folders| folders.outside_files()).await
    }

    /// Opens the data folder of an agent with its places, to read it without a snapshot. The paths
    /// are those of [`LiveExclusions`].
    ///
    /// # Errors
    ///
    /// A part of the folder is missing or half written, or an update may still be undone.
    pub async fn open_live_folder(
        &self,
        name: Name,
        node_folder: PathBuf,
        backup_marker: PathBuf,
    ) -> io::Result<LiveFolder> {
        self.inner
            .on_disk(move |folders| {
                let exclusions =
                    LiveExclusions { node_folder: &node_folder, backup_marker: &backup_marker };
                folders.open_live(&name, &exclusions)
            })
            .await
    }

    /// Reads a file of up to 1 MiB.
    ///
    /// # Errors
    ///
    /// `NotFound` unless a regular file is at the path, `InvalidData` if a link leads out of a
    /// writable place, and other I/O errors.
    pub async fn read_path(&self, path: &Path) -> io::Result<Vec<u8>> {
        let path = path.to_owned();
        self.inner.on_disk(move |folders| folders.read_path(&path)).await
    }

    /// Checks that it is safe to write to `path`, a file of the stack in `folder`. A snapshot, a
    /// container or another user could have planted a symbolic link that redirects the write.
    ///
    /// # Errors
    ///
    /// `InvalidData` if there is such a link, and other I/O errors.
    pub async fn check_links(&self, folder: &Path, path: &Path) -> io::Result<()> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        self.inner
            .on_disk(move |folders| folders.writable_path(&folder, &path).map(drop))
            .await
    }

    /// Checks that no symbolic link would make Compose mount other folders than `project` names.
    ///
    /// # Errors
    ///
    /// A snapshot or a container has replaced one of the folders with a link.
    pub async fn check_mount_links(&self, project: &Project) -> io::Result<()> {
        check_volume_links(&self.inner.programs.folders, project).await?;

        let project = project.clone();
        self.inner
            .on_disk(move |folders| folders.check_mount_links(&project))
            .await
    }

    /// Overwrites a file, which keeps its inode and its owner, or creates one.
    ///
    /// # Errors
    ///
    /// I/O errors, also for a symbolic link. The file may be partly written.
    pub async fn write_path(&self, folder: &Path, path: &Path, bytes: Vec<u8>) -> io::Result<()> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        self.inner
            .on_disk(move |folders| folders.write_path(&folder, &path, &bytes))
            .await
    }
}
