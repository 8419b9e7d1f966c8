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
