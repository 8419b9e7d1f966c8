//! Events that follow from the cluster state.
//!
//! The cluster state is the state machine behind the Raft log: locks, barriers, the ledger and so
//! on. Every node applies the same log, and so derives these events by itself.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::EventKind;
use crate::{ids::Name, lease::LeaseHolder};

/// Reason for the end of a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ReleaseReason {
    /// Released by the holder.
    Released,
    /// Expired without renewal.
    Expired,
    /// Revoked by an admin.
    Revoked,
}

/// Outcome of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SessionOutcome {
    /// Ended with a decision.
    Settled,
    /// Ended without a decision.
    Unsettled,
    /// Too few participants answered.
    NoQuorum,
    /// A participant failed, and the session was set to end in this case.
    Aborted,
    /// The message budget was exhausted.
    OverBudget,
    /// The deadline passed before a result.
    Expired,
    /// Cancelled by a user.
    Cancelled,
}

impl EventKind {
    /// Returns the changed object, if the event follows from the cluster state. Locks, counters and
    /// the like have their own names, and numbered objects get names such as `auction/7`.
    #[must_use]
    pub fn changed_object(&self) -> Option<Name> {
        match self.base_kind() {
            Self::LeaseGranted { lock, .. } | Self::LeaseEnded { lock, .. } => {
                Some(lock.name.clone())
            }
            Self::BarrierEnded { barrier: name, .. }
            | Self::CounterCreated { counter: name }
            | Self::CounterRemoved { counter: name, .. }
            | Self::VariableChanged { variable: name, .. }
            | Self::QuestionSettled { question: name, .. }
            | Self::QuestionReopened { question: name, .. }
            | Self::ScheduleFailed { schedule: name, .. }
            | Self::ScheduleMissed { schedule: name, .. }
            | Self::WorkflowDone { workflow: name }
            | Self::WorkflowFailed { workflow: name, .. } => Some(name.clone()),
            Self::ChangesOmitted { name, .. } => name.clone(),
            Self::CreditsIssued { .. } => Name::new("ledger").ok(),
            Self::AuctionOpened { auction, .. }
            | Self::AuctionClosed { auction, .. }
            | Self::AuctionCancelled { auction, .. } => {
                Name::new(&format!("auction/{auction}")).ok()
            }
            Self::SessionStarted { session, .. } | Self::SessionEnded { session, .. } => {
                Name::new(&format!("session/{session}")).ok()
            }
            Self::PersonAsked { question, .. } | Self::PersonAnswered { question, .. } => {
                Name::new(&format!("question/{question}")).ok()
            }
            _ => None,
        }
    }

    /// Returns `true` if the event follows from the cluster state, so every node derives the event
    /// itself.
    #[must_use]
    pub fn is_cluster_change(&self) -> bool {
        matches!(self.base_kind(), Self::ChangesOmitted { .. }) || self.changed_object().is_some()
    }
}

/// Outcome of one *round* of a barrier, in which its parties wait for each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BarrierOutcome {
    /// All parties arrived.
    Opened,
    /// A waiting party left, or an admin broke the barrier.
    Broken {
        /// Party or admin that broke the barrier.
        by: LeaseHolder,
        cause: BarrierBreak,
    },
}

/// Reason why a round was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BarrierBreak {
    /// The timeout of a party expired.
    TimedOut,
    /// A party gave up.
    Left,
    /// The node of a party is down or has restarted.
    NodeLost,
    /// An admin broke the barrier without waiting at it.
    Interrupted,
}
