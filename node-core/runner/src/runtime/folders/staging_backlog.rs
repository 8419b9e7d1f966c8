//! Pace at which a standby unpacks its copy.
//!
//! A takeover starts from the newest snapshot in the store, and the *staged* files only make that
//! start quick. Updating them after each snapshot would double the writes of the standby. They are
//! updated once a takeover would have more than a moment's work.

use std::io;

use covey_blobs::FileChange;
use covey_types::{ContentId, Name, agent::SnapshotFiles};

use super::{DataFolders, STAGED};

/// Backlog in bytes at which the files are staged. An SD card writes it in about five seconds.
const MAX_BACKLOG: u64 = 64 << 20;
/// Bytes that take as long to write as it takes to create or delete a file.
const FILE_COST: u64 = 32 << 10;

/// Estimate of the work that is left for a takeover.
#[derive(Clone, Copy, Debug)]
pub(super) struct StagingBacklog {
    /// Tree up to which `bytes` are counted.
    tree: ContentId,
    /// Cost of the files that were added and removed. A rename adds nothing to the store.
    bytes: u64,
    /// Counter of the store's new bytes at the last staging. They bound the changes within files,
    /// and since they are those of all agents, they also bound the work of a whole takeover.
    written_bytes: u64,
}

impl DataFolders {
    /// Does the same as [`Self::stage`], unless the staged files lack only small changes.
    pub(crate) fn stage_if_behind(&self, name: &Name, files: SnapshotFiles) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let tree = files.content;
        let written_bytes = self.content.written_bytes();

        let earlier = agent_entry.staging_backlog.lock().take();
        let backlog = earlier
            .filter(|_| self.files_parent(name).join(STAGED).is_dir())
            .and_then(|earlier| {
                let changes = self.content.diff(earlier.tree, tree).ok()?;
                let bytes = earlier.bytes + changes.iter().map(cost_of).sum::<u64>();
                Some(StagingBacklog { tree, bytes, ..earlier })
            })
            .filter(|it| it.bytes + (written_bytes - it.written_bytes) < MAX_BACKLOG);

        if backlog.is_none() {
            self.stage(name, files)?;
        }
        *agent_entry.staging_backlog.lock() =
            backlog.or(Some(StagingBacklog { tree, bytes: 0, written_bytes }));
        Ok(())
    }
}

fn cost_of(change: &FileChange) -> u64 {
    match change {
        FileChange::Added(file) => FILE_COST + file.size,
        FileChange::Removed(_) => FILE_COST,
        FileChange::Changed { .. } => 0,
    }
}
