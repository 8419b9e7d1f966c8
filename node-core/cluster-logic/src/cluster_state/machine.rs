//! Replicated state machine: dispatches log entries to the services.

use covey_types::lease::LockKey;
use serde::{Deserialize, Serialize};

use crate::{
    call_limits::Quotas,
    cluster_state::{
        ApplyResponse, ApplyResult, ChangeLog, Proposal, ProposalEntry, keys::KeyedResponses,
        proposals::AppliedProposals,
    },
    coordination::{Coordination, CoordinationCommand, CoordinationResponse, PreviousState},
    market::{Economics, ProposalOrigin},
    name_leases::NameLeases,
    questions::{QuestionCommand, Questions},
    schedules::Schedules,
    sessions::{self, Sessions},
    settings::{ChangeOrigin, Settings},
    tasks::{ApplyContext, Tasks},
    workflows::Workflows,
};

/// Cluster state: the replicated state machine behind the Raft log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterState {
    /// Number of applied entries.
    revision: u64,
    /// Raft clock in nanoseconds.
    clock: u64,
    pub(super) change_log: ChangeLog,
    coordination: Coordination,
    settings: Settings,
    quotas: Quotas,
    name_leases: NameLeases,
    proposals: AppliedProposals,
    pub(super) keys: KeyedResponses,
    pub(super) economics: Economics,
    sessions: Sessions,
    pub(super) tasks: Tasks,
    pub(super) schedules: Schedules,
    questions: Questions,
    pub(super) workflows: Workflows,
}

impl ClusterState {
    /// Applies the next entry.
    ///
    /// # Errors
    ///
    /// See [`ApplyError`](super::ApplyError).
    pub fn apply(&mut self, entry: ProposalEntry) -> ApplyResult {
        self.revision += 1;
        self.clock = self.clock.max(entry.clock);
        self.change_log.advance(self.clock, entry.at);
        let tasks = &self.tasks;
        let questions = &self.questions;
        let is_open = |id: u64| tasks.get(id).is_some_and(|task| !task.is_over());
        let is_needed = |response: &ApplyResponse| {
            response.task().is_some_and(is_open)
                || response.question().is_some_and(|id| questions.get(id).is_some())
        };
        self.keys.advance(self.revision, self.clock, is_needed);
        let Some(id) = entry.id else { return self.apply_keyed(entry) };
        let id = id.bound_to(entry.actor);
        if let Some(outcome) = self.proposals.find(id, self.clock) {
            return outcome;
        }
        let outcome = self.apply_keyed(entry);
        self.proposals.insert(id, outcome.clone());
        outcome
    }

    /// Applies a request, unless the same request has succeeded under its idempotency key before. A
    /// rejected request changed nothing, and may be repeated under the same key.
    fn apply_keyed(&mut self, mut entry: ProposalEntry) -> ApplyResult {
        let Some(key) = entry.key.take() else { return self.execute(entry) };
        let response = match self.keys.find(&key)? {
            None => {
                self.keys.check_capacity(1)?;
                self.execute(entry)?
            }
            Some(stored_response) => {
                let stored_response = stored_response.clone();
                let Proposal::Coordination(CoordinationCommand::Acquire { lock, .. }) =
                    &entry.proposal
                else {
                    return Ok(stored_response);
                };
                // A retry of a successful `Acquire` becomes a renewal, because the holder measures
                // the lease from the last response. A request that was still waiting is applied
                // again.
                if let ApplyResponse::Coordination(CoordinationResponse::Held { token }) =
                    stored_response
                {
                    entry.proposal =
                        CoordinationCommand::Renew { lock: lock.clone(), token }.into();
                }
                self.execute(entry)?
            }
        };
        self.keys.insert(self.revision, self.clock, key, response.clone());
        Ok(response)
    }

    /// Returns the number of applied entries, which is the version of the latest change.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the Raft clock in nanoseconds.
    #[must_use]
    pub fn clock(&self) -> u64 {
        self.clock
    }

    /// Returns the change log.
    #[must_use]
    pub fn change_log(&self) -> &ChangeLog {
        &self.change_log
    }

    /// Starts a new generation of the Raft group, with a new origin of changes.
    pub fn begin_generation(&mut self) {
        self.change_log.begin_generation();
    }

    /// Returns the state of the coordination primitives.
    #[must_use]
    pub fn coordination(&self) -> &Coordination {
        &self.coordination
    }

    /// Returns the settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the remaining tokens of cluster-wide rate limits.
    #[must_use]
    pub fn quotas(&self) -> &Quotas {
        &self.quotas
    }

    /// Returns the names with a single holder.
    #[must_use]
    pub fn name_leases(&self) -> &NameLeases {
        &self.name_leases
    }

    /// Returns accounts and auctions.
    #[must_use]
    pub fn economics(&self) -> &Economics {
        &self.economics
    }

    /// Returns the sessions.
    #[must_use]
    pub fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    /// Returns the tasks.
    #[must_use]
    pub fn tasks(&self) -> &Tasks {
        &self.tasks
    }

    /// Returns the schedules.
    #[must_use]
    pub fn schedules(&self) -> &Schedules {
        &self.schedules
    }

    /// Returns the questions to people.
    #[must_use]
    pub fn questions(&self) -> &Questions {
        &self.questions
    }

    /// Returns the workflows.
    #[must_use]
    pub fn workflows(&self) -> &Workflows {
        &self.workflows
    }

    fn execute(&mut self, entry: ProposalEntry) -> ApplyResult {
        let context = ApplyContext { clock: self.clock, by: entry.actor, at: entry.at };
        let actor = entry.actor;
        match entry.proposal {
            Proposal::Coordination(command) => {
                let previous_state = PreviousState::capture(&self.coordination, &command);
                let lock = command.lock_key().cloned();
                let names_owner = lock.as_ref().and_then(LockKey::named_node);
                let response =
                    self.coordination.apply(self.revision, actor, entry.agent.as_ref(), command)?;
                let lock_state = lock.and_then(|lock| self.coordination.lock_state(&lock));
                // The token of a lease is the revision of the grant.
                if let Some(lease) = lock_state.and_then(|state| state.lease(self.revision)) {
                    self.keys.grant(&lease.request_revisions, lease.token);
                }
                if let Some(node) = names_owner {
                    self.name_leases.end_leases(self.revision, node, &self.coordination);
                }
                let changes = previous_state.changes(self.revision, &self.coordination);
                self.change_log.record(entry.actor, entry.at, changes);
                Ok(ApplyResponse::Coordination(response))
            }
            Proposal::Settings(command) => {
                let origin = ChangeOrigin { version: self.revision, by: entry.actor, at: entry.at };
                Ok(ApplyResponse::Settings(self.settings.apply(origin, command)?))
            }
            Proposal::Quota(request) => Ok(ApplyResponse::Quota(self.quotas.grant(&request)?)),
            Proposal::Names(command) => {
                let response =
                    self.name_leases.apply(self.revision, actor, command, &self.coordination)?;
                Ok(ApplyResponse::Names(response))
            }
            Proposal::Economics(command) => {
                let number = self.revision;
                let clock = self.clock;
                let origin = ProposalOrigin { number, by: entry.actor, at: entry.at, clock };
                let mut events = Vec::new();
                let response = self.economics.apply(&origin, command, &mut events)?;
                self.change_log.record(entry.actor, entry.at, events);
                Ok(ApplyResponse::Economics(response))
            }
            Proposal::ResetRate(reset) => Ok(ApplyResponse::RateReset(self.quotas.reset(reset)?)),
            Proposal::Sessions(command) => self.apply_session_command(context, command),
            Proposal::Tasks(command) => {
                let number = self.revision;
                let clock = self.clock;
                self.apply_task_command(
                    &ProposalOrigin { number, by: entry.actor, at: entry.at, clock },
                    command,
                )
            }
            Proposal::Schedules(command) => self.apply_schedule_command(context, command),
            Proposal::Questions(command) => self.apply_question_command(context, command),
            Proposal::Workflows(command) => self.apply_workflow_command(context, command),
        }
    }

    fn apply_session_command(
        &mut self,
        ApplyContext { clock, by: actor, at }: ApplyContext,
        command: sessions::SessionCommand,
    ) -> ApplyResult {
        let context = sessions::SessionContext { revision: self.revision, actor, at, clock };
        let mut events = Vec::new();
        let response = self.sessions.apply(context, command, &mut events)?;
        self.sessions.reconcile_questions(context, &mut self.questions, &mut events);
        self.change_log.record(actor, at, events);
        Ok(ApplyResponse::Sessions(response))
    }

    fn apply_question_command(
        &mut self,
        context: ApplyContext,
        command: QuestionCommand,
    ) -> ApplyResult {
        let mut events = Vec::new();
        let response = self.questions.apply(context, command, &mut events)?;
        let ApplyContext { clock, by: actor, at } = context;
        let context = sessions::SessionContext { revision: self.revision, actor, at, clock };
        self.sessions.reconcile_questions(context, &mut self.questions, &mut events);
        self.change_log.record(actor, at, events);
        Ok(ApplyResponse::Questions(response))
    }
}
