//! Payment of tasks, and the ledger operations that follow.
//!
//! When a paid task is accepted, its maximum price is *held*: set aside until the task ends
//! (invariant W6 in `tasks`). The task code does not touch accounts itself. It lists the holds,
//! payments and refunds as [`TaskBill`]s, and the ledger executes them in that order, as part of
//! the same log entry.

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
    /// Agent that pays, with the epoch of the instance that submitted the task. If `None`, the
    /// submitting node's owner pays.
    pub by: Option<(Name, Epoch)>,
}

/// Ledger operation of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskBill {
    /// Holds credits for a task.
    Hold { task: u64, pay: Pay },
    /// Pays the price from the held credits, and refunds the rest.
    Pay { task: u64, price: Price },
    /// Refunds all held credits.
    Return { task: u64 },
}

impl Tasks {
    /// Returns the payments for which credits would be held if `command` were applied next.
    /// The caller uses this to check the payers' funds before anything changes.
    ///
    /// # Errors
    ///
    /// Same as [`Tasks::apply`], if the command submits paid tasks.
    pub fn claims(&self, command: &TaskCommand) -> Result<Vec<Pay>, TaskError> {
        let TaskCommand::Submit(tasks) = command else {
            return Ok(Vec::new());
        };

        let payments: Vec<Pay> = tasks.iter().filter_map(|task| task.pay.clone()).collect();
        if !payments.is_empty() {
            self.check(tasks)?;
        }

        Ok(payments)
    }

    /// Iterates over the ids of the open paid tasks, each with the amount held for it.
    pub fn held_credits(&self) -> impl Iterator<Item = (u64, Credits)> {
        self.iter().filter_map(|(id, task)| match &task.spec.pay {
            Some(pay) if !task.is_over() => Some((id, pay.max)),
            _ => None,
        })
    }
}
