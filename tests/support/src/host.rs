//! Simulated host: the actual agent instances of a machine, and their message counts.

use std::collections::BTreeMap;

use covey_types::{Epoch, Name, agent::AgentState};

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
    /// Requires a state before it handles messages.
    waits: bool,
    /// State that arrived before the instance was warm.
    given: Option<Option<AgentState>>,
    /// Handled messages, including those of earlier instances in the restored state.
    count: u64,
    /// Count at the last snapshot.
    told: u64,
    /// Number of suspensions.
    suspensions: u64,
}

/// Agent instances of one process; they end with the process.
#[derive(Clone, Debug, Default)]
pub struct Host {
    instances: BTreeMap<(Name, Epoch), Agent>,
    newest: BTreeMap<Name, Epoch>,
}

/// Result of a start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Begun {
    /// The instance has ended or is stopping.
    Not,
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
    /// If another instance of the agent has not ended here, or had this epoch or a later one.
    pub(crate) fn start(&mut self, name: &Name, epoch: Epoch, waits: bool) {
        let other = self.instances.keys().find(|(other, _)| other == name);
        assert!(other.is_none(), "host: {name} starts as {epoch:?} while {other:?} has not ended");
        let newest = self.newest.insert(name.clone(), epoch);
        assert!(newest < Some(epoch), "host: {name} starts as {epoch:?} after {newest:?}");
        let state = InstanceState::Starting;
        let agent = Agent { state, waits, given: None, count: 0, told: 0, suspensions: 0 };
        self.instances.insert((name.clone(), epoch), agent);
    }

    /// Completes the start of an instance.
    pub(crate) fn started(&mut self, name: &Name, epoch: Epoch) -> Begun {
        let Some(agent) =
            self.agent(name, epoch).filter(|agent| agent.state == InstanceState::Starting)
        else {
            return Begun::Not;
        };
        if agent.waits && agent.given.is_none() {
            agent.state = InstanceState::Warm;
            return Begun::Warm;
        }
        agent.state = InstanceState::Running;
        let count = agent.given.take().flatten().map_or(0, |state| count_of(&state));
        (agent.count, agent.told) = (count, count);
        Begun::Running
    }

    /// Restores the state of an instance, or an empty state. Returns `false` if the instance is not
    /// warm yet.
    pub(crate) fn give(&mut self, name: &Name, epoch: Epoch, state: Option<AgentState>) -> bool {
        let Some(agent) = self.agent(name, epoch) else { return false };
        agent.given = Some(state);
        let ready = agent.state == InstanceState::Warm;
        if ready {
            agent.state = InstanceState::Starting;
        }
        ready
    }

    /// Suspends an instance and returns the number of the suspension.
    pub(crate) fn suspend(&mut self, name: &Name, epoch: Epoch) -> Option<u64> {
        let agent =
            self.agent(name, epoch).filter(|agent| agent.state == InstanceState::Running)?;
        agent.state = InstanceState::Suspended;
        agent.suspensions += 1;
        Some(agent.suspensions)
    }

    /// State of an instance if suspension number `nth` still lasts.
    pub(crate) fn suspended(&mut self, name: &Name, epoch: Epoch, nth: u64) -> Option<AgentState> {
        let agent = self.agent(name, epoch)?;
        let still = agent.state == InstanceState::Suspended && agent.suspensions == nth;
        still.then(|| state_of(agent.count))
    }

    /// Resumes a suspended instance.
    pub(crate) fn resume(&mut self, name: &Name, epoch: Epoch) {
        if let Some(agent) =
            self.agent(name, epoch).filter(|agent| agent.state == InstanceState::Suspended)
        {
            agent.state = InstanceState::Running;
        }
    }

    /// State of a running instance if its count has changed since the last snapshot.
    pub(crate) fn snapshot(&mut self, name: &Name, epoch: Epoch) -> Option<AgentState> {
        let agent = self.agent(name, epoch).filter(|agent| agent.waits)?;
        let changed = agent.state == InstanceState::Running && agent.count != agent.told;
        agent.told = agent.count;
        changed.then(|| state_of(agent.count))
    }

    /// Delivers a message to an instance and returns its count; `None` if the instance handles no
    /// messages.
    pub(crate) fn call(&mut self, name: &Name, epoch: Epoch) -> Option<u64> {
        let agent =
            self.agent(name, epoch).filter(|agent| agent.state == InstanceState::Running)?;
        agent.count += 1;
        Some(agent.count)
    }

    /// Stops an instance. Returns `false` if there is none to stop; and the final state, for an
    /// agent that hands its state over.
    pub(crate) fn stop(&mut self, name: &Name, epoch: Epoch) -> (bool, Option<AgentState>) {
        let runs = |agent: &&mut Agent| agent.waits && agent.state == InstanceState::Running;
        let last = self.agent(name, epoch).filter(runs).map(|agent| state_of(agent.count));
        match self.agent(name, epoch) {
            Some(agent) if agent.state != InstanceState::Stopping => {
                agent.state = InstanceState::Stopping;
                (true, last)
            }
            Some(_) | None => (false, None),
        }
    }

    /// Removes an ended instance; `false` if there was none.
    pub(crate) fn ended(&mut self, name: &Name, epoch: Epoch) -> bool {
        self.instances.remove(&(name.clone(), epoch)).is_some()
    }

    /// Instances that have not ended.
    pub fn instances(&self) -> impl Iterator<Item = (&Name, Epoch, InstanceState)> {
        self.instances.iter().map(|((name, epoch), agent)| (name, *epoch, agent.state))
    }

    /// Messages that the running instance of an agent has handled.
    #[must_use]
    pub fn count(&self, name: &Name) -> Option<u64> {
        let runs = |agent: &Agent| {
            matches!(agent.state, InstanceState::Running | InstanceState::Suspended)
        };
        let mut instances = self.instances.iter().filter(|((other, _), _)| other == name);
        instances.find(|(_, agent)| runs(agent)).map(|(_, agent)| agent.count)
    }

    fn agent(&mut self, name: &Name, epoch: Epoch) -> Option<&mut Agent> {
        self.instances.get_mut(&(name.clone(), epoch))
    }
}

/// State with a count.
pub(crate) fn state_of(count: u64) -> AgentState {
    count.to_string().into_bytes().into()
}

/// Parses the count in a state.
///
/// # Panics
///
/// If the state holds no count.
#[must_use]
#[expect(clippy::panic, reason = "H1: the host of the simulator writes counts only")]
pub fn count_of(state: &AgentState) -> u64 {
    let count = std::str::from_utf8(&state.0).ok().and_then(|text| text.parse().ok());
    count.unwrap_or_else(|| panic!("host: {state:?} is no count"))
}
