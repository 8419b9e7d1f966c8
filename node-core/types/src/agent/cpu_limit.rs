//! Validation of the limit on CPU time.

use crate::agent::{AgentLimits, AgentSpec, Runtime, SpecError};

impl AgentLimits {
    /// Highest CPU limit, in percent of one CPU. This is 1,024 CPUs, more than any machine has.
    pub const MAX_CPU_PERCENT: u32 = 102_400;
}

/// Checks that `limit` is between 1 and `max`, if it is set. `field` names it in the error.
pub(crate) fn check_limit(
    field: &'static str,
    limit: Option<u32>,
    max: u32,
) -> Result<(), SpecError> {
    match limit {
        Some(value) if !(1..=max).contains(&value) => {
            Err(SpecError::OutOfBounds { field, value: value.into(), min: 1, max: max.into() })
        }
        _ => Ok(()),
    }
}

impl AgentSpec {
    pub(super) fn check_cpu_limit(&self) -> Result<(), SpecError> {
        const FIELD: &str = "limits.cpu_percent";

        let can_be_limited = matches!(self.runtime, Runtime::Program(_) | Runtime::Project(_));
        if self.limits.cpu_percent.is_some() && !can_be_limited {
            let needs = "a program or a container";
            return Err(SpecError::Needs { field: FIELD, needs });
        }

        check_limit(FIELD, self.limits.cpu_percent, AgentLimits::MAX_CPU_PERCENT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Name, agent::Program};

    #[test]
    fn cpu_limit_needs_a_process_and_a_positive_value() {
        let is_valid = |runtime, percent| {
            let mut spec = AgentSpec::new(Name::new("a").unwrap(), runtime);
            spec.limits.cpu_percent = Some(percent);
            spec.check_cpu_limit().is_ok()
        };

        assert!(is_valid(Runtime::Program(Program::default()), 150));
        assert!(!is_valid(Runtime::Program(Program::default()), 0));
        assert!(!is_valid(Runtime::Endpoint { port: 80, url: None }, 150));
    }
}
