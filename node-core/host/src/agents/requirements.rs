//! Checks of the requirements of agents on this computer.

use covey_types::agent::Requirement;

use crate::requirement_check::RequirementCheck;

/// Checks a requirement on this computer. Starts no program, and pulls no image.
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    crate::runtime::preflight::check(requirement).await
}
