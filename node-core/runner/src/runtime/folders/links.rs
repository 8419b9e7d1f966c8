//! Symbolic links that lead out of a data folder, whose targets are in no snapshot.
//!
//! A snapshot stores a link as a link, so the files behind it do not follow the agent. Each new
//! snapshot names a few such links, so that people can be told what is unprotected.

use std::path::Path;

use covey_types::{Name, agent::Catalog};

use super::DataFolders;

/// Maximum number of links listed per snapshot. The list is sent to other nodes as a part of this
/// node's record, which must stay small.
const MAX_LINKS: usize = 5;
/// Number of characters that are kept of the path of a link.
const MAX_PATH_LEN: usize = 80;

impl DataFolders {
    /// Fills in `outward_links` for each snapshot that this node has taken since `old_catalog`.
    ///
    /// A disk that is mounted inside one of a stack's folders is left out of snapshots too. Such
    /// mount points are listed first.
    pub(super) fn name_links(&self, name: &Name, old_catalog: &Catalog, catalog: &mut Catalog) {
        let agent_entry = self.agent_entry(name);
        let mut search = agent_entry.links.lock();

        for snapshot in catalog
            .snapshots
            .iter_mut()
            .filter(|snapshot| snapshot.node == self.node)
        {
            if old_catalog.snapshots.iter().any(|old| old.change == snapshot.change) {
                continue;
            }

            match search.outward_links(&self.content, snapshot.files.content, &self.path(name)) {
                Ok(links) => {
                    let paths = [self.inner_mounts(name), links].concat();
                    snapshot.outward_links =
                        paths.iter().take(MAX_LINKS).map(|path| short_label(path)).collect();
                }
                Err(error) => {
                    tracing::warn!(agent = %name, %error, "cannot list the links of a snapshot");
                }
            }
        }
    }
}

/// Returns a short and printable form of a path.
fn short_label(path: &Path) -> String {
    path.to_string_lossy()
        .replace(char::is_control, "?")
        .chars()
        .take(MAX_PATH_LEN)
        .collect()
}
