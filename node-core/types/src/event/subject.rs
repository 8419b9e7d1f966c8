//! Subjects of events, and grouping of similar events.

use std::mem::discriminant;

use super::{AppEvent, EventKind};
use crate::alert::Subject;

impl EventKind {
    /// Returns the node or agent concerned.
    #[must_use]
    pub fn subject(&self) -> Option<Subject> {
        match self.base_kind() {
            Self::MemberAdmitted { node, .. }
            | Self::MemberRevoked { node }
            | Self::RoleChanged { node, .. }
            | Self::MemberUp { node }
            | Self::MemberSuspected { node }
            | Self::MemberDown { node, .. }
            | Self::MemberLeft { node }
            | Self::MemberSleeping { node }
            | Self::JoinRequested { node, .. }
            | Self::JoinRefused { node }
            | Self::ClockAhead { node }
            | Self::NodeCordoned { node, .. }
            | Self::DrainRequested { node, .. } => Some(Subject::Node(*node)),
            Self::AgentStartRequested { name }
            | Self::AgentStopRequested { name }
            | Self::AgentRestartRequested { name }
            | Self::AgentUpdateRequested { name }
            | Self::AgentUpdated { name }
            | Self::AgentUpdateFailed { name, .. }
            | Self::AgentMoveRequested { name, .. }
            | Self::AgentRemoved { name }
            | Self::AgentPlaced { name, .. }
            | Self::AgentStarted { name }
            | Self::AgentExited { name, .. }
            | Self::AgentHandedOver { name, .. }
            | Self::AgentMoved { name, .. }
            | Self::HandOverFailed { name, .. }
            | Self::StateRestored { name, .. }
            | Self::StateLost { name, .. }
            | Self::AgentConflicted { name }
            | Self::BreakerChanged { name, .. }
            | Self::DataRestored { name, .. }
            | Self::DataCompared { name, .. }
            | Self::DataConflicted { name, .. }
            | Self::DataHistoryShed { name, .. }
            | Self::DataDiscarded { name, .. }
            | Self::DataReplaced { name, .. }
            | Self::DataOperationFailed { name, .. }
            | Self::DataLossAccepted { name, .. }
            | Self::AddressSet { stack: Some(name), .. }
            | Self::AddressRemoved { stack: Some(name), .. }
            | Self::AddressRaised { stack: Some(name), .. }
            | Self::InternetOpened { name }
            | Self::InternetClosed { name }
            | Self::ClaimLost { name, .. }
            | Self::Reported(AppEvent { source: Some(name), .. }) => {
                Some(Subject::Agent(name.clone()))
            }
            Self::ProblemOpened { subject, .. }
            | Self::ProblemEnded { subject, .. }
            | Self::ProblemDismissed { subject, .. }
            | Self::ProblemRestored { subject, .. } => Some(subject.clone()),
            _ => None,
        }
    }

    /// Returns a key that is equal for events that may be merged into one; `None` if the event is
    /// never merged.
    ///
    /// For example, when a node starts fifty agents, one event can stand for all of them. The key
    /// therefore leaves out the agent's name and any measurements.
    #[must_use]
    pub fn group(&self) -> Option<String> {
        let detail = match self {
            Self::AgentStarted { .. } | Self::AgentConflicted { .. } => String::new(),
            Self::AddressRaised { ip, .. } => ip.to_string(),
            Self::AgentPlaced { reason, .. } => format!("{reason:?}"),
            Self::AgentMoved { from, cause, .. } => format!("{from} {cause:?}"),
            Self::AgentExited { reason, next, .. } => {
                format!("{next:?} {:?}", discriminant(reason))
            }
            Self::MemberUp { node }
            | Self::MemberSuspected { node }
            | Self::MemberDown { node, .. }
            | Self::MemberLeft { node }
            | Self::MemberSleeping { node }
            | Self::JoinRequested { node, .. }
            | Self::ClockAhead { node }
            | Self::ClaimLost { winner: node, .. }
            | Self::AgentHandedOver { to: node, .. }
            | Self::HandOverFailed { to: node, .. }
            | Self::StateRestored { snapshot_node: node, .. }
            | Self::StateLost { snapshot_node: node, .. } => node.to_string(),
            // Problems of different agents are tracked separately, so here the subject is in the
            // key.
            Self::ProblemOpened { rule, subject, .. }
            | Self::ProblemEnded { rule, subject, .. } => {
                format!("{rule:?} {subject:?}")
            }
            _ => return None,
        };

        Some(format!("{:?} {detail}", discriminant(self)))
    }
}
