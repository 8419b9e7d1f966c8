//! Disks that fail under a running node, and programs that replace all their files.

use std::time::Duration;

use covey_node_logic::Input;
use covey_types::{
    Name,
    agent::{Capture, LostFiles},
    disk_fault::DiskFault,
};

use super::{DataStep, last_write};
use crate::{
    rng::micros,
    world::{World, shell::SimEvent},
};

/// Error of every access to a failed disk.
pub(super) const DISK_ERROR: &str = "Input/output error";
/// Time that the tests of a host need to establish a failure.
const DETECTION_TIME: Duration = Duration::from_secs(12);

/// Way in which a disk fails. Programs can't write in either case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFailure {
    /// The only disk answers with errors: the database, the catalogs and the snapshots are unusable.
    Errors,
    /// The disk with the data of the agents is read-only. Snapshots are on another one.
    ReadOnlyData,
}

impl World {
    /// Makes the disk of a machine fail, until [`Self::repair_disk`].
    pub fn fail_disk(&mut self, machine: usize, failure: DiskFailure) {
        self.data.failed_disks.insert(machine, failure);
        self.disk_mut(machine).full |= failure == DiskFailure::Errors;
        self.schedule_disk_test(machine, DETECTION_TIME);
    }

    /// Switches a machine off, and repairs its disk. All that was written before is still there.
    pub fn repair_disk(&mut self, machine: usize) {
        self.power_off(machine);
        self.data.failed_disks.remove(&machine);
        self.disk_mut(machine).full = false;
    }

    /// Lets the program on a machine replace all its files; returns `false` if none can.
    pub fn rewrite_files(&mut self, machine: usize, name: &Name) -> bool {
        let can_write = self.instance(machine, name).is_some()
            && !self.data.failed_disks.contains_key(&machine);
        if can_write {
            self.data.rewrites.push(self.data.writes.len());
            self.append_write(machine, name, false);
        }
        can_write
    }

    pub(super) fn has_dead_disk(&self, machine: usize) -> bool {
        self.data.failed_disks.get(&machine) == Some(&DiskFailure::Errors)
    }

    /// Compares a folder with its history, as a host does before it records `capture`.
    pub(super) fn assess_losses(&mut self, machine: usize, name: &Name, capture: &Capture) {
        if self.data.rewrites.is_empty() {
            return;
        }

        let mut rewrites = self.folder(machine, name);
        rewrites.retain(|write| self.data.rewrites.contains(write));
        self.update_catalog(machine, name, |catalog| {
            catalog.assess_losses(capture.taken, |snapshot, _| {
                let is_lost =
                    last_write(snapshot).is_some_and(|last| rewrites.first() > Some(&last));
                let count = if is_lost { snapshot.files.count.max(100) } else { 0 };
                LostFiles { count, size: count }
            });
        });
    }

    /// Reports a failed disk, and repeats that every second.
    pub(super) fn test_disk(&mut self, machine: usize) {
        let Some(failure) = self.data.failed_disks.get(&machine).copied() else {
            return;
        };

        let agents = self
            .data
            .agents
            .iter()
            .filter(|((index, _), agent)| *index == machine && agent.catalog.folder.is_some());
        let fault = DiskFault {
            disk: "/srv".to_owned(),
            reason: format!("{failure:?}"),
            since: covey_types::Wall(0),
            has_node_folder: failure == DiskFailure::Errors,
            has_snapshots: failure == DiskFailure::Errors,
            agents: agents.map(|((_, name), _)| name.clone()).collect(),
        };
        self.send_input(machine, Input::DiskFaults(vec![fault]));
        self.schedule_disk_test(machine, Duration::from_secs(1));
    }

    fn schedule_disk_test(&mut self, machine: usize, delay: Duration) {
        let boot_count = self.machine(machine).boot_count;
        let Ok(name) = Name::new("disk") else { return };
        let event = SimEvent::Data { machine, boot_count, name, step: DataStep::TestDisk };
        self.after(micros(delay), event);
    }
}
