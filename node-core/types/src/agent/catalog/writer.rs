//! Choice of the writer under which a node records its snapshots.
//!
//! A *writer* is a random number that stands for one unbranched line of snapshots in a version
//! vector. The node therefore takes a new writer whenever it may have gone back in time.
//!
//! A virtual machine can be reverted together with its memory, so that the node does not start
//! again. It then sees its clock jump, or a later snapshot of its own writer on another member.

use super::{Capture, Catalog};
use crate::agent::{
    Amendment, Change, Confirmation, DataSnapshot, SideRecord, SnapshotCause, Version,
};

impl Catalog {
    /// Longest time between two snapshots that counts as work, in seconds. Neither an idle week nor
    /// a jump of the clock thus weighs much in a conflict.
    const MAX_WORK_STEP_S: u64 = 15 * 60;
    /// Smallest step of the clock that ends a writer, in milliseconds. A revert takes longer.
    const MIN_CLOCK_JUMP_MS: u64 = 5_000;

    /// Returns the change that `capture` adds to `base`, and records it as the latest one.
    pub(super) fn next_change(
        &mut self,
        base: &Version,
        parent: Option<&DataSnapshot>,
        capture: &Capture,
    ) -> Change {
        if self.boot_time.0.abs_diff(capture.boot_time.0) >= Self::MIN_CLOCK_JUMP_MS {
            self.last_change = None;
        }

        // The last writer id is reused only if `base` contains its last change. Otherwise the new
        // version vector would claim to contain an abandoned snapshot.
        let writer = match self.last_change {
            Some(last) if base.contains(last) => last.writer,
            _ => capture.writer,
        };
        let count = base.position().saturating_add(self.work_since(parent, capture));
        let change = Change { writer, count };

        self.last_change = Some(change);
        self.boot_time = capture.boot_time;
        change
    }

    /// Repeats the latest snapshot of this node under a new writer, if `other` has a later change
    /// of the present writer. That snapshot would otherwise be mistaken for an ancestor of `other`.
    pub(super) fn branch_if_reverted(&mut self, other: &Version) {
        let Some(last) = self.last_change else { return };
        let next_count = last.count.saturating_add(1);
        if !other.contains(Change { writer: last.writer, count: next_count }) {
            return;
        }

        self.last_change = None;
        let Some(own) = self.snapshots.iter().rfind(|own| own.change == last).cloned() else {
            return;
        };

        // The new writer also depends on the files, so that two reverts to the same state differ.
        let files_hash = own.files.content.0.first_chunk().copied().unwrap_or_default();
        let writer = u64::from_be_bytes(own.id().0) ^ u64::from_be_bytes(files_hash);
        let change = Change { writer, count: next_count };
        let version = own.version.with(change);

        if let Some(folder) = &mut self.folder
            && folder.version == own.version
        {
            folder.version = version.clone();
            folder.amendment = Amendment::default();
            folder.confirmation = Confirmation::Provisional;
        }

        self.snapshots.push(DataSnapshot {
            version,
            change,
            parent: Some(own.id()),
            precedence: SideRecord { is_provisional: true, ..own.precedence },
            before_update: None,
            amendment: Amendment::default(),
            ..own
        });
    }

    /// Returns the seconds for which a program has worked between `parent` and `capture`; at
    /// least one.
    fn work_since(&self, parent: Option<&DataSnapshot>, capture: &Capture) -> u64 {
        use SnapshotCause::{Killed, Running, Stopped};

        let Some(parent) = parent else { return 1 };
        let is_same_run = Some(parent.change) == self.last_change
            && matches!(capture.cause, Running | Stopped | Killed);
        if !is_same_run {
            return 1;
        }

        capture.taken.since(parent.taken).as_secs().clamp(1, Self::MAX_WORK_STEP_S)
    }
}
