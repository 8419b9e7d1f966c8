//! Sources from which this computer mounts the data of a project.
//!
//! Data lies either in the node's own data folder for the agent, or *in place*: in the user's
//! original folder or volume. That folder or volume is called a *place*, and the node needs a
//! permission, a *grant*, to use it. A snapshot from another computer can put symbolic links into
//! either location, so the sources are checked before the engine mounts them.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::PathKind;
use covey_types::{
    Name,
    agent::{Mount, Project, SharedFolder},
};

use crate::runtime::folders::{DataFolders, PlaceGrant};

/// Checked sources of the data mounts of a project.
#[derive(Debug)]
pub(super) struct MountSources {
    /// The node's own data folder for the agent.
    pub(super) folder: PathBuf,
    /// Path or engine volume of each source that lies in place, or in the data of another stack.
    in_place: BTreeMap<String, String>,
}

impl MountSources {
    /// Returns the sources of a project whose data is all in `folder`.
    pub(super) fn in_folder(folder: PathBuf) -> Self {
        Self { folder, in_place: BTreeMap::new() }
    }

    /// Finds and checks the source of each mount of `project`. Blocks.
    ///
    /// # Errors
    ///
    /// A source is missing, and the engine would silently create an empty one. Or its path has a
    /// symbolic link, with which a snapshot could make the container mount any folder.
    pub(super) fn find(folders: &DataFolders, agent: &Name, project: &Project) -> io::Result<Self> {
        let mut sources = Self::in_folder(folders.path(agent));
        let grants = folders.grants(agent)?;
        // The places are opened only to check that they are usable.
        folders.places(agent)?;

        for source in project.mount_sources() {
            // At home, the mount itself leads to the owner's files.
            if let Some(owner) = project.mounts.get(source).and_then(|it| it.owner.as_ref())
                && project.home != Some(folders.node())
            {
                sources
                    .in_place
                    .insert(source.to_owned(), shared_path(folders, owner, source)?);
                continue;
            }

            // Mounts can nest. If `/srv/app` is data, the source `/srv/app/logs` has that root,
            // and the rest `/logs`. The `key` is the root's path within a snapshot.
            let (root, rest) = project.data_root_of(source);
            let Some(key) = project.data_path(root) else {
                check_non_data_source(folders, project, source)?;
                continue;
            };

            if let Some(grant) = grants.iter().find(|grant| grant.data_path == key) {
                let path = format!("{}{rest}", grant.path.display());
                // Only the check for links matters here, not the kind of the file.
                kind_without_links(folders, path.as_ref(), source)?;
                sources
                    .in_place
                    .insert(source.to_owned(), grant.volume.clone().unwrap_or(path));
            } else if root.starts_with('/') || project.external_volumes.contains(root) {
                // The place is on another computer; here the data lies in the data folder.
                let root_path = fs::canonicalize(&sources.folder)?.join(key);
                let path = format!("{}{rest}", root_path.display());
                kind_without_links(folders, path.as_ref(), source)?;

                if kind_without_links(folders, &root_path, source)? == PathKind::Missing {
                    return Err(io::Error::other(format!(
                        "no snapshot has {root} yet. Apply the compose file on the computer that has it"
                    )));
                }
            }
        }

        Ok(sources)
    }

    /// Returns `true` if the files of a source are not in the node's own folder.
    pub(super) fn is_in_place(&self, source: &str) -> bool {
        self.in_place.contains_key(source)
    }

    /// Converts a mount of a service to an entry of the engine's `Binds`.
    pub(super) fn bind(&self, project: &Project, text: &str) -> String {
        let Mount { source, target, is_read_only } = Mount::parse(text);
        let rest = text.strip_prefix(source).unwrap_or_default();

        match (self.in_place.get(source), project.data_path(source)) {
            (Some(place), _) => format!("{place}{rest}"),
            (None, None) => format!("{}{rest}", project.engine_source(source)),
            // The option `z` lets all services access the folder under SELinux.
            (None, Some(path)) => {
                let access = if is_read_only { "ro" } else { "rw" };
                format!("{}:{target}:{access},z", self.folder.join(path).display())
            }
        }
    }
}

/// Returns the path of a shared folder in the node's own folder for its owner.
fn shared_path(folders: &DataFolders, owner: &SharedFolder, source: &str) -> io::Result<String> {
    let SharedFolder { stack, data_path } = owner;
    let missing = || io::Error::other(format!("{stack} has no copy of {source} on this computer"));

    let folder = fs::canonicalize(folders.path(stack)).map_err(|_no_folder| missing())?;
    let path = folder.join(data_path);
    if kind_without_links(folders, &path, source)? == PathKind::Missing {
        return Err(missing());
    }

    Ok(path.display().to_string())
}

/// Checks that a mount outside the project's data still resolves to the same path as when the
/// compose file was applied.
///
/// This matters only if its path passes through a writable place of some stack, because a snapshot
/// can put links there.
fn check_non_data_source(folders: &DataFolders, project: &Project, source: &str) -> io::Result<()> {
    let mut writable_grants: Vec<PlaceGrant> = Vec::new();
    for (agent, _) in folders.catalogs() {
        if let Ok(grants) = folders.grants(&agent) {
            writable_grants.extend(grants.into_iter().filter(PlaceGrant::is_writable));
        }
    }

    let path = Path::new(source);
    if !path.is_absolute() {
        return Ok(());
    }

    let real_path = project
        .mounts
        .get(source)
        .and_then(|record| record.real_path.as_deref());
    let planned = Path::new(real_path.unwrap_or(source));
    let passes_writable_place = path.ancestors().chain(planned.ancestors()).any(|folder| {
        let key = project.data_path(&folder.to_string_lossy());
        writable_grants
            .iter()
            .any(|grant| grant.path == folder || key.as_ref() == Some(&grant.data_path))
    });
    if !passes_writable_place {
        return Ok(());
    }

    let max_files = 0;
    let resolved = folders
        .with_proxy_fallback(|files| files.probe(path, max_files))?
        .path;
    if resolved == planned {
        return Ok(());
    }

    Err(io::Error::other(format!(
        "the mount of {source} now points to {}, and Covey doesn't follow new links. Restore an \
         earlier snapshot, or write the new path into the compose file and apply it",
        resolved.display()
    )))
}

/// Returns the kind of the file at `path`. Fails if the path leads through a symbolic link.
fn kind_without_links(folders: &DataFolders, path: &Path, source: &str) -> io::Result<PathKind> {
    let max_files = 0;
    let probe = folders.with_proxy_fallback(|files| files.probe(path, max_files))?;
    if probe.path == path {
        return Ok(probe.kind);
    }

    Err(io::Error::other(format!(
        "its data has a link in place of {source}, which Covey doesn't follow. Restore an earlier \
         snapshot"
    )))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::symlink;

    use covey_blobs::ContentStore;
    use covey_os::clock;
    use covey_types::{
        NodeId,
        agent::{DataSetId, DataStart},
    };
    use serde_json::json;

    use super::*;

    const NODE: NodeId = NodeId([1; 32]);

    #[test]
    fn standby_mounts_no_link_and_no_missing_folder() {
        let services = json!({ "a": { "volumes": ["/srv/app:/app", "/srv/app/sub/db:/db"] } });
        let mounts = json!({ "/srv/app": {}, "/srv/app/sub/db": {} });
        let project = json!({ "services": services, "mounts": mounts });
        let project: Project = serde_json::from_value(project).unwrap();
        let name = Name::new("wiki").unwrap();

        let home = tempfile::tempdir().unwrap();
        let folders = folders_in(home.path());
        let find = || MountSources::find(&folders, &name, &project).map_err(|it| it.to_string());

        let inner = folders
            .path(&name)
            .join(project.data_path("/srv/app/sub/db").unwrap());
        fs::create_dir_all(&inner).unwrap();
        find().unwrap();

        for path in inner.ancestors().take(4) {
            fs::remove_dir(path).unwrap();
            symlink("/etc", path).unwrap();
            assert!(find().unwrap_err().contains("a link"), "{path:?}");
            fs::remove_file(path).unwrap();
        }
        assert!(find().unwrap_err().contains("no snapshot"));
    }

    #[test]
    fn other_mount_within_a_place_follows_only_its_planned_link() {
        let home = tempfile::tempdir().unwrap();
        let root = home.path().canonicalize().unwrap();
        let [app, media, disk] =
            ["app", "app/media", "disk"].map(|path| root.join(path).display().to_string());
        let volumes = [format!("{app}:/app"), format!("{media}:/media")];
        let mounts = json!({ &app: {}, &media: { "class": "stays_here", "real_path": disk } });
        let project = json!({ "services": { "a": { "volumes": volumes } }, "mounts": mounts });
        let project = Project { home: Some(NODE), ..serde_json::from_value(project).unwrap() };

        let (folders, name) = (folders_in(&root), Name::new("wiki").unwrap());
        folders.grant(&name, &project, &BTreeMap::new()).unwrap();
        folders
            .open(&name, &DataStart::empty(DataSetId(1)), &[], Some(&project))
            .unwrap();
        let find = || MountSources::find(&folders, &name, &project).map_err(|it| it.to_string());

        symlink(&disk, &media).unwrap();
        find().unwrap();
        fs::remove_file(&media).unwrap();
        symlink("/etc", &media).unwrap();
        assert!(find().unwrap_err().contains("new links"));
    }

    fn folders_in(home: &Path) -> DataFolders {
        let store = ContentStore::open(home.join("store"), 0).unwrap();
        DataFolders::new(NODE, clock::wall, &home.join("data"), store, None, |_| Ok(()))
    }
}
