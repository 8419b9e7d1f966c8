//! Lines of the node's log that explain what happens to agents.
//!
//! The event loop shows each effect and each event of the runner to [`DecisionLog`]. A line about
//! an agent is written in that agent's span, like the runner's own lines, so a search for the
//! agent's name finds them all. Computers appear by name.

mod reasons;

use std::time::Duration;

use covey_node_logic::{Effect, Node, outbox::LogEntry};
use covey_os::clock::Clock;
use covey_runner::{HostEvent, agent_span};
use covey_types::{
    Name, NodeId,
    agent::{AgentState, DataStart, ExitReason, Runtime},
    alert::Subject,
    event::EventKind,
};
use tokio::time::Instant;
use tracing::{info, warn};

/// Writer of the lines, with a limit for agents that come in thousands.
#[derive(Debug, Default)]
pub(super) struct DecisionLog {
    /// Time of the first line that counts toward the current limit.
    window_start: Option<Instant>,
    /// Number of limited lines since then, including the omitted ones.
    count: u64,
}

impl DecisionLog {
    /// Time to which the limit applies, as for repeated warnings.
    const WINDOW: Duration = Duration::from_mins(1);
    /// Maximum number of limited lines in a window: a fifth of the lines that the node keeps in
    /// memory.
    const MAX_LINES: u64 = 200;

    /// Logs an effect that is about to be executed.
    pub(super) fn on_effect(&mut self, effect: &Effect, node: &Node, clock: Clock) {
        match effect {
            Effect::StartAgent { spec, reason, .. } => self.write(&spec.name, node, &|| {
                info!(reason = reasons::start(*reason), "starting the agent");
            }),
            Effect::StopAgent { name, reason, .. } => self.write(name, node, &|| {
                info!(reason = reasons::stop(reason, node), "stopping the agent");
            }),
            Effect::DetachAgent { name, .. } => self.write(name, node, &|| {
                info!("leaving the stack's containers to its next version");
            }),
            Effect::SuspendAgent { name, .. } => self.write(name, node, &|| {
                info!("suspending the agent for its move");
            }),
            Effect::RestoreAgent { name, state: Some(state), .. }
                if node.spec(name).is_some_and(|spec| spec.keeps_state()) =>
            {
                self.write(name, node, &|| log_snapshot(state, node, clock));
            }
            Effect::Log(entry) => self.on_entry(entry, node),
            _ => {}
        }
    }

    /// Logs that an instance has become ready, or has ended.
    pub(super) fn on_host_event(&mut self, event: &HostEvent, node: &Node) {
        match event {
            HostEvent::Started { name, .. } => self.write(name, node, &|| info!("agent is ready")),
            HostEvent::Exited { name, exit, .. } => {
                self.write(name, node, &|| match &exit.reason {
                    ExitReason::Stopped => info!("agent has stopped"),
                    ExitReason::Exited { code: 0 } => info!("agent has exited without an error"),
                    reason => warn!(reason = reason.to_string(), "agent has failed"),
                });
            }
            _ => {}
        }
    }

    /// Renews the limit when its window has ended, and logs how many lines were omitted.
    pub(super) fn renew_limit(&mut self, now: Instant) {
        if self.window_start.is_none_or(|start| now < start + Self::WINDOW) {
            return;
        }

        let count = self.count.saturating_sub(Self::MAX_LINES);
        if count > 0 {
            info!(count, "omitted lines about built-in or removed agents in the last minute");
        }
        *self = Self::default();
    }

    fn on_entry(&mut self, entry: &LogEntry, node: &Node) {
        match entry {
            LogEntry::Event(event) => match event.subject() {
                Some(Subject::Agent(name)) => self.write(&name, node, &|| log_event(event, node)),
                _ => log_event(event, node),
            },
            LogEntry::Waits { name, reason } => self.write(name, node, &|| {
                info!(reason, "agent cannot start yet");
            }),
            LogEntry::RunsElsewhere { name, host } => self.write(name, node, &|| {
                let computer = name_of(node, *host);
                info!(computer, "not starting the agent: another computer has it");
            }),
            LogEntry::TakeoverDelayed { name, from, reason } => self.write(name, node, &|| {
                let reason = reasons::takeover_delay(*reason);
                info!(from = name_of(node, *from), reason, "takeover has to wait");
            }),
            LogEntry::TakeoverAllowed { name, from, reason } => self.write(name, node, &|| {
                let reason = reasons::takeover(*reason);
                info!(from = name_of(node, *from), reason, "takeover is allowed");
            }),
            LogEntry::Placed { name, rule, lost } => self.write(name, node, &|| {
                let reason = reasons::placement(*rule);
                match lost {
                    Some(lost) => {
                        info!(from = name_of(node, *lost), reason, "taking the agent over");
                    }
                    None => info!(reason, "placing the agent here"),
                }
            }),
            LogEntry::HandOff { name, from, to, cause } => self.write(name, node, &|| {
                let (from, to) = (name_of(node, *from), name_of(node, *to));
                info!(from, to, reason = reasons::move_cause(*cause), "moving the agent");
            }),
        }
    }

    /// Runs `line` in the span of an agent, unless the line exceeds the limit.
    ///
    /// Only built-in agents are limited, so that they cannot hide the lines of a service. A removed
    /// agent may have been one of them.
    fn write(&mut self, name: &Name, node: &Node, line: &dyn Fn()) {
        let is_limited = node
            .spec(name)
            .is_none_or(|spec| matches!(spec.runtime, Runtime::Builtin { .. }));
        if !is_limited || tracing::enabled!(tracing::Level::DEBUG) || self.admit() {
            agent_span(name).in_scope(line);
        }
    }

    /// Counts a limited line, and returns `true` if it is within the limit.
    fn admit(&mut self) -> bool {
        self.window_start.get_or_insert_with(Instant::now);
        self.count += 1;
        self.count <= Self::MAX_LINES
    }
}

/// Logs the snapshot with which an instance begins.
fn log_snapshot(state: &AgentState, node: &Node, clock: Clock) {
    let Some(snapshot) = DataStart::from_state(state).and_then(|start| start.snapshot) else {
        return;
    };

    info!(
        snapshot = snapshot.id().short(),
        taken_on = name_of(node, snapshot.node),
        age_s = clock.now().wall.since(snapshot.taken).as_secs(),
        "data continues from a snapshot"
    );
}

/// Logs the event of a [`LogEntry::Event`].
fn log_event(event: &EventKind, local: &Node) {
    match event {
        // Members.
        EventKind::MemberUp { node } => {
            info!(computer = name_of(local, *node), "computer is online");
        }
        EventKind::MemberDown { node, cause } => {
            let reason = reasons::down(*cause);
            info!(computer = name_of(local, *node), reason, "computer is offline");
        }
        EventKind::MemberLeft { node } => {
            info!(computer = name_of(local, *node), "computer has shut Covey down");
        }
        EventKind::MemberSleeping { node } => {
            info!(computer = name_of(local, *node), "computer goes to sleep");
        }

        // Moves and updates.
        EventKind::AgentMoved { from, cause, downtime_ms, .. } => {
            let reason = reasons::move_cause(*cause);
            info!(from = name_of(local, *from), reason, downtime_ms, "agent has moved here");
        }
        EventKind::AgentHandedOver { to, .. } => {
            info!(to = name_of(local, *to), "agent has moved away");
        }
        EventKind::HandOverFailed { to, reason, .. } => {
            warn!(to = name_of(local, *to), reason, "move has failed");
        }
        EventKind::AgentUpdateFailed { reason, .. } => {
            warn!(reason = reason.as_str(), "update has failed");
        }

        // Exported state and data folders.
        EventKind::StateRestored { snapshot_node, .. } => {
            info!(stored_on = name_of(local, *snapshot_node), "state continues from a snapshot");
        }
        EventKind::StateLost { snapshot_node, .. } => {
            let stored_on = name_of(local, *snapshot_node);
            warn!(stored_on, "agent starts without its state: the snapshot is unreachable");
        }
        EventKind::DataRestored { loss, .. } => {
            info!(outcome = loss.predicate("the lost computer"), "agent continues from a copy");
        }
        EventKind::DataCompared { loss, .. } => {
            info!(outcome = loss.predicate("this computer"), "compared the data after a failover");
        }
        EventKind::DataConflicted { snapshot, .. } => {
            let snapshot = snapshot.short();
            warn!(
                snapshot,
                "agent continued without changes made here; they are kept as a conflict"
            );
        }
        EventKind::DataLossAccepted { node, .. } => {
            let reason = "a user has accepted the loss of that computer's later data";
            info!(from = name_of(local, *node), reason, "takeover is allowed");
        }
        EventKind::DataOperationFailed { reason, .. } => {
            warn!(reason = reason.as_str(), "restore, import or export has failed");
        }
        _ => {}
    }
}

fn name_of(node: &Node, member: NodeId) -> String {
    node.subject_name(&Subject::Node(member))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_a_crowd_are_limited_for_a_minute() {
        let mut log = DecisionLog::default();
        let start = Instant::now();

        assert_eq!((0..10_000).filter(|_| log.admit()).count(), 200);

        log.renew_limit(start + DecisionLog::WINDOW / 2);
        assert!(!log.admit());
        log.renew_limit(Instant::now() + DecisionLog::WINDOW);
        assert!(log.admit());
    }
}
