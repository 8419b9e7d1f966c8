//! Restart rule of an agent, and the consequence of an exit under that rule.
//!
//! An agent that exits restarts after a delay, which doubles with each exit in a sliding window.
//! After too many exits in that window it is *parked*: it counts as failed, and stays down.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{agent::AgentExit, time::Wall};

/// Restart rule of an agent, as in Erlang/OTP supervisors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct RestartRule {
    /// Exits that trigger a restart.
    pub policy: RestartPolicy,
    /// Restarts allowed within `window_ms`; the next exit parks the agent as failed.
    pub max_restarts: u32,
    /// Sliding window, in milliseconds.
    pub window_ms: u64,
    /// Delay before the first restart, in milliseconds; doubles up to thirty seconds.
    pub backoff_ms: u64,
}

impl Default for RestartRule {
    fn default() -> Self {
        Self {
            policy: RestartPolicy::Permanent,
            max_restarts: 5,
            window_ms: 60_000,
            backoff_ms: 100,
        }
    }
}

/// Exits that trigger a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RestartPolicy {
    /// Every exit.
    #[default]
    Permanent,
    /// Every exit except a clean exit.
    Transient,
    /// No exit.
    Temporary,
}

/// Consequence of an exit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitConsequence {
    /// Restart after a delay.
    Restart(Duration),
    /// No restart: the agent ended as intended.
    Finish,
    /// The restart limit is exceeded: the agent has failed.
    Park,
}

impl ExitConsequence {
    /// Maximum delay before a restart.
    pub const MAX_BACKOFF: Duration = Duration::from_secs(30);

    /// Returns the consequence of an exit at `now`. `exit_times` holds the earlier exits within the
    /// window; an exit that counts towards the restart limit is added.
    ///
    /// The times are wall-clock times, since they move with the agent from node to node.
    pub fn from_exit(
        exit_times: &mut Vec<Wall>,
        now: Wall,
        rule: &RestartRule,
        exit: &AgentExit,
    ) -> Self {
        let should_restart = match rule.policy {
            RestartPolicy::Permanent => true,
            RestartPolicy::Transient => !exit.reason.is_clean(),
            RestartPolicy::Temporary => false,
        };
        if !should_restart {
            return Self::Finish;
        }

        // If the agent died while handling a message, we blame the message and do not count the
        // exit. Otherwise one caller with bad input could get the agent parked for everyone.
        if exit.handling && rule.max_restarts > 0 {
            return Self::Restart(Duration::from_millis(rule.backoff_ms));
        }

        // Forget exits outside of the window. That includes times in the future, which stem from a
        // clock that was set back since, or from the clock of another node.
        exit_times.retain(|time| now.0.checked_sub(time.0).is_some_and(|age| age < rule.window_ms));
        let count = u32::try_from(exit_times.len()).unwrap_or(u32::MAX);
        if count >= rule.max_restarts {
            return Self::Park;
        }
        exit_times.push(now);

        // Double the delay for each earlier exit in the window.
        let factor = 1_u32.checked_shl(count).unwrap_or(u32::MAX);
        let backoff = Duration::from_millis(rule.backoff_ms).saturating_mul(factor);
        Self::Restart(backoff.min(Self::MAX_BACKOFF))
    }
}
