//! Safe access to the paths in a compose file, which may lead through untrusted symbolic links.
//!
//! A container, a snapshot or another user can plant a link, such as `data/config -> /etc`, to make
//! the node read or write any file of the computer. The node therefore does not follow a link that
//! leads out of a *place*, a folder that holds a stack's data. A path is resolved once, and then
//! opened without following links, so a link that is planted after the check has no effect.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::PathProbe;
use covey_types::agent::Project;

use super::COUNT_NO_FILES;
use crate::runtime::folders::DataFolders;

/// User id of `root`.
const ROOT_UID: u32 = 0;

impl DataFolders {
    /// Reads a small file.
    pub(crate) fn read_path(&self, path: &Path) -> io::Result<Vec<u8>> {
        let target = self.resolve_path(path)?.path;
        self.with_proxy_fallback(|files| files.read(&target))
    }

    /// Writes a file that belongs to a stack, and creates missing parent folders. `folder` is the
    /// stack's folder.
    pub(crate) fn write_path(&self, folder: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let target = self.writable_path(folder, path)?;
        self.with_proxy_fallback(|files| {
            if let Some(parent) = target.parent() {
                files.create_folder(parent)?;
            }
            files.write(&target, bytes)
        })
    }

    /// Resolves `path` for writing. `folder` is the folder of the stack that the file belongs to.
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

    /// Checks that no link in a place has redirected one of the project's bind mounts since the
    /// compose file was applied.
    pub(crate) fn check_mount_links(&self, project: &Project) -> io::Result<()> {
        for (source, record) in &project.mounts {
            if !source.starts_with('/') {
                continue;
            }
            let Ok(probe) =
                self.with_proxy_fallback(|files| files.probe(source.as_ref(), COUNT_NO_FILES))
            else {
                continue;
            };

            // The path now leads elsewhere. `resolve_path` fails if a link in a place is the cause,
            // and any other cause is fine.
            let planned = Path::new(record.real_path.as_ref().unwrap_or(source));
            if probe.path != planned {
                self.resolve_path(source.as_ref())?;
            }
        }
        Ok(())
    }

    /// Resolves the links in `path`. Fails if one of them leads out of a place that any stack can
    /// write to, or could write to in the past.
    pub(crate) fn resolve_path(&self, path: &Path) -> io::Result<PathProbe> {
        let probe = self.with_proxy_fallback(|files| files.probe(path, COUNT_NO_FILES))?;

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
        "{link} points to {}, and Covey doesn't follow it; use the real path",
        target.display()
    );
    io::Error::new(ErrorKind::InvalidData, text)
}
