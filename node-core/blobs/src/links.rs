//! Finds symbolic links that point out of a data folder, to data that its snapshots miss.
//!
//! A snapshot stores a link, but not the files that it leads to. We look only at the link's target
//! path, and never open it, because it may be on a disk that is unplugged or hangs.

use std::{
    collections::BTreeMap,
    mem,
    path::{Component, Path, PathBuf},
};

use covey_types::{ContentId, agent::may_hold_data, content::ObjectId};

use crate::{
    ContentError, ContentStore,
    page::{Entry, EntryKind},
    path::system_name,
};

/// Folders of installed software. Links into them, as in a Python virtual environment, are no sign
/// of missed data.
const SOFTWARE_FOLDERS: [&str; 8] = [
    "/etc/ssl",
    "/lib",
    "/lib64",
    "/nix/store",
    "/usr/include",
    "/usr/lib",
    "/usr/lib64",
    "/usr/share",
];

/// Search for links that lead out of one folder. It caches the result for each leaf (a page of the
/// tree's file list), so that searching the next snapshot reads only the leaves that have changed.
#[derive(Debug, Default)]
pub struct LinkSearch {
    links_by_leaf: BTreeMap<ObjectId, Vec<PathBuf>>,
}

impl LinkSearch {
    /// Returns the paths of the links that lead out of `folder`, according to its snapshot `tree`.
    /// `folder` must be absolute. Links to programs, sockets and system files are left out.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn outward_links(
        &mut self,
        store: &ContentStore,
        tree: ContentId,
        folder: &Path,
    ) -> Result<Vec<PathBuf>, ContentError> {
        let _guard = store.guard();
        let real_folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());

        // The cache is rebuilt, which drops the leaves that this tree no longer has.
        let mut known = mem::take(&mut self.links_by_leaf);
        let mut paths = Vec::new();
        for leaf in store.leaves(&store.root(tree)?)? {
            let links = if let Some(links) = known.remove(&leaf.id) {
                links
            } else {
                let entries = store.entries(&leaf)?.ok_or(ContentError::Missing(tree))?;
                entries
                    .iter()
                    .filter(|entry| is_outward_link(entry, folder, &real_folder))
                    .map(|entry| entry.path.to_path())
                    .collect()
            };

            paths.extend_from_slice(&links);
            self.links_by_leaf.insert(leaf.id, links);
        }

        Ok(paths)
    }
}

/// Returns `true` if `entry` is a link to possible data outside of `folder`, whose canonical path
/// is `real_folder`.
fn is_outward_link(entry: &Entry, folder: &Path, real_folder: &Path) -> bool {
    let EntryKind::Link { target } = &entry.kind else {
        return false;
    };

    let parent = folder.join(entry.path.parent().to_path());
    let destination = normalize(&parent.join(system_name(&target.0)));
    let is_inside =
        destination.starts_with(normalize(folder)) || destination.starts_with(real_folder);

    !is_inside && may_be_data(&destination)
}

fn may_be_data(target: &Path) -> bool {
    let is_software = SOFTWARE_FOLDERS.iter().any(|folder| target.starts_with(folder))
        || target.parent().is_some_and(|parent| parent.ends_with("bin"));
    !is_software && may_hold_data(&target.to_string_lossy())
}

/// Resolves each `..` of an absolute path, without reading the disk.
fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(component);
        }
    }

    normal
}
