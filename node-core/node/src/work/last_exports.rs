//! Last export of each agent by this node.
//!
//! An export copies a snapshot of an agent's data to a backup disk. That disk is often unplugged or
//! asleep, so the node remembers its exports in a file, from which it answers other members.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::volume;
use covey_types::{Name, Wall, agent::DataSetId, certificate::Role};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use crate::rpc::{NodeRpc, PeerQuery};

/// Name of the file in the node's data folder.
pub(crate) const FILE: &str = "last-exports.json";

/// Held while the file changes.
static WRITING: Mutex<()> = Mutex::new(());

/// Export that was written completely.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LastExport {
    pub(crate) set: DataSetId,
    /// Time of the exported snapshot.
    pub(crate) taken: Wall,
    /// Volumes and mounts in the export, as paths in the data folder.
    pub(crate) paths: BTreeSet<String>,
}

/// Asks a member for its last export of an agent.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LastExportQuery {
    pub(crate) agent: Name,
}

impl PeerQuery for LastExportQuery {
    const NAME: &'static str = "last_export";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Option<LastExport>;
}

/// Answers the queries of this module from `file`.
pub(crate) fn start(rpc: &NodeRpc, file: PathBuf) {
    rpc.register(move |_, query: LastExportQuery| {
        let file = file.clone();
        async move { spawn_blocking(move || read(&file).remove(&query.agent)).await.ok() }
    });
}

/// Records an export in `file`. Blocks.
pub(crate) fn remember(file: &Path, agent: Name, export: LastExport) -> io::Result<()> {
    let _writing = WRITING.lock();
    let mut exports = read(file);
    exports.insert(agent, export);
    volume::replace(file, &serde_json::to_vec(&exports)?)
}

/// Reads the exports by agent. A missing or damaged file counts as empty.
fn read(file: &Path) -> BTreeMap<Name, LastExport> {
    let bytes = fs::read(file).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::LastExportQuery>();
    }
}
