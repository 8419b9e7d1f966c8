//! Agent hosts of the world: start, stop and suspend agents, and transfer their state, which is a
//! count of messages.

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
        if spec.data.is_some() && refusal.is_none() {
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
            self.after(delay, SimEvent::Checkpoint { machine, boot_count, name, epoch });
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
        state: Option<AgentState>,
    ) {
        match state.as_ref().and_then(DataStart::from_state) {
            Some(start) => {
                self.schedule_data_step(machine, name, DataStep::Open(epoch, Box::new(start)));
            }
            None => self.pass_state_to_host(machine, name, epoch, state),
        }
    }

    pub(super) fn pass_state_to_host(
        &mut self,
        machine: usize,
        name: Name,
        epoch: Epoch,
        state: Option<AgentState>,
    ) {
        let boot_count = self.machine(machine).boot_count;
        let has_state = state.is_some();
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        if !process.host.restore_state(&name, epoch, state) {
            return;
        }
        let delay = self.rng.log_micros(500, 20_000);
        if has_state && self.rng.chance(self.bad_states) {
            let reason = ExitReason::NotStarted { error: "it cannot read its state".to_owned() };
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        } else {
            self.after(delay, SimEvent::Started { machine, boot_count, name, epoch });
        }
    }

    pub(super) fn suspend_agent(&mut self, machine: usize, name: Name, epoch: Epoch) {
        if self.has_data(machine, &name, epoch) {
            self.begin_data_hand_off(machine, &name);
            return self.stop_agent(machine, name, epoch, Duration::from_secs(1));
        }
        let boot_count = self.machine(machine).boot_count;
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        let Some(nth) = process.host.suspend(&name, epoch) else {
            return;
        };
        let max_call_duration = self
            .slow_calls
            .get(&name)
            .copied()
            .unwrap_or(Duration::from_millis(50));
        let delay = self.rng.log_micros(500, micros(max_call_duration).max(500));
        self.after(delay, SimEvent::Suspended { machine, boot_count, name, epoch, nth });
    }

    pub(super) fn complete_suspension(
        &mut self,
        machine: usize,
        boot_count: u64,
        name: Name,
        epoch: Epoch,
        nth: u64,
    ) {
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        let Some(state) = process.host.suspended_state(&name, epoch, nth) else {
            return;
        };
        let fails = self.rng.chance(self.bad_states);
        let result = if fails {
            Err("the agent exported no state".to_owned())
        } else {
            Ok(state)
        };
        self.deliver(machine, boot_count, Input::AgentSuspended { name, epoch, result });
    }

    pub(super) fn checkpoint(&mut self, machine: usize, boot_count: u64, name: Name, epoch: Epoch) {
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        if !process
            .host
            .instances()
            .any(|instance| (instance.0, instance.1) == (&name, epoch))
        {
            return;
        }
        let state = process.host.snapshot(&name, epoch);
        if self.has_data(machine, &name, epoch) {
            self.snapshot_running_folder(machine, &name);
        } else if let Some(state) = state {
            let name = name.clone();
            self.deliver(machine, boot_count, Input::AgentSnapshot { name, epoch, state });
        }
        let delay = micros(self.snapshot_interval);
        self.after(delay, SimEvent::Checkpoint { machine, boot_count, name, epoch });
    }

    pub(super) fn stop_agent(&mut self, machine: usize, name: Name, epoch: Epoch, grace: Duration) {
        let boot_count = self.machine(machine).boot_count;
        // One stop in twenty may take the whole grace period.
        let max_delay = if self.rng.chance(50) { micros(grace) } else { 50_000 };
        let delay = self.rng.log_micros(500, max_delay.max(1_000));
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        let (is_stopping, final_state) = process.host.stop(&name, epoch);
        if let Some(state) = final_state.filter(|_| !self.has_data(machine, &name, epoch)) {
            let input = Input::AgentSnapshot { name: name.clone(), epoch, state };
            self.after(delay / 2, SimEvent::Deliver { machine, boot_count, input });
        }
        if is_stopping {
            let reason = ExitReason::Stopped;
            self.after(delay, SimEvent::Ended { machine, boot_count, name, epoch, reason });
        }
    }

    /// Calls an agent from a machine, along the route of its node. Returns the agent's count if the
    /// agent handled the call. The call takes no simulated time.
    pub fn call(&mut self, index: usize, name: &Name) -> Option<u64> {
        let route = self.route(index, name)?;
        let host = self.index(route.node)?;
        let is_reachable = host == index || (self.passes(index, host) && self.passes(host, index));
        let process = self
            .machine_mut(host)
            .process
            .as_mut()
            .filter(|process| is_reachable && !process.frozen())?;
        let count = process.host.call(name, route.epoch)?;
        self.write_data(host, name, route.epoch);
        Some(count)
    }

    /// Returns the number of messages that an agent has handled; `None` unless it has exactly one
    /// running instance.
    #[must_use]
    pub fn count(&self, name: &Name) -> Option<u64> {
        let mut counts = self.live().filter_map(|(_, process)| process.host.count(name));
        counts.next().filter(|_| counts.next().is_none())
    }
}
