//! Finds the symbolic links of a tree behind which there may be data that the tree lacks.
//!
//! Only the text of a link decides. Its target may be on a disk that is absent, or that hangs.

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

/// Folders of installed software, to which virtual environments and the like have links.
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

/// Search for links that lead out of one folder. Reads only the leaves that its last tree lacked.
#[derive(Debug, Default)]
pub struct LinkSearch(BTreeMap<ObjectId, Vec<PathBuf>>);

impl LinkSearch {
    /// Returns the paths of the links in `tree` that lead out of `folder`, the absolute path of its
    /// files. Links to programs, sockets and the system are left out.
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
        let outward_link = |entry: Entry| {
            let EntryKind::Link { target } = entry.kind else { return None };
            let parent = folder.join(entry.path.parent().to_path());
            let target = normalize(&parent.join(system_name(&target.0)));
            let is_inside =
                target.starts_with(normalize(folder)) || target.starts_with(&real_folder);
            (!is_inside && may_be_data(&target)).then(|| entry.path.to_path())
        };

        let mut known = mem::take(&mut self.0);
        let mut paths = Vec::new();
        for leaf in store.leaves(&store.root(tree)?)? {
            let links = if let Some(links) = known.remove(&leaf.id) {
                links
            } else {
                let entries = store.entries(&leaf)?.ok_or(ContentError::Missing(tree))?;
                entries.into_iter().filter_map(outward_link).collect()
            };
            paths.extend_from_slice(&links);
            self.0.insert(leaf.id, links);
        }
        Ok(paths)
    }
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
