//! Checks of the requirements of agents on this computer.

use covey_types::agent::Requirement;

use crate::requirement_check::RequirementCheck;

/// Checks a requirement on this computer. Starts no program, and pulls no image.
#[cfg_attr(not(unix), expect(clippy::unused_async, reason = "programs run on Unix alone"))]
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    #[cfg(unix)]
    let check = crate::runtime::preflight::check(requirement).await;
    #[cfg(not(unix))]
    let check = {
        let _unused_without_programs = requirement;
        let cause = format!("programs do not run on {}", std::env::consts::OS);
        RequirementCheck { unmet: Some(cause), valid_for: std::time::Duration::ZERO }
    };
    check
}
