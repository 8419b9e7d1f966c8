//! Audit of the ledger: recomputes balances from the kept postings.
//!
//! An audit changes nothing. It checks that no credits have appeared or vanished, and that the
//! escrow account contains exactly the credits on hold (invariants $1 and $2 in `market`).

use std::collections::BTreeMap;

use covey_types::{account::Account, credits::Credits};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::{Ledger, ledger::CreditHoldEnd};

/// Result of an audit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LedgerAudit {
    pub accounts: usize,
    /// Number of kept postings.
    pub postings: usize,
    /// Number of the last posting.
    pub posted: u64,
    pub holds: usize,
    /// Total credits issued.
    pub issued: Credits,
    /// Total credits on hold.
    pub held: Credits,
    /// Inconsistencies; empty for a correct ledger.
    pub faults: Vec<LedgerFault>,
}

/// Inconsistency in the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum LedgerFault {
    /// The balances do not add up to zero.
    #[error("all accounts add up to {sum}, not to zero")]
    Sum { sum: i64 },
    /// The escrow balance differs from the sum of the holds.
    #[error("{escrow} credits are in escrow, and {held} are held")]
    Escrow { escrow: i64, held: i64 },
    /// The postings do not add up to the balance.
    #[error("the postings of {account} come to {computed}, and it stands at {balance}")]
    Balance {
        account: Account,
        /// Recorded balance.
        balance: i64,
        /// Sum of the postings.
        computed: i64,
    },
    /// The balance is negative.
    #[error("{account} is at {balance}")]
    Overdrawn { account: Account, balance: i64 },
    /// The hold for a task differs from the price of the task, or has no open task.
    #[error("{held} credits are held for task {task}, which pays {pays} at most")]
    Task {
        task: u64,
        /// Credits on hold.
        held: Credits,
        /// Price of the task; zero without an open task.
        pays: Credits,
    },
    /// The posting numbers have a gap.
    #[error("posting {number} is not followed by the next")]
    Gap {
        /// Last number before the gap.
        number: u64,
    },
}

/// The two amounts of a paid task that must be equal.
#[derive(Default)]
struct TaskAmounts {
    held: Credits,
    price: Credits,
}

impl Ledger {
    /// Recomputes every balance from the postings, checks the totals, and lists each inconsistency.
    #[must_use]
    pub fn audit(&self) -> LedgerAudit {
        let mut faults = Vec::new();

        for (account, computed) in self.recompute_balances() {
            let balance = self.balance(account);
            if balance != computed {
                faults.push(LedgerFault::Balance { account: account.clone(), balance, computed });
            }
            if balance < 0 && *account != Account::Issue {
                faults.push(LedgerFault::Overdrawn { account: account.clone(), balance });
            }
        }

        // Every posting takes from one account what it gives to another, so the sum must be zero.
        let sum = self
            .accounts
            .values()
            .map(|state| state.balance)
            .fold(0, i64::saturating_add);
        if sum != 0 {
            faults.push(LedgerFault::Sum { sum });
        }

        // The escrow account contains the credits on hold, and nothing else.
        let escrow = self.balance(&Account::Escrow);
        let held = self
            .holds
            .values()
            .map(|hold| hold.amount.signed())
            .fold(0, i64::saturating_add);
        if held != escrow {
            faults.push(LedgerFault::Escrow { escrow, held });
        }

        for (previous, next) in self.postings.iter().zip(self.postings.iter().skip(1)) {
            if previous.number.saturating_add(1) != next.number {
                faults.push(LedgerFault::Gap { number: previous.number });
            }
        }

        LedgerAudit {
            accounts: self.accounts.len(),
            postings: self.postings.len(),
            posted: self.last_posting(),
            holds: self.holds.len(),
            issued: magnitude(self.balance(&Account::Issue)),
            held: magnitude(held),
            faults,
        }
    }

    /// Checks that each paid task has its price on hold. `prices` has the id and the price of every
    /// open paid task.
    #[must_use]
    pub fn audit_tasks(
        &self,
        prices: impl IntoIterator<Item = (u64, Credits)>,
    ) -> Vec<LedgerFault> {
        let mut tasks: BTreeMap<u64, TaskAmounts> = BTreeMap::new();
        for (task, price) in prices {
            tasks.insert(task, TaskAmounts { held: Credits::ZERO, price });
        }

        for hold in self.holds.values() {
            if let CreditHoldEnd::Task(task) = hold.end {
                // A hold without an open task gets the price zero, and so shows up as a fault.
                let amounts = tasks.entry(task).or_default();
                amounts.held = amounts.held.checked_add(hold.amount).unwrap_or(Credits::MAX);
            }
        }

        let mut faults = Vec::new();
        for (task, TaskAmounts { held, price }) in tasks {
            if held != price {
                faults.push(LedgerFault::Task { task, held, pays: price });
            }
        }
        faults
    }

    /// Returns the balance that each account should have according to its postings.
    fn recompute_balances(&self) -> BTreeMap<&Account, i64> {
        // Start from the sum of the old postings that are no longer kept.
        let mut balances: BTreeMap<&Account, i64> = self
            .accounts
            .iter()
            .map(|(account, state)| (account, state.forward))
            .collect();

        for posting in &self.postings {
            let amount = posting.amount.signed();
            let payer = balances.entry(&posting.debit).or_default();
            *payer = payer.saturating_sub(amount);
            let recipient = balances.entry(&posting.credit).or_default();
            *recipient = recipient.saturating_add(amount);
        }

        balances
    }
}

/// Returns the absolute value of `amount` as credits.
fn magnitude(amount: i64) -> Credits {
    Credits::new(amount.unsigned_abs()).unwrap_or(Credits::MAX)
}
