//! Task commands, together with their idempotency keys and payments.
//!
//! The task service cannot reach the ledger. It returns *bills* instead, which this module carries
//! out in the same log entry: credits are held when a task is submitted, and paid or returned when
//! it ends. An entry accepts a whole submission, or nothing.

use covey_types::{account::Account, credits::Credits};

use super::keys::KeyedResponses;
use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    market::{self, Party, ProposalOrigin, ledger::LedgerAudit},
    tasks::{ApplyContext, NewTask, Pay, TaskBill, TaskCommand, TaskResponse},
};

impl ClusterState {
    /// Applies a task command.
    pub(super) fn apply_task_command(
        &mut self,
        origin: &ProposalOrigin,
        mut command: TaskCommand,
    ) -> ApplyResult {
        // A node that has worked without a majority hands in its tasks. Drop any that it may have
        // forged.
        if let TaskCommand::MergeOverlay(overlay_tasks) = &mut command {
            overlay_tasks
                .tasks
                .retain(|id, task| self.may_enter(origin.by, *id, task));
        }

        match command {
            TaskCommand::Submit(tasks) => self.submit_tasks(origin, tasks),
            other => self.apply_and_pay(origin, other),
        }
    }

    /// Creates the tasks that are new under their idempotency keys. The response lists the ids of
    /// all `tasks`, whether they are new or not.
    fn submit_tasks(&mut self, origin: &ProposalOrigin, tasks: Vec<NewTask>) -> ApplyResult {
        // The new keys are kept aside, because a failed submission must leave none behind.
        let mut new_keys = KeyedResponses::default();
        let mut new_tasks = Vec::new();
        let mut ids = Vec::new();
        let mut next_id = self.tasks.next_id();

        for mut task in tasks {
            if let Some(key) = task.key.take() {
                let in_earlier_entry = self.keys.find_task(&key)?;
                let in_this_entry = new_keys.find_task(&key)?;
                if let Some(existing_id) = in_earlier_entry.or(in_this_entry) {
                    ids.push(existing_id);
                    continue;
                }

                let response = ApplyResponse::Tasks(TaskResponse::submitted(&[next_id]));
                new_keys.insert(origin.number, origin.clock, key, response);
            }

            new_tasks.push(task);
            ids.push(next_id);
            next_id += 1;
        }

        self.keys.check_capacity(new_keys.len())?;

        // An empty submission is applied too, so that it fails with the usual error.
        if !new_tasks.is_empty() || ids.is_empty() {
            self.apply_and_pay(origin, TaskCommand::Submit(new_tasks))?;
        }

        self.keys.extend(new_keys);
        Ok(ApplyResponse::Tasks(TaskResponse::submitted(&ids)))
    }

    /// Applies a command and the resulting ledger operations: both, or neither.
    fn apply_and_pay(&mut self, origin: &ProposalOrigin, command: TaskCommand) -> ApplyResult {
        // The funds are checked first, so that the ledger cannot fail once the tasks have changed.
        let needed_holds: Vec<(Party, Credits)> = self
            .tasks
            .claims(&command)?
            .into_iter()
            .map(|pay| (payer(&pay), pay.max))
            .collect();
        let ledger = self.market_state.ledger_mut();
        ledger
            .check_holds(origin, &needed_holds)
            .map_err(market::MarketError::from)?;

        let context = ApplyContext { clock: origin.clock, by: origin.by, at: origin.at };
        let mut bills = Vec::new();
        let ending_tasks = command.ending_tasks();
        let response = self.tasks.apply(context, command, &mut bills)?;

        for bill in bills {
            match bill {
                TaskBill::Hold { task, pay } => {
                    ledger.hold_price(origin, task, &payer(&pay), pay.max);
                }
                TaskBill::Pay { task, price } => {
                    ledger.pay_task(origin, task, Account::Owner(price.to), price.amount);
                }
                TaskBill::Return { task } => ledger.release_task_hold(origin, task),
            }
        }

        // Schedules and workflows may be waiting for these tasks.
        if !ending_tasks.is_empty() {
            self.settle_scheduled_runs(context);
            self.settle_workflows(context, &ending_tasks);
        }

        Ok(ApplyResponse::Tasks(response))
    }

    /// Checks that the ledger balances, and that it holds exactly the credits that the tasks
    /// expect.
    #[must_use]
    pub fn audit(&self) -> LedgerAudit {
        let ledger = self.market_state.ledger();
        let mut audit = ledger.audit();
        audit.faults.extend(ledger.audit_tasks(self.tasks.held_credits()));
        audit
    }
}

/// Returns who pays for a task: the agent that `pay` names, or else the submitting node's owner.
fn payer(pay: &Pay) -> Party {
    match &pay.by {
        None => Party::Owner,
        Some((name, epoch)) => Party::Agent { name: name.clone(), epoch: *epoch },
    }
}
