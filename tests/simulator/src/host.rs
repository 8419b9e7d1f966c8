//! Simulated host: the actual agent instances of a machine, and their message counts.

use std::collections::BTreeMap;

use covey_types::{
    Epoch, Name,
    agent::{AgentSpec, AgentState},
};

/// Actual state of an agent instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InstanceState {
    /// Start requested.
    Starting,
    /// Started, and waiting for its state.
    Warm,
    /// Handles messages.
    Running,
    /// Holds messages back.
    Suspended,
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
    /// State to restore at the end of the start; `Some(None)` is an empty state.
    pending_state: Option<Option<AgentState>>,
    /// Handled messages, including those of earlier instances in the restored state.
    count: u64,
    /// Count at the last snapshot; `None` if a snapshot is due although the count is unchanged.
    snapshot_count: Option<u64>,
    /// Number of suspensions.
    suspensions: u64,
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
            pending_state: None,
            count: 0,
            snapshot_count: Some(0),
            suspensions: 0,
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
        if agent.needs_state && agent.pending_state.is_none() {
            agent.state = InstanceState::Warm;
            return StartOutcome::Warm;
        }
        agent.state = InstanceState::Running;
        // A real host exports a restored state too, because a failover has left only one copy.
        if let Some(state) = agent.pending_state.take().flatten() {
            (agent.count, agent.snapshot_count) = (count_of(&state), None);
        }
        StartOutcome::Running
    }

    /// Passes an instance the state to restore; `None` is an empty state. Returns `true` if the
    /// instance was waiting for it, so that the caller must complete the start again.
    pub(crate) fn restore_state(
        &mut self,
        name: &Name,
        epoch: Epoch,
        state: Option<AgentState>,
    ) -> bool {
        let Some(agent) = self.agent(name, epoch) else {
            return false;
        };
        agent.pending_state = Some(state);
        let was_waiting = agent.state == InstanceState::Warm;
        if was_waiting {
            agent.state = InstanceState::Starting;
        }
        was_waiting
    }

    /// Suspends an instance and returns the number of the suspension.
    pub(crate) fn suspend(&mut self, name: &Name, epoch: Epoch) -> Option<u64> {
        let agent = self
            .agent(name, epoch)
            .filter(|agent| agent.state == InstanceState::Running)?;
        agent.state = InstanceState::Suspended;
        agent.suspensions += 1;
        Some(agent.suspensions)
    }

    /// Returns the state of an instance if its suspension number `nth` has not ended yet.
    pub(crate) fn suspended_state(
        &mut self,
        name: &Name,
        epoch: Epoch,
        nth: u64,
    ) -> Option<AgentState> {
        let agent = self.agent(name, epoch)?;
        let is_still_suspended =
            agent.state == InstanceState::Suspended && agent.suspensions == nth;
        is_still_suspended.then(|| state_of(agent.count))
    }

    /// Resumes a suspended instance.
    pub(crate) fn resume(&mut self, name: &Name, epoch: Epoch) {
        if let Some(agent) = self
            .agent(name, epoch)
            .filter(|agent| agent.state == InstanceState::Suspended)
        {
            agent.state = InstanceState::Running;
        }
    }

    /// State of a running instance if it was restored or has changed since the last snapshot.
    pub(crate) fn snapshot(&mut self, name: &Name, epoch: Epoch) -> Option<AgentState> {
        let agent = self.agent(name, epoch).filter(|agent| agent.needs_state)?;
        if agent.state != InstanceState::Running || agent.snapshot_count == Some(agent.count) {
            return None;
        }
        agent.snapshot_count = Some(agent.count);
        Some(state_of(agent.count))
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

    /// Asks an instance to stop. Returns `true` if the instance exists and was not stopping
    /// already, and the final state if the instance was running and keeps a state.
    pub(crate) fn stop(&mut self, name: &Name, epoch: Epoch) -> (bool, Option<AgentState>) {
        let has_live_state =
            |agent: &&mut Agent| agent.needs_state && agent.state == InstanceState::Running;
        let final_state = self
            .agent(name, epoch)
            .filter(has_live_state)
            .map(|agent| state_of(agent.count));
        match self.agent(name, epoch) {
            Some(agent) if agent.state != InstanceState::Stopping => {
                agent.state = InstanceState::Stopping;
                (true, final_state)
            }
            Some(_) | None => (false, None),
        }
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
        let is_active = |agent: &Agent| {
            matches!(agent.state, InstanceState::Running | InstanceState::Suspended)
        };
        let mut instances = self
            .instances
            .iter()
            .filter(|((instance_name, _), _)| instance_name == name);
        instances
            .find(|(_, agent)| is_active(agent))
            .map(|(_, agent)| agent.count)
    }

    fn agent(&mut self, name: &Name, epoch: Epoch) -> Option<&mut Agent> {
        self.instances.get_mut(&(name.clone(), epoch))
    }
}

/// Encodes a message count as the state of an agent.
pub(crate) fn state_of(count: u64) -> AgentState {
    count.to_string().into_bytes().into()
}

/// Parses the count in a state.
///
/// # Panics
///
/// If the state holds no count.
#[must_use]
pub fn count_of(state: &AgentState) -> u64 {
    let count = std::str::from_utf8(&state.0).ok().and_then(|text| text.parse().ok());
    count.unwrap_or_else(|| panic!("host: {state:?} is no count"))
}
