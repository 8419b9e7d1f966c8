//! Payment of tasks, and the ledger operations that follow.
//!
//! When a paid task is accepted, its maximum price is *held*: set aside until the task ends (W6).
//! This module knows no accounts: holds, payments and refunds are listed in the order of their
//! causes, and the ledger executes them in the same log entry.

use covey_types::{
    credits::Credits,
    ids::{Epoch, Name},
};
use serde::{Deserialize, Serialize};

use super::{Price, TaskCommand, TaskError, Tasks};

/// Payment offered for a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pay {
    /// Maximum price: at least one credit.
    pub max: Credits,
    /// Paying agent and its submitting instance; `None`: the owner of the submitting node.
    pub by: Option<(Name, Epoch)>,
}

/// Ledger operation of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskBill {
    /// Holds credits for a task.
    Hold { task: u64, pay: Pay },
    /// Pays the price from the hold, and returns the rest.
    Pay { task: u64, price: Price },
    /// Returns the full hold.
    Return { task: u64 },
}

impl Tasks {
    /// Returns the payments for which credits would be held if `command` were applied next.
    ///
    /// # Errors
    ///
    /// Same as [`Tasks::apply`], for a submission that pays.
    pub fn claims(&self, command: &TaskCommand) -> Result<Vec<Pay>, TaskError> {
        let TaskCommand::Submit(tasks) = command else { return Ok(Vec::new()) };

        let claims: Vec<Pay> = tasks.iter().filter_map(|task| task.pay.clone()).collect();
        if !claims.is_empty() {
            self.check(tasks)?;
        }

        Ok(claims)
    }

    /// Iterates over the open tasks that pay, with the held amount.
    pub fn held_credits(&self) -> impl Iterator<Item = (u64, Credits)> {
        self.iter().filter_map(|(id, task)| match &task.spec.pay {
            Some(pay) if !task.is_over() => Some((id, pay.max)),
            _ => None,
        })
    }
}
