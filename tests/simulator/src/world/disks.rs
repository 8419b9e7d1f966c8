//! Faults of whole disks: the return to an earlier image, and the replacement of a machine.

use covey_types::Name;

use crate::{
    disk::Disk,
    machine::Machine,
    world::{World, data::StoredAgent},
};

/// Database and data folders of a machine at one instant.
#[derive(Debug)]
pub struct DiskImage {
    machine: usize,
    disk: Disk,
    agents: Vec<((usize, Name), StoredAgent)>,
}

impl World {
    /// Returns an image of a machine's disk, without the writes in flight.
    #[must_use]
    pub fn save_image(&self, machine: usize) -> DiskImage {
        let mut disk = self.machine(machine).disk.clone();
        disk.crash(0);
        let agents = self.data.agents.iter().filter(|((index, _), _)| *index == machine);
        let agents = agents.map(|(key, agent)| (key.clone(), agent.clone())).collect();
        DiskImage { machine, disk, agents }
    }

    /// Switches the machine of an image off, and returns its disk to the image.
    pub fn restore_image(&mut self, DiskImage { machine, mut disk, agents }: DiskImage) {
        self.power_off(machine);
        disk.is_restored = true;
        *self.disk_mut(machine) = disk;
        self.data.agents.retain(|(index, _), _| *index != machine);
        self.data.agents.extend(agents);
    }

    /// Replaces a machine by a new one with an empty disk and another identity, which is off.
    pub fn replace_machine(&mut self, machine: usize) {
        self.power_off(machine);
        self.data.agents.retain(|(index, _), _| *index != machine);

        let Machine { id, key, disk, .. } = Machine::new(machine, &mut self.rng);
        self.ids.retain(|_, index| *index != machine);
        self.ids.insert(id, machine);
        let slot = self.machine_mut(machine);
        (slot.id, slot.key, slot.disk) = (id, key, disk);
    }
}
