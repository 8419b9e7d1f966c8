//! Application of task commands.
//!
//! Every node applies the committed commands in log order, which moves each task from queued to
//! running to ended. The *steward* of a queue is the node that assigns its tasks and reports the
//! end of each attempt in a *settlement*. Stewards change, and their proposals may arrive late or
//! twice. We skip assignments and settlements that no longer fit the state, so that a task ends
//! only once, and has only one attempt at a time (invariants W2 and W3 in `tasks`).

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    ids::{Name, NodeId},
    time::Wall,
};

use super::{
    AttemptEnd, NewTask, Queue, Settlement, StrategyKind, Task, TaskAssignment, TaskBill,
    TaskCommand, TaskError, TaskFailure, TaskResponse, TaskState, Tasks,
    command::shorten,
    task::{Preference, TaskEnd},
};

/// Who proposed a command, and when.
#[derive(Clone, Copy, Debug)]
pub struct ApplyContext {
    /// Raft clock in nanoseconds.
    pub clock: u64,
    /// Proposing node.
    pub by: NodeId,
    /// Time of the proposal, by the clock of that node.
    pub at: Wall,
}

impl Tasks {
    /// Applies a command. Any credits to hold, pay or refund are appended to `bills`, which the
    /// caller passes on to the ledger.
    ///
    /// # Errors
    ///
    /// See [`TaskError`].
    pub fn apply(
        &mut self,
        context: ApplyContext,
        command: TaskCommand,
        bills: &mut Vec<TaskBill>,
    ) -> Result<TaskResponse, TaskError> {
        match command {
            TaskCommand::Submit(tasks) => self.submit(context, tasks, bills),
            TaskCommand::Assign { choices, max_in_flight } => {
                let mut started = 0;
                for choice in &choices {
                    if self.assign(context, choice, max_in_flight) {
                        started += 1;
                    }
                }

                Ok(TaskResponse::AttemptsChanged(started))
            }
            TaskCommand::Settle(settlements) => {
                let mut ended = 0;
                for settlement in settlements {
                    if self.apply_settlement(context.clock, settlement, bills) {
                        ended += 1;
                    }
                }

                Ok(TaskResponse::AttemptsChanged(ended))
            }
            TaskCommand::Cancel(ids) => self.cancel(context.clock, ids, bills),
            TaskCommand::Withdraw { tasks, session } => {
                self.check_submitter(&tasks, context.by, session.as_ref())?;
                self.cancel(context.clock, tasks, bills)
            }
            TaskCommand::Expire(ids) => {
                let mut expired = 0;
                for id in ids {
                    if self.expire(context.clock, id, bills) {
                        expired += 1;
                    }
                }

                Ok(TaskResponse::AttemptsChanged(expired))
            }
            TaskCommand::SetStrategy { queue, strategy } => self.set_strategy(queue, strategy),
            TaskCommand::MergeOverlay(overlay_tasks) => {
                self.enter(context, overlay_tasks);
                // A merge has no response of its own, and does not count the attempts it changes.
                Ok(TaskResponse::AttemptsChanged(0))
            }
        }
    }

    /// Checks that `node` submitted all these tasks, and that it did so for the client `session` if
    /// one is given. Unknown ids pass this check.
    fn check_submitter(
        &self,
        ids: &[u64],
        node: NodeId,
        session: Option<&Name>,
    ) -> Result<(), TaskError> {
        for &id in ids {
            let Some(task) = self.get(id) else { continue };

            let is_other_session = session.is_some() && task.spec.session.as_ref() != session;
            if task.by != node || is_other_session {
                return Err(TaskError::NotSubmitter { task: id });
            }
        }

        Ok(())
    }

    /// Sets the strategy of a queue, or the cluster's default strategy if `queue` is `None`.
    ///
    /// If `strategy` is `None`, a queue goes back to the cluster's default, and the cluster goes
    /// back to the built-in default.
    fn set_strategy(
        &mut self,
        queue: Option<Queue>,
        strategy: Option<StrategyKind>,
    ) -> Result<TaskResponse, TaskError> {
        let new_strategy = match &queue {
            Some(_) => strategy.unwrap_or(self.strategy),
            None => strategy.unwrap_or_default(),
        };

        // Only an auction can set a price, so paid tasks would get no agent under another strategy.
        if new_strategy != StrategyKind::Auction {
            self.check_unpaid(queue.as_ref())?;
        }

        match (queue, strategy) {
            (None, _) => self.strategy = new_strategy,
            (Some(queue), None) => {
                self.queue_strategies.remove(&queue);
            }
            (Some(queue), Some(strategy)) => {
                let is_full = self.queue_strategies.len() >= Self::MAX_QUEUE_STRATEGIES;
                if is_full && !self.queue_strategies.contains_key(&queue) {
                    return Err(TaskError::TooManyQueues { capacity: Self::MAX_QUEUE_STRATEGIES });
                }
                self.queue_strategies.insert(queue, strategy);
            }
        }

        Ok(TaskResponse::StrategySet)
    }

    /// Returns [`TaskError::PaysByAuction`] if the queue has open paid tasks. With `None`,
    /// checks all queues that follow the default strategy.
    fn check_unpaid(&self, queue: Option<&Queue>) -> Result<(), TaskError> {
        for (open_queue, open_tasks) in self.open_queues() {
            let is_affected = match queue {
                Some(queue) => queue == open_queue,
                None => !self.queue_strategies.contains_key(open_queue),
            };
            if !is_affected {
                continue;
            }

            let paid_count = open_tasks
                .ids()
                .filter_map(|id| self.get(id))
                .filter(|task| task.spec.pay.is_some())
                .count();
            if paid_count > 0 {
                let tasks = saturating_u32(paid_count);
                return Err(TaskError::PaysByAuction { queue: open_queue.clone(), tasks });
            }
        }

        Ok(())
    }

    /// Accepts all of `tasks`, or none if any check fails.
    fn submit(
        &mut self,
        context: ApplyContext,
        tasks: Vec<NewTask>,
        bills: &mut Vec<TaskBill>,
    ) -> Result<TaskResponse, TaskError> {
        self.check(&tasks)?;

        // The queue of a job names its submitter, which decides where the job may run. A node must
        // not submit jobs in the name of another node.
        for task in &tasks {
            if task.queue.job().is_some_and(|queue| !queue.is_from(context.by)) {
                return Err(TaskError::InvalidField { field: "capabilities".to_owned() });
            }
        }

        let mut ids = Vec::with_capacity(tasks.len());
        for task in tasks {
            ids.push(self.accept(context, task, bills));
        }

        Ok(TaskResponse::submitted(&ids))
    }

    /// Checks that a submission is valid, and that the open tasks would stay within their limits.
    pub(super) fn check(&self, tasks: &[NewTask]) -> Result<(), TaskError> {
        if !(1..=Self::MAX_SUBMISSION).contains(&tasks.len()) {
            return Err(TaskError::Count { count: tasks.len(), capacity: Self::MAX_SUBMISSION });
        }

        let bytes = tasks.iter().map(NewTask::size).sum();
        if bytes > Self::MAX_ENTRY {
            return Err(TaskError::TooLarge { bytes, capacity: Self::MAX_ENTRY });
        }

        if self.open_count() + tasks.len() > Self::MAX_OPEN {
            return Err(TaskError::Full { capacity: Self::MAX_OPEN });
        }
        if self.open_bytes() + bytes > Self::MAX_BYTES {
            return Err(TaskError::OutOfSpace { capacity: Self::MAX_BYTES });
        }

        tasks.iter().try_for_each(|task| self.check_one(task))
    }

    /// Checks the fields of a task.
    pub(crate) fn check_one(&self, task: &NewTask) -> Result<(), TaskError> {
        let field_checks = [
            ("capabilities", task.queue.is_job() == task.payload.job().is_some()),
            ("method", (1..=NewTask::MAX_METHOD_LEN).contains(&task.payload.method().len())),
            ("params", task.payload.params_size() <= Self::MAX_TEXT),
            ("timeout_ms", (1..=NewTask::MAX_TIMEOUT_MS).contains(&task.timeout_ms)),
            ("attempts", (1..=NewTask::MAX_ATTEMPTS).contains(&task.attempts)),
            ("pay", task.pay.as_ref().is_none_or(|pay| !pay.max.is_zero())),
            ("ttl_ms", task.ttl_ms.is_none_or(|ms| (1..=NewTask::MAX_TTL_MS).contains(&ms))),
        ];
        for (field, is_valid) in field_checks {
            if !is_valid {
                return Err(TaskError::InvalidField { field: field.to_owned() });
            }
        }

        let strategy = self.strategy(&task.queue);
        if task.pay.is_some() && strategy != StrategyKind::Auction {
            return Err(TaskError::NotByAuction { queue: task.queue.clone(), strategy });
        }

        Ok(())
    }

    /// Queues a task that has passed the checks, and returns its new id.
    fn accept(
        &mut self,
        context: ApplyContext,
        new_task: NewTask,
        bills: &mut Vec<TaskBill>,
    ) -> u64 {
        let id = self.next_id();
        self.last = id;

        if let Some(pay) = &new_task.pay {
            bills.push(TaskBill::Hold { task: id, pay: pay.clone() });
        }

        let ttl_nanos = new_task.ttl_ms.map(|ms| ms.saturating_mul(1_000_000));
        let expires = ttl_nanos.map(|ttl| context.clock.saturating_add(ttl));

        let task = Task {
            spec: new_task,
            by: context.by,
            at: context.at,
            accepted: context.clock,
            expires,
            attempt: 0,
            failures: 0,
            prefers: None,
            prices: BTreeMap::new(),
            state: TaskState::Queued { not_before: 0, last: None },
            unable: BTreeSet::new(),
            held_until: 0,
        };

        self.insert_open(id, task);

        id
    }

    /// Starts an attempt. Returns `false` if the assignment no longer fits the state.
    fn assign(
        &mut self,
        context: ApplyContext,
        choice: &TaskAssignment,
        max_in_flight: u32,
    ) -> bool {
        if !self.is_admissible(choice, context.clock, max_in_flight) {
            return false;
        }

        let TaskAssignment { task: id, attempt, agent, price } = choice;
        self.remove_from_queue(*id, context.clock);

        if let Some(task) = self.tasks.get_mut(id) {
            // We counted a failure when the node that ran this job became unreachable. If that node
            // is back before its lease has run out, it can carry on, so we take the failure back.
            if task.lease_holder(context.clock) == Some(agent) {
                task.failures = task.failures.saturating_sub(1);
            }

            task.attempt = *attempt;
            // The task has an agent again, so there is no lease left to wait for.
            task.held_until = 0;
            if let Some(price) = price {
                task.prices.insert(*attempt, *price);
            }
        }

        self.record_mut(agent).record_assignment(context.clock);
        self.add_to_queue(*id, TaskState::Running { agent: agent.clone(), since: context.clock });
        true
    }

    /// Returns `true` if an assignment fits the state at `clock`. The steward has made its choice
    /// from an earlier state, and other commands may have been committed since.
    fn is_admissible(&self, choice: &TaskAssignment, clock: u64, max_in_flight: u32) -> bool {
        let Some(task) = self.get(choice.task) else {
            return false;
        };
        let TaskState::Queued { not_before, .. } = task.state else {
            return false;
        };

        let is_expired = task.expires.is_some_and(|expires| expires <= clock);
        if clock < not_before || is_expired {
            return false;
        }

        // A repeated or outdated proposal names an attempt that has already started.
        if task.attempt.checked_add(1) != Some(choice.attempt) {
            return false;
        }

        // An unreachable node may keep running the task until its lease runs out. Starting the task
        // on another node before then could run it twice at the same time.
        if task.lease_holder(clock).is_some_and(|holder| *holder != choice.agent) {
            return false;
        }

        // `max_in_flight` applies only to agents. A node's jobs are limited by its CPUs instead.
        if !task.spec.queue.is_job() && self.record(&choice.agent).in_flight >= max_in_flight {
            return false;
        }

        // A paid task needs a price within its maximum, and an unpaid task must not have a price.
        match (&task.spec.pay, choice.price) {
            (Some(pay), Some(price)) => price.amount <= pay.max,
            (None, None) => true,
            _ => false,
        }
    }

    /// Applies the reported end of an attempt; returns `false` if the report is outdated or a
    /// duplicate.
    fn apply_settlement(
        &mut self,
        clock: u64,
        settlement: Settlement,
        bills: &mut Vec<TaskBill>,
    ) -> bool {
        let Settlement { task: id, attempt, agent, end } = settlement;
        let Some(task) = self.tasks.get_mut(&id) else {
            return false;
        };
        if task.is_over() {
            return false;
        }

        // Normally, a report must be about the attempt that is running now. But if an attempt that
        // we had given up on delivers a usable result after all, we take it: the work is done.
        let running_since = task.running_since(attempt, &agent);
        let is_current_attempt = running_since.is_some();
        let was_ever_started = (1..=task.attempt).contains(&attempt);
        let is_relevant = match &end {
            AttemptEnd::Done { .. } if !was_ever_started => false,
            AttemptEnd::Done { value, .. } if value.size() <= Self::MAX_TEXT => true,
            _ => is_current_attempt,
        };
        if !is_relevant {
            return false;
        }

        match end {
            AttemptEnd::Done { value, took_us } if value.size() <= Self::MAX_TEXT => {
                self.record_success(&agent, running_since, clock, took_us);
                self.pay(id, attempt, bills);
                self.end(id, TaskEnd::Done { value: Some(value) }, Some(agent), clock, bills);
            }
            AttemptEnd::Done { .. } | AttemptEnd::TooLong => {
                self.fail(id, TaskFailure::ResultTooLong, agent, clock, bills);
            }
            AttemptEnd::Failed { reason } => {
                let failure = TaskFailure::Rejected { reason: shorten(reason) };
                self.fail(id, failure, agent, clock, bills);
            }
            AttemptEnd::Lost { reason } => {
                task.prefers = Some(Preference::Other(agent.clone()));
                self.retry_or_fail(id, reason, agent, clock, bills);
            }
            AttemptEnd::Late { reason } => {
                // The agent may still be working on the task. Another agent would do the work a
                // second time, so we ask the same agent again.
                task.prefers = Some(Preference::Same(agent.clone()));
                // A scheduled job keeps running on an unreachable node until its lease runs out.
                // Until then, no other node may get it.
                if task.spec.queue.is_leased() {
                    task.held_until = clock.saturating_add(Task::RUN_HOLD);
                }
                self.retry_or_fail(id, reason, agent, clock, bills);
            }
            AttemptEnd::NotStarted { reason } => {
                // Try another agent next, unless this one may still be busy with an earlier
                // attempt.
                if !matches!(task.prefers, Some(Preference::Same(_))) {
                    task.prefers = Some(Preference::Other(agent));
                }
                self.requeue_unstarted(id, attempt, reason, clock);
            }
            AttemptEnd::Unable { reason } => {
                task.unable.insert(agent.clone());
                task.prefers = Some(Preference::Other(agent));
                self.requeue_unstarted(id, attempt, reason, clock);
            }
        }

        true
    }

    /// Queues a task again after an attempt that never began, which does not count as a failure.
    fn requeue_unstarted(&mut self, id: u64, attempt: u32, reason: String, clock: u64) {
        self.remove_from_queue(id, clock);

        // The attempt cannot deliver a result any more, so its price will never be paid.
        if let Some(task) = self.tasks.get_mut(&id) {
            task.prices.remove(&attempt);
        }

        let not_before = clock.saturating_add(Self::BACK_OFF);
        self.add_to_queue(id, TaskState::Queued { not_before, last: Some(shorten(reason)) });
    }

    /// Adds a successful attempt to the statistics of its agent. `since` is the clock at the
    /// assignment, or `None` if the attempt was abandoned.
    fn record_success(&mut self, agent: &Name, since: Option<u64>, clock: u64, took_us: u64) {
        let record = self.record_mut(agent);
        record.record_latency(clock, took_us);
        record.done += 1;
        if let Some(since) = since {
            record.pace.record_completion(since, clock);
        }
    }

    /// Pays the agreed price of the successful attempt.
    fn pay(&mut self, id: u64, attempt: u32, bills: &mut Vec<TaskBill>) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        task.prices.retain(|priced_attempt, _| *priced_attempt == attempt);

        if let Some(&price) = task.prices.get(&attempt) {
            bills.push(TaskBill::Pay { task: id, price });
        } else if task.spec.pay.is_some() {
            // Without an agreed price nobody is paid, but the credits on hold must be refunded.
            bills.push(TaskBill::Return { task: id });
        }
    }

    /// Ends a task as failed, without a further attempt.
    fn fail(
        &mut self,
        id: u64,
        failure: TaskFailure,
        agent: Name,
        clock: u64,
        bills: &mut Vec<TaskBill>,
    ) {
        self.record_failure(id, &agent, clock);
        self.end(id, TaskEnd::Failed(failure), Some(agent), clock, bills);
    }

    /// Adds a failed attempt to the statistics of its agent.
    fn record_failure(&mut self, id: u64, agent: &Name, clock: u64) {
        let state = self.tasks.get(&id).map(|task| &task.state);
        let since = match state {
            Some(TaskState::Running { since, .. }) => *since,
            _ => clock,
        };

        let record = self.record_mut(agent);
        record.failed += 1;
        record.pace.record_failure(since, clock, Self::BACK_OFF);
    }

    /// Schedules another attempt, or fails the task if none is left.
    fn retry_or_fail(
        &mut self,
        id: u64,
        reason: String,
        agent: Name,
        clock: u64,
        bills: &mut Vec<TaskBill>,
    ) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        task.failures += 1;
        let is_late = matches!(task.prefers, Some(Preference::Same(_)));
        let failures = task.failures;

        if failures >= task.spec.attempts {
            let failure = TaskFailure::OutOfAttempts { failures, last: shorten(reason) };
            self.fail(id, failure, agent, clock, bills);
            return;
        }

        self.record_failure(id, &agent, clock);
        self.remove_from_queue(id, clock);

        // The delay doubles with each failure. The exponent is capped so that the shift cannot
        // overflow.
        let base_back_off = if is_late { Self::LATE_BACK_OFF } else { Self::BACK_OFF };
        let back_off = base_back_off.saturating_mul(1 << (failures - 1).min(32));
        let not_before = clock.saturating_add(back_off.min(Self::MAX_BACK_OFF));
        self.add_to_queue(id, TaskState::Queued { not_before, last: Some(shorten(reason)) });
    }

    /// Cancels the given tasks, skipping any that have already ended.
    fn cancel(
        &mut self,
        clock: u64,
        ids: Vec<u64>,
        bills: &mut Vec<TaskBill>,
    ) -> Result<TaskResponse, TaskError> {
        if ids.len() > Self::MAX_SUBMISSION {
            return Err(TaskError::Count { count: ids.len(), capacity: Self::MAX_SUBMISSION });
        }
        if let Some(task) = ids.iter().find(|id| !self.was_accepted(**id)) {
            return Err(TaskError::UnknownTask { task: *task });
        }

        // `ids` may contain duplicates, but a task must end only once.
        let mut seen = BTreeSet::new();
        let open_ids: Vec<u64> = ids
            .into_iter()
            .filter(|id| self.open_task(*id).is_some() && seen.insert(*id))
            .collect();
        for id in &open_ids {
            let agent = self.agent_of(*id);
            self.end(*id, TaskEnd::Cancelled, agent, clock, bills);
        }

        Ok(TaskResponse::Cancelled(open_ids))
    }

    /// Expires the task if its deadline has passed; returns `true` if so.
    fn expire(&mut self, clock: u64, id: u64, bills: &mut Vec<TaskBill>) -> bool {
        let Some(task) = self.open_task(id) else { return false };
        let Some(expires) = task.expires else { return false };
        if clock < expires {
            return false;
        }

        let agent = self.agent_of(id);
        self.end(id, TaskEnd::Expired, agent, clock, bills);
        true
    }

    /// Returns the agent that runs a task, or that ran it when it ended.
    fn agent_of(&self, id: u64) -> Option<Name> {
        match &self.tasks.get(&id)?.state {
            TaskState::Running { agent, .. } => Some(agent.clone()),
            TaskState::Ended { agent, .. } => agent.clone(),
            TaskState::Queued { .. } => None,
        }
    }
}

fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
