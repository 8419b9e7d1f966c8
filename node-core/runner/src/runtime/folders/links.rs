//! Symbolic links that lead out of a data folder, whose targets are in no snapshot.

use std::path::PathBuf;

use covey_types::{Name, agent::Catalog};

use super::DataFolders;

/// Number of links that a snapshot names. Snapshots are part of node records, which must stay small.
const MAX_LINKS: usize = 5;
/// Number of characters that are kept of the path of a link.
const MAX_PATH_LEN: usize = 80;

impl DataFolders {
    /// Names the links in the snapshots that this node has taken since `old_catalog`, after the disks
    /// that are mounted within places.
    pub(super) fn name_links(&self, name: &Name, old_catalog: &Catalog, catalog: &mut Catalog) {
        let agent_entry = self.agent_entry(name);
        let mut search = agent_entry.links.lock();
        let label = |path: &PathBuf| -> String {
            path.to_string_lossy()
                .replace(char::is_control, "?")
                .chars()
                .take(MAX_PATH_LEN)
                .collect()
        };

        for snapshot in catalog.snapshots.iter_mut().filter(|snapshot| snapshot.node == self.node) {
            if old_catalog.snapshots.iter().any(|old| old.change == snapshot.change) {
                continue;
            }
            match search.outward_links(&self.content, snapshot.files.content, &self.path(name)) {
                Ok(links) => {
                    let paths = [self.inner_mounts(name), links].concat();
                    snapshot.outward_links = paths.iter().take(MAX_LINKS).map(label).collect();
                }
                Err(error) => {
                    tracing::warn!(agent = %name, %error, "cannot list the links of a snapshot");
                }
            }
        }
    }
}
