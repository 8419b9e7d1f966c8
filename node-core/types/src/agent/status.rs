//! Status of an agent instance, and its exit.
//!
//! An *instance* is one run of an agent. Its node publishes the status to all members, so the
//! history of restarts survives a move to another node.

use std::{fmt, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    DurationExt as _,
    agent::{
        StackLease,
        probe::{ProbeState, ProbeStatus},
        wait::AgentWait,
    },
    ansi,
    ids::Epoch,
    time::Wall,
};

/// Status of an agent instance, reported by its node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentStatus {
    /// Number of the instance; a later instance has a higher epoch.
    pub epoch: Epoch,
    /// Value of [`Intent::serial`](crate::agent::Intent::serial) at the start.
    pub serial: u64,
    pub phase: AgentPhase,
    /// Start of the phase.
    pub since: Wall,
    /// Restarts since the last start by a user, on any node.
    pub restarts: u32,
    /// Times of the exits within the window of the restart rule, oldest first.
    pub exit_times: Vec<Wall>,
    /// Epoch issued at the agent's latest crash; zero if it never crashed. Other agents in its
    /// supervision group compare this with their own epoch: if theirs is lower, they started before
    /// the crash, and restart.
    pub crash_epoch: Epoch,
    pub last_exit: Option<AgentExit>,
    /// Lasting fault of a service of a project, such as "the service db fails its health check".
    /// For an agent that keeps a state, the reason why it cannot export that state.
    #[serde(default)]
    pub service_fault: Option<String>,
    /// `true` while a project waits for a data folder, because one of its images declares a volume.
    #[serde(default)]
    pub needs_data_folder: bool,
    /// Whether a stack's containers are stopped or keep running if their node fails.
    #[serde(default)]
    pub lease: StackLease,
    /// Time of `last_exit`.
    #[serde(default)]
    pub last_exit_at: Option<Wall>,
    /// Probes of the instance's ports, made on its own computer.
    #[serde(default)]
    pub probes: Vec<ProbeStatus>,
    /// Wait for this instance, or for the new version that starts beside it.
    #[serde(default)]
    pub wait: Option<Box<AgentWait>>,
    /// Approximate working set of a stack, in MiB; zero for other agents, and until it is measured.
    #[serde(default)]
    pub memory_mib: u32,
}

impl AgentStatus {
    /// Returns a probe that has passed in an earlier instance, and has only failed in this one,
    /// which is running and still has time.
    #[must_use]
    pub fn awaited_probe(&self) -> Option<&ProbeStatus> {
        self.probes.iter().find(|probe| {
            self.phase == AgentPhase::Running
                && probe.state == ProbeState::Pending
                && probe.expected.is_some()
                && probe.answer.is_some()
        })
    }

    /// Returns `true` if the instance runs, and neither a service nor a probe has a lasting fault.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.phase == AgentPhase::Running
            && self.service_fault.is_none()
            && self.probe_in(ProbeState::Down).is_none()
    }

    /// Returns the oldest probe in the given state; `None` unless the instance is running.
    #[must_use]
    pub fn probe_in(&self, state: ProbeState) -> Option<&ProbeStatus> {
        self.probes
            .iter()
            .filter(|probe| probe.state == state && self.phase == AgentPhase::Running)
            .min_by_key(|probe| probe.since)
    }
}

/// Phase of an agent instance on its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AgentPhase {
    /// The host is starting the agent.
    Starting,
    /// The agent accepts messages.
    Running,
    /// The agent accepts no messages: its state moves to a remote node, where the agent resumes.
    Migrating,
    /// The instance waits for the state of the instance on a remote node.
    Arriving,
    /// The agent ended and waits for its restart.
    BackingOff,
    /// The host is stopping the agent.
    Stopping,
    /// The agent ended as intended, and the restart policy requires no restart.
    Finished,
    /// The agent exceeded its restart limit: it stays parked until a user restarts it, or until its
    /// next attempt; see `AgentSpec::retries_after_failure`.
    Failed,
}

impl AgentPhase {
    /// Returns `true` if the host executes an instance in this phase.
    #[must_use]
    pub fn is_active(self) -> bool {
        matches!(self, Self::Starting | Self::Running | Self::Migrating | Self::Stopping)
    }
}

/// Exit of an agent instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentExit {
    #[serde(with = "crate::wire::tagged")]
    #[ts(as = "ExitReason")]
    pub reason: ExitReason,
    /// Last lines of output, oldest first. Empty in a status, because every member gets that. A
    /// client that may read the agent's log fills them in from there.
    pub tail: Vec<String>,
    /// `true` if the instance ended while it handled a message.
    pub handling: bool,
}

impl AgentExit {
    /// Maximum number of lines in `tail`, which is enough for a stack trace.
    pub const MAX_TAIL_LINES: usize = 20;

    /// Describes the exit for members and notifications. Output may hold a password, and is left
    /// out.
    #[must_use]
    pub fn cause(&self) -> String {
        self.reason.to_string()
    }

    /// Returns the line of output that most likely names the cause: usually the last one. Node.js
    /// and npm end with their version or their log file, and have the error further up.
    #[must_use]
    pub fn error_line(tail: &[String]) -> Option<String> {
        let mut lines = tail
            .iter()
            .map(|line| ansi::strip(line).trim().to_owned())
            .filter(|line| !line.is_empty());
        let last = lines.next_back()?;

        let is_trailer = last.starts_with("npm ") || last.starts_with("Node.js v");
        if !is_trailer {
            return Some(last);
        }

        let error = lines.rfind(|line| line.contains("Error: ") || line.contains("Missing script"));
        Some(error.unwrap_or(last))
    }
}

/// Reason for the exit of an agent instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum ExitReason {
    /// Stopped on request.
    Stopped,
    /// Exited with a code; 0 is a clean exit.
    Exited { code: i32 },
    /// Killed by a signal.
    Killed { signal: i32 },
    /// Program that cannot run on this node: missing, built for a different system, or not
    /// executable. A different node may succeed.
    CannotRun {
        /// Cause and remedy.
        error: String,
    },
    /// Failed start; the next attempt may succeed.
    NotStarted { error: String },
    /// Port that failed its health check too often.
    Unhealthy { port: String, error: String },
    /// Memory limit exceeded.
    OverMemory { used_mib: u32, limit_mib: u32 },
    /// Timeout of a message exceeded.
    OverTime {
        /// Limit, in milliseconds.
        limit_ms: u64,
    },
    /// Stopped on request, and killed at the end of its stop timeout: its files may be incomplete.
    StopTimeout {
        /// Time that the program had, in milliseconds.
        after_ms: u64,
    },
}

impl ExitReason {
    /// Returns the reason for a program that was killed `after` the request to stop.
    #[must_use]
    pub fn stop_timeout(after: Duration) -> Self {
        Self::StopTimeout { after_ms: after.saturating_millis() }
    }

    /// Returns `true` if `text` displays a reason that is no clean exit.
    #[must_use]
    pub fn describes_failure(text: &str) -> bool {
        const BEGINNINGS: [&str; 7] = [
            "exited with code ",
            "killed by signal ",
            "cannot run: ",
            "could not start: ",
            "failed its health check: ",
            "out of memory: ",
            "timed out: ",
        ];
        text != "exited with code 0" && BEGINNINGS.iter().any(|start| text.starts_with(start))
    }

    /// Returns `true` for a clean exit.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        matches!(self, Self::Stopped | Self::Exited { code: 0 })
    }
}

impl fmt::Display for ExitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stopped => write!(f, "stopped"),
            Self::Exited { code } => write!(f, "exited with code {code}"),
            Self::Killed { signal } => write!(f, "killed by signal {signal}"),
            Self::CannotRun { error } => write!(f, "cannot run: {error}"),
            Self::NotStarted { error } => write!(f, "could not start: {error}"),
            Self::Unhealthy { port, error } => {
                write!(f, "failed its health check: port {port}: {error}")
            }
            Self::OverMemory { used_mib, limit_mib } => {
                write!(f, "out of memory: used {used_mib} of {limit_mib} MiB")
            }
            Self::OverTime { limit_ms } => {
                write!(f, "timed out: a message took longer than {limit_ms} ms")
            }
            Self::StopTimeout { after_ms } => {
                let time = Duration::from_millis(*after_ms);
                write!(f, "killed after {time:?}: it did not stop in time")
            }
        }
    }
}
