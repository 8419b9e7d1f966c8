//! Submission of tasks with their keys and payments: an entry accepts a whole submission, or
//! nothing.

use covey_types::{account::Account, credits::Credits};

use super::keys::KeyedResponses;
use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    market::{self, Party, ProposalOrigin, ledger::LedgerAudit},
    tasks::{ApplyContext, Pay, TaskBill, TaskCommand, TaskResponse},
};

impl ClusterState {
    /// Applies a task command. A submission creates only the tasks that are new under their keys.
    pub(super) fn apply_task_command(
        &mut self,
        origin: &ProposalOrigin,
        mut command: TaskCommand,
    ) -> ApplyResult {
        if let TaskCommand::MergeOverlay(overlay_tasks) = &mut command {
            overlay_tasks.tasks.retain(|id, task| self.may_enter(origin.by, *id, task));
        }
        let TaskCommand::Submit(tasks) = command else {
            return self.apply_and_pay(origin, command);
        };
        let mut next_id = self.tasks.next_id();
        let mut new_keys = KeyedResponses::default();
        let mut ids = Vec::new();
        let mut new_tasks = Vec::new();
        for mut task in tasks {
            let key = task.key.take();
            let existing_id = match &key {
                Some(key) => self.keys.find_task(key)?.or(new_keys.find_task(key)?),
                None => None,
            };
            ids.push(existing_id.unwrap_or(next_id));
            if existing_id.is_none() {
                if let Some(key) = key {
                    let response = ApplyResponse::Tasks(TaskResponse::submitted(&[next_id]));
                    new_keys.insert(origin.number, origin.clock, key, response);
                }
                new_tasks.push(task);
                next_id += 1;
            }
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
        let claims: Vec<(Party, Credits)> =
            self.tasks.claims(&command)?.into_iter().map(|pay| (payer(&pay), pay.max)).collect();
        let ledger = self.economics.ledger_mut();
        ledger.check_holds(origin, &claims).map_err(market::EconomicsError::from)?;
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
        if !ending_tasks.is_empty() {
            self.settle_scheduled_runs(context);
            self.settle_workflows(context, &ending_tasks);
        }
        Ok(ApplyResponse::Tasks(response))
    }

    /// Checks that the ledger balances, and that the holds for tasks match the payments of these
    /// tasks.
    #[must_use]
    pub fn audit(&self) -> LedgerAudit {
        let mut audit = self.economics.ledger().audit();
        audit.faults.extend(self.economics.ledger().audit_tasks(self.tasks.held_credits()));
        audit
    }
}

fn payer(pay: &Pay) -> Party {
    match &pay.by {
        None => Party::Owner,
        Some((name, epoch)) => Party::Agent { name: name.clone(), epoch: *epoch },
    }
}
