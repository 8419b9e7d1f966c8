//! State of a session: participants, rounds, journal and result.
//!
//! A session asks agents, models or people in rounds until its protocol has a result. This file
//! defines the replicated data, and `engine.rs` changes it. The data is complete enough for any
//! member to take over as the *steward*, which calls the participants. *Cluster time* is the Raft
//! clock, which the leader stamps on every log entry.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
};

use covey_types::{
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::sessions::{InvalidOption, Run, SessionFeedback, SessionPlan};

/// State of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// Number of the session in its cluster, from 1.
    pub id: u64,
    /// Configuration, including default options.
    pub plan: SessionPlan,
    /// Version of the protocol.
    pub version: u32,
    /// Node that started the session.
    pub by: NodeId,
    /// Start time, by the clock of that node.
    pub at: Wall,
    /// Start in cluster time, in nanoseconds.
    pub began: u64,
    /// Deadline of the session in cluster time.
    pub deadline: u64,
    /// Current round, from 1.
    pub round: u32,
    /// Purpose of the round, such as "voting" or "judging".
    pub phase: String,
    /// Deadline of the round in cluster time.
    pub round_deadline: u64,
    /// `round_deadline` as a wall-clock time, for the participants, who don't know the cluster
    /// time. It is based on the clock of the node that started the round.
    pub answer_by: Wall,
    /// Participants, in the order of the plan.
    pub participants: Vec<Participant>,
    /// Agents that can still stand in for a failed participant.
    pub spares: VecDeque<Name>,
    /// Number of messages sent and received.
    pub messages: u32,
    /// Revision of the replicated state at which this session last changed.
    pub step: u64,
    /// Journal of events, in order.
    pub journal: Vec<JournalEntry>,
    /// End of the session; `None` while running.
    #[serde(with = "covey_types::wire::tagged")]
    pub end: Option<SessionEnd>,
    /// Feedback that has been given on the participants, which goes into their track records.
    pub assessed: BTreeMap<Name, SessionFeedback>,
    /// State of the protocol.
    pub(super) run: Run,
}

/// Participant of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Participant {
    pub agent: Name,
    /// Last known instance of the agent.
    pub instance: Option<AgentInstance>,
    pub state: ParticipantState,
    /// `true` if the participant has answered in any round.
    pub answered: bool,
    /// Paired device on which a person gave the latest answer.
    #[serde(default)]
    pub device: Option<Name>,
}

/// Identifies one instance of an agent. A newer instance has a higher epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentInstance {
    pub node: NodeId,
    pub epoch: Epoch,
}

/// State of a participant in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ParticipantState {
    /// Not asked.
    Idle,
    /// Asked, with a pending response.
    Awaited,
    /// Answered.
    Answered,
    /// Failed; the session continues without the participant.
    Failed,
}

/// Reason why a participant failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum ParticipantFailure {
    /// No response arrived in time.
    #[error("did not answer in time")]
    Silent,
    /// No agent has this name, or the agent is stopped.
    #[error("does not run")]
    Gone,
    /// The agent returned an error.
    #[error("answered with an error: {message}")]
    Declined { message: String },
    /// The response was invalid.
    #[error("gave an answer that is invalid in this protocol: {problem}")]
    Malformed { problem: InvalidOption },
    /// The request was not delivered, for example because the subject is too long for a model.
    #[error("could not be asked: {reason}")]
    NotAsked { reason: String },
}

/// Journal entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalEntry {
    /// Wall-clock time of the node that proposed the log entry.
    pub at: Wall,
    /// Cluster time in nanoseconds.
    pub clock: u64,
    pub round: u32,
    pub event: JournalEvent,
}

/// Event of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalEvent {
    /// A round started.
    Asked {
        /// Purpose of the round.
        phase: String,
        participants: Vec<Name>,
    },
    /// A participant answered.
    Answered {
        agent: Name,
        instance: AgentInstance,
        /// Node that submitted the response: the steward, or the node of the agent.
        submitted_by: NodeId,
        /// Response as JSON.
        response: String,
    },
    /// A participant failed.
    Failed { agent: Name, failure: ParticipantFailure },
    /// The spare `by` replaced a failed participant.
    Replaced { agent: Name, by: Name },
    /// The session ended.
    Ended,
}

/// End of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum SessionEnd {
    /// The protocol produced a result.
    Finished {
        /// `true` if the protocol reached a decision.
        settled: bool,
        /// Result in one sentence.
        summary: String,
        /// Result for programs, as JSON.
        result: String,
    },
    /// Too few participants answered.
    NoQuorum { have: u32, need: u32 },
    /// A participant failed, and the session was configured to abort.
    Aborted { agent: Name, failure: ParticipantFailure },
    /// The message budget was exhausted.
    OverBudget {
        /// Maximum number of messages.
        messages: u32,
    },
    /// The deadline passed without a result.
    Expired,
    /// A user cancelled the session.
    Cancelled { by: NodeId, reason: String },
    /// A round asked people, and none of them answered.
    Unanswered,
}

impl Session {
    /// Maximum number of participants.
    pub const MAX_PARTICIPANTS: usize = 50;
    /// Maximum length of a response in bytes, unless the protocol sets its own limit.
    pub const MAX_ANSWER_BYTES: usize = 1_024;

    /// Returns the idempotency key for calls to participants, so that a repeated call can be
    /// recognized. `step` tells the session's calls apart; it is usually the round number.
    #[must_use]
    pub fn call_key(&self, step: impl fmt::Display) -> String {
        format!("session/{}/{}/{step}", self.id, self.at.0)
    }

    /// Returns the key from which all members work out which of them is the session's steward.
    #[must_use]
    pub fn steward_key(id: u64) -> String {
        format!("session/{id}")
    }

    /// Returns the approximate size in bytes. The constants are rough allowances for the fields
    /// that are not measured.
    #[must_use]
    pub fn size_estimate(&self) -> usize {
        let mut bytes = 2_000 + self.plan.subject.len() + self.participants.len() * 300;

        for entry in &self.journal {
            bytes += match &entry.event {
                // Counted three times, because the run and the result may each hold a copy.
                JournalEvent::Answered { response, .. } => 200 + 3 * response.len(),
                JournalEvent::Asked { participants, .. } => 100 + participants.len() * 40,
                JournalEvent::Failed { .. }
                | JournalEvent::Replaced { .. }
                | JournalEvent::Ended => 100,
            };
        }

        bytes
    }
}
