//! Writer of the snapshots of a node, which ends whenever the node may have gone back in time.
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
        let last = self.last_change.filter(|last| base.contains(*last));
        let change = Change {
            writer: last.map_or(capture.writer, |last| last.writer),
            count: base.position().saturating_add(self.work_since(parent, capture)),
        };
        (self.last_change, self.boot_time) = (Some(change), capture.boot_time);
        change
    }

    /// Repeats the latest snapshot of this node under a new writer, if `other` has a later change of
    /// the present writer. That snapshot would otherwise pass for an ancestor of `other`.
    pub(super) fn branch_if_reverted(&mut self, other: &Version) {
        let is_overtaken = |last: &mut Change| {
            other.contains(Change { count: last.count.saturating_add(1), ..*last })
        };
        let Some(last) = self.last_change.take_if(is_overtaken) else { return };
        let Some(own) = self.snapshots.iter().rfind(|own| own.change == last).cloned() else {
            return;
        };

        // The files tell apart two reverts to the same state.
        let files = own.files.content.0.first_chunk().copied().unwrap_or_default();
        let writer = u64::from_be_bytes(own.id().0) ^ u64::from_be_bytes(files);
        let change = Change { writer, count: last.count.saturating_add(1) };
        let version = own.version.with(change);
        if let Some(folder) = self.folder.as_mut().filter(|folder| folder.version == own.version) {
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

        let is_same_run = |parent: &&DataSnapshot| {
            Some(parent.change) == self.last_change
                && matches!(capture.cause, Running | Stopped | Killed)
        };
        let elapsed = parent.filter(is_same_run).map(|parent| capture.taken.since(parent.taken));
        elapsed.unwrap_or_default().as_secs().clamp(1, Self::MAX_WORK_STEP_S)
    }
}
