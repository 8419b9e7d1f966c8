//! Entry that records how far the adoption or release of a stack has come.
//!
//! An entry reaches the disk before the actions that it covers, so that `recovery` can complete or
//! undo them after a power loss.

use serde::{Deserialize, Serialize};

/// Stage that a hand-over has reached. An adoption goes through `Copy` and `Switch`, and ends with
/// either `Park` or `Undo`. A release has a single stage.
///
/// `C` is the shell's record of a container of Compose, with all that is needed to bring it back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JournalEntry<C> {
    /// The data is being copied; the containers of Compose are untouched.
    Copy,
    /// The stack is switching to Covey: Compose's containers may be stopped already, and the agent
    /// may have been created.
    Switch(Vec<C>),
    /// The stack runs under Covey, and the old containers have to be replaced by stopped copies.
    Park(Vec<C>),
    /// The adoption has failed for `reason`, and Compose's containers have to be restored.
    Undo { containers: Vec<C>, reason: String },
    /// A release is under way, and the stack may be stopped already.
    Release(ReleaseEntry),
}

/// Record of a release. The release may have created volumes, and *placeholders*: dummy containers
/// from which Compose inherits anonymous volumes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseEntry {
    /// Name of the Compose project.
    pub project: String,
    /// Volumes that the release may have created in the engine.
    pub new_volumes: Vec<String>,
    /// `true` if an undo has to start the stack again.
    pub was_running: bool,
}
