//! Result of checking a requirement: a program, folder or image that an agent needs.

use std::time::Duration;

/// Result of checking one requirement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequirementCheck {
    /// Reason why a start would fail, as a phrase for people; `None` if the check found none.
    pub unmet: Option<String>,
    /// Time for which the result should be reused; zero for a cheap check.
    pub valid_for: Duration,
}

/// Reason for a start that is checked in advance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum StartOccasion {
    /// The agent comes from another computer, with its data.
    #[default]
    Move,
    /// The agent starts again as it is.
    Restart,
    /// The agent gets a new specification, and keeps its data.
    Update,
    /// The agent gets other data, and perhaps the specification that belongs to it.
    Restore,
    /// The stack replaces the containers of Compose.
    Adoption,
}
