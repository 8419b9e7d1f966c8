//! Raft log entries and their outcomes.
//!
//! A [`Proposal`] is a command for one of the replicated services. The log stores it in a
//! [`ProposalEntry`], together with its author and its time, because the state machine may use
//! nothing but the entry. Applying the entry yields the same [`ApplyResult`] on every node.

use covey_types::{
    ids::{Name, NodeId},
    lease::LockKey,
    time::Wall,
};
use serde::{Deserialize, Serialize};

use crate::{
    call_limits::{QuotaError, QuotaRequest, RateReset, TokenGrant},
    cluster_state::{KeyError, ProposalId},
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse},
    market, name_leases, questions,
    request_key::RequestKey,
    schedules, sessions, settings, tasks, workflows,
};

/// Proposal as stored in the log.
///
/// Enum variants are encoded by their position. Add new commands and responses at the end of their
/// enums, or existing logs would be misread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposalEntry {
    /// Proposing node.
    pub actor: NodeId,
    /// Agent that made the request; `None` for a user or the node itself.
    pub agent: Option<Name>,
    /// Time of the proposal, by the clock of the proposing node.
    pub at: Wall,
    /// Identifies duplicates of one proposal; `None` if the proposal is never repeated.
    pub id: Option<ProposalId>,
    /// Idempotency key, if the caller gave one.
    pub key: Option<RequestKey>,
    /// Raft clock in nanoseconds, set by the leader; never faster than real time.
    pub clock: u64,
    /// Proposed change.
    pub proposal: Proposal,
    /// Jobs whose end the proposal reports, and whose output no workflow passes on. An observer
    /// gets the entry without that output. Applying the entry does not read this.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private_outputs: Vec<u64>,
}

/// Proposed change, by service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proposal {
    /// Locks, barriers, counters and other primitives.
    Coordination(CoordinationCommand),
    /// Settings.
    Settings(settings::SettingsCommand),
    /// Tokens of a cluster-wide rate limit.
    Quota(QuotaRequest),
    /// Names with a single holder.
    Names(name_leases::NameLeaseCommand),
    /// Reset of a rate limit.
    ResetRate(RateReset),
    /// Accounts and auctions.
    Market(market::MarketCommand),
    /// Sessions.
    Sessions(sessions::SessionCommand),
    /// Tasks.
    Tasks(tasks::TaskCommand),
    /// Schedules.
    Schedules(schedules::ScheduleCommand),
    /// Questions to people.
    Questions(questions::QuestionCommand),
    /// Workflows.
    Workflows(workflows::WorkflowCommand),
}

/// Part of the cluster state with its own subscribers, which ignore changes of other parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StatePart {
    /// Names with a single holder, and their leases.
    Names,
    /// Settings, and resets of rate limits.
    Settings,
    /// Accounts and auctions.
    Market,
    /// Sessions.
    Sessions,
    /// Tasks.
    Tasks,
    /// Schedules.
    Schedules,
    /// Questions to people.
    Questions,
}

impl StatePart {
    /// All parts.
    pub const ALL: [Self; 7] = [
        Self::Names,
        Self::Settings,
        Self::Market,
        Self::Sessions,
        Self::Tasks,
        Self::Schedules,
        Self::Questions,
    ];
}

/// Response to a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApplyResponse {
    /// Response to a command for a lock, barrier, counter or other coordination primitive.
    Coordination(CoordinationResponse),
    /// Response of the settings.
    Settings(settings::SettingsResponse),
    /// Tokens of a cluster-wide rate limit.
    Quota(TokenGrant),
    /// Response of the name registry.
    Names(name_leases::NameLeaseResponse),
    /// Sequence number that the rate limit's reset was given.
    RateReset(u64),
    /// Response of the ledger or an auction.
    Market(market::MarketResponse),
    /// Response of the sessions.
    Sessions(sessions::SessionResponse),
    /// Response of the tasks.
    Tasks(tasks::TaskResponse),
    /// Response of the schedules.
    Schedules(schedules::ScheduleResponse),
    /// Response of the questions to people.
    Questions(questions::QuestionResponse),
    /// The workflow has started, or is being cancelled.
    Workflows,
}

/// Error of a proposal, equal on every node. Nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ApplyError {
    /// Error of a lock, barrier, counter or other coordination primitive.
    #[error(transparent)]
    Coordination(#[from] CoordinationError),
    /// Error of the settings.
    #[error(transparent)]
    Settings(#[from] settings::SettingsError),
    /// Error of a rate limit.
    #[error(transparent)]
    Quota(#[from] QuotaError),
    /// Error of the name registry.
    #[error(transparent)]
    Names(#[from] name_leases::NameLeaseError),
    /// Error of the ledger or an auction.
    #[error(transparent)]
    Market(#[from] market::MarketError),
    /// Error of the sessions.
    #[error(transparent)]
    Sessions(#[from] sessions::SessionError),
    /// Error of the tasks.
    #[error(transparent)]
    Tasks(
        #[from]
        #[serde(with = "covey_types::wire::tagged")]
        tasks::TaskError,
    ),
    /// Error of an idempotency key.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The proposing process no longer waits: a duplicate of the proposal arrived too late to be
    /// applied.
    #[error("nobody waits for this proposal any more")]
    Abandoned,
    /// Error of the schedules.
    #[error(transparent)]
    Schedules(#[from] schedules::ScheduleError),
    /// Error of the questions to people.
    #[error(transparent)]
    Questions(#[from] questions::QuestionError),
    /// Error of the workflows.
    #[error(transparent)]
    Workflows(#[from] workflows::WorkflowError),
}

/// Outcome of a log entry; an entry with an error changed nothing.
pub type ApplyResult = Result<ApplyResponse, ApplyError>;

impl ProposalEntry {
    /// Creates an entry that comes from the node `actor` or its user, rather than from an agent. It
    /// has no protection against duplicates, and its Raft clock is zero until the leader sets it.
    #[must_use]
    pub fn new(actor: NodeId, at: Wall, proposal: impl Into<Proposal>) -> Self {
        let (proposal, private_outputs) = (proposal.into(), Vec::new());
        Self { actor, agent: None, at, id: None, key: None, clock: 0, proposal, private_outputs }
    }

    /// Sets the Raft clock; called when the leader accepts the proposal.
    pub fn set_clock(&mut self, clock: u64) {
        self.clock = clock;
        if let Proposal::Quota(request) = &mut self.proposal {
            request.clock = clock;
        }
    }
}

impl Proposal {
    /// Returns the parts of the cluster state that the proposal may change.
    #[must_use]
    pub fn affected_parts(&self) -> &'static [StatePart] {
        match self {
            // A node holds all its names under one lease, which is kept among the locks.
            Self::Coordination(command)
                if command.lock_key().and_then(LockKey::named_node).is_some() =>
            {
                &[StatePart::Names]
            }
            Self::Coordination(_) | Self::Quota(_) => &[],
            Self::Names(_) => &[StatePart::Names],
            Self::Settings(_) | Self::ResetRate(_) => &[StatePart::Settings],
            Self::Market(_) => &[StatePart::Market],
            // A session asks people by means of questions, so either part can change the other.
            Self::Sessions(_) | Self::Questions(_) => &[StatePart::Sessions, StatePart::Questions],
            // A completed task is paid, and the end of a scheduled task is recorded.
            Self::Tasks(command) if command.ends_tasks() => {
                &[StatePart::Tasks, StatePart::Market, StatePart::Schedules]
            }
            Self::Tasks(_) => &[StatePart::Tasks, StatePart::Market],
            Self::Schedules(_) => &[StatePart::Schedules, StatePart::Tasks],
            // Workflows have no part of their own: their subscribers watch the tasks, whose ends
            // cause most changes of a workflow.
            Self::Workflows(_) => &[StatePart::Tasks],
        }
    }
}

from_commands! {
    Proposal:
    Coordination(CoordinationCommand),
    Quota(QuotaRequest),
    ResetRate(RateReset),
    Settings(settings::SettingsCommand),
    Names(name_leases::NameLeaseCommand),
    Market(market::MarketCommand),
    Sessions(sessions::SessionCommand),
    Tasks(tasks::TaskCommand),
    Schedules(schedules::ScheduleCommand),
    Questions(questions::QuestionCommand),
    Workflows(workflows::WorkflowCommand),
}
