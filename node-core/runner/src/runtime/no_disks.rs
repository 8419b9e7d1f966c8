//! Stand-in for `disks` on systems other than Linux, where no disk is tested.

use std::time::Duration;

use covey_types::{Name, disk_fault::DiskFault};

use super::folders::DataFolders;

/// Monitor that finds nothing.
#[derive(Debug, Default)]
pub(crate) struct DiskMonitor {}

#[expect(clippy::unused_self, reason = "the methods are those of the monitor on Linux")]
impl DiskMonitor {
    pub(crate) const INTERVAL: Duration = Duration::from_hours(1);

    pub(crate) fn faults(&self) -> Vec<DiskFault> {
        Vec::new()
    }

    pub(crate) fn suspects_disk_of(&self, _: &Name) -> bool {
        false
    }

    pub(crate) fn check(&self, _: &DataFolders) {}
}
