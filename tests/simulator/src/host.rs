//! Simulated host: the actual agent instances of a machine, and their message counts.

use std::collections::BTreeMap;

use covey_types::{Epoch, Name, agent::AgentSpec};

/// Actual state of an agent instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InstanceState {
    /// Start requested.
    Starting,
    /// Started, and waiting for its state.
    Warm,
    /// Handles messages.
    Running,
    /// Stop requested.
    Stopping,
}

/// Agent instance.
#[derive(Clone, Debug)]
struct Agent {
    state: InstanceState,
    spec: AgentSpec,
    /// `true` if the instance needs a restored state before it handles messages.
    needs_state: bool,
    /// `true` if the instance of a new version may run beside this one.
    may_overlap: bool,
    /// Count to restore at the end of the start.
    restored_count: Option<u64>,
    /// Handled messages, including those of earlier instances in the restored state.
    count: u64,
}

/// Agent instances of one process; they end with the process.
#[derive(Clone, Debug, Default)]
pub struct Host {
    instances: BTreeMap<(Name, Epoch), Agent>,
    newest_epochs: BTreeMap<Name, Epoch>,
}

/// Outcome of `Host::complete_start`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartOutcome {
    /// The instance has ended or is stopping.
    Cancelled,
    /// The instance waits for its state.
    Warm,
    /// The instance handles messages.
    Running,
}

impl Host {
    /// Starts an agent instance.
    ///
    /// # Panics
    ///
    /// If an earlier instance of the agent had this epoch or a later one, or is still on this host
    /// and may not overlap with another.
    pub(crate) fn start(&mut self, spec: &AgentSpec, epoch: Epoch) {
        let name = &spec.name;
        let mut exclusive = self.instances.iter().filter(|(_, agent)| !agent.may_overlap);
        let existing = exclusive.find(|((instance_name, _), _)| instance_name == name);
        assert!(
            existing.is_none(),
            "host: {name} starts as {epoch:?} while {existing:?} has not ended"
        );
        let last_epoch = self.newest_epochs.insert(name.clone(), epoch);
        assert!(last_epoch < Some(epoch), "host: {name} starts as {epoch:?} after {last_epoch:?}");
        let state = InstanceState::Starting;
        let agent = Agent {
            state,
            spec: spec.clone(),
            needs_state: spec.keeps_state(),
            may_overlap: spec.may_overlap(),
            restored_count: None,
            count: 0,
        };
        self.instances.insert((name.clone(), epoch), agent);
    }

    /// Completes the start of an instance.
    pub(crate) fn complete_start(&mut self, name: &Name, epoch: Epoch) -> StartOutcome {
        let Some(agent) = self
            .agent(name, epoch)
            .filter(|agent| agent.state == InstanceState::Starting)
        else {
            return StartOutcome::Cancelled;
        };
        if agent.needs_state && agent.restored_count.is_none() {
            agent.state = InstanceState::Warm;
            return StartOutcome::Warm;
        }
        agent.state = InstanceState::Running;
        agent.count = agent.restored_count.unwrap_or(0);
        StartOutcome::Running
    }

    /// Passes an instance the count of its data. Returns `true` if the instance was waiting for it,
    /// so that the caller must complete the start again.
    pub(crate) fn restore_count(&mut self, name: &Name, epoch: Epoch, count: u64) -> bool {
        let Some(agent) = self.agent(name, epoch) else {
            return false;
        };
        agent.restored_count = Some(count);
        let was_waiting = agent.state == InstanceState::Warm;
        if was_waiting {
            agent.state = InstanceState::Starting;
        }
        was_waiting
    }

    /// Returns `true` if an instance handles messages.
    pub(crate) fn is_running(&self, name: &Name, epoch: Epoch) -> bool {
        let agent = self.instances.get(&(name.clone(), epoch));
        agent.is_some_and(|agent| agent.state == InstanceState::Running)
    }

    /// Delivers a message to an instance and returns its count; `None` if the instance handles no
    /// messages.
    pub(crate) fn call(&mut self, name: &Name, epoch: Epoch) -> Option<u64> {
        let agent = self
            .agent(name, epoch)
            .filter(|agent| agent.state == InstanceState::Running)?;
        agent.count += 1;
        Some(agent.count)
    }

    /// Asks an instance to stop. Returns `true` if the instance exists and was not stopping already.
    pub(crate) fn stop(&mut self, name: &Name, epoch: Epoch) -> bool {
        self.agent(name, epoch).is_some_and(|agent| {
            std::mem::replace(&mut agent.state, InstanceState::Stopping) != InstanceState::Stopping
        })
    }

    /// Removes an ended instance; `false` if there was none.
    pub(crate) fn remove(&mut self, name: &Name, epoch: Epoch) -> bool {
        self.instances.remove(&(name.clone(), epoch)).is_some()
    }

    /// Instances that have not ended.
    pub fn instances(&self) -> impl Iterator<Item = (&Name, Epoch, InstanceState)> {
        self.instances
            .iter()
            .map(|((name, epoch), agent)| (name, *epoch, agent.state))
    }

    /// Returns the specifications and epochs of the instances that handle messages.
    pub fn running(&self) -> impl Iterator<Item = (&AgentSpec, Epoch)> {
        let running = self
            .instances
            .iter()
            .filter(|(_, agent)| agent.state == InstanceState::Running);
        running.map(|((_, epoch), agent)| (&agent.spec, *epoch))
    }

    /// Messages that the running instance of an agent has handled.
    #[must_use]
    pub fn count(&self, name: &Name) -> Option<u64> {
        let mut instances = self
            .instances
            .iter()
            .filter(|((instance_name, _), _)| instance_name == name);
        instances
            .find(|(_, agent)| agent.state == InstanceState::Running)
            .map(|(_, agent)| agent.count)
    }

    fn agent(&mut self, name: &Name, epoch: Epoch) -> Option<&mut Agent> {
        self.instances.get_mut(&(name.clone(), epoch))
    }
}
