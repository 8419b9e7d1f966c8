//! Choice of the writer under which a node records its snapshots.
//!
//! A *writer* is a random number that stands for one unbranched line of snapshots in a version
//! vector. If a node went back to an older state and kept its writer, two different histories would
//! look like one, and one could silently replace the other. So the node takes a new writer whenever
//! it may have gone back in time.
//!
//! Restoring a disk involves a restart, which `Catalog::after_restart` handles. But a virtual
//! machine can be reverted together with its memory, without a restart. We detect that in two ways:
//! the clock jumps, or another member has a snapshot under our writer that we don't remember.

use super::{Capture, Catalog};
use crate::agent::{
    Amendment, Change, Confirmation, DataSnapshot, SideRecord, SnapshotCause, Version,
};

impl Catalog {
    /// Longest time between two snapshots that counts as work, in milliseconds. In a conflict, the
    /// copy with far more work is preferred, and an idle week or a clock jump should not decide.
    const MAX_WORK_STEP_MS: u64 = 15 * 60_000;
    /// Least work of a snapshot that follows no commit, in milliseconds.
    const MIN_WORK_STEP_MS: u64 = 1_000;
    /// Smallest clock jump that makes us take a new writer, in milliseconds. Reverting a virtual
    /// machine causes a larger jump than this.
    const MIN_CLOCK_JUMP_MS: u64 = 5_000;

    /// Returns the change that `capture` adds to `base`, and records it as the latest one.
    pub(super) fn next_change(
        &mut self,
        base: &Version,
        parent: Option<&DataSnapshot>,
        capture: &Capture,
    ) -> Change {
        // If the clock has jumped, we may have been reverted. Forget the last writer.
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

    /// Detects that this node was reverted, and if so moves its latest snapshot to a new branch.
    ///
    /// If `other` has a later change under our current writer than we remember, we made that change
    /// before a revert. Our latest snapshot would look like an ancestor of `other`, although it may
    /// have changes that `other` lacks. So we record it again under a new writer.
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

        // We have no random number here, so we derive the new writer. Mixing in the files gives
        // different writers if the machine is reverted twice and writes different data each time.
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

    /// Returns the milliseconds for which the program has worked between `parent` and `capture`.
    /// This is never zero, even if we cannot tell, because every snapshot must advance the version.
    fn work_since(&self, parent: Option<&DataSnapshot>, capture: &Capture) -> u64 {
        use SnapshotCause::{Killed, Running, Stopped};

        let Some(parent) = parent else {
            return Self::MIN_WORK_STEP_MS;
        };
        let is_same_run = Some(parent.change) == self.last_change
            && matches!(capture.cause, Running | Stopped | Killed);
        if !is_same_run {
            return Self::MIN_WORK_STEP_MS;
        }

        // Commits follow each other within milliseconds.
        let min_step = if parent.is_commit { 1 } else { Self::MIN_WORK_STEP_MS };
        let elapsed = capture.taken.0.saturating_sub(parent.taken.0);
        (elapsed - elapsed % min_step).clamp(min_step, Self::MAX_WORK_STEP_MS)
    }
}
