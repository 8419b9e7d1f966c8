//! Verdict on the first start of an adopted stack, which decides whether the adoption is undone.
//!
//! The state of the agent is not enough. A service without a health check counts as started at
//! once, even if it crashes a second later. And a crash loop during the start would show only at
//! the start timeout, with the stack down all that time. So the services are watched too, in
//! *rounds* of a few seconds.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    Instant,
    agent::{AgentPhase, ServicePhase, ServiceStatus},
};

use crate::node::{AgentHealth, AgentView};

/// Time for which all services must run without exiting before they count as started. Updates of
/// agents use the same time.
const STABLE_TIME: Duration = Duration::from_secs(5);
/// Number of `STABLE_TIME` periods in which a service may crash. Many services crash until their
/// database is ready.
const STABILITY_ROUNDS: usize = 12;

/// Statuses of the services of a stack, by their names; empty unless this computer runs the stack.
pub(super) type Services = BTreeMap<String, ServiceStatus>;

/// Observation of a stack from the creation of its agent.
#[derive(Clone, Debug)]
pub(super) struct FirstStart {
    /// Time by which the agent must have started; `None` once it has.
    deadline: Option<Instant>,
    /// Failure to report if the agent does not exist.
    reason_if_missing: String,
    rounds: Rounds,
}

/// Search for a service that keeps exiting.
#[derive(Clone, Debug, Default)]
struct Rounds {
    /// End of the current round, and the services at its beginning.
    current: Option<(Instant, Services)>,
    /// Number of consecutive rounds with a crash.
    crashes: usize,
}

impl FirstStart {
    pub(super) fn new(deadline: Instant, reason_if_missing: String) -> Self {
        Self { deadline: Some(deadline), reason_if_missing, rounds: Rounds::default() }
    }

    /// Returns the verdict, with the reason of a failure; `None` while it is undecided.
    pub(super) fn judge(
        &mut self,
        agent: Option<&AgentView>,
        services: &Services,
        now: Instant,
    ) -> Option<Result<(), String>> {
        if let Some(deadline) = self.deadline {
            let Some(agent) = agent else {
                return Some(Err(self.reason_if_missing.clone()));
            };

            match start_result(agent) {
                // The rounds begin again, so that a whole one follows the start.
                Some(Ok(())) => (self.deadline, self.rounds) = (None, Rounds::default()),
                Some(Err(reason)) => return Some(Err(reason)),
                None if now > deadline => return Some(Err("it did not start in time".to_owned())),
                None => {}
            }
        }

        if let Err(reason) = self.rounds.observe(services, now)? {
            return Some(Err(reason));
        }
        if self.deadline.is_some() {
            return None;
        }

        // Without services on this computer, only the state of the agent can show a failure.
        if services.is_empty() {
            return Some(agent.and_then(start_result).unwrap_or(Ok(())));
        }
        Some(Ok(()))
    }
}

impl Rounds {
    /// Returns `Ok` at the end of a round without a crash, and an error after too many with one.
    fn observe(&mut self, services: &Services, now: Instant) -> Option<Result<(), String>> {
        if self.current.as_ref().is_some_and(|(end, _)| now < *end) {
            return None;
        }
        let (_, before) = self.current.replace((now + STABLE_TIME, services.clone()))?;

        let crashed = services.iter().find(|(name, status)| {
            let has_restarted = before
                .get(*name)
                .is_some_and(|earlier| earlier.restarts != status.restarts);
            status.phase == ServicePhase::BackingOff || has_restarted
        });
        let Some((name, _)) = crashed else {
            self.crashes = 0;
            return Some(Ok(()));
        };

        self.crashes += 1;
        if self.crashes < STABILITY_ROUNDS {
            return None;
        }
        Some(Err(format!("the service {name} keeps crashing")))
    }
}

/// Returns the result of the first start of an adopted stack; `None` while it is undecided.
fn start_result(agent: &AgentView) -> Option<Result<(), String>> {
    let failure = match &agent.last_exit {
        Some(exit) if !exit.reason.is_clean() => Some(&exit.reason),
        _ => None,
    };

    match (agent.phase, failure) {
        (Some(AgentPhase::Running), _) | (Some(AgentPhase::Finished), None) => Some(Ok(())),
        (Some(AgentPhase::Starting), _) if agent.restarts == 0 => None,
        (_, Some(reason)) => Some(Err(format!("it {reason}"))),
        _ if !agent.should_run => Some(Err("it was stopped".to_owned())),
        _ if agent.health == AgentHealth::Unhealthy => {
            let mut causes = agent.waiting.clone();
            if let Some(note) = &agent.health_note {
                causes.insert(0, format!("it {note}"));
            }
            Some(Err(causes.join(": ")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_may_crash_until_its_database_is_ready() {
        assert_eq!(first_verdict(|second| second.min(18)), (25, Ok(())));
    }

    #[test]
    fn service_that_crashes_for_a_minute_fails() {
        let failure = Err("the service app keeps crashing".to_owned());

        assert_eq!(first_verdict(|second| second), (60, failure));
    }

    /// Returns the first verdict on a service with these restarts by each second, and its second.
    fn first_verdict(restarts_by: fn(u32) -> u32) -> (u32, Result<(), String>) {
        let mut rounds = Rounds::default();
        let verdict = (0..100).find_map(|second| {
            let status =
                ServiceStatus { restarts: restarts_by(second), ..ServiceStatus::default() };
            let now = Instant(0) + Duration::from_secs(second.into());
            Some((second, rounds.observe(&[("app".to_owned(), status)].into(), now)?))
        });
        verdict.unwrap()
    }
}
