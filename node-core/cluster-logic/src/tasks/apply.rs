//! Application of task commands.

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

/// Context of a command.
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
    /// Applies a command; the resulting ledger operations are appended to `bills`.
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
                let started_attempts = choices
                    .into_iter()
                    .filter(|choice| self.assign(context, choice, max_in_flight));
                Ok(TaskResponse::AttemptsChanged(saturating_u32(started_attempts.count())))
            }
            TaskCommand::Settle(settlements) => {
                let settle = |end| self.apply_settlement(context.clock, end, bills);
                let ended_attempts = settlements.into_iter().filter_map(settle);
                Ok(TaskResponse::AttemptsChanged(saturating_u32(ended_attempts.count())))
            }
            TaskCommand::Cancel(ids) => self.cancel(context.clock, ids, bills),
            TaskCommand::Withdraw { tasks, session } => {
                let is_own_task = |task: &Task| {
                    task.by == context.by
                        && session.as_ref().is_none_or(|session_name| {
                            task.spec.session.as_ref() == Some(session_name)
                        })
                };
                match tasks.iter().find(|id| self.get(**id).is_some_and(|task| !is_own_task(task)))
                {
                    Some(task) => Err(TaskError::NotSubmitter { task: *task }),
                    None => self.cancel(context.clock, tasks, bills),
                }
            }
            TaskCommand::Expire(ids) => {
                let expired_ids =
                    ids.into_iter().filter(|id| self.expire(context.clock, *id, bills));
                Ok(TaskResponse::AttemptsChanged(saturating_u32(expired_ids.count())))
            }
            TaskCommand::SetStrategy { queue, strategy } => self.set_strategy(queue, strategy),
            TaskCommand::MergeOverlay(overlay_tasks) => {
                self.enter(context, overlay_tasks);
                Ok(TaskResponse::AttemptsChanged(0))
            }
        }
    }

    /// Sets the strategy of a queue, or the default strategy if `queue` is `None`.
    fn set_strategy(
        &mut self,
        queue: Option<Queue>,
        strategy: Option<StrategyKind>,
    ) -> Result<TaskResponse, TaskError> {
        let new_strategy = match &queue {
            Some(_) => strategy.unwrap_or(self.strategy),
            None => strategy.unwrap_or_default(),
        };
        if new_strategy != StrategyKind::Auction {
            self.check_unpaid(queue.as_ref())?;
        }
        match (queue, strategy) {
            (None, _) => self.strategy = new_strategy,
            (Some(queue), None) => {
                self.queue_strategies.remove(&queue);
            }
            (Some(queue), Some(strategy)) => {
                if self.queue_strategies.len() >= Self::MAX_QUEUE_STRATEGIES
                    && !self.queue_strategies.contains_key(&queue)
                {
                    return Err(TaskError::TooManyQueues { capacity: Self::MAX_QUEUE_STRATEGIES });
                }
                self.queue_strategies.insert(queue, strategy);
            }
        }
        Ok(TaskResponse::StrategySet)
    }

    /// Returns [`TaskError::PaysByAuction`] if the queue has open tasks that pay. With `None`,
    /// checks all queues that follow the default strategy.
    fn check_unpaid(&self, queue: Option<&Queue>) -> Result<(), TaskError> {
        let is_affected = |open_queue: &Queue| match queue {
            Some(queue) => queue == open_queue,
            None => !self.queue_strategies.contains_key(open_queue),
        };
        for (queue, open_tasks) in self.open_queues().filter(|(queue, _)| is_affected(queue)) {
            let is_paid = |id: &u64| self.get(*id).is_some_and(|task| task.spec.pay.is_some());
            let tasks = saturating_u32(
                open_tasks.waiting().chain(open_tasks.running()).filter(is_paid).count(),
            );
            if tasks > 0 {
                return Err(TaskError::PaysByAuction { queue: queue.clone(), tasks });
            }
        }
        Ok(())
    }

    fn submit(
        &mut self,
        context: ApplyContext,
        tasks: Vec<NewTask>,
        bills: &mut Vec<TaskBill>,
    ) -> Result<TaskResponse, TaskError> {
        self.check(&tasks)?;
        let is_foreign = |queue: &Queue| queue.job().is_some_and(|job| !job.is_from(context.by));
        if tasks.iter().any(|task| is_foreign(&task.queue)) {
            return Err(TaskError::InvalidField { field: "capabilities".to_owned() });
        }
        let ids: Vec<u64> =
            tasks.into_iter().map(|task| self.accept(context, task, bills)).collect();
        Ok(TaskResponse::submitted(&ids))
    }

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
        if self.bytes.0 + bytes > Self::MAX_BYTES {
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
            ("check", task.check.as_ref().is_none_or(|check| check.len() <= Self::MAX_TEXT)),
            ("pay", task.pay.as_ref().is_none_or(|pay| !pay.max.is_zero())),
            ("ttl_ms", task.ttl_ms.is_none_or(|ms| (1..=NewTask::MAX_TTL_MS).contains(&ms))),
        ];
        if let Some((field, _)) = field_checks.iter().find(|(_, is_valid)| !is_valid) {
            return Err(TaskError::InvalidField { field: (*field).to_owned() });
        }
        let strategy = self.strategy(&task.queue);
        if task.pay.is_some() && strategy != StrategyKind::Auction {
            return Err(TaskError::NotByAuction { queue: task.queue.clone(), strategy });
        }
        Ok(())
    }

    fn accept(
        &mut self,
        context: ApplyContext,
        new_task: NewTask,
        bills: &mut Vec<TaskBill>,
    ) -> u64 {
        let id = self.next_id();
        self.last = id;
        bills.extend(new_task.pay.clone().map(|pay| TaskBill::Hold { task: id, pay }));
        let to_nanos = |ms: u64| ms.saturating_mul(1_000_000);
        let expires = new_task.ttl_ms.map(|ms| context.clock.saturating_add(to_nanos(ms)));
        if let Some(expires) = expires {
            self.expiries.insert((expires, id));
        }
        let state = TaskState::Queued { not_before: 0, last: None };
        let task = Task {
            spec: new_task,
            by: context.by,
            at: context.at,
            accepted: context.clock,
            expires,
            attempt: 0,
            failures: 0,
            schema_mismatches: 0,
            prefers: None,
            prices: BTreeMap::new(),
            state: state.clone(),
            unable: BTreeSet::new(),
            held_until: 0,
        };
        self.bytes.0 += task.size();
        self.tasks.insert(id, task);
        self.add_to_queue(id, state);
        id
    }

    /// Starts the attempt; returns `false` if the assignment is inadmissible.
    fn assign(
        &mut self,
        context: ApplyContext,
        choice: &TaskAssignment,
        max_in_flight: u32,
    ) -> bool {
        let TaskAssignment { task: id, attempt, agent, price } = choice;
        let Some(task) = self.tasks.get(id) else { return false };
        let is_ready = matches!(task.state, TaskState::Queued { not_before, .. } if not_before <= context.clock);
        let is_next_attempt = task.attempt.checked_add(1) == Some(*attempt);
        let is_unexpired = task.expires.is_none_or(|expires| context.clock < expires);
        let is_price_valid = match (&task.spec.pay, price) {
            (Some(pay), Some(price)) => price.amount <= pay.max,
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        let is_full = !task.spec.queue.is_job() && self.record(agent).in_flight >= max_in_flight;
        let holder = task.lease_holder(context.clock);
        let is_held = holder.is_some();
        let is_lease_holder = holder == Some(agent);
        if !(is_ready && is_next_attempt && is_unexpired && is_price_valid)
            || is_full
            || is_held && !is_lease_holder
        {
            return false;
        }
        self.remove_from_queue(*id, context.clock);
        if let Some(task) = self.tasks.get_mut(id) {
            (task.attempt, task.held_until) = (*attempt, 0);
            // The holder of the lease has returned in time, so its previous attempt no longer
            // counts as failed.
            task.failures = task.failures.saturating_sub(is_lease_holder.into());
            task.prices.extend(price.map(|price| (*attempt, price)));
        }
        self.record_mut(agent).record_assignment(context.clock);
        self.add_to_queue(*id, TaskState::Running { agent: agent.clone(), since: context.clock });
        true
    }

    /// Applies the reported end of an attempt; returns `None` if the report is outdated or a
    /// duplicate.
    fn apply_settlement(
        &mut self,
        clock: u64,
        Settlement { task: id, attempt, agent, end }: Settlement,
        bills: &mut Vec<TaskBill>,
    ) -> Option<()> {
        let task = self.tasks.get(&id).filter(|task| !task.is_over())?;
        let since = match &task.state {
            TaskState::Running { agent: assignee, since } if *assignee == agent => Some(*since),
            TaskState::Running { .. } | TaskState::Queued { .. } | TaskState::Ended { .. } => None,
        };
        let since = since.filter(|_| task.attempt == attempt);
        let is_current_attempt = since.is_some();
        let is_late = matches!(end, AttemptEnd::Late { .. });
        let is_schema_mismatch = matches!(end, AttemptEnd::SchemaMismatch { .. });
        let is_unable = matches!(end, AttemptEnd::Unable { .. });
        match end {
            // The result of an abandoned attempt is accepted too, because the work was done.
            AttemptEnd::Done { value, took_us } if (1..=task.attempt).contains(&attempt) => {
                if value.size() > Self::MAX_TEXT {
                    return is_current_attempt
                        .then(|| self.fail(id, TaskFailure::ResultTooLong, agent, clock, bills));
                }
                self.record_success(&agent, since, clock, took_us);
                self.pay(id, attempt, bills);
                self.end(id, TaskEnd::Done { value: Some(value) }, Some(agent), clock, bills);
            }
            AttemptEnd::Failed { reason } if is_current_attempt => {
                let failure = TaskFailure::Rejected { reason: shorten(reason) };
                self.fail(id, failure, agent, clock, bills);
            }
            AttemptEnd::TooLong if is_current_attempt => {
                self.fail(id, TaskFailure::ResultTooLong, agent, clock, bills);
            }
            AttemptEnd::Lost { reason }
            | AttemptEnd::Late { reason }
            | AttemptEnd::SchemaMismatch { reason }
                if is_current_attempt =>
            {
                if let Some(task) = self.tasks.get_mut(&id) {
                    task.schema_mismatches += u32::from(is_schema_mismatch);
                    if is_late && task.spec.queue.is_leased() {
                        task.held_until = clock.saturating_add(Task::RUN_HOLD);
                    }
                    let preference = if is_late { Preference::Same } else { Preference::Other };
                    task.prefers = Some(preference(agent.clone()));
                }
                self.retry_or_fail(id, reason, agent, clock, bills);
            }
            AttemptEnd::NotStarted { reason } | AttemptEnd::Unable { reason }
                if is_current_attempt =>
            {
                let not_before = clock.saturating_add(Self::BACK_OFF);
                self.remove_from_queue(id, clock);
                if let Some(task) = self.tasks.get_mut(&id) {
                    task.prices.remove(&attempt);
                    task.unable.extend(is_unable.then(|| agent.clone()));
                    // An agent that may still handle an earlier attempt stays preferred.
                    if is_unable || !matches!(task.prefers, Some(Preference::Same(_))) {
                        task.prefers = Some(Preference::Other(agent));
                    }
                }
                let last_reason = Some(shorten(reason));
                self.add_to_queue(id, TaskState::Queued { not_before, last: last_reason });
            }
            AttemptEnd::Done { .. }
            | AttemptEnd::TooLong
            | AttemptEnd::Failed { .. }
            | AttemptEnd::Lost { .. }
            | AttemptEnd::Late { .. }
            | AttemptEnd::SchemaMismatch { .. }
            | AttemptEnd::NotStarted { .. }
            | AttemptEnd::Unable { .. } => return None,
        }
        Some(())
    }

    /// Records a successful attempt; `since` is the clock at its assignment, unless it was abandoned.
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
        let price = task.prices.get(&attempt);
        let bill = price.map(|price| TaskBill::Pay { task: id, price: *price });
        let refund = task.spec.pay.as_ref().map(|_| TaskBill::Return { task: id });
        bills.extend(bill.or(refund));
    }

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

    /// Records a failed attempt.
    fn record_failure(&mut self, id: u64, agent: &Name, clock: u64) {
        let state = self.tasks.get(&id).map(|task| &task.state);
        let since = match state {
            Some(TaskState::Running { since, .. }) => *since,
            Some(TaskState::Queued { .. } | TaskState::Ended { .. }) | None => clock,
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
        let max_attempts = task.spec.attempts;
        if failures >= max_attempts {
            let failure = TaskFailure::OutOfAttempts { failures, last: shorten(reason) };
            self.fail(id, failure, agent, clock, bills);
            return;
        }
        self.record_failure(id, &agent, clock);
        self.remove_from_queue(id, clock);
        let base_back_off = if is_late { Self::LATE_BACK_OFF } else { Self::BACK_OFF };
        let back_off = base_back_off.saturating_mul(1 << (failures - 1).min(32));
        let not_before = clock.saturating_add(back_off.min(Self::MAX_BACK_OFF));
        self.add_to_queue(id, TaskState::Queued { not_before, last: Some(shorten(reason)) });
    }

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
        let is_open = |id: &u64| self.get(*id).is_some_and(|task| !task.is_over());
        let open_ids: Vec<u64> = ids.into_iter().filter(is_open).collect();
        for id in &open_ids {
            let agent = self.agent_of(*id);
            self.end(*id, TaskEnd::Cancelled, agent, clock, bills);
        }
        Ok(TaskResponse::Cancelled(open_ids))
    }

    /// Expires the task if its deadline has passed; returns `true` if so.
    fn expire(&mut self, clock: u64, id: u64, bills: &mut Vec<TaskBill>) -> bool {
        let open_task = self.tasks.get(&id).filter(|task| !task.is_over());
        let is_due =
            open_task.and_then(|task| task.expires).is_some_and(|expires| expires <= clock);
        if is_due {
            let agent = self.agent_of(id);
            self.end(id, TaskEnd::Expired, agent, clock, bills);
        }
        is_due
    }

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
