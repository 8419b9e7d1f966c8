//! Parts that the adoption of a stack, its release and their recovery have in common.

use covey_types::{Instant, Name};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Command, Node};

/// Step of an adoption or a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum StackStep {
    /// The data is copied while the stack runs.
    Copying,
    /// The stack moves back to this computer.
    Returning,
    /// The containers stop.
    Stopping,
    /// Covey takes a snapshot, and starts its containers.
    Starting,
    /// The containers of Compose are replaced by stopped copies.
    Parking,
    /// Volumes, tags and files are prepared for Compose.
    HandingOver,
    /// A step has failed, and the earlier ones are undone.
    Undoing,
}

impl StackStep {
    /// Returns the description of the step for people.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::Copying => "Copying the data into a first snapshot",
            Self::Returning => "Bringing the stack back to this computer",
            Self::Stopping => "Stopping the containers",
            Self::Starting => "Starting the stack under Covey",
            Self::Parking => "Setting the old containers aside",
            Self::HandingOver => "Preparing volumes, images and files for Compose",
            Self::Undoing => "Undoing the steps so far",
        }
    }
}

/// Returns the command that stops an agent; `None` if the agent is stopped or does not exist.
pub(super) fn stop_command(node: &Node, name: &Name) -> Option<Box<Command>> {
    if !node.agent(name)?.should_run {
        return None;
    }
    Some(Box::new(Command::StopAgent { name: name.clone() }))
}

/// Returns the command that starts a stopped agent; `None` if there is no such agent.
pub(super) fn resume_command(node: &Node, name: &Name) -> Option<Box<Command>> {
    if node.agent(name)?.should_run {
        return None;
    }
    Some(Box::new(Command::ResumeAgent { name: name.clone() }))
}

/// Returns `true` once an agent has no active instance, and fails if it has one after `deadline`.
pub(super) fn has_stopped(
    node: &Node,
    name: &Name,
    deadline: Instant,
    now: Instant,
) -> Result<bool, String> {
    match node.agent(name).and_then(|agent| agent.phase) {
        Some(phase) if phase.is_active() && now > deadline => {
            Err("its containers do not stop".to_owned())
        }
        Some(phase) => Ok(!phase.is_active()),
        None => Ok(true),
    }
}
