//! Workflow commands, and their errors.
//!
//! Commands only start and cancel workflows. Progress needs no command, because it follows from
//! the log entries that end the workflow's tasks.

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::WorkflowPlan;

/// Command that changes workflows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkflowCommand {
    /// Starts a workflow. An ended workflow of the same name is replaced.
    Start { name: Name, plan: Box<WorkflowPlan> },
    /// Stops the running steps, and then undoes what the workflow has done so far.
    Cancel { name: Name },
    /// Like `Cancel`, but allowed only for a workflow that the proposing node started.
    Withdraw { name: Name },
}

/// Error of a workflow command; nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum WorkflowError {
    /// A workflow with this name is still running: wait for it, or choose another name.
    #[error("a workflow named {name} runs already")]
    Running { name: Name },
    /// The workflow is unknown, or ended so long ago that it has been dropped.
    #[error("there is no workflow {name}")]
    Unknown { name: Name },
    /// The workflow has ended: there is nothing to cancel.
    #[error("the workflow {name} has ended")]
    Ended { name: Name },
    /// A step is invalid.
    #[error("{place}: {reason}")]
    Invalid {
        /// Location of the error, such as `step build`, or `steps` for the plan as a whole.
        place: String,
        reason: String,
    },
    /// Too many workflows run: wait until some end.
    #[error("the limit of {capacity} running workflows is reached")]
    Full {
        /// Maximum number of running workflows.
        capacity: usize,
    },
    /// Another node started the workflow: an admin may cancel it.
    #[error("another computer started the workflow {name}")]
    NotStarter { name: Name },
    /// This node has too many workflows running: wait until some end.
    #[error("{capacity} workflows of this computer run already, the maximum")]
    OwnerFull {
        /// Maximum number of running workflows of a node.
        capacity: usize,
    },
}
