//! Holds for tasks, which end with the task and cannot be captured directly.
//!
//! The maximum price of a paid task is put on hold when the task is submitted. The entry that ends
//! the task pays the actual price, and returns the rest. `cluster_state/task_payments.rs` calls
//! these methods, so that tasks and ledger always change together.

use std::collections::BTreeMap;

use covey_types::{account::Account, credits::Credits};

use crate::market::{
    Ledger, Party, ProposalOrigin,
    ledger::{CreditHold, CreditHoldEnd, LedgerError, PostingReason},
};

impl Ledger {
    /// Checks that all `new_holds`, each a payer and an amount, can be created together.
    ///
    /// # Errors
    ///
    /// [`LedgerError::StaleInstance`], [`LedgerError::WrongNode`], [`LedgerError::Insufficient`]
    /// if a payer cannot cover the sum of its holds, and [`LedgerError::Full`].
    pub(crate) fn check_holds(
        &self,
        origin: &ProposalOrigin,
        new_holds: &[(Party, Credits)],
    ) -> Result<(), LedgerError> {
        let mut sums: BTreeMap<Account, Credits> = BTreeMap::new();
        for (party, amount) in new_holds {
            let account = self.account_of(origin.by, party)?;
            let sum = sums.entry(account.clone()).or_default();
            *sum = self.add_to_sum(&account, *sum, *amount)?;
        }

        for (account, sum) in &sums {
            self.check_balance(account, *sum)?;
        }

        if self.holds.len().saturating_add(new_holds.len()) > Self::MAX_HOLDS {
            return Err(LedgerError::Full { capacity: Self::MAX_HOLDS });
        }
        Ok(())
    }

    /// Creates the hold for a task that [`Self::check_holds`] has allowed.
    pub(crate) fn hold_price(
        &mut self,
        origin: &ProposalOrigin,
        task: u64,
        party: &Party,
        amount: Credits,
    ) {
        self.record_instance(origin.by, party);

        let from = party.account(origin.by);
        let hold =
            self.create_hold(origin, CreditHold { from, amount, end: CreditHoldEnd::Task(task) });
        self.task_holds.insert(task, hold);
    }

    /// Pays a completed task: `to` receives the price, and the rest of the hold is released.
    pub(crate) fn pay_task(
        &mut self,
        origin: &ProposalOrigin,
        task: u64,
        to: Account,
        price: Credits,
    ) {
        if let Some(hold) = self.task_holds.remove(&task) {
            self.capture(origin, hold, PostingReason::Captured, to, price);
        }
    }

    /// Releases the hold of a task that failed or was cancelled.
    pub(crate) fn release_task_hold(&mut self, origin: &ProposalOrigin, task: u64) {
        if let Some(hold) = self.task_holds.remove(&task) {
            self.release(origin, hold);
        }
    }
}
