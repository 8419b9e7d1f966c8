//! Agent hosts: start, stop and suspend agents, and transfer their counts.

use std::time::Duration;

use covey_core::Input;
use covey_types::{
    Epoch, Name,
    agent::{AgentSpec, AgentState, DataStart, ExitReason},
};

use crate::{
    host::Begun,
    rng::micros,
    world::{Start, World, data::DataStep, shell::SimEvent},
};

impl World {
    /// Interval between snapshots of a changed count.
    const CHECKPOINT_INTERVAL: u64 = 1_000_000;

    pub(super) fn start_agent(&mut self, machine: usize, spec: &AgentSpec, epoch: Epoch) {
        let boot_count = self.machine(machine).boot_count;
        let at = self.now();
        let name = spec.name.clone();
        if let Some(process) = &mut self.machine_mut(machine).process {
            process.host.start(&name, epoch, spec.keeps_state());
        }
        if spec.data.is_some() {
            self.begin_data_instance(machine, &name, epoch);
        }
        self.starts.push(Start { at, machine, name: name.clone(), epoch });
        let usual = self.rng.log_micros(1_000, 30_000);
        let delay = self.slow_starts.get(&name).map_or(usual, |slow| micros(*slow));
        if self.lacking.contains(&(machine, name.clone())) {
            let reason = ExitReason::CannotRun { error: "there is no such program".to_owned() };
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
            return;
        }
        self.after(delay, SimEvent::Started { machine, boot_count, name: name.clone(), epoch });
        if spec.keeps_state() {
            let delay = Self::CHECKPOINT_INTERVAL;
            self.after(delay, SimEvent::Checkpoint { machine, boot_count, name, epoch });
        }
    }

    /// Completes the start of an agent.
    pub(super) fn begun(&mut self, machine: usize, boot_count: u64, name: Name, epoch: Epoch) {
        let host = self.process_mut(machine, boot_count).map(|process| &mut process.host);
        match host.map_or(Begun::Not, |host| host.started(&name, epoch)) {
            Begun::Not => {}
            Begun::Warm => self.deliver(machine, boot_count, Input::AgentWarm { name, epoch }),
            Begun::Running => {
                self.deliver(machine, boot_count, Input::AgentStarted { name, epoch });
            }
        }
    }

    pub(super) fn restore_agent(
        &mut self,
        machine: usize,
        name: Name,
        epoch: Epoch,
        state: Option<AgentState>,
    ) {
        match state.as_ref().and_then(DataStart::of) {
            Some(start) => self.schedule_data_step(machine, name, DataStep::Open(epoch, start)),
            None => self.give_state(machine, name, epoch, state),
        }
    }

    pub(super) fn give_state(
        &mut self,
        machine: usize,
        name: Name,
        epoch: Epoch,
        state: Option<AgentState>,
    ) {
        let boot_count = self.machine(machine).boot_count;
        let given = state.is_some();
        let Some(process) = &mut self.machine_mut(machine).process else { return };
        if !process.host.give(&name, epoch, state) {
            return;
        }
        let delay = self.rng.log_micros(500, 20_000);
        if given && self.rng.chance(self.bad_states) {
            let reason = ExitReason::NotStarted { error: "it cannot read its state".to_owned() };
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        } else {
            self.after(delay, SimEvent::Started { machine, boot_count, name, epoch });
        }
    }

    pub(super) fn suspend_agent(&mut self, machine: usize, name: Name, epoch: Epoch) {
        if self.has_data(machine, &name, epoch) {
            self.move_data(machine, &name);
            return self.stop_agent(machine, name, epoch, Duration::from_secs(1));
        }
        let boot_count = self.machine(machine).boot_count;
        let Some(process) = &mut self.machine_mut(machine).process else { return };
        let Some(nth) = process.host.suspend(&name, epoch) else { return };
        let slow = self.slow_calls.get(&name).copied().unwrap_or(Duration::from_millis(50));
        let delay = self.rng.log_micros(500, micros(slow).max(500));
        self.after(delay, SimEvent::Suspended { machine, boot_count, name, epoch, nth });
    }

    pub(super) fn suspended(
        &mut self,
        machine: usize,
        boot_count: u64,
        name: Name,
        epoch: Epoch,
        nth: u64,
    ) {
        let Some(process) = self.process_mut(machine, boot_count) else { return };
        let Some(state) = process.host.suspended(&name, epoch, nth) else { return };
        let fails = self.rng.chance(self.bad_states);
        let result = if fails { Err("it gave none".to_owned()) } else { Ok(state) };
        self.deliver(machine, boot_count, Input::AgentSuspended { name, epoch, result });
    }

    pub(super) fn checkpoint(&mut self, machine: usize, boot_count: u64, name: Name, epoch: Epoch) {
        let Some(process) = self.process_mut(machine, boot_count) else { return };
        if !process.host.instances().any(|(other, at, _)| *other == name && at == epoch) {
            return;
        }
        let state = process.host.snapshot(&name, epoch);
        if self.has_data(machine, &name, epoch) {
            self.check_data(machine, &name);
        } else if let Some(state) = state {
            let name = name.clone();
            self.deliver(machine, boot_count, Input::AgentSnapshot { name, epoch, state });
        }
        let delay = Self::CHECKPOINT_INTERVAL;
        self.after(delay, SimEvent::Checkpoint { machine, boot_count, name, epoch });
    }

    pub(super) fn stop_agent(&mut self, machine: usize, name: Name, epoch: Epoch, grace: Duration) {
        let boot_count = self.machine(machine).boot_count;
        let slow = if self.rng.chance(50) { micros(grace) } else { 50_000 };
        let delay = self.rng.log_micros(500, slow.max(1_000));
        let Some(process) = &mut self.machine_mut(machine).process else { return };
        let (stops, last) = process.host.stop(&name, epoch);
        if let Some(state) = last.filter(|_| !self.has_data(machine, &name, epoch)) {
            let input = Input::AgentSnapshot { name: name.clone(), epoch, state };
            self.after(delay / 2, SimEvent::Deliver { machine, boot_count, input });
        }
        if stops {
            let reason = ExitReason::Stopped;
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        }
    }

    /// Calls an agent from a machine, along the route of its node. Returns the agent's count if the
    /// agent handled the call. The call takes no simulated time.
    pub fn call(&mut self, index: usize, name: &Name) -> Option<u64> {
        let route = self.route(index, name)?;
        let holder = self.index(route.node)?;
        let reached = holder == index || (self.passes(index, holder) && self.passes(holder, index));
        let process = self
            .machine_mut(holder)
            .process
            .as_mut()
            .filter(|process| reached && !process.frozen())?;
        let count = process.host.call(name, route.epoch)?;
        self.write_data(holder, name, route.epoch);
        Some(count)
    }

    /// Count of an agent with exactly one running instance.
    #[must_use]
    pub fn count(&self, name: &Name) -> Option<u64> {
        let mut counts = self.live().filter_map(|(_, process)| process.host.count(name));
        counts.next().filter(|_| counts.next().is_none())
    }
}
