//! Checks of the requirements of agents on this computer.

use covey_types::agent::{AgentSpec, Requirement};

use crate::requirement_check::RequirementCheck;

/// Checks a requirement on this computer. Starts no program, and pulls no image.
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    crate::runtime::preflight::check(requirement).await
}

/// Describes a container on this computer that writes to the files of an agent, with the remedy;
/// `None` if there is none, or no engine answers.
pub async fn other_writer(spec: &AgentSpec) -> Option<String> {
    crate::runtime::container::writers::other_writer(spec).await
}
