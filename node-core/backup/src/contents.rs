//! Contents of the snapshots that a backup writes: one for each agent or replica with files, and
//! one for the cluster.
//!
//! A snapshot names everything that it lacks. A *gap* is something that should be in it, and makes
//! it partial. Things that are *left out* are not meant to be in it, such as excluded files.

pub(crate) mod addresses;
mod agent;
mod cluster;
mod images;
mod primary;
pub(crate) mod recovery;
mod state;

use std::{
    collections::{BTreeMap, BTreeSet},
    io, iter,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::task::spawn_blocking;
use covey_restic::{Labels, RepositoryError, Snapshot, SourceEntry, Writer};

pub(crate) use self::{
    agent::{back_up_agent, instances},
    cluster::back_up_cluster,
};
use super::{
    layout,
    source::{Entries, LiveMount, SourceTree, join_parts},
};
use covey_node::base::requests::AskError;

/// Maximum number of unreadable files that are logged for a snapshot.
const MAX_LOGGED_FILES: usize = 20;
/// Maximum number of unreadable files that a gap names, because every member stores it.
const MAX_NAMED_FILES: usize = 3;

/// Published snapshot, with what it has and lacks.
#[derive(Debug)]
pub(crate) struct SavedSnapshot {
    pub(crate) snapshot: Snapshot,
    /// Sentences that say why the snapshot is partial; empty if it is complete.
    pub(crate) gaps: Vec<String>,
    pub(crate) left_out: Vec<String>,
    /// Sources of the mounts that are in the snapshot.
    pub(crate) mounts: BTreeSet<String>,
}

/// Reason why no snapshot was published. The earlier snapshots stay the latest ones.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ContentsError {
    #[error(transparent)]
    Repository(#[from] RepositoryError),
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Source(#[from] io::Error),
    #[error("the agent was removed")]
    Removed,
    #[error("its update may still be undone; back up again when the update has finished")]
    UnfinishedUpdate,
    #[error("no snapshot of its data is available: {reason}")]
    NoData { reason: String },
    #[error("no data is available that is newer than its last backup: {reason}")]
    NoNewerData { reason: String },
}

/// Parts of a snapshot that is about to be written.
#[derive(Default)]
struct Draft {
    /// Entries by the path at which they begin. No part lies inside another one, so the entries of
    /// all parts are in the order that the repository needs.
    parts: BTreeMap<PathBuf, Entries>,
    live_mounts: Vec<LiveMount>,
    /// Data folder, if it is read without a snapshot.
    live_data: Option<LiveMount>,
}

impl Draft {
    fn add_entries(&mut self, entries: impl IntoIterator<Item = SourceEntry>) {
        for entry in entries {
            self.parts.insert(entry.path.clone(), Box::new(iter::once(Ok(entry))));
        }
    }

    fn add_tree(&mut self, tree: &SourceTree, path: &str) {
        self.parts
            .insert(path.into(), tree.entries(Path::new(""), Path::new(path)));
    }

    fn add_live_mount(&mut self, mount: LiveMount, path: &str) {
        self.parts.insert(path.into(), mount.entries(Path::new(path)));
        self.live_mounts.push(mount);
    }

    fn add_live_data(&mut self, folder: LiveMount) {
        self.parts
            .insert(layout::DATA.into(), folder.entries(Path::new(layout::DATA)));
        self.live_data = Some(folder);
    }

    /// Writes and publishes the snapshot. `gaps` and `left_out` are those known in advance.
    async fn publish(
        self,
        writer: &Arc<Writer>,
        labels: Labels,
        mut gaps: Vec<String>,
        mut left_out: Vec<String>,
    ) -> Result<SavedSnapshot, ContentsError> {
        let writer = Arc::clone(writer);
        let work = spawn_blocking(move || {
            let entries = join_parts(self.parts, labels.data_time_ms);
            let mut staged = writer.stage(labels, entries)?;
            left_out.extend(
                self.live_mounts
                    .iter()
                    .chain(&self.live_data)
                    .flat_map(LiveMount::left_out),
            );

            let mut named = Vec::from_iter(self.live_data.iter().flat_map(LiveMount::unreadable));
            let mut unreadable =
                Vec::from_iter(self.live_mounts.iter().flat_map(LiveMount::unreadable));
            for file in &staged.omitted {
                match file.path.strip_prefix(layout::DATA) {
                    Ok(path) => named.push(format!("{}: {}", path.display(), file.reason)),
                    Err(_) => unreadable.push(format!("{}: {}", file.path.display(), file.reason)),
                }
            }

            // The problem of a failed snapshot names a file of the data folder to all members too.
            unreadable.extend(named.split_off(named.len().min(MAX_NAMED_FILES)));
            gaps.extend(named.iter().map(|cause| format!("Covey skipped {cause}.")));
            if !unreadable.is_empty() {
                gaps.push(unreadable_gap(writer.host(), &unreadable));
            }

            staged.labels.complete = gaps.is_empty();
            let snapshot = writer.publish(staged)?;
            Ok(SavedSnapshot { snapshot, gaps, left_out, mounts: BTreeSet::new() })
        });
        work.await.map_err(io::Error::other)?
    }
}

/// Logs why files could not be read, and returns a gap without their names. Gaps reach observers
/// and notifications, while the log needs the same role as a listing of files.
pub(super) fn unreadable_gap(computer: &str, causes: &[String]) -> String {
    // As warnings, the names of photos would be folded into one, because only their digits differ.
    for cause in causes.iter().take(MAX_LOGGED_FILES) {
        tracing::info!(%cause, total = causes.len(), "file is unreadable for the backup");
    }

    format!(
        "Covey couldn't read some files. To see which and why, open {computer} under Computers, \
         click \"Log\" and search for \"unreadable\", or run `covey node logs \"{computer}\" \
         --search unreadable`. If the log no longer has them, back up again."
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn gap_names_no_unreadable_file() {
        let gap = super::unreadable_gap(
            "attic",
            &["/srv/papers/divorce.pdf: permission denied".to_owned()],
        );

        assert!(!gap.contains("divorce") && gap.contains("covey node logs \"attic\""), "{gap}");
    }
}
