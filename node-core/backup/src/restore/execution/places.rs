//! Writes the files of a restore that belong outside Covey's own folder.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

use covey_import::StackSources;
use covey_node::NodeHandle;
use covey_runner::{ComposeEngine, PathKind};
use covey_types::agent::{Project, Runtime, path_within};

use super::RestoreExecution;
use crate::{
    BackupError,
    restore::{
        destinations::{Destination, is_volume, locate, normalized, overlap},
        random_id, refused,
        selection::SelectedAgent,
    },
};

impl RestoreExecution {
    /// Writes the mounts of an agent, and those of other agents that overlap them. Returns the
    /// agent's own.
    pub(super) async fn write_mounts(
        &mut self,
        agent: &SelectedAgent,
    ) -> Result<Vec<String>, BackupError> {
        let spec = &agent.saved.spec;
        let all = &self.plan.destinations.all;
        let own: Vec<String> = all
            .iter()
            .filter(|it| it.agent == spec.name && it.files().is_some())
            .map(|it| it.to.clone())
            .collect();

        // A mount around the compose files goes first, because it needs an empty folder.
        let mut used = own.clone();
        used.extend(agent.text_files().into_keys().map(|path| normalized(&path)));
        if let Runtime::Project(project) = &spec.runtime {
            let shared = spec.backup_mount_choices();
            used.extend(shared.iter().map(|source| project.engine_source(source).to_owned()));
        }

        let mut mounts = all.clone();
        mounts.retain(|it| {
            it.files().is_some()
                && !it.is_present
                && !all.iter().any(|outer| it.is_covered_by(outer))
        });
        for mount in &mounts {
            if self.written.contains(&mount.to) || !used.iter().any(|path| overlap(path, &mount.to))
            {
                continue;
            }

            // A mount within this one comes from its own backup, which may be a consistent one.
            let inner = mounts
                .iter()
                .filter_map(|it| path_within(&it.to, &mount.to)?.strip_prefix('/'))
                .map(PathBuf::from)
                .collect();
            self.write_mount(mount, inner).await?;
            self.written.insert(mount.to.clone());
        }
        Ok(own)
    }

    async fn write_mount(
        &mut self,
        mount: &Destination,
        left_out: Vec<PathBuf>,
    ) -> Result<(), BackupError> {
        let Some(saved) = mount.files() else { return Ok(()) };
        let node = &self.transfer.node;
        self.journal.written.insert(mount.to.clone(), None);
        self.journal.save(node).await?;

        let files = self.transfer.files(&saved.snapshot, &saved.path);
        let files =
            files.filtered(move |path| !left_out.iter().any(|inner| path.starts_with(inner)));
        let result = match prepare_place(node, &mount.to, &self.written).await {
            Ok(path) => files.restore_mount(node, &path).await,
            Err(error) => Err(error),
        };

        if result.is_ok() {
            self.journal.discarded.remove(&mount.to);
            self.journal
                .written
                .insert(mount.to.clone(), Some(saved.snapshot.id.clone()));
        } else if result
            .as_ref()
            .is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists)
        {
            self.journal.written.remove(&mount.to);
        }
        self.journal.save(node).await?;
        result.map_err(refused)
    }

    /// Writes the compose and environment files that are missing, or that an earlier restore has
    /// left with another text. Returns the paths of all.
    pub(super) async fn write_texts(
        &mut self,
        agent: &SelectedAgent,
    ) -> Result<Vec<String>, BackupError> {
        let node = &self.transfer.node;
        let host = node.host();
        let name = &agent.saved.spec.name;

        let mut paths = Vec::new();
        for (file, text) in agent.text_files() {
            let path = normalized(&file);
            paths.push(path.clone());
            let probe = host.probe_path(Path::new(&path), 0).await.map_err(refused)?;
            if probe.kind != PathKind::Missing {
                let is_own = file.ends_with(StackSources::RESTORE_OVERRIDE)
                    || self.journal.written.get(&path) == Some(&None);
                if !is_own {
                    continue;
                }

                self.journal.add_path(name, &path);
                let former = host.read_path(Path::new(&path)).await.map_err(refused)?;
                if former == text.as_bytes() {
                    continue;
                }
                Box::pin(refuse_link(node, Path::new(&path))).await.map_err(refused)?;

                // A person may have edited the file since.
                let copy = format!("{path}.before-{}", random_id()?);
                self.journal.add_path(name, &copy);
                write_file(node, &copy, former, &self.written).await?;
            }

            self.journal.add_path(name, &path);
            self.journal.written.insert(path.clone(), None);
            self.journal.save(node).await?;
            write_file(node, &path, text.into_bytes(), &self.written).await?;
        }
        Ok(paths)
    }
}

/// Fails if `file` is a link, which a container may have planted to get a copy of any other file.
async fn refuse_link(node: &NodeHandle, file: &Path) -> io::Result<()> {
    let host = node.host();
    let folder = host.probe_path(file.parent().unwrap_or(file), 0).await?.path;
    let place = folder.join(file.file_name().unwrap_or_default());
    host.check_links(&folder, &place).await
}

/// Writes a file, which is private if it is new: any text may contain a password.
async fn write_file(
    node: &NodeHandle,
    path: &str,
    bytes: Vec<u8>,
    restored: &BTreeSet<String>,
) -> Result<(), BackupError> {
    let place = prepare_place(node, path, restored).await.map_err(refused)?;
    let result = node
        .host()
        .write_path(place.parent().unwrap_or(&place), &place, bytes)
        .await;
    result.map_err(|error| refused(format!("{path}: {error}")))
}

/// Creates a volume, or the folders above a path, and returns the place without links. A link
/// within the `restored` folders comes from the backup, and could lead anywhere.
async fn prepare_place(
    node: &NodeHandle,
    to: &str,
    restored: &BTreeSet<String>,
) -> io::Result<PathBuf> {
    if is_volume(to) {
        ComposeEngine::find()
            .await?
            .create_volume(&Project::default(), to)
            .await?;
    }
    let place = node.host().probe_path(&locate(to).await?, 0).await?.path;

    for outer in restored {
        if path_within(to, outer).is_some()
            && !place.starts_with(node.host().probe_path(Path::new(outer), 0).await?.path)
        {
            return Err(io::Error::other(format!("a link in {outer} leads out of that folder")));
        }
    }

    // The user should own these folders. Where the user may not create them, the engine does.
    if let Some(parent) = place.parent()
        && let Err(error) = tokio::fs::create_dir_all(parent).await
        && error.kind() != io::ErrorKind::PermissionDenied
    {
        return Err(error);
    }
    Ok(place)
}
