//! Ways in which a node goes away, and returns.

use rustix::process::Signal;

use crate::{Node, TIMEOUT};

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

    /// Disconnects the host, and ends all its processes and virtual addresses.
    pub fn pull_plug(&mut self) {
        self.unplug();
        self.lan().kill_all(self.host());

        if self.is_running() {
            self.kill();
        }
        self.address_helper.cut_power();
    }

    /// Connects the host, and starts its address helper and its node, after [`Self::pull_plug`].
    pub fn power_on(&mut self) {
        self.plug();
        self.address_helper.start();
        self.start();
    }
}
