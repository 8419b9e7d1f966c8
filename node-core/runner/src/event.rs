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
    /// The instance is ready for its data.
    Warm { name: Name, epoch: Epoch },
    /// The agent has ended for a move. `result` describes its last snapshot.
    Suspended { name: Name, epoch: Epoch, result: Result<AgentState, String> },
    /// The data of an agent changed, or was checked.
    Data { name: Name, report: DataReport },
    /// The instance ended and left nothing behind; emitted exactly once per start.
    Exited { name: Name, epoch: Epoch, exit: AgentExit },
}
