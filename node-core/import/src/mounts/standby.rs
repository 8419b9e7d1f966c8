//! Room for the data of a planned stack on a second computer.
//!
//! That computer, the *standby*, keeps a copy of the snapshots and takes over after a failure.

use crate::plan::ImportedAgent;

impl ImportedAgent {
    /// Adds a warning to the largest mount if the stack's data does not fit on `computer`. The
    /// caller passes the best candidate for a standby: the one with the most free space.
    ///
    /// The mounts keep their classes, because local snapshots are useful even without a standby.
    pub fn check_standby_room(&mut self, computer: &str, free_bytes: u64) {
        let needed_bytes = self
            .mounts
            .iter()
            .filter_map(|mount| mount.needed_bytes)
            .fold(0, u64::saturating_add);

        // `needed_bytes` is twice the size of the data. Half of it is enough to hold the snapshot,
        // but to take over, the standby must also restore the files from it.
        let purpose = if free_bytes < needed_bytes / 2 {
            "a second copy or failover"
        } else if free_bytes < needed_bytes && !self.is_pinned() {
            "failover"
        } else {
            return;
        };

        if let Some(mount) = self.mounts.iter_mut().max_by_key(|mount| mount.needed_bytes) {
            let reason = &mount.reason;
            let free_mib = free_bytes >> 20;
            mount.reason =
                format!("{reason}; {computer} has {free_mib} MiB free, too little for {purpose}");
        }
    }
}
