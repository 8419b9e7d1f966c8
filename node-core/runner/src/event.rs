//! Events that the host reports to its node.

use covey_types::{
    Epoch, Name,
    agent::{AgentExit, AgentState, DataReport},
};

/// Event in the life cycle of an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostEvent {
    /// The agent accepts calls.
    Started { name: Name, epoch: Epoch },
    /// The agent is ready to restore its state.
    Warm { name: Name, epoch: Epoch },
    /// The agent has no call in progress and accepts none. `result` is its exported state.
    Suspended { name: Name, epoch: Epoch, result: Result<AgentState, String> },
    /// The agent exported its state.
    Snapshot { name: Name, epoch: Epoch, state: AgentState },
    /// The data of an agent changed, or was checked.
    Data { name: Name, report: DataReport },
    /// The instance ended and left nothing behind; emitted exactly once per start.
    Exited { name: Name, epoch: Epoch, exit: AgentExit },
}
