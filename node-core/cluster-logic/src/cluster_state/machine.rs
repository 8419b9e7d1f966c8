//! Replicated state machine: dispatches log entries to the services.
//!
//! An entry passes two checks for duplicates before it reaches its service. The proposal id catches
//! a node that has sent the same proposal twice, and the idempotency key catches a caller that has
//! repeated its request. Effects that span services, such as the payment for a task, happen within
//! the same entry.

use covey_types::{ids::Name, lease::LockKey};
use serde::{Deserialize, Serialize};

use crate::{
    call_limits::Quotas,
    cluster_state::{
        ApplyResponse, ApplyResult, ChangeLog, Proposal, ProposalEntry, keys::KeyedResponses,
        proposals::AppliedProposals,
    },
    coordination::{Coordination, CoordinationCommand, CoordinationResponse, PreviousState},
    market::{MarketState, ProposalOrigin},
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
    /// Number of applied entries, plus `skipped_revisions`.
    pub(super) revision: u64,
    /// Raft clock in nanoseconds.
    clock: u64,
    pub(super) change_log: ChangeLog,
    pub(super) coordination: Coordination,
    settings: Settings,
    quotas: Quotas,
    pub(super) name_leases: NameLeases,
    /// Outcomes of recent proposals, by proposal id.
    proposals: AppliedProposals,
    /// Responses to recent requests, by idempotency key.
    pub(super) keys: KeyedResponses,
    pub(super) market_state: MarketState,
    sessions: Sessions,
    pub(super) tasks: Tasks,
    pub(super) schedules: Schedules,
    questions: Questions,
    pub(super) workflows: Workflows,
    /// Revisions that forced recoveries have left out.
    #[serde(default)]
    pub(super) skipped_revisions: u64,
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
        self.expire_keys();

        // A proposal is applied only once. A duplicate gets the original outcome, even if it is an
        // error.
        let Some(id) = entry.id else {
            return self.apply_keyed(entry);
        };
        let id = id.bound_to(entry.actor);
        if let Some(outcome) = self.proposals.find(id, self.clock) {
            return outcome;
        }

        let outcome = self.apply_keyed(entry);
        self.proposals.insert(id, outcome.clone());
        outcome
    }

    /// Drops expired idempotency keys. A key is kept as long as its task is open or its question is
    /// stored, so that even a late retry creates no second one.
    fn expire_keys(&mut self) {
        self.keys.advance(self.revision, self.clock, |response| {
            let task = response.task().and_then(|id| self.tasks.get(id));
            let question = response.question().and_then(|id| self.questions.get(id));
            task.is_some_and(|task| !task.is_over()) || question.is_some()
        });
    }

    /// Applies a request, unless the same request has succeeded under its idempotency key before. A
    /// rejected request changed nothing, and may be repeated under the same key.
    fn apply_keyed(&mut self, mut entry: ProposalEntry) -> ApplyResult {
        let Some(key) = entry.key.take() else {
            return self.execute(entry);
        };

        if let Some(stored_response) = self.keys.find(&key)? {
            let Proposal::Coordination(CoordinationCommand::Acquire { lock, .. }) = &entry.proposal
            else {
                return Ok(stored_response.clone());
            };

            // A holder counts its lease from its latest successful request. If we just replayed the
            // stored response, it would believe that the lease lasts longer than it does. So the
            // retry becomes a renewal. A request that was still queued is simply applied again.
            if let ApplyResponse::Coordination(CoordinationResponse::Held { token }) =
                stored_response
            {
                let renewal = CoordinationCommand::Renew { lock: lock.clone(), token: *token };
                entry.proposal = renewal.into();
            }
        } else {
            self.keys.check_capacity(1)?;
        }

        let response = self.execute(entry)?;
        self.keys.insert(self.revision, self.clock, key, response.clone());
        Ok(response)
    }

    /// Returns the version of the latest change. It grows by one with each entry, and jumps at a
    /// forced recovery.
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
    pub fn market_state(&self) -> &MarketState {
        &self.market_state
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

    /// Passes an entry to its service, after the checks for duplicates.
    fn execute(&mut self, entry: ProposalEntry) -> ApplyResult {
        let ProposalEntry { actor, agent, at, proposal, .. } = entry;
        let context = ApplyContext { clock: self.clock, by: actor, at };

        match proposal {
            Proposal::Coordination(command) => {
                self.apply_coordination_command(context, agent.as_ref(), command)
            }
            Proposal::Settings(command) => {
                let origin = ChangeOrigin { version: self.revision, by: actor, at };
                Ok(ApplyResponse::Settings(self.settings.apply(origin, command)?))
            }
            Proposal::Quota(request) => Ok(ApplyResponse::Quota(self.quotas.grant(&request)?)),
            Proposal::Names(command) => {
                let response =
                    self.name_leases
                        .apply(self.revision, actor, command, &self.coordination)?;
                Ok(ApplyResponse::Names(response))
            }
            Proposal::Market(command) => {
                let origin = self.proposal_origin(context);
                let mut events = Vec::new();
                let response = self.market_state.apply(&origin, command, &mut events)?;
                self.change_log.record(actor, at, events);
                Ok(ApplyResponse::Market(response))
            }
            Proposal::ResetRate(reset) => Ok(ApplyResponse::RateReset(self.quotas.reset(reset)?)),
            Proposal::Sessions(command) => self.apply_session_command(context, command),
            Proposal::Tasks(command) => {
                let origin = self.proposal_origin(context);
                self.apply_task_command(&origin, command)
            }
            Proposal::Schedules(command) => self.apply_schedule_command(context, command),
            Proposal::Questions(command) => self.apply_question_command(context, command),
            Proposal::Workflows(command) => self.apply_workflow_command(context, command),
        }
    }

    fn apply_coordination_command(
        &mut self,
        context: ApplyContext,
        agent: Option<&Name>,
        command: CoordinationCommand,
    ) -> ApplyResult {
        let previous_state = PreviousState::capture(&self.coordination, &command);
        let lock = command.lock_key().cloned();
        let response = self.coordination.apply(self.revision, context.by, agent, command)?;

        // The command may have passed the lock to a waiter, whose stored response still says
        // `Queued`. A lease's token is the revision at which it was granted, so looking up the
        // current revision finds a lease only if this very command has granted it.
        if let Some(lock) = &lock
            && let Some(lock_state) = self.coordination.lock_state(lock)
            && let Some(lease) = lock_state.lease(self.revision)
        {
            self.keys.grant(&lease.request_revisions, lease.token);
        }

        // A node holds all its names under one special lock. If it has lost that lock, they are
        // freed.
        if let Some(node) = lock.as_ref().and_then(LockKey::named_node) {
            self.name_leases.end_leases(self.revision, node, &self.coordination);
        }

        let changes = previous_state.changes(self.revision, &self.coordination);
        self.change_log.record(context.by, context.at, changes);
        Ok(ApplyResponse::Coordination(response))
    }

    fn apply_session_command(
        &mut self,
        context: ApplyContext,
        command: sessions::SessionCommand,
    ) -> ApplyResult {
        let session_context = self.session_context(context);
        let mut events = Vec::new();
        let response = self.sessions.apply(session_context, command, &mut events)?;

        // Sessions ask people by means of questions. Open and close these to match the new state.
        self.sessions
            .reconcile_questions(session_context, &mut self.questions, &mut events);

        self.change_log.record(context.by, context.at, events);
        Ok(ApplyResponse::Sessions(response))
    }

    fn apply_question_command(
        &mut self,
        context: ApplyContext,
        command: QuestionCommand,
    ) -> ApplyResult {
        let mut events = Vec::new();
        let response = self.questions.apply(context, command, &mut events)?;

        // A session may be waiting for the answer to this question.
        let session_context = self.session_context(context);
        self.sessions
            .reconcile_questions(session_context, &mut self.questions, &mut events);

        self.change_log.record(context.by, context.at, events);
        Ok(ApplyResponse::Questions(response))
    }

    fn proposal_origin(&self, context: ApplyContext) -> ProposalOrigin {
        let ApplyContext { clock, by, at } = context;
        ProposalOrigin { number: self.revision, by, at, clock }
    }

    fn session_context(&self, context: ApplyContext) -> sessions::SessionContext {
        let ApplyContext { clock, by, at } = context;
        sessions::SessionContext { revision: self.revision, actor: by, at, clock }
    }
}
