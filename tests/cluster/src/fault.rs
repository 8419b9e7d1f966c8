//! Ways in which a node goes away, and returns.

use std::path::Path;

use rustix::process::Signal;

use crate::{Node, TIMEOUT, Volume};

/// Size of a disk of [`Node::mount_disk`]. Its image takes only the space that is written.
const DISK_MIB: u32 = 4_096;

/// Cause of the absence of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Orderly stop of the node.
    Stop,
    /// Orderly exit of the node for an upgrade, which leaves the containers of stacks running.
    Upgrade,
    /// Crash of the node. The kernel closes its connections.
    Kill,
    /// Hang of the node. The kernel still accepts its connections.
    Freeze,
    /// Power loss of the whole computer.
    PowerLoss,
}

impl Node {
    /// Takes the node away.
    pub fn inject(&mut self, fault: Fault) {
        match fault {
            Fault::Stop | Fault::Upgrade => {
                self.signal(if fault == Fault::Stop {
                    Signal::TERM
                } else {
                    Signal::USR1
                });
                self.await_exit(TIMEOUT);
            }
            Fault::Kill => self.kill(),
            Fault::Freeze => self.freeze(),
            Fault::PowerLoss => self.pull_plug(),
        }
    }

    /// Brings the node back after [`Self::inject`].
    pub fn recover_from(&mut self, fault: Fault) {
        match fault {
            Fault::Stop | Fault::Upgrade | Fault::Kill => self.start(),
            Fault::Freeze => self.thaw(),
            Fault::PowerLoss => self.power_on(),
        }
    }

    /// Moves an unused folder to a disk of its own, whose unsynced writes [`Self::pull_plug`]
    /// discards. Needs root.
    pub fn mount_disk(&mut self, folder: &Path) {
        self.disks.push(Volume::ext4(folder, DISK_MIB, "has_journal"));
    }

    /// Returns the disks of [`Self::mount_disk`], in the order of the calls.
    #[must_use]
    pub fn disks(&self) -> &[Volume] {
        &self.disks
    }

    /// Disconnects the host, and ends all its processes and virtual addresses.
    pub fn pull_plug(&mut self) {
        self.pull_plug_with(|| ());
    }

    /// Like [`Self::pull_plug`]; `end_engine` ends the containers, which are outside of the host.
    pub(crate) fn pull_plug_with(&mut self, end_engine: impl FnOnce()) {
        // A node that went on for a moment could make up for a sync that it owes.
        if !self.disks.is_empty() {
            drop(self.lan().freeze(self.host()));
        }
        self.unplug();
        self.disks.iter().for_each(Volume::cut_power);

        end_engine();
        self.lan().kill_all(self.host());

        if self.is_running() {
            self.kill();
        }
        self.address_helper.cut_power();
        self.disks.iter().for_each(Volume::remount);
    }

    /// Connects the host, and starts its address helper and its node, after [`Self::pull_plug`].
    pub fn power_on(&mut self) {
        self.plug();
        self.address_helper.start();
        self.start();
    }
}
