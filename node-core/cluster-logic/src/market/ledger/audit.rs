//! Audit of the ledger: recomputes balances from the kept postings.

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

impl Ledger {
    /// Recomputes every balance from the carried-forward sums and the kept postings, and checks the
    /// invariants $1 and $2.
    #[must_use]
    pub fn audit(&self) -> LedgerAudit {
        let mut computed: BTreeMap<&Account, i64> =
            self.accounts.iter().map(|(account, state)| (account, state.forward)).collect();
        let mut add = |account, delta: i64| {
            let sum = computed.entry(account).or_default();
            *sum = sum.saturating_add(delta);
        };
        for posting in &self.postings {
            add(&posting.debit, posting.amount.signed().saturating_neg());
            add(&posting.credit, posting.amount.signed());
        }
        let mut faults = Vec::new();
        for (account, computed) in computed {
            let balance = self.balance(account);
            if balance != computed {
                faults.push(LedgerFault::Balance { account: account.clone(), balance, computed });
            }
            if balance < 0 && *account != Account::Issue {
                faults.push(LedgerFault::Overdrawn { account: account.clone(), balance });
            }
        }
        let balances = self.accounts.values().map(|balance| balance.balance);
        let sum = balances.fold(0, i64::saturating_add);
        if sum != 0 {
            faults.push(LedgerFault::Sum { sum });
        }
        let amounts = self.holds.values().map(|hold| hold.amount.signed());
        let escrow = self.balance(&Account::Escrow);
        let held = amounts.fold(0, i64::saturating_add);
        if held != escrow {
            faults.push(LedgerFault::Escrow { escrow, held });
        }
        let pairs = self.postings.iter().zip(self.postings.iter().skip(1));
        let gaps =
            pairs.filter(|(previous, next)| previous.number.saturating_add(1) != next.number);
        faults.extend(gaps.map(|(previous, _)| LedgerFault::Gap { number: previous.number }));
        let credits = |amount: i64| Credits::new(amount.unsigned_abs()).unwrap_or(Credits::MAX);
        LedgerAudit {
            accounts: self.accounts.len(),
            postings: self.postings.len(),
            posted: self.last_posting(),
            holds: self.holds.len(),
            issued: credits(self.balance(&Account::Issue)),
            held: credits(held),
            faults,
        }
    }

    /// Returns the inconsistencies of task holds, given the prices of all open paid tasks.
    #[must_use]
    pub fn audit_tasks(
        &self,
        prices: impl IntoIterator<Item = (u64, Credits)>,
    ) -> Vec<LedgerFault> {
        // For each task: the credits on hold, and the price.
        let mut sums: BTreeMap<u64, (Credits, Credits)> =
            prices.into_iter().map(|(task, price)| (task, (Credits::ZERO, price))).collect();
        for hold in self.holds.values() {
            if let CreditHoldEnd::Task(task) = hold.end {
                let (held, _) = sums.entry(task).or_default();
                *held = held.checked_add(hold.amount).unwrap_or(Credits::MAX);
            }
        }
        let mismatches = sums.into_iter().filter(|(_, (held, price))| held != price);
        mismatches
            .map(|(task, (held, price))| LedgerFault::Task { task, held, pays: price })
            .collect()
    }
}
