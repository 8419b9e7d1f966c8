//! Agent hosts of the world: start, stop and call agents. The data of an agent is in `data`.

use std::time::Duration;

use covey_node_logic::Input;
use covey_types::{
    Epoch, Name,
    agent::{AgentSpec, AgentState, DataStart, ExitReason, Runtime},
};

use crate::{
    host::StartOutcome,
    rng::micros,
    world::{Start, World, data::DataStep, shell::SimEvent},
};

/// Fault of a program, which its command names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Script {
    /// `crash`: starts, and exits after two seconds.
    Crashes,
    /// `hang`: never becomes ready, and is ended at the default start timeout.
    Hangs,
}

impl Script {
    fn of(spec: &AgentSpec) -> Option<Self> {
        let command = match &spec.runtime {
            Runtime::Program(program) => &program.command,
            Runtime::Project(project) => &project.services.values().next()?.command,
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => return None,
        };
        match command.first()?.as_str() {
            "crash" => Some(Self::Crashes),
            "hang" => Some(Self::Hangs),
            _ => None,
        }
    }

    /// Returns the time from the start to the exit, and its reason.
    fn end(self) -> (Duration, ExitReason) {
        match self {
            Self::Crashes => (Duration::from_secs(2), ExitReason::Exited { code: 1 }),
            Self::Hangs => {
                let error = "it did not listen in time".to_owned();
                (Duration::from_secs(10), ExitReason::NotStarted { error })
            }
        }
    }
}

impl World {
    pub(super) fn start_agent(&mut self, machine: usize, spec: &AgentSpec, epoch: Epoch) {
        let boot_count = self.machine(machine).boot_count;
        let at = self.now();
        let name = spec.name.clone();
        if let Some(process) = &mut self.machine_mut(machine).process {
            process.host.start(spec, epoch);
        }
        let refusal = spec.home_of_data().and_then(|_| self.check_original(machine, &name));
        if spec.keeps_state() && refusal.is_none() {
            self.begin_data_instance(machine, spec, epoch);
        }
        self.starts.push(Start { at, machine, name: name.clone(), epoch });
        let default_delay = self.rng.log_micros(1_000, 30_000);
        let delay = self
            .slow_starts
            .get(&name)
            .map_or(default_delay, |duration| micros(*duration));
        if let Some(reason) = refusal {
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
            return;
        }
        if self.lacking.contains(&(machine, name.clone())) {
            let reason = ExitReason::CannotRun { error: "there is no such program".to_owned() };
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
            return;
        }
        let crashes = self.crashing.contains(&(machine, name.clone()));
        let script = if crashes {
            Some(Script::Crashes)
        } else {
            Script::of(spec)
        };
        if script != Some(Script::Hangs) {
            self.after(delay, SimEvent::Started { machine, boot_count, name: name.clone(), epoch });
        }
        if let Some((lifetime, reason)) = script.map(Script::end) {
            let name = name.clone();
            let end = SimEvent::Ended { machine, boot_count, name, epoch, reason };
            self.after(delay + micros(lifetime), end);
        }
        if spec.keeps_state() {
            let delay = micros(self.snapshot_interval);
            self.after(delay, SimEvent::Snapshot { machine, boot_count, name, epoch });
        }
    }

    /// Completes the start of an agent.
    pub(super) fn complete_start(
        &mut self,
        machine: usize,
        boot_count: u64,
        name: Name,
        epoch: Epoch,
    ) {
        let host = self.process_mut(machine, boot_count).map(|process| &mut process.host);
        match host.map_or(StartOutcome::Cancelled, |host| host.complete_start(&name, epoch)) {
            StartOutcome::Cancelled => {}
            StartOutcome::Warm => {
                self.deliver(machine, boot_count, Input::AgentWarm { name, epoch });
            }
            StartOutcome::Running => {
                self.deliver(machine, boot_count, Input::AgentStarted { name, epoch });
            }
        }
    }

    pub(super) fn restore_agent(
        &mut self,
        machine: usize,
        name: Name,
        epoch: Epoch,
        state: Option<&AgentState>,
    ) {
        let start = state.and_then(DataStart::from_state);
        let start = start.unwrap_or_else(|| panic!("host: {name} starts without its data"));
        self.schedule_data_step(machine, name, DataStep::Open(epoch, Box::new(start)));
    }

    /// Lets an instance continue from the data that its host has opened.
    pub(super) fn restore_count(&mut self, machine: usize, name: Name, epoch: Epoch, count: u64) {
        let boot_count = self.machine(machine).boot_count;
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        if !process.host.restore_count(&name, epoch, count) {
            return;
        }
        let delay = self.rng.log_micros(500, 20_000);
        if self.rng.chance(self.bad_states) {
            let reason = ExitReason::NotStarted { error: "it cannot read its state".to_owned() };
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        } else {
            self.after(delay, SimEvent::Started { machine, boot_count, name, epoch });
        }
    }

    /// Ends an instance for a hand-off, once it has finished its calls.
    pub(super) fn suspend_agent(&mut self, machine: usize, name: Name, epoch: Epoch) {
        if !self.has_data(machine, &name, epoch) {
            return;
        }

        self.begin_data_hand_off(machine, &name);
        if self.holds_state(machine, &name) {
            let max_delay = self.slow_calls.get(&name).copied().map_or(50_000, micros);
            self.end_agent_within(machine, name, epoch, max_delay);
        } else {
            self.stop_agent(machine, name, epoch, Duration::from_secs(1));
        }
    }

    /// Takes the periodic snapshot of an instance, and schedules the next one.
    pub(super) fn snapshot_agent(
        &mut self,
        machine: usize,
        boot_count: u64,
        name: Name,
        epoch: Epoch,
    ) {
        if self.process_mut(machine, boot_count).is_none() || !self.has_data(machine, &name, epoch)
        {
            return;
        }

        self.snapshot_running_folder(machine, &name);
        let delay = micros(self.snapshot_interval);
        self.after(delay, SimEvent::Snapshot { machine, boot_count, name, epoch });
    }

    pub(super) fn stop_agent(&mut self, machine: usize, name: Name, epoch: Epoch, grace: Duration) {
        // One stop in twenty may take the whole grace period.
        let max_delay = if self.rng.chance(50) { micros(grace) } else { 50_000 };
        self.end_agent_within(machine, name, epoch, max_delay);
    }

    fn end_agent_within(&mut self, machine: usize, name: Name, epoch: Epoch, max_micros: u64) {
        let boot_count = self.machine(machine).boot_count;
        let delay = self.rng.log_micros(500, max_micros.max(1_000));
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        if process.host.stop(&name, epoch) {
            let reason = ExitReason::Stopped;
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        }
    }

    /// Calls an agent from a machine, along the route of its node. Returns the agent's count if the
    /// agent handled the call. That takes no simulated time, but the answer of an agent with
    /// synchronous data follows later, in [`Self::answered_writes`].
    pub fn call(&mut self, index: usize, name: &Name) -> Option<u64> {
        let (host, epoch) = self.callee(index, name)?;
        let count = self.machine_mut(host).process.as_mut()?.host.call(name, epoch)?;
        self.write_data(host, name, epoch);
        Some(count)
    }

    /// Returns the machine and the epoch of the instance that handles a call from a machine.
    pub(super) fn callee(&self, index: usize, name: &Name) -> Option<(usize, Epoch)> {
        let route = self.route(index, name)?;
        let host = self.index(route.node)?;
        let is_reachable = host == index || (self.passes(index, host) && self.passes(host, index));
        let process = self.machine(host).process.as_ref()?;

        (is_reachable && !process.frozen() && process.host.is_running(name, route.epoch))
            .then_some((host, route.epoch))
    }

    /// Returns the number of messages that an agent has handled; `None` unless it has exactly one
    /// running instance.
    #[must_use]
    pub fn count(&self, name: &Name) -> Option<u64> {
        let mut counts = self.live().filter_map(|(_, process)| process.host.count(name));
        counts.next().filter(|_| counts.next().is_none())
    }
}
