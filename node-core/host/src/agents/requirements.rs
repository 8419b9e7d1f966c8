//! Checks of the requirements of agents on this computer.

use std::time::Duration;

use covey_types::agent::Requirement;

/// Result of checking one requirement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequirementCheck {
    /// Reason why a start would fail, as a phrase for people; `None` if the check found none.
    pub unmet: Option<String>,
    /// Time for which the result should be reused; zero for a cheap check.
    pub valid_for: Duration,
}

/// Checks a requirement on this computer. Starts no program, and pulls no image.
#[cfg_attr(not(unix), expect(clippy::unused_async, reason = "programs run on Unix alone"))]
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    #[cfg(unix)]
    let check = crate::runtime::preflight::check(requirement).await;
    #[cfg(not(unix))]
    let check = {
        let _unused_without_programs = requirement;
        let cause = format!("programs do not run on {}", std::env::consts::OS);
        RequirementCheck { unmet: Some(cause), valid_for: Duration::ZERO }
    };
    check
}
