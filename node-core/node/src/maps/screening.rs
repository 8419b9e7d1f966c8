//! Check of the files that a job returned.
//!
//! The node that ran the job chose these files, and may lie. They are therefore unpacked into a
//! staging folder first, and `download` leaves out every entry that this module refuses.

use std::{
    collections::BTreeMap,
    io,
    path::{Component, Path, PathBuf},
};

use cap_std::{ambient_authority, fs::Dir};
use glob::Pattern;

use super::FetchPattern;
use crate::jobs::matches_fetch;

/// Entries that must not be delivered, by their paths in the staging folder, each with the reason.
pub(super) type RefusedFiles = BTreeMap<PathBuf, &'static str>;

/// State of a walk through a staging folder. All paths are relative to that folder.
struct Screening {
    staged: Dir,
    patterns: Vec<Pattern>,
    refused: RefusedFiles,
}

/// Returns the entries of `staging_folder` that match no pattern, and the links that lead to
/// anything but a requested file of the same job.
pub(super) fn screen(staging_folder: &Path, patterns: &[FetchPattern]) -> io::Result<RefusedFiles> {
    let staged = Dir::open_ambient_dir(staging_folder, ambient_authority())?;
    let patterns = patterns
        .iter()
        .filter_map(|fetch| Pattern::new(&fetch.pattern).ok())
        .collect();

    let mut screening = Screening { staged, patterns, refused: RefusedFiles::new() };
    let top_level = Path::new("");
    screening.check_folder(top_level)?;

    let refused = screening
        .refused
        .into_iter()
        .map(|(path, reason)| (staging_folder.join(path), reason))
        .collect();
    Ok(refused)
}

impl Screening {
    /// Checks the entries of a folder; returns `true` if any is accepted.
    fn check_folder(&mut self, folder: &Path) -> io::Result<bool> {
        let mut has_accepted = false;
        let entries = self.staged.read_dir(Path::new(".").join(folder))?;

        for entry in entries.collect::<io::Result<Vec<_>>>()? {
            let path = folder.join(entry.file_name());
            let metadata = entry.metadata()?;

            // A folder that matches no pattern is still needed if it contains a requested file.
            let leads_to_results = metadata.is_dir() && self.check_folder(&path)?;
            if !leads_to_results && !self.is_requested(&path) {
                self.refused.insert(path, "it was not requested");
            } else if metadata.is_symlink() && !self.is_link_to_result(&path) {
                self.refused
                    .insert(path, "it is a link that leads out of the results");
            } else if metadata.is_file() && is_setuid_or_setgid(&metadata) {
                self.refused.insert(path, "it would run with the rights of its owner");
            } else {
                has_accepted = true;
            }
        }

        Ok(has_accepted)
    }

    /// Returns `true` if a pattern matches `path`, or a folder above it.
    fn is_requested(&self, path: &Path) -> bool {
        path.ancestors()
            .filter(|ancestor| !ancestor.as_os_str().is_empty())
            .any(|ancestor| matches_fetch(&self.patterns, ancestor))
    }

    /// Whether `link` points to a requested file of the same job. Any other link could point to a
    /// private file on this computer, which would leak if the link were later sent to another job.
    fn is_link_to_result(&self, link: &Path) -> bool {
        let Ok(target) = self.staged.read_link_contents(link) else {
            return false;
        };

        let mut resolved = link.parent().map(Path::to_owned).unwrap_or_default();
        let mut has_descended = false;
        for part in target.components() {
            match part {
                Component::CurDir => {}
                Component::Normal(name) => {
                    resolved.push(name);
                    has_descended = true;
                }
                // `..` is allowed only at the start. In `a/..`, `a` may itself be a link, so the
                // path could lead anywhere.
                Component::ParentDir if !has_descended => {
                    let has_parent = resolved.pop();
                    if !has_parent {
                        return false;
                    }
                }
                Component::ParentDir | Component::RootDir | Component::Prefix(_) => return false,
            }
        }

        self.is_requested(&resolved) && self.staged.exists(link)
    }
}

/// Returns `true` for a file with the set-user-ID or set-group-ID bit.
#[cfg(unix)]
fn is_setuid_or_setgid(file: &cap_std::fs::Metadata) -> bool {
    cap_std::fs::MetadataExt::mode(file) & 0o6000 != 0
}

#[cfg(not(unix))]
fn is_setuid_or_setgid(_: &cap_std::fs::Metadata) -> bool {
    false
}
