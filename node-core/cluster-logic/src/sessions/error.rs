//! Errors of session commands.

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Error of a session command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum SessionError {
    /// No protocol has this name.
    #[error("there is no protocol {protocol:?}")]
    UnknownProtocol { protocol: String },
    /// The session never existed, or was evicted from the history: only its events remain.
    #[error("there is no session {session}")]
    UnknownSession { session: u64 },
    /// The session has ended, and its result is final.
    #[error("session {session} has ended")]
    Ended { session: u64 },
    /// The limit for this priority is reached: wait until a session ends, or raise the priority.
    #[error("{running} sessions are running, and the limit at this priority is {capacity}")]
    TooManySessions {
        running: usize,
        /// Maximum number at this priority.
        capacity: usize,
    },
    /// Too few participants.
    #[error("{have} participants are too few: the protocol needs {min}")]
    TooFewParticipants {
        have: usize,
        /// Minimum of the protocol.
        min: usize,
    },
    /// Too many participants.
    #[error("{have} participants are too many: the limit is {max}")]
    TooManyParticipants {
        have: usize,
        /// Maximum number of participants.
        max: usize,
    },
    /// A participant is listed twice.
    #[error("the participant {agent} is listed twice")]
    DuplicateParticipant { agent: Name },
    /// The options, the tags, or a text of the plan are too long.
    #[error("the options, the tags or the name of a model are too long")]
    TooLong,
    /// A timeout is out of range, or the timeout for a response exceeds that of the session.
    #[error("timeouts are {min_ms} to {max_ms} ms, and that of an answer is not the longer one")]
    Timeouts {
        /// Minimum duration.
        min_ms: u64,
        /// Maximum duration.
        max_ms: u64,
    },
    /// An option is invalid.
    #[error("check the option `{option}`: {problem}")]
    Option { option: String, problem: InvalidOption },
    /// The agent is not a participant.
    #[error("the agent {agent} is not a participant of session {session}")]
    NotParticipant { agent: Name, session: u64 },
    /// The participant has already answered in this round: the first response counts.
    #[error("the agent {agent} has already answered in this round")]
    AlreadyAnswered { agent: Name },
    /// The response is for a past or future round.
    #[error("round {round} is not open: the session is in round {current}")]
    WrongRound { round: u32, current: u32 },
    /// The participant is not asked in this round.
    #[error("the agent {agent} is not asked in this round")]
    NotAsked { agent: Name },
    /// The response arrived after the deadline of the round.
    #[error("the answer of {agent} arrived after the deadline")]
    TooLate { agent: Name },
    /// The participant has failed, and the session continued without it.
    #[error("the session continued without {agent}")]
    ParticipantFailed { agent: Name },
    /// The agent runs on another node, and only that node may submit its responses.
    #[error("the agent {agent} runs on another computer, and only that computer can answer for it")]
    WrongNode {
        agent: Name,
        /// Last known node of the agent.
        node: NodeId,
    },
    /// A later instance of the agent is known.
    #[error("the answer is from an earlier instance of {agent}")]
    StaleInstance { agent: Name },
    /// The response has the wrong format.
    #[error("the answer of {agent} is invalid: {problem}")]
    Malformed { agent: Name, problem: InvalidOption },
    /// The deadline of the round has not passed yet: retry later.
    #[error("the round has not ended yet")]
    TooEarly,
    /// The session is still running: rate participants after its end.
    #[error("session {session} is still running")]
    StillRunning { session: u64 },
    /// The participant has already been rated.
    #[error("the agent {agent} is already assessed for session {session}")]
    AlreadyAssessed { agent: Name, session: u64 },
    /// The protocol asks for offers or demands, which only agents have.
    #[error("models and people cannot take part in the protocol {protocol}")]
    AgentsOnly { protocol: String },
}

/// Reason why an option or a response is invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum InvalidOption {
    /// Unknown name.
    #[error("unknown name")]
    Unknown,
    /// Not a permitted choice.
    #[error("expected one of {}", .choices.join(", "))]
    InvalidChoice { choices: Vec<String> },
    /// Not a whole number from zero up.
    #[error("expected a whole number from 0 up")]
    NotInteger,
    /// Out of range.
    #[error("expected {min} to {max}")]
    OutOfRange {
        /// Minimum.
        min: u64,
        /// Maximum.
        max: u64,
    },
    /// Too few or too many list items.
    #[error("expected {min} to {max} items")]
    ItemCount {
        /// Minimum number.
        min: usize,
        /// Maximum number.
        max: usize,
    },
    /// Not in the format `name=amount`.
    #[error("expected a list like cpu=8, memory=64")]
    NotAmount,
    /// Duplicate name.
    #[error("an item is listed twice")]
    Duplicate,
    /// Without effect in combination with the other options.
    #[error("no effect with the other options")]
    NoEffect,
    /// Required but missing.
    #[error("it needs a value")]
    Missing,
    /// Too long.
    #[error("expected at most {max} bytes")]
    TooLong {
        /// Maximum length in bytes.
        max: usize,
    },
    /// Not the requested JSON.
    #[error("{reason}")]
    InvalidJson { reason: String },
}

impl SessionError {
    /// Returns the error for a problem with the value of `option`.
    pub(super) fn invalid_option(option: &str, problem: InvalidOption) -> Self {
        Self::Option { option: option.to_owned(), problem }
    }
}

impl InvalidOption {
    pub(super) fn from_json_error(error: &serde_json::Error) -> Self {
        Self::InvalidJson { reason: error.to_string() }
    }
}
