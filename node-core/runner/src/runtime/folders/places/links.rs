//! Paths from a compose file, in which containers, snapshots and other users may have put links.
//!
//! Such a link could make the node read or write any file of the computer. The node therefore does
//! not follow a link that leads out of a *place*, a folder that holds the data of a stack. A path
//! is resolved once, and then opened without following links, so a later swap leads nowhere.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::PathProbe;
use covey_types::agent::Project;

use crate::runtime::folders::DataFolders;

/// User id of `root`.
const ROOT_UID: u32 = 0;

impl DataFolders {
    /// Reads a small file.
    pub(crate) fn read_path(&self, path: &Path) -> io::Result<Vec<u8>> {
        let target = self.resolve_path(path)?.path;
        self.reach(|files| files.read(&target))
    }

    /// Overwrites a file of the stack in `folder`, or creates it with its parent folders.
    pub(crate) fn write_path(&self, folder: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let target = self.writable_path(folder, path)?;
        self.reach(|files| {
            if let Some(parent) = target.parent() {
                files.create_folder(parent)?;
            }
            files.write(&target, bytes)
        })
    }

    /// Resolves the path of a file of the stack in `folder`.
    ///
    /// Only links on the way to that folder are followed. A link of a user other than `root` must
    /// also lead to that user's own files.
    pub(crate) fn writable_path(&self, folder: &Path, path: &Path) -> io::Result<PathBuf> {
        let folder_links = self.resolve_path(folder)?.links;
        let probe = self.resolve_path(path)?;

        for link in &probe.links {
            let (_, owner) = link;
            let has_trusted_owner = *owner == ROOT_UID || *owner == probe.owner;
            if !has_trusted_owner || !folder_links.contains(link) {
                return Err(refusal("a link", &probe.path));
            }
        }

        Ok(probe.path)
    }

    /// Checks that no link in a place has redirected a bind mount of `project` since its plan.
    pub(crate) fn check_mount_links(&self, project: &Project) -> io::Result<()> {
        for (source, record) in &project.mounts {
            if !source.starts_with('/') {
                continue;
            }
            let Ok(probe) = self.reach(|files| files.probe(source.as_ref(), 0)) else { continue };

            // A changed path is refused only if a link in a place has caused the change.
            let planned = Path::new(record.real_path.as_ref().unwrap_or(source));
            if probe.path != planned {
                self.resolve_path(source.as_ref())?;
            }
        }
        Ok(())
    }

    /// Describes `path`; fails if a link leads out of a place that is, or was, writable.
    pub(crate) fn resolve_path(&self, path: &Path) -> io::Result<PathProbe> {
        let probe = self.reach(|files| files.probe(path, 0))?;

        for (name, _) in self.catalogs() {
            let record = self.place_record(&name).unwrap_or_default();

            for grant in record.active.values().chain(record.dormant.values()) {
                let is_written = grant.may_fill || !grant.permitted.is_empty();
                let has_link = probe.links.iter().any(|(link, _)| {
                    link.parent().is_some_and(|folder| folder.starts_with(&grant.path))
                });

                if is_written && has_link && !probe.path.starts_with(&grant.path) {
                    return Err(refusal("a link in the data of a stack", &probe.path));
                }
            }
        }

        Ok(probe)
    }
}

fn refusal(link: &str, target: &Path) -> io::Error {
    let text = format!(
        "{link} leads to {}, and Covey doesn't follow it; use the real path",
        target.display()
    );
    io::Error::new(ErrorKind::InvalidData, text)
}
