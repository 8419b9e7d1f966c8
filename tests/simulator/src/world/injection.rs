//! Faults of machines and of the network, and the operations that end each fault.

use std::time::Duration;

use covey_node_logic::{
    Input, Node, Restore,
    node::{Machine as MachineFacts, StoredState},
};
use covey_types::{Epoch, Incarnation, Name, agent::ExitReason};

use crate::{
    disk::Disk,
    network::LinkQuality,
    planted::Planted,
    process::Process,
    rng::micros,
    world::{World, shell::SimEvent},
};

/// Scheduled end of a fault, mostly with the index of a machine. Has no effect if the fault has
/// already ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    Boot(usize),
    /// Restarts the process and frees the disk.
    Restart(usize),
    Thaw(usize),
    /// Wakes a machine from its sleep. The flag is `true` if the monotonic clock stopped during the
    /// sleep.
    Wake(usize, bool),
    RestoreLink(u64),
    LinkQuality(LinkQuality),
    Disk(usize),
    /// Deletes all routes to a machine on the other nodes, for the planted bug `StaleCleanup`.
    Sweep(usize),
}

impl World {
    /// Starts the process of a machine, unless one runs.
    pub fn boot(&mut self, index: usize) {
        if self.machine(index).process.is_some() {
            return;
        }
        self.power_on(index);
        let restore = self.restore(index);
        self.machine_mut(index).boot_count += 1;
        let boot_count = self.machine(index).boot_count;
        self.trace.note(self.now, index, &"boot");
        let node = Node::new(self.local_time(index), restore);
        self.machine_mut(index).process = Some(Process::new(node, self.now));
        self.drain_effects(index);
        let addresses = vec![format!("/ip4/10.0.0.{index}/tcp/4001")];
        let input = Input::Listening { addresses };
        self.after(500, SimEvent::Deliver { machine: index, boot_count, input });
        self.after(1_000, SimEvent::Sample { machine: index, boot_count });
        self.introduce(index);
    }

    /// Returns the operating system of a machine.
    pub(super) fn system(&self, index: usize) -> &'static str {
        self.setup.systems.get(&index).copied().unwrap_or("linux")
    }

    fn restore(&mut self, index: usize) -> Restore {
        let seed = self.rng.bytes();
        let pairing = self.setup.pairing.clone();
        let retention = self.setup.retention;
        let defaults = MachineFacts::default();
        let catalogs = self.catalogs(index);
        let os = self.system(index).to_owned();
        let share = self.setup.shares.get(&index).copied();
        let (weight, max_agents) = share.unwrap_or((defaults.weight, defaults.max_agents));
        let wall = self.local_time(index).wall;
        let machine = self.machine_mut(index);
        machine.disk.incarnation = Incarnation(wall.0.max(machine.disk.incarnation.0 + 1));
        let running_stacks = std::mem::take(&mut machine.disk.running_stacks);
        let is_temporary = std::mem::take(&mut machine.disk.boots_temporary_node);
        let disk = &machine.disk;
        Restore {
            key: machine.key.clone(),
            seed,
            default_name: format!("machine {index}"),
            stored: StoredState {
                incarnation: disk.incarnation,
                profile: disk.profile.clone(),
                shared: disk.shared_writes().cloned().collect(),
                snapshots: disk.snapshots.clone().into_iter().collect(),
                catalogs,
                running_stacks,
                writes_since: disk.writes_since,
                locals: disk.locals.clone().into_iter().collect(),
                event_extents: disk.event_extents.clone(),
                events_from: 1,
                events: disk.recent(),
                addresses: Vec::new(),
            },
            retention,
            is_temporary,
            machine: MachineFacts {
                version: "0.1.0".to_owned(),
                os,
                arch: "x86_64".to_owned(),
                cpus: 4,
                memory_mib: 8_192,
                weight,
                max_agents,
                ..MachineFacts::default()
            },
            pairing,
        }
    }

    /// Announces a new process to all nodes, and all nodes to the process.
    fn introduce(&mut self, index: usize) {
        if self.setup.measured {
            return;
        }
        for other in 0..self.setup.machines {
            if other == index {
                self.announce(other);
            } else if self.machine(other).process.as_ref().is_some_and(|p| !p.frozen())
                && self.passes(other, index)
            {
                let node = self.id(other);
                let boot_count = self.machine(index).boot_count;
                let delay = self.network.latency(other, index);
                let by = covey_node_logic::message::DiscoveryMethod::Mdns;
                let input = Input::Found(covey_node_logic::message::DiscoveredNode { node, by });
                self.after(delay, SimEvent::Deliver { machine: index, boot_count, input });
            }
        }
    }

    /// Kills the process of a machine; the kernel closes its connections.
    pub fn kill(&mut self, index: usize) {
        self.kill_with(index, drop);
    }

    /// Kills the process of a machine, and passes the process to `dispose`.
    pub fn kill_with(&mut self, index: usize, dispose: impl FnOnce(Process)) {
        self.trace.note(self.now, index, &"kill");
        if let Some(process) = self.machine_mut(index).process.take() {
            if let Some(key) = process.wake {
                self.queue.remove(&key);
            }
            dispose(process);
        }
        let durable_count = self.rng.index(self.machine(index).disk.in_flight() + 1);
        self.machine_mut(index).disk.crash(durable_count);
        self.close_connections(index);
        if self.setup.planted == Some(Planted::StaleCleanup) {
            self.recover_after(Duration::from_secs(2), Recovery::Sweep(index));
        }
    }

    fn remove_routes_to(&mut self, index: usize) {
        let id = self.id(index);
        for other in (0..self.setup.machines).filter(|other| *other != index) {
            if let Some(process) = &mut self.machine_mut(other).process {
                process.routes.retain(|_, route| route.node != id);
            }
        }
    }

    /// Cuts the power of a machine: its connections are not closed.
    pub fn power_off(&mut self, index: usize) {
        if self.machine(index).powered {
            self.machine_mut(index).powered = false;
            self.machine_mut(index).unpowered_since = self.now;
        }
        self.kill(index);
    }

    /// Restores the power of a machine, without a process.
    pub fn power_on(&mut self, index: usize) {
        if self.machine(index).powered {
            return;
        }
        let outage = self.now - self.machine(index).unpowered_since;
        self.machine_mut(index).powered = true;
        for other in (0..self.setup.machines).filter(|other| *other != index) {
            if self.passes(other, index) {
                self.flush(other, index, outage);
            }
        }
    }

    /// Freezes the process of a machine; its connections stay open.
    pub fn freeze(&mut self, index: usize) {
        self.trace.note(self.now, index, &"freeze");
        if let Some(process) = &mut self.machine_mut(index).process {
            process.parked.get_or_insert_default();
        }
    }

    /// Thaws a frozen process: all inputs arrive at once, and timers are late.
    pub fn thaw(&mut self, index: usize) {
        if self.is_asleep(index) {
            return;
        }
        let boot_count = self.machine(index).boot_count;
        let process = self.machine_mut(index).process.as_mut();
        let Some(parked) = process.and_then(|process| process.parked.take()) else {
            return;
        };
        self.trace.note(self.now, index, &"thaw");
        if self.rng.chance(500) {
            self.wake(index, boot_count);
        }
        for input in parked {
            self.deliver(index, boot_count, input);
        }
        self.drain_effects(index);
    }

    /// Suspends a machine. If `is_announced`, the operating system notifies the node beforehand.
    pub fn sleep(&mut self, index: usize, is_announced: bool) {
        if self.machine(index).process.is_none() {
            return;
        }
        if is_announced {
            self.send_input(index, Input::Suspending);
        }
        self.trace.note(self.now, index, &"sleep");
        self.freeze(index);
        if self.machine(index).powered {
            self.machine_mut(index).powered = false;
            self.machine_mut(index).unpowered_since = self.now;
        }
    }

    /// Resumes a suspended machine. If `clock_paused`, the monotonic clock stopped during the
    /// sleep, as on Linux; otherwise it kept running, as on Windows.
    pub fn wake_up(&mut self, index: usize, clock_paused: bool) {
        if !self.is_asleep(index) {
            return;
        }
        self.trace.note(self.now, index, &("wake", clock_paused));
        let sleep_micros = self.now - self.machine(index).unpowered_since;
        self.power_on(index);
        // The kernel now sends all queued frames.
        for other in (0..self.setup.machines).filter(|other| *other != index) {
            if self.passes(index, other) {
                self.flush(index, other, sleep_micros);
            }
        }
        if clock_paused && let Some(process) = &mut self.machine_mut(index).process {
            process.started += sleep_micros;
        }
        self.thaw(index);
    }

    /// Returns `true` if the machine is suspended: it has a process but no power.
    fn is_asleep(&self, index: usize) -> bool {
        let machine = self.machine(index);
        !machine.powered && machine.process.is_some()
    }

    /// Cuts directions between machines, and returns the id of the cut.
    pub fn cut(&mut self, directions: Vec<(usize, usize)>) -> u64 {
        self.trace.note(self.now, 0, &("cut", &directions));
        for (from, to) in &directions {
            self.network.cut(self.now, *from, *to);
        }
        self.order += 1;
        self.cuts.insert(self.order, directions);
        self.order
    }

    /// Cuts both directions between `side` and all other machines.
    pub fn isolate(&mut self, side: &[usize]) -> u64 {
        let others = (0..self.setup.machines).filter(|other| !side.contains(other));
        let pairs = others.flat_map(|other| {
            side.iter()
                .flat_map(move |inside| [(*inside, other), (other, *inside)])
        });
        let pairs = pairs.collect();
        self.cut(pairs)
    }

    /// Reverts a cut.
    pub fn restore_link(&mut self, cut: u64) {
        let Some(directions) = self.cuts.remove(&cut) else {
            return;
        };
        self.trace.note(self.now, 0, &("mend", &directions));
        for (from, to) in directions {
            if let Some(outage) = self.network.restore_link(self.now, from, to)
                && self.passes(from, to)
            {
                self.flush(from, to, outage);
            }
        }
    }

    /// Crashes the instance of an agent on a machine; `false` if there is none.
    pub fn crash_agent(&mut self, index: usize, name: &Name) -> bool {
        let boot_count = self.machine(index).boot_count;
        let instances = self
            .machine(index)
            .process
            .iter()
            .flat_map(|process| process.host.instances());
        let instance_epoch: Option<Epoch> = instances
            .filter(|(instance_name, _, _)| *instance_name == name)
            .map(|(_, epoch, _)| epoch)
            .next();
        let Some(epoch) = instance_epoch else { return false };
        let name = name.clone();
        let reason = ExitReason::Exited { code: 1 };
        self.after(0, SimEvent::Ended { machine: index, boot_count, name, epoch, reason });
        true
    }

    /// Moves the wall clock of a machine forward or back.
    pub fn jump_clock(&mut self, index: usize, ms: i64) {
        self.trace.note(self.now, index, &("clock", ms));
        self.machine_mut(index).clock_offset_ms += ms;
    }

    /// Ends all faults: processes run, links and disks work, and the fault rates are those of the
    /// setup.
    pub fn heal(&mut self) {
        self.faults = None;
        self.network.link_quality = self.setup.link_quality;
        self.start_router();
        (0..self.setup.machines).for_each(|index| self.plug(index));
        for cut in self.cuts.keys().copied().collect::<Vec<_>>() {
            self.restore_link(cut);
        }
        for index in 0..self.setup.machines {
            self.recover(Recovery::Disk(index));
            if self.restarts.contains(&index) {
                self.recover(Recovery::Restart(index));
            }
            self.wake_up(index, true);
            self.thaw(index);
            self.boot(index);
        }
    }

    /// Schedules the end of a fault after `span`.
    pub(crate) fn recover_after(&mut self, span: Duration, recovery: Recovery) {
        if let Recovery::Restart(index) = recovery {
            self.restarts.insert(index);
        }
        self.after(micros(span), SimEvent::Recovery(recovery));
    }

    pub(super) fn recover(&mut self, recovery: Recovery) {
        // A fault that has already ended needs no restart.
        if let Recovery::Restart(index) = recovery
            && !self.restarts.contains(&index)
        {
            return;
        }
        match recovery {
            Recovery::Boot(index) => self.boot(index),
            Recovery::Restart(index) => {
                self.disk_mut(index).full = false;
                self.kill(index);
                self.boot(index);
                self.restarts.remove(&index);
            }
            Recovery::Thaw(index) => self.thaw(index),
            Recovery::Wake(index, clock_paused) => self.wake_up(index, clock_paused),
            Recovery::RestoreLink(cut) => self.restore_link(cut),
            Recovery::LinkQuality(link_quality) => self.network.link_quality = link_quality,
            Recovery::Disk(index) => {
                self.disk_mut(index).sync_micros = Disk::CALM_SYNC_MICROS;
            }
            Recovery::Sweep(index) => self.remove_routes_to(index),
        }
    }

    /// Starts the fault schedule.
    pub fn start_faults(&mut self, faults: crate::fault::Faults) {
        self.faults = Some(faults);
        self.after(0, SimEvent::Fault);
    }

    /// Starts the client workload.
    pub fn start_workload(&mut self, workload: crate::workload::Workload) {
        self.workload = Some(workload);
        self.after(0, SimEvent::Workload);
    }

    pub(super) fn inject_fault(&mut self) {
        let Some(mut faults) = self.faults.take() else { return };
        let pause = faults.inject_fault(self);
        self.faults = Some(faults);
        self.after(micros(pause), SimEvent::Fault);
    }

    pub(super) fn send_next_command(&mut self) {
        let Some(mut workload) = self.workload.take() else {
            return;
        };
        let pause = workload.send_next_command(self);
        self.workload = Some(workload);
        self.after(micros(pause), SimEvent::Workload);
    }
}
