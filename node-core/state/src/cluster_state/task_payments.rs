//! Submission of tasks with their keys and payments: an entry accepts a whole submission, or
//! nothing.

use covey_types::{account::Account, credits::Credits};

use super::keys::KeyedResponses;
use crate::{
    balancer::{ApplyContext, Pay, TaskBill, TaskCommand, TaskResponse},
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    economics::{self, Party, ProposalOrigin, ledger::LedgerAudit},
};

impl ClusterState {
    /// Applies a task command. A submission creates only the tasks that are new under their keys.
    pub(super) fn apply_task_command(
        &mut self,
        origin: &ProposalOrigin,
        mut command: TaskCommand,
    ) -> ApplyResult {
        if let TaskCommand::Enter(entered) = &mut command {
            entered.tasks.retain(|id, task| self.may_enter(origin.by, *id, task));
        }
        let TaskCommand::Submit(tasks) = command else {
            return self.apply_and_pay(origin, command);
        };
        let mut next = self.tasks.next_id();
        let mut keys = KeyedResponses::default();
        let mut ids = Vec::new();
        let mut new = Vec::new();
        for mut task in tasks {
            let key = task.key.take();
            let there = match &key {
                Some(key) => self.keys.find_task(key)?.or(keys.find_task(key)?),
                None => None,
            };
            ids.push(there.unwrap_or(next));
            if there.is_none() {
                if let Some(key) = key {
                    let granted = ApplyResponse::Tasks(TaskResponse::submitted(&[next]));
                    keys.insert(origin.number, origin.clock, key, granted);
                }
                new.push(task);
                next += 1;
            }
        }
        self.keys.check_room(keys.len())?;
        if !new.is_empty() || ids.is_empty() {
            self.apply_and_pay(origin, TaskCommand::Submit(new))?;
        }
        self.keys.extend(keys);
        Ok(ApplyResponse::Tasks(TaskResponse::submitted(&ids)))
    }

    /// Applies a command and the resulting ledger operations: both, or neither.
    fn apply_and_pay(&mut self, origin: &ProposalOrigin, command: TaskCommand) -> ApplyResult {
        let claims: Vec<(Party, Credits)> =
            self.tasks.claims(&command)?.into_iter().map(|pay| (payer(&pay), pay.max)).collect();
        let ledger = self.economics.ledger_mut();
        ledger.may_hold_all(origin, &claims).map_err(economics::EconomicsError::from)?;
        let context = ApplyContext { clock: origin.clock, by: origin.by, at: origin.at };
        let mut bills = Vec::new();
        let ending = command.ending_tasks();
        let done = self.tasks.apply(context, command, &mut bills)?;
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
        if !ending.is_empty() {
            self.settle_scheduled_runs(context);
            self.settle_workflows(context, &ending);
        }
        Ok(ApplyResponse::Tasks(done))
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
