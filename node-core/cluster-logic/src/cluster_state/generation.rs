//! Prepares the state with which a Raft group continues after a forced recovery.
//!
//! The lost voters may have handed out fencing tokens, versions and task ids that this state has
//! never seen, and clients remember them. So the new *generation* of the group skips ahead.
//!
//! A fixed step is not enough: two recoveries from copies of one state would reach the same numbers.
//! The numbers therefore jump to the wall clock, which runs faster than a cluster uses them up. The
//! step remains as a minimum, for a clock that is behind.

use covey_types::Wall;

use super::ClusterState;

/// Revisions per millisecond of the wall clock. No cluster applies a million proposals a second.
const REVISIONS_PER_MS: u64 = 1_000;
/// Minimum of skipped revisions: a day at a thousand proposals a second. It is 100 s of the wall
/// clock, so the clock soon decides again.
const MIN_SKIPPED_REVISIONS: u64 = 100_000_000;
/// Minimum of skipped task ids: ten times what an overlay skips. Ids advance by one per millisecond.
const MIN_SKIPPED_TASKS: u64 = 1_000_000;
/// Latest time that counts, in the year 2112. It leaves half of the integers that JSON carries
/// exactly, even after a recovery with an absurd clock.
const MAX_WALL_MS: u64 = (1 << 52) / REVISIONS_PER_MS;

impl ClusterState {
    /// Makes this the first state of a new generation, which begins at the time `now`.
    pub fn begin_generation(&mut self, now: Wall) {
        let now_ms = now.0.min(MAX_WALL_MS);
        let change_count = self.change_count();

        let first_revision = (self.revision + MIN_SKIPPED_REVISIONS).max(now_ms * REVISIONS_PER_MS);
        self.revision = self.coordination.renumber(first_revision);
        self.skipped_revisions = self.revision - change_count;

        // Names are held under the old token of their node's lease.
        for (lock, _) in self.coordination.locks() {
            if let Some(node) = lock.named_node() {
                self.name_leases.end_leases(self.revision, node, &self.coordination);
            }
        }

        let last_task = self.tasks.next_id() - 1;
        self.tasks
            .skip_ids_through((last_task + MIN_SKIPPED_TASKS).max(now_ms));
        self.change_log.begin_generation();
    }

    /// Returns the number of applied entries, in all generations.
    #[must_use]
    pub fn change_count(&self) -> u64 {
        self.revision.saturating_sub(self.skipped_revisions)
    }
}
