//! Commands of sessions and their results.
//!
//! The response of an agent reaches the log in one of two ways. The agent's own node submits it, or
//! the *steward*, the member that calls the participants of the session, relays it. A relayed
//! response is signed by the agent's node, so that the steward cannot forge it.

use covey_types::{
    attestation::Attestation,
    certificate::NodeSignature,
    ids::{Epoch, Name, NodeId},
};
use serde::{Deserialize, Serialize};

use crate::sessions::{ParticipantFailure, SessionError, SessionFeedback, SessionPlan};

/// Command that changes sessions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionCommand {
    /// Starts a session.
    Start(Box<SessionPlan>),
    /// Submits the response of an agent, through the node of the agent.
    Answer {
        session: u64,
        /// Round of the response; `None`: the current round.
        round: Option<u32>,
        agent: Name,
        /// Number of the agent's instance, so that an outdated instance can be refused.
        epoch: Epoch,
        /// Response as JSON.
        response: String,
    },
    /// Submits responses and failures collected by the steward; outdated entries are ignored.
    RecordResponses { session: u64, round: u32, responses: Vec<ParticipantResponse> },
    /// Ends a round whose deadline has passed.
    ExpireRound { session: u64, round: u32 },
    /// Cancels a session.
    Cancel { session: u64, reason: String },
    /// Rates a participant of an ended session.
    Assess { session: u64, agent: Name, feedback: SessionFeedback },
}

impl SessionCommand {
    /// Returns `true` if the command ends or rates the work of other users.
    #[must_use]
    pub const fn is_forced(&self) -> bool {
        matches!(self, Self::Cancel { .. } | Self::Assess { .. })
    }
}

/// Response of one participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParticipantResponse {
    pub agent: Name,
    pub answer: ParticipantAnswer,
}

impl ParticipantResponse {
    /// Returns `true` if the response can be trusted to come from the agent. Either `reporter` is
    /// the agent's own node, or that node has signed the response. The signature covers the call's
    /// idempotency `key`, so it cannot be reused for another call. A failure needs no signature.
    #[must_use]
    pub fn is_attested(&self, reporter: NodeId, key: &str) -> bool {
        let ParticipantAnswer::Answered { epoch, node, response, signature } = &self.answer else {
            return true;
        };
        if *node == reporter {
            return true;
        }

        let Some(signature) = signature else { return false };
        let attestation =
            Attestation { key, agent: &self.agent, epoch: *epoch, value: response.as_bytes() };
        attestation.is_signed_by(*node, signature)
    }
}

/// Response or failure of a participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParticipantAnswer {
    /// The participant answered.
    Answered {
        epoch: Epoch,
        node: NodeId,
        /// Response as JSON.
        response: String,
        /// Signature of that node; `None` if the node itself reports the response.
        signature: Option<NodeSignature>,
    },
    /// The participant failed.
    Failed(ParticipantFailure),
}

/// Result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionResponse {
    /// The session has started.
    Started { session: u64 },
    /// Responses and failures were accepted.
    ResponsesRecorded {
        /// Number of accepted responses and failures.
        taken: u32,
    },
    /// The round has ended.
    RoundExpired,
    /// The session is cancelled.
    Cancelled,
    /// The rating is stored.
    Assessed,
}

/// Result of a command; an error means that nothing changed.
pub type SessionResult = Result<SessionResponse, SessionError>;
