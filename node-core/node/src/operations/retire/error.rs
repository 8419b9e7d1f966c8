//! Error of a retirement, and of its steps.

use covey_raft::ProposeError;
use covey_types::{Name, NodeId};

use crate::base::requests::AskError;

/// Reason why a retirement or one of its steps failed. Agents may have moved, but no data is lost.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RetireError {
    /// The node is not a member: choose another.
    #[error("there is no computer {node}")]
    UnknownNode { node: NodeId },
    /// Data would be lost or stranded: resolve each risk.
    #[error("{}", risks.join("; "))]
    DataAtRisk { risks: Vec<String> },
    /// The agents have not moved in time: try again.
    #[error("{} agents have not moved", agents.len())]
    HandOverIncomplete { agents: Vec<Name> },
    /// The member did not answer, so it may have snapshots that would be lost: try again.
    #[error("computer {} did not list its snapshots", member.short())]
    Silent { member: NodeId },
    /// Only another admin can remove this node: switch one on.
    #[error("no other admin is reachable")]
    NoOtherAdmin,
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

impl RetireError {
    /// Adds a note to a `DataAtRisk` error that agents may have been handed over already.
    pub(crate) fn after_hand_over(mut self) -> Self {
        if let Self::DataAtRisk { risks } = &mut self {
            risks.push("Agents of this computer may already have moved or restarted".to_owned());
        }
        self
    }
}
