//! Errors of commands, with advice for people.
//!
//! A command fails with an [`ErrorCode`], which programs can match on. Converting the code to an
//! [`ErrorReply`] adds three sentences for people: what happened, why, and what to do next.

mod advice;
mod management;
mod sentences;
mod snapshot;
mod wake;

use std::fmt::Display;

use covey_cluster_logic::{
    call_limits::GuardError, coordination::CoordinationError, market::MarketError,
    questions::QuestionError, schedules::ScheduleError, sessions::SessionError,
    settings::SettingsError, tasks::TaskError, workflows::WorkflowError,
};
use covey_node_logic::message::Refusal;
use covey_types::{
    Name, NodeId,
    certificate::Role,
    event::{EventId, Excerpt},
    secret::SecretName,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use self::sentences::Sentences;
pub use self::{management::ManagementError, snapshot::SnapshotError, wake::WakeError};

/// Error of a command, the same at every endpoint. It has a cause for programs, and three sentences
/// for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[error("{what} {why} {next}")]
#[ts(rename = "ApiError")]
pub struct ErrorReply {
    /// Cause, tagged with its code.
    #[serde(flatten)]
    pub cause: ErrorCode,
    /// What happened, as a sentence.
    pub what: Box<str>,
    /// Why it happened, as a sentence.
    pub why: Box<str>,
    /// What to do next, as a sentence.
    pub next: Box<str>,
}

/// Error with which an agent answered a call, as in JSON-RPC 2.0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RemoteError {
    pub code: i64,
    pub message: String,
    /// Further details. For an exception, an object with its `type` and its `traceback`.
    #[ts(type = "unknown")]
    pub data: Option<serde_json::Value>,
}

impl RemoteError {
    /// Returns the traceback if the error is an exception.
    #[must_use]
    pub fn traceback(&self) -> Option<&str> {
        self.data.as_ref()?.get("traceback")?.as_str()
    }
}

/// Cause of an error.
///
/// The command changed nothing, with these exceptions: after `no_answer`, `interrupted` and
/// `stopping` the outcome is unknown; after `answer_too_large` and `unconfirmed` the command took
/// effect; after `data_at_risk` and `hand_over_incomplete` agents may have moved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "code", rename_all = "snake_case")]
pub enum ErrorCode {
    /// The request has no valid access token.
    Unauthorized,
    /// The request has a foreign host name or origin.
    ForeignOrigin,
    /// No command has this name.
    UnknownCommand { command: String },
    /// No topic has this name, or its parameters are invalid.
    UnknownTopic { topic: String },
    /// The arguments do not match the command.
    BadArguments { reason: String },
    /// The request exceeds the size limit.
    RequestTooLarge {
        /// Maximum size in bytes.
        max: usize,
    },
    /// The role of this node does not permit the command.
    Forbidden {
        /// Least role that may execute the command.
        required_role: Role,
    },
    /// The request exceeds the rights of the agent or job that made it.
    ForbiddenToProgram {
        /// Missing right, as a sentence without a full stop.
        reason: String,
    },
    /// The role of the paired device does not permit the command.
    ForbiddenToDevice {
        /// Title of the command.
        title: String,
    },
    /// An agent with this name exists.
    AgentExists { name: Name },
    /// No agent has this name.
    UnknownAgent { name: Name },
    /// The chosen node cannot host the agent.
    CannotPlace {
        name: Name,
        node: NodeId,
        /// Violated constraints, as sentences.
        reasons: Vec<String>,
    },
    /// The agent exists, but currently runs on no node.
    NotRunning { name: Name },
    /// The mailbox of the agent is full.
    Busy { name: Name },
    /// The agent replied with an error.
    AgentError { remote: RemoteError },
    /// The agent, its node or the connection failed before the reply; the outcome is unknown.
    Interrupted {
        name: Option<Name>,
        /// Node that received the call.
        node: NodeId,
        /// `true` if the call saved a change but no answer, so that its key never runs again.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        #[ts(optional, as = "Option<bool>")]
        unfinished: bool,
    },
    /// The parameters of a message are too long; the message was not delivered.
    MessageTooLarge,
    /// The agent handled the call, but its reply is too long.
    AnswerTooLarge,
    /// The output of a job was sent with `***` in place of a secret.
    OutputMasked,
    /// Another node holds the name.
    NameTaken { name: Name, owner: NodeId },
    /// This node does not hold the name.
    NotRegistered { name: Name },
    /// The metadata of the name changed in the meantime.
    RevisionConflict {
        name: Name,
        /// Current revision.
        revision: u64,
    },
    /// Another node owns the name.
    NotOwner { name: Name, owner: NodeId },
    /// This node holds the name for another owner.
    NotHolder {
        name: Name,
        /// Agent that owns the name; `None` for the node itself.
        holder: Option<Name>,
    },
    /// The agent does not run on this node.
    NotRunningHere { name: Name },
    /// This node, or the agent, is not a member of the group.
    NotJoined {
        group: Name,
        /// Name of the agent; `None` for the node itself.
        agent: Option<Name>,
    },
    /// The name was not registered before the timeout.
    TimedOut { name: Name },
    /// Too many requests already wait for names.
    TooManyWaiters {
        /// Maximum number of waiting requests.
        max: usize,
    },
    /// This node is draining.
    Draining,
    /// No quorum: too few voters are reachable.
    NoQuorum { have: u32, need: u32 },
    /// The Raft group has no leader yet, or has not admitted this node.
    NoLeader,
    /// Forced recovery of the Raft group is not possible.
    RecoveryImpossible { reason: String },
    /// The attempt to appoint a new admin, after all admins were lost, was rejected.
    SuccessionRejected { reason: String },
    /// A change of a virtual address, or of a stack that has one, was rejected.
    AddressRejected { reason: String },
    /// A coordination command was rejected.
    CoordinationRejected { reason: Box<CoordinationError> },
    /// A rate limit, circuit breaker or bulkhead rejected the request.
    GuardRejected { reason: Box<GuardError> },
    /// A change of settings was rejected.
    SettingsRejected { reason: Box<SettingsError> },
    /// A ledger or auction command was rejected.
    MarketRejected { reason: Box<MarketError> },
    /// Another user's reservation is in the way; `reason` says whose it is and when it ends.
    Reserved { reason: String },
    /// A task command was rejected.
    TaskRejected { reason: Box<TaskError> },
    /// A session command was rejected.
    SessionRejected { reason: Box<SessionError> },
    /// The query is invalid.
    BadQuery { reason: String },
    /// The metadata is invalid.
    BadMetadata { reason: String },
    /// This node holds the maximum number of names.
    TooManyNames {
        /// Maximum number of names.
        max: usize,
    },
    /// No member or nearby node has this id.
    UnknownNode { node: NodeId },
    /// A node, or a part of this node, is unreachable.
    Unreachable {
        /// Node, or part of this node.
        target: String,
    },
    /// No other Covey node responds at the address.
    DialFailed { reason: String },
    /// The specification of the agent is invalid.
    BadSpec { reason: String },
    /// The value of a field is invalid.
    BadValue {
        field: String,
        /// Rejected value, or its beginning.
        value: String,
        /// Valid values, such as `from 1 to 100`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[ts(optional)]
        limit: Option<Box<str>>,
    },
    /// The invite link is invalid.
    BadLink { reason: String },
    /// Pairing was refused.
    PairingRejected { reason: Refusal },
    /// A node cannot revoke itself or change its own role.
    OwnNode,
    /// No rebalance plan is in a state that permits the command.
    NoActiveRebalance,
    /// Placement is frozen, and the command would move agents.
    PlacementFrozen,
    /// This computer is in no local network.
    NoNetwork,
    /// The network counts as a home network because another member is in it.
    SharedNetwork,
    /// The node remains a member, because these agents have not reached another node in time.
    HandOverIncomplete { agents: Vec<Name> },
    /// The problem is not open.
    NoOpenProblem,
    /// The query would return more values than a reply may hold.
    TooManyPoints {
        points: u64,
        /// Maximum number of values.
        max: u64,
    },
    /// An event is invalid; no event was stored.
    BadEvent { reason: String },
    /// This node does not know the parent of an event.
    UnknownParent { parent: EventId },
    /// The events are on this node's disk, but no other member confirmed a replica in time.
    Unconfirmed {
        /// Sequence number of the first event.
        first: u64,
        count: u32,
    },
    /// Stored events cannot be read.
    Unreadable { reason: String },
    /// The archive of a former cluster cannot be read.
    ArchiveUnreadable { reason: String },
    /// The disk rejects writes.
    ReadOnly { reason: String },
    /// A resource of the node is temporarily unavailable.
    Unavailable { reason: String },
    /// The idempotency key belongs to another request or another caller.
    KeyReused {
        /// Idempotency key; `None` for calls of agents.
        key: Option<String>,
        /// Called agent; `None` for commands of the cluster.
        name: Option<Name>,
    },
    /// This node knows no call with this handle.
    UnknownCall { handle: String },
    /// The request exceeds a limit of concurrent work.
    TooManyRequests { reason: String },
    /// The cluster has no secret with this name.
    UnknownSecret { name: SecretName },
    /// The cluster has the maximum number of secrets.
    TooManySecrets {
        /// Maximum number of secrets.
        max: usize,
    },
    /// No reply arrived in time; the outcome is unknown.
    NoAnswer,
    /// The node is stopping; the outcome is unknown.
    Stopping,
    /// A schedule command was rejected.
    ScheduleRejected { reason: Box<ScheduleError> },
    /// A question to people, or the answer to one, was rejected.
    QuestionRejected { reason: Box<QuestionError> },
    /// A workflow command was rejected.
    WorkflowRejected { reason: Box<WorkflowError> },
    /// The command would lose or strand data, and was not forced.
    DataAtRisk {
        /// Endangered data, as sentences.
        risks: Vec<String>,
    },
    /// No command was started in the agent.
    ExecRejected { reason: String },
    /// No wake-up signal was sent.
    WakeRejected { reason: WakeError },
    /// A command about the data of an agent failed.
    DataRejected { reason: Box<SnapshotError> },
    /// A command about the backup failed; `reason` includes the remedy.
    BackupRejected { reason: String },
    /// Another computer did not run a command for this one.
    ManagementRejected { reason: ManagementError },
}

impl ErrorCode {
    /// Returns the cause for a field with an invalid value.
    #[must_use]
    pub fn bad_value(field: &str, value: impl Into<String>) -> Self {
        let value = Excerpt::new(&covey_types::secret::quotable(&value.into())).into();
        Self::BadValue { field: field.to_owned(), value, limit: None }
    }

    /// Returns the cause for a number that is not from `min` to `max`.
    #[must_use]
    pub fn out_of_range<T: Display>(field: &str, value: T, min: T, max: T) -> Self {
        let limit = Some(format!("from {min} to {max}").into());
        Self::BadValue { field: field.to_owned(), value: value.to_string(), limit }
    }
}

impl From<ErrorCode> for ErrorReply {
    fn from(cause: ErrorCode) -> Self {
        let Sentences { what, why, next } = sentences::sentences(&cause);
        Self { what: what.into(), why: why.into(), next: next.into(), cause }
    }
}
