//! Paths from a compose text, in which containers, snapshots and other users may have put links.
//!
//! A path is resolved once, and then opened without following links, so a later swap leads nowhere.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::PathProbe;
use covey_types::agent::Project;

use crate::runtime::folders::DataFolders;

impl DataFolders {
    /// Reads a small file.
    pub(crate) fn read_path(&self, path: &Path) -> io::Result<Vec<u8>> {
        let target = self.resolve_path(path)?.path;
        self.reach(|files| files.read(&target))
    }

    /// Overwrites a file, or creates it with its folders.
    pub(crate) fn write_path(&self, folder: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let target = self.writable_path(folder, path)?;
        self.reach(|files| {
            target.parent().map_or(Ok(()), |parent| files.create_folder(parent))?;
            files.write(&target, bytes)
        })
    }

    /// Resolves the path of a file of the stack in `folder`. Only links on the way to that folder
    /// are followed, and those of a user must lead to that user's files.
    pub(crate) fn writable_path(&self, folder: &Path, path: &Path) -> io::Result<PathBuf> {
        let (folder, probe) = (self.resolve_path(folder)?, self.resolve_path(path)?);

        let is_trusted = |link: &(PathBuf, u32)| {
            folder.links.contains(link) && [0, probe.owner].contains(&link.1)
        };
        if probe.links.iter().all(is_trusted) {
            return Ok(probe.path);
        }
        Err(refusal("a link", &probe.path))
    }

    /// Checks that no link in a place has redirected a bind mount of `project` since its plan.
    pub(crate) fn check_mount_links(&self, project: &Project) -> io::Result<()> {
        for (source, record) in project.mounts.iter().filter(|(it, _)| it.starts_with('/')) {
            let Ok(probe) = self.reach(|files| files.probe(source.as_ref(), 0)) else { continue };
            if probe.path != Path::new(record.real_path.as_ref().unwrap_or(source)) {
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
