//! Progress and report of a drill: a test of the failover of one computer's stacks.

use covey_types::{
    event::Excerpt,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Latest drill of a home computer. It remains as the report until the next one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillRecord {
    /// Member that was asked for the drill, and that conducts it while it is online.
    pub by: NodeId,
    /// Standby to which the stacks move.
    pub to: NodeId,
    pub started: Wall,
    pub phase: DrillPhase,
    /// Start of the phase.
    pub since: Wall,
    pub stacks: Vec<DrilledStack>,
}

/// Step of a drill, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DrillPhase {
    /// The stacks move to the standby, and start there.
    Leaving,
    /// They stay, so that the paths of their clients get checked.
    Staying,
    /// They move home.
    Returning,
    Ended,
}

/// Result of a drill for one stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrilledStack {
    pub name: Name,
    /// Seconds from the start of the drill until the stack worked on the standby; `None` before.
    pub worked_after_s: Option<u64>,
    /// `true` if a probe has seen the stack answer there.
    pub has_answered: bool,
    /// First thing that went wrong.
    pub fault: Option<Excerpt>,
}
